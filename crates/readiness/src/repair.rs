//! A repair as a value. Equal repairs are made only once, whichever diagnoses ask for them.

use galera_rca_node::configuration::load::FileLine;
use galera_rca_rules::tables::TakesEffect;
use galera_rca_rules::tables::deployment::kolla;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::is_invisible;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::access::Access;
use crate::node_config::{CitedFileLine, NodeConfig, collected_path};

/// One change on some nodes. It never starts or stops a server. All text is escaped, and has no secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Repair {
    /// Empty if the evidence does not name the nodes.
    pub nodes: Vec<NodeId>,
    pub change: Change,
    pub takes_effect: TakesEffect,
}

/// What a repair changes. Paths are those on the node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Change {
    /// An edit whose meaning is certain.
    SetOption(OptionEdit),
    /// The line in effect for `option` is wrong, and only a person knows the right value.
    ChooseValue {
        option: String,
        file: String,
        line: u64,
        #[serde(skip)]
        text: String,
        #[serde(skip)]
        paste: String,
    },
    /// The option files are right, and the running server has another value than `value`, with which it would start.
    ResetOption { option: String, value: String },
    /// The option files have been corrected since the server started.
    LoadOptions,
    /// The header `[group]` in the option file `file` becomes `[galera]`.
    RenameGroup { file: String, group: String },
    /// The option file `file`, which begins without a group header, gets `[galera]` as its first line.
    AddGroupHeader { file: String },
    /// A file gets a name that no other file has.
    RenameFile { from: String, to: String },
    /// `user` becomes the owner of the directory `path` and of everything in it.
    SetOwner { path: String, user: String },
    /// The one file or directory `path` gets an `owner` for `chown`, if any, and a `mode` for `chmod`, so that `user` has
    /// the `access`.
    GrantAccess { path: String, user: String, access: Access, owner: Option<String>, mode: String },
    /// A drop-in lets a systemd unit use `paths`, which the directive `despite` hides in a home directory (`is_home`) or
    /// makes read-only. That directive still applies to all other paths.
    AdmitPaths { unit: String, paths: Vec<String>, despite: String, is_home: bool },
    /// A unit file or drop-in no longer passes `argument` to the server.
    RemoveUnitArgument { file: String, argument: String },
    /// `filter` accepts new TCP connections to `ports` from or to the addresses `peers`, and no others. The
    /// `reply_filters`, which track no connections, accept the replies.
    OpenPorts {
        ports: Vec<u16>,
        peers: Vec<String>,
        direction: Direction,
        filter: PacketFilter,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reply_filters: Vec<PacketFilter>,
    },
    /// `filter` accepts clients on `port` from the networks `sources`. A plan does this only after its last check.
    OpenClientPort { port: u16, sources: Vec<String>, filter: PacketFilter },
    /// A person installs `program`, which Debian ships in `package`.
    Install { program: String, package: String },
    /// The package of the stopped server is installed, and does not start it.
    InstallServer,
    /// dpkg completes an interrupted operation, and does not start the stopped server.
    CompletePackages,
    /// The copy `saved` replaces the option file `file`, which is kept under another name.
    RestoreFile { saved: String, file: String },
    /// A drop-in makes a systemd unit wait until `path` is mounted.
    RequireMount { unit: String, path: String },
    /// The key file `file` gets the keys with these `ids` from the file `source` of `peer`. Without IDs, that file replaces
    /// it. The old file is kept in both cases.
    CopyKeys { file: String, peer: String, source: String, ids: Vec<u32> },
    /// A person creates the account `user@localhost` with the password in `wsrep_sst_auth`.
    CreateSstAccount { user: String },
    /// The account `user@localhost` gets the privileges that `mariadb-backup` needs.
    GrantSstPrivileges { user: String },
    /// A person chooses what to delete from the file system that is mounted on `path`.
    FreeSpace { path: String },
    /// The CA with the subject `issuer` must issue a new certificate for the node.
    ReplaceCertificate {
        certificate: String,
        key: String,
        ca_file: String,
        issuer: String,
        /// The issuer of the present certificate, if the peers do not trust it.
        untrusted_issuer: Option<String>,
        /// Another CA that has the name of `issuer`, if the repair must deal with one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        other_ca: Option<SameNameCa>,
    },
    /// The file `source` of `peer` replaces `ca_file`.
    CopyCaFile {
        ca_file: String,
        peer: String,
        source: String,
        /// The CAs that the node does not trust yet, as a list in words.
        added: String,
        /// The members that the node rejects without them, as a list in words.
        rejected: String,
        /// The node's certificate file, if the new CA file verifies it as it is.
        certificate: Option<String>,
    },
    /// The running process must load the TLS files that are on disk.
    ReloadTls,
    /// An edit that sets `socket.dynamic`, so that the node can join `peers`, which do not use TLS yet.
    AcceptPlaintext { edit: OptionEdit, peers: String },
    /// An edit that removes a filter of the backup program, which an SST would apply too. A person passes it to the
    /// backup job instead.
    MoveFilterToBackupJob { edit: OptionEdit },
    /// A person follows the text of the step, which may ask for a value or a decision.
    Manual {
        #[serde(skip)]
        text: String,
        #[serde(skip)]
        paste: String,
    },
}

