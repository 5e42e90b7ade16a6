//! Tests detection and decoding with samples of each log format and with mixtures. A property test checks that no input
//! causes a panic or loses a byte.

use proptest::prelude::*;

use super::{Calendar, DecodedLines, EnvelopeDecoder, LogFormat, SourceNames, detect, needs_decoding};

fn decode_all(raw: &[u8], format: LogFormat) -> (DecodedLines, SourceNames) {
    let mut decoder = EnvelopeDecoder::new(Calendar::with_year(2026));
    let mut out = DecodedLines::default();
    decoder.decode(raw, 1, format, &mut out);
    decoder.finish(&mut out);
    assert_all_bytes_attributed(raw, &out);
    (out, decoder.source_names().clone())
}

/// Asserts that the raw ranges of the decoded lines cover `raw` without gaps or overlaps.
fn assert_all_bytes_attributed(raw: &[u8], out: &DecodedLines) {
    let mut at = 0;
    for line in &out.origins {
        assert_eq!(line.raw_range.start, at, "a gap or an overlap");
        assert!(line.raw_range.end >= at);
        at = line.raw_range.end;
    }
    assert_eq!(at, raw.len() as u64, "the end of the input is missing");
    assert_eq!(memchr::memchr_iter(b'\n', &out.text).count(), out.origins.len());
    assert!(!out.text.contains(&b'\r'));
}

fn decoded_text(raw: &str, format: LogFormat) -> String {
    String::from_utf8_lossy(&decode_all(raw.as_bytes(), format).0.text).into_owned()
}

/// Asserts that `raw` is detected as `format` and decodes to `expected`.
fn assert_detected_and_decoded(format: LogFormat, raw: &str, expected: &str) {
    assert_eq!(detect(raw.as_bytes()), format, "{raw}");
    assert_eq!(decoded_text(raw, format), expected);
}

#[test]
fn rfc3164_syslog_is_decoded() {
    assert_detected_and_decoded(
        LogFormat::Syslog,
        "Nov 24 07:43:17 db1 mariadbd[812]: 2026-11-24  7:43:17 0 [Note] WSREP: view(view_id(PRIM,16f980a0,2) memb {\n\
         Nov 24 07:43:17 db1 mariadbd[812]: #01116f980a0,0\n\
         Nov 24 07:43:17 db1 kernel: [91.5] Out of memory: Killed process 812 (mariadbd)\n\
         Nov 24 07:43:18 db1 systemd[1]: mariadb.service: Main process exited, code=killed\n\
         Nov 24 07:43:19 db1 -wsrep-sst-joiner: Evaluating timeout\n\
         Nov 24 07:43:19 db1 mysqld_safe: Starting mysqld daemon\n",
        "2026-11-24  7:43:17 0 [Note] WSREP: view(view_id(PRIM,16f980a0,2) memb {\n\
         \t16f980a0,0\n\
         kernel: [91.5] Out of memory: Killed process 812 (mariadbd)\n\
         systemd[1]: mariadb.service: Main process exited, code=killed\n\
         -wsrep-sst-joiner: Evaluating timeout\n\
         mysqld_safe: Starting mysqld daemon\n",
    );
}

#[test]
fn iso_and_rfc5424_syslog_are_decoded() {
    assert_detected_and_decoded(
        LogFormat::Syslog,
        "2026-11-24T07:43:17.123456+00:00 db1 mysqld[812]: 2026-11-24  7:43:17 0 [ERROR] Aborting\n",
        "2026-11-24  7:43:17 0 [ERROR] Aborting\n",
    );
    assert_detected_and_decoded(
        LogFormat::Syslog,
        "<27>1 2026-11-24T07:43:17.003Z db1 mariadbd 812 - - 2026-11-24  7:43:17 0 [ERROR] Aborting\n\
         <27>1 2026-11-24T07:43:17.003Z db1 mariadbd 812 - [a@1 b=\"c]\"][d] \u{feff}2026-11-24  7:43:18 0 [Note] x\n",
        "2026-11-24  7:43:17 0 [ERROR] Aborting\n2026-11-24  7:43:18 0 [Note] x\n",
    );
    let (out, names) = decode_all(b"<27>1 2026-11-24T07:43:17Z db1 - - - - x\n", LogFormat::Syslog);
    assert_eq!(out.text, b"x\n");
    assert_eq!(names.host.map(|name| name.last).as_deref(), Some("db1"));
}

