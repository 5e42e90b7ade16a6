//! Parses the startup messages of the Galera provider library: loading, options, saved state and GCache recovery.
//!
//! Each parser takes a message without its line prefix and returns `None` if the message does not match.

use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::{is_not, take_until};
use nom::character::complete::{char, u8 as number8};
use nom::combinator::{map, opt};
use nom::sequence::preceded;

use super::event::{Event, OptionList};
use super::fields::{
    FieldResult, gtid, lossy_text, quoted, run_parser, seqno_range, skip_past, split_first, tag, uuid,
};
use super::vocabulary::GcacheOutcome;

/// Reads `wsrep_load(): loading provider library '…'` (`wsrep-API/v26/wsrep_loader.c`) and
/// `Loading provider … initial position: …` (`wsrep-lib/src/server_state.cpp`).
pub fn load(message: &[u8]) -> Option<Event> {
    run_parser(alt((load_by_loader, load_by_server)), message)
}

fn load_by_loader(input: &[u8]) -> FieldResult<'_, Event> {
    let opening = (tag("wsrep_load(): "), tag("loading provider library "));
    map(preceded(opening, quoted), |path| Event::ProviderLoad { path: lossy_text(path), position: None }).parse(input)
}

fn load_by_server(input: &[u8]) -> FieldResult<'_, Event> {
    let opening = " initial position: ";
    let (input, path) = preceded(tag("Loading provider "), take_until(opening)).parse(input)?;
    let (input, position) = preceded(tag(opening), opt(gtid)).parse(input)?;
    Ok((input, Event::ProviderLoad { path: lossy_text(path), position }))
}

/// Reads `wsrep_load(): Galera 4.23(rXXXX) by Codership Oy … loaded successfully.` (`wsrep-API/v26/wsrep_loader.c`).
pub fn loaded(message: &[u8]) -> Option<Event> {
    let (_, success) = split_first(message, b" by ")?;
    split_first(success, b"loaded successfully")?;
    let version = run_parser(preceded(tag("wsrep_load(): Galera "), is_not(" \n")), message)?;
    Some(Event::ProviderLoaded { version: lossy_text(version) })
}

/// Reads the effective options, `Passing config to GCS: k = v; …` (`galera/src/galera_gcs.hpp`), and the requested
/// options, `Failed to create a new provider '…' with options 'k=v;…': …` (`wsrep-lib/src/provider.cpp`).
pub fn options(message: &[u8]) -> Option<Event> {
    let list = match message.strip_prefix(b"Passing config to GCS: ") {
        Some(list) => complete_pairs(list),
        None => requested_options(split_first(message, b" with options '")?.1),
    };
    let options = OptionList(lossy_text(list));
    let has_options = options.pairs().next().is_some();
    has_options.then_some(Event::ProviderOptions { options })
}

/// Reads garbd's `Read config:` and the row `options: k=v; …` below it (`garb/garb_main.cpp`).
pub(crate) fn arbitrator_start(message: &[u8]) -> Option<Event> {
    let rows = message.strip_prefix(b"Read config:")?.split(|byte| *byte == b'\n').skip(1);
    let mut indented = rows.take_while(|row| row.first().is_some_and(u8::is_ascii_whitespace));
    let list = indented.find_map(|row| row.trim_ascii().strip_prefix(b"options:"))?;
    Some(Event::ArbitratorStart { options: OptionList(lossy_text(list)) })
}

/// Returns the list up to its last semicolon.
///
/// Galera ends every pair with `; `, so a final pair without it was cut off when the server truncated the message at
/// 1023 bytes (`sql/log.cc`). Its value, or even its key, would be wrong.
fn complete_pairs(list: &[u8]) -> &[u8] {
    list.iter().rposition(|&byte| byte == b';').and_then(|end| list.get(..end)).unwrap_or_default()
}

/// Returns the value of `wsrep_provider_options` as the user wrote it. A final pair without `;` is complete if the
/// closing quote is present.
fn requested_options(list: &[u8]) -> &[u8] {
    split_first(list, b"': ").map_or_else(|| complete_pairs(list), |(list, _)| list)
}

