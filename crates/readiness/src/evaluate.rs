//! Says for each node and condition whether it is met, unmet or unknown.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::state::OperationalState;
use galera_rca_node::configuration::ServerSetting;
use galera_rca_node::configuration::option_file::normalize_option_name;
use galera_rca_node::configuration::table::option_tables;
use galera_rca_rules::tables::{
    ConfigCheck, LoggedOption, NodeCondition, Proof, StartupOutcome, TakesEffect, config_check, node_conditions,
};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;

use crate::configuration::spelling::intended_name;
use crate::finding::fix_text;
use crate::last_start::{changed_options, have_files_changed};
use crate::node_config::collected_path;
use crate::repair::{Change, Repair};
use crate::tls::{TlsPurpose, TrustTable};
use crate::{CheckFinding, NodeConfig, configuration};

/// A condition, which may be narrowed to one option or one aspect of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Requirement {
    id: &'static str,
    /// Empty if it is not narrowed.
    subject: String,
}

impl Requirement {
    /// Returns `None` if the table has no condition `id`. An empty `subject` stands for any.
    pub fn new(id: &str, subject: &str) -> Option<Self> {
        // The server logs an option as it would be written on the command line.
        let name = subject.trim_start_matches('-').split('=').next().unwrap_or_default();
        Some(Self { id: node_conditions().get_key_value(id)?.0, subject: normalize_option_name(name).into_owned() })
    }

    /// Returns its entry in the table of conditions.
    pub fn condition(&self) -> &'static NodeCondition {
        &node_conditions()[self.id]
    }

    /// Returns the option of which its subject is a misspelling, if it is about the options of the server or the provider.
    pub fn intended_option(&self) -> Option<&'static str> {
        match self.id {
            "server-options" => intended_server_option(&self.subject),
            "provider-options" => {
                configuration::provider_options::nearest_option(&self.subject).filter(|key| *key != self.subject)
            }
            _ => None,
        }
    }

    /// Returns whether both are the same condition, whatever their subjects.
    pub fn has_condition_of(&self, other: &Self) -> bool {
        self.id == other.id
    }

    /// Returns whether both can be about the same fault.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.id == other.id && (self.subject == other.subject || self.subject.is_empty() || other.subject.is_empty())
    }
}

/// Returns the server option of which `name` is a misspelling, or `None` if it is correct or resembles no single option.
pub fn intended_server_option(name: &str) -> Option<&'static str> {
    let names = Vec::from_iter(option_tables().last()?.options().map(|spec| spec.name));
    intended_name(name, &names).filter(|intended| *intended != name)
}

/// The first thing that an obstacle prevents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The server does not start with Galera.
    Start,
    /// The server starts, but does not connect to its peers.
    Join,
    /// Only the state transfer fails.
    Transfer,
}

/// Something in the files of the nodes of `repair` that fails a condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The configuration check whose finding has the proof.
    pub check_id: &'static str,
    /// What is wrong, in escaped sentences.
    pub cause: String,
    pub fails: Requirement,
    pub blocks: Stage,
    /// Whether the next start is certain to fail.
    pub is_certain: bool,
    /// The other nodes that cannot join because of it.
    pub keeps_out: Vec<NodeId>,
    /// Whether it harms nobody yet, because its nodes are in service and would notice it only at their next join.
    pub is_latent: bool,
    /// The cluster time from which the errors of its nodes are its consequences, if it was found through the first of them.
    pub explains_since: Option<NaiveDateTime>,
    pub repair: Repair,
}

impl Obstacle {
    /// Returns whether the obstacle is on `node`.
    pub fn is_on(&self, node: &NodeId) -> bool {
        self.repair.nodes.contains(node)
    }

    /// Returns whether the obstacle is on `node`, or keeps it out.
    pub fn affects(&self, node: &NodeId) -> bool {
        self.is_on(node) || self.keeps_out.contains(node)
    }

    /// Returns whether the obstacle causes the lines of the log rule with this id, which suggests another cause.
    pub fn has_symptom(&self, rule: &str) -> bool {
        let of_check = config_check(self.check_id).into_iter().flat_map(|check| &check.symptoms);
        let mut symptoms = self.fails.condition().symptoms.iter().chain(of_check);
        !self.is_latent && rule != self.check_id && symptoms.any(|symptom| symptom == rule)
    }

