//! Collects the certificates of a server and of `garbd`, and the times and modes of their TLS files. Only certificates are
//! read from a file, so no private key leaves the host.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use galera_rca_node::configuration::ProviderOptionSet;
use galera_rca_node::status::parse_snapshots;
use galera_rca_node::tls_facts::{ArbitratorTls, FileStatus, TLS_FACTS_FILE, TlsFacts};
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::tls::settings::tls_settings;

use super::bundle::NodeBundle;
use super::connection::{RemoteCommand, Sudo};
use super::node::NodeCollector;

/// Prints the options of `garbd` in the files that its Debian and RPM packages read.
pub(super) const SHOW_ARBITRATOR_OPTIONS: [&str; 6] =
    ["grep", "-H", "-E", "^ *(export +)?GALERA_OPTIONS=", "/etc/default/garb", "/etc/sysconfig/garb"];
pub(super) const SHOW_ARBITRATOR_PROCESS: [&str; 4] = ["pgrep", "-a", "-x", "garbd"];

/// Matches one certificate. One that lacks its last line ends before the next block, whatever that contains.
const CERTIFICATE_PATTERN: &str = "[-]{5}BEGIN [A-Z0-9 ]*CERTIFICATE[-]{5}[^-]*([-]{5}END [A-Z0-9 ]*[-]{5})?";
const STATUS_FORMAT: &str = "%a:%u:%Y:%Z:%n";
const ARBITRATOR_OPTIONS: [&str; 7] = [
    "socket.ssl",
    "socket.ssl_cert",
    "socket.ssl_key",
    "socket.ssl_ca",
    "socket.dynamic",
    "gmcast.listen_addr",
    "base_port",
];

impl NodeCollector<'_> {
    /// Collects all of this in one batch; see [`TlsRequests::new`] for `arbitrator`. `status` has the variables of the running
    /// server, whose CA file may no longer be the configured one.
    pub(super) fn collect_tls(&mut self, arbitrator: &[String; 2], status: &str) -> io::Result<()> {
        let mut requests =
            TlsRequests::new(&self.files.node, &self.files.datadir, arbitrator.each_ref().map(String::as_str));
        for snapshot in parse_snapshots(status) {
            let running = ProviderOptionSet::parse(snapshot.text("wsrep_provider_options").unwrap_or_default());
            let ca_file = running.get("socket.ssl_ca").filter(|path| path.starts_with('/'));
            requests.certificates.extend(ca_file.map(str::to_owned));
        }

        let commands =
            Vec::from_iter(requests.reads().iter().map(|argv| RemoteCommand::new(argv).with_sudo(Sudo::Optional)));
        let answers = self.connection.run_all(&commands)?;
        for answer in answers.iter().take(requests.certificates.len()) {
            if answer.has_failed() && !answer.is_absent() && !answer.message.is_empty() {
                self.bundle.gaps.push(answer.message.clone());
            }
        }
        let reads = Vec::from_iter(answers.into_iter().map(|answer| answer.text));
        requests.save(&reads, &mut self.bundle)
    }
}

/// The commands that one host needs. None depends on the result of another.
struct TlsRequests<'a> {
    datadir: &'a Path,
    /// The configured paths of the certificate files and CA files.
    certificates: BTreeSet<String>,
    /// The paths of the files that are not read: the keys, and the certificate for SQL clients.
    keys: BTreeSet<String>,
    arbitrator: Option<ArbitratorTls>,
}

impl<'a> TlsRequests<'a> {
    /// `arbitrator` is the output of [`SHOW_ARBITRATOR_OPTIONS`] and [`SHOW_ARBITRATOR_PROCESS`]. Each may be empty.
    fn new(node: &NodeConfig, datadir: &'a Path, arbitrator: [&str; 2]) -> Self {
        let (mut certificates, mut keys) = (BTreeSet::new(), BTreeSet::new());
        for settings in tls_settings(node) {
            certificates.extend(settings.ca_file.into_iter().chain([settings.certificate]).map(|file| file.path));
            keys.extend(settings.key.map(|file| file.path));
        }
        keys.extend(
            ["ssl_cert", "ssl_key"].into_iter().filter_map(|option| node.server.value(option)).map(str::to_owned),
        );
        let arbitrator = parse_arbitrator(arbitrator);
        let options = ProviderOptionSet::parse(arbitrator.as_ref().map_or("", |own| &own.options));
        let path_of = |key| options.get(key).filter(|path| path.starts_with('/')).map(str::to_owned);
        certificates.extend(["socket.ssl_cert", "socket.ssl_ca"].into_iter().filter_map(path_of));
        keys.extend(path_of("socket.ssl_key"));

        Self { datadir, certificates, keys, arbitrator }
    }

