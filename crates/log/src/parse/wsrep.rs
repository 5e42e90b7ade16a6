//! Parses the replication messages of the server and the provider: views, server states, state transfers (SST and IST),
//! and data inconsistencies.
//!
//! Each parser takes a message without its line prefix and returns `None` if the message does not match.

use std::sync::LazyLock;

use compact_str::CompactString;
use memchr::memmem::Finder;
use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::{is_not, take_until};
use nom::character::complete::{char, i32 as signed, i64 as signed64, u32 as number32, u64 as number64};
use nom::combinator::{map, opt, rest, value};
use nom::multi::count;
use nom::sequence::{delimited, preceded, separated_pair, terminated};

use super::event::{Event, Gtid, ViewMember};
use super::exit::{self, code_from_errno_text};
use super::fields::{
    FieldResult, address, gtid, key_value_rows, keyword, line_text, lossy_text, parse_number, quoted, rest_of_line,
    run_parser, seqno, seqno_range, skip_past, split_first, split_last, state_transition, tag, uuid, whitespace, word,
};
use super::vocabulary::{JoinerStep, ProgramKind, ScriptStep, SstMethod, TransferKind, TransferOutcome, TransferRole};

/// Reads the server's view block: a line of equals signs, `View:`, then `id:`, `status:`, `final:`, `own_index:` and
/// `members(n):` with n rows (`wsrep-lib/src/server_state.cpp`). Returns `None` if the block is truncated and has fewer
/// rows than it announces.
pub fn server_view(message: &[u8]) -> Option<Event> {
    static MEMBERS: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new("members("));
    let separator_len = message.iter().position(|byte| *byte != b'=')?;
    let block = message[separator_len..].trim_ascii_start().strip_prefix(b"View:")?;
    let (header, rest) = block.split_at(MEMBERS.find(block)?);
    let (mut id, mut status, mut is_final, mut own_index) = (None, None, None, None);
    for (key, value) in key_value_rows(header, b':') {
        let field = match key {
            b"id" => &mut id,
            b"status" => &mut status,
            b"final" => &mut is_final,
            b"own_index" => &mut own_index,
            _ => continue,
        };
        field.get_or_insert(value);
    }
    Some(Event::ServerView {
        gtid: run_parser(gtid, id?)?,
        status: keyword(status?),
        is_final: is_final? == b"yes",
        own_index: parse_number(own_index?)?,
        members: run_parser(server_members, rest)?,
    })
}

fn server_members(input: &[u8]) -> FieldResult<'_, Vec<ViewMember>> {
    let (input, member_count) = delimited(tag("members("), number32, tag("):")).parse(input)?;
    count(preceded(whitespace, server_member), usize::try_from(member_count).unwrap_or(usize::MAX)).parse(input)
}

/// Parses one member row: `0: 78650423-e7de-11f1-bf73-9ea06b588129, node1`.
fn server_member(input: &[u8]) -> FieldResult<'_, ViewMember> {
    let (input, index) = terminated(number32, tag(": ")).parse(input)?;
    let (input, uuid) = uuid(input)?;
    let (input, name) = opt(preceded(tag(", "), rest_of_line)).parse(input)?;
    Ok((input, ViewMember { index: Some(index), uuid, name: name.map(lossy_text), segment: None }))
}

/// Reads `New cluster view: global state: <gtid>, view# 18: Primary, number of nodes: 3, my index: 0, protocol version 2`
/// (`sql/wsrep_mysqld.cc` of the servers for Galera 25.3).
pub(crate) fn cluster_view(message: &[u8]) -> Option<Event> {
    let parts = (
        preceded(tag("New cluster view: global state: "), gtid),
        preceded(tag(", view# "), signed64),
        preceded(tag(": "), is_not(",\n")),
        preceded(tag(", number of nodes: "), number32),
        preceded(tag(", my index: "), signed),
        opt(preceded(tag(", protocol version "), signed)),
    );
    let (gtid, number, status, members, own_index, protocol) = run_parser(parts, message)?;
    Some(Event::ClusterView { gtid, number, status: keyword(status), members, own_index, protocol })
}

