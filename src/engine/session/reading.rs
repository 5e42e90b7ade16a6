//! All that a session has read, and what it says: the one place where a document is put together.

use std::collections::{BTreeMap, BTreeSet};

use super::texts::Texts;
use crate::document::printable::printable;
use crate::document::{Document, Input, Tool};
use crate::engine::bootstrap::answer::{Answer, answer};
use crate::engine::bootstrap::evidence::{self, FileId, evidence};
use crate::engine::check::given::{Given, Surroundings};
use crate::engine::cluster::collect::{Collector, Window};
use crate::engine::cluster::compare::compare;
use crate::engine::cluster::log::{File, Log};
use crate::engine::cluster::whose::NamesById;
use crate::engine::diagnose::{self, story::story};
use crate::rules::table::{Subject, Table};

/// Something that is wrong with an input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The input of which lines may be missing; none where nothing is.
    pub input: Option<String>,
    /// Which input, what is wrong and what to do.
    pub text: String,
    /// Something that the user counts on was not judged.
    pub is_fatal: bool,
}

impl Problem {
    /// An input that can't be judged; `why` goes on after its name.
    pub fn unread(input: &str, why: &str) -> Self {
        let shown = if input == "-" { "standard input".to_owned() } else { printable(input.as_bytes()) };
        Self { input: Some(input.to_owned()), text: format!("{shown}: {why}"), is_fatal: true }
    }
}

/// What was read. It needs no scanner any more, which takes as much memory as the judgement is about to.
#[derive(Debug)]
pub struct Reading {
    pub logs: Vec<Log>,
    pub given: Given,
    pub problems: Vec<Problem>,
    pub(super) texts: Texts,
    /// No file has a line in the time asked for.
    pub misses_window: bool,
}

impl Reading {
    pub(super) fn new(
        mut logs: Vec<Collector<'_>>,
        window: Window,
        given: Given,
        texts: Texts,
        mut problems: Vec<Problem>,
    ) -> Self {
        problems.extend(no_database_logs(&logs, &problems));
        // What is no log is no node either.
        logs.retain(|one| one.log.files.iter().any(tells) || one.log.files.iter().all(|file| file.lines == 0));
        let mut logs = compare(logs);
        name_side_logs(&mut logs);
        let misses_window = window_missed(window, &mut logs);
        Self { logs, given, problems, texts, misses_window }
    }

    /// The rules whose prose the document may show.
    pub fn subjects(&self) -> BTreeSet<Subject> {
        self.logs.iter().flat_map(|log| log.bursts.keys().copied()).collect()
    }

    /// All that it says.
    pub fn document(&self, table: &Table, around: &dyn Surroundings) -> Document {
        let names = NamesById::new(&self.logs);
        Document { story: story(&self.logs, &names), ..self.judge(table, &names, around) }
    }

    /// The same without the story, which takes most of the time and changes no judgement.
    pub fn judgement(&self, table: &Table) -> Document {
        self.judge(table, &NamesById::new(&self.logs), &self.texts)
    }

    /// Which node may be bootstrapped, of `size` nodes `without` these. `file_id` tells two names of one file.
    pub fn bootstrap(
        &self,
        size: Option<usize>,
        without: &[String],
        file_id: impl Fn(&str) -> Option<FileId>,
    ) -> Answer {
        let (logs, saved) = (&self.logs, self.given.saved.clone());
        let paths =
            logs.iter().flat_map(|log| &log.files).map(|file| &file.path).chain(saved.iter().map(|one| &one.path));
        let files = paths.filter_map(|path| Some((path.clone(), file_id(path)?))).collect();
        let mut answer =
            answer(evidence(&evidence::Given { saved, logs, size: size.max(self.given.members), without, files }));
        self.problems.iter().filter(|one| one.is_fatal).for_each(|unread| answer.doubt_for(&unread.text));
        answer
    }

    fn judge(&self, table: &Table, names: &NamesById<'_>, around: &dyn Surroundings) -> Document {
        let mut document = diagnose::judge(table, &self.logs, names, Tool::with_rules(table.rules.len()));
        document.grounds.readable &= !(self.misses_window && document.diagnoses.is_empty());
        document.grounds.in_part = self.problems.iter().any(|problem| problem.is_fatal);
        self.given.judge(&mut document, &self.logs, around);
        self.problems.iter().for_each(|problem| add_problem(&mut document.inputs, problem));
        document.settle();
        document
    }
}

fn tells(file: &File) -> bool {
    file.heads + file.hits > 0
}

/// Files of text without one line of a known form.
fn no_database_logs(logs: &[Collector<'_>], known: &[Problem]) -> Vec<Problem> {
    const WHY: &str = "no line looks like a database log; give the server's own: the file of log_error, \
                       journalctl -u mariadb, or kubectl logs --previous";
    let files = || logs.iter().flat_map(|one| &one.log.files).filter(|file| file.lines > 0);
    let mut settled: BTreeSet<&str> = files().filter(|file| tells(file)).map(|file| &*file.path).collect();
    settled.extend(known.iter().filter(|problem| problem.is_fatal).filter_map(|problem| problem.input.as_deref()));
    files().filter(|file| settled.insert(&file.path)).map(|file| Problem::unread(&file.path, WHY)).collect()
}

/// Whoever has only the document must see which inputs are missing in it. They stand in the order of their names.
fn add_problem(inputs: &mut Vec<Input>, problem: &Problem) {
    let Some(name) = problem.input.as_ref().map(|input| printable(input.as_bytes())) else { return };
    let place = inputs.partition_point(|input| input.name < name);
    if inputs.get(place).is_none_or(|input| input.name != name) {
        inputs.insert(place, Input { name, ..Input::default() });
    }
    inputs[place].problems.push(printable(problem.text.as_bytes()));
}

/// Notes the files that lie outside of the time asked for; true when no other is left, so that nothing was judged.
fn window_missed(window: Window, logs: &mut [Log]) -> bool {
    let (mut inside, mut outside) = (0, 0);
    for file in logs.iter_mut().flat_map(|log| &mut log.files) {
        let early = window.since.zip(file.last_time).is_some_and(|(since, last)| last.time < since);
        let late = window.until.zip(file.first_time).is_some_and(|(until, first)| first.time > until);
        if early || late {
            outside += 1;
            file.problems.push(format!("{}: none of its lines lies in the time asked for", file.path));
        } else if file.lines > 0 {
            inside += 1;
        }
    }
    inside == 0 && outside > 0
}

/// Backup logs are given the stem of their node's log as name; they take the name that log found out.
fn name_side_logs(logs: &mut [Log]) {
    let names: BTreeMap<String, String> = logs.iter().map(|log| (log.stem.clone(), log.name().to_owned())).collect();
    for log in logs {
        if let Some(name) = log.given.as_ref().and_then(|given| names.get(given)) {
            log.given = Some(name.clone());
        }
    }
}
