//! Parses client output of `SHOW STATUS` and `SHOW VARIABLES` into snapshots.
//!
//! Supports ASCII tables, tab-separated text, CSV, vertical (`\G`) output, XML and JSON. Unrecognized lines are skipped.

use std::collections::BTreeMap;

use serde_json::Value;

/// The variables of one node at one time, keyed by lowercase name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatusSnapshot {
    /// Name of the input that the snapshot came from. Set by the caller.
    pub input: String,
    /// Name of the node. Set by the caller.
    pub node: String,
    variables: BTreeMap<String, StatusVariable>,
}

/// The value of a variable and the line that shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatusVariable {
    pub value: String,
    /// 1-based line number. If name and value are on separate lines, this is the line of the value.
    pub line: u64,
    /// The name and value for use as evidence, without the client's table borders.
    pub text: String,
}

/// What the provider prints for an undefined number: -1 as an unsigned 64-bit integer.
const UNDEFINED_NUMBER: &str = "18446744073709551615";

impl StatusSnapshot {
    /// Returns the variable with this lowercase name.
    pub fn get(&self, name: &str) -> Option<&StatusVariable> {
        self.variables.get(name)
    }

    /// Returns the names and values in the order in which they were printed.
    pub fn in_printed_order(&self) -> impl Iterator<Item = (&str, &str)> {
        let mut variables = Vec::from_iter(&self.variables);
        variables.sort_by_key(|(_, variable)| variable.line);
        variables.into_iter().map(|(name, variable)| (name.as_str(), variable.value.as_str()))
    }

    /// Returns the value, or `None` if it is missing or empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.get(name).map(|variable| variable.value.as_str()).filter(|value| !value.is_empty())
    }

    /// Returns the value as a finite number, or `None` if it is missing, not numeric or undefined.
    pub fn number(&self, name: &str) -> Option<f64> {
        self.text(name)
            .filter(|value| *value != UNDEFINED_NUMBER)?
            .parse()
            .ok()
            .filter(|number: &f64| number.is_finite())
    }

    /// Returns the value as a seqno, or `None` if it is missing, not an integer or negative.
    pub fn seqno(&self, name: &str) -> Option<i64> {
        self.text(name)?.parse().ok().filter(|seqno| *seqno >= 0)
    }

    /// Returns whether a boolean variable is `ON` or `1`, or `None` if it is missing or empty.
    pub fn is_on(&self, name: &str) -> Option<bool> {
        self.text(name).map(|value| value.eq_ignore_ascii_case("ON") || value == "1")
    }

    /// Returns whether the snapshot has wsrep status variables, as opposed to only settings.
    pub fn has_counters(&self) -> bool {
        const STATUS_PREFIXES: [&str; 8] =
            ["local_", "flow_control_", "cluster_s", "last_", "ready", "connected", "evs_", "replicated"];
        let mut names = self.variables.keys().filter_map(|name| name.strip_prefix("wsrep_"));
        names.any(|name| STATUS_PREFIXES.iter().any(|prefix| name.starts_with(prefix)))
    }

    /// Returns whether the snapshot has settings, as from `SHOW VARIABLES`.
    pub fn has_settings(&self) -> bool {
        !self.has_counters() || self.has("wsrep_on") || self.has("wsrep_node_name")
    }

    /// Returns the members' client addresses from `wsrep_incoming_addresses`, skipping placeholders such as `AUTO`.
    pub fn incoming_addresses(&self) -> impl Iterator<Item = &str> {
        let addresses = self.text("wsrep_incoming_addresses").unwrap_or_default().split(',').map(str::trim);
        addresses.filter(|address| !matches!(*address, "" | "AUTO" | "unspecified"))
    }

    fn has(&self, name: &str) -> bool {
        self.variables.contains_key(name)
    }
}

/// Parses all snapshots in `text`, in order. A repeated variable starts the next snapshot.
///
/// Snapshots without a wsrep variable are dropped, so the result is empty for other text, such as a log or an option
/// file.
pub fn parse_snapshots(text: &str) -> Vec<StatusSnapshot> {
    let text = text.trim_prefix(crate::kind::BYTE_ORDER_MARK);
    let pairs = match parse_json_output(text) {
        Some(pairs) => pairs,
        None => parse_text_output(text),
    };
    let mut snapshots = Vec::new();
    let mut current = StatusSnapshot::default();
    for (name, variable) in pairs {
        // Older servers have both a setting and a counter of this name.
        if current.has(&name) && name != "wsrep_causal_reads" {
            snapshots.push(std::mem::take(&mut current));
        }
        current.variables.insert(name, variable);
    }
    snapshots.push(current);
    snapshots.retain(|snapshot| snapshot.variables.keys().any(|name| name.starts_with("wsrep_")));
    snapshots
}

type NamedVariable = (String, StatusVariable);

