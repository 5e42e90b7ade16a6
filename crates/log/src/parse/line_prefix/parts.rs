//! The types that describe a line prefix, and the parsers shared by the formats of the server and related programs.

use memchr::memrchr;
use nom::Parser;
use nom::bytes::complete::{tag, take_while1};
use nom::combinator::opt;
use nom::sequence::delimited;

use super::source_location::GaleraSourceLocation;
use crate::keyword_enum;
use crate::parse::timestamp::{self, PrefixResult, Timestamp};

keyword_enum! {
    /// The severity of a log line, ordered from the most severe to the least severe.
    ///
    /// MariaDB has only `ERROR`, `Warning` and `Note`, so Galera's fatal and error levels both appear as `[ERROR]`
    /// (`wsrep_provider_v26.cpp`).
    pub enum Level {
        /// `[ERROR]`, garbd `ERROR:` and `FATAL:`, socat `E` and `F`, stunnel `LOG0` to `LOG3`.
        #[strum(serialize = "ERROR")]
        #[serde(rename = "ERROR")]
        Error,
        /// `[Warning]`, garbd ` WARN:`, socat `W`, stunnel `LOG4`.
        #[strum(serialize = "Warning")]
        #[serde(rename = "Warning")]
        Warning,
        /// `[Note]`, garbd ` INFO:`, `WSREP_SST: [INFO]`, socat `N` and `I`, stunnel `LOG5` and `LOG6`.
        #[strum(serialize = "Note")]
        #[serde(rename = "Note")]
        Note,
        /// `[System]`, which only MySQL 8 prints, for server startup and shutdown.
        #[strum(serialize = "System")]
        #[serde(rename = "System")]
        System,
        /// `[Debug]` with `wsrep_debug`, garbd `DEBUG:`, socat `D`, stunnel `LOG7`.
        #[strum(serialize = "Debug")]
        #[serde(rename = "Debug")]
        Debug,
    }
}

impl Level {
    /// Converts any program's level name, such as `Note`, `INFO`, `warn` or `FATAL`, ignoring case. Returns `None` for
    /// an unknown name.
    pub(super) fn from_name(word: &[u8]) -> Option<Self> {
        const LEVEL_NAMES: [(&str, Level); 12] = [
            ("note", Level::Note),
            ("warning", Level::Warning),
            ("error", Level::Error),
            ("system", Level::System),
            ("debug", Level::Debug),
            ("info", Level::Note),
            ("warn", Level::Warning),
            ("fatal", Level::Error),
            ("information", Level::Note),
            ("err", Level::Error),
            ("critical", Level::Error),
            ("notice", Level::Note),
        ];
        LEVEL_NAMES.iter().find(|(name, _)| word.eq_ignore_ascii_case(name.as_bytes())).map(|(_, level)| *level)
    }
}

/// The program, or the part of the server, that printed a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Producer {
    /// mariadbd or mysqld: `2026-11-24  7:43:17 0 [Note] WSREP: …` (`sql/log.cc`).
    Server,
    /// The arbitrator: `2026-11-24 07:43:33.097  INFO: …` (`galerautils/src/gu_log.c`).
    Garbd,
    /// The startup script: `261124 07:43:17 mysqld_safe …` (`scripts/mysqld_safe.sh`).
    Safe,
    /// A state transfer script: `WSREP_SST: [INFO] … (20261124 07:41:08.123)` (`scripts/wsrep_sst_common.sh`),
    /// also when PXC 8 relays it as `[WSREP-SST]`.
    SstScript,
    /// The signal handler: `261124  7:43:17 [ERROR] /usr/sbin/mariadbd got signal 6 ;` (`sql/signal_handler.cc`).
    Crash,
    /// `InnoDB` writing directly, without a server log level: `2026-11-24 07:43:17 0x7f12 InnoDB: Assertion failure …`
    /// (`ut0dbg.cc`).
    Innodb,
    /// socat, which streams a mariabackup or xtrabackup SST: `2023/04/16 13:39:37 socat[1749839] E …`.
    Socat,
    /// mariadb-backup or xtrabackup: `[00] 2026-11-24 08:10:56 …`, `… [MY-011825] [Xtrabackup] …`.
    Backup,
    /// stunnel, the TLS wrapper of an rsync SST: `2026.11.24 08:13:06 LOG4[0]: …`.
    Stunnel,
    /// rsync: `rsync error: error in socket IO (code 10) at clientserver.c(127) [sender=3.2.7]`.
    Rsync,
    /// The entrypoint script of a container image: `2023-05-01 09:12:13+00:00 [Note] [Entrypoint]: …`, or Bitnami's
    /// `mariadb 06:15:22.73 INFO ==> …`.
    Entrypoint,
    /// Another program on the host, as recorded by syslog or the journal:
    /// `kernel: Out of memory: Killed process 812 (mariadbd)`.
    Host,
}

