//! Tests that the descriptions in a bundle give the checks the same facts as the original files, and name nobody.

use std::collections::BTreeSet;
use std::fs;

use galera_rca_bundle::redact::Redactor;
use galera_rca_node::certificate::description::{self, Describer, FileDescription};
use galera_rca_node::host_facts::{HEADER, HostFacts, format_fact};
use galera_rca_node::ip::{Address, Network};
use galera_rca_node::tls_facts::{ArbitratorTls, TlsFacts};
use galera_rca_readiness::tls::Acceptance;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, SanType};
use serde_json::{Value, json};

use super::Collection;
use crate::suite::security::ticket::unpack;
use crate::support::mcp::call_tool;
use crate::support::pki::valid_tls_files;
use crate::support::{Sandbox, assert_phrases, repo_root};

/// Every planted value contains one of these. The last two are the serial number and the start of any PEM block.
const PLANTED: [&str; 9] =
    ["acme", "198.51.", "198_51", "2001:db8", "192.0.2.", "fe80:", "4.1.59999", "5eb1a15eb1a1", "-----begin"];

/// Lines of host facts with a planted name in each cell that a customer can influence.
const PLANTED_FACTS: &str = "\
interface-network\tacmelan0\t192.0.2.12/24
interface-network\tacmelan1\t2001:db8:77::12/64
listener\tfe80::77%acmezone\t3306\tacmeproxy
connection\tESTAB\t::ffff:198.51.100.4\t4567\t2001:DB8:0:0::5\t4567\tmss:1448
nft\ttable inet acmetable {
nft\tchain acmechain {
nft\ttype filter hook input priority filter; policy accept;
nft\tip saddr { 198.51.100.0/24, 192.0.2.8/30 } tcp dport 4444 accept
nft\tip6 saddr 2001:db8:77::/48 accept
nft\tip saddr 192.0.2.0/24 tcp dport 4444 drop
nft\t}
nft\tchain allow_198_51_100_7 {
nft\tiifname \"acmevpn\" ip saddr @acmeset ip daddr 198.51.100.8-198.51.100.9 log prefix \"acmelog.cnf\" jump acmenext
nft\t}
nft\t}
iptables-save\t-A ACMECHAIN2 -m owner --uid-owner acmeowner -j DNAT --to-destination 198.51.100.10:3306
ufw\t4567/tcp (acmeprofile) ALLOW IN 198.51.100.11
firewall-cmd\tacmefirewallzone (active)
mount\t/acmemount\tfuse.acmefs\trw,acmeflag
fstab-entry\t/acmefstab\tacmetype\tacmeoption
log-space\t/acmelogs\t10\t9000000
limit\tacmelimit\tacmevalue
open-files\tacmecount
wait-channel\tacmedriver_wait\tacmethreads
operation\t1799000000\tcommand\tacmetool\t\t\tacmeuser
operation\t1799000001\tstop-command\tsystemctl\t\t\tacmeadmin
operation\t1799000002\tupgrade\tacmepackage\t1-acme\t2-acme\t
operation\t1799000003\tservice\tacmejob.service\t\t\t
operation\t1799000004\tmount\t/acmevolume\t\t\t
acmefact\tacmecell";

impl Collection {
    /// Writes the bundle `t.tar`, and returns its unpacked copy.
    fn bundle(&self) -> Self {
        let ran = self.0.run(&["report", "--bundle", "t.tar", "case"]);
        assert_eq!(ran.code, 0, "{}", ran.stderr);
        let copy = Self(Sandbox::new());
        for (name, text) in unpack(&self.0.path("t.tar")) {
            copy.0.write(&format!("case/{name}"), text);
        }
        copy
    }

    fn rules(&self) -> BTreeSet<String> {
        self.analyze().diagnoses.into_iter().map(|diagnosis| diagnosis.rule).collect()
    }

    fn read(&self, node: &str, file: &str) -> String {
        fs::read_to_string(self.path(node, file)).expect("a file")
    }
}