#[test]
fn container_id_is_learned_as_relay_program() {
    assert_eq!(
        decoded_text(
            "Nov 24 07:43:17 w1 4f5a[9]: \t16f980a0,0\n\
             Nov 24 07:43:17 w1 4f5a[9]: 2026-11-24  7:43:17 0 [Note] WSREP: view(\n\
             Nov 24 07:43:17 w1 4f5a[9]: \t16f980a0,0\n",
            LogFormat::JournaldShort
        ),
        "4f5a[9]: \t16f980a0,0\n2026-11-24  7:43:17 0 [Note] WSREP: view(\n\t16f980a0,0\n"
    );
}

#[test]
fn journald_short_and_iso_are_decoded() {
    assert_detected_and_decoded(
        LogFormat::JournaldShort,
        "-- Journal begins at Mon 2026-11-23 10:00:00 UTC. --\n\
         Apr 24 16:40:15 ubuntu1 mysqld[10977]: 2020-04-24 16:40:15 0 [ERROR] WSREP: failed\n\
         Apr 24 16:40:15 ubuntu1 mysqld[10977]:          at gcomm/src/pc.cpp:connect():158\n\
         \u{20}                                      second line of one message\n",
        "-- Journal begins at Mon 2026-11-23 10:00:00 UTC. --\n\
         2020-04-24 16:40:15 0 [ERROR] WSREP: failed\n\
         \u{20}        at gcomm/src/pc.cpp:connect():158\n\
         second line of one message\n",
    );
    assert_detected_and_decoded(
        LogFormat::JournaldIso,
        "2026-11-24T07:43:17+0100 db1 mariadbd[812]: 2026-11-24  7:43:17 0 [ERROR] Aborting\n\
         Tue 2026-11-24 07:43:18 UTC db1 systemd[1]: Stopped MariaDB.\n",
        "2026-11-24  7:43:17 0 [ERROR] Aborting\nsystemd[1]: Stopped MariaDB.\n",
    );
    assert_detected_and_decoded(
        LogFormat::JournaldShort,
        "1790000000.123456 db1 mariadbd[812]: 2026-11-24  7:43:17 0 [ERROR] Aborting\n",
        "2026-11-24  7:43:17 0 [ERROR] Aborting\n",
    );
}

#[test]
fn journald_json_is_decoded() {
    let raw = r#"{"__REALTIME_TIMESTAMP":"1795506197123456","MESSAGE":"2026-11-24  7:43:17 0 [Note] WSREP: x","_HOSTNAME":"db1","_SYSTEMD_UNIT":"mariadb.service","SYSLOG_IDENTIFIER":"mariadbd","_PID":"812"}
{"__REALTIME_TIMESTAMP":"1795506197123456","MESSAGE":[83,81,76,58,32,255],"SYSLOG_IDENTIFIER":"mariadbd"}
{"__REALTIME_TIMESTAMP":"1795506197123456","MESSAGE":"Out of memory: Killed process","SYSLOG_IDENTIFIER":"kernel"}
{"__REALTIME_TIMESTAMP":"1795506197123456","MESSAGE":null,"SYSLOG_IDENTIFIER":"mariadbd"}
"#;
    assert_eq!(detect(raw.as_bytes()), LogFormat::JournaldJson);
    let (out, names) = decode_all(raw.as_bytes(), LogFormat::JournaldJson);
    let expected = b"2026-11-24  7:43:17 0 [Note] WSREP: x\nSQL: \xff\nkernel: Out of memory: Killed process\n\n";
    assert_eq!(out.text, expected);
    assert_eq!(
        out.origins[0].envelope_time.map(|timestamp| timestamp.to_string()).as_deref(),
        Some("2026-11-24 07:43:17.123456Z")
    );
    assert_eq!(names.unit.map(|name| name.first).as_deref(), Some("mariadb.service"));
}