/// Reads `Server status change joined -> synced` (`sql/wsrep_server_service.cc`).
pub(crate) fn status_change(message: &[u8]) -> Option<Event> {
    let (from, to) = run_parser(preceded(tag("Server status change "), state_transition), message)?;
    Some(Event::StatusChange { from, to })
}

/// Reads `Server node1 connected to cluster at position <gtid> with ID <uuid>` (`wsrep-lib/src/server_state.cpp`).
pub fn server_connected(message: &[u8]) -> Option<Event> {
    let separator = " connected to cluster at position ";
    let name = delimited(tag("Server "), take_until(separator), tag(separator));
    let (name, position, uuid) = run_parser((name, gtid, preceded(tag(" with ID "), uuid)), message)?;
    Some(Event::ServerConnected { name: lossy_text(name), position, uuid })
}

/// Reads `Server node1 synced with group` (`wsrep-lib/src/server_state.cpp`).
pub(crate) fn server_synced(message: &[u8]) -> Option<Event> {
    let line = run_parser(rest_of_line, message)?.trim_ascii_end();
    let name = line.strip_circumfix(b"Server ", b" synced with group")?;
    Some(Event::ServerSynced { name: lossy_text(name) })
}

/// Reads `Synchronized with group, ready for connections` (`sql/wsrep_server_service.cc`).
pub(crate) fn synchronized(message: &[u8]) -> Option<Event> {
    message.starts_with(b"Synchronized with group, ready").then_some(Event::Synchronized)
}

/// Reads `State transfer required:` with the two positions below it (`galera/src/replicator_smm.cpp`).
pub fn transfer_required(message: &[u8]) -> Option<Event> {
    let group = preceded((tag("State transfer required:"), skip_past("Group state: ")), gtid);
    let local = preceded(skip_past("Local state: "), gtid);
    let (group, local) = run_parser((group, local), message)?;
    Some(Event::TransferRequired { group, local })
}

/// Reads `Running: 'wsrep_sst_rsync --role 'joiner' --address '…' …'` (`sql/wsrep_sst.cc`), or the positional arguments
/// of 5.5 servers: `Running: 'wsrep_sst_rsync 'donor' '10.0.0.2:4444/rsync_sst' …'`.
///
/// A MariaDB 11.8 donor prints `Initiating SST/IST transfer on DONOR side (wsrep_sst_rsync --role 'donor' …)` instead.
pub fn sst_run(message: &[u8]) -> Option<Event> {
    let between = |opening: &[u8], closing: &[u8]| {
        let inner = message.strip_prefix(opening)?.trim_ascii_end();
        Some(inner.trim_suffix(closing))
    };
    let command =
        between(b"Running: '", b"'").or_else(|| between(b"Initiating SST/IST transfer on DONOR side (", b")"))?;
    let script = parse_sst_command(command)?;
    Some(Event::SstRun {
        role: script.role,
        method: script.method,
        address: script.address,
        datadir: option_value(command, b"--datadir"),
        command: lossy_text(command),
    })
}

/// Reads `Encrypting with cert='…', key='…', ca='…'`, `SSL configuration: CA='…', CAPATH='', CERT='…', KEY='…'` and
/// `run: "openssl" verify -verbose -CAfile "…" "…"` (`scripts/wsrep_sst_*.sh`).
pub(crate) fn sst_tls_files(message: &[u8]) -> Option<Event> {
    let first_line = run_parser(rest_of_line, message)?;
    let value_after = |key: &&str| {
        let (_, rest) = split_first(first_line, key.as_bytes())?;
        Some(lossy_text(run_parser(is_not("'\","), rest.trim_prefix(b"'"))?))
    };
    let path = |keys: &[&str]| keys.iter().find_map(value_after);
    Some(Event::SstTlsFiles {
        cert: path(&[" cert=", " CERT=", "\" \""])?,
        key: path(&[" key='", " KEY="]),
        ca: path(&[" ca='", " cafile='", " CA=", " -CAfile \""]),
    })
}

/// Reads `mariadb-backup based on MariaDB server 11.8.9-MariaDB …` (`extra/mariabackup/xtrabackup.cc`).
pub(crate) fn backup_program(message: &[u8]) -> Option<Event> {
    let (_, after_marker) = split_first(run_parser(rest_of_line, message)?, b" based on MariaDB server ")?;
    Some(Event::BackupProgram { version: lossy_text(run_parser(is_not(" "), after_marker)?) })
}

