//! Adds STATUS: whether clients can write, the states of the nodes, and the time to which both refer.

use super::FirstScreen;
use super::layout::Priority::{Explanation, Fact, Stock};
use crate::summary;
use galera_rca_document::Source;
use galera_rca_rules::tag::Tag;

impl FirstScreen<'_> {
    /// Adds whether clients can write, a row for each group of equal nodes, and the time that both refer to.
    pub(super) fn add_status(&mut self) {
        let document = self.document;
        if document.is_message_without_context() {
            return;
        }
        // The log of an operator or of a job has a fault, but no node of its own.
        if document.now.is_empty() && document.headline_diagnosis().is_some_and(|first| first.source == Source::Log) {
            self.layout.add_text("STATUS", Fact, "Unknown: the input has no log of a server.");
        }

        // After a clean shutdown of all nodes, the sentence would only repeat the rows below.
        let outage = summary::describe_outage(document).filter(|_| !summary::is_cluster_shut_down(document));
        let is_dated = self.add_service(outage.as_deref());
        self.add_node_groups();
        self.add_hosts_of_faulty_nodes();

        // During a failure, an outage that is over changes nothing about the repair.
        let priority = if document.is_open_failure() { Explanation } else { Fact };
        let past_outage = outage.filter(|_| !document.is_cluster_down());
        self.layout.add_text("STATUS", priority, past_outage.unwrap_or_default());

        self.add_time_of_status(is_dated);
    }

    /// Adds whether clients can write. While the cluster is down, the sentence about the `outage` says that.
    /// Returns whether that sentence has the date of the states.
    fn add_service(&mut self, outage: Option<&str>) -> bool {
        let document = self.document;
        let is_down = document.is_cluster_down();
        let service = if is_down {
            outage.unwrap_or("Clients cannot write.")
        } else {
            document.service.as_deref().unwrap_or_default()
        };

        let has_own_date = !is_down && document.is_service_dated;
        let priority = if is_down || has_own_date || self.needs_repair() { Fact } else { Explanation };
        let is_shown = priority == Fact && !service.is_empty();
        let date = self.describe_date().filter(|_| is_shown && !has_own_date);
        self.layout.add_text(
            "STATUS",
            priority,
            Vec::from_iter([service].into_iter().chain(date.as_deref())).join(" "),
        );
        if document.has_no_reserve {
            self.layout.add_text("STATUS", Explanation, "If one more node fails, writes can stop.");
        }
        is_shown
    }

    /// Adds the states of the nodes at the end of the logs, of the time range or of the selected incident.
    fn add_node_groups(&mut self) {
        let document = self.document;
        if let Some(earlier) = summary::describe_range_end(document) {
            self.layout.add_text("STATUS", Fact, earlier);
            let later = summary::summarize_nodes(&document.now, document.end_time());
            self.layout.add_text("STATUS", Fact, format!("At the end of the logs: {later}"));
        } else {
            // During a failure, the sentence about the service has already named the nodes that serve.
            let is_service_shown = self.needs_repair() && document.service.is_some() && !document.is_cluster_down();
            for group in summary::present_groups(document) {
                let priority = if is_service_shown && group.is_plainly_serving { Stock } else { Fact };
                self.layout.add_text("STATUS", priority, group.text);
            }
        }

        self.add_restart_loop();
        if let Some(incident) = document.selected_incident().filter(|incident| !incident.is_open) {
            let note = format!("These are the states at the end of incident {}.", incident.number);
            self.layout.add_text("STATUS", Fact, note);
        }
    }

    /// Adds the host of each node with an open fault, if its name differs. CHECK and FIX give only the name of the node.
    fn add_hosts_of_faulty_nodes(&mut self) {
        let document = self.document;
        let faults = Vec::from_iter(document.diagnoses.iter().filter(|diagnosis| diagnosis.effect.is_some()));

        let mut sentences = Vec::new();
        for node in &document.cluster.nodes {
            let Some(host) = node.host.as_ref().filter(|_| node.differs_from_host) else { continue };
            if faults.iter().any(|fault| fault.node.contains(&node.name)) {
                sentences.push(format!("The log of {} is from the host {host}.", node.name));
            }
        }
        self.layout.add_text("STATUS", Fact, sentences.join(" "));
    }

    /// Adds the time zone, and the time to which the states refer unless the section `is_dated` already.
    fn add_time_of_status(&mut self, is_dated: bool) {
        if let Some(zone) = &self.document.cluster.time_zone {
            self.layout.add_text("STATUS", Fact, format!("All times are in {zone}."));
        }
        let date = self.describe_date().filter(|_| !is_dated);
        self.layout.add_text("STATUS", Fact, date.unwrap_or_default());
    }

    /// Says to which time the states refer, if the evidence has any.
    fn describe_date(&self) -> Option<String> {
        let mut stalls = self.document.diagnoses.iter().filter(|diagnosis| diagnosis.stall.is_some());
        match stalls.find_map(|diagnosis| diagnosis.last_seen) {
            Some(sampled_at) => Some(format!("The nodes were sampled at {}.", sampled_at.format_date_time())),
            None => {
                // The status of a server is newer than the last line of its log.
                let ends = self.document.now.iter().filter_map(|status| status.as_of).chain(self.document.end_time());
                let end = match self.document.selected_incident() {
                    Some(incident) if !incident.is_open => incident.to,
                    _ if self.document.describes_present() => ends.max_by_key(|end| end.instant()),
                    _ => self.document.end_time(),
                };
                Some(format!("As of {}.", end?.format_date_time()))
            }
        }
    }

    /// Adds that systemd restarts a node. The diagnosis ranks below the failures that cause the restarts, but without
    /// it the reader would expect the node to stay down.
    fn add_restart_loop(&mut self) {
        let document = self.document;
        let mut open = document.diagnoses.iter().filter(|other| !other.is_resolved() && !other.is_refuted());
        let Some(restarts) = open.find(|other| other.tags.contains(&Tag::RestartLoop)) else { return };
        let nodes = document.now.iter().filter(|status| restarts.node.contains(&status.node));
        // After some kinds of failure, systemd does not try again.
        let units = Vec::from_iter(nodes.filter_map(|status| status.unit.as_ref()));
        if units.iter().all(|unit| unit.is_active) {
            let verb = if units.is_empty() { "has restarted" } else { "restarts" };
            self.layout.add_text("STATUS", Fact, format!("systemd {verb} {} automatically.", restarts.node));
        }
    }
}
