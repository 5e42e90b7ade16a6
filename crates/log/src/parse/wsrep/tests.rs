use super::*;

const STATE_UUID: &str = "ce7b9535-e7da-11f1-a359-aace47ddf325";
const NODE_UUID: &str = "78650423-e7de-11f1-bf73-9ea06b588129";

fn gtid_at(seqno: i64) -> Gtid {
    Gtid { uuid: STATE_UUID.into(), seqno }
}

fn view_block(rows: &str) -> String {
    let separator = "================================================";
    format!(
        "{separator}\nView:\n  id: {STATE_UUID}:16\n  status: primary\n  protocol_version: 4\n  capabilities: MULTI-MASTER, NBO\n  \
        final: no\n  own_index: 0\n  members{rows}\n{separator}="
    )
}

#[test]
fn view_members_have_index_uuid_and_name() {
    let row = |index, name: &str| ViewMember {
        index: Some(index),
        uuid: NODE_UUID.into(),
        name: Some(name.into()),
        segment: None,
    };
    let text = view_block(&format!("(2):\n\t0: {NODE_UUID}, node1\n\t1: {NODE_UUID}, db, the second"));
    assert_eq!(
        server_view(text.as_bytes()),
        Some(Event::ServerView {
            gtid: gtid_at(16),
            status: "primary".into(),
            is_final: false,
            own_index: 0,
            members: vec![row(0, "node1"), row(1, "db, the second")],
        })
    );
}

#[test]
fn truncated_view_is_rejected() {
    assert_eq!(server_view(view_block(&format!("(2):\n\t0: {NODE_UUID}, node1")).as_bytes()), None);
    assert_eq!(server_view(b"================================================\nView:\n  id: ce7b"), None);
    assert_eq!(server_view(b"=====================================\nINNODB MONITOR OUTPUT"), None);
}

#[test]
fn disconnected_view_is_parsed() {
    let text = view_block("(0):").replace("primary", "disconnected").replace("own_index: 0", "own_index: -1");
    let Some(Event::ServerView { status, own_index, members, .. }) = server_view(text.as_bytes()) else {
        panic!("the view was not parsed")
    };
    assert_eq!((status.as_str(), own_index, members.len()), ("disconnected", -1, 0));
}

#[test]
fn galera_3_cluster_view_is_parsed() {
    let view = |status: &str, number, members, own_index, protocol| {
        Some(Event::ClusterView { gtid: gtid_at(97), number, status: status.into(), members, own_index, protocol })
    };
    let line = format!(
        "New cluster view: global state: {STATE_UUID}:97, view# 18: Primary, number of nodes: 3, my index: 0, protocol version 2"
    );
    assert_eq!(cluster_view(line.as_bytes()), view("Primary", 18, 3, 0, Some(2)));
    let line = format!(
        "New cluster view: global state: {STATE_UUID}:97, view# -1: non-Primary, number of nodes: 0, my index: -1, protocol version -1"
    );
    assert_eq!(cluster_view(line.as_bytes()), view("non-Primary", -1, 0, -1, Some(-1)));
}

#[test]
fn server_state_messages_are_parsed() {
    assert_eq!(
        status_change(b"Server status change joined -> synced"),
        Some(Event::StatusChange { from: "joined".into(), to: "synced".into() })
    );
    let line = format!("Server db (1) connected to cluster at position {STATE_UUID}:15 with ID {NODE_UUID}");
    assert_eq!(
        server_connected(line.as_bytes()),
        Some(Event::ServerConnected { name: "db (1)".into(), position: gtid_at(15), uuid: NODE_UUID.into() })
    );
    assert_eq!(synchronized(b"Synchronized with group, ready for connections"), Some(Event::Synchronized));
}

#[test]
fn transfer_required_has_group_and_local_position() {
    let text = format!("State transfer required: \n\tGroup state: {STATE_UUID}:16\n\tLocal state: {STATE_UUID}:13");
    assert_eq!(
        transfer_required(text.as_bytes()),
        Some(Event::TransferRequired { group: gtid_at(16), local: gtid_at(13) })
    );
    assert_eq!(transfer_required(b"State transfer required: "), None);
}

