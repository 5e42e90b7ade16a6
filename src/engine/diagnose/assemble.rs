//! Puts findings together: one diagnosis per rule and node at fault, ranked, with its texts filled in.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;

use super::blame::{self, Blamed};
use super::diagnosis::{MOST_EVIDENCE, Observed, Template, diagnosis};
use super::finding::Finding;
use super::incident::{Occurrence, incidents};
use super::last_state::{in_service_since, is_long_back, rest_of, unfinished};
use super::missing::{missing, order, strangers};
use super::story::clean;
use super::values::Values;
use super::{coverage, fill, releases};
use crate::document::moment::Moment;
use crate::document::printable::printable;
use crate::document::{
    BenignCount, Cluster, Diagnosis, Document, Evidence, EvidenceRole, Explained, Grounds, Incident, Input, Node, Tool,
    Unexplained, Verdict, standing,
};
use crate::engine::cluster::burst::Hit;
use crate::engine::cluster::log::Log;
use crate::engine::cluster::whose::NamesById;
use crate::log::parse::stamp::Stamp;
use crate::log::parse::vocabulary::Ending;
use crate::rules::schema::{Role, Rule};
use crate::rules::table::{Subject, Table};

/// Evidence lines of one kind per node.
const LINES_PER_NODE: usize = 4;

/// UUIDs told per node.
const MOST_UUIDS: usize = 5;

/// Makes the document, without its story.
pub fn document(
    table: &Table,
    logs: &[Log],
    names: &NamesById<'_>,
    findings: &[Finding],
    parents: &[Option<usize>],
    tool: Tool,
) -> Document {
    let mut groups: BTreeMap<(Subject, Blamed), Vec<usize>> = BTreeMap::new();
    for (index, finding) in findings.iter().enumerate() {
        if parents[index].is_none() {
            groups.entry((finding.rule, blame::blamed(names, table, logs, finding))).or_default().push(index);
        }
    }
    let mut folded = vec![Vec::new(); findings.len()];
    for (index, parent) in parents.iter().enumerate() {
        if let Some(parent) = parent {
            folded[*parent].push(index);
        }
    }
    let context = Context { names, table, logs, findings, folded };
    let mut diagnoses: Vec<_> =
        groups.into_iter().filter_map(|((rule, blamed), members)| context.diagnosis(rule, &blamed, &members)).collect();
    standing::rank(&mut diagnoses, |ranked| &mut ranked.diagnosis);
    let incidents = context.incidents(&diagnoses);
    let mut diagnoses: Vec<Diagnosis> = diagnoses.into_iter().map(|ranked| ranked.diagnosis).collect();
    let mut missing_evidence = missing(logs, &diagnoses);
    if !missing_evidence.is_empty() {
        coverage::lower_confidence(table, &mut diagnoses);
    }
    missing_evidence.extend(strangers(logs));
    missing_evidence.extend(order(logs));
    missing_evidence.extend(coverage::gaps(logs, &diagnoses, &incidents));
    let unfinished = unfinished(logs);
    let unsettled = logs.iter().any(Log::is_reversed) || !unfinished.is_empty();
    let mut document = Document {
        inputs: inputs(logs),
        cluster: cluster(logs),
        missing_evidence,
        diagnoses,
        unexplained: unexplained(logs),
        benign: benign(table, logs),
        incidents,
        grounds: Grounds { readable: is_readable(logs), unsettled, ..Grounds::default() },
        ..Document::empty(tool)
    };
    document.settle();
    if document.verdict == Verdict::Unknown {
        document.missing_evidence.extend(unfinished.into_iter().map(rest_of));
    }
    document
}

/// A diagnosis with what only the division into incidents needs.
struct Ranked {
    role: Role,
    diagnosis: Diagnosis,
    /// Its findings, and the log of the node at fault.
    members: Vec<usize>,
    blamed: Option<usize>,
}

struct Context<'a> {
    names: &'a NamesById<'a>,
    table: &'a Table,
    logs: &'a [Log],
    findings: &'a [Finding],
    /// For each finding those that it explains.
    folded: Vec<Vec<usize>>,
}