/// Reads `####### My UUID: …` (`galera/src/replicator_smm.cpp`).
pub fn own_uuid(message: &[u8]) -> Option<Event> {
    run_parser(preceded(skip_past("My UUID: "), uuid), message).map(|uuid| Event::OwnUuid { uuid })
}

/// Reads `Found saved state: …:-1, safe_to_bootstrap: 0` (`galera/src/saved_state.cpp`).
pub(crate) fn saved_state(message: &[u8]) -> Option<Event> {
    let position = preceded(tag("Found saved state: "), gtid);
    let safe = opt(preceded(tag(", safe_to_bootstrap: "), number8));
    let (position, safe) = run_parser((position, safe), message)?;
    Some(Event::SavedState { uuid: position.uuid, seqno: position.seqno, safe })
}

/// Reads `Recovered position: …` (`sql/wsrep_mysqld.cc`) and the startup scripts' `Recovered position …`
/// (`scripts/mysqld_safe.sh`).
///
/// `Recovered position from storage: …` is a different message, printed at every startup, and does not match.
pub(crate) fn recovered_position(message: &[u8]) -> Option<Event> {
    let opening = (skip_past("Recovered position"), opt(char(':')), char(' '));
    let position = run_parser(preceded(opening, gtid), message)?;
    Some(Event::RecoveredPosition { uuid: position.uuid, seqno: position.seqno })
}

/// Reads `Assigning UUID:SEQNO to wsrep_start_position`, which Percona's start scripts print in place of a recovery if
/// `grastate.dat` has a seqno.
pub(crate) fn assigned_position(message: &[u8]) -> Option<Event> {
    let position = run_parser(preceded(skip_past("Assigning "), gtid), message)?;
    Some(Event::RecoveredPosition { uuid: position.uuid, seqno: position.seqno })
}

