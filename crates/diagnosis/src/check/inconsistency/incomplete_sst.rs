//! Diagnoses an SST that has reported success without every table.
//!
//! There are three causes: a failed move on the joiner, a filter in the backup options of the donor, and a table outside
//! the data directory under rsync. The model follows each omission through later SSTs. [`trace`] writes one finding for
//! each cause, and folds the missing files and lost votes under it.

use std::collections::BTreeSet;

use crate::description::{Description, InconsistencyOrigin};
use chrono::{DateTime, TimeDelta};
use galera_rca_document::data::{DataAnswer, DataStatement};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Effect, Evidence, EvidenceRole, RemedyStep, Source};
use galera_rca_log::parse::vocabulary::SstMethod;
use galera_rca_model::cluster::local_changes::Sst;
use galera_rca_model::cluster::omissions::{LoggedMessage, Omission, ReceivedSst};
use galera_rca_model::cluster::{ClusterModel, Moment};
use galera_rca_model::event_log::MAX_SKIPPED_OBJECTS;
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::ClusterId;
use galera_rca_node::catalog::Catalog;
use galera_rca_node::configuration::load::FileLine;
use galera_rca_node::host_facts::{FactList, FileEntry, linked_table_name};
use galera_rca_plan::fault::DataDifference;
use galera_rca_readiness::backup_filter::{self, BackupFilter};
use galera_rca_readiness::collected_path;
use galera_rca_rules::schema::{CaptureType, RemedyKind, ResolvedBy, Risk, Role, Severity, StepTarget};
use galera_rca_rules::tables::config_check;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

use super::{SETTING_CHECK, Sources, absorb, to_ids};
use crate::check::compare::differences_between;
use crate::check::{self, CheckFinding, NodeConfig};
use crate::description::MAX_EVIDENCE_LINES;
use crate::finding::{Finding, FindingText, ObservedFault};
use crate::write::history::log_position;

/// The confidence that a filter has left out a table, if no line of the backup program shows that.
const UNLOGGED_FILTER_CONFIDENCE: f64 = 0.7;

/// Keeps an old table file under a name that no SST uses. The save may have moved the file already.
const RENAME_OLD_FILE: &str = r#"sh -c '! test -e "$0" || mv --backup=numbered "$0" "$0.old"' {path}"#;