/// Reads `Process completed with error: wsrep_sst_rsync --role 'donor' …: 255 (Unknown error
/// 255)` (`sql/wsrep_utils.cc`).
///
/// The number is the script's exit code, and the text is that number interpreted as an errno. If a tool has cut out the
/// middle of the line, the code is recovered from the text: `wsrep_sst_rsync --role 'joiner' --da... (Broken pipe)`.
pub(crate) fn sst_script_failed(message: &[u8]) -> Option<Event> {
    let first_line = run_parser(rest_of_line, message)?;
    let command = first_line.strip_prefix(b"Process completed with error: ")?;
    let script = parse_sst_command(command)?;
    let exit = split_last(command, b": ")
        .and_then(|(_, exit)| run_parser(exit_code, exit))
        .or_else(|| exit_code_from_text(command));
    let (code, error) = exit.unzip();
    let reason = code.map(|code| exit::classify_code(ProgramKind::Script, code));
    Some(Event::SstScriptFailed { method: script.method, role: script.role, code, reason, error })
}

/// Parses `255 (Unknown error 255)` into the exit code and the errno text.
fn exit_code(input: &[u8]) -> FieldResult<'_, (i32, CompactString)> {
    let (input, code) = terminated(signed, tag(" (")).parse(input)?;
    let (input, error) = line_text(input)?;
    Ok((input, (code, error.strip_suffix(')').unwrap_or(&error).into())))
}

/// Recovers the exit code from a trailing errno text such as `… (Broken pipe)`, and returns both.
fn exit_code_from_text(command: &[u8]) -> Option<(i32, CompactString)> {
    let (_, errno_text) = split_last(command.trim_ascii_end().strip_suffix(b")")?, b" (")?;
    let error = lossy_text(errno_text);
    Some((code_from_errno_text(&error)?, error))
}

/// The parts of an SST script's command line that events use.
struct SstCommand {
    method: SstMethod,
    role: TransferRole,
    address: Option<CompactString>,
}

/// Parses a `wsrep_sst_*` command line. Returns `None` for another command, or if the role cannot be determined.
fn parse_sst_command(command: &[u8]) -> Option<SstCommand> {
    let (name, arguments) = split_first(command, b" ")?;
    let method = keyword(name.strip_prefix(b"wsrep_sst_")?);
    if let Some(role) = option_value(command, b"--role") {
        return Some(SstCommand { method, role: role.as_str().into(), address: option_value(command, b"--address") });
    }
    // The mysqldump script runs only on the donor, so it has no `--role` option.
    if method == SstMethod::Mysqldump {
        return Some(SstCommand { method, role: TransferRole::Donor, address: option_value(command, b"--address") });
    }
    let (role, address) = run_parser(separated_pair(quoted, whitespace, quoted), arguments)?;
    matches!(role, b"joiner" | b"donor").then(|| SstCommand {
        method,
        role: keyword(role),
        address: Some(lossy_text(address)),
    })
}

/// Returns the value of a command-line option, without its quotes if it has any.
fn option_value(command: &[u8], option: &[u8]) -> Option<CompactString> {
    let (_, after_option) = split_first(command, option)?;
    run_parser(preceded((opt(char('=')), whitespace), alt((quoted, word))), after_option).map(lossy_text)
}

/// Reads `rsync IST started on joiner` and `mariabackup SST completed on donor` of the scripts
/// (`scripts/wsrep_sst_rsync.sh`, `scripts/wsrep_sst_mariabackup.sh`).
pub(crate) fn sst_stage(message: &[u8]) -> Option<Event> {
    let transfer =
        preceded(char(' '), alt((value(TransferKind::Sst, tag("SST")), value(TransferKind::Ist, tag("IST")))));
    let step = preceded(
        char(' '),
        alt((value(ScriptStep::Started, tag("started")), value(ScriptStep::Completed, tag("completed")))),
    );
    let role = preceded(tag(" on "), alt((tag("joiner"), tag("donor"))));
    let (method, transfer, step, role) = run_parser((word, transfer, step, role), message)?;
    Some(Event::SstStage { method: keyword(method), transfer, step, role: keyword(role) })
}