impl Context<'_> {
    fn diagnosis(&self, rule: Subject, blamed: &Blamed, members: &[usize]) -> Option<Ranked> {
        let compiled = self.table.rule(rule)?;
        let group: Vec<&Finding> = members.iter().map(|&index| &self.findings[index]).collect();
        let best = *group.iter().max_by(|left, right| left.confidence.total_cmp(&right.confidence))?;
        let bursts: Vec<_> = group.iter().filter_map(|finding| finding.burst(self.logs)).collect();
        let values = Values { names: self.names, logs: self.logs, compiled, finding: best, blamed };
        let mut observed_by: Vec<String> = group.iter().map(|finding| clean(self.logs[finding.log].name())).collect();
        observed_by.sort();
        observed_by.dedup();
        let hits = || bursts.iter().flat_map(|burst| [&burst.first, burst.last()]).filter(|hit| hit.time.is_some());
        let first = hits().min_by_key(|hit| hit.instant());
        let last = hits().max_by_key(|hit| hit.instant());
        let observed = Observed {
            confidence: best.confidence,
            node: blamed.name.as_deref().map(clean),
            by: observed_by,
            first_seen: first.and_then(|hit| hit.time).map(Moment::from),
            last_seen: last.and_then(|hit| hit.time).map(Moment::from),
            began: first.and_then(|hit| hit.instant()),
            in_service_since: self.in_service_since(members, blamed).map(Moment::from),
            long_over: self.is_long_over(members, blamed),
            count: bursts.iter().map(|burst| burst.count).sum::<u64>() + self.forgotten(rule, &group),
            evidence: self.evidence(&group),
            explains: self.explained(members),
            paste: String::new(),
        };
        let diagnosis = diagnosis(&template(&compiled.rule), observed, &values);
        Some(Ranked { role: compiled.rule.role, diagnosis, members: members.to_vec(), blamed: blamed.log })
    }

    /// Since when the node at fault is in service again, after all that these findings brought.
    fn in_service_since(&self, members: &[usize], blamed: &Blamed) -> Option<Stamp> {
        let (end, own) = self.end(members, blamed)?;
        let since: Option<Vec<_>> = own.iter().map(|&log| in_service_since(&self.logs[log], end)).collect();
        since?.into_iter().max_by_key(|one| one.at)?.time
    }

    fn is_long_over(&self, members: &[usize], blamed: &Blamed) -> bool {
        self.end(members, blamed).is_some_and(|(end, own)| own.iter().all(|&log| is_long_back(&self.logs[log], end)))
    }

    /// When the last of all that these findings brought was seen, and the logs that tell what came after it.
    fn end(&self, members: &[usize], blamed: &Blamed) -> Option<(NaiveDateTime, Vec<usize>)> {
        let findings = members.iter().chain(members.iter().flat_map(|&member| &self.folded[member]));
        let end = findings.filter_map(|&one| self.findings[one].burst(self.logs)?.last().instant()).max()?;
        let own =
            blamed.log.map_or_else(|| members.iter().map(|&index| self.findings[index].log).collect(), |log| vec![log]);
        Some((end, own))
    }

    fn incidents(&self, ranked: &[Ranked]) -> Vec<Incident> {
        let mut all = Vec::new();
        for (diagnosis, one) in ranked.iter().enumerate() {
            let judged = (diagnosis, one.role, one.diagnosis.severity);
            for &member in &one.members {
                let (below, finding) = (&self.folded[member], &self.findings[member]);
                all.push(Occurrence::new(self.logs, self.findings, below, finding, one.blamed, judged));
            }
        }
        let titles: Vec<String> = ranked.iter().map(|one| one.diagnosis.title.clone()).collect();
        incidents(self.logs, all, &titles)
    }

    /// Hits in older bursts that the logs no longer keep.
    fn forgotten(&self, rule: Subject, group: &[&Finding]) -> u64 {
        let mut logs: Vec<usize> = group.iter().map(|finding| finding.log).collect();
        logs.dedup();
        logs.iter().filter_map(|&log| self.logs[log].bursts.get(&rule)).map(|bursts| bursts.forgotten).sum()
    }

    fn evidence(&self, group: &[&Finding]) -> Vec<Evidence> {
        let mut lines: Vec<Evidence> = Vec::new();
        for finding in group {
            let decisive = finding.burst(self.logs).into_iter().flat_map(crate::engine::cluster::burst::Burst::hits);
            self.add_lines(&mut lines, finding.log, decisive, EvidenceRole::Decisive);
        }
        for finding in group {
            for (list, role) in
                [(&finding.supports, EvidenceRole::Supports), (&finding.contradicts, EvidenceRole::Contradicts)]
            {
                for &(log, subject, burst) in list {
                    let burst = self.logs[log].bursts_of(subject).get(burst);
                    self.add_lines(&mut lines, log, burst.into_iter().map(|burst| &burst.first), role);
                }
            }
        }
        lines.sort_by(|left, right| (left.role, &left.input, left.line).cmp(&(right.role, &right.input, right.line)));
        lines
    }

    fn add_lines<'h>(
        &self,
        lines: &mut Vec<Evidence>,
        log: usize,
        hits: impl Iterator<Item = &'h Hit>,
        role: EvidenceRole,
    ) {
        let log = &self.logs[log];
        let node = clean(log.name());
        for hit in hits {
            if lines.len() >= MOST_EVIDENCE {
                return;
            }
            let same_node = lines.iter().filter(|line| line.node == node && line.role == role).count();
            let input = log.files.get(hit.file).map_or_else(String::new, |file| clean(&file.path));
            let known = lines.iter().any(|line| line.input == input && line.line == hit.line);
            if known || same_node >= LINES_PER_NODE {
                continue;
            }
            lines.push(Evidence {
                input,
                line: hit.line,
                node: node.clone(),
                time: hit.time.map(Moment::from),
                text: printable(&hit.text),
                role,
            });
        }
    }

    fn explained(&self, members: &[usize]) -> Vec<Explained> {
        let mut counts: BTreeMap<(Subject, &str), u64> = BTreeMap::new();
        for &index in members.iter().flat_map(|&member| &self.folded[member]) {
            let finding = &self.findings[index];
            let count = finding.burst(self.logs).map_or(0, |burst| burst.count);
            *counts.entry((finding.rule, self.logs[finding.log].name())).or_default() += count;
        }
        counts
            .into_iter()
            .filter_map(|((rule, node), count)| {
                let rule = &self.table.rule(rule)?.rule;
                let title = fill::sentence(&rule.title, &|_| None);
                Some(Explained { rule: rule.id.clone(), title, node: clean(node), count })
            })
            .collect()
    }
}