fn parse_sst_run(line: &str) -> Option<(TransferRole, SstMethod, Option<CompactString>, Option<CompactString>)> {
    match sst_run(line.as_bytes())? {
        Event::SstRun { role, method, address, datadir, .. } => Some((role, method, address, datadir)),
        _ => None,
    }
}

#[test]
fn sst_commands_of_all_versions_are_parsed() {
    let expected = |role: &str, method: &str, address: &str, datadir: Option<&str>| {
        Some((role.into(), method.into(), Some(address.into()), datadir.map(Into::into)))
    };
    assert_eq!(
        parse_sst_run(
            "Running: 'wsrep_sst_rsync --role 'joiner' --address '10.0.0.2' --datadir '/var/lib/mysql/' --parent 33 --progress 0'"
        ),
        expected("joiner", "rsync", "10.0.0.2", Some("/var/lib/mysql/"))
    );
    assert_eq!(
        parse_sst_run(
            "Running: 'wsrep_sst_xtrabackup-v2 --role 'donor' --address '10.0.0.2:4444/xtrabackup_sst//1' --auth 'u:p' --datadir '/d/'  '' '"
        ),
        expected("donor", "xtrabackup-v2", "10.0.0.2:4444/xtrabackup_sst//1", Some("/d/"))
    );
    assert_eq!(
        parse_sst_run(
            "Running: 'wsrep_sst_xtrabackup 'joiner' '10.0.0.2' '' '/var/lib/mysql/' '/etc/my.cnf' '20758' 2>sst.err'"
        ),
        expected("joiner", "xtrabackup", "10.0.0.2", None)
    );
    assert_eq!(parse_sst_run("Running: 'wsrep_notify.sh --status joined'"), None);
}

fn parse_script_failure(line: &str) -> Option<(SstMethod, TransferRole, Option<i32>, Option<CompactString>)> {
    match sst_script_failed(line.as_bytes())? {
        Event::SstScriptFailed { method, role, code, error, .. } => Some((method, role, code, error)),
        _ => None,
    }
}

#[test]
fn sst_script_failures_are_parsed() {
    assert_eq!(
        parse_script_failure(
            "Process completed with error: wsrep_sst_rsync --role 'joiner' --address '10.0.0.2' --parent '8896'  ''  '': 2 (No such file or directory)"
        ),
        Some(("rsync".into(), "joiner".into(), Some(2), Some("No such file or directory".into())))
    );
    assert_eq!(
        parse_script_failure(
            "Process completed with error: wsrep_sst_mysqldump --address '10.0.0.2' --port '3306': 1 (Operation not permitted)"
        ),
        Some(("mysqldump".into(), "donor".into(), Some(1), Some("Operation not permitted".into())))
    );
    assert_eq!(
        parse_script_failure(
            "Process completed with error: wsrep_sst_mariabackup --role 'donor' --address '10.0.0.2:4444/xtra"
        ),
        Some(("mariabackup".into(), "donor".into(), None, None))
    );
    assert_eq!(
        parse_script_failure(
            "Process completed with error: wsrep_sst_xtrabackup-v2 --role 'joiner' --da... (Broken pipe)"
        ),
        Some(("xtrabackup-v2".into(), "joiner".into(), Some(32), Some("Broken pipe".into())))
    );
}

#[test]
fn sst_results_are_parsed() {
    let received = format!("SST received: {STATE_UUID}:13");
    assert_eq!(sst_received(received.as_bytes()), Some(Event::SstReceived { position: gtid_at(13) }));
    assert_eq!(sst_received(b"SST received"), None);
    let sent = |outcome: &str, code| {
        Some(Event::SstSent { outcome: outcome.parse::<TransferOutcome>().expect("an outcome"), code })
    };
    assert_eq!(sst_sent(format!("SST sent: {STATE_UUID}:13").as_bytes()), sent("complete", None));
    assert_eq!(sst_sent(b"SST sending failed: -255"), sent("failed", Some(-255)));
}

