//! Adds to a diagnosis what its crash record and the release tables show: where the server crashed, how often, and whether
//! a later release has a fix. Nothing here raises or ranks a diagnosis.

use std::collections::BTreeMap;

use chrono::NaiveDate;
use galera_rca_document::crash::CrashSummary;
use galera_rca_document::history::LogPosition;
use galera_rca_document::{Evidence, EvidenceRole, RemedyStep};
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_log::parse::version::Version;
use galera_rca_log::quotation::Quotations;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::crash::{Crash, Recurrence, ThreadKind};
use galera_rca_model::log::Log;
use galera_rca_model::process::EvidenceLine;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{RemedyKind, Risk, Rule, StepTarget};
use galera_rca_rules::tables::maintenance::{DefectSignature, Product, ProductRelease, table_date};
use galera_rca_rules::tag::Tag;
use galera_rca_text::printable::{printable, sanitize};
use galera_rca_text::prose::format_name_list;

use crate::description::Description;
use crate::write::history::log_position;
use crate::write::quorum::RuleLines;

/// The function of a known defect must be among this many first frames. Further down, it is only a caller.
const TOP_FRAMES: usize = 4;

const FOR_VENDOR: &str = "Send the vendor the error log from the server's first line to the end of the crash report, the \
    option files and the definitions of the tables involved. `galera-rca report --bundle ticket.zip` packs the logs and option \
    files. Keep any core file, but do not publish it, because it contains data.";

/// A crash that belongs to a diagnosis.
struct DiagnosedCrash<'a> {
    record: &'a Crash,
    log: &'a Log,
    process: usize,
    recurrence: Recurrence<'a>,
    /// The rule knows no cause outside the server's code.
    is_unexplained: bool,
}

/// Completes the `text` of `rule`. `lines` are its matches, followed by their consequences.
pub(crate) fn explain(text: &mut Description, rule: &Rule, lines: &[RuleLines<'_>], model: &ClusterModel<'_>) {
    let logs = model.logs();
    let Some(last_match) = lines.iter().rfind(|lines| lines.rule.id == rule.id) else { return };
    let crash = latest_crash(rule, lines, logs);

    let (log, process) = match &crash {
        Some(crash) => (crash.log, crash.process),
        None => (&logs[last_match.span.first.log], last_match.process),
    };
    let logged_version = log.process(process).and_then(|process| process.version.as_deref());
    let version = crash.as_ref().and_then(|crash| crash.record.release.as_deref()).or(logged_version);
    let release = version.and_then(ProductRelease::of_server);
    if let Some(release) = release {
        add_release_advice(text, release, log, crash.as_ref(), model);
    }

    let Some(crash) = crash else { return };
    if crash.is_unexplained {
        let first_line = last_match.span.first.position.line;
        let reports_only_signal = crash.record.signal.is_some_and(|(_, at)| at.line == first_line);
        if reports_only_signal && let Some(error) = &crash.record.error {
            crash.cite_error(text, error);
        }
        if crash.recurrence.is_loop {
            text.title += &format!(" (crash loop, {})", crash.describe_count());
        }
        crash.add_remedies(text, model);
    }

    text.crash = Some(Box::new(crash.summarize(release)));
}

/// Adds advice on the `release` of the server that wrote `log`, if a known defect matches or its crash is unexplained.
fn add_release_advice(
    text: &mut Description,
    release: ProductRelease,
    log: &Log,
    crash: Option<&DiagnosedCrash<'_>>,
    model: &ClusterModel<'_>,
) {
    let node = log.node_id();
    let cited = text.evidence.iter().filter(|line| line.node.is_only(&node) && line.role == EvidenceRole::Decisive);
    let messages = Vec::from_iter(cited.map(|line| line.text.as_bytes()));
    let defects = describe_defects(release, messages, crash.map(|crash| crash.record));
    let is_unexplained = crash.is_some_and(|crash| crash.is_unexplained);
    if defects.is_none() && !is_unexplained {
        return;
    }

    let maintenance = describe_maintenance(release, model.end_time().map(|end| end.date()));
    let provider = crash.and_then(DiagnosedCrash::faulty_provider);
    let ages = [Some(release), provider].into_iter().flatten().filter_map(describe_age);

    let sentences = Vec::from_iter(defects.into_iter().chain(maintenance).chain(ages));
    text.release_advice = (!sentences.is_empty()).then(|| sentences.join(" "));
}

/// Returns the latest crash of a server whose error, assertion, signal or first frame is among `lines`.
fn latest_crash<'a>(rule: &Rule, lines: &[RuleLines<'_>], logs: &'a [Log]) -> Option<DiagnosedCrash<'a>> {
    let mut crashes = Vec::new();
    for RuleLines { span, process, .. } in lines {
        let log = &logs[span.first.log];
        let Some(record) = log.process(*process).and_then(|process| process.crash.as_deref()) else { continue };

        let cause = record.error.as_ref().filter(|_| record.is_caused_by_error()).map(|error| error.position);
        let mut own_lines = [Some(record.position), record.signal.map(|(_, at)| at), cause].into_iter().flatten();
        let (first, last) = (span.first.position, span.last.position);
        // The lines of an unrelated fault can surround a crash.
        let is_cited = own_lines.any(|at| [first, last].iter().any(|end| end.file == at.file && end.line == at.line))
            || (record.signal.is_none()
                && rule.ends.is_some()
                && (first.line..=last.line).contains(&record.position.line));
        crashes.extend((is_cited && !record.is_of_backup).then_some((record, log, *process)));
    }

    let (record, log, process) =
        crashes.into_iter().max_by_key(|(record, log, _)| log.cluster_time(record.position.time))?;
    let has_fix = rule.remedy.iter().any(|remedy| remedy.kind == RemedyKind::Fix);
    let is_unexplained = rule.has_tag(Tag::Crash) && !(rule.follows_error && record.error.is_some()) && !has_fix;
    Some(DiagnosedCrash {
        record,
        log,
        process,
        recurrence: Recurrence::of(record, log, process, logs),
        is_unexplained,
    })
}

