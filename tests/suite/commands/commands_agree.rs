//! Tests that `check`, a bundle and the list of incidents give the answer of the first screen. `suite::diagnoses::incident_table`
//! compares the commands that need no run of their own, on every labeled incident.

use serde_json::{Value, json};

use crate::support::incidents::incident;
use crate::support::{Sandbox, repo_root};

fn run_json(command: &str, name: &str) -> Value {
    Sandbox::new().run_at_root(&[command, "--format=json", &incident(name)]).json()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

#[test]
fn check_reports_a_failure_of_the_cluster_as_the_first_screen_does() {
    for name in [
        "no-inodes-then-a-vote",
        "firewalld-closes-the-client-port",
        "option-file-pushed-to-all-members",
        "log-volume-of-the-donors-is-full",
    ] {
        let (analyzed, checked) = (run_json("analyze", name), run_json("check", name));
        for field in ["verdict", "headline", "now", "causes", "leads", "fix"] {
            assert_eq!(checked[field], analyzed[field], "{field} of {name}");
        }
    }
}

#[test]
fn a_forecast_cites_no_fault_that_is_not_a_cause() {
    let checked = run_json("check", "no-inodes-then-a-vote");
    let joiner = list(&checked["startup"]).iter().find(|forecast| forecast["node"] == "db2").expect("a forecast");

    assert_eq!(joiner["outcome"], "joins", "{joiner}");
}

#[test]
fn a_bundle_has_the_causes_and_the_steps_of_its_original() {
    let (sandbox, name) = (Sandbox::new(), "no-inodes-then-a-vote");
    let evidence = repo_root().join(incident(name)).display().to_string();
    assert_eq!(sandbox.run(&["report", "--bundle=ticket.zip", &evidence]).code, 0);

    let outline = |document: Value| {
        let causes = list(&document["causes"]).iter().map(|cause| cause["diagnosis"].as_u64().expect("a rank"));
        let rules = causes.map(|rank| document["diagnoses"][usize::try_from(rank).expect("small") - 1]["rule"].clone());
        let actions = list(&document["fix"]["items"]).iter().map(|item| item["action"].clone());
        Vec::from_iter(rules.chain(actions))
    };
    assert_eq!(outline(sandbox.run(&["--json", "ticket.zip"]).json()), outline(run_json("analyze", name)));
}

#[test]
fn a_first_start_is_no_incident_and_a_failure_in_the_files_is_one() {
    let name = "firewalld-closes-the-client-port";
    let listed = run_json("incidents", name);
    let [only] = list(&listed["incidents"]) else { panic!("{listed}") };
    assert_eq!((&only["is_open"], &only["rule"]), (&json!(true), &json!("firewall-blocks-transfer")));

    let selected = Sandbox::new().run_at_root(&["--json", "--incident=1", &incident(name)]);
    assert_eq!((selected.code, &selected.json()["diagnoses"][0]["rule"]), (1, &only["rule"]), "{}", selected.stderr);
}

#[test]
fn an_unused_arbitrator_service_causes_no_incident() {
    let listed = run_json("incidents", "unused-arbitrator-service");

    assert!(list(&listed["incidents"]).iter().all(|incident| incident["kind"] == "planned"), "{listed}");
}
