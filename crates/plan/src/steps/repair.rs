//! Builds the step for a typed repair, with its command and its postcondition.
//!
//! Only hosts have commands. The files of a container come from a mount or a ConfigMap, whose source a person must edit.

use galera_rca_node::configuration::address::is_ipv6;
use galera_rca_readiness::repair::{Change, Direction, OptionEdit, PacketFilter, Repair, SameNameCa};
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::prose::format_name_list;

use super::Steps;
use crate::script::Script;
use crate::shell::{Shell, paths};
use crate::{Action, Command, NodeRole, Step, Subject};
use galera_rca_text::fill::CommandValues;

/// What to do if a file whose options are not in effect yet may move the data directory.
const DATADIR_BY_HAND: &str =
    "If the file sets datadir, make the change by hand, and make a new plan before any start.";

impl Steps<'_> {
    /// Returns a sentence, after a space, with the paths at which the option file of stopped containers can be edited.
    fn describe_files_on_host(self, repair: &Repair) -> Option<String> {
        let (Change::SetOption(OptionEdit { file, .. })
        | Change::ChooseValue { file, .. }
        | Change::RenameGroup { file, .. }
        | Change::AddGroupHeader { file }) = &repair.change
        else {
            return None;
        };
        let mut sources =
            Vec::from_iter(repair.nodes.iter().filter_map(|node| self.shell(node).host.bind_mount_source(file)));
        sources.dedup();
        (!sources.is_empty()).then(|| format!(" The file is mounted from {}.", format_name_list(&sources)))
    }

    pub(crate) fn repair(self, repair: &Repair, stage: RunbookStage) -> Step {
        let (mut repair, shell) = (repair.clone(), self.shell_of_first(&repair.nodes));
        if shell.host.platform.is_kolla() {
            repair.change.move_to_kolla_host();
        }
        let file = repair.change.option_file();
        let lasting_change = file.and_then(|file| shell.host.generated.describe_lasting_change(Some(file)));
        Step { lasting_change, ..self.repair_with(shell, &repair, stage) }
    }

    fn repair_with(self, shell: Shell, repair: &Repair, stage: RunbookStage) -> Step {
        let change = &repair.change;
        let text = change.introduce_diff().unwrap_or_else(|| change.describe())
            + &self.describe_files_on_host(repair).unwrap_or_default();
        let step = Step::new(stage, Action::Fix, text)
            .about(Subject::Remedy(repair.change.clone()))
            .on(NodeRole::Faulty, &repair.nodes);
        let step = Step { repair: Some(repair.clone()), paste: change.paste().to_owned(), risk: Risk::Low, ..step };

        with_commands(step, &shell, change)
    }
}

