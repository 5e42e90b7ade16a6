//! Writes the entries of CAUSE, which `answer::causes` has chosen as the typed values of this module.

use galera_rca_document::cause::Cause;
use galera_rca_document::history::QuorumLoss;
use galera_rca_document::incident::{Incident, KeyEvent};
use galera_rca_document::node_id::NodeId;
use galera_rca_text::prose::{capitalized, format_name_list};

use crate::description::CauseText;

/// A [`Cause`] whose text is not yet written.
#[derive(Default)]
pub(crate) struct CauseEntry<'d> {
    pub nodes: Vec<NodeId>,
    pub diagnosis: Option<usize>,
    pub further_diagnoses: Vec<usize>,
    pub events: Vec<ListedEvent>,
    pub lacks_bootstrap: bool,
    pub statements: Vec<Statement<'d>>,
    pub fix_step: Option<usize>,
}

/// Something that an entry says after its events.
pub(crate) enum Statement<'d> {
    /// The cause of a fault, with any arithmetic of a loss of quorum.
    Fault(&'d CauseText),
    /// The cause of a fault for which the weights of the members do not matter.
    FaultWithoutQuorumReason(&'d CauseText),
    /// The other nodes that have the fault of the previous statement.
    FurtherNodes(Vec<&'d NodeId>),
    /// The cause of an incident that has neither a fault nor a notable event.
    Incident(&'d Incident),
    /// The nodes that have probably died although no line says so.
    UnloggedDeaths(Vec<&'d NodeId>),
    /// The nodes whose start only their hosts show.
    UnloggedStarts(Vec<&'d NodeId>),
    /// The nodes that were started without a bootstrap while no node served.
    NoBootstrap(Vec<&'d NodeId>),
    /// The reason for a loss of quorum. The `related` faults have their own entries, which may give it too.
    QuorumLoss {
        loss: &'d QuorumLoss,
        related: Vec<&'d CauseText>,
    },
    IdlePacemaker(IdlePacemaker<'d>),
}

/// What is known about the servers that Pacemaker has not started. `held` lists their nodes.
pub(crate) enum IdlePacemaker<'d> {
    /// All servers were shut down cleanly.
    AllStopped,
    /// The log that would show failed starts is missing.
    LogMissing {
        held: Vec<&'d NodeId>,
    },
    /// Another node is joining, or keeps failing to start.
    BusyWithOther {
        held: Vec<&'d NodeId>,
        other: &'d NodeId,
    },
    Unexplained {
        held: Vec<&'d NodeId>,
    },
}

/// An event of the chain that is shown in CAUSE or beside it.
#[derive(Clone)]
pub(crate) struct ListedEvent {
    /// The event. It still has the description and the reason that it has in the chain.
    pub event: KeyEvent,
    pub meaning: EventMeaning,
}

/// What a listed event stands for.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum EventMeaning {
    /// The same as in the chain.
    Unchanged,
    /// The shutdown of the last member, which has only tried to join since.
    RestartOfLastMember,
    /// A loss of contact of which only the report of a peer is known.
    LossSeenByPeer,
    /// A loss of contact that a death explains.
    SuspectedDeath,
    /// All cycles of a crash loop.
    CrashLoop,
    /// Several shutdowns that followed each other closely, with the clause that says how packages have caused all of them.
    Shutdowns(Option<String>),
}

/// What the headline of an open failure adds about its causes.
#[derive(Clone)]
pub(crate) enum HeadlineEnding {
    UnknownCause,
    /// Its fault is beside an error that no rule knows.
    UnrecognizedError,
    /// Its fault does not explain the failure of these nodes.
    NoCauseFor(Vec<NodeId>),
    /// The title of the only fault, if the headline is about its effect.
    OnlyFault(String),
    /// The clause that says how an operation on packages has stopped these nodes.
    PackageRestart(String, Vec<NodeId>),
    FaultCount(usize),
}

impl CauseEntry<'_> {
    /// Returns the entry as the document has it.
    pub(crate) fn write(self) -> Cause {
        let mut text = String::new();
        for statement in &self.statements {
            let Some(sentences) = statement.write(&text) else { continue };
            if !text.is_empty() {
                text.push(' ');
            }
            text += &sentences;
        }

        Cause {
            nodes: self.nodes,
            diagnosis: self.diagnosis,
            further_diagnoses: self.further_diagnoses,
            events: self.events.into_iter().map(ListedEvent::write).collect(),
            lacks_bootstrap: self.lacks_bootstrap,
            statement: text,
            fix_step: self.fix_step,
        }
    }
}

impl Statement<'_> {
    /// Returns the sentences, or `None` if they would repeat the `preceding` text or another entry.
    fn write(&self, preceding: &str) -> Option<String> {
        match self {
            Self::Fault(fault) => Some(fault.complete()),
            Self::FaultWithoutQuorumReason(fault) => Some(fault.without_quorum_reason()),
            Self::FurtherNodes(nodes) => {
                let is_new = nodes.iter().any(|node| !preceding.contains(node.name()));
                is_new.then(|| format!("This also concerns {}.", format_name_list(nodes)))
            }
            Self::Incident(incident) => incident.cause.clone(),
            Self::UnloggedDeaths(nodes) => Some(format!(
                "{} stopped logging without a shutdown, as after a power loss, a kill or a freeze.",
                format_name_list(nodes)
            )),
            Self::UnloggedStarts(nodes) => Some(format!(
                "The server on {} went down and was started again, which its log does not show. It has joined no \
                 primary component.",
                format_name_list(nodes)
            )),
            Self::NoBootstrap(nodes) => Some(format!(
                "{} {} started without a bootstrap, and found no primary component to join.",
                format_name_list(nodes),
                if nodes.len() == 1 { "was" } else { "were" }
            )),
            Self::QuorumLoss { loss, related } => {
                let is_told = related.iter().any(|fault| fault.quorum_reason.as_ref() == Some(&loss.reason));
                (!is_told).then(|| loss.reason.clone())
            }
            Self::IdlePacemaker(pacemaker) => Some(pacemaker.write()),
        }
    }
}

impl IdlePacemaker<'_> {
    fn write(&self) -> String {
        match self {
            Self::AllStopped => String::from(
                "All servers were stopped in order, and Pacemaker has started none again. If no restart is in \
                 progress, the resource was probably disabled. Bans, standby or a stop of Pacemaker look the same; \
                 pcs status shows which.",
            ),
            Self::LogMissing { held } => format!(
                "{} did not rejoin, although Pacemaker normally restarts a server. The starts may fail, which only \
                 the missing log shows, or a ban, standby, maintenance mode or a stop of Pacemaker may prevent them; \
                 see pcs status.",
                format_name_list(held)
            ),
            Self::BusyWithOther { held, other } => format!(
                "Pacemaker has not started the server on {} again. That start may be waiting for the attempts on \
                 {other}. If not, pcs status shows a ban, standby, maintenance mode or a stopped Pacemaker.",
                format_name_list(held)
            ),
            Self::Unexplained { held } => format!(
                "Pacemaker has not started the server on {} again. Pacemaker may be stopped or in maintenance mode, \
                 the node in standby, or the resource disabled or banned; pcs status shows which.",
                format_name_list(held)
            ),
        }
    }
}

impl ListedEvent {
    /// Returns the event with the text for its meaning.
    pub(crate) fn write(self) -> KeyEvent {
        let description = self.describe();
        // The description has all that a peer has seen.
        let reason = self.event.reason.clone().filter(|_| self.meaning != EventMeaning::LossSeenByPeer);
        KeyEvent { description, reason, ..self.event }
    }

    /// Returns whether both events would be shown as the same sentence.
    pub(crate) fn repeats(&self, other: &Self) -> bool {
        self.describe() == other.describe()
    }

    fn describe(&self) -> String {
        let KeyEvent { description, nodes, .. } = &self.event;
        match &self.meaning {
            EventMeaning::Unchanged | EventMeaning::LossSeenByPeer => description.clone(),
            EventMeaning::RestartOfLastMember => {
                format!("{description} as the last member, and started without a bootstrap")
            }
            EventMeaning::SuspectedDeath => format!("{description} (dead or frozen)"),
            EventMeaning::CrashLoop => format!("{} kept starting and crashing", format_name_list(nodes)),
            EventMeaning::Shutdowns(None) => format!("{} were shut down", format_name_list(nodes)),
            EventMeaning::Shutdowns(Some(clause)) => format!("{} {}", capitalized(clause), format_name_list(nodes)),
        }
    }
}

impl HeadlineEnding {
    /// Returns the text to append to the headline.
    pub(crate) fn write(self) -> String {
        match self {
            Self::UnknownCause => "; the cause is not known".to_owned(),
            Self::UnrecognizedError => "; an unrecognized error may be the cause".to_owned(),
            Self::NoCauseFor(nodes) => format!("; no cause is known for {}", format_name_list(&nodes)),
            Self::OnlyFault(title) => format!(". {title}"),
            Self::PackageRestart(clause, nodes) => format!(". {} {}", capitalized(&clause), format_name_list(&nodes)),
            Self::FaultCount(count) => format!(" ({count} faults)"),
        }
    }
}
