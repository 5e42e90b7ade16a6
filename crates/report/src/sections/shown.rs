//! Tells the later sections of the full report what its first screen has already said.

use super::{Block, Item};

/// The text of the first screen.
pub(super) struct Shown {
    text: String,
    has_fix: bool,
}

impl Shown {
    pub(super) fn new(screen: &[Block<'_>]) -> Self {
        let (mut text, mut has_fix) = (String::new(), false);
        for block in screen {
            let Block::Field(label, items) = block else { continue };
            has_fix |= label == "FIX";
            for item in items {
                if let Item::Text(own) | Item::Entry(own) | Item::Command(own) | Item::Step(_, own, _) = item {
                    text.extend([own, " "]);
                }
            }
        }
        Self { text, has_fix }
    }

    pub(super) fn has_fix(&self) -> bool {
        self.has_fix
    }

    pub(super) fn has(&self, text: &str) -> bool {
        self.text.contains(text)
    }

    /// Returns the sentences of `text` that are new, or `None` if there are none.
    pub(super) fn rest_of(&self, text: &str) -> Option<String> {
        let new = text.split_inclusive(". ").filter(|sentence| !self.has(sentence.trim_end()));
        Some(String::from_iter(new).trim_end().to_owned()).filter(|rest| !rest.is_empty())
    }

    /// Returns `text` if it is new.
    pub(super) fn unless_shown<T: AsRef<str>>(&self, text: T) -> Option<T> {
        (!self.has(text.as_ref())).then_some(text)
    }
}