fn planted_parameters(owner: &str) -> CertificateParams {
    let names = [&format!("{owner}.acmedns.test"), "*.acmewild.test", "acmeshort", "198.51.100.1", "2001:db8::1"];
    let mut parameters = CertificateParams::new(names.map(str::to_owned)).expect("valid names");
    parameters.subject_alt_names.extend([
        SanType::Rfc822Name("acmemail@acmepost.test".try_into().expect("ASCII")),
        SanType::URI("spiffe://acmeuri/db".try_into().expect("ASCII")),
    ]);
    for (attribute, value) in [
        (DnType::CountryName, "acmeland"),
        (DnType::StateOrProvinceName, "Acmestate"),
        (DnType::LocalityName, "Acmetown (Acmedistrict)"),
        (DnType::OrganizationName, "Acmefirm, Acmepartner + Acmesöhne"),
        (DnType::OrganizationalUnitName, "Acmeunit/Acmeteam's \"Acmelab\""),
        (DnType::CustomDnType(vec![1, 3, 6, 1, 4, 1, 59999, 1]), "acmecustom"),
        (DnType::CommonName, &format!("acme{owner}")),
    ] {
        parameters.distinguished_name.push(attribute, value);
    }
    parameters.serial_number = Some(0x5eb1_a15e_b1a1_u64.into());
    parameters
}

/// Returns a cluster in which db1 has the wrong key and an expired certificate, db2 blocks the SST port for most peers,
/// and the SST account has no privileges.
fn planted_cluster() -> Collection {
    let collection = Collection::of("firewall-beside-an-untrusted-certificate");
    let [ca_key, key] = [(); 2].map(|()| KeyPair::generate().expect("a key"));
    let mut ca = planted_parameters("ca");
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca_file = ca.self_signed(&ca_key).expect("signed").pem();
    for node in ["db1", "db2", "db3", "db4", "db5"] {
        let mut parameters = planted_parameters(node);
        if node == "db1" {
            parameters.not_after = rcgen::date_time_ymd(2020, 1, 1);
        }
        let certificate = parameters.signed_by(&key, &Issuer::from_params(&ca, &ca_key)).expect("signed").pem();
        let own_key = if node == "db1" { &ca_key } else { &key }.serialize_pem();
        for (name, text) in [("ca.pem", &ca_file), ("db.acmefile.pem", &certificate), ("acmekey.pem", &own_key)] {
            collection.0.write(&format!("case/{node}.node/etc/acmepki/{name}"), text);
        }
        collection.edit(node, super::GALERA_OPTIONS, |text| {
            let text = text.replace("/mysql/tls/", "/acmepki/").replace("cert.pem", "db.acmefile.pem");
            text.replace("key.pem", "acmekey.pem").replace("= sst:", "= acmesst:")
        });
        let arbitrator = ArbitratorTls {
            file: "/etc/default/acmegarb".to_owned(),
            options: "socket.ssl_key=/acmearbiter/key.pem;gmcast.listen_addr=ssl://acmelisten:4567".to_owned(),
            running_options: None,
            presented: planted_parameters("garb").self_signed(&key).expect("signed").pem(),
        };
        let facts = TlsFacts { files: Vec::new(), presented: certificate, arbitrator: Some(arbitrator) };
        collection.edit(node, "/tls.json", |_| facts.to_json());
        if collection.path(node, "/catalog.tsv").exists() {
            let rows = "account\tacmesst\tlocalhost\tprivileges\t1\naccount\tacmesst\tacmehost\tprivileges\t0\n\
                        grant\tacmeother\t%\tof role acmerole\tN\npassword\tacmesst\tlocalhost\t\tacmehash\n";
            collection.edit(node, "/catalog.tsv", |text| text + rows);
        }
    }
    collection.edit("db2", "/host-facts.tsv", |text| {
        let kept = text.split_inclusive('\n').filter(|line| !line.starts_with("nft\t"));
        String::from_iter(kept).replace("eth0", "acmenic") + &with_counts(PLANTED_FACTS)
    });
    // Only the wildcard in its certificate covers this name.
    collection.add_option("db4", "wsrep_sst_receive_address = four.acmewild.test");
    collection
}

/// Puts the line with the count before the `lines` of each fact.
fn with_counts(lines: &str) -> String {
    let rows = Vec::from_iter(lines.lines().map(|line| Vec::from_iter(line.split('\t').map(str::to_owned))));
    let facts = rows.chunk_by(|row, next| row[0] == next[0]);
    facts.map(|rows| format_fact(&rows[0][0], &Vec::from_iter(rows.iter().map(|row| row[1..].to_vec())))).collect()
}

#[track_caller]
fn assert_nothing_planted(name: &str, text: &str) {
    let text = format!("{name}\n{text}").to_lowercase();
    if let Some(at) = PLANTED.iter().find_map(|value| text.find(value)) {
        panic!(
            "{name}: {}",
            &text[text.floor_char_boundary(at.saturating_sub(200))..text.floor_char_boundary(at + 100)]
        );
    }
}

