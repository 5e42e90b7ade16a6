//! Parses and evaluates the conditions of stall rules.
//!
//! A condition either compares a metric (`paused >= 80`, `state ~ ^Waiting`) or refers to a named indicator on some
//! nodes (`no peer: asks-for-pause`).

use std::sync::OnceLock;

use galera_rca_log::keyword_enum;
use regex::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};
use strum::VariantNames;

use crate::nearest::hint;

keyword_enum! {
    @case "snake_case"
    /// A value computed for a node. Shares are percentages, measured between two samples.
    pub enum NodeMeasure {
        /// The share of time that replication was paused by flow control.
        Paused,
        /// The share of all flow control pauses that this node requested.
        OwnPauses,
        /// The group message latency in milliseconds, beyond twice the lowest latency or beyond 700 ms.
        Delay,
        /// The share of the node's transactions that lost a conflict with another node.
        Conflicts,
        /// The number of rows scanned per row changed.
        ScannedPerChange,
        /// The share of `max_connections` that is in use.
        Connected,
        /// The share of the node's connections that are running a statement.
        Running,
        /// The flow control limit, `gcs.fc_limit`.
        FcLimit,
        /// The number of cluster members for which no data was provided.
        Unseen,
        /// 1 if the node's log ends while its SST script runs, and otherwise 0.
        LoggedSst,
        /// The reason why the node did not answer.
        Silence,
        CpuPressure,
        IoPressure,
        MemoryPressure,
        /// The share of scheduler periods in which the server's CPU was throttled.
        Throttled,
        /// The mount point of a full file system that the server uses.
        FullDisk,
        /// The share of TCP segments lost on the node's worst link.
        MostLoss,
        /// The share of TCP segments lost on the node's best link, if it has several.
        LeastLoss,
        /// The number of transactions that block others on the node, but belong to none of its clients.
        RemoteBlockers,
    }
}

keyword_enum! {
    @case "snake_case"
    /// An attribute of a connection in the process list.
    pub enum ConnectionColumn {
        /// `client`, `applier`, `system`, or `sampler` for the connection that has read the process list.
        Kind,
        User,
        Command,
        State,
        Statement,
        /// How long the statement has been running, or the connection has been idle, in seconds.
        Time,
        /// The age of the connection's transaction in seconds.
        Age,
        RowsLocked,
        RowsModified,
        LockedPerModified,
        /// What the connection waits for: `row`, `table`, `backup`, `commit` or `nothing`.
        WaitsFor,
        /// The mode of any metadata lock that the connection holds.
        Lock,
        /// The mode of a metadata lock that it holds on a table named by a waiting statement.
        WantedLock,
        /// The number of transactions that wait for its row locks.
        Blocks,
        /// The number of seconds by which the connection, or its transaction, is older than the longest wait on its node.
        Lead,
        /// The number of seconds between its last statement and the start of the longest-running write-set that a peer
        /// applies.
        Apart,
        /// The number of seconds between its last statement and the last write-set that its node has applied, if more are
        /// queued and no wait is as old.
        FromPause,
        /// The number of waiting connections that belong to the same user.
        WaitingKin,
        /// If a transaction that blocks others on a peer can be the replicated part of this connection's transaction, the
        /// number of modified rows that it lacks.
        UnstreamedRows,
    }
}

keyword_enum! {
    /// The nodes on which a referenced indicator must, or must not, hold.
    pub enum IndicatorScope {
        #[strum(serialize = "")]
        Own,
        Not,
        #[strum(serialize = "a peer:")]
        APeer,
        #[strum(serialize = "no peer:")]
        NoPeer,
        #[strum(serialize = "every peer:")]
        EveryPeer,
        #[strum(serialize = "any node:")]
        AnyNode,
    }
}

/// The value that a condition compares.
#[derive(Clone, Debug)]
pub enum Metric {
    /// `status.NAME`: a status or system variable in the latest sample.
    Status(String),
    /// `first.NAME`: the same variable in the previous sample.
    Previous(String),
    /// `rate.NAME`: the variable's increase per second.
    Rate(String),
    Measure(NodeMeasure),
    Column(ConnectionColumn),
}