/// Reads `SST received: <gtid>` (`galera/src/replicator_str.cpp`).
pub fn sst_received(message: &[u8]) -> Option<Event> {
    let position = run_parser(preceded(tag("SST received: "), gtid), message)?;
    Some(Event::SstReceived { position })
}

/// Reads `SST sent: <gtid>` and `SST sending failed: -32` (`wsrep-lib/src/server_state.cpp`).
pub(crate) fn sst_sent(message: &[u8]) -> Option<Event> {
    if run_parser(preceded(tag("SST sent: "), gtid), message).is_some() {
        return Some(Event::SstSent { outcome: TransferOutcome::Complete, code: None });
    }
    let code = run_parser(preceded(tag("SST sending failed: "), signed), message)?;
    Some(Event::SstSent { outcome: TransferOutcome::Failed, code: Some(code) })
}

/// Reads `IST receiver addr using A`, `Prepared IST receiver for 14-16, listening at: A` and, before 26.4,
/// `Prepared IST receiver, listening at: A` (`galera/src/ist.cpp`).
pub(crate) fn ist_receiver(message: &[u8]) -> Option<Event> {
    let using = map(preceded(tag("IST receiver addr using "), address), |address| (None, address));
    let range = preceded(tag("Prepared IST receiver"), opt(preceded(tag(" for "), seqno_range)));
    let prepared = (range, preceded(tag(", listening at: "), address));
    let (range, address) = run_parser(alt((using, prepared)), message)?;
    let (first, last) = range.unzip();
    Some(Event::IstReceiver { address, first, last })
}

/// Reads `Receiving IST: 3 writesets, seqnos 14-16` (`galera/src/replicator_str.cpp`).
pub(crate) fn ist_receiving(message: &[u8]) -> Option<Event> {
    let parts = (preceded(tag("Receiving IST: "), number64), preceded(tag(" writesets, seqnos "), seqno_range));
    let (count, (first, last)) = run_parser(parts, message)?;
    Some(Event::IstReceiving { count, first, last })
}

/// Reads the joiner's `Receiving IST failed, node restart required: …` (`galera/src/replicator_str.cpp`).
///
/// As for all IST failures, the error is the rest of the line, without the source locations on the following lines.
pub(crate) fn ist_receive_failed(message: &[u8]) -> Option<Event> {
    let opening = (alt((tag("Receiving"), tag("receiving"))), tag(" IST failed, node restart required: "));
    run_parser(preceded(opening, line_text), message).map(|error| Event::IstFailed { error })
}

/// Reads the joiner's `IST receiver reported failure: '…' (71)` (`galera/src/replicator_smm.hpp`). The same text also
/// appears as the reason in `Receiving IST failed`, where it does not count as a separate failure.
pub(crate) fn ist_receiver_reported_failure(message: &[u8]) -> Option<Event> {
    run_parser(preceded(tag("IST receiver reported failure: "), line_text), message)
        .map(|error| Event::IstFailed { error })
}

/// Reads the donor's `async IST sender failed to serve A: …` (`galera/src/ist.cpp`).
pub(crate) fn ist_serve_failed(message: &[u8]) -> Option<Event> {
    let opening = (tag("async IST sender failed to serve "), take_until(": "), tag(": "));
    run_parser(preceded(opening, line_text), message).map(|error| Event::IstFailed { error })
}

/// Reads the donor's `IST sender, failed to connect 'A': …` (`galera/src/ist.cpp`). This is a separate error before
/// 26.4; later versions print it as the reason in `IST failed: …`.
pub(crate) fn ist_connect_failed(message: &[u8]) -> Option<Event> {
    let opening = (tag("IST sender, failed to connect "), quoted, tag(": "));
    run_parser(preceded(opening, line_text), message).map(|error| Event::IstFailed { error })
}

/// Reads the donor's `IST failed: …` (`galera/src/replicator_str.cpp`).
pub(crate) fn ist_donate_failed(message: &[u8]) -> Option<Event> {
    run_parser(preceded(tag("IST failed: "), line_text), message).map(|error| Event::IstFailed { error })
}