fn export_sample() -> Vec<u8> {
    let mut raw = b"__CURSOR=s=1\n__REALTIME_TIMESTAMP=1795506197123456\n_HOSTNAME=db1\nSYSLOG_IDENTIFIER=mariadbd\n\
        MESSAGE=2026-11-24  7:43:17 0 [Note] WSREP: x\n\n__CURSOR=s=2\nSYSLOG_IDENTIFIER=mariadbd\nMESSAGE\n"
        .to_vec();
    raw.extend(7u64.to_le_bytes());
    raw.extend(b"a\n\tb\x01\xffc\n\n__CURSOR=s=3\n_PID=1\n\nstray text\n");
    raw
}

#[test]
fn journald_export_with_binary_message_is_decoded() {
    let raw = export_sample();
    assert_eq!(detect(&raw), LogFormat::JournaldExport);
    let (out, names) = decode_all(&raw, LogFormat::JournaldExport);
    assert_eq!(out.text, b"2026-11-24  7:43:17 0 [Note] WSREP: x\na\n\tb\x01\xffc\nstray text\n");
    let numbers: Vec<u64> = out.origins.iter().map(|line| line.raw_line).collect();
    assert_eq!(numbers, [1, 7, 7, 16]);
    assert_eq!(names.host.map(|name| name.first).as_deref(), Some("db1"));
}

#[test]
fn docker_json_is_decoded() {
    assert_detected_and_decoded(
        LogFormat::DockerJson,
        r#"{"log":"2023-05-01  9:12:13 0 [Note] WSREP: long ","stream":"stderr","time":"2023-05-01T09:12:13.1Z"}
{"log":"+ exec mysqld\n","stream":"stdout","time":"2023-05-01T09:12:13.1Z"}
{"log":"line\r\n","stream":"stderr","time":"2023-05-01T09:12:13.2Z"}
{"log":"View:\n  id: 5\n","stream":"stderr","time":"2023-05-01T09:12:13.2Z"}
{"log":"\u001b[38;5;6mmariadb \u001b[0m06:15:22.73 INFO  ==> x\n","stream":"stderr","time":"2023-05-01T09:12:13.2Z"}
{"log":"Writing a core file...","stream":"stderr","time":"2023-05-01T09:12:13.2Z"}
{"log":"2023-05-01  9:12:19 0 [Note] Starting\n","stream":"stderr","time":"2023-05-01T09:12:19.2Z"}
"#,
        "+ exec mysqld\n2023-05-01  9:12:13 0 [Note] WSREP: long line\nView:\n  id: 5\n\
         mariadb 06:15:22.73 INFO  ==> x\nWriting a core file...\n2023-05-01  9:12:19 0 [Note] Starting\n",
    );
}

#[test]
fn kubernetes_cri_is_decoded() {
    assert_detected_and_decoded(
        LogFormat::Cri,
        "2023-05-01T09:12:13.1Z stderr P 2023-05-01  9:12:13 0 [Note] WSREP: \n\
         2023-05-01T09:12:13.1Z stdout F between\n\
         2023-05-01T09:12:13.1Z stderr F joined\n\
         2023-05-01T09:12:13.1Z stderr F\n\
         2023-05-01T09:12:13.1+02:00 stdout F {\"log\":\"inner\\n\",\"file\":\"/var/lib/mysql/mysqld-error.log\"}\n",
        "between\n2023-05-01  9:12:13 0 [Note] WSREP: joined\n\ninner\n",
    );
}

