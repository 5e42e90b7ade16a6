//! Identifies the servers in an export, and assigns each entry to one of them by its labels.
//!
//! A *field* is a position in an entry, such as `kubernetes.pod_name`, and a *label* is a field with the values seen in
//! it. The *key* is the list of labels whose values together identify a *source*. An export may also contain other
//! programs' logs, so not every source is a database server.

use std::cell::LazyCell;

use smallvec::SmallVec;

use super::fields::{FieldId, FieldTree};
use super::inference::{KeyLabel, LabelInference, LabelValues, LabeledObservation};
use super::label::{ExportLabel, LabelHint, LabelValueId};
use super::roles::ExportEntry;
use super::values::contains_server_line;
use crate::format::servers::{self, SourceServer, record_name};

/// Limits the number of servers in one export. Entries of further servers are skipped with a warning.
pub(super) const MAX_EXPORT_SERVERS: usize = 256;
/// Once this many sources are known, a new one is accepted only for an entry that contains a server line. This
/// keeps other programs from using up [`MAX_EXPORT_SERVERS`].
const MAX_UNCHECKED_SOURCES: usize = 64;

/// The observations for label inference are thinned out when there are more than this.
const MAX_OBSERVATIONS: usize = 8192;

/// The field that explicitly names an entry's server, unless the user chooses another one. The `redact` command writes
/// it.
pub const SERVER_FIELD: &str = "galera_host";
/// The field that explicitly names an entry's cluster. See [`SERVER_FIELD`].
pub const CLUSTER_FIELD: &str = "galera_cluster";

/// The export fields that the user has chosen to identify servers and clusters. `None` means that the field is
/// inferred.
#[derive(Clone, Debug, Default)]
pub struct GroupingFields {
    /// The value of `--by`.
    pub server: Option<String>,
    /// The value of `--cluster-by`.
    pub cluster: Option<String>,
}

impl GroupingFields {
    pub(super) fn is_specified(&self) -> bool {
        self.server.is_some() || self.cluster.is_some()
    }
}

/// Maps export entries to server indexes.
#[derive(Clone, Debug, Default)]
pub(super) struct ServerResolver {
    pub(super) grouping: GroupingFields,
    /// The values seen for each field, indexed by field ID.
    labels: Vec<ExportLabel>,
    observations: Vec<LabeledObservation>,
    /// The labels whose values together identify a server, including the cluster label.
    key: Vec<KeyLabel>,
    /// The label that identifies the cluster, if there is one.
    cluster: Option<KeyLabel>,
    /// The label values of each server's first entry, by server index.
    server_labels: Vec<LabelValues>,
    /// Whether server lines were skipped because there were too many servers.
    pub(super) is_over_limit: bool,
}

impl ServerResolver {
    pub(super) fn new(grouping: GroupingFields) -> Self {
        Self { grouping, ..Self::default() }
    }

    /// Records the label values of `entry` if it contains a server line. Returns whether any value is new.
    pub(super) fn observe_labels(&mut self, entry: ExportEntry<'_>, fields: &FieldTree) -> bool {
        if self.labels.len() < fields.0.len() {
            self.labels.resize_with(fields.0.len(), ExportLabel::default);
        }
        let mut is_new = false;
        // Most entries have no new value, so their text is searched only on demand.
        let has_server_line = LazyCell::new(|| contains_server_line(entry.text()));
        entry.labels().for_each(|(field, value)| {
            let label = &mut self.labels[field];
            let is_unknown = !label.is_rejected && label.value_id(value).is_none();
            if is_unknown && *has_server_line {
                is_new |= label.add(value, entry.text()).is_some();
            }
        });
        is_new
    }

