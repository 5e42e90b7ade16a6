//! Reads `actions.toml`, which describes its keys, and draws clusters from it.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use serde::Deserialize;

use crate::live::recovery::lab::{Lab, Site};
use crate::support::repo_root;
use crate::support::seeded::SeededChoices;

/// The value of the setting `beginning` for a cluster that is installed during its episode.
pub(super) const INSTALLATION: &str = "installation";

/// The site and the settings of one cluster. Each is a variable in the shell functions.
pub(super) type ClusterSettings = BTreeMap<String, String>;

/// The clusters and the primitive actions from which episodes are composed.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Catalog {
    /// For each kind of cluster, the possible values of each setting.
    cluster: Vec<BTreeMap<String, Vec<String>>>,
    pub(super) fault: Vec<Primitive>,
    pub(super) reaction: Vec<Primitive>,
    pub(super) consequence: Vec<Primitive>,
    pub(super) damage: Vec<Primitive>,
    pub(super) mistake: Vec<Mistake>,
    /// Whether every installation has all of `mistake`.
    #[serde(skip)]
    pub(super) are_mistakes_forced: bool,
}

/// One thing that can be wrong in a first installation.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Mistake {
    pub(super) name: String,
    pub(super) hosts: Option<Vec<String>>,
    #[serde(default)]
    pub(super) changes: Vec<String>,
    #[serde(default)]
    pub(super) requires: String,
    pub(super) run: String,
    pub(super) in_force: String,
    pub(super) when_asked: String,
    #[serde(default)]
    pub(super) repair: String,
}

/// One thing that can happen to a cluster or its evidence.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Primitive {
    pub(super) name: String,
    pub(super) requires: String,
    pub(super) run: String,
    pub(super) in_force: Option<String>,
    pub(super) kind: Option<String>,
    pub(super) rules: String,
    pub(super) blames: Blame,
    pub(super) shown_by: String,
    pub(super) acts_on: Option<String>,
    pub(super) departure: Vec<String>,
    pub(super) start: Vec<String>,
    pub(super) subject: String,
    pub(super) undone: String,
    pub(super) returns: String,
    pub(super) when_asked: Option<String>,
    pub(super) repair: String,
    pub(super) interrupts_plan: bool,
    pub(super) edit: String,
    pub(super) hides_node: bool,
}

/// The nodes that a diagnosis may blame for a fault, and on which a plan may ask for its repair.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Blame {
    #[default]
    Node,
    Both,
    Any,
}

fn directory() -> PathBuf {
    repo_root().join("tests/live/recovery/random")
}

impl Catalog {
    pub(super) fn read() -> Self {
        let text = fs::read_to_string(directory().join("actions.toml")).expect("the actions");
        toml::from_str(&text).expect("valid actions")
    }

    /// Leaves only the fault called `name`, without reactions or damage to the evidence.
    pub(super) fn restrict_to(&mut self, name: &str) {
        self.fault.retain(|fault| fault.name == name);
        assert!(!self.fault.is_empty(), "actions.toml has no fault `{name}`");
        (self.reaction, self.damage) = Default::default();
        self.cluster.retain(|kind| kind["beginning"] != [INSTALLATION]);
    }

    /// Makes every episode an installation with exactly the mistakes in `names`, such as `multicast old-address:db2,db3`.
    pub(super) fn force_mistakes(&mut self, names: &str) {
        let known = std::mem::take(&mut self.mistake);
        for word in names.split_whitespace() {
            let (name, hosts) = word.split_once(':').unwrap_or((word, ""));
            let found = known.iter().find(|mistake| mistake.name == name);
            let mut mistake = found.unwrap_or_else(|| panic!("actions.toml has no mistake `{name}`")).clone();
            if !hosts.is_empty() {
                mistake.hosts = Some(hosts.split(',').map(str::to_owned).collect());
            }
            self.mistake.push(mistake);
        }
        self.are_mistakes_forced = true;
        self.cluster.retain(|kind| kind["beginning"] == [INSTALLATION]);
    }

    /// Draws a cluster. `fixed` lists allowed values, such as `site=bookworm,trixie size=3`.
    pub(super) fn draw_cluster(&self, fixed: &str, choices: &mut SeededChoices) -> ClusterSettings {
        let mut kinds = self.cluster.clone();
        for setting in fixed.split_whitespace() {
            let (name, allowed) = setting.split_once('=').expect("a setting of the form NAME=VALUE");
            for values in kinds.iter_mut().map(|kind| kind.entry(name.to_owned()).or_default()) {
                values.retain(|value| allowed.split(',').any(|allowed| allowed == value));
            }
        }
        kinds.retain(|kind| kind.values().all(|values| !values.is_empty()));
        assert!(!kinds.is_empty(), "actions.toml has no cluster with `{fixed}`");
        let kind = choices.pick(&kinds);
        kind.iter().map(|(name, values)| (name.clone(), choices.pick(values).clone())).collect()
    }
}

/// Starts a cluster with `settings`, whose workstation has `program` as galera-rca.
pub(super) fn create_lab(settings: &ClusterSettings, program: &str) -> Result<Lab, String> {
    let (site, library) = match settings["site"].as_str() {
        "bookworm" => (Site::Hosts("bookworm"), "hosts.sh"),
        "trixie" => (Site::Hosts("trixie"), "hosts.sh"),
        "pacemaker-bookworm" => (Site::Pacemaker("bookworm"), "pacemaker.sh"),
        "pacemaker-trixie" => (Site::Pacemaker("trixie"), "pacemaker.sh"),
        "compose" => (Site::Containers("compose"), "compose.sh"),
        "kubernetes" => (Site::Containers("kubernetes"), "kubernetes.sh"),
        other => panic!("actions.toml names the unknown site {other}"),
    };
    let mut prelude: Vec<String> = settings.iter().map(|(name, value)| format!("{name}={value}")).collect();
    let installation = (settings["beginning"] == INSTALLATION).then_some("installation.sh");
    for file in [library, "common.sh"].into_iter().chain(installation) {
        prelude.push(format!("source '{}'", directory().join(file).display()));
    }
    Lab::customized(site, program, prelude.join("; "))
}