impl DiagnosedCrash<'_> {
    /// Returns `3 times`, or a lower bound if the log has so many runs that some are not retained.
    fn describe_count(&self) -> String {
        let bound = if self.log.dropped_processes() > 0 { "at least " } else { "" };
        format!("{bound}{} times", self.recurrence.count)
    }

    fn is_in_provider(&self) -> bool {
        self.record.frames.first().is_some_and(|frame| frame.module.starts_with("libgalera"))
    }

    /// Returns the release of the provider if the crash is in its code.
    fn faulty_provider(&self) -> Option<ProductRelease> {
        let version = Version::parse_provider(self.log.process(self.process)?.provider.as_deref()?)?;
        self.is_in_provider().then_some(ProductRelease { product: Product::Galera, version })
    }

    /// Cites the error before the signal, for which no rule reports a failure. It comes first if it caused the signal.
    fn cite_error(&self, text: &mut Description, error: &EvidenceLine) {
        let LogPosition { input, line, time, .. } = log_position(self.log, error.position);
        let (node, message) = (self.log.node_id().into(), printable(&error.text));
        let (note, deciding) = ("last error before the crash".to_owned(), String::new());
        let evidence =
            Evidence { input, line, node, time, text: message, role: EvidenceRole::Supports, note, deciding };
        if self.record.is_caused_by_error() {
            let message = printable(parse_line_prefix(&error.text).map_or(&error.text, |prefix| prefix.message));
            text.cause = format!("The server on {} aborted after the error \"{message}\".", evidence.node).into();
            text.evidence.insert(0, Evidence { role: EvidenceRole::Decisive, ..evidence });
        } else {
            text.evidence.push(evidence);
        }
    }

    /// Puts what keeps the crash from recurring before the start of the server, and adds what the vendor needs.
    fn add_remedies(&self, text: &mut Description, model: &ClusterModel<'_>) {
        let (node, is_shared) = (self.log.node_id(), !self.recurrence.other_nodes.is_empty());
        let fix = match self.record.thread {
            _ if is_shared => Some("Pause the job or application that wrote at the time of the crash, so that it cannot repeat its statement.".to_owned()),
            _ if !self.recurrence.is_loop => None,
            Some(ThreadKind::Client) => Some(format!("Pause the job or application that sends the query in the crash report of {node}. Do not route it to another node.")),
            Some(ThreadKind::Replica) => Some(format!("Set skip_slave_start on {node}, so that asynchronous replication stays paused.")),
            Some(ThreadKind::Applier) => Some(format!("Pause the job whose writes {node} was applying, or install the newest release of its series on {node}.")),
            _ => Some(format!("Undo any recent change of the packages or options of {node}, or install the newest release of its series.")),
        };
        let is_paused = is_shared || matches!(self.record.thread, Some(ThreadKind::Client | ThreadKind::Replica));
        let installs = (!is_paused).then(|| "server".to_owned());
        let fix = fix.map(|step| RemedyStep { installs, ..RemedyStep::new(RemedyKind::Fix, Risk::Low, step) });
        text.remedy.splice(0..0, fix);

        // An SST replaces damaged files and passes over the write-set, but does not keep a client from sending its query.
        let has_donor = model
            .nodes_of(self.log.cluster)
            .any(|peer| peer.present_state().is_some_and(OperationalState::is_available));
        let may_need_sst = !is_shared && !matches!(self.record.thread, Some(ThreadKind::Client | ThreadKind::Replica));
        if self.recurrence.is_loop && may_need_sst && has_donor {
            let mut rebuild = RemedyStep::new(
                RemedyKind::Rebuild,
                Risk::DataLoss,
                format!("If {node} still crashes, rebuild it with an SST."),
            );
            (rebuild.targets, rebuild.nodes) = (vec![StepTarget::Observer], vec![node]);
            text.remedy.push(rebuild);
        }

        text.remedy.push(RemedyStep::new(RemedyKind::Prevention, Risk::None, FOR_VENDOR.to_owned()));
    }

    /// Returns sentences on where and how often the crash happened, and on what that suggests.
    fn describe(&self) -> String {
        let record = self.record;
        let Recurrence { count, is_loop, other_nodes } = &self.recurrence;
        let same = if record.has_place() { "The same crash" } else { "A crash with the same signal" };
        let mut sentences = vec![describe_place(record)];

        if !other_nodes.is_empty() && self.is_unexplained {
            let mut nodes = [&other_nodes[..], &[self.log.name()]].concat();
            nodes.sort_unstable();
            let nodes = sanitize(&format_name_list(&nodes));
            sentences.push(format!("{same} on {nodes} at once suggests a replicated statement rather than hardware."));
        }

        if *count > 1 {
            let outlook = if *is_loop { ", so a start alone is unlikely to repair it" } else { "" };
            sentences.push(format!("{same} happened {}{outlook}.", self.describe_count()));
        }

        // A bare SIGABRT may have been sent by a watchdog, and SIGBUS and SIGILL point to the host.
        let is_fault_of_code = matches!(record.signal, Some((8 | 11, _)));
        if self.is_unexplained && record.has_place() && is_fault_of_code {
            let component = if self.is_in_provider() { "provider" } else { "server" };
            sentences.push(format!("This is probably a {component} defect."));
        }

        sentences.join(" ")
    }

    fn summarize(&self, release: Option<ProductRelease>) -> CrashSummary {
        let record = self.record;
        let Recurrence { count, is_loop, other_nodes } = &self.recurrence;

        CrashSummary {
            node: sanitize(self.log.name()),
            description: self.describe(),
            is_unexplained: self.is_unexplained,
            error: record.error.as_ref().map(|error| printable(&error.text)),
            signal: record.signal.map(|(number, _)| number),
            assertion: record.assertion.as_deref().map(sanitize),
            frames: record.frames.iter().map(|frame| sanitize(&frame.to_string())).collect(),
            thread: record.thread.map(|thread| thread_name(thread).to_owned()),
            release: release.map(|release| release.to_string()),
            count: *count,
            is_loop: *is_loop,
            other_nodes: other_nodes.iter().map(|node| sanitize(node)).collect(),
        }
    }
}

