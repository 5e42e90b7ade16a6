//! `galera-rca verify`: the diagnoses of analyze, held against this machine as it is now.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use anyhow::{Context, Result};
use chrono::{DateTime, Local, Utc};

use super::arguments::Verify;
use super::{EXIT_QUIET, EXIT_TROUBLE, analyze, redact, terminal};
use crate::document::moment::Moment;
use crate::engine::cluster::log::Log;
use crate::engine::cluster::track;
use crate::machine::probe::examine::{commands, examine};
use crate::machine::probe::peer::peers;
use crate::machine::probe::question::World;
use crate::machine::probe::site::{Said, sites};
use crate::machine::verify::judge::judge;
use crate::machine::verify::plan::{Check, How, Nodes, plan};
use crate::report::verify as report;
use crate::rules::schema::Severity;

/// Runs the command and gives the exit status.
pub fn run(options: &Verify) -> Result<u8> {
    // The plan shows each command as it will run, with its names.
    redact::refuse(&options.analyze.redaction, "verify")?;
    let Some(mut analysis) = analyze::analysis(&options.analyze, track::FOR_DIAGNOSIS)? else {
        return analyze::usage();
    };
    let least = Severity::from(options.analyze.min_severity);
    let said = Said { here: options.on.clone(), files: options.config.clone() };
    let world = World {
        sites: sites(&analysis.logs, &said),
        now: Utc::now(),
        limit: Duration::from_secs(u64::from(options.limit)),
    };
    let checks = plan(&analysis.document, &nodes(&analysis.logs, &world), least);
    let whole = |check: Check| {
        let verify = &analysis.document.diagnoses[check.diagnosis].verify[check.verify];
        let commands = commands(&world, verify, &check.how);
        (check, commands)
    };
    let checks: Vec<_> = checks.into_iter().map(whole).collect();
    let mut shown = Vec::new();
    report::write_plan(&mut shown, &analysis.document, &checks, terminal::options(&options.analyze.terminal))?;
    if options.dry_run {
        io::stdout().lock().write_all(&shown)?;
        return Ok(if analysis.status == EXIT_TROUBLE { EXIT_TROUBLE } else { EXIT_QUIET });
    }
    let something = checks.iter().any(|(check, _)| !matches!(check.how, How::Not(_)));
    if something && !options.yes && !may_ask() {
        io::stdout().lock().write_all(&shown)?;
        terminal::complain(
            "nothing was looked at: there is no terminal to ask on; say --yes if all of this may be done",
        );
        return Ok(EXIT_TROUBLE);
    }
    io::stderr().lock().write_all(&shown)?;
    if something && !options.yes && !agreed()? {
        terminal::complain("nothing was looked at");
        return Ok(EXIT_TROUBLE);
    }
    for (Check { diagnosis, verify, how }, commands) in &checks {
        let diagnosis = &mut analysis.document.diagnoses[*diagnosis];
        let seen = diagnosis.last_seen.and_then(instant);
        let one = &mut diagnosis.verify[*verify];
        one.answer = Some(examine(&world, seen, one, how, commands));
    }
    judge(&mut analysis.document);
    let status = analyze::exit_status(&options.analyze, &analysis.document);
    analysis.document.hide_below(least);
    analyze::show(&options.analyze, &analysis)?;
    Ok(status)
}

/// All nodes that the logs know, by whether they are this machine.
fn nodes(logs: &[Log], world: &World) -> Nodes {
    let here: BTreeSet<String> = world.sites.iter().map(|site| site.name.clone()).collect();
    let all = logs.iter().flat_map(|log| log.identity.members().into_iter().chain([log.name()]));
    let mut elsewhere: BTreeSet<String> = all.filter(|name| !here.contains(*name)).map(str::to_owned).collect();
    let listed = logs.iter().filter_map(|log| log.facts.get("cluster_address")).map(|list| peers(list).len()).max();
    if listed.is_some_and(|listed| listed > here.len() + elsewhere.len()) {
        elsewhere.insert("a node without a log".to_owned());
    }
    Nodes { here, elsewhere }
}

/// A time as the document has it; without a zone it is that of this machine, whose log it is.
fn instant(moment: Moment) -> Option<DateTime<Utc>> {
    match moment.offset() {
        Some(_) => Some(moment.instant().and_utc()),
        None => Some(moment.instant().and_local_timezone(Local).latest()?.to_utc()),
    }
}

fn may_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

fn agreed() -> Result<bool> {
    write!(io::stderr().lock(), "\nLook at all of this? [y/N] ")?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).context("cannot read the answer")?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}