fn parse_text_output(text: &str) -> Vec<NamedVariable> {
    let mut pairs = Vec::new();
    // Vertical output prints the name and the value on separate lines.
    let mut pending_name = None;
    for (number, line) in (1..).zip(text.lines().flat_map(|line| line.split('\r'))) {
        let pair = match parse_vertical_field(line) {
            Some(VerticalField::Name(name)) => {
                pending_name = Some(name);
                continue;
            }
            Some(VerticalField::Value(value)) => pending_name.take().map(|name| (name, value)),
            None => parse_table_row(line).or_else(|| parse_csv_row(line)).or_else(|| parse_two_columns(line)),
        };
        let Some((name, value)) = pair else { continue };
        if let Some(name) = variable_name(name) {
            let text = format!("{name}  {value}").trim_end().to_owned();
            pairs.push((name, StatusVariable { value: value.to_owned(), line: number, text }));
        }
    }
    pairs
}

/// Parses a table row such as `| wsrep_ready | ON |`.
fn parse_table_row(line: &str) -> Option<(&str, &str)> {
    let inside = line.trim().strip_circumfix('|', '|')?;
    let (name, value) = inside.split_once('|')?;
    Some((name.trim(), value.trim()))
}

/// Parses a row such as `wsrep_ready,ON` or `"wsrep_incoming_addresses";"a,b"`. No value of interest contains a quote.
fn parse_csv_row(line: &str) -> Option<(&str, &str)> {
    let (name, rest) = line.split_at(line.find([',', ';', '\t'])?);
    let (separator, value) = (&rest[..1], rest[1..].trim());
    let name = name.trim().trim_matches('"');
    variable_name(name)?;

    match value.strip_circumfix('"', '"') {
        Some(quoted) => (!quoted.contains('"')).then_some((name, quoted)),
        // A row with more than two columns belongs to a different query.
        None => (!value.contains(separator)).then_some((name, value)),
    }
}

/// Parses a name and a value separated by a tab, or by the spaces that remain when a table was pasted without its
/// borders.
fn parse_two_columns(line: &str) -> Option<(&str, &str)> {
    if let Some((name, value)) = line.split_once('\t') {
        // A row with more than two columns belongs to a different query.
        return (!value.trim().contains('\t')).then(|| (name.trim(), value.trim()));
    }
    let line = line.trim();
    let (name, value) = line.split_once(' ').unwrap_or((line, ""));
    // An `=` between name and value indicates an option file.
    (name.starts_with("wsrep_") && !value.trim_start().starts_with('=')).then(|| (name, value.trim()))
}

enum VerticalField<'a> {
    Name(&'a str),
    Value(&'a str),
}

/// Parses one field of vertical or XML output, such as `Variable_name: wsrep_ready` or `Value: ON`.
fn parse_vertical_field(line: &str) -> Option<VerticalField<'_>> {
    let field =
        line.trim().strip_prefix("<field name=\"").and_then(|rest| rest.strip_suffix("</field>")?.split_once("\">"));
    let (key, value) = field.or_else(|| line.trim().split_once(':'))?;
    match key.to_ascii_lowercase().as_str() {
        "variable_name" => Some(VerticalField::Name(value.trim())),
        "value" | "variable_value" => Some(VerticalField::Value(value.trim())),
        _ => None,
    }
}

fn variable_name(word: &str) -> Option<String> {
    let is_identifier = word.len() > 3
        && word.starts_with(char::is_alphabetic)
        && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    (is_identifier && !word.eq_ignore_ascii_case("variable_name")).then(|| word.to_ascii_lowercase())
}

/// Parses JSON that has either one row per variable, with a name and a value, or one object with a field per variable.
/// Returns `None` if the text is not JSON.
fn parse_json_output(text: &str) -> Option<Vec<NamedVariable>> {
    if !text.trim_start().starts_with(['{', '[']) {
        return None;
    }
    let value: Value = serde_json::from_str(text).ok()?;
    let mut pairs = Vec::new();
    collect_json_pairs(&value, &mut pairs);
    let variables = pairs.into_iter().filter_map(|(name, value)| {
        let name = variable_name(&name)?;
        let (line, text) = (find_line_of_name(text, &name), format!("{name}  {value}"));
        Some((name, StatusVariable { value, line, text }))
    });
    Some(variables.collect())
}

fn collect_json_pairs(value: &Value, pairs: &mut Vec<(String, String)>) {
    match value {
        Value::Array(rows) => {
            for row in rows {
                collect_json_pairs(row, pairs);
            }
        }
        Value::Object(fields) => {
            if let Some(Value::String(name)) = find_json_field(fields, ["variable_name", "name"])
                && let Some(value) = find_json_field(fields, ["value", "variable_value"])
            {
                pairs.push((name.clone(), json_to_string(value)));
                return;
            }
            for (key, value) in fields {
                match value {
                    Value::Array(_) | Value::Object(_) => collect_json_pairs(value, pairs),
                    _ => pairs.push((key.clone(), json_to_string(value))),
                }
            }
        }
        _ => {}
    }
}

/// Returns the value of the first field that has one of these names, ignoring ASCII case.
fn find_json_field<'a>(fields: &'a serde_json::Map<String, Value>, names: [&str; 2]) -> Option<&'a Value> {
    for (key, value) in fields {
        if names.iter().any(|name| key.eq_ignore_ascii_case(name)) {
            return Some(value);
        }
    }
    None
}

