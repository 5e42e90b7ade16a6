//! A JSON value that borrows its strings from the parsed line.
//!
//! `serde_json::Value` allocates each key and each string, and sorts the keys. A journal entry has about 25 fields, so
//! that would take most of the time of an analysis. This type accepts the same lines, and has the same contents.

use std::borrow::Cow;
use std::fmt;

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Number;

/// The number of members for which the outermost object has room at first. It suffices for a usual journal entry.
const OUTER_OBJECT_CAPACITY: usize = 32;

#[derive(Debug)]
pub(super) enum JsonValue<'a> {
    Null,
    Boolean(bool),
    Number(Number),
    String(Cow<'a, str>),
    Array(Vec<JsonValue<'a>>),
    /// The members in the order of the text, including those with a repeated key.
    Object(Vec<(Cow<'a, str>, JsonValue<'a>)>),
}

impl<'a> JsonValue<'a> {
    /// Parses a line. Returns `None` if it is not valid JSON.
    pub(super) fn parse(line: &'a [u8]) -> Option<Self> {
        // Validating the whole line is faster than letting the parser validate each string.
        let mut parser = serde_json::Deserializer::from_str(str::from_utf8(line).ok()?);
        let value = parser.deserialize_any(JsonVisitor { object_capacity: OUTER_OBJECT_CAPACITY }).ok()?;
        parser.end().ok()?;
        Some(value)
    }

    /// Returns the value of the last member with this key, or `None` if there is none or this is not an object.
    pub(super) fn get(&self, key: &str) -> Option<&Self> {
        let Self::Object(members) = self else { return None };
        members.iter().rfind(|(name, _)| name == key).map(|(_, value)| value)
    }

    pub(super) fn as_str(&self) -> Option<&str> {
        let Self::String(text) = self else { return None };
        Some(text.as_ref())
    }

    pub(super) fn as_number(&self) -> Option<&Number> {
        let Self::Number(number) = self else { return None };
        Some(number)
    }
}

impl<'de> Deserialize<'de> for JsonValue<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(JsonVisitor { object_capacity: 0 })
    }
}

/// The key of a member. Serde borrows a `Cow` only if it is a field with this attribute.
#[derive(Deserialize)]
struct Key<'a>(#[serde(borrow)] Cow<'a, str>);

struct JsonVisitor {
    object_capacity: usize,
}

impl<'de> Visitor<'de> for JsonVisitor {
    type Value = JsonValue<'de>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Self::Value, E> {
        Ok(JsonValue::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Self::Value, E> {
        Ok(JsonValue::Boolean(value))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Self::Value, E> {
        Ok(JsonValue::Number(number.into()))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Self::Value, E> {
        Ok(JsonValue::Number(number.into()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Self::Value, E> {
        Ok(Number::from_f64(number).map_or(JsonValue::Null, JsonValue::Number))
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
        Ok(JsonValue::String(Cow::Borrowed(text)))
    }

    fn visit_str<E>(self, unescaped: &str) -> Result<Self::Value, E> {
        Ok(JsonValue::String(Cow::Owned(unescaped.to_owned())))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Self::Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = array.next_element::<JsonValue<'de>>()? {
            items.push(item);
        }
        Ok(JsonValue::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Self::Value, A::Error> {
        let mut members = Vec::with_capacity(self.object_capacity);
        while let Some(Key(key)) = object.next_key::<Key<'de>>()? {
            members.push((key, object.next_value::<JsonValue<'de>>()?));
        }
        Ok(JsonValue::Object(members))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::{Index, select};
    use serde_json::Value;

    use super::JsonValue;

    /// There are few keys, so that they repeat. Two of them are spellings of the same key.
    const KEYS: &[&str] = &["MESSAGE", r"\u004dESSAGE", "_PID", "log", "é", ""];

    /// The last two are invalid: a number that is out of range, and half of a surrogate pair.
    const SCALARS: &[&str] = &[
        "null",
        "true",
        "0",
        "-0",
        "255",
        "-7",
        "1.5",
        "1790000000123",
        "18446744073709551616",
        r#""""#,
        r#""café""#,
        r#""a\n\"b\" \u00e9\ud83d\ude00""#,
        "1e999",
        r#""\ud83d""#,
    ];

    fn json_text() -> impl Strategy<Value = String> {
        select(SCALARS).prop_map(String::from).prop_recursive(3, 16, 5, |value| {
            let member = (select(KEYS), value.clone()).prop_map(|(key, value)| format!("\"{key}\": {value}"));
            prop_oneof![
                vec(value, 0..4).prop_map(|items| format!("[{}]", items.join(","))),
                vec(member, 0..6).prop_map(|members| format!("{{{}}}", members.join(","))),
            ]
        })
    }

    fn has_same_contents(actual: &JsonValue<'_>, expected: &Value) -> bool {
        match (actual, expected) {
            (JsonValue::Null, Value::Null) => true,
            (JsonValue::Boolean(actual), Value::Bool(expected)) => actual == expected,
            (_, Value::Number(number)) => actual.as_number() == Some(number),
            (_, Value::String(text)) => actual.as_str() == Some(text.as_str()),
            (JsonValue::Array(items), Value::Array(others)) => {
                items.len() == others.len() && items.iter().zip(others).all(|(a, b)| has_same_contents(a, b))
            }
            (JsonValue::Object(members), Value::Object(map)) => {
                members.iter().all(|(key, _)| map.contains_key(&key[..]))
                    && map.iter().all(|(key, b)| actual.get(key).is_some_and(|a| has_same_contents(a, b)))
            }
            _ => false,
        }
    }

    fn agrees_with_serde_json(line: &[u8]) -> bool {
        match (JsonValue::parse(line), serde_json::from_slice::<Value>(line)) {
            (Some(actual), Ok(expected)) => has_same_contents(&actual, &expected),
            (actual, expected) => actual.is_none() && expected.is_err(),
        }
    }

    #[test]
    fn nesting_has_the_limit_of_serde_json() {
        for depth in 120..136 {
            let line = "[".repeat(depth) + &"]".repeat(depth);
            assert!(agrees_with_serde_json(line.as_bytes()), "{depth}");
        }
    }

    proptest! {
        #[test]
        fn intact_and_damaged_lines_are_parsed_as_by_serde_json(
            text in json_text(),
            position in any::<Index>(),
            byte in any::<u8>(),
        ) {
            let mut line = text.into_bytes();
            prop_assert!(agrees_with_serde_json(&line));

            line.insert(position.index(line.len() + 1), byte);
            prop_assert!(agrees_with_serde_json(&line));
        }
    }
}