/// Why an SST was incomplete.
enum OmissionCause<'a> {
    FailedMove(LoggedMessage<'a>),
    /// The option is unknown without the files of the donor, or if it has been removed since.
    Filter(Option<BackupFilter<'a>>),
    /// Each table with a `DATA DIRECTORY` as `schema.table`, with the host fact that shows it.
    OutsideTables(Vec<(String, &'a FileLine)>),
}

/// The omissions that have the same kind of cause, oldest first. There is at least one.
struct OmissionGroup<'f, 'a> {
    omissions: &'f [Omission<'a, OmissionCause<'a>>],
    /// The nodes that lack tables because of them, in order of their names.
    lacking: Vec<&'a str>,
    /// The nodes that have every table.
    complete: &'f [&'a str],
}

/// Adds a finding for each cause of the SSTs whose omissions the nodes still have. It replaces the findings that follow
/// from it.
pub(super) fn trace(findings: &mut Vec<Finding<'_>>, sources: &Sources<'_>) {
    let mut omissions = sources.model.omissions(|received| causes_of(received, sources));
    omissions.open.sort_by_key(|omission| omission.cause.check_id());
    for group in omissions.open.chunk_by(|left, right| left.cause.check_id() == right.cause.check_id()) {
        let lacking = BTreeSet::from_iter(group.iter().flat_map(|omission| &omission.lacking).copied());
        let fault = OmissionGroup { omissions: group, lacking: Vec::from_iter(lacking), complete: &omissions.complete };
        if let Some(finding) = fault.to_finding(findings, sources) {
            // The findings of the logs precede those of all other sources.
            findings.insert(findings.partition_point(|other| other.source == Source::Log), finding);
        }
    }

    // Without host facts, only the error of the joiner shows that rsync has left out a table.
    for finding in findings.iter_mut().filter(|own| own.is_open() && own.has_tag(Tag::IncompleteSst)) {
        let incomplete = Vec::from_iter(finding.nodes().cloned());
        let mut complete = to_ids(&omissions.complete);
        complete.retain(|node| !incomplete.contains(node));
        finding.scope.difference =
            Some(DataDifference { complete, outdated: incomplete.clone(), incomplete, ..DataDifference::default() });
    }
}

/// Returns the reasons why an SST was incomplete.
fn causes_of<'a>(received: &ReceivedSst<'a>, sources: &Sources<'a>) -> Vec<OmissionCause<'a>> {
    let mut causes = Vec::from_iter(received.move_error.map(OmissionCause::FailedMove));
    causes.extend(applied_filter(received, sources));

    if received.method.is_some_and(SstMethod::is_rsync) {
        let tables = outside_tables_at(received.sst.line, sources);
        causes.extend((!tables.is_empty()).then_some(OmissionCause::OutsideTables(tables)));
    }
    causes
}

/// Returns the filter that has left tables out of an SST, unless the catalogs show that the joiner has all of them now.
fn applied_filter<'a>(received: &ReceivedSst<'a>, sources: &Sources<'a>) -> Option<OmissionCause<'a>> {
    let model = sources.model;
    let Sst { donor, joiner, line } = received.sst;
    let settings_of = |name: &str| sources.nodes.iter().find(|node| node.name == name);
    let donor_files = settings_of(donor).and_then(|donor| donor.files);
    let filter = donor_files.and_then(|files| backup_filter::filters(files).pop());

    if received.skipped.is_empty() {
        let file = collected_path(&filter?.position.file)?;
        let was_set = is_unchanged_since(donor_files?.host.option_entries.as_ref()?, file, line, model);
        if !was_set || received.method != Some(&SstMethod::Mariabackup) {
            return None;
        }
    }

    let catalog_of = |name: &str| settings_of(name)?.running;
    let Some((expected, actual)) = catalog_of(donor).zip(catalog_of(joiner)) else {
        // A log with the output of the backup program would show what it has skipped.
        let donor_log = model.node(ClusterId::MAIN, donor).and_then(|donor| model.log_of(donor));
        let is_logged = donor_log.is_some_and(|log| log.facts.get(LogFact::BackupVersion).is_some());
        return (!received.skipped.is_empty() || !is_logged).then_some(OmissionCause::Filter(filter));
    };

    (!is_restored(received, expected, actual, model)).then_some(OmissionCause::Filter(filter))
}

/// Returns whether the catalogs of the `donor` and the `joiner` show that the joiner has the skipped tables now.
fn is_restored(received: &ReceivedSst<'_>, donor: &Catalog, joiner: &Catalog, model: &ClusterModel<'_>) -> bool {
    let differences = differences_between(donor, joiner);
    let is_equal = differences.objects.is_empty() && (differences.is_complete || received.skipped.is_empty());

    // A rebuilt donor may lack the tables too. Otherwise equal catalogs show that they were loaded or dropped since.
    let sst = received.sst;
    let is_donor_rebuilt =
        model.completed_ssts().iter().any(|later| later.joiner == sst.donor && later.line.at > sst.line.at);
    is_equal && (!is_donor_rebuilt || received.skipped.keys().all(|object| has_tables_of(joiner, object)))
}

/// Returns whether a catalog has the table `object`, or any table in the schema of that name.
fn has_tables_of(catalog: &Catalog, object: &str) -> bool {
    catalog.of_kind("table").any(|table| table.schema == object || format!("{}.{}", table.schema, table.name) == object)
}

/// Returns the tables with a `DATA DIRECTORY` that already existed at `line`. Creating one changes the directory of its
/// schema, so an older directory on any node proves that.
fn outside_tables_at<'a>(line: Moment, sources: &Sources<'a>) -> Vec<(String, &'a FileLine)> {
    let mut tables: Vec<(String, &FileLine)> = Vec::new();
    for NodeConfig { host, .. } in sources.nodes.iter().filter_map(|node| node.files) {
        let Some((links, entries)) = host.linked_tables.as_ref().zip(host.data_entries.as_ref()) else { continue };
        for link in &links.items {
            let Some((schema, _)) = link.value.split_once('/') else { continue };
            let name = linked_table_name(&link.value);
            if is_unchanged_since(entries, schema, line, sources.model) && tables.iter().all(|(own, _)| *own != name) {
                tables.push((name, &link.line));
            }
        }
    }
    tables
}

/// Returns whether the entry `path` was last modified before `line` was logged. That is false if a time is unknown.
fn is_unchanged_since(entries: &FactList<FileEntry>, path: &str, line: Moment, model: &ClusterModel<'_>) -> bool {
    let modified_before = || {
        let entry = entries.items.iter().find(|entry| entry.value.path == path)?;
        let modified = DateTime::from_timestamp(entry.value.metadata.as_ref()?.modified, 0)?.naive_utc();
        // A server that logs no time zone uses that of its host.
        let logged = line.position.time?;
        let offset = logged.offset.or_else(|| model.node_of_log(line.log)?.live.collection?.at?.offset)?;
        Some(modified < logged.time - TimeDelta::seconds(offset.into()))
    };
    modified_before() == Some(true)
}

impl OmissionCause<'_> {
    fn check_id(&self) -> &'static str {
        match self {
            Self::FailedMove(_) => "sst-incomplete-after-failed-move",
            Self::Filter(_) => "sst-incomplete-by-filter",
            Self::OutsideTables(_) => "sst-incomplete-with-rsync",
        }
    }
}