fn json_to_string(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the 1-based number of the first line that contains `name` in double quotes, or 1 if there is none.
fn find_line_of_name(text: &str, name: &str) -> u64 {
    let quoted = format!("\"{name}\"");
    (1..)
        .zip(text.lines())
        .find(|(_, line)| line.to_ascii_lowercase().contains(&quoted))
        .map_or(1, |(number, _)| number)
}

/// The unparsed output of SQL or host commands from one or more running nodes.
#[derive(Clone, Debug)]
pub struct StatusInput {
    /// The node name given by the user, if any.
    pub node: Option<String>,
    /// Path of the input, or `-` for standard input.
    pub input: String,
    pub text: String,
}

/// Returns the node's own client address: the entry of `wsrep_incoming_addresses` at `wsrep_local_index`.
pub fn own_address(snapshot: &StatusSnapshot) -> Option<String> {
    let index = snapshot.seqno("wsrep_local_index")?;
    let addresses = snapshot.text("wsrep_incoming_addresses")?;
    let address = addresses.split(',').nth(usize::try_from(index).ok()?)?.trim();
    snapshot.incoming_addresses().find(|member| *member == address).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn single_snapshot(text: &str) -> StatusSnapshot {
        let mut parsed = parse_snapshots(text);
        assert_eq!(parsed.len(), 1, "{text}");
        parsed.remove(0)
    }

    #[test]
    fn all_client_output_formats_are_parsed() {
        let forms = [
            "+---------------+-------+\n| Variable_name | Value |\n+---+---+\n| wsrep_ready | ON |\n| wsrep_cluster_size | 3 |\n+---+",
            "Variable_name\tValue\nwsrep_ready\tON\nwsrep_cluster_size\t3\n",
            "Variable_name\tValue\rwsrep_ready\tON\rwsrep_cluster_size\t3\r",
            "*** 1. row ***\nVariable_name: wsrep_ready\n        Value: ON\n*** 2. row ***\nVariable_name: wsrep_cluster_size\n        Value: 3\n",
            "*** 1. row ***\nVARIABLE_NAME: WSREP_READY\nVARIABLE_VALUE: ON\n*** 2. row ***\nVARIABLE_NAME: WSREP_CLUSTER_SIZE\nVARIABLE_VALUE: 3\n",
            r#"[{"Variable_name": "wsrep_ready", "Value": "ON"}, {"Variable_name": "wsrep_cluster_size", "Value": 3}]"#,
            r#"{"wsrep_ready": "ON", "wsrep_cluster_size": "3"}"#,
            r#"{"rows": [{"Variable_name": "wsrep_ready", "Value": "ON"}, {"Variable_name": "wsrep_cluster_size", "Value": "3"}]}"#,
            "  wsrep_ready          ON\n  wsrep_cluster_size   3\n",
        ];
        for form in forms {
            let snapshot = single_snapshot(form);
            assert_eq!(snapshot.is_on("wsrep_ready"), Some(true), "{form}");
            assert_eq!(snapshot.number("wsrep_cluster_size"), Some(3.0), "{form}");
        }
    }

    #[test]
    fn variable_records_its_line_and_text() {
        let snapshot = single_snapshot("| Variable_name | Value |\n| wsrep_ready | ON |\n");
        let ready = snapshot.get("wsrep_ready").expect("the variable was parsed");
        assert_eq!((ready.line, ready.text.as_str()), (2, "wsrep_ready  ON"));
    }

    #[test]
    fn undefined_values_are_not_numbers() {
        let snapshot = single_snapshot("wsrep_cluster_conf_id\t18446744073709551615\nwsrep_last_committed\t-1\n");
        assert_eq!(snapshot.number("wsrep_cluster_conf_id"), None);
        assert_eq!(snapshot.seqno("wsrep_last_committed"), None);
    }

    #[test]
    fn repeated_variable_starts_next_snapshot() {
        let text = "wsrep_last_committed\t5\nwsrep_ready\tON\nwsrep_last_committed\t9\nwsrep_ready\tON\n";
        let seqnos: Vec<_> =
            parse_snapshots(text).iter().map(|snapshot| snapshot.seqno("wsrep_last_committed")).collect();
        assert_eq!(seqnos, [Some(5), Some(9)]);
    }

    #[test]
    fn setting_and_counter_of_one_name_belong_to_one_snapshot() {
        let snapshots = parse_snapshots("wsrep_causal_reads\tOFF\nUptime\t5\nwsrep_causal_reads\t0\nwsrep_ready\tON\n");
        assert_eq!(snapshots.len(), 1);
    }

    #[test]
    fn other_text_yields_no_snapshots() {
        for text in [
            "[mysqld]\nwsrep_on=ON\nwsrep_cluster_name = x\n",
            "2026-01-01  1:02:03 0 [Note] WSREP: wsrep_load(): loading provider library 'none'\n",
            "Uptime\t5\n",
            "",
        ] {
            assert!(parse_snapshots(text).is_empty(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn arbitrary_text_does_not_panic(text in "(?s).{0,400}") {
            parse_snapshots(&text);
        }
    }
}