/// Adds the commands that make `change`, or an example of them, and the postcondition.
fn with_commands(step: Step, shell: &Shell, change: &Change) -> Step {
    match change {
        Change::RenameGroup { file, group } => {
            let edit = format!(r"s/^\s*\[{group}\]/[galera]/I");
            let values = paths([("file", file), ("edit", &edit), ("new", "[galera]")]);
            activating(step, shell, Operation::RenameOptionGroup, Operation::VerifyOptionLine, values)
        }
        Change::AddGroupHeader { file } => {
            let values = paths([("file", file), ("edit", "1i [galera]"), ("new", "[galera]")]);
            activating(step, shell, Operation::RenameOptionGroup, Operation::VerifyOptionLine, values)
        }
        Change::RenameFile { from, to } => {
            activating(step, shell, Operation::RenameFile, Operation::VerifyFile, paths([("file", from), ("to", to)]))
        }
        Change::SetOwner { path, user } => changing(
            step,
            Script::new(shell),
            Operation::SetOwner,
            Operation::VerifyOwner,
            paths([("path", path), ("user", user)]),
        ),
        Change::GrantAccess { path, user, access, owner, mode } => {
            let mut values = paths([("path", path), ("user", user), ("mode", mode), ("test", access.letter())]);
            let mut script = Script::new(shell);
            script.require(Operation::RequireNoLink, values.clone(), "the path must have no link");
            if let Some(owner) = owner {
                values.extend(paths([("owner", owner)]));
                script.run(Operation::SetFileOwner, values.clone());
            }
            changing(step, script, Operation::SetFileMode, Operation::VerifyFileAccess, values)
        }
        Change::AdmitPaths { unit, paths: admitted, is_home, .. } => {
            let (operation, property) = match is_home {
                true => (Operation::AdmitHomePaths, "BindPaths"),
                false => (Operation::AdmitWritablePaths, "ReadWritePaths"),
            };
            let directory = format!("/etc/systemd/system/{unit}.d");
            let first = admitted.first().map_or("", String::as_str);
            let mut values =
                paths([("directory", &directory), ("service", unit), ("property", property), ("path", first)]);
            values.insert("paths".to_owned(), (admitted.join(" "), CaptureType::Text));
            changing(step, Script::new(shell), operation, Operation::VerifyUnitProperty, values)
        }
        Change::RemoveUnitArgument { file, argument } => {
            let values = paths([
                ("file", file),
                ("edit", &format!("s| *{argument}||g")),
                ("old", argument.trim_start_matches('-')),
            ]);
            changing(step, Script::new(shell), Operation::RemoveUnitArgument, Operation::VerifyUnitArgument, values)
        }
        Change::OpenPorts { ports, peers, direction, filter, reply_filters } => {
            let replies =
                reply_filters.iter().map(|filter| Opening { filter, direction: direction.opposite(), side: "sport" });
            let openings = [Opening { filter, direction: *direction, side: "dport" }].into_iter().chain(replies);
            opening_all(step, shell, &Vec::from_iter(openings), peers, ports)
        }
        Change::OpenClientPort { port, sources, filter } => {
            let opening = Opening { filter, direction: Direction::Incoming, side: "dport" };
            opening_all(step, shell, &[opening], sources, &[*port])
        }
        Change::Install { program, package } => {
            let step = Step { installs: Some(package.clone()), ..step };
            step.printing(shell, Operation::VerifyProgram, "", paths([("program", program)]), "installed")
        }
        Change::InstallServer => without_start(step, shell, Operation::InstallServer),
        Change::CompletePackages => without_start(step, shell, Operation::CompletePackages),
        Change::RestoreFile { saved, file } => {
            // The saved file has the options that will take effect.
            let (mut script, values) = (Script::new(shell), paths([("saved", saved), ("file", file)]));
            script.require(
                Operation::RequireNoDatadirOption,
                paths([("file", saved)]),
                "the file must not set datadir",
            );
            changing(step, script, Operation::RestoreFile, Operation::VerifyRestoredFile, values)
                .unless(DATADIR_BY_HAND, Vec::new())
        }
        Change::RequireMount { unit, path } => {
            let directory = format!("/etc/systemd/system/{unit}.d");
            let values = paths([
                ("directory", &directory),
                ("service", unit),
                ("property", "RequiresMountsFor"),
                ("path", path),
            ]);
            changing(step, Script::new(shell), Operation::RequireMount, Operation::VerifyUnitProperty, values)
        }
        Change::CopyKeys { file, peer, source, ids } => {
            let pattern = format!("^({});", Vec::from_iter(ids.iter().map(u32::to_string)).join("|"));
            let mut values = paths([("file", file), ("source", source)]);
            values.insert("peer".to_owned(), (peer.clone(), CaptureType::Node));
            values.insert("pattern".to_owned(), (pattern, CaptureType::Text));
            if !ids.is_empty() {
                return with_example(step, shell, Operation::AppendKeys, values);
            }
            let passphrase =
                format!("If {peer} has another passphrase for that file, use it too, and keep the old one.");
            with_example(step, shell, Operation::CopyKeyFile, values).unless(passphrase, Vec::new())
        }
        Change::CreateSstAccount { user } => {
            let create = format!("CREATE USER '{user}'@localhost IDENTIFIED BY '{{password}}'; {}", sst_grant(user));
            having_sst_privileges(Step { example: shell.sql(&create), ..step }, shell, user)
        }
        Change::GrantSstPrivileges { user } => {
            having_sst_privileges(Step { run: vec![shell.sql(&sst_grant(user))], ..step }, shell, user)
        }
        Change::Manual { .. }
        | Change::ChooseValue { .. }
        | Change::ResetOption { .. }
        | Change::LoadOptions
        | Change::ReloadTls => step,
        Change::FreeSpace { path } => {
            let values = paths([("path", path)]);
            let step = with_example(step, shell, Operation::ListLargestFiles, values.clone());
            step.printing(shell, Operation::VerifyFreeSpace, "", values, "free")
        }
        Change::SetOption(edit) | Change::MoveFilterToBackupJob { edit } => editing(step, shell, edit),
        Change::AcceptPlaintext { edit, peers } => {
            let alternative = format!(
                "Then finish with `galera-rca runbook enable-tls`. If plaintext is not acceptable, enable TLS on {peers} \
                 instead. That takes the cluster down, and it must then be bootstrapped."
            );
            editing(step, shell, edit).unless(alternative, Vec::new())
        }
        Change::ReplaceCertificate { certificate, key, ca_file, untrusted_issuer, other_ca, .. } => {
            let values = paths([("certificate", certificate), ("key", key), ("ca_file", ca_file)]);
            let step = with_example(step, shell, Operation::ReplaceCertificate, values.clone());
            let step = step.printing(shell, Operation::VerifyCertificate, "", values, "OK");

            let alternative = match (other_ca, untrusted_issuer) {
                (Some(SameNameCa::Loaded { members }), _) => format!(
                    "If you cannot issue certificates, stop {members} instead, because only that removes the former CA. \
                     Then run `galera-rca runbook` again, which plans the start or the bootstrap."
                ),
                (Some(SameNameCa::Issuer { .. }), _) => {
                    "With `backup: true`, Ansible keeps each former file beside the new one, as NAME.PID.DATE@TIME~."
                        .to_owned()
                }
                (None, Some(issuer)) => format!(
                    "If '{issuer}' is an intermediate of the cluster's CA, append its certificate to the file instead. If \
                     you intend to trust it as a new CA, add it to all CA files; see `galera-rca runbook rotate-ca`."
                ),
                (None, None) => return step,
            };
            step.unless(alternative, Vec::new())
        }
        Change::CopyCaFile { ca_file, peer, source, rejected, certificate, .. } => {
            let mut values = paths([("source", source), ("ca_file", ca_file)]);
            values.insert("peer".to_owned(), (peer.clone(), CaptureType::Node));
            let step = with_example(step, shell, Operation::CopyCaFile, values);
            let alternative =
                format!("If that CA is not intended, give {rejected} a certificate from the intended one instead.");
            let step = step.unless(alternative, Vec::new());

            let Some(certificate) = certificate else { return step };
            let values = paths([("certificate", certificate), ("ca_file", ca_file)]);
            step.printing(shell, Operation::VerifyCertificate, "", values, "OK")
        }
    }
}