#[test]
fn container_prefixes_are_stripped() {
    assert_detected_and_decoded(
        LogFormat::ContainerPrefix,
        "\x1b[36mdb-1  |\x1b[0m 2023-05-01  9:12:13 0 [Note] x\n\
         pxc3.0.ere449z487mv@default    | 2020-05-25T11:44:12.484418Z 0 [ERROR] Aborting\n\
         db-1  | \tmember\n\
         db-1  | 2023-05-01T09:12:13.123456789Z 2023-05-01  9:12:14 0 [Note] y\n",
        "2023-05-01  9:12:13 0 [Note] x\n2020-05-25T11:44:12.484418Z 0 [ERROR] Aborting\n\tmember\n\
         2023-05-01  9:12:14 0 [Note] y\n",
    );
    assert_detected_and_decoded(
        LogFormat::ContainerPrefix,
        "2023-05-01T09:12:13.123456789Z 2023-05-01  9:12:13 0 [Note] WSREP: view(\n\
         2023-05-01T09:12:13.123456789Z \tmember\n\
         2023-05-01T09:12:13.123456789Z Version: '10.11'\n\
         2023-05-01T09:12:13.12Z 2023-05-01  9:12:13 0 [Note] WSREP: trimmed zeros\n",
        "2023-05-01  9:12:13 0 [Note] WSREP: view(\n\tmember\nVersion: '10.11'\n2023-05-01  9:12:13 0 [Note] WSREP: trimmed zeros\n",
    );
    let raw = "[pod/cluster1-pxc-0/pxc] 2023-05-01T09:12:13.1Z 0 [Note] [MY-000000] [Galera] x\n";
    assert_detected_and_decoded(
        LogFormat::ContainerPrefix,
        raw,
        "2023-05-01T09:12:13.1Z 0 [Note] [MY-000000] [Galera] x\n",
    );
    let (_, names) = decode_all(raw.as_bytes(), LogFormat::ContainerPrefix);
    assert_eq!(names.pod.map(|name| name.last).as_deref(), Some("cluster1-pxc-0"));
    assert_eq!(names.container.map(|name| name.last).as_deref(), Some("pxc"));
}

#[test]
fn containers_of_one_service_are_distinguished() {
    let servers = |lines: &[&str]| {
        let (mut decoder, mut out) = (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default());
        let text = |name: &&str| format!("{name}    | 2026-11-24 10:05:04 0 [Note] x\n");
        let raw: String = lines.iter().map(text).collect();
        assert_eq!(detect(raw.as_bytes()), LogFormat::ContainerPrefix);
        decoder.decode(raw.as_bytes(), 1, LogFormat::ContainerPrefix, &mut out);
        decoder.server_names().iter().map(|name| String::from_utf8_lossy(name).into_owned()).collect::<Vec<_>>()
    };
    assert_eq!(servers(&["NODE 1", "NODE 2"]), ["NODE 1", "NODE 2"]);
    // A restart creates a new task in the same slot. A global service uses the same slot on all hosts.
    assert_eq!(servers(&["db.1.k2v9@a", "db.1.p4m8@b", "db.2.t3y5@b"]), ["db.1", "db.2"]);
    assert_eq!(servers(&[".0.k2v9@a", "db.0.k2v9@a", "db.0.p4m8@b", "db.0.t3y5@b"]), ["db@a", "db@b"]);
}

#[test]
fn compose_exit_notice_is_attributed_to_its_server() {
    let attribution = |exits: &str| {
        let line = |name: &str| format!("{name}  | 2026-11-24 10:05:04 0 [Note] x\n");
        let raw = [&line("db_1"), &line("db_2"), exits, "\n"].concat();
        let (mut decoder, mut out) = (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default());
        decoder.decode(raw.as_bytes(), 1, LogFormat::ContainerPrefix, &mut out);
        assert_all_bytes_attributed(raw.as_bytes(), &out);
        let last = out.origins.last().expect("the exit notice is emitted");
        let name = String::from_utf8_lossy(&decoder.server_names()[usize::from(last.server)]).into_owned();
        (name, last.envelope_time.is_some())
    };
    assert_eq!(attribution("db_1 exited with code 137"), ("db_1".into(), true));
    assert_eq!(attribution("shop_db_1 exited with code 0"), ("db_1".into(), true));
    assert_eq!(
        attribution("pxc exited with code 137"),
        ("pxc".into(), true),
        "a killed server is registered even if it logged nothing"
    );
    // These are not servers, or not valid exit notices, so the line stays with the previous server.
    assert_eq!(attribution("db-backup exited with code 0"), ("db_2".into(), false));
    assert_eq!(attribution("web_1 exited with code 137"), ("db_2".into(), false));
    assert_eq!(attribution("db_1 exited with code unknown"), ("db_2".into(), false));
}

