//! Recognizes the fields with which a reply of Elasticsearch, OpenSearch or CloudWatch says that it lacks entries.

use super::fields::FieldId;
use super::rows::RowBuilder;

/// What the fields of the replies in one export say about its completeness.
#[derive(Clone, Debug, Default)]
pub(super) struct PartialMarks {
    /// The first field that says that a search has failed or has not finished, with its value.
    failure: Option<String>,
    /// The field of the latest reply that says that there are further pages. An export may have all pages in a row.
    continuation: Option<String>,
    /// The field that counts the matching entries, and the highest count.
    matched: Option<(String, u64)>,
}

impl PartialMarks {
    /// The deepest of the fields is `hits.total.value`.
    pub(super) const MAX_DEPTH: usize = 3;

    /// Notes that another reply begins.
    pub(super) fn begin_reply(&mut self) {
        self.continuation = None;
    }

    /// Returns the field that shows that there are more entries than the `entries` in the export, if any.
    pub(super) fn describe(&self, entries: u64) -> Option<String> {
        let excess = self.matched.as_ref().filter(|(_, count)| *count > entries);
        let excess = excess.map(|(path, count)| format!("{path} is {count}, but it has {entries} entries"));
        self.failure.clone().or_else(|| self.continuation.clone()).or(excess)
    }
}

impl RowBuilder {
    /// Records the `value` of a field near the top of a reply, if it is about the completeness of that reply.
    pub(super) fn observe_mark(&mut self, field: FieldId, value: &[u8]) {
        let name = &self.fields.0[field].name[..];
        let may_be_mark = matches!(
            name,
            b"timed_out"
                | b"failed"
                | b"status"
                | b"recordsMatched"
                | b"nextToken"
                | b"NextToken"
                | b"total"
                | b"value"
        );
        let Some(value) = may_be_mark.then(|| str::from_utf8(value).ok()).flatten() else { return };

        let (path, marks) = (self.fields.path(field), &mut self.marks);
        match (path.as_str(), value) {
            ("_shards.failed", "0") => {}
            ("_shards.failed", _)
            | ("timed_out", "true")
            | ("status", "Scheduled" | "Running" | "Failed" | "Cancelled" | "Timeout" | "Unknown") => {
                marks.failure.get_or_insert_with(|| format!("{path} is {value}"));
            }
            ("nextToken" | "NextToken", _) if !value.is_empty() => {
                marks.continuation = Some(format!("{path} refers to a further page"));
            }
            ("statistics.recordsMatched" | "hits.total" | "hits.total.value", _) => {
                // CloudWatch prints this count with a fraction.
                let count = value.split('.').next().and_then(|digits| digits.parse().ok());
                marks.matched = marks.matched.take().max(count.map(|count| (path, count)));
            }
            _ => {}
        }
    }
}
