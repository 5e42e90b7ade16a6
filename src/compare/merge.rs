//! `galera-rca compare --merge-from`: connects to both sides, writes the SQL file, and prints the counts.

use std::io::{BufWriter, Write};
use std::path::Path;

use anyhow::{Result, anyhow, ensure};
use galera_rca_host::probe::live::ServerAddress;
use galera_rca_merge::{Merge, Summary};
use galera_rca_node::catalog::Catalog;
use galera_rca_text::printable::sanitize;

use super::CompareArgs;
use crate::options::OutputFormat;
use crate::output::{FileVisibility, OutputFile, spool_beside};
use crate::polling;
use crate::progress::{Progress, Unit};
use crate::terminal::{self, EXIT_OK};

/// Writes the rows of `side` that the cluster lacks to `path`, and returns the exit status.
pub(super) fn run(options: &CompareArgs, side: &str, path: &Path) -> Result<u8> {
    ensure!(
        options.output.format.selected() == OutputFormat::Text,
        "--merge-from prints only text, and writes SQL to --output"
    );
    ensure!(
        !options.redaction.is_requested(),
        "--merge-from cannot redact, because the file must have the real values"
    );

    let summary = write_file(options, side, path).map_err(|error| anyhow!("{error:#}. No file was written."))?;
    let mut out = terminal::stdout();
    for line in summary.differences.iter().chain(&summary.exclusions).chain(&summary.damage) {
        writeln!(out, "{line}")?;
    }
    writeln!(out, "Accounts, views and stored programs are not merged.")?;
    if path.is_file() {
        writeln!(out, "Wrote {}. Review it before you run it.", sanitize(&path.to_string_lossy()))?;
    }
    Ok(EXIT_OK)
}

fn write_file(options: &CompareArgs, side: &str, path: &Path) -> Result<Summary> {
    let (mut addresses, losing) = find_servers(options, side)?;
    addresses.push(losing.clone());

    let mut file = BufWriter::new(OutputFile::new(path, FileVisibility::Owner)?);
    let spools = [spool_beside(path)?, spool_beside(path)?];

    let is_interrupted = terminal::catch_first_interrupt()?;
    let progress = Progress::counting(Unit::Rows, "comparing");
    let on_progress = |rows, total| progress.update(rows, || Some(total));
    let mut reader = options.connect(addresses, &is_interrupted, &on_progress)?;
    let catalogs = Vec::from_iter(reader.read_catalogs().iter().map(|read| Catalog::parse(&read.name, &read.text)));

    let is_mariadb = catalogs.last().is_some_and(|catalog| catalog.value("version").contains("MariaDB"));
    let dump_command =
        |arguments: &[&str]| losing.typed_command(if is_mariadb { "mariadb-dump" } else { "mysqldump" }, arguments);
    let summary = Merge::new(&catalogs)?.write(&options.rows, &mut reader, spools, &dump_command, &mut file)?;
    file.into_inner().map_err(|error| error.into_error())?.finish()?;
    Ok(summary)
}

/// Returns the servers that may stand for the cluster, and the losing side.
fn find_servers(options: &CompareArgs, side: &str) -> Result<(Vec<ServerAddress>, ServerAddress)> {
    let (name, socket) = polling::split_socket(side);
    if let Some(servers) = options.platform.servers_beside(&options.inputs, options.ssh.config(), name, socket)? {
        return Ok(servers);
    }

    let invalid = |argument: &str| anyhow!("'{argument}' is neither a host nor the socket of a running server");
    let losing = match polling::server_address(Path::new(side)) {
        Some(local @ ServerAddress::Socket(_)) => local,
        _ if side.starts_with(['/', '.']) => return Err(invalid(side)),
        _ if socket.is_some() || options.ssh.is_used() => options.ssh.address(side)?,
        address => address.ok_or_else(|| invalid(side))?,
    };

    let mut cluster = options.ssh.addresses()?;
    for input in &options.inputs {
        cluster.push(polling::server_address(input).ok_or_else(|| invalid(&input.to_string_lossy()))?);
    }
    if cluster.is_empty() {
        cluster.push(options.client.local_server());
    }
    Ok((cluster, losing))
}