#[test]
fn operator_agent_json_is_decoded() {
    let raw = r#"{"level":"error","ts":1795506197.25,"logger":"handler.probe.liveness","msg":"error getting SQL client","error":"Error 1045: Access denied for user 'root'@'localhost'"}
{"level":"info","ts":"2026-11-24T07:43:18Z","msg":"ready"}
{"level":30,"time":1795506199500,"msg":"ready"}
"#;
    assert_detected_and_decoded(
        LogFormat::OperatorJson,
        raw,
        "error getting SQL client: Error 1045: Access denied for user 'root'@'localhost' logger=handler.probe.liveness\nready\nready\n",
    );
    let (out, _) = decode_all(raw.as_bytes(), LogFormat::OperatorJson);
    let times: Vec<String> = out.origins.iter().filter_map(|line| Some(line.envelope_time?.to_string())).collect();
    assert_eq!(times, ["2026-11-24 07:43:17.250Z", "2026-11-24 07:43:18Z", "2026-11-24 07:43:19.500Z"]);
}

#[test]
fn operator_json_and_fluent_bit_are_decoded() {
    assert_detected_and_decoded(
        LogFormat::OperatorJson,
        r#"+ set -x
{"log":"2023-05-29T07:16:31.664030Z 0 [Note] [MY-000000] [Galera] Member 3.0 (cluster1-2) synced with group.\n","file":"/var/lib/mysql/mysqld-error.log"}
+ exec mysqld
"#,
        "+ set -x\n2023-05-29T07:16:31.664030Z 0 [Note] [MY-000000] [Galera] Member 3.0 (cluster1-2) synced with group.\n+ exec mysqld\n",
    );
    assert_detected_and_decoded(
        LogFormat::FluentBit,
        "[1] init.some-name-pxc-1.mysqld-error.log: [1610702394.259356066, {\"log\"=>\"09:19:54 UTC - mysqld got signal 11 ;\"}]\n\
         [2] init.some-name-pxc-1.mysqld-error.log: [[1610702394.259356066, {}], {\"log\"=>\"say \"hi\" \\\"there\\\"\", \"file\"=>\"x\"}]\n",
        "09:19:54 UTC - mysqld got signal 11 ;\nsay \"hi\" \"there\"\n",
    );
}

#[test]
fn custom_prefixes_are_stripped() {
    assert_detected_and_decoded(
        LogFormat::Prefixed,
        "31 gen 10:33:36 db1 mysqld[812]: 2017-01-31 10:33:36 139695862314752 [Note] WSREP: view(\n\
         31 gen 10:33:36 db1 mysqld[812]: \tmember\n\
         31 gen 10:35:02 db1 systemd[1]: mariadb.service: Start operation timed out. Terminating.\n\
         01 feb 10:35:02 db1 kernel: Out of memory: Killed process 812 (mysqld)\n",
        "2017-01-31 10:33:36 139695862314752 [Note] WSREP: view(\n\tmember\n\
         systemd[1]: mariadb.service: Start operation timed out. Terminating.\n\
         kernel: Out of memory: Killed process 812 (mysqld)\n",
    );
    assert_detected_and_decoded(
        LogFormat::Prefixed,
        " mysqld[812]: 2017-01-31 10:33:36 0 [Note] WSREP: view(\n mysqld[812]: \tmember\n not wrapped\n",
        "2017-01-31 10:33:36 0 [Note] WSREP: view(\n\tmember\n not wrapped\n",
    );
}

#[test]
fn hard_wrapped_lines_are_joined() {
    let head = format!("2026-11-24  7:43:17 0 [Note] {}", "x".repeat(60));
    let raw = format!("{head}\n y\n{head}\n{head}\n\tat z\n").repeat(4) + &format!("{head}\nz\n").repeat(40);
    let (mut decoder, mut out) = (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default());
    assert!(decoder.detect_layout(raw.as_bytes(), LogFormat::Plain));
    decoder.decode(raw.as_bytes(), 1, LogFormat::Plain, &mut out);
    decoder.finish(&mut out);
    assert_all_bytes_attributed(raw.as_bytes(), &out);
    let text = String::from_utf8_lossy(&out.text);
    assert!(text.starts_with(&format!("{head} y\n{head}\n{head}\n\tat z\n{head} y\n")), "{text}");
    let numbers: Vec<u64> = out.origins.iter().take(5).map(|line| line.raw_line).collect();
    assert_eq!(numbers, [1, 3, 4, 5, 6]);
}