/// Reads the outcome of GCache recovery at startup, such as `found gapless sequence 2-14`
/// (`gcache/src/gcache_rb_store.cpp`).
pub(crate) fn gcache_recovery(message: &[u8]) -> Option<Event> {
    let range = run_parser(preceded(skip_past("found gapless sequence "), seqno_range), message);
    let starts_with = |prefix: &[u8]| message.starts_with(prefix);
    let outcome = if range.is_some() {
        GcacheOutcome::Recovered
    } else if starts_with(b"Skipped GCache ring buffer recovery") {
        GcacheOutcome::Skipped
    } else if starts_with(b"Failed to recover GCache") || starts_with(b"Recovering GCache ring buffer: Recovery failed")
    {
        GcacheOutcome::Failed
    } else if starts_with(b"Recovering GCache ring buffer: didn't recover") {
        GcacheOutcome::Empty
    } else {
        return None;
    };
    let (first, last) = range.unzip();
    Some(Event::GcacheRecovery { outcome, first, last })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse::event::Gtid;

    const STATE_UUID: &str = "ce7b9535-e7da-11f1-a359-aace47ddf325";

    fn option_list(message: &str) -> Vec<(String, String)> {
        match options(message.as_bytes()) {
            Some(Event::ProviderOptions { options }) => {
                options.pairs().map(|(key, value)| (key.into(), value.into())).collect()
            }
            _ => Vec::new(),
        }
    }

    fn owned(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|&(key, value)| (key.into(), value.into())).collect()
    }

    #[test]
    fn both_load_messages_are_parsed() {
        let path = compact_str::CompactString::from("/usr/lib/galera/libgalera_smm.so");
        assert_eq!(
            load(b"wsrep_load(): loading provider library '/usr/lib/galera/libgalera_smm.so'"),
            Some(Event::ProviderLoad { path: path.clone(), position: None })
        );
        let position = Some(Gtid { uuid: STATE_UUID.into(), seqno: 15 });
        let line = format!("Loading provider {path} initial position: {STATE_UUID}:15");
        assert_eq!(load(line.as_bytes()), Some(Event::ProviderLoad { path, position }));
        assert_eq!(load(b"Failed to load provider"), None);
    }

    #[test]
    fn provider_versions_of_all_vendors_are_parsed() {
        let version = |version: &str| Some(Event::ProviderLoaded { version: version.into() });
        assert_eq!(
            loaded(b"wsrep_load(): Galera 4.23(rXXXX) by Codership Oy <info@codership.com> loaded successfully."),
            version("4.23(rXXXX)")
        );
        assert_eq!(
            loaded(
                b"wsrep_load(): Galera 4.14(779b689) by Codership Oy <info@codership.com> \
                (modified by Percona <https://percona.com/>) loaded successfully."
            ),
            version("4.14(779b689)")
        );
        assert_eq!(
            loaded(b"wsrep_load(): Galera 25.3.20(r3703) by Codership Oy <info@codership.com> loaded successfully."),
            version("25.3.20(r3703)")
        );
    }

    #[test]
    fn truncated_option_is_dropped() {
        assert_eq!(
            option_list("Passing config to GCS: base_dir = /var/lib/mysql/; base_port = 4567; pc.announce_timeo"),
            owned(&[("base_dir", "/var/lib/mysql/"), ("base_port", "4567")])
        );
        assert_eq!(
            option_list(
                "Passing config to GCS: base_host = 10.0.0.1; evs.keepalive_period = PT1S; evs.suspect_timeout = PT1"
            ),
            owned(&[("base_host", "10.0.0.1"), ("evs.keepalive_period", "PT1S")])
        );
        assert_eq!(
            option_list("Passing config to GCS: pc.weight = 1; socket.ssl = YES; "),
            owned(&[("pc.weight", "1"), ("socket.ssl", "YES")])
        );
    }

    #[test]
    fn requested_options_are_parsed() {
        assert_eq!(
            option_list(
                "Failed to create a new provider '/l.so' with options 'gcache.size=8M;socket.ssl=YES': Failed to load"
            ),
            owned(&[("gcache.size", "8M"), ("socket.ssl", "YES")])
        );
        assert_eq!(
            option_list("Failed to create a new provider '/l.so' with options 'gcache.size=8M;socket.ssl_ke"),
            owned(&[("gcache.size", "8M")])
        );
    }

    #[test]
    fn saved_and_recovered_positions_are_parsed() {
        let line = format!("Found saved state: {STATE_UUID}:-1, safe_to_bootstrap: 0");
        let saved = |safe| Some(Event::SavedState { uuid: STATE_UUID.into(), seqno: -1, safe });
        assert_eq!(saved_state(line.as_bytes()), saved(Some(0)));
        assert_eq!(saved_state(format!("Found saved state: {STATE_UUID}:-1").as_bytes()), saved(None));

        let recovered = Some(Event::RecoveredPosition { uuid: STATE_UUID.into(), seqno: 42 });
        assert_eq!(recovered_position(format!("Recovered position: {STATE_UUID}:42,0-1-7").as_bytes()), recovered);
        assert_eq!(recovered_position(format!("WSREP: Recovered position {STATE_UUID}:42").as_bytes()), recovered);
        assert_eq!(
            assigned_position(format!("Assigning {STATE_UUID}:42 to wsrep_start_position").as_bytes()),
            recovered
        );
        assert_eq!(recovered_position(format!("Recovered position from storage: {STATE_UUID}:42").as_bytes()), None);
    }

    #[test]
    fn own_uuid_is_parsed() {
        let line = format!("####### My UUID: {STATE_UUID}");
        assert_eq!(own_uuid(line.as_bytes()), Some(Event::OwnUuid { uuid: STATE_UUID.into() }));
    }

    #[test]
    fn gcache_recovery_outcomes_are_parsed() {
        let outcome = |line: &str| match gcache_recovery(line.as_bytes()) {
            Some(Event::GcacheRecovery { outcome, first, last }) => Some((outcome, first, last)),
            _ => None,
        };
        let expected = |outcome, first, last| Some((outcome, first, last));
        assert_eq!(
            outcome("Recovering GCache ring buffer: found gapless sequence 2-14"),
            expected(GcacheOutcome::Recovered, Some(2), Some(14))
        );
        assert_eq!(
            outcome("Recovering GCache ring buffer: Recovery failed, need to do full reset."),
            expected(GcacheOutcome::Failed, None, None)
        );
        assert_eq!(
            outcome("Skipped GCache ring buffer recovery: could not determine history UUID."),
            expected(GcacheOutcome::Skipped, None, None)
        );
        assert_eq!(outcome("Recovering GCache ring buffer: found 0/2 locked buffers"), None);
    }
}
