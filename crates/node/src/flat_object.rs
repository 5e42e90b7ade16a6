//! Flattens the objects in a YAML or JSON text into their scalar values, which keep their line numbers for citations.

use std::collections::BTreeMap;

use chrono::{DateTime, NaiveDateTime};
use galera_rca_log::format::aggregator::yaml;
use saphyr_parser::Event;

use crate::container::command::is_part_of_bootstrap_variable;

/// Maximum length of a field path in bytes, and maximum nesting depth. No real object exceeds it.
const MAX_PATH_LEN: usize = 1024;

/// Maximum number of fields kept per object.
const MAX_FIELDS: usize = 2000;

/// The scalar values of one object with their line numbers, keyed by paths such as `status/containerStatuses/0/name`.
#[derive(Default)]
pub(crate) struct FlatObject(BTreeMap<String, (String, u64)>);

impl FlatObject {
    /// Stores a value, unless it is null or belongs to a large part that nothing reads.
    pub(crate) fn set(&mut self, path: &str, value: &str, line: u64) {
        // Of an environment, only the variable that forces a bootstrap is read.
        let is_other_variable = path.contains("/env/") && !is_part_of_bootstrap_variable(value);
        let is_unused = is_other_variable || path.starts_with("metadata/managedFields");
        if self.0.len() < MAX_FIELDS && !is_unused && value != "null" {
            self.0.insert(path.to_owned(), (value.replace(char::is_control, " "), line));
        }
    }

    pub(crate) fn text(&self, path: &str) -> Option<&str> {
        self.0.get(path).map(|(value, _)| value.as_str())
    }

    /// Returns the line number of a value, starting at 1.
    pub(crate) fn line(&self, path: &str) -> Option<u64> {
        self.0.get(path).map(|(_, line)| *line)
    }

    pub(crate) fn time(&self, path: &str) -> Option<NaiveDateTime> {
        let text = self.text(path)?;
        Some(DateTime::parse_from_rfc3339(text).or_else(|_| DateTime::parse_from_rfc2822(text)).ok()?.naive_utc())
    }

    /// Returns the first path that is `path` itself or lies below it.
    pub(crate) fn first_under(&self, path: &str) -> Option<&str> {
        let prefix = format!("{path}/");
        let below = self.0.range(prefix.clone()..).next().filter(|(key, _)| key.starts_with(&prefix));
        self.0.get_key_value(path).or(below).map(|(key, _)| key.as_str())
    }

    /// Returns the keys of the map at `path`, in order.
    pub(crate) fn keys(&self, path: &str) -> Vec<&str> {
        let prefix = format!("{path}/");
        let below = self.0.range(prefix.clone()..).map_while(|(key, _)| key.strip_prefix(&prefix));
        let mut keys = Vec::from_iter(below.filter_map(|rest| rest.split('/').next()));
        keys.dedup();
        keys
    }

    /// Returns the paths of the items of the list at `path`.
    pub(crate) fn items(&self, path: &str) -> Vec<String> {
        (0..).map(|index| format!("{path}/{index}")).take_while(|item| self.first_under(item).is_some()).collect()
    }
}

/// A YAML sequence or mapping that is being parsed.
struct NestingLevel {
    path: String,
    is_list: bool,
    items: usize,
    key: Option<String>,
}

impl NestingLevel {
    /// Returns the path of the next value. Each item of a top-level or `items` list is a new object, whose path is
    /// empty.
    fn next_path(&mut self) -> String {
        self.items += 1;
        match (self.is_list, self.path.as_str()) {
            (true, "" | "items") => String::new(),
            (true, path) => format!("{path}/{}", self.items - 1),
            (false, "") => self.key.take().unwrap_or_default(),
            (false, path) => format!("{path}/{}", self.key.take().unwrap_or_default()),
        }
    }
}

/// Calls `visit` for each object in a YAML or JSON text. Aliases are not expanded, so they cannot inflate memory use.
pub(crate) fn for_each_object(text: &str, visit: &mut dyn FnMut(FlatObject)) {
    let (mut stack, mut object) = (Vec::<NestingLevel>::new(), FlatObject::default());
    for (event, span) in yaml::events(text).map_while(Result::ok) {
        match (&event, stack.last_mut()) {
            (Event::Scalar(key, ..), Some(map)) if !map.is_list && map.key.is_none() => map.key = Some(key.to_string()),
            (Event::Scalar(value, ..), Some(level)) => object.set(&level.next_path(), value, span.start.line() as u64),
            (Event::Alias(_), Some(level)) => drop(level.next_path()),
            (Event::MappingStart(..) | Event::SequenceStart(..), level) => {
                let path = level.map(NestingLevel::next_path).unwrap_or_default();
                if path.len().max(stack.len()) > MAX_PATH_LEN {
                    return;
                }
                stack.push(NestingLevel {
                    path,
                    is_list: matches!(event, Event::SequenceStart(..)),
                    items: 0,
                    key: None,
                });
            }
            (Event::MappingEnd | Event::SequenceEnd, Some(level)) => {
                if level.path.is_empty() {
                    visit(std::mem::take(&mut object));
                }
                stack.pop();
            }
            _ => {}
        }
    }
}