    /// Returns the commands that examine files, and that may need `sudo`.
    fn reads(&self) -> Vec<Vec<String>> {
        let command = |words: &[&str], paths: &[&String]| {
            let paths = paths.iter().map(|path| self.datadir.join(path).to_string_lossy().into_owned());
            Vec::from_iter(words.iter().map(|word| (*word).to_owned()).chain(paths))
        };
        let grep = ["grep", "-a", "-z", "-o", "-E", "-e", CERTIFICATE_PATTERN];
        let mut commands = Vec::from_iter(self.certificates.iter().map(|path| command(&grep, &[path])));
        if !commands.is_empty() {
            let all = Vec::from_iter(self.certificates.union(&self.keys));
            commands.extend([
                command(&["stat", "-L", "-c", STATUS_FORMAT], &all),
                command(&["stat", "-c", STATUS_FORMAT], &all),
            ]);
        }
        commands
    }

    /// Stores the standard output of the commands of [`Self::reads`], whatever their exit status.
    fn save(&self, reads: &[String], bundle: &mut NodeBundle) -> io::Result<()> {
        let mut facts = TlsFacts { arbitrator: self.arbitrator.clone(), ..TlsFacts::default() };
        if let [contents @ .., targets, links] = reads {
            for (path, content) in self.certificates.iter().zip(contents) {
                if content.starts_with("-----BEGIN ") && !content.contains("PRIVATE KEY") {
                    bundle.append_text(self.datadir.join(path), &content.replace('\0', "\n"))?;
                }
            }
            for path in self.certificates.union(&self.keys) {
                let Some((target, link)) = self.status_of(path, targets).zip(self.status_of(path, links)) else {
                    continue;
                };
                facts.files.push(FileStatus { changed: target.changed.max(link.changed), ..target });
            }
        }
        if facts == TlsFacts::default() { Ok(()) } else { bundle.append_text(TLS_FACTS_FILE, &facts.to_json()) }
    }

    fn status_of(&self, path: &str, output: &str) -> Option<FileStatus> {
        output.lines().find_map(|line| {
            let [mode, owner, modified, changed, name] = Vec::from_iter(line.splitn(5, ':'))[..] else { return None };
            let (owner_id, modified, changed) = (owner.parse().ok()?, modified.parse().ok()?, changed.parse().ok()?);
            let status = FileStatus { path: path.to_owned(), mode: mode.to_owned(), owner_id, modified, changed };
            (Path::new(name) == self.datadir.join(path)).then_some(status)
        })
    }
}

/// Returns `None` if neither the file nor the command line shows the options of an arbitrator.
fn parse_arbitrator([configuration, processes]: [&str; 2]) -> Option<ArbitratorTls> {
    let tls_options = |text: &str| {
        let options = ProviderOptionSet::parse(text);
        Vec::from_iter(ARBITRATOR_OPTIONS.iter().filter_map(|key| Some(format!("{key}={}", options.get(key)?))))
            .join(";")
    };
    let command = processes.lines().next().filter(|_| processes.lines().count() == 1).unwrap_or_default();
    let argument = [" -o ", " --options ", " --options="].iter().find_map(|name| command.split_once(name));
    let running_options = argument.map(|(_, rest)| tls_options(rest.split(" -").next().unwrap_or_default()));
    let configured = configuration.lines().last().and_then(|line| {
        let (file, assignment) = line.split_once(':')?;
        // The file is a shell script, and only the shell could expand a variable.
        let value =
            shlex::Shlex::new(assignment.split_once('=')?.1).next().filter(|value| !value.contains(['$', '`']))?;
        Some((file.to_owned(), tls_options(&value)))
    });
    let (file, options) = configured.or(running_options.clone().map(|options| (String::new(), options)))?;
    Some(ArbitratorTls { file, options, running_options, presented: String::new() })
}

#[cfg(test)]
mod tests {
    use galera_rca_rules::command::check_read_only;

    use super::*;

    const CONFIGURATION: &str =
        "/etc/default/garb:GALERA_OPTIONS=\"socket.ssl=yes;socket.ssl_cert=/c.pem;socket.ssl_key=/k.pem\"";

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
    fn a_key_in_a_certificate_file_is_not_read() {
        let mut commands = TlsRequests::new(&NodeConfig::default(), Path::new("/data"), [CONFIGURATION, ""]).reads();
        assert!(commands.iter().all(|argv| check_read_only(&Vec::from_iter(argv.iter().map(String::as_str))).is_ok()));
        assert!(commands.iter().all(|argv| argv[0] == "stat" || !argv.contains(&"/k.pem".to_owned())));
        let block = |label, body| format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n");
        let (key, file) = (block("PRIVATE KEY", "secret"), tempfile::NamedTempFile::new().unwrap());
        std::fs::write(
            &file,
            format!("{key}{}-----BEGIN CERTIFICATE-----\ncut\n{key}", block("CERTIFICATE", "public")),
        )
        .unwrap();
        commands[0].pop();
        let output = std::process::Command::new("grep").args(&commands[0][1..]).arg(file.path()).output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(text.contains("public") && text.contains("cut") && !text.contains("secret"), "{text}");
    }
}