    /// Extends the set of labels that identify servers, based on `entries` and on the observations from earlier calls.
    pub(super) fn infer_key<'a>(&mut self, entries: impl Iterator<Item = ExportEntry<'a>>, fields: &FieldTree) {
        for entry in entries.filter(|entry| !entry.is_continuation()) {
            for line in entry.text().split(|byte| *byte == b'\n') {
                self.observations.extend(LabeledObservation::from_line(line, || self.label_values(entry)));
                if self.observations.len() > MAX_OBSERVATIONS {
                    LabeledObservation::thin(&mut self.observations);
                }
            }
        }
        let server = self.find_label(self.grouping.server.as_deref().unwrap_or(SERVER_FIELD), fields);
        let explicit_cluster = self.find_label(self.grouping.cluster.as_deref().unwrap_or(CLUSTER_FIELD), fields);
        let inference = LabelInference::new(&self.observations, &self.labels, fields);
        // Choose the cluster label first, so that servers with the same name in different clusters do not look like
        // conflicts when the key is extended. A label chosen in an earlier call is kept, because lines were assigned by
        // it.
        self.cluster = self.cluster.or(explicit_cluster).or_else(|| inference.find_cluster_label(&self.key));
        add_unique(&mut self.key, server);
        add_unique(&mut self.key, self.cluster);
        if server.is_none() {
            inference.extend_key(&mut self.key, self.cluster);
        }
        // Try again, because some clusters only become apparent when the extended key recurs in several of them.
        self.cluster = self.cluster.or_else(|| inference.find_cluster_label(&self.key));
        add_unique(&mut self.key, self.cluster);
    }

    /// Returns the index of the entry's server, registering the server if it is new. Returns `None` if a limit prevents
    /// that.
    pub(super) fn resolve(&mut self, entry: ExportEntry<'_>) -> Option<usize> {
        let index = self.find_or_insert(entry);
        self.is_over_limit |= index.is_none() && contains_server_line(entry.text());
        index
    }

    fn find_or_insert(&mut self, entry: ExportEntry<'_>) -> Option<usize> {
        let count = self.server_labels.len();
        let has_capacity =
            || count < MAX_UNCHECKED_SOURCES || (count < MAX_EXPORT_SERVERS && contains_server_line(entry.text()));
        let mut key_values: SmallVec<(FieldId, LabelValueId), 4> = SmallVec::new();
        for &KeyLabel { field, .. } in &self.key {
            let Some(value) = entry.get(field) else { continue };
            let label = &mut self.labels[field];
            let value_id = match label.value_id(value) {
                Some(known) => known,
                None if has_capacity() => label.add(value, entry.text())?,
                None => return None,
            };
            key_values.push((field, value_id));
        }
        let has_same_key = |values: &LabelValues| {
            self.key.iter().all(|part| part.value_in(values, &self.labels) == part.value_in(&key_values, &self.labels))
        };
        if let Some(server) = self.server_labels.iter().position(has_same_key) {
            return Some(server);
        }
        if !has_capacity() {
            return None;
        }
        // Keep all labels, because the key may grow later. The key values are added separately because `label_values`
        // omits rejected labels. Duplicates are harmless: a lookup takes the first match.
        let labels = [&key_values[..], &self.label_values(entry)].concat();
        self.server_labels.push(labels);
        Some(count)
    }

    /// Returns all servers with their current names. A name is empty if no label provides one.
    pub(super) fn servers(&self) -> Vec<SourceServer> {
        let mut naming: Vec<KeyLabel> = self.key.iter().copied().filter(|part| Some(*part) != self.cluster).collect();
        // Prefer labels with several values, because a constant label would give every server the same name.
        naming.sort_by_key(|part| self.labels[part.field].values.len() < 2);
        let server = |(index, values): (usize, &LabelValues)| {
            let name = |part: &KeyLabel| {
                // Use the server's own value, not the canonical one that stands for all values differing only in IDs.
                let value_id = KeyLabel::exact(part.field).value_in(values, &self.labels)?;
                Some(self.labels[part.field].display_name(value_id))
            };
            let cluster = self.cluster.as_ref().and_then(name);
            SourceServer { index, name: naming.iter().find_map(name).unwrap_or_default(), cluster, is_certain: true }
        };
        self.server_labels.iter().enumerate().map(server).collect()
    }

    /// Returns the pod and container names from labels that are named accordingly. The container is included only if it
    /// identifies the servers.
    pub(super) fn source_names(&self, fields: &FieldTree) -> servers::SourceNames {
        let mut names = servers::SourceNames::default();
        for field in self.non_empty_fields() {
            let value = self.labels[field].values.first().map(Vec::as_slice);
            match LabelHint::from_path(&fields.path(field)) {
                LabelHint::Pod => record_name(&mut names.pod, value),
                LabelHint::Container if self.key.contains(&KeyLabel::exact(field)) => {
                    record_name(&mut names.container, value)
                }
                _ => {}
            }
        }
        names
    }

    /// Returns an error message if the user named a grouping field that the export does not have.
    pub(super) fn missing_field_error(&self, fields: &FieldTree) -> Option<String> {
        const MAX_SUGGESTIONS: usize = 20;
        let mut options = [("--by", &self.grouping.server), ("--cluster-by", &self.grouping.cluster)].into_iter();
        let (option, name) = options.find_map(|(option, requested)| {
            let name = requested.as_ref()?;
            self.find_label(name, fields).is_none().then_some((option, name))
        })?;
        let usable = self.non_empty_fields().filter(|field| !self.labels[*field].is_rejected);
        let names: Vec<String> = usable.take(MAX_SUGGESTIONS).map(|field| fields.path(field)).collect();
        let advice = if names.is_empty() {
            "export them with their labels".into()
        } else {
            format!("use one of: {}", names.join(", "))
        };
        Some(format!("the server's log entries have no field '{name}' for {option}; {advice}"))
    }

    /// Returns the least deeply nested label that matches `name`.
    fn find_label(&self, name: &str, fields: &FieldTree) -> Option<KeyLabel> {
        let named = self.non_empty_fields().filter(|field| fields.matches_name(*field, name));
        named.min_by_key(|field| fields.ancestors(*field).count()).map(KeyLabel::exact)
    }

    fn non_empty_fields(&self) -> impl Iterator<Item = FieldId> {
        (0..self.labels.len()).filter(|field| !self.labels[*field].values.is_empty())
    }

    fn label_values(&self, entry: ExportEntry<'_>) -> LabelValues {
        let usable = entry.labels().filter(|(field, _)| !self.labels[*field].is_rejected);
        usable.filter_map(|(field, value)| Some((field, self.labels[field].value_id(value)?))).collect()
    }
}

fn add_unique(key: &mut Vec<KeyLabel>, part: Option<KeyLabel>) {
    key.extend(part.filter(|part| !key.contains(part)));
}