#[test]
fn message_is_joined_to_preceding_source_location() {
    let position = "2026-11-24  7:43:17 0 [ERROR] WSREP: gcs/src/gcs.cpp:gcs_open():1701:";
    let raw = format!("{position}\n  Failed to open channel\n{position}\n2026-11-24  7:43:18 0 [Note] x\n");
    let (mut decoder, mut out) = (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default());
    assert!(decoder.detect_layout(raw.as_bytes(), LogFormat::Plain));
    decoder.decode(raw.as_bytes(), 1, LogFormat::Plain, &mut out);
    assert_all_bytes_attributed(raw.as_bytes(), &out);
    let expected = format!("{position} Failed to open channel\n{position} \n2026-11-24  7:43:18 0 [Note] x\n");
    assert_eq!(String::from_utf8_lossy(&out.text), expected);
}

#[test]
fn lines_that_end_in_a_backslash_are_joined() {
    let raw = "type=AVC avc:  denied  { name_bind } for  \\\npid=4711 \\\ntclass=tcp_socket\ntype=AVC \\\n\
               2026-11-24  7:43:17 0 [Note] x\n";
    let (mut decoder, mut out) = (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default());
    assert!(decoder.detect_layout(raw.as_bytes(), LogFormat::Plain));
    decoder.decode(raw.as_bytes(), 1, LogFormat::Plain, &mut out);
    decoder.finish(&mut out);
    assert_all_bytes_attributed(raw.as_bytes(), &out);
    let expected = "type=AVC avc:  denied  { name_bind } for  pid=4711 tclass=tcp_socket\ntype=AVC \n\
                    2026-11-24  7:43:17 0 [Note] x\n";
    assert_eq!(String::from_utf8_lossy(&out.text), expected);
}

/// The quote margin is removed first, and the format is detected from the remaining text.
#[test]
fn quoted_journal_is_decoded() {
    let raw = b"Nov 24 08:15:51 db3 systemd[1]: Starting MariaDB\n\
        > Nov 24 08:15:52 db3 systemd[1]: mariadb.service: Main process exited\n>\n";
    let (mut decoder, mut out) = (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default());
    decoder.detect_paste_artifacts(raw);
    let cleaned = decoder.clean_sample(raw);
    assert_eq!(detect(&cleaned), LogFormat::Syslog);
    assert!(decoder.detect_layout(&cleaned, LogFormat::Syslog));
    decoder.decode(raw, 1, LogFormat::Syslog, &mut out);
    assert_all_bytes_attributed(raw, &out);
    assert_eq!(out.text, b"systemd[1]: Starting MariaDB\nsystemd[1]: mariadb.service: Main process exited\n\n");
    assert_eq!(decoder.source_names().host.as_ref().map(|name| &*name.first), Some("db3"));
}

#[test]
fn plain_logs_stay_plain() {
    for raw in [
        "2026-11-24  7:43:17 0 [Note] WSREP: x\n\tmember\n",
        "2019-10-24T10:01:18.498862Z 0 [Note] WSREP: text\n2019-10-24T10:01:18.498862Z mysqld_safe WSREP: Recovered\n",
        "2026-11-24 07:43:33.097  INFO: text\n",
        "",
        "PATH=/usr/bin\nHOME=/root\n",
        "prose about nothing at all\n",
    ] {
        assert_eq!(detect(raw.as_bytes()), LogFormat::Plain, "{raw}");
        assert!(!needs_decoding(raw.as_bytes(), LogFormat::Plain));
        assert_eq!(decoded_text(raw, LogFormat::Plain), raw);
    }
}

#[test]
fn plain_logs_are_cleaned() {
    let raw = "\u{feff}a\r\n\u{1b}[31mred\u{1b}[0m\nrate 1\rrate 2\r\r\n\0\0late";
    assert!(needs_decoding(raw.as_bytes(), LogFormat::Plain));
    assert!(needs_decoding("←[38;5;6mx".as_bytes(), LogFormat::Plain));
    assert!(needs_decoding(b"plain\n", LogFormat::Syslog));
    assert_eq!(decoded_text(raw, LogFormat::Plain), "a\nred\nrate 1\nrate 2\nlate\n");
}