#[test]
fn ist_receiver_messages_are_parsed() {
    let receiver = |first, last| Some(Event::IstReceiver { address: "ssl://10.0.0.2:4568".into(), first, last });
    assert_eq!(ist_receiver(b"IST receiver addr using ssl://10.0.0.2:4568"), receiver(None, None));
    assert_eq!(
        ist_receiver(b"Prepared IST receiver for 14-16, listening at: ssl://10.0.0.2:4568"),
        receiver(Some(14), Some(16))
    );
    let newest = b"Prepared IST receiver for 14-16, listening at: ssl://10.0.0.2:4568, waiting for connection to: ssl://10.0.0.2:4568";
    assert_eq!(ist_receiver(newest), receiver(Some(14), Some(16)));
    assert_eq!(ist_receiver(b"Prepared IST receiver, listening at: ssl://10.0.0.2:4568"), receiver(None, None));
    assert_eq!(
        ist_receiving(b"Receiving IST: 3 writesets, seqnos 14-16"),
        Some(Event::IstReceiving { count: 3, first: 14, last: 16 })
    );
    assert_eq!(ist_receiving(b"Receiving IST...100.0% (3/3 events) complete."), None);
    assert_eq!(
        ist_first_missing(b"IST first seqno 14 not found from cache, falling back to SST"),
        Some(Event::IstFirstMissing { seqno: 14 })
    );
}

#[test]
fn each_ist_failure_matches_exactly_one_parser() {
    for (line, error) in [
        (
            "Receiving IST failed, node restart required: connection lost\n\t at ./galera/src/ist.cpp:recv():9",
            "connection lost",
        ),
        ("receiving IST failed, node restart required: unknown exception.", "unknown exception."),
        ("IST receiver reported failure: 'no data' (71)", "'no data' (71)"),
        (
            "async IST sender failed to serve tcp://10.0.0.2:4568: ist send failed: asio.system:32', asio error 'write: \
            Broken pipe': 32 (Broken pipe)",
            "ist send failed: asio.system:32', asio error 'write: Broken pipe': 32 (Broken pipe)",
        ),
        (
            "IST sender, failed to connect 'tcp://10.0.0.2:4568': connect: Connection refused",
            "connect: Connection refused",
        ),
        ("IST failed: IST sender, failed to connect 'x': y", "IST sender, failed to connect 'x': y"),
    ] {
        let parsers = [
            ist_receive_failed,
            ist_receiver_reported_failure,
            ist_serve_failed,
            ist_connect_failed,
            ist_donate_failed,
        ];
        let events: Vec<Event> = parsers.iter().filter_map(|parse| parse(line.as_bytes())).collect();
        assert_eq!(events, [Event::IstFailed { error: error.into() }]);
    }
}

#[test]
fn inconsistency_messages_are_parsed() {
    let expected = |gtid| Some(Event::Inconsistent { gtid });
    let line =
        format!("Inconsistency detected: Inconsistent by consensus on {STATE_UUID}:23\n\t at ./galera/src/x.cpp:f():9");
    assert_eq!(inconsistent(line.as_bytes()), expected(Some(gtid_at(23))));
    let line = format!("Vote 0 (success) on {STATE_UUID}:23 is inconsistent with group. Leaving cluster.");
    assert_eq!(inconsistent(line.as_bytes()), expected(Some(gtid_at(23))));
    assert_eq!(inconsistent(b"Node consistency compromized, leaving cluster..."), expected(None));
    assert_eq!(inconsistent(b"Node consistency compromised, aborting..."), expected(None));
    assert_eq!(
        inconsistent(format!("Vote 0 (success) on {STATE_UUID}:23 is consistent with group. Continue.").as_bytes()),
        None
    );
}