/// Reads `async IST sender starting to serve A sending 14-16, preload starts from 16` (`galera/src/ist.cpp`).
pub(crate) fn ist_sending(message: &[u8]) -> Option<Event> {
    let opening = tag("async IST sender starting to serve ");
    let (address, (first, last)) =
        run_parser(separated_pair(preceded(opening, address), tag(" sending "), seqno_range), message)?;
    Some(Event::IstSending { address, first, last })
}

/// Reads `IST received: <gtid>` (`galera/src/replicator_str.cpp`).
pub fn ist_received(message: &[u8]) -> Option<Event> {
    let position = run_parser(preceded(tag("IST received: "), gtid), message)?;
    Some(Event::IstReceived { position })
}

/// Reads `Will never receive state. Need to abort.`, which may follow a source location (`gcs/src/gcs_group.cpp`).
pub(crate) fn never_receives(message: &[u8]) -> Option<Event> {
    split_first(message, b"Will never receive state").map(|_| Event::NeverReceives)
}

/// Reads `STR v0: assuming backup request, skipping cert. index preload.` (`galera/src/replicator_str.cpp`).
pub(crate) fn backup_request(message: &[u8]) -> Option<Event> {
    split_first(message, b"assuming backup request").map(|_| Event::BackupRequest)
}

/// Reads the progress of the joiner's SST script: `Proceeding with SST` and `Preparing the backup at …`
/// (`scripts/wsrep_sst_mariabackup.sh`).
pub(crate) fn sst_step(message: &[u8]) -> Option<Event> {
    let step = if message.starts_with(b"Proceeding with SST") {
        JoinerStep::Receiving
    } else if message.starts_with(b"Preparing the backup at ") {
        JoinerStep::Preparing
    } else {
        return None;
    };
    Some(Event::SstStep { step })
}

/// Reads `Skipping ./shop/sessions.ibd.` and `Skipping db: ./crm` (`extra/mariabackup`). Every backup skips temporary
/// tables and directories such as `lost+found`, whose names have characters that the server would have encoded.
pub(crate) fn backup_skipped(message: &[u8]) -> Option<Event> {
    let message = lossy_text(run_parser(rest_of_line, message)?);
    let is_name = |name: &str| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'@'))
    };

    let object = if let Some(directory) = message.strip_prefix("Skipping db: ") {
        directory.rsplit('/').next().filter(|schema| is_name(schema))?.into()
    } else {
        let (schema, file) = message.strip_prefix("Skipping ./")?.split_once('/')?;
        let table = file.split(['.', '#']).next().filter(|_| !file.starts_with("db.opt"))?;
        // A redacted log has pseudonyms such as `table-1`. That of a directory alone may stand for `#binlog_cache_files`.
        let are_names = [schema, table].iter().all(|name| name.split('-').all(is_name));
        are_names.then(|| format!("{schema}.{table}"))?.into()
    };
    Some(Event::BackupSkipped { object, message })
}

/// Reads the errors that end `mariadb-backup --move-back` (`extra/mariabackup/backup_copy.cc`).
pub(crate) fn move_failed(message: &[u8]) -> Option<Event> {
    const ERRORS: [&str; 4] =
        ["Error: Move file ", "Can not move file ", "Can not create directory ", "Error: copy_file() failed"];
    let message = lossy_text(run_parser(rest_of_line, message)?);
    if !ERRORS.iter().any(|start| message.starts_with(start)) {
        return None;
    }

    let paths = message.strip_suffix(" failed: Destination file exists").and_then(|paths| paths.split_once(" to "));
    let existing_file = paths.map(|(_, target)| target.replace("//", "/").into());
    Some(Event::MoveFailed { existing_file, message })
}

/// Reads `IST first seqno 14 not found from cache, falling back to SST` (`galera/src/replicator_str.cpp`).
pub(crate) fn ist_first_missing(message: &[u8]) -> Option<Event> {
    let seqno = run_parser(delimited(tag("IST first seqno "), seqno, tag(" not found from cache")), message)?;
    Some(Event::IstFirstMissing { seqno })
}