/// Completes `script` with `operation`, and requires that `check` then confirms the change.
fn changing(step: Step, mut script: Script<'_>, operation: Operation, check: Operation, values: CommandValues) -> Step {
    let shell = script.shell;
    script.run(operation, values.clone());
    step.then_script(script).printing(shell, check, "", values, "changed")
}

/// Does the same as [`changing`] for an operation that makes the options of a file take effect.
fn activating(step: Step, shell: &Shell, operation: Operation, check: Operation, values: CommandValues) -> Step {
    if !shell.supports(operation) {
        return step;
    }

    // Options that were not in effect may name a data directory that was not listed, and an SST would delete its data.
    let condition = "the file must not set datadir";
    let mut script = Script::new(shell);
    script.require(Operation::RequireNoDatadirOption, values.clone(), condition);
    changing(step, script, operation, check, values).unless(DATADIR_BY_HAND, Vec::new())
}

/// Adds a package `operation` for a stopped server. The scripts of its package would start it without a bootstrap, and
/// before the other repairs.
fn without_start(step: Step, shell: &Shell, operation: Operation) -> Step {
    let mut script = Script::new(shell);
    script.require(Operation::VerifyProgram, paths([("program", "apt-get")]), "the host must have apt");
    script.require_stopped();
    for part in [Operation::ForbidStarts, operation, Operation::AllowStarts] {
        script.run(part, CommandValues::new());
    }
    step.then_script(script).printing(shell, Operation::VerifyServerPackage, "", CommandValues::new(), "changed")
}

/// Adds the commands of `operation` as an example, which a person reviews and adapts.
fn with_example(step: Step, shell: &Shell, operation: Operation, values: CommandValues) -> Step {
    Step { example: Command::joined(&shell.commands_with(operation, "", values), "\n"), ..step }
}