impl<'a> OmissionGroup<'_, 'a> {
    fn latest(&self) -> &Omission<'a, OmissionCause<'a>> {
        &self.omissions[self.omissions.len() - 1]
    }

    /// Returns the schemas and tables that are known to be left out, and whether there may be others.
    fn objects(&self) -> (Vec<&str>, bool) {
        let (mut objects, mut may_have_others) = (BTreeSet::new(), false);
        for Omission { cause, origin, .. } in self.omissions {
            match cause {
                OmissionCause::FailedMove(_) => may_have_others = true,
                OmissionCause::Filter(_) => {
                    objects.extend(origin.skipped.keys());
                    may_have_others |= !(1..MAX_SKIPPED_OBJECTS).contains(&origin.skipped.len());
                }
                OmissionCause::OutsideTables(tables) => objects.extend(tables.iter().map(|(name, _)| name.as_str())),
            }
        }
        (Vec::from_iter(objects), may_have_others)
    }

    /// Returns a noun phrase for what is left out.
    fn describe_tables(&self) -> String {
        match self.objects() {
            (objects, _) if objects.is_empty() => "some tables".to_owned(),
            (objects, false) if objects.len() <= 2 => format_name_list(&objects),
            (objects, _) => format!("{} and other tables", objects[0]),
        }
    }

    /// Removes the findings that the omissions explain, and returns the finding that has them as its symptoms.
    fn to_finding<'t>(&self, findings: &mut Vec<Finding<'t>>, sources: &Sources<'_>) -> Option<Finding<'t>> {
        let model = sources.model;
        let mut finding = check::to_finding(self.describe(sources), Source::Log)?;
        self.add_log_lines(&mut finding.observed, model);

        let mut symptoms = self.take_symptoms(findings, model);
        symptoms.sort_by_key(|symptom| (!symptom.scope.nodes_out.is_empty(), symptom.is_open(), symptom.severity));
        if let Some(worst) = symptoms.last().filter(|worst| worst.is_open()) {
            (finding.scope.incident, finding.observed.latest) = (worst.scope.incident, worst.observed.latest);
        }
        symptoms.iter().for_each(|symptom| absorb(&mut finding, symptom));

        let is_serving = |name: &&str| model.node(ClusterId::MAIN, name).is_some_and(|node| node.is_serving());
        let serving = Vec::from_iter(self.lacking.iter().copied().filter(is_serving));
        // Its data is harmless only while the node stays out of a cluster that has the tables.
        let is_contained = serving.is_empty() && !finding.scope.nodes_out.is_empty();
        finding.scope.effect = (!is_contained).then_some(Effect::DataAtRisk);
        finding.scope.resolved_by = Some(ResolvedBy::Sst);
        finding.scope.difference = Some(self.difference());
        finding.role = Some(Role::Cause);
        finding.severity = Severity::Critical;

        let has_complete_member = self.complete.iter().any(is_serving);
        let is_cluster_incomplete = !serving.is_empty() && !has_complete_member;
        let text = OmissionText {
            base: finding.text,
            passed_on: self.describe_copies(),
            protection: (has_complete_member && !serving.is_empty()).then(|| keep_clients_away(&serving)),
            fixes: self.fixes(sources),
            existing_file: self.latest().origin.existing_file.map(str::to_owned),
            data: self.data_statement(is_cluster_incomplete),
        };
        Some(Finding { text: Box::new(text), ..finding })
    }

    /// Returns the check with the values for its text, and with the lines of files as its evidence.
    fn describe(&self, sources: &Sources<'_>) -> CheckFinding {
        let Omission { cause, origin, .. } = self.latest();
        let joiners = BTreeSet::from_iter(self.omissions.iter().map(|omission| omission.origin.sst.joiner));
        let donors = BTreeSet::from_iter(self.omissions.iter().map(|omission| omission.origin.sst.donor));
        let check = CheckFinding {
            containers: sources.platforms.clone(),
            ..CheckFinding::for_nodes(cause.check_id(), &self.lacking)
        }
        .with_text("joiner", format_name_list(&Vec::from_iter(joiners)))
        .with_text("donor", format_name_list(&Vec::from_iter(donors)))
        .with_text("tables", self.describe_tables());

        match (cause, origin.existing_file) {
            (OmissionCause::FailedMove(_), Some(file)) => {
                let correction = format!(
                    "Move {file} and any other old table files outside the data directory away, and keep them."
                );
                check.with_text("reason", format!("{file} already exists")).with_text("correction", correction)
            }
            (OmissionCause::FailedMove(error), None) => {
                let reason = format!("of the error '{}'", error.text);
                let correction = format!("Remove the cause {reason}, so that the user of the server can write there.");
                check.with_text("reason", reason).with_text("correction", correction)
            }
            (OmissionCause::Filter(Some(filter)), _) => {
                check.with_text("option", filter.option()).with_line(filter.position)
            }
            (OmissionCause::Filter(None), _) => check,
            (OmissionCause::OutsideTables(tables), _) => {
                tables.iter().fold(check, |check, (_, line)| check.with_line(line))
            }
        }
    }

    /// Adds the times of the SSTs, and the log lines that prove the omissions.
    fn add_log_lines(&self, observed: &mut ObservedFault, model: &ClusterModel<'_>) {
        let mut lines = Vec::new();
        for Omission { cause, origin, .. } in self.omissions {
            match cause {
                OmissionCause::FailedMove(error) => lines.push(to_evidence(*error, model)),
                OmissionCause::Filter(_) => {
                    lines.extend(origin.skipped.values().map(|line| to_evidence(*line, model)));
                    observed.observed_by.push(NodeId::new(origin.sst.donor));
                }
                OmissionCause::OutsideTables(_) => {}
            }
        }
        if lines.is_empty() && matches!(self.latest().cause, OmissionCause::Filter(_)) {
            observed.confidence = UNLOGGED_FILTER_CONFIDENCE;
        }
        observed.observed_by.sort();
        observed.observed_by.dedup();
        observed.evidence.splice(0..0, lines);
        observed.evidence.truncate(MAX_EVIDENCE_LINES);

        let (first, last) = (self.omissions[0].origin.sst.line, self.latest().origin.sst.line);
        let time_of = |line: Moment| line.report_time(model.logs()).map(ReportTimestamp::from);
        (observed.first_seen, observed.last_seen) = (time_of(first), time_of(last));
        (observed.began, observed.latest) = (first.at, first.at.zip(last.at));
    }

    /// Removes and returns the findings since the first SST that are about the missing tables.
    fn take_symptoms<'t>(&self, findings: &mut Vec<Finding<'t>>, model: &ClusterModel<'_>) -> Vec<Finding<'t>> {
        let explained_by = |check_id| config_check(check_id).map_or(&[][..], |check| &check.explains);
        let since = self.omissions[0].origin.sst.line.at;
        let (objects, may_have_others) = self.objects();
        let is_omitted = |table: &str| {
            let schema = table.split('.').next().unwrap_or_default();
            may_have_others || objects.contains(&table) || objects.contains(&schema)
        };

        let mut rules = Vec::from_iter(explained_by(self.latest().cause.check_id()));
        let vote = model.votes().pop().filter(|vote| vote.at >= since);
        let explains_vote = vote.as_ref().is_some_and(|vote| vote.affected_table().is_none_or(is_omitted));
        if explains_vote {
            rules.extend(explained_by(SETTING_CHECK));
        }

        let nodes = to_ids(&self.lacking);
        let is_symptom = |finding: &mut Finding<'_>| {
            let is_later = finding.observed.latest.is_some_and(|(_, end)| Some(end) >= since);
            // A vote also concerns the nodes that have the tables.
            let is_related = nodes.iter().any(|node| finding.involves(node))
                || (explains_vote && finding.has_tag(Tag::Inconsistency));
            is_later && is_related && rules.iter().any(|rule| *rule == finding.rule)
        };
        findings.extract_if(.., is_symptom).collect()
    }

    /// Returns the sentence about the nodes that have got the omission from a joiner, if there are any.
    fn describe_copies(&self) -> Option<String> {
        let mut others = self.lacking.clone();
        others.retain(|node| self.omissions.iter().all(|omission| omission.origin.sst.joiner != *node));
        (!others.is_empty())
            .then(|| sanitize(&format!("A later SST passed that data on to {}.", format_name_list(&others))))
    }

    /// Returns where the remedy of the check is needed.
    fn fixes(&self, sources: &Sources<'_>) -> Fixes {
        let joiners = Vec::from_iter(self.omissions.iter().map(|omission| omission.origin.sst.joiner));
        let has_files = |name: &str| sources.nodes.iter().any(|node| node.name == name && node.files.is_some());
        let has_all_files = sources.model.data_nodes_of(ClusterId::MAIN).all(|node| has_files(node.name));
        match self.latest().cause {
            OmissionCause::FailedMove(_) => Fixes::On(to_ids(&joiners)),
            OmissionCause::Filter(_) if !has_all_files => Fixes::OnEveryNode,
            OmissionCause::OutsideTables(_) if !self.lacking.iter().all(|node| has_files(node)) => Fixes::OnEveryNode,
            OmissionCause::Filter(_) | OmissionCause::OutsideTables(_) => Fixes::InObstacles,
        }
    }

    /// Says what is at risk. `is_cluster_incomplete` means that only nodes without the tables are in service.
    fn data_statement(&self, is_cluster_incomplete: bool) -> DataStatement {
        let tables = self.describe_tables();
        let lacking = format_name_list(&self.lacking);

        let (answer, nodes, text) = match (self.complete, self.rows_to_compare()) {
            ([], _) => (
                DataAnswer::MayBeLost,
                &self.lacking[..],
                format!(
                    "Data may have been lost: no node is known to have {tables}. Look for a backup or a saved copy."
                ),
            ),
            (complete, _) if is_cluster_incomplete => (
                DataAnswer::AboutToBeLost,
                complete,
                format!(
                    "Data is about to be lost: an SST to {} would delete the last copy of {tables}.",
                    format_name_list(complete)
                ),
            ),
            (_, Some(table)) => (
                DataAnswer::MayDiffer,
                &self.lacking[..],
                format!(
                    "Data may differ: {tables} may have old rows on {lacking}. Run `galera-rca compare --rows {table}`."
                ),
            ),
            (_, None) => (
                DataAnswer::MayDiffer,
                &self.lacking[..],
                format!("Data may differ: {lacking} did not receive {tables}, which Synced does not show."),
            ),
        };

        let (nodes, text) = (to_ids(nodes), sanitize(&text));
        DataStatement::current(answer, nodes, text)
    }

    /// Returns a table whose definition is equal on all nodes, although its rows may not be.
    fn rows_to_compare(&self) -> Option<&str> {
        let OmissionCause::OutsideTables(tables) = &self.latest().cause else { return None };
        tables.first().map(|(name, _)| name.as_str())
    }

    fn difference(&self) -> DataDifference {
        DataDifference {
            complete: to_ids(self.complete),
            outdated: to_ids(&self.lacking),
            incomplete: to_ids(&self.lacking),
            with_local_rows: Vec::new(),
            rows_to_compare: self.rows_to_compare().map(sanitize),
        }
    }
}