/// Reads the messages with which a node leaves the cluster because its data is inconsistent
/// (`galera/src/replicator_smm.cpp`): after losing a vote (26.4), or after failing to apply a write-set (older
/// versions, or with voting disabled).
pub(crate) fn inconsistent(message: &[u8]) -> Option<Event> {
    let first_line = run_parser(rest_of_line, message)?;
    let by_vote = first_line.starts_with(b"Inconsistency detected: ")
        || (first_line.starts_with(b"Vote ") && split_first(first_line, b" is inconsistent with group").is_some());
    let by_apply_failure = first_line.starts_with(b"Node consistency compromi");
    (by_vote || by_apply_failure).then(|| Event::Inconsistent { gtid: first_gtid(first_line) })
}

fn first_gtid(line: &[u8]) -> Option<Gtid> {
    line.split(u8::is_ascii_whitespace).find_map(|word| run_parser(gtid, word))
}

/// Reads `Ignoring error '…' on query. Default database: '…'. Query: '…', Error_code: 1051` (`sql/wsrep_mysqld.cc`).
pub(crate) fn statement_skipped(message: &[u8]) -> Option<Event> {
    /// Enough for the name of the object, and to tell two statements on one object apart.
    const MAX_QUERY_BYTES: usize = 160;
    let (_, message) = split_first(message, b"Ignoring error '")?;
    let (error, rest) = split_first(message, b"' on query. Default database: '")?;
    let (database, rest) = split_first(rest, b"'. Query: '")?;
    let (query, code) = split_last(rest, b"', Error_code: ").unwrap_or((rest, b""));
    Some(Event::StatementSkipped {
        error: lossy_text(error),
        database: lossy_text(database),
        query: lossy_text(&query[..query.len().min(MAX_QUERY_BYTES)]),
        code: run_parser(number32, code),
    })
}

/// Reads `InnoDB: Importing tablespace for table 'shop/stock' that was exported from host 'db1'`
/// (`storage/innobase/row/row0import.cc`).
pub(crate) fn tablespace_imported(message: &[u8]) -> Option<Event> {
    let (_, rest) = split_first(message, b"Importing tablespace for table '")?;
    let (table, _) = split_first(rest, b"' that was exported")?;
    Some(Event::TablespaceImported { table: lossy_text(table).replacen('/', ".", 1).into() })
}

/// Reads `… Could not execute Write_rows_v1 event on table shop.stock; …, Error_code: 1062; handler error …;
/// …` (`sql/log_event_server.cc`). The message may list several errors; the first is the cause.
pub(crate) fn applier_error(message: &[u8]) -> Option<Event> {
    run_parser(applier_error_fields, message)
}

fn applier_error_fields(input: &[u8]) -> FieldResult<'_, Event> {
    let (input, operation) = preceded(skip_past("Could not execute "), word).parse(input)?;
    let (input, table) = preceded(tag(" event on table "), is_not(";\n")).parse(input)?;
    let (input, details) = rest(input)?;
    let first_error = split_first(details, b", Error_code: ").and_then(|(error, code)| {
        Some((lossy_text(error.trim_ascii_start().strip_prefix(b";").unwrap_or(error)), run_parser(number32, code)?))
    });
    let (error, code) = first_error.unzip();
    let handler = split_first(details, b"handler error ").and_then(|(_, name)| run_parser(is_not(";\n"), name));
    let event = Event::ApplierError {
        operation: lossy_text(operation),
        table: lossy_text(table),
        error,
        code,
        handler: handler.map(lossy_text),
    };
    Ok((input, event))
}

/// Reads `Provider paused at <gtid> (22)` (`galera/src/replicator_smm.cpp`). The server's `Provider paused at: 15`
/// reports the same pause and does not match.
pub(crate) fn provider_paused(message: &[u8]) -> Option<Event> {
    let position = run_parser(preceded(tag("Provider paused at "), gtid), message)?;
    Some(Event::ProviderPaused { position })
}

/// Reads `Provider resumed.` (`galera/src/replicator_smm.cpp`).
pub(crate) fn provider_resumed(message: &[u8]) -> Option<Event> {
    message.starts_with(b"Provider resumed").then_some(Event::ProviderResumed)
}

#[cfg(test)]
mod tests;