/// Adds the command that edits an option file, if the platform has one.
fn editing(step: Step, shell: &Shell, edit: &OptionEdit) -> Step {
    let (OptionEdit { file, line, old, .. }, new) = (edit, edit.new_line());
    let operation = if line.is_some() { Operation::ReplaceOptionLine } else { Operation::AppendOptionLine };
    // Such a word would be taken for an option of the program.
    if !shell.supports(operation) || old.starts_with('-') {
        return step;
    }

    let (mut values, line) = (paths([("file", file)]), line.unwrap_or_default());
    for (name, value) in
        [("line", line.to_string()), ("old", old.clone()), ("new", new.clone()), ("edit", format!("{line}c {new}"))]
    {
        values.insert(name.to_owned(), (value, CaptureType::Text));
    }

    changing(step, Script::new(shell), operation, Operation::VerifyOptionLine, values)
}

/// Returns the statement that lets an account take a backup. The check has restricted `user` to the letters of a host name.
fn sst_grant(user: &str) -> String {
    format!("GRANT RELOAD, PROCESS, LOCK TABLES, BINLOG MONITOR ON *.* TO '{user}'@localhost")
}

fn having_sst_privileges(step: Step, shell: &Shell, user: &str) -> Step {
    let query = format!("SELECT 'granted' FROM mysql.user WHERE User = '{user}' AND Reload_priv = 'Y'");
    step.printing(shell, Operation::Sql, &format!("-Ne \"{query}\""), CommandValues::new(), "granted")
}

/// The packets that a new firewall rule accepts.
#[derive(Clone, Copy)]
struct Opening<'a> {
    filter: &'a PacketFilter,
    direction: Direction,
    /// `dport` for the packets to a listener, and `sport` for its replies.
    side: &'static str,
}

/// Adds the commands that open `ports` for all `peers`, and says if they do not last.
fn opening_all(mut step: Step, shell: &Shell, openings: &[Opening<'_>], peers: &[String], ports: &[u16]) -> Step {
    for &packets in openings {
        // These tools take a list of addresses of one family.
        let takes_list = matches!(packets.filter, PacketFilter::Nftables { .. } | PacketFilter::Iptables { .. });
        for group in peers.chunk_by(|left, right| takes_list && is_ipv6(left) == is_ipv6(right)) {
            step = opening(step, shell, packets, group, ports);
        }
    }
    if openings.iter().all(|packets| packets.filter.saves_changes()) {
        return step;
    }
    let advice = "These rules vanish at the next reload or boot. To make them permanent, add them to the saved rules, \
                  such as /etc/nftables.conf or /etc/iptables/rules.v4.";
    step.unless(advice, Vec::new())
}

/// Adds the commands that open `ports` for the addresses of `peers`, which are of one family.
fn opening(step: Step, shell: &Shell, packets: Opening<'_>, peers: &[String], ports: &[u16]) -> Step {
    let Opening { filter, direction, side } = packets;
    let (is_incoming, is_ipv6) = (direction == Direction::Incoming, peers.iter().any(|peer| is_ipv6(peer)));
    let peer = &peers.join(",");
    let list = Vec::from_iter(ports.iter().map(u16::to_string)).join(",");
    let mut values = paths([("peer", peer), ("ports", &list), ("side", side)]);
    match filter {
        PacketFilter::Nftables { family, table, chain } => {
            let (protocol, end) = (if is_ipv6 { "ip6" } else { "ip" }, if is_incoming { "saddr" } else { "daddr" });
            values.extend(paths([("family", family), ("table", table), ("chain", chain)]));
            values.extend(paths([("protocol", protocol), ("end", end), ("ports", &format!("{{ {list} }}"))]));
            if peers.len() > 1 {
                values.extend(paths([("peer", &format!("{{ {} }}", peers.join(", ")))]));
            }
            step.then(shell, Operation::OpenNftablesPorts, values)
        }
        PacketFilter::Iptables { program } => {
            let (chain, end) = if is_incoming { ("INPUT", "source") } else { ("OUTPUT", "destination") };
            values.extend(paths([("program", program), ("chain", chain), ("end", end)]));
            step.then(shell, Operation::OpenIptablesPorts, values)
        }
        PacketFilter::Ufw => step.then(shell, Operation::OpenUfwPorts, values),
        PacketFilter::Firewalld => ports.iter().fold(step, |step, port| {
            let family = if is_ipv6 { "ipv6" } else { "ipv4" };
            let rule = format!("rule family={family} source address={peer} port port={port} protocol=tcp accept");
            step.then(shell, Operation::OpenFirewalldPort, paths([("rule", &rule)]))
        }),
    }
}