/// Where the cause of an omission must be removed.
enum Fixes {
    /// On these nodes.
    On(Vec<NodeId>),
    OnEveryNode,
    /// Wherever the checks of the files still find it. They confirm the finding, and add their exact edits.
    InObstacles,
}

/// The text of a check, and what the omissions add to it. Everything is escaped.
struct OmissionText<'a> {
    base: Box<dyn FindingText + 'a>,
    passed_on: Option<String>,
    protection: Option<RemedyStep>,
    fixes: Fixes,
    /// The file that was in the way of a move. It is not escaped, because it becomes an argument.
    existing_file: Option<String>,
    data: DataStatement,
}

impl FindingText for OmissionText<'_> {
    fn describe(&self, observed: &ObservedFault) -> Description {
        let mut text = self.base.describe(observed);
        text.cause.remarks.extend(self.passed_on.clone());

        for fix in &mut text.remedy {
            match &self.fixes {
                Fixes::On(nodes) => {
                    (fix.targets, fix.nodes) = (vec![StepTarget::Observer], nodes.clone());
                    fix.run.extend(self.existing_file.is_some().then(|| RENAME_OLD_FILE.to_owned()));
                    let path = self.existing_file.clone().map(|file| ("path".to_owned(), (file, CaptureType::Path)));
                    fix.values.extend(path);
                }
                Fixes::OnEveryNode => fix.targets = vec![StepTarget::Every],
                Fixes::InObstacles => {}
            }
        }
        text.remedy.retain(|_| !matches!(self.fixes, Fixes::InObstacles));
        text.remedy.splice(0..0, self.protection.clone());

        let origin = InconsistencyOrigin { events: Vec::new(), data: Some(self.data.clone()) };
        Description { origin: Some(origin), ..text }
    }
}

fn keep_clients_away(nodes: &[&str]) -> RemedyStep {
    let text = format!("Keep clients away from {} until the data is complete.", format_name_list(nodes));
    RemedyStep::new(RemedyKind::Protect, Risk::None, sanitize(&text))
}

fn to_evidence(message: LoggedMessage<'_>, model: &ClusterModel<'_>) -> Evidence {
    let log = &model.logs()[message.line.log];
    let place = log_position(log, message.line.position);
    Evidence {
        input: place.input,
        line: place.line,
        node: log.node_id().into(),
        time: place.time,
        text: sanitize(message.text),
        role: EvidenceRole::Decisive,
        note: String::new(),
        deciding: String::new(),
    }
}
