//! `galera-rca stall`: diagnoses blocked commits, which leave no trace in the logs, from running nodes or from saved
//! status snapshots.

mod options;
mod watch;

use std::io::{self, IsTerminal};

use anyhow::{Result, bail};
use galera_rca_diagnosis::check::node_files::StatusInput;
use galera_rca_host::probe::live::LivePoller;
use galera_rca_input::is_stream;
use galera_rca_model::event_log;
pub(crate) use options::StallArgs;
use options::stall_exit_status;

use super::containers::ContainerServer;
use super::logs::{AnalysisArgs, InputArgs};
use super::polling;
use super::terminal;

/// Polls the named servers, reads the named files, prints the report and returns the exit status. Without inputs, the
/// local server is polled.
pub(crate) fn run(options: &StallArgs) -> Result<u8> {
    // Report a mistyped rule before polling, which takes several seconds.
    options.ignore.validate(&options.rules)?;
    let mut servers = options.platform.servers(&options.inputs, None)?;
    if servers.is_none() && options.inputs.is_empty() && options.nodes.is_empty() && !options.polling.has_own_login() {
        servers = ContainerServer::of_kolla_host().map(|server| vec![server]);
    }
    let containers = Vec::from_iter(servers.iter().flatten().map(|server| server.container.clone()));
    let (addresses, inputs) = match servers {
        Some(servers) => (servers.into_iter().map(|server| server.address).collect(), Vec::new()),
        None => (
            Vec::from_iter(options.inputs.iter().filter_map(|input| polling::server_address(input))),
            options.inputs.iter().filter(|input| polling::server_address(input).is_none()).cloned().collect(),
        ),
    };
    let files = InputArgs { inputs, nodes: options.nodes.clone(), ..InputArgs::default() };
    let poller =
        (files.is_empty() || !addresses.is_empty()).then(|| options.polling.poller(addresses, options.timeout));
    let snapshots = match poller {
        Some(poller) if options.watch && files.is_empty() => return watch::run(options, poller, containers),
        _ if options.watch => bail!("--watch cannot be used with files; pass only hosts or sockets"),
        Some(poller) => poll_twice(options, poller)?,
        None if options.save.is_some() => bail!("--save requires a running server, but only files were passed"),
        None => Vec::new(),
    };
    let analysis_args =
        AnalysisArgs { rules: options.rules.clone(), ignore: options.ignore.clone(), ..files.into_analysis_args() };
    let analysis = analysis_args.analyze_with(event_log::DIAGNOSIS_LIMITS, |mut logs, session| {
        session.node_files.statuses = snapshots;
        session.node_files.queried_containers = containers;
        session.node_files.options.interval = options.polling.interval.map(|interval| interval.as_secs_f64());
        session.node_files.options.needs_snapshots = true;
        if logs.has_stream() {
            // The pipes are read first, and may take their year from the files.
            let paths = logs.inputs.iter().chain(logs.nodes.iter().map(|(_, path)| path));
            paths
                .filter_map(|path| galera_rca_session::last_date_in_file(path))
                .for_each(|date| session.observe_date(date));
        }
        logs.feed_matching(session, is_stream);
        Ok(logs)
    })?;
    options.output.print(&analysis.document, options.detail)?;
    Ok(options.output.exit_status(&analysis.document, stall_exit_status(options, &analysis.document)))
}

/// Polls the servers twice, one interval apart, and returns the snapshots. The second poll is skipped if no server
/// responded to the first.
fn poll_twice(options: &StallArgs, mut poller: LivePoller) -> Result<Vec<StatusInput>> {
    let poll_error = |reason| polling::client_error(&reason, "install the mariadb client, or pass saved snapshots");
    let mut snapshots = poller.poll().map_err(poll_error)?;
    if poller.has_responding_server() {
        let interval = options.polling.poll_interval();
        if io::stderr().is_terminal() {
            let names: Vec<&str> = snapshots.iter().map(|snapshot| snapshot.input.as_str()).collect();
            terminal::print_message(&format!(
                "queried {}; taking a second sample in {} s",
                names.join(", "),
                interval.as_secs()
            ));
        }
        std::thread::sleep(interval);
        snapshots = poller.poll().map_err(poll_error)?;
    }
    // A full disk may be the cause of the stall, so a failure to save must not prevent the diagnosis.
    if let Some(Err(error)) = options.save.as_ref().map(|directory| polling::save_snapshots(directory, &mut snapshots))
    {
        terminal::print_message(&format!("{error:#}"));
    }
    Ok(snapshots)
}
