//! Expands fragments: named TOML tables and lists in `rules/shared` that several rules reuse.
//!
//! `use = "name"` in a table adds the keys that the table lacks from the fragment with that name. The kind of table
//! selects the fragment file: `[[remedy]]` uses `shared/remedies.toml`, and the top level of a rule uses
//! `shared/families.toml`. Expansion happens during parsing, so the result is the same as if the rule had been written
//! in full.
//!
//! `shared/internal_errors.toml` is a table of messages, listed by component. A rule with `internal_errors = "component"`
//! gets the patterns and examples of those rows of that component that have the rule's severity.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use toml::Spanned;
use toml::de::{DeArray, DeTable, DeValue};

use super::error::RuleError;
use super::nearest::hint;

/// The subdirectory of a rules directory that contains the fragment files.
pub const FRAGMENT_DIRECTORY: &str = "shared";

/// Pairs of a rule key whose tables may use fragments, and the stem of the file that defines those fragments.
pub(crate) const FRAGMENT_KINDS: &[(&str, &str)] = &[
    ("match", "expressions"),
    ("verify", "checks"),
    ("alternative", "checks"),
    ("remedy", "remedies"),
    ("explains", "consequences"),
    ("source", "sources"),
    ("example", "examples"),
    ("counter_example", "examples"),
    ("diagnosis", "texts"),
];

/// The stem of the file whose fragments apply to a whole rule.
const FAMILIES: &str = "families";

/// The stem of the file that lists internal errors by component, and the key with which a rule names a component.
pub(crate) const INTERNAL_ERRORS: &str = "internal_errors";

/// The key that refers to a fragment.
const USE_KEY: &str = "use";

/// The maximum depth of fragments that use other fragments. Deeper nesting is reported as a cycle.
const MAX_NESTING_DEPTH: usize = 8;

/// The path and unparsed text of a fragment file.
#[derive(Clone, Debug)]
pub struct FragmentFile {
    pub path: PathBuf,
    pub text: Cow<'static, str>,
}

/// Parsed fragments, indexed by kind (the file stem) and name. A fragment in a later file replaces one with the same
/// kind and name.
#[derive(Debug, Default)]
pub struct Fragments<'t> {
    by_kind: BTreeMap<String, BTreeMap<String, Fragment<'t>>>,
}

/// A parsed fragment, which is a TOML table or list.
#[derive(Debug)]
pub struct Fragment<'t> {
    pub value: DeValue<'t>,
    /// The index of the file that defines the fragment.
    pub file: usize,
    /// The byte range of the fragment's name in that file.
    pub span: Range<usize>,
}

/// A fragment reference that cannot be expanded.
#[derive(Debug, thiserror::Error)]
#[error("{problem}")]
pub struct FragmentError {
    pub problem: FragmentProblem,
    /// The byte offset of the reference in the rule's text.
    pub offset: usize,
}

/// The reason why a fragment reference cannot be expanded. `kind` is the stem of the fragment file.
#[derive(Debug, thiserror::Error)]
pub enum FragmentProblem {
    /// No fragment has this name. `hint` suggests a similar name, as formatted by [`hint`].
    #[error("{directory}/{kind}.toml has no '{name}'{hint}", directory = FRAGMENT_DIRECTORY)]
    Unknown { kind: String, name: String, hint: String },
    #[error("'{name}' of {kind} is a list")]
    ExpectedTable { kind: String, name: String },
    #[error("'{name}' of {kind} is not a list")]
    ExpectedList { kind: String, name: String },
    #[error("the fragments of {kind} have a circular reference")]
    TableCycle { kind: String },
    #[error("the lists of {kind} have a circular reference")]
    ListCycle { kind: String },
}

/// Returns true if `path` is a fragment file rather than a rule.
pub(crate) fn is_fragment_file(path: &Path) -> bool {
    let directory = path.parent().and_then(Path::file_name);
    let stem = path.file_stem().and_then(|stem| stem.to_str());
    directory.is_some_and(|directory| directory == FRAGMENT_DIRECTORY) && stem.is_some_and(is_kind)
}

fn is_kind(stem: &str) -> bool {
    stem == FAMILIES || stem == INTERNAL_ERRORS || FRAGMENT_KINDS.iter().any(|(_, file)| *file == stem)
}

