//! Writes the objections to a restart.

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_model::quorum_log::MemberActivity;
use galera_rca_model::state::OperationalState;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

use super::{Answer, Coverage, Doubt, Limit, LimitCause, Objection, Refusal, Service};

/// The advice for a question that the evidence of all members answers.
const USE_ARCHIVE: &str = "Add --ssh HOST for each member, or check an archive of all nodes from galera-rca collect";

impl Answer {
    /// Returns the escaped lines of the answer about `node`. The last one has the verdict.
    pub fn describe(&self, node: &NodeId) -> Vec<String> {
        let mut lines = Vec::from_iter(self.objections.iter().map(|objection| objection.describe(node)));
        lines.extend(self.at_boot.iter().map(|objection| objection.describe_as("before a reboot", node)));

        let verdict = match &self.coverage {
            _ if self.objections.iter().any(Objection::is_refusal) => format!("Do not restart {node}."),
            _ if !self.objections.is_empty() => format!("It is not known whether {node} can be restarted."),
            Coverage::Node => format!("{node} can be restarted."),
            Coverage::Clients(members) => {
                format!("{node} can be restarted: {} can take its clients.", format_name_list(members))
            }
            Coverage::Quorum(limit) => {
                lines.extend(limit.iter().map(|limit| {
                    let tag = if limit.service == Service::NoClients { "no-clients" } else { "no-writes" };
                    sanitize(&format!("note: {}. [{tag}]", describe_limit(limit)))
                }));
                lines.push("not checked: whether another member accepts clients. Add --ssh HOST for each.".to_owned());
                format!("{node} can be restarted: the cluster keeps its quorum.")
            }
        };
        lines.push(sanitize(&verdict));
        lines
    }
}

impl Objection {
    /// Returns the objection to a restart of `node` as one escaped line, which begins with `refused:` or `unknown:`.
    pub fn describe(&self, node: &NodeId) -> String {
        self.describe_as(if self.is_refusal() { "refused" } else { "unknown" }, node)
    }

    fn describe_as(&self, label: &str, node: &NodeId) -> String {
        let text = match self {
            Self::Refusal(refusal) => describe_refusal(refusal, node),
            Self::Doubt(doubt) => describe_doubt(doubt, node),
        };
        let rule = match self.rule() {
            Some((rule, Some(name))) => format!(" [{rule}:{name}]"),
            Some((rule, None)) => format!(" [{rule}]"),
            None => String::new(),
        };
        sanitize(&format!("{label}: {text}{rule}"))
    }
}

fn describe_limit(Limit { node, cause, .. }: &Limit) -> String {
    match cause {
        LimitCause::Variable(name, value) => format!("{node} has {name}={value}"),
        LimitCause::Firewall => format!("the firewall of {node} blocks its client port"),
        LimitCause::Account(account) => format!("the account {account} differs on {node}"),
        LimitCause::UnreadAccounts(unread) => format!("the accounts of {unread} could not be read"),
        LimitCause::Connections => format!("{node} has reached max_connections"),
    }
}

fn describe_limits(limits: &[Limit]) -> String {
    let mut clauses = Vec::from_iter(limits.iter().map(describe_limit));
    clauses.dedup();
    clauses.join(", and ")
}

fn describe_refusal(refusal: &Refusal, node: &NodeId) -> String {
    match refusal {
        Refusal::NotSynced(OperationalState::Donor) => format!("{node} is a donor or is desynced."),
        Refusal::NotSynced(OperationalState::Joining) => format!("{node} is still starting or joining."),
        Refusal::NotSynced(state) => {
            format!("{node} is {}. Run galera-rca collect for a recovery plan.", state.display_parts().0)
        }
        Refusal::LastMember => format!("{node} is the last member with data, so it would find no cluster to join."),
        Refusal::OnlyWeight => format!("The other members have a pc.weight of 0, and lose quorum without {node}."),
        Refusal::NoPrimaryComponent => {
            "No other node is in a primary component. Run galera-rca runbook on the archive.".to_owned()
        }
        Refusal::MemberMissing(member) => {
            format!("{member} is missing from the cluster. Start it first, or accept its absence with --without.")
        }
        Refusal::MemberBusy(member, MemberActivity::Joining) => format!("{member} is still joining."),
        Refusal::MemberBusy(member, MemberActivity::Donating) => format!("{member} is the donor of a state transfer."),
        Refusal::MemberBusy(member, MemberActivity::Desynced) => format!("{member} is desynced."),
        Refusal::MemberSuspected(member) => format!("{member} has stopped responding to another member."),
        Refusal::MemberUnreachable(member) => format!("{node} cannot connect to the group port of {member}."),
        Refusal::MemberNeedsRelay(member) => format!("{member} lacks a direct connection to another member."),
        Refusal::SeveralComponents => "The nodes are in several primary components.".to_owned(),
        Refusal::UniqueData(reason) => {
            let origin = match reason {
                Reason::Standalone => ", because it has run without Galera",
                Reason::OtherComponent | Reason::OtherUuid => ", because it has been in another primary component",
                Reason::LostVote { .. } => ", because it has lost a vote",
                Reason::AheadOfBootstrap | Reason::AheadOfCluster => ", because it was ahead of them",
                Reason::NoPosition | Reason::UnexplainedPosition | Reason::DiscardedHistory => "",
            };
            format!("{node} may have data that the others lack{origin}. Run galera-rca collect for a recovery plan.")
        }
        Refusal::MemberLacksWrites(member) => format!("{member} lacks writes that {node} has, and could be its donor."),
        Refusal::NoMemberForClients(limits) => {
            format!("No other member can take the clients of {node}: {}.", describe_limits(limits))
        }
        Refusal::StartScript(path) => format!("The unit of {node} runs {path}, which is missing or not executable."),
        Refusal::KeyPluginRemoved => {
            format!("The option files of {node} no longer load the plugin for its encryption keys.")
        }
        Refusal::UnitMasked => format!("The systemd unit of {node} is masked."),
        Refusal::Obstacle { cause, .. } => cause.clone(),
        Refusal::ChangedSetting { name, configured, running } => {
            format!("The option files of {node} set {name} to {configured}, but it has joined with {running}.")
        }
        Refusal::NoPeerListens => {
            format!("{node} cannot connect to the group port of any other host in its wsrep_cluster_address.")
        }
        Refusal::OnlyTls => format!(
            "The option files of {node} require TLS, but the cluster uses plaintext. Add socket.dynamic=true; see \
             galera-rca runbook enable-tls."
        ),
        Refusal::OnlyPlaintext => format!("The option files of {node} turn TLS off, but the cluster requires it."),
        Refusal::UntrustedCertificate { holder, ca_file, error } => {
            format!("The certificate of {node} fails against {ca_file}, which {holder} has loaded: {error}.")
        }
    }
}