/// Where a CA is that has the name of the intended one, but another key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "place", rename_all = "kebab-case")]
pub enum SameNameCa {
    /// It has issued the present certificate. `intended_since` is the start of the validity of the intended CA, in words.
    Issuer { intended_since: String },
    /// The running `members`, a list in words, have loaded it. They need a key identifier to choose the intended CA.
    Loaded { members: String },
}

/// Whether a host accepts or opens a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Direction {
    Incoming,
    Outgoing,
}

impl Direction {
    /// Returns the direction of the replies.
    #[must_use]
    pub fn opposite(self) -> Self {
        if self == Self::Incoming { Self::Outgoing } else { Self::Incoming }
    }

    /// Returns the word that precedes the other end of the connection.
    pub(crate) fn preposition(self) -> &'static str {
        if self == Self::Incoming { "from" } else { "to" }
    }
}

/// The tool or chain that has a firewall rule.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "tool", rename_all = "kebab-case")]
pub enum PacketFilter {
    Nftables {
        family: String,
        table: String,
        chain: String,
    },
    /// `program` is a variant such as `ip6tables` or `iptables-legacy`.
    Iptables {
        program: String,
    },
    Ufw,
    Firewalld,
}

impl PacketFilter {
    /// Returns whether a rule that a plan adds outlasts a reload and a boot.
    pub fn saves_changes(&self) -> bool {
        matches!(self, Self::Ufw | Self::Firewalld)
    }
}

/// Writes the place of a rule as a noun phrase, such as `the nftables chain inet filter input`.
impl std::fmt::Display for PacketFilter {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Nftables { family, table, chain } => write!(formatter, "the nftables chain {family} {table} {chain}"),
            Self::Iptables { program } => formatter.write_str(program),
            Self::Ufw => formatter.write_str("ufw"),
            Self::Firewalld => formatter.write_str("firewalld"),
        }
    }
}

/// The replacement or addition of one line in an option file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OptionEdit {
    pub file: String,
    /// The number of the line that is in effect, starting at 1. Absent if no file sets the option.
    pub line: Option<u64>,
    /// The text of that line, or empty.
    pub old: String,
    /// Empty if the option is removed.
    pub new: String,
}

impl OptionEdit {
    /// Returns the line as it is written. A removed line becomes a comment, so that later lines keep their numbers.
    pub fn new_line(&self) -> String {
        if self.new.is_empty() { format!("# {}", self.old) } else { self.new.clone() }
    }
}

impl Change {
    /// Returns the edit that replaces the line at `position` by `new`.
    ///
    /// Returns `None` if the path on the node is unknown, or if either line has a masked secret or cannot be printed.
    pub(crate) fn replace_line(node: &NodeConfig, position: &FileLine, new: &str) -> Option<Self> {
        Self::edit(node.is_local, &position.file, Some(position.line), &position.text, new)
    }