#[test]
fn planted_names_are_not_in_a_bundle_that_has_the_same_findings() {
    let original = planted_cluster();
    let bundle = original.bundle();
    let certificate = original.path("db1", "/etc/acmepki/db.acmefile.pem");
    let fingerprint = galera_rca_input::checksum(&certificate).expect("a checksum").sha256;
    for (name, text) in unpack(&original.0.path("t.tar")) {
        assert_nothing_planted(&name, &text);
        assert!(!text.contains(&fingerprint), "{name}");
    }
    let [findings, of_bundle] = [&original, &bundle].map(|collection| {
        // Only the catalogs have the running value of `system_time_zone`.
        let diagnoses = collection.analyze().diagnoses.into_iter().filter(|own| own.rule != "other-settings-differ");
        BTreeSet::from_iter(diagnoses.map(|own| format!("{} {:?}", own.rule, own.node).replace("node-", "db")))
    });
    assert_eq!(findings, of_bundle);
    let expected = ["certificate-expired", "certificate-key-mismatch", "firewall-blocks", "sst-account-lacks"];
    assert_phrases(&format!("{findings:?}"), &expected, &[]);
    let account: Value = serde_json::from_str(&bundle.read("node-4", "/sst-account.json")).expect("JSON");
    assert_eq!((&account["exists"], &account["privileges"]), (&json!(true), &json!(["SELECT"])));
}

#[test]
fn planted_names_are_not_in_a_report_or_a_result_of_mcp() {
    let Collection(sandbox) = planted_cluster();
    let report = sandbox.run(&["report", "-o", "-", "case"]).text();
    assert!(report.contains("O=subject-"), "{report}");
    assert_nothing_planted("report", &report);
    let paths = json!({ "paths": ["case"] });
    let search = json!({ "paths": ["case"], "pattern": PLANTED.map(regex::escape).join("|") + "|has_role" });
    for (tool, arguments) in [("analyze", &paths), ("check", &paths), ("runbook", &paths), ("search", &search)] {
        let result = call_tool(&sandbox, tool, arguments);
        assert!(result.contains("node-") && !result.contains("\"isError\":true"), "{tool}: {result}");
        assert_nothing_planted(tool, &result);
    }
}

#[test]
fn pseudonyms_keep_the_family_the_scope_and_the_networks() {
    let addresses = "10.1.2.3 10.1.9.3 10.2.0.1 127.0.1.1 169.254.0.7 fd00::3 FD00:0::3 fdab::cafe fe80::3";
    let networks = "10.1.0.0/16 10.1.2.0/25 10.2.0.1 0.0.0.0/0 127.0.0.0/8 fd00::/64 fe80::/10";
    let lines = format!("resolution\tdb1\t{addresses}\ninterface-network\teth0\t10.1.9.3/20\nnft\t{networks}");
    let (text, mut redactor) = (HEADER.to_owned() + &with_counts(&lines), Redactor::new(false));
    redactor.learn_from_host_facts(&text);
    assert_eq!(
        redactor.redact(&format!("{addresses} ::ffff:10.1.2.3 0.0.0.0 ::")),
        "ip-1 ip-2 ip-3 loopback-4 linklocal-5 ip6-6 ip6-6 ip6-7 linklocal6-8 ::ffff:ip-1 0.0.0.0 ::"
    );
    let redacted = redactor.redact_host_facts(&text);
    let is_in = |facts: &str, address: &str, network: &str| {
        HostFacts::parse("", facts).is_in_network(Address::parse(address)?, Network::parse(network)?)
    };
    for address in addresses.split(' ') {
        for network in networks.split(' ').chain(["10.1.9.3/20"]) {
            let answer = is_in(&redacted, &redactor.redact(address), &redactor.redact(network));
            assert!(answer.is_some() && answer == is_in(&text, address, network), "{address} {network}: {redacted}");
        }
    }
    for length in 0..redacted.len() {
        assert_eq!(is_in(&redacted[..length], "ip-1", "0.0.0.0/0"), None);
    }
}