/// A test applied to a metric's value. An unknown value fails every test.
#[derive(Clone, Debug)]
pub enum Comparison {
    AtLeast(f64),
    AtMost(f64),
    Equals(String),
    /// A regex, compiled on first use.
    Matches(String, OnceLock<Option<Regex>>),
    /// Passes for any non-empty value.
    Known,
}

/// The parsed form of a condition.
#[derive(Clone, Debug)]
pub enum ConditionKind {
    /// Compares a metric.
    Metric(Metric, Comparison),
    /// Refers to the indicator with this name.
    Indicator(IndicatorScope, String),
}

/// A condition of a stall rule or indicator. It is serialized as its source text.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(try_from = "String", into = "String")]
pub struct StallCondition {
    pub text: String,
    /// The parsed form of `text`.
    pub kind: ConditionKind,
}

/// The reason why the text of a stall condition cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseConditionError {
    /// No metric has this name. `hint` suggests a similar name, as formatted by [`hint`].
    #[error("unknown metric '{name}'{hint}")]
    UnknownMetric { name: String, hint: String },
    #[error("'{text}' is not a number")]
    InvalidNumber { text: String },
    #[error("'{text}' is not a valid test; use >= 5, <= 5, = word, ~ regex, or is known")]
    InvalidComparison { text: String },
}

impl From<StallCondition> for String {
    fn from(condition: StallCondition) -> Self {
        condition.text
    }
}

impl TryFrom<String> for StallCondition {
    type Error = ParseConditionError;

    fn try_from(text: String) -> Result<Self, ParseConditionError> {
        let (scope_prefix, last) = text.rsplit_once(' ').unwrap_or(("", &text));
        let (metric, comparison) = text.split_once(' ').unwrap_or_default();
        let kind = match scope_prefix.parse::<IndicatorScope>().ok() {
            Some(scope) => ConditionKind::Indicator(scope, last.to_owned()),
            None => ConditionKind::Metric(Metric::parse(metric)?, Comparison::parse(comparison)?),
        };
        Ok(Self { text, kind })
    }
}

impl Metric {
    fn parse(word: &str) -> Result<Self, ParseConditionError> {
        let metric = match word.to_ascii_lowercase().split_once('.') {
            Some(("status", name)) => Some(Self::Status(name.to_owned())),
            Some(("first", name)) => Some(Self::Previous(name.to_owned())),
            Some(("rate", name)) => Some(Self::Rate(name.to_owned())),
            _ => word
                .parse::<NodeMeasure>()
                .ok()
                .map(Self::Measure)
                .or(word.parse::<ConnectionColumn>().ok().map(Self::Column)),
        };
        let known = NodeMeasure::VARIANTS.iter().chain(ConnectionColumn::VARIANTS).copied();
        metric.ok_or_else(|| ParseConditionError::UnknownMetric { name: word.to_owned(), hint: hint(word, known) })
    }
}

impl Comparison {
    fn parse(text: &str) -> Result<Self, ParseConditionError> {
        let number =
            |word: &str| word.parse().map_err(|_| ParseConditionError::InvalidNumber { text: word.to_owned() });
        match text.split_once(' ').unwrap_or_default() {
            (">=", min) => number(min).map(Self::AtLeast),
            ("<=", max) => number(max).map(Self::AtMost),
            ("=", word) => Ok(Self::Equals(word.to_owned())),
            ("~", expression) => Ok(Self::Matches(expression.to_owned(), OnceLock::new())),
            ("is", "known") => Ok(Self::Known),
            _ => Err(ParseConditionError::InvalidComparison { text: text.to_owned() }),
        }
    }

    /// Returns true if `value` passes the test. Text comparisons ignore case.
    pub fn passes(&self, value: &str) -> bool {
        match self {
            Self::AtLeast(min) => value.parse().is_ok_and(|number: f64| number >= *min),
            Self::AtMost(max) => value.parse().is_ok_and(|number: f64| number <= *max),
            Self::Equals(word) => value.eq_ignore_ascii_case(word),
            Self::Matches(source, regex) => {
                let compile = || RegexBuilder::new(source).case_insensitive(true).build().ok();
                regex.get_or_init(compile).as_ref().is_some_and(|regex| regex.is_match(value))
            }
            Self::Known => !value.is_empty(),
        }
    }
}