    /// Returns the edit that makes `new` the line in effect for the option `name`; see [`Self::replace_line`].
    pub(crate) fn set_option(node: &NodeConfig, name: &str, new: &str) -> Option<Self> {
        match node.server.get(name) {
            Some(setting) => Self::replace_line(node, &setting.position, new),
            None => {
                let neighbor = node.server.get("wsrep_provider").or(node.server.get("wsrep_cluster_address"))?;
                Self::edit(node.is_local, &neighbor.position.file, None, "", new)
            }
        }
    }

    /// Returns the edit that sets one provider option and keeps the others. A `value` of `None` removes it.
    pub(crate) fn set_provider_option(node: &NodeConfig, key: &str, value: Option<&str>) -> Option<Self> {
        Self::set_option(node, "wsrep_provider_options", &node.provider.render_with_changes(&[(key, value)]))
    }

    /// Returns the option file that the change edits, if it names one.
    pub fn option_file(&self) -> Option<&str> {
        match self {
            Self::SetOption(edit) | Self::AcceptPlaintext { edit, .. } | Self::MoveFilterToBackupJob { edit } => {
                Some(&edit.file)
            }
            Self::ChooseValue { file, .. }
            | Self::RenameGroup { file, .. }
            | Self::AddGroupHeader { file }
            | Self::RenameFile { from: file, .. } => Some(file),
            _ => None,
        }
    }

    /// Moves an edit of the option file in a Kolla container to the file on the host, which each start copies over it.
    pub fn move_to_kolla_host(&mut self) {
        if let Self::SetOption(OptionEdit { file, .. })
        | Self::AcceptPlaintext { edit: OptionEdit { file, .. }, .. }
        | Self::MoveFilterToBackupJob { edit: OptionEdit { file, .. } }
        | Self::ChooseValue { file, .. }
        | Self::RenameGroup { file, .. }
        | Self::AddGroupHeader { file } = self
        {
            *file = kolla().source_of(file).to_owned();
        }
    }

    /// Returns whether the option files after the change are known.
    pub(crate) fn edits_options(&self) -> bool {
        matches!(
            self,
            Self::SetOption(_) | Self::RenameGroup { .. } | Self::AddGroupHeader { .. } | Self::RenameFile { .. }
        )
    }

    /// Returns whether `later` edits a file that has its name or its line numbers only after this change.
    pub fn must_precede(&self, later: &Self) -> bool {
        let (Self::SetOption(OptionEdit { file, .. })
        | Self::ChooseValue { file, .. }
        | Self::RenameGroup { file, .. }) = later
        else {
            return false;
        };
        matches!(self, Self::RenameFile { to, .. } | Self::AddGroupHeader { file: to } if to == file)
    }

    /// Returns the edit that replaces a line of a collected file, or `None` if its path on the node is unknown or either
    /// line cannot be printed.
    pub fn replace_cited(old: &CitedFileLine, new: &str) -> Option<Self> {
        Self::edit(false, &old.input, Some(old.line), &old.text, new)
    }

    fn edit(is_local: bool, input: &str, line: Option<u64>, old: &str, new: &str) -> Option<Self> {
        let file = collected_path(input).or(is_local.then_some(input))?;
        let is_literal = |text: &str| {
            !text.contains("***") && !text.contains(|letter| is_invisible(letter) || matches!(letter, '\\' | '…'))
        };
        let edit = || OptionEdit { file: file.to_owned(), line, old: old.to_owned(), new: new.to_owned() };
        [file, old, new].into_iter().all(is_literal).then(|| Self::SetOption(edit()))
    }