#[test]
fn description_that_lacks_any_field_or_its_end_is_not_read() {
    let files = valid_tls_files();
    let file = format!("{}{}{}", files["db1.pem"], files["ca.pem"], files["db1.key"]).into_bytes();
    let text = Describer::new(&[&file]).describe(&file).expect("a description").to_text();
    assert!(FileDescription::parse(text.as_bytes()).is_some());
    for length in 0..text.trim_end().len() {
        assert!(FileDescription::parse(&text.as_bytes()[..length]).is_none(), "{length}");
    }
    // Descriptions of 0.8.0 lack one field, whose default asks for a repair.
    let is_required = |end_of_name: &usize| !text[..*end_of_name].ends_with("identifies_issuer");
    for end_of_name in text.match_indices("\":").map(|(at, _)| at).filter(is_required) {
        let renamed = format!("{}x{}", &text[..end_of_name], &text[end_of_name..]);
        assert!(FileDescription::parse(renamed.as_bytes()).is_none(), "{renamed}");
    }
    let mut json: Value = serde_json::from_str(&text[description::HEADER.len()..]).expect("JSON");
    json["certificates"]["found"].as_array_mut().expect("a list").pop();
    assert!(FileDescription::parse(format!("{}{json}", description::HEADER).as_bytes()).is_none());
}

#[test]
fn damaged_or_foreign_description_makes_the_tls_checks_unknown() {
    let (bundle, file) = (Collection::of("reload-on-the-wrong-node").bundle(), "/etc/mysql/ssl/ca.pem");
    let intact = bundle.read("node-2", file);
    let numbering = intact.lines().find(|line| line.contains("numbering")).expect("the numbering");
    let foreign = intact.replace(numbering, &format!("\"numbering\": {},", u32::MAX));
    for (text, message) in [(&intact[..intact.len() / 2], "is damaged"), (&foreign, "not redacted together")] {
        bundle.edit("node-2", file, |_| text.to_owned());
        let document = bundle.analyze();
        assert!(document.missing_evidence.iter().any(|missing| missing.why.contains(message)), "{message}");
        assert!(document.diagnoses.iter().all(|own| own.rule != "certificate-file-damaged"));
        assert_eq!(document.tls.expect("a refusal of node-1").channels[0].rows[1], [Acceptance::Unknown; 3]);
    }
}

#[test]
fn damaged_account_is_reported_and_not_judged() {
    let bundle = Collection::of("two-joiners-refuse-their-donor").bundle();
    let judges_account = || bundle.rules().iter().any(|rule| rule.starts_with("sst-account-"));
    assert!(judges_account());
    bundle.edit("node-1", "/sst-account.json", |text| text.replace("privileges", "other"));
    assert!(!judges_account());
    assert_phrases(&bundle.0.run(&["case"]).stderr, &["sst-account.json", "damaged or incomplete"], &[]);
}

#[test]
fn bundle_of_version_0_6_is_read_and_its_firewall_is_unknown() {
    let bundle = Collection::unpack(&repo_root().join("tests/bundles/0.6.0.tar.xz"));
    let document = bundle.analyze();
    assert!(document.missing_evidence.iter().any(|missing| missing.why.contains("firewall was not checked")));
    let first = document.diagnoses.first().expect("a diagnosis from the logs");
    assert!(!first.rule.starts_with("firewall-") && !first.is_corrected, "{}", first.rule);
}

#[test]
fn own_words_next_to_a_value_are_not_redacted() {
    for (name, words) in
        [("binlog-filter-loses-a-vote", "not set"), ("expired-after-the-last-log-line", " expired at 2")]
    {
        let Collection(sandbox) = Collection::of(name);
        let [plain, redacted] = ["--redact=off", "--redact-map=map"]
            .map(|option| sandbox.run(&["report", option, "-o", "-", "case"]).text());
        assert!(plain.contains(words) && plain.matches(words).count() == redacted.matches(words).count(), "{redacted}");
        let map = fs::read_to_string(sandbox.path("map")).expect("the map");
        assert!(!map.contains("\tnot\n") && !map.contains(words), "{map}");
    }
}

#[test]
fn own_word_is_kept_although_a_table_has_that_name() {
    let mut redactor = Redactor::new(false);
    redactor.learn_from_text("`shop`.`rejoined`, `shop`.`overwrote`");
    let sentences = json!(["db1 rejoined by SST from db2", "An SST overwrote db1.", "db1 lacks the table overwrote"]);
    let expected = json!([sentences[0], sentences[1], "db1 lacks the table table-2"]);
    assert_eq!(redactor.redact_value(sentences), expected);
}