impl<'t> Fragments<'t> {
    /// Parses the fragments of all files.
    ///
    /// # Errors
    /// A file is not valid TOML.
    pub fn new(files: &'t [FragmentFile]) -> Result<Self, RuleError> {
        let mut fragments = Self::default();
        for (file, FragmentFile { path, text }) in files.iter().enumerate() {
            let invalid = |error: toml::de::Error| RuleError::Invalid { path: path.clone(), problem: error.into() };
            let kind = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            let by_name = fragments.by_kind.entry(kind).or_default();
            for (name, value) in DeTable::parse(text).map_err(invalid)?.into_inner() {
                let fragment = Fragment { span: name.span(), value: value.into_inner(), file };
                by_name.insert(name.into_inner().into_owned(), fragment);
            }
        }
        Ok(fragments)
    }

    /// Iterates over all fragments as kind, name and fragment.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str, &Fragment<'t>)> {
        self.by_kind.iter().flat_map(|(kind, fragments)| {
            fragments.iter().map(move |(name, fragment)| (kind.as_str(), name.as_str(), fragment))
        })
    }

    /// Expands all fragment references in a rule. Inserted values get the span of the reference, so that later errors
    /// point at it.
    ///
    /// # Errors
    /// A fragment does not exist, is a list where a table is needed or the reverse, or is part of a cycle.
    pub(crate) fn expand(&self, rule: &mut DeTable<'t>) -> Result<(), FragmentError> {
        self.expand_table(rule, FAMILIES)?;
        self.insert_internal_errors(rule)?;
        for (key, kind) in FRAGMENT_KINDS {
            match rule.get_mut(*key).map(Spanned::get_mut) {
                Some(DeValue::Table(table)) => self.expand_table(table, kind)?,
                Some(DeValue::Array(list)) if *kind == "consequences" => self.expand_list(list, kind)?,
                Some(DeValue::Array(list)) => {
                    for table in list.iter_mut().filter_map(as_table_mut) {
                        self.expand_table(table, kind)?;
                        if *kind == "checks" {
                            adapt_check(table, key);
                        }
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Adds a match for each internal error that has the component and the severity of `rule`, and its example if it has
    /// one. A row is a match with the further keys `severity` and `example`.
    fn insert_internal_errors(&self, rule: &mut DeTable<'t>) -> Result<(), FragmentError> {
        let Some(component) = rule.remove(INTERNAL_ERRORS) else { return Ok(()) };
        let DeValue::Array(rows) = &self.lookup(&component, INTERNAL_ERRORS)?.value else {
            let (kind, name) = (INTERNAL_ERRORS.into(), name_text(&component).into());
            return Err(error_at(&component, FragmentProblem::ExpectedList { kind, name }));
        };

        for row in rows.iter() {
            let mut row = with_span(row.get_ref(), &component.span());
            let Some(keys) = as_table_mut(&mut row) else { continue };
            if keys.remove("severity").as_ref().map(name_text) != rule.get("severity").map(name_text) {
                continue;
            }
            if let Some(example) = keys.remove("example") {
                append(rule, "example", example);
            }
            append(rule, "match", row);
        }
        Ok(())
    }

    /// Adds to `table` the keys that it lacks from the fragment that it uses, and from the fragments which that one
    /// uses.
    fn expand_table(&self, table: &mut DeTable<'t>, kind: &str) -> Result<(), FragmentError> {
        for _ in 0..MAX_NESTING_DEPTH {
            let Some(name) = table.remove(USE_KEY) else { return Ok(()) };
            let fragment = self.lookup(&name, kind)?;
            let DeValue::Table(defaults) = &fragment.value else {
                let problem = FragmentProblem::ExpectedTable { kind: kind.into(), name: name_text(&name).into() };
                return Err(error_at(&name, problem));
            };
            add_missing(table, defaults, &name.span());
        }
        match table.remove(USE_KEY) {
            Some(name) => Err(error_at(&name, FragmentProblem::TableCycle { kind: kind.into() })),
            None => Ok(()),
        }
    }

    /// Replaces each `{ use = "name" }` entry of `list` with the entries of that list fragment, recursively.
    fn expand_list(&self, list: &mut DeArray<'t>, kind: &str) -> Result<(), FragmentError> {
        for _ in 0..MAX_NESTING_DEPTH {
            if !list.iter().any(|entry| fragment_name(entry).is_some()) {
                return Ok(());
            }
            let mut expanded = DeArray::new();
            for entry in std::mem::replace(list, DeArray::new()) {
                let Some(name) = fragment_name(&entry) else {
                    expanded.push(entry);
                    continue;
                };
                let DeValue::Array(items) = &self.lookup(name, kind)?.value else {
                    let problem = FragmentProblem::ExpectedList { kind: kind.into(), name: name_text(name).into() };
                    return Err(error_at(name, problem));
                };
                for item in items.iter() {
                    expanded.push(with_span(item.get_ref(), &name.span()));
                }
            }
            *list = expanded;
        }
        match list.iter().find_map(fragment_name) {
            Some(name) => Err(error_at(name, FragmentProblem::ListCycle { kind: kind.into() })),
            None => Ok(()),
        }
    }

    /// Finds a fragment by name and kind. The error suggests a similar name.
    fn lookup(&self, name: &Spanned<DeValue<'_>>, kind: &str) -> Result<&Fragment<'t>, FragmentError> {
        let by_name = self.by_kind.get(kind);
        if let Some(fragment) = by_name.and_then(|fragments| fragments.get(name_text(name))) {
            return Ok(fragment);
        }
        let known_names = by_name.into_iter().flat_map(BTreeMap::keys).map(String::as_str);
        let hint = hint(name_text(name), known_names);
        Err(error_at(name, FragmentProblem::Unknown { kind: kind.into(), name: name_text(name).into(), hint }))
    }
}

fn error_at(name: &Spanned<DeValue<'_>>, problem: FragmentProblem) -> FragmentError {
    FragmentError { problem, offset: name.span().start }
}

fn name_text<'v>(name: &'v Spanned<DeValue<'_>>) -> &'v str {
    name.get_ref().as_str().unwrap_or_default()
}

fn as_table_mut<'v, 't>(entry: &'v mut Spanned<DeValue<'t>>) -> Option<&'v mut DeTable<'t>> {
    match entry.get_mut() {
        DeValue::Table(table) => Some(table),
        _ => None,
    }
}

/// Appends `entry` to the list `key` of a rule, and creates that list if necessary. A value of another type is left for
/// the deserializer to report.
fn append<'t>(rule: &mut DeTable<'t>, key: &'static str, entry: Spanned<DeValue<'t>>) {
    let empty = Spanned::new(entry.span(), DeValue::Array(DeArray::new()));
    let value = rule.entry(Spanned::new(entry.span(), Cow::Borrowed(key))).or_insert(empty);
    if let DeValue::Array(list) = value.get_mut() {
        list.push(entry);
    }
}

/// Returns the name in a `{ use = "name" }` entry, or `None` for any other entry.
fn fragment_name<'v, 't>(entry: &'v Spanned<DeValue<'t>>) -> Option<&'v Spanned<DeValue<'t>>> {
    entry.get_ref().as_table()?.get(USE_KEY)
}

/// Adapts an expanded check fragment to the table that uses it. `verify` has no `cause` key. `alternative` takes the
/// command as `check` and has only `confirms` for interpreting the output.
fn adapt_check(table: &mut DeTable<'_>, key: &str) {
    if key == "verify" {
        table.remove("cause");
        return;
    }
    if let Some((name, run)) = table.remove_entry("run") {
        let check = Spanned::new(name.span(), Cow::Borrowed("check"));
        if !table.contains_key("check") {
            table.insert(check, run);
        }
    }
    for verify_key in
        ["reads", "if_confirmed", "refutes", "if_refuted", "first_if_together", "class", "confirmed_by", "refuted_by"]
    {
        table.remove(verify_key);
    }
}

/// Copies the keys that `table` lacks from `defaults`, merging nested tables. The copies get the given span.
fn add_missing<'t>(table: &mut DeTable<'t>, defaults: &DeTable<'t>, span: &Range<usize>) {
    for (key, value) in defaults {
        match (table.get_mut(key.get_ref().as_ref()).map(Spanned::get_mut), value.get_ref()) {
            (None, value) => {
                table.insert(Spanned::new(span.clone(), key.get_ref().clone()), with_span(value, span));
            }
            (Some(DeValue::Table(table)), DeValue::Table(defaults)) => add_missing(table, defaults, span),
            _ => {}
        }
    }
}

/// Clones `value`, giving it and everything nested in it the given span.
fn with_span<'t>(value: &DeValue<'t>, span: &Range<usize>) -> Spanned<DeValue<'t>> {
    let value = match value {
        DeValue::Array(list) => DeValue::Array(list.iter().map(|item| with_span(item.get_ref(), span)).collect()),
        DeValue::Table(table) => {
            let entry = |(key, value): (&Spanned<Cow<'t, str>>, &Spanned<DeValue<'t>>)| {
                (Spanned::new(span.clone(), key.get_ref().clone()), with_span(value.get_ref(), span))
            };
            DeValue::Table(table.iter().map(entry).collect())
        }
        other => other.clone(),
    };
    Spanned::new(span.clone(), value)
}