    /// Returns the instruction, without its nodes.
    pub fn describe(&self) -> String {
        match self {
            Self::SetOption(OptionEdit { file, line: Some(line), old, new }) if new.is_empty() => {
                format!("Remove `{}` from {file}:{line}.", collapse_spaces(old))
            }
            Self::SetOption(OptionEdit { file, line: Some(line), old, new }) if self.paste().is_empty() => {
                format!("In {file}:{line}, change `{}` to `{new}`.", collapse_spaces(old))
            }
            Self::SetOption(OptionEdit { file, line: Some(line), .. }) => format!("Correct {file}:{line} as follows."),
            Self::SetOption(OptionEdit { file, line: None, new, .. }) => {
                format!("Add `{new}` to a [mysqld] group in {file}.")
            }
            Self::ReplaceCertificate { certificate, issuer, other_ca, .. } => match other_ca {
                None => format!("Replace {certificate} with a new certificate from '{issuer}'."),
                Some(SameNameCa::Issuer { intended_since }) => format!(
                    "Replace {certificate} with a certificate from the '{issuer}' of {intended_since}. If the key of that \
                     CA is gone, restore the former certificate and its key from a backup."
                ),
                Some(SameNameCa::Loaded { .. }) => format!(
                    "Replace {certificate} with a certificate from '{issuer}' that has an authority key identifier."
                ),
            },
            Self::ChooseValue { file, line, text, .. } if text.contains(file) => {
                text.replacen(file, &format!("{file}:{line}"), 1)
            }
            Self::ChooseValue { file, line, text, .. } => format!("{text} The line in effect is {file}:{line}."),
            Self::RenameGroup { file, group } => format!("In {file}, change `[{group}]` to `[galera]`."),
            Self::AddGroupHeader { file } => format!("Insert `[galera]` as the first line of {file}."),
            Self::ResetOption { option, value } => format!(
                "No option file sets {option}. Make sure that no script or command line does, so that a restart resets it to '{value}'."
            ),
            Self::LoadOptions => "Keep the corrected option files, which the running server has not read.".to_owned(),
            Self::RenameFile { from, to } => format!("Rename {from} to {to}."),
            Self::SetOwner { path, user } => format!("Make {user} the owner of {path} and its files."),
            Self::GrantAccess { path, user, access, owner, mode } => {
                let chown = owner.as_ref().map(|owner| format!("chown {owner}, ")).unwrap_or_default();
                format!("Let {user} {} {path} ({chown}chmod {mode}).", access.verb())
            }
            Self::AdmitPaths { unit, paths, despite, is_home } => {
                let directives = if *is_home { "ProtectHome=tmpfs and BindPaths" } else { "ReadWritePaths" };
                format!("Exempt {} from {despite}, with {directives} in a drop-in for {unit}.", paths.join(", "))
            }
            Self::RemoveUnitArgument { file, argument } => format!("Remove {argument} from {file}."),
            Self::OpenPorts { ports, peers, direction, filter, reply_filters } => {
                let replies = if reply_filters.is_empty() { "" } else { ", and the replies" };
                let saving = if filter.saves_changes() { "" } else { " Make that permanent." };
                format!(
                    "Allow TCP {} {} {} in {filter}{replies}.{saving}",
                    describe_ports(ports),
                    direction.preposition(),
                    peers.join(", ")
                )
            }
            Self::OpenClientPort { port, sources, filter } => format!(
                "Unless the port is closed on purpose, allow TCP port {port} from {} in {filter}, as the other nodes do. \
                 Do this only once the node is Synced with the right data.",
                sources.join(", ")
            ),
            Self::Install { program, .. } => format!("Install {program}."),
            Self::InstallServer => "Install the package mariadb-server.".to_owned(),
            Self::CompletePackages => "Complete the interrupted package operation.".to_owned(),
            Self::RestoreFile { saved, file } => format!("Restore {file} from {saved}."),
            Self::RequireMount { unit, path } => {
                format!("Make {unit} wait for {path}, with RequiresMountsFor in a drop-in.")
            }
            Self::CopyKeys { file, peer, ids, .. } if ids.is_empty() => {
                format!(
                    "Replace {file} by the key file of {peer}. Keep {file}.old, without which the old data cannot be read."
                )
            }
            Self::CopyKeys { file, peer, .. } => {
                format!("Append the missing keys from the key file of {peer} to {file}.")
            }
            Self::CreateSstAccount { user } => {
                format!("Create the account {user}@localhost with the password in wsrep_sst_auth.")
            }
            Self::GrantSstPrivileges { user } => {
                format!("Grant RELOAD, PROCESS, LOCK TABLES and BINLOG MONITOR to {user}@localhost.")
            }
            Self::FreeSpace { path } => {
                format!("Free disk space in {path}, but do not delete the server's own files by hand.")
            }
            Self::CopyCaFile { ca_file, peer, added, .. } => {
                format!("If you intend to trust {added}, replace {ca_file} with the CA file of {peer}.")
            }
            Self::ReloadTls => "Load the TLS files with FLUSH SSL. Only garbd needs a restart for that.".to_owned(),
            Self::AcceptPlaintext { edit, peers } => format!(
                "Add socket.dynamic=true to wsrep_provider_options in {}, if you accept plaintext connections until TLS is enabled on {peers}.",
                edit.file
            ),
            Self::MoveFilterToBackupJob { edit } => format!(
                "Remove `{}` from {}:{}, and pass the filter on the command line of your backup job instead.",
                collapse_spaces(&edit.old),
                edit.file,
                edit.line.unwrap_or_default()
            ),
            Self::Manual { text, .. } => text.clone(),
        }
    }