    /// Returns `None` if the finding's check names no condition.
    fn of(finding: &CheckFinding, nodes: &[NodeConfig], model: &ClusterModel<'_>) -> Option<Self> {
        let check = config_check(finding.check_id)?;
        let mut fails = Requirement::new(check.fails.as_deref()?, &finding.render(&check.subject))?;
        // The same checks examine the files of the SST script, which reads them anew for each transfer.
        let is_for_sst = finding.tls_purpose == Some(TlsPurpose::Sst);
        if is_for_sst && fails.condition().handshake.is_some() {
            fails = Requirement::new("sst-certificates", "")?;
        }
        let blocks = match () {
            () if is_for_sst => Stage::Transfer,
            () if finding.prevents_galera_start() => Stage::Start,
            () if fails.condition().is_for_transfer => Stage::Transfer,
            () => Stage::Join,
        };
        let node = nodes.iter().find(|node| finding.node.single() == Some(&node.id()));
        let mut repair = Repair {
            nodes: finding.node.iter().cloned().collect(),
            change: finding.change.clone().unwrap_or_else(|| manual_change(node, check, finding)),
            takes_effect: if is_for_sst { TakesEffect::AtOnce } else { fails.condition().takes_effect },
        };
        if finding.node.iter().any(|id| finding.platform_of(id).is_kolla()) {
            repair.change.move_to_kolla_host();
        }
        let is_serving = |id: &NodeId| model.nodes().any(|node| node.id() == *id && model.has_joined_cluster(node));
        let keeps_out = Vec::from_iter(finding.keeps_out.iter().filter(|id| !is_serving(id)).cloned());
        let awaits_join =
            repair.takes_effect == TakesEffect::AtNextStart || blocks != Stage::Start || finding.awaits_start;
        // A bad path slows or stops the members that use it.
        let harms_members = check.tags.contains(&Tag::NetworkFault);
        let is_latent = awaits_join && !harms_members && keeps_out.is_empty() && finding.node.iter().all(is_serving);
        Some(Self {
            keeps_out,
            is_latent,
            check_id: finding.check_id,
            cause: finding.render(&check.cause),
            fails,
            blocks,
            is_certain: finding.startup_outcome() >= Some(StartupOutcome::DoesNotJoin),
            explains_since: finding.first_error.as_ref().map(|(_, began)| *began),
            repair,
        })
    }
}

/// Returns the text of a check's repair. If its evidence has the line of `node` that it is about, it says which.
fn manual_change(node: Option<&NodeConfig>, check: &ConfigCheck, finding: &CheckFinding) -> Change {
    let (text, paste) = (finding.render(&check.remedy().instruction()), fix_text(check, finding));
    let pasted_option = normalize_option_name(paste.split('=').next().unwrap_or_default().trim());
    let subject = finding.render(&check.subject);

    let is_changed = |setting: &&ServerSetting| setting.name == subject || setting.name == pasted_option;
    let settings = Vec::from_iter(node.into_iter().flat_map(|node| node.server.iter()).filter(is_changed));
    let cited = finding.evidence.iter().find_map(|line| {
        settings.iter().find(|setting| setting.position.file == line.input && setting.position.line == line.line)
    });
    if let Some(setting) = cited
        && let Some(file) = collected_path(&setting.position.file)
    {
        let (option, line) = (sanitize(&setting.name), setting.position.line);
        return Change::ChooseValue { option, file: sanitize(file), line, text, paste };
    }
    Change::Manual { text, paste }
}

/// Whether a node meets a condition now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Status<'a> {
    /// Complete and current files prove it.
    Met,
    Unmet(Vec<&'a Obstacle>),
    Unknown(MissingFact),
}

/// What must be known in order to decide a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingFact {
    /// The complete and current files of the node.
    OwnFiles,
    /// Those of all nodes.
    FilesOfAllNodes,
    /// The files show no obstacle, but only a start can prove that there is none.
    NextStart,
}

impl MissingFact {
    /// Returns the read-only command that supplies the fact, if there is one.
    pub fn command(self) -> Option<&'static str> {
        match self {
            Self::OwnFiles => Some("sudo galera-rca check"),
            Self::FilesOfAllNodes => Some("galera-rca collect HOST..."),
            Self::NextStart => None,
        }
    }
}