fn template(rule: &Rule) -> Template<'_> {
    let Rule { id, title, area: category, alternatives, verify, remedy, sources, diagnosis: texts, .. } = rule;
    let (severity, role, cause, why, impact) =
        (rule.severity, Some(rule.role), &texts.cause, &texts.why, &texts.impact);
    Template { id, title, category, severity, role, cause, why, impact, alternatives, verify, remedy, sources }
}

/// Is there a line that tells of a database server?
pub fn is_readable(logs: &[Log]) -> bool {
    logs.iter().flat_map(|log| &log.files).any(|file| file.heads > 0 || file.hits > 0)
}

fn inputs(logs: &[Log]) -> Vec<Input> {
    let mut inputs: Vec<Input> = logs
        .iter()
        .flat_map(|log| {
            log.files.iter().map(|file| Input {
                name: clean(&file.path),
                node: clean(log.name()),
                format: file.format.to_owned(),
                lines: file.lines,
                bytes: file.bytes,
                first_time: file.first_time.map(Moment::from),
                last_time: file.last_time.map(Moment::from),
                problems: file.problems.iter().map(|problem| clean(problem)).collect(),
            })
        })
        .collect();
    inputs.sort_by(|left, right| left.name.cmp(&right.name));
    inputs
}

fn cluster(logs: &[Log]) -> Cluster {
    let mut names: Vec<&str> = logs.iter().filter_map(|log| log.facts.get("cluster_name")).collect();
    names.sort_unstable();
    names.dedup();
    // The backup program has logs of its own.
    let backups: BTreeMap<&str, &str> =
        logs.iter().filter_map(|log| Some((log.name(), log.facts.get("backup_version")?))).collect();
    let mut nodes: Vec<Node> = logs.iter().map(|log| node(log, backups.get(log.name()).copied())).collect();
    nodes.sort_by(|left, right| left.name.cmp(&right.name));
    Cluster { name: (!names.is_empty()).then(|| clean(&names.join(", "))), mixed: releases::are_mixed(logs), nodes }
}

fn node(log: &Log, backup: Option<&str>) -> Node {
    let fact = |name| log.facts.get(name).map(clean);
    Node {
        name: clean(log.name()),
        server_version: fact("server_version"),
        provider_version: fact("provider_version"),
        protocols: fact("protocols"),
        backup_version: backup.map(clean),
        address: fact("listen_address"),
        starts: log.earlier_starts + log.processes.iter().filter(|process| process.start_seen).count(),
        last_ending: log.processes.last().map_or(Ending::Running, |process| process.ending),
        host: log.files.iter().find_map(|file| file.host.as_deref().map(clean)),
        uuids: uuids(log),
    }
}

fn uuids(log: &Log) -> Vec<String> {
    let all: Vec<String> = log.identity.lives(&log.clock).map(|life| clean(life.uuid)).collect();
    all[all.len().saturating_sub(MOST_UUIDS)..].to_vec()
}

fn unexplained(logs: &[Log]) -> Vec<Unexplained> {
    let mut all: Vec<Unexplained> = logs
        .iter()
        .flat_map(|log| {
            log.unexplained.iter().map(|(template, one)| Unexplained {
                level: one.level,
                template: clean(template),
                count: one.count,
                node: clean(log.name()),
                input: log.files.get(one.file).map_or_else(String::new, |file| clean(&file.path)),
                line: one.line,
                time: one.time.map(Moment::from),
                text: printable(&one.text),
            })
        })
        .collect();
    all.sort_by(|left, right| {
        (&left.level, std::cmp::Reverse(left.count), &left.input, left.line).cmp(&(
            &right.level,
            std::cmp::Reverse(right.count),
            &right.input,
            right.line,
        ))
    });
    all
}

fn benign(table: &Table, logs: &[Log]) -> Vec<BenignCount> {
    let mut counts: BTreeMap<Subject, u64> = BTreeMap::new();
    for log in logs {
        for (&subject, &count) in &log.quiet {
            *counts.entry(subject).or_default() += count;
        }
    }
    counts
        .into_iter()
        .filter_map(|(subject, count)| {
            let rule = &table.rule(subject).filter(|rule| rule.rule.role == Role::Benign)?.rule;
            Some(BenignCount { rule: rule.id.clone(), title: fill::sentence(&rule.title, &|_| None), count })
        })
        .collect()
}