fn thread_name(thread: ThreadKind) -> &'static str {
    match thread {
        ThreadKind::Applier => "applier",
        ThreadKind::Client => "client",
        ThreadKind::Replica => "replica",
        ThreadKind::Main => "main",
        ThreadKind::Background => "background",
    }
}

/// Returns an escaped sentence that names the release, the place and the thread of a crash, as far as they are known.
pub fn describe_place(crash: &Crash) -> String {
    let release = crash.release.as_deref().and_then(ProductRelease::of_server);
    let server = release.map_or_else(|| "The server".to_owned(), |release| release.to_string());
    let thread = crash.thread.map(|thread| format!(" ({} thread)", thread_name(thread))).unwrap_or_default();
    let caller = crash.frames.iter().find(|frame| frame.function.is_some());
    let place = match (crash.frames.first(), &crash.assertion) {
        (Some(first), _) if first.function.is_some() => format!("in {first}"),
        (_, Some(assertion)) => format!("at the assertion in {}", assertion.rsplit('/').next().unwrap_or_default()),
        (Some(first), None) => match caller {
            Some(caller) => format!("at {first}, reached from {caller}"),
            None => format!("at {first}, which has no symbol"),
        },
        (None, None) => return format!("{server} crashed{thread}, and the log does not show in which function."),
    };
    sanitize(&format!("{server} crashed {place}{thread}."))
}