/// The obstacles on all nodes, and what is known about the nodes that have none.
#[derive(Clone, Debug, Default)]
pub struct Readiness {
    pub obstacles: Vec<Obstacle>,
    pub trust: TrustTable,
    /// The findings that may keep a node out of its cluster at its next start. Empty unless a node is about to be restarted.
    pub restart_findings: Vec<CheckFinding>,
    /// The facts about each data node.
    nodes: BTreeMap<NodeId, NodeFacts>,
}

#[derive(Clone, Debug, Default)]
struct NodeFacts {
    /// All option files were provided.
    has_options: bool,
    /// The files were fetched together with the log, the server can read them, and no container or unit adds options
    /// to them.
    is_current: bool,
    /// Whether an option file or one of their directories has changed since its last start, if that is known.
    have_files_changed: Option<bool>,
    is_stopped: bool,
    /// Its server is still joining, so no statement can have set an option.
    is_joining: bool,
    /// The options whose value in the files is not the one that the last start has logged.
    changed_options: Vec<LoggedOption>,
    /// The names of all options in its files, and of its provider options.
    option_names: BTreeSet<String>,
    /// The paths of its option files on the node, normalized like the subject of a [`Requirement`].
    file_paths: BTreeSet<String>,
}

impl Readiness {
    /// Evaluates the `findings` of all checks on these option files and TLS files, and gives each finding its obstacle.
    pub fn evaluate<'f>(
        findings: impl IntoIterator<Item = &'f mut CheckFinding>,
        configurations: &[NodeConfig],
        trust: TrustTable,
        model: &ClusterModel<'_>,
    ) -> Self {
        let mut readiness = Self { trust, ..Self::default() };
        for finding in findings {
            finding.obstacle = Obstacle::of(finding, configurations, model);
            readiness.obstacles.extend(finding.obstacle.clone());
            if configurations.iter().any(|node| node.is_restarting) && finding.may_prevent_return() {
                readiness.restart_findings.push(finding.clone());
            }
        }
        for node in model.nodes().filter(|node| !node.is_arbitrator && !configurations.is_empty()) {
            let facts = readiness.nodes.entry(node.id()).or_default();
            let Some(own) = configurations.iter().find(|own| own.name == node.name) else { continue };
            let names = own.configuration.options.iter().map(|option| &option.name);
            let names = names.chain(own.provider.options.iter().map(|option| &option.key));
            let paths = own.configuration.files.iter().map(|file| collected_path(&file.path).unwrap_or(&file.path));
            *facts = NodeFacts {
                file_paths: paths.map(|path| normalize_option_name(path).into_owned()).collect(),
                changed_options: model.log_of(node).map(|log| changed_options(own, log)).unwrap_or_default(),
                has_options: own.configuration.not_provided.is_empty() && own.is_galera_enabled(),
                is_current: (own.is_collected() || own.is_local)
                    && node.live.container.is_none()
                    && own.host.unit_options().next().is_none()
                    && own.host.environment_file().is_none()
                    && !own.has_unreadable_file(),
                have_files_changed: model.log_of(node).and_then(|log| have_files_changed(own, log)),
                is_stopped: node.live.is_not_running(),
                is_joining: node.current().is_some_and(|current| current.state == OperationalState::Joining),
                option_names: names.map(|name| normalize_option_name(name).into_owned()).collect(),
            };
        }
        readiness
    }

    /// Returns whether `node` meets a requirement.
    pub fn status(&self, node: &NodeId, requirement: &Requirement) -> Status<'_> {
        let related = || self.obstacles.iter().filter(|obstacle| obstacle.fails.overlaps(requirement));
        let own = Vec::from_iter(related().filter(|obstacle| obstacle.is_on(node)));
        if !own.is_empty() {
            return Status::Unmet(own);
        }
        let NodeCondition { is_mutual, met_when, needs_network, .. } = requirement.condition();
        let is_known = |facts: &NodeFacts| facts.has_options && facts.is_current;
        let has_own_files = self.nodes.get(node).is_some_and(|facts| facts.has_options);
        let has_all_files = has_own_files && self.nodes.values().all(|facts| facts.has_options);
        let unknown = Status::Unknown(match is_mutual {
            _ if *needs_network && !has_all_files => MissingFact::FilesOfAllNodes,
            true if !has_all_files => MissingFact::FilesOfAllNodes,
            false if !has_own_files => MissingFact::OwnFiles,
            _ => MissingFact::NextStart,
        });
        let Some(facts) = self.nodes.get(node) else { return unknown };
        let uses_known_files = |id: &NodeId| self.trust.using_files.contains(id);
        let subject = &requirement.subject;
        let is_proven = met_when.is_some_and(|proof| match proof {
            // The server has not read what these files appear to say, so the fault is one that they do not show.
            Proof::OptionRemoved if facts.have_files_changed == Some(false) => false,
            // Root can read files that the server cannot, so their contents alone do not show a repair.
            Proof::FileRead | Proof::GaleraEnabled if facts.have_files_changed != Some(true) => false,
            Proof::FileRead => is_known(facts) && facts.file_paths.contains(subject),
            // The server accepts prefixes and abbreviations, and may log the name without them.
            Proof::OptionRemoved => {
                let is_set = facts.option_names.iter().any(|name| name.ends_with(subject) || subject.starts_with(name));
                is_known(facts) && (facts.is_stopped || facts.is_joining) && !is_set
            }
            Proof::Changed(option) => facts.is_current && facts.changed_options.contains(&option),
            Proof::GaleraEnabled => is_known(facts),
            Proof::SettingsAgree => self.nodes.len() > 1 && self.nodes.values().all(is_known),
            Proof::OwnTlsFiles => is_known(facts) && facts.is_stopped && uses_known_files(node),
            Proof::AllTlsFiles => {
                let members = self.trust.channels.iter().flat_map(|table| &table.members);
                let are_files_in_use = members.chain(self.nodes.keys()).all(uses_known_files);
                self.nodes.len() > 1 && self.nodes.values().all(is_known) && are_files_in_use
            }
        });
        let is_replaced = is_known(facts) && self.has_changed_option_of(node, requirement);
        let is_blocked_by_peer = *is_mutual && related().next().is_some();
        if (is_proven || is_replaced) && !is_blocked_by_peer { Status::Met } else { unknown }
    }

    /// Returns whether the files of a node give the option of a requirement another value than its last start has logged.
    pub fn has_changed_option_of(&self, node: &NodeId, requirement: &Requirement) -> bool {
        let mut changed = self.nodes.get(node).into_iter().flat_map(|facts| &facts.changed_options);
        changed.any(|option| option.name() == requirement.subject)
    }

    /// Returns the number of data nodes, or zero if none has option files.
    pub fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// Returns whether a node now meets a condition of which the log rule with this id is a symptom.
    pub fn has_removed_cause_of(&self, node: &NodeId, rule: &str) -> bool {
        let is_met =
            |id: &String| Requirement::new(id, "").is_some_and(|known| self.status(node, &known) == Status::Met);
        self.nodes.contains_key(node)
            && node_conditions()
                .iter()
                .any(|(id, known)| known.symptoms.iter().any(|symptom| symptom == rule) && is_met(id))
    }

    /// Returns whether an obstacle makes the state transfer to a node fail. The node then ends, and refuses its donor.
    pub fn has_obstacle_to_transfer(&self, node: &NodeId) -> bool {
        self.obstacles.iter().any(|obstacle| obstacle.blocks == Stage::Transfer && obstacle.affects(node))
    }

    /// Returns whether the files of a node were checked for a requirement, and have no obstacle to it. Unlike
    /// [`Status::Met`], this says nothing about its peers or about what its running server has loaded.
    pub fn has_correct_files(&self, node: &NodeId, requirement: &Requirement) -> bool {
        self.is_checked(node, requirement) && !matches!(self.status(node, requirement), Status::Unmet(_))
    }

    /// Returns whether the evidence has the files in which the checks would find an obstacle to a requirement.
    pub fn is_checked(&self, node: &NodeId, requirement: &Requirement) -> bool {
        let needs_tls_files = requirement.condition().takes_effect == TakesEffect::AfterTlsReload;
        let has_tls_files = self.trust.with_files.contains(node);
        self.nodes
            .get(node)
            .map_or(has_tls_files && needs_tls_files, |facts| facts.has_options && (has_tls_files || !needs_tls_files))
    }
}
