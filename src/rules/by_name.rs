//! Has a deserializer read structs by the names of their fields only.
//!
//! Serde also reads each struct from a list of its values, and TOML from two more kinds of maps. No file of ours is
//! written so, and each way is another copy of the code for each struct.

use std::fmt;

use serde::Deserialize;
use serde::de::{DeserializeOwned, DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Unexpected, Visitor};

/// As [`toml::from_str`].
///
/// # Errors
/// It is no TOML, or not of this shape.
pub fn from_toml<T: DeserializeOwned>(text: &str) -> Result<T, toml::de::Error> {
    read(toml::Deserializer::parse(text)?)
}

/// As [`Deserialize::deserialize`].
///
/// # Errors
/// Those of the deserializer.
pub fn read<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    T::deserialize(ByName(from))
}

/// Stands before each thing that leads to a deserializer of the parts.
struct ByName<T>(T);

/// The visitor of a struct or map, which is shown nothing else.
struct Fields<V>(V);

macro_rules! pass_on {
    ($wrap:path: $($method:ident($($name:ident: $type:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($name: $type,)* visitor: V) -> Result<V::Value, D::Error> {
            self.0.$method($($name,)* $wrap(visitor))
        }
    )*};
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for ByName<D> {
    type Error = D::Error;

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, D::Error> {
        self.deserialize_map(visitor)
    }

    pass_on!(Fields: deserialize_map());
    pass_on!(ByName: deserialize_option() deserialize_seq() deserialize_tuple(length: usize));
    pass_on!(std::convert::identity:
        deserialize_any() deserialize_ignored_any() deserialize_identifier() deserialize_unit() deserialize_bool()
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_f32() deserialize_f64()
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64()
        deserialize_char() deserialize_str() deserialize_string() deserialize_bytes() deserialize_byte_buf()
        deserialize_unit_struct(name: &'static str) deserialize_newtype_struct(name: &'static str)
        deserialize_tuple_struct(name: &'static str, length: usize)
        deserialize_enum(name: &'static str, variants: &'static [&'static str])
    );
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Fields<V> {
    type Value = V::Value;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(out)
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<V::Value, A::Error> {
        // TOML hands a date over as a map. The optimiser knows this answer, and leaves the rest out for dates.
        if std::any::type_name::<A>().starts_with("toml_datetime") {
            return Err(A::Error::invalid_type(Unexpected::Other("date"), &self));
        }
        self.0.visit_map(ByName(fields))
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for ByName<V> {
    type Value = V::Value;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(out)
    }

    fn visit_none<E: Error>(self) -> Result<V::Value, E> {
        self.0.visit_none()
    }

    fn visit_some<D: Deserializer<'de>>(self, from: D) -> Result<V::Value, D::Error> {
        self.0.visit_some(ByName(from))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<V::Value, A::Error> {
        self.0.visit_seq(ByName(items))
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for ByName<A> {
    type Error = A::Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_key_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.0.next_value_seed(ByName(seed))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for ByName<A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_element_seed(ByName(seed))
    }

    fn size_hint(&self) -> Option<usize> {
        self.0.size_hint()
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for ByName<S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<S::Value, D::Error> {
        self.0.deserialize(ByName(from))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Deserialize, PartialEq)]
    #[serde(deny_unknown_fields)]
    struct Tree {
        number: u8,
        one: Option<Box<Tree>>,
        #[serde(default)]
        more: Vec<Tree>,
    }

    #[test]
    fn values_and_errors_are_those_of_the_deserializer() {
        for rest in
            ["", "one.number = 2", "[[more]]\nnumber = 3", "[[more]]", "one = 1", "more = 1", "one.numbre = 2", "["]
        {
            let text = format!("number = 1\n{rest}");
            assert_eq!(from_toml::<Tree>(&text), toml::from_str(&text));
        }
        let value = serde_json::json!({ "number": 1, "one": null, "more": [{ "number": 2 }] });
        assert_eq!(read::<Tree, _>(value.clone()).expect("a tree"), serde_json::from_value(value).expect("a tree"));
    }

    #[test]
    fn a_list_or_a_date_is_no_struct() {
        for (value, kind) in [("[1]", "sequence"), ("2026-01-01", "date")] {
            let error = from_toml::<Tree>(&format!("number = 1\none = {value}")).expect_err("no tree");
            assert_eq!(error.message(), format!("invalid type: {kind}, expected struct Tree"));
        }
    }
}