/// Names the known defects that have one of the `messages` or the frames of `crash`, and that `release` has no fix for.
fn describe_defects<'a>(
    release: ProductRelease,
    mut messages: Vec<&'a [u8]>,
    crash: Option<&'a Crash>,
) -> Option<String> {
    messages.extend(crash.and_then(|crash| Some(&crash.error.as_ref()?.text[..])));
    let top_frames = || crash.into_iter().flat_map(|crash| &crash.frames).take(TOP_FRAMES);

    let mut tickets_by_fix = BTreeMap::<_, Vec<&str>>::new();
    let mut has_other_causes = false;
    for (defect, fix) in release.later_fixes() {
        let matches = match defect.signature {
            DefectSignature::Message(text) => messages.iter().any(|line| contains_unquoted(line, text)),
            DefectSignature::Frame(name) => top_frames().any(|frame| frame.function.as_deref() == Some(name)),
        };
        if matches {
            tickets_by_fix.entry((fix, defect.may_be_planned)).or_default().push(defect.ticket);
            has_other_causes |= defect.has_other_causes;
        }
    }
    if tickets_by_fix.is_empty() {
        return None;
    }

    let mut clauses = Vec::new();
    for ((fix, may_be_planned), tickets) in tickets_by_fix {
        let status = if may_be_planned { "fixed or planned" } else { "fixed" };
        clauses.push(format!("{}, {status} in {fix}", tickets.join(" or ")));
    }

    let defects = clauses.join(", or ");
    let caveat = if has_other_causes { ", although the message also occurs without a defect" } else { "" };
    let series = release.version.series();
    Some(format!("This may be {defects}{caveat}. Upgrade the server to the newest release of {series}."))
}

/// Returns whether `line` contains `text`, and its first occurrence is outside any quotation.
fn contains_unquoted(line: &[u8], text: &str) -> bool {
    let line = String::from_utf8_lossy(line);
    line.find(text).is_some_and(|offset| !Quotations::find(line.as_bytes()).contains(offset))
}

/// Says that a release is withdrawn or no longer maintained. Returns `None` if neither is known. `today` is the latest
/// date in the evidence.
pub fn describe_maintenance(release: ProductRelease, today: Option<NaiveDate>) -> Option<String> {
    let mut sentences =
        Vec::from_iter(release.is_withdrawn().then(|| format!("{release} was withdrawn by its vendor.")));
    if let Some(end) = release.unmaintained_since(today) {
        sentences.push(format!(
            "The {} series is no longer maintained (community end of life: {end}).",
            release.version.series()
        ));
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

fn describe_age(release: ProductRelease) -> Option<String> {
    let count = release.later_releases();
    let noun = if count == 1 { "release" } else { "releases" };
    (count > 0).then(|| format!("{release} has at least {count} later {noun} (as of {}).", table_date()))
}