#[test]
fn applier_errors_are_parsed() {
    assert_eq!(
        applier_error(
            b"Slave SQL: Could not execute Write_rows_v1 event on table shop.stock; Duplicate entry '7;7' for key \
            'PRIMARY', Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's master log FIRST, end_log_pos 160"
        ),
        Some(Event::ApplierError {
            operation: "Write_rows_v1".into(),
            table: "shop.stock".into(),
            error: Some("Duplicate entry '7;7' for key 'PRIMARY'".into()),
            code: Some(1062),
            handler: Some("HA_ERR_FOUND_DUPP_KEY".into()),
        })
    );
    let Some(Event::ApplierError { error, handler, .. }) = applier_error(
        b"Slave SQL: Could not execute Delete_rows event on table a.b; handler error HA_ERR_KEY_NOT_FOUND; the event's \
        master log FIRST, end_log_pos 0",
    ) else {
        panic!("the applier error was not parsed")
    };
    assert_eq!((error, handler.as_deref()), (None, Some("HA_ERR_KEY_NOT_FOUND")));
}

#[test]
fn provider_pause_and_resume_are_parsed() {
    let line = format!("Provider paused at {STATE_UUID}:15 (22)");
    assert_eq!(provider_paused(line.as_bytes()), Some(Event::ProviderPaused { position: gtid_at(15) }));
    assert_eq!(provider_paused(b"Provider paused at: 15"), None);
    assert_eq!(provider_resumed(b"Provider resumed."), Some(Event::ProviderResumed));
}

#[test]
fn sst_script_stages_are_parsed() {
    let stage = |line: &str| match sst_stage(line.as_bytes())? {
        Event::SstStage { method, transfer, step, role } => {
            Some([method.as_str(), transfer.as_str(), step.as_str(), role.as_str()].join(" "))
        }
        _ => None,
    };
    assert_eq!(stage("rsync IST started on joiner").as_deref(), Some("rsync IST started joiner"));
    assert_eq!(stage("mariabackup SST completed on donor").as_deref(), Some("mariabackup SST completed donor"));
    assert_eq!(stage("rsync SST is started on donor"), None);
}

#[test]
fn ist_and_sst_progress_messages_are_parsed() {
    let sending = b"async IST sender starting to serve ssl://127.0.1.2:4568 sending 14-16, preload starts from 16";
    assert_eq!(
        ist_sending(sending),
        Some(Event::IstSending { address: "ssl://127.0.1.2:4568".into(), first: 14, last: 16 })
    );
    let received = b"IST received: ce7b9535-e7da-11f1-a359-aace47ddf325:16";
    assert!(matches!(ist_received(received), Some(Event::IstReceived { position }) if position.seqno == 16));
    let never = b"./gcs/src/gcs_group.cpp:gcs_group_handle_join_msg():1225: Will never receive state. Need to abort.";
    assert_eq!(never_receives(never), Some(Event::NeverReceives));
    let step = b"Preparing the backup at /var/lib/mysql/.sst";
    assert_eq!(sst_step(step), Some(Event::SstStep { step: JoinerStep::Preparing }));
    assert_eq!(sst_step(b"Progress: Proceeding with SST"), None);
}

#[test]
fn only_tables_and_databases_count_as_skipped() {
    let object = |message: &str| Some(backup_skipped(message.as_bytes())?.field("object")?.to_string());
    assert_eq!(object("Skipping ./shop/sessions.ibd.").as_deref(), Some("shop.sessions"));
    assert_eq!(object("Skipping ./shop/orders#P#p0.ibd.").as_deref(), Some("shop.orders"));
    assert_eq!(object("Skipping db: ./crm").as_deref(), Some("crm"));
    for routine in ["Skipping db: ./lost+found", "Skipping ./shop/db.opt.", "Skipping ./shop/#sql-alter-1f-2.ibd."] {
        assert_eq!(object(routine), None, "{routine}");
    }
}