fn describe_doubt(doubt: &Doubt, node: &NodeId) -> String {
    match doubt {
        Doubt::UnreadInput(problem) => problem.clone(),
        Doubt::NoSuchNode => format!("The evidence shows no Galera server called {node}."),
        Doubt::StateNotObserved(Some(reason)) => format!("The present state of {node} was not collected: {reason}"),
        Doubt::StateNotObserved(None) => format!("The present state of {node} was not collected."),
        Doubt::NoMemberForClients(limits) => {
            // If each limit is proven, the doubt comes from a member that was not asked.
            let advice = if limits.iter().all(Limit::is_proven) { format!(" {USE_ARCHIVE}.") } else { String::new() };
            format!("No member is known to be able to take the clients of {node}: {}.{advice}", describe_limits(limits))
        }
        Doubt::UnprovenResource(name) => format!("Nothing shows that {node} has what its start needs: {name}."),
        Doubt::ViewNotLogged | Doubt::MembersNotAsked => {
            format!("The log of {node} lacks its last view, and so the states of the other members. {USE_ARCHIVE}.")
        }
        Doubt::MembershipNotLogged => format!(
            "The log of {node} does not show all that has happened since it was last a member, so it may have data that \
             the others lack. Run galera-rca collect for a recovery plan."
        ),
        Doubt::UnnamedJoiner => format!("A member that the log does not name may still be joining. {USE_ARCHIVE}."),
        Doubt::MemberMissedWrites(member) => format!(
            "{member} was missing when {node} left, so a cluster that was bootstrapped from it would lack writes. \
             {USE_ARCHIVE}, or accept its absence with --without."
        ),
        Doubt::NoSurvivingMember => format!(
            "No server that was a member with {node} is seen to be still running, so the cluster may have been bootstrapped \
             without its data. Run galera-rca collect for a recovery plan."
        ),
        Doubt::UnreplicatedRows => format!(
            "An SST may erase rows of {node} that were never replicated: from a table of another engine than InnoDB, a \
             filter such as binlog_ignore_db, an imported tablespace, or a run without Galera. Run galera-rca collect for a recovery plan."
        ),
        Doubt::MayHaveUniqueData => format!("The evidence does not show that the others have all data of {node}."),
        Doubt::UnseenFork { .. } => format!(
            "A node other than the last member has been bootstrapped, so {node} may have writes that the others lack. \
             {USE_ARCHIVE}."
        ),
        Doubt::FilesNotCollected => format!("The option files of {node} or the facts about its host are incomplete."),
        Doubt::PossibleObstacle { cause, .. } => cause.clone(),
        Doubt::UnprovenSetting { text, .. } => format!("No start of {node} is known to have worked with {text}."),
        Doubt::NewKeyFile(path) => {
            format!("{path} on {node} has changed since it joined. Make sure that it still has all former keys.")
        }
        Doubt::UnitNotLoaded => {
            format!("systemd on {node} has not loaded a unit for the server. Run systemctl status mariadb there.")
        }
        Doubt::NoPeerKnown => {
            format!("No host in the wsrep_cluster_address of {node} is known to be a running member.")
        }
        Doubt::EncryptionOfPeers => format!(
            "Without socket.dynamic, {node} needs the same encryption on all members, which this host cannot see. \
             {USE_ARCHIVE}."
        ),
        Doubt::SstEncryptionOfPeers => format!(
            "The last state transfer of {node} was not encrypted, and the next one needs a donor that encrypts. \
             {USE_ARCHIVE}."
        ),
        Doubt::LoadedCa => format!(
            "Both the certificate and the CA file of {node} have changed since it joined, so the running servers may not \
             have loaded that CA. See galera-rca runbook rotate-ca."
        ),
        Doubt::KeyPair => {
            format!(
                "The certificate or the key of {node} is new, and keys are never collected. Run this check on {node}."
            )
        }
    }
}