/// The parsed prefix of a log line and the message that follows it. All slices borrow from the line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LinePrefix<'a> {
    /// The timestamp, or `None` if the line has no date (`07:43:17 UTC - mysqld got signal 6 ;`, or a plain
    /// `mysqld_safe` line).
    pub timestamp: Option<Timestamp>,
    /// Connection id (MariaDB 10.3 on, MySQL 5.7 on), thread id (MariaDB 10.1 and 10.2), or process id (MySQL 5.6, socat).
    pub thread: Option<u64>,
    /// The log level, or `None` if the format has none.
    pub level: Option<Level>,
    /// The MySQL 8 error code, such as `MY-000000`, without brackets.
    pub error_code: Option<&'a [u8]>,
    /// The subsystem without brackets or colon, such as `WSREP`, `InnoDB`, `Galera`, `WSREP-SST`, `Server`, `Plugin` or
    /// `Entrypoint`.
    pub subsystem: Option<&'a [u8]>,
    /// The program that printed the line.
    pub producer: Producer,
    /// The source location that Galera's C logger prints before an error.
    pub source_location: Option<GaleraSourceLocation<'a>>,
    /// The text after the prefix, with surrounding whitespace removed.
    pub message: &'a [u8],
}

/// Removes whitespace from both ends, with a fast path for text that has none.
#[inline(always)]
pub(super) fn trim_whitespace(text: &[u8]) -> &[u8] {
    match text {
        [b' ' | b'\t', ..] | [.., b' ' | b'\t' | b'\r' | b'\n'] => text.trim_ascii(),
        _ => text,
    }
}

/// Creates a prefix that has only a producer and a message.
pub(super) const fn minimal_prefix(producer: Producer, message: &[u8]) -> LinePrefix<'_> {
    LinePrefix {
        timestamp: None,
        thread: None,
        level: None,
        error_code: None,
        subsystem: None,
        producer,
        source_location: None,
        message,
    }
}

/// Parses a level in brackets, such as `[Note]`. The three most common levels have a fast path.
#[inline]
pub(super) fn bracketed_level(input: &[u8]) -> PrefixResult<'_, Level> {
    match input {
        [b'[', b'N', b'o', b't', b'e', b']', rest @ ..] => Ok((rest, Level::Note)),
        [b'[', b'E', b'R', b'R', b'O', b'R', b']', rest @ ..] => Ok((rest, Level::Error)),
        [b'[', b'W', b'a', b'r', b'n', b'i', b'n', b'g', b']', rest @ ..] => Ok((rest, Level::Warning)),
        _ => {
            let (rest, word) =
                delimited(tag(&b"["[..]), take_while1(|byte: u8| byte.is_ascii_alphabetic()), tag(&b"]"[..]))
                    .parse(input)?;
            Level::from_name(word).map_or(Err(nom::Err::Error(())), |level| Ok((rest, level)))
        }
    }
}

/// Parses a line of an SST script, which prints its timestamp at the end:
/// `WSREP_SST: [INFO] text (20261124 07:41:08.123)`.
pub(super) fn parse_sst_script(line: &[u8]) -> Option<LinePrefix<'_>> {
    let text = trim_whitespace(line.strip_prefix(b"WSREP_SST:")?);
    let (text, level) = opt(bracketed_level).parse(text).ok()?;
    let (message, timestamp) = split_trailing_timestamp(text);
    Some(LinePrefix {
        timestamp,
        level,
        subsystem: line.get(..9),
        ..minimal_prefix(Producer::SstScript, trim_whitespace(message))
    })
}

/// Splits a trailing ` (20261124 07:41:08.123)` from the text. A multiline message has this timestamp only on its last
/// line.
fn split_trailing_timestamp(text: &[u8]) -> (&[u8], Option<Timestamp>) {
    let split = text.strip_suffix(b")").and_then(|inner| {
        let (before, timestamp) = inner.split_at_checked(memrchr(b'(', inner)?)?;
        let (rest, timestamp) = timestamp::parse_sst(timestamp.get(1..)?).ok()?;
        rest.is_empty().then_some((before, timestamp))
    });
    split.map_or((text, None), |(before, timestamp)| (before, Some(timestamp)))
}