#[test]
fn skipped_bytes_shift_raw_ranges() {
    let mut decoder = EnvelopeDecoder::new(Calendar::with_year(2026));
    let mut out = DecodedLines::default();
    decoder.skip(10, &mut out);
    decoder.decode(b"a\r\n", 2, LogFormat::Plain, &mut out);
    assert_eq!(out.origins.len(), 1);
    assert_eq!((out.origins[0].raw_line, out.origins[0].raw_range.clone()), (2, 10..13));
}

#[test]
fn chunk_boundaries_do_not_affect_output() {
    let raw = export_sample();
    let (whole, _) = decode_all(&raw, LogFormat::JournaldExport);
    let (mut decoder, mut out, mut line) =
        (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default(), 1);
    for chunk in raw.split_inclusive(|byte| *byte == b'\n') {
        decoder.decode(chunk, line, LogFormat::JournaldExport, &mut out);
        line += 1;
    }
    decoder.finish(&mut out);
    assert_all_bytes_attributed(&raw, &out);
    assert_eq!(out, whole);
}

/// Generates fragments of real formats and random bytes, so that the inputs come close to valid ones.
fn fragment() -> impl Strategy<Value = Vec<u8>> {
    let known: Vec<Vec<u8>> = [
        &b"Nov 24 07:43:17 db1 mariadbd[812]: "[..],
        b"2026-11-24T07:43:17.1Z stderr P ",
        b"2026-11-24T07:43:17.1Z stdout F ",
        b"2026-11-24  7:43:17 0 [Note] WSREP: ",
        b"{\"log\":\"a\\nb\",\"stream\":\"stderr\"}\n",
        b"{\"log\":\"c\\n\",\"file\":\"x\"}\n",
        b"{\"MESSAGE\":[97,13,98],\"SYSLOG_IDENTIFIER\":\"x\"}\n",
        b"[1] t: [1610702394.25, {\"log\"=>\"",
        b"__CURSOR=1\n",
        b"MESSAGE=text\n",
        b"MESSAGE\n\x03\0\0\0\0\0\0\0",
        b"<27>1 - h p - - [a b=\"c\"] ",
        b"#011#012#015",
        b"\x1b[0m",
        b"\r",
        b"\n",
        b"\n\n",
        b"db-1  | ",
        b"> 2026-11-24  7:43:17 0 [Note] WSREP: ",
        b"| 2026-11-24  7:43:17 0 [Note] WSREP: a |\n| b |\n",
        b"gen 31 10:33:36 db1 mysqld[812]: ",
        b"&gt;&#39;\xe2\x80\x99",
        b"_**'a'**_ [b](http://c) \\\n",
        b"2026-11-24 07:43:17 2026-11-24T07:43:17.1Z 0 [Note] x\n",
        b"db-0 mariadb 2026-11-24  7:43:17 0 [Note] x\n",
        b"\n2026-11-24  7:43:17 0 [Note] WSREP: broken after sixty columns or mo\nre\n",
    ]
    .iter()
    .map(|piece| piece.to_vec())
    .collect();
    prop_oneof![prop::sample::select(known), prop::collection::vec(any::<u8>(), 0..12)]
}

proptest! {
    #[test]
    fn no_byte_is_lost(pieces in prop::collection::vec(fragment(), 0..24), cuts in any::<u64>()) {
        let raw = pieces.concat();
        let _ = detect(&raw);
        for format in LogFormat::ALL {
            decode_all(&raw, format);
            let (mut decoder, mut out) = (EnvelopeDecoder::new(Calendar::with_year(2026)), DecodedLines::default());
            decoder.detect_paste_artifacts(&raw);
            decoder.detect_layout(&decoder.clean_sample(&raw), format);
            // The format can also change midway, because a rotated file may start in another one.
            for (at, chunk) in raw.split_inclusive(|byte| *byte == b'\n').enumerate() {
                let switches_format = cuts >> (at % 64) & 1 == 1 && cuts % 3 == 0;
                let format = if switches_format { LogFormat::JournaldExport } else { format };
                decoder.decode(chunk, at as u64 + 1, format, &mut out);
            }
            decoder.finish(&mut out);
            assert_all_bytes_attributed(&raw, &out);
        }
    }
}