    /// Returns the instruction that precedes [`Self::diff`], or `None` if the change has no diff.
    pub fn introduce_diff(&self) -> Option<String> {
        match self {
            Self::SetOption(OptionEdit { file, line: Some(line), .. }) => Some(format!("Edit {file}:{line}.")),
            Self::SetOption(OptionEdit { file, line: None, .. }) => Some(format!("Add to [mysqld] in {file}:")),
            _ => None,
        }
    }

    /// Returns the removed and the added line of an exact edit, each after `- ` or `+ `. The added line is always
    /// complete. A long removed line has `…` for the provider options that stay.
    pub fn diff(&self) -> Vec<String> {
        let Self::SetOption(OptionEdit { old, new, .. }) = self else { return Vec::new() };
        let old = collapse_spaces(old);
        let (old, new) = match old.len() > MAX_INLINE_BYTES {
            true => (without_shared_options(&old, new), without_shared_options(new, &old)),
            false => (old, new.clone()),
        };

        let lines = [('-', old), ('+', new)].into_iter().filter(|(_, line)| !line.is_empty());
        lines.map(|(sign, line)| format!("{sign} {line}")).collect()
    }

    /// Returns the lines that follow the instruction, and that a person copies. May be empty.
    pub fn paste(&self) -> &str {
        match self {
            Self::SetOption(edit) if edit.line.is_some() && edit.new.len() > MAX_INLINE_BYTES => &edit.new,
            Self::Manual { paste, .. } | Self::ChooseValue { paste, .. } => paste,
            _ => "",
        }
    }
}

/// A longer option line is not quoted inside a sentence, where it would be wrapped.
const MAX_INLINE_BYTES: usize = 60;

/// Replaces the provider options of `line` that `other` has too by an ellipsis. If none would remain, the last one stays
/// to show where the others are added or were removed.
fn without_shared_options(line: &str, other: &str) -> String {
    let bare = |option: &str| option.rsplit('"').map(str::trim).find(|part| !part.is_empty()).map(str::to_owned);
    let is_shared = |option: &str| other.split(';').any(|kept| bare(kept) == bare(option));

    let mut options = Vec::from_iter(line.split(';').map(|option| if is_shared(option) { "…" } else { option }));
    options.dedup();
    match (&options[..], line.rsplit_once(';')) {
        (["…"], Some((_, last))) => format!("…;{last}"),
        (["…"], None) => line.to_owned(),
        _ => options.join(";"),
    }
}

/// Removes the padding with which option files align their values.
fn collapse_spaces(line: &str) -> String {
    Vec::from_iter(line.split_whitespace()).join(" ")
}

/// Returns `port 4444` or `ports 4444, 4567`.
pub(crate) fn describe_ports(ports: &[u16]) -> String {
    let noun = if ports.len() == 1 { "port" } else { "ports" };
    format!("{noun} {}", Vec::from_iter(ports.iter().map(u16::to_string)).join(", "))
}
