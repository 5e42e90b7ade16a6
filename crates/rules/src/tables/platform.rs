//! The types of the platform tables, which turn an [`Operation`] into the commands for one platform.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::command::dialect::Dialect;

/// Something that is done to a server or asked about it, independently of how the server is run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Operation {
    /// Runs `{command}` in the server's container.
    Exec,
    /// Runs `{command}` with read access to the files of a container that is not running.
    ExecStopped,
    /// Runs `{command}` in a copy of a pod whose container keeps exiting.
    ExecInCopy,
    /// Runs the SQL client as an administrator, with the arguments `{command}`.
    Sql,
    /// Does the same with the account of the health check, which needs no password and can read only the status.
    ReadStatus,
    /// Prints one word for the state of the service, as `systemctl is-active` does.
    IsActive,
    /// Prints `True` if the pod exists and is ready.
    IsReady,
    /// Shows whether the server runs, and how it last ended.
    ServiceStatus,
    /// Shows whether a server process exists.
    FindProcess,
    /// Helps to find out who stopped the server.
    ShutdownInitiator,
    ServiceSettings,
    /// Prints the resource limits of the running server.
    ServiceLimits,
    /// Prints the whole log that the platform keeps.
    ReadLog,
    LastLogLines,
    /// Prints the positions that earlier starts have recovered.
    LoggedPosition,
    ListReboots,
    /// Lists the containers or pods.
    ListInstances,
    ListFirewall,
    /// Prints the data directory without a trailing slash.
    PrintDatadir,
    /// Starts the server and waits until it is ready.
    Start,
    StartInBackground,
    /// Starts the server at `{position}`, where a start does not recover it. [`Self::EndBootstrap`] undoes the setting.
    StartAtPosition,
    Stop,
    /// Asks the server to stop, and fails if it has not stopped after a minute.
    StopWithTimeout,
    Kill,
    Restart,
    Unmask,
    /// Makes the next start of a stopped container use its changed definition. The old log is saved in `{file}`.
    ApplyChanges,
    /// The same for a container whose Compose project and files must be read from its labels.
    ApplyChangesByLabels,
    /// The same for a container that Compose does not manage.
    ApplyChangesByHand,
    /// Stops the servers of all pods, whose names are `{command}`.
    StopCluster,
    /// Creates the `{replicas}` pods from `{first_ordinal}` onward, after [`Self::StopCluster`].
    StartCluster,
    /// Waits until a pod that [`Self::StartCluster`] creates is ready.
    AwaitStart,
    /// Starts the server as a new primary component, at `{position}`.
    Bootstrap,
    /// Undoes what would make the next start a bootstrap too.
    EndBootstrap,
    /// Removes `--wsrep-new-cluster` from the definition of a container.
    RemoveBootstrapFlag,
    /// Prints the values of `wsrep_new_cluster` and `wsrep_cluster_address` that the next start would have.
    PrintBootstrapSettings,
    /// Lets changes to the template restart pods again, after a bootstrap or [`Self::RemoveBootstrapFlag`].
    AllowRollouts,
    /// Keeps a manager from starting and stopping servers.
    Suspend,
    /// Keeps the manager from running the server, without waiting for it to stop. [`Self::Start`] undoes this.
    Ban,
    /// Starts the manager itself on a host.
    StartManager,
    /// Ends the maintenance mode of the whole cluster.
    EndClusterMaintenance,
    EndNodeMaintenance,
    /// Lets the manager act on the servers again.
    ManageResource,
    /// Tells the manager that the servers should run.
    EnableResource,
    EndStandby,
    /// Stops a server that accepts connections, and that its systemd unit has not started.
    ShutDownByClient,
    /// Stops a server that its systemd unit has started, although a manager is in charge.
    StopUnit,
    /// Prints the role that the manager has given to each server.
    ShowRoles,
    /// Ends the programs of an interrupted SST, where they outlive their server.
    StopSstScripts,
    /// Shows the positions of the pods `{command}` in the way that their manager documents.
    ShowPositions,
    /// The manager's own way to bootstrap a pod.
    RecoverCluster,
    /// Runs the play that bootstraps the node with the highest seqno and starts the others.
    BootstrapHighest,
    /// Runs the play that replaces a bootstrap container by an ordinary one.
    ReplaceContainer,
    /// Makes the volume of a stopped server accessible to the operations that need that.
    OpenVolume,
    /// Undoes [`Self::OpenVolume`].
    CloseVolume,
    /// Prints the number of containers that use the volume of `{datadir}`.
    CheckOwnVolume,
    /// Removes the file that an interrupted SST script leaves in `{datadir}`.
    RemoveSstPidFile,
    /// Prints the line `seqno:` of `{state_file}` if its value matches the regular expression `{command}`.
    PrintSavedSeqno,
    /// Recovers the position of the stopped server, and prints it as `Recovered position: UUID:SEQNO`.
    PrintRecoveredPosition,
    /// Applies the `sed` command `{edit}` to `{file}` if its line number `{line}` contains `{old}`, and keeps the old file.
    ReplaceOptionLine,
    /// Appends the line `{new}` to `{file}`, in a group that the server reads, and keeps the old file.
    AppendOptionLine,
    /// Prints `changed` if `{file}` has the line `{new}`.
    VerifyOptionLine,
    /// Applies the `sed` command `{edit}` to the option file `{file}`, and keeps the old file.
    RenameOptionGroup,
    /// Fails unless the option file `{file}` can be read and does not set `datadir`.
    RequireNoDatadirOption,
    /// Renames `{file}` to `{to}`, unless that exists.
    RenameFile,
    /// Prints `changed` if the file `{to}` exists.
    VerifyFile,
    /// Makes `{user}` the owner of the data directory `{path}` and its files.
    SetOwner,
    /// Prints `changed` if `{user}` can write to `{path}`.
    VerifyOwner,
    /// Fails if a part of `{path}` is a symbolic link.
    RequireNoLink,
    /// Gives the one file or directory `{path}` the `{owner}`, as `chown` takes it.
    SetFileOwner,
    /// Changes the mode of that one `{path}` by `{mode}`, as `chmod` takes it.
    SetFileMode,
    /// Prints `changed` if `{user}` passes the `test` with the letter `{test}` for `{path}`.
    VerifyFileAccess,
    /// Shows a unit only the `{paths}` of the home directories, with a drop-in in `{directory}`.
    AdmitHomePaths,
    /// Lets a unit write to the `{paths}`, with a drop-in in `{directory}`.
    AdmitWritablePaths,
    /// Makes a unit wait for the mount of `{path}`, with a drop-in in `{directory}`.
    RequireMount,
    /// Replaces `{file}` by a copy of `{saved}`, and keeps the old one.
    RestoreFile,
    /// Prints `changed` if `{file}` and `{saved}` are equal.
    VerifyRestoredFile,
    /// Installs the package of the server.
    InstallServer,
    /// Completes the interrupted operations of the package manager.
    CompletePackages,
    /// Prints `changed` if the package of the server is installed and configured.
    VerifyServerPackage,
    /// Prints `changed` if the `{property}` of the unit `{service}` has `{path}`.
    VerifyUnitProperty,
    /// Applies the `sed` command `{edit}` to the unit file `{file}`, and keeps the old file.
    RemoveUnitArgument,
    /// Prints `changed` if `{file}` does not contain `{old}`.
    VerifyUnitArgument,
    /// Accepts `{ports}` for `{peer}` in `{chain}` of `{table}`. `{protocol} {end}` is like `ip saddr`.
    OpenNftablesPorts,
    /// Accepts `{ports}` for `{peer}` in `{chain}`. `{end}` is `source` or `destination`.
    OpenIptablesPorts,
    /// Accepts `{ports}` from `{peer}`, permanently.
    OpenUfwPorts,
    /// Adds the rich rule `{rule}`, both now and permanently.
    OpenFirewalldPort,
    /// Installs the Debian package `{package}`, and refuses if that would change the server's package.
    InstallPackage,
    /// Does the same for a package that must have the version of the server.
    InstallServerCompanion,
    /// Installs the newest version of `{package}`, which can upgrade and restart the server.
    InstallNewestVersion,
    /// Keeps the packages from starting a stopped server, until [`Self::AllowStarts`].
    ForbidStarts,
    AllowStarts,
    /// Prints `installed` if `{program}` is in the `PATH`.
    VerifyProgram,
    /// Lists the largest files and directories of the file system at `{path}`.
    ListLargestFiles,
    /// Prints `free` unless the file system at `{path}` is full.
    VerifyFreeSpace,
    /// Shows how the cluster's CA issues a new `{certificate}` for `{key}`.
    ReplaceCertificate,
    /// Shows how `{ca_file}` is replaced by the file `{source}` of `{peer}`.
    CopyCaFile,
    /// Shows how the key file `{file}` is replaced by the file `{source}` of `{peer}`.
    CopyKeyFile,
    /// Shows how the lines of that file which match `{pattern}` are appended instead.
    AppendKeys,
    /// Prints `OK` if `{ca_file}` verifies `{certificate}`.
    VerifyCertificate,
    /// Sets `safe_to_bootstrap: 1` in `{state_file}`.
    MarkSafe,
    /// Writes `{uuid}` into `{state_file}`.
    SetStateUuid,
    /// Deletes `{state_file}`, so that the next start receives an SST.
    RemoveStateFile,
    /// Recovers the position of the stopped server, so that the next collection of evidence has it.
    RecoverPosition,
    /// Recovers the position of the stopped server into `{file}`.
    RecoverPositionToFile,
    /// Prints `enough` if `{target_directory}` has room for the directories `{command}` of a stopped server.
    CheckSpace,
    /// The same while the server is running.
    CheckSpaceWhileRunning,
    /// Creates the directory `{save}`, which only its owner can read. Fails if it exists.
    CreateSave,
    /// Copies all of `{directory}` to the new `{copy}`.
    CopyDirectory,
    /// Prints `verified` if `{copy}` is identical to `{directory}`.
    VerifyDirectory,
    /// Succeeds only if the supervisor says that the server is stopped. Like the other guards, it fails if it cannot run.
    RequireStopped,
    /// Succeeds only if `{count}` lines of the result of the client's arguments `{command}` have a word that matches the
    /// regular expression `{expected}`.
    RequireStatus,
    /// Succeeds only if no other server or container uses `{directory}`.
    RequireUnused,
    /// Succeeds only on the host that has the name, address or `wsrep_node_name` `{host_name}`.
    RequireHost,
    /// Succeeds only if `{state_file}` is missing, is empty or has the all-zero UUID.
    RequireNoState,
    /// Fails if `{state_file}` says that the node was the last member of its cluster.
    RequireNotLastMember,
    /// Does the same, but accepts the all-zero UUID, with which a new node is marked as well.
    RequireNotAlone,
    /// Runs `grep` on `{state_file}`, with the pattern in `{command}`.
    SearchStateFile,
    /// Runs the shell command `{command}`, in which `$0` is `{state_file}`. Fails if its directory cannot be read.
    TestStateFile,
    /// Runs `check --before-restart` on the node, with the options `{command}`.
    CheckBeforeStart,
    /// Succeeds only if each of the addresses `{command}` refuses a connection.
    RequireClosedPorts,
    /// Listens at the `socat` address `{command}` for longer than a waiting server takes to dial again. Fails if one does.
    RequireNoConnection,
    /// Fails if a start of the server has succeeded since the time `{command}`.
    RequireNoLaterStart,
    /// Fails if Galera does not replicate the rows of a user's table, and prints the files or the options that show it.
    RequireReplicatedTables,
    /// Fails after [`Self::RecordDeletion`].
    RequireFirstDeletion,
    /// Creates the empty file `{marker}`.
    RecordDeletion,
    /// Deletes the contents of `{directory}`, except for the files that an SST does not replace. `{command}` has further
    /// tests of `find`.
    EmptyDirectory,
    /// Moves those contents to the new `{copy}`, which is on the same file system.
    MoveDirectory,
    /// Prints `cleared` if `{copy}` exists, and [`Self::EmptyDirectory`] would find nothing to delete.
    VerifyCleared,
    /// Prints `complete` if the server keeps all data in `{directory}`, and otherwise the options and tables that differ.
    CheckLayout,
    /// Prints `complete` if `{directory}` has no `.isl` file, and otherwise those files. Only a platform without
    /// [`Self::TransferOutsideTables`] has this operation.
    CheckOutsideTables,
    /// Fails if `{directory}` has a symbolic link to a database or a file.
    RequireNoLinks,
    /// Lists the contents of the directories `{command}`, for a person.
    ListDirectories,
    /// Prints the paths that the `.isl` files in `{directory}` name.
    ListOutsideTables,
    /// Applies the program `{command}`, which is `cp` or `mv`, to each of those files and its place in `{copy}`.
    TransferOutsideTables,
    /// Appends `{suffix}` to the name of each of the files `{command}` that exists.
    RenameOutsideTables,
    /// Prints the paths of the files in `{directory}` that pass the tests `{command}` of `find`.
    FindFiles,
    /// Copies those files into `{copy}`.
    CopyFiles,
    /// Copies the entries of `{directory}` that pass the tests `{command}` into `{save}`.
    CopyEntries,
    /// Writes the files in the shell variable `files` to the new archive `{copy}`, and fails unless a second reading gives
    /// the same archive.
    ArchiveFiles,
    /// Moves the files that [`Self::FindFiles`] would find into `{copy}`.
    MoveFiles,
    /// Deletes those files.
    DeleteFiles,
    /// Makes `mysql` the owner of those files.
    SetOwnerOfFiles,
    /// Makes `mysql` the owner of the files that the `.isl` files in `{directory}` name, and of their directories.
    SetOwnerOfOutsideTables,
    /// Creates the place in which a save is read: the directory `{copy}`, or a container without volumes.
    CreateReader,
    /// Copies the part `{part}` of a save into that place.
    CopyToReader,
    /// Writes the options of the node that a server needs to open a copy of its files, into `copy.cnf` in `{copy}`.
    WriteCopyOptions,
    /// Removes that file, which can have the passphrase of the encryption keys.
    RemoveCopyOptions,
    /// Lists the binary logs in `{copy}` whose names match `{pattern}`, in the file `copy.index`.
    IndexBinaryLogs,
    /// Prints all binary logs of a server, which decrypts them. `{command}` has the further options.
    ReadBinaryLogsOfServer,
    /// Starts a server with the first options `{command}` on `{copy}`, which must have no `.isl` file.
    StartOnCopy,
    /// Does the same for a copy that has the file of each outside table next to its `.isl` file.
    StartOnCopyWithOutsideTables,
    /// Dumps that server into the new `{file}` with the options `{command}`.
    DumpCopy,
    /// Opens a client on that server.
    QueryCopy,
    /// Stops that server.
    StopCopy,
    /// Runs the statements in the local `{file}` on the node's server. For a host, `{command}` is its SSH login.
    ApplyFile,
    /// Prints `complete` if the running server in `{directory}` has every table of the saved data directory `{copy}`, and
    /// otherwise the missing ones.
    CompareSavedTables,
    /// Dumps the running server into the new `{file}`, with the options `{command}`. A failed dump never has that name.
    Dump,
    /// Prints the binary logs in `{directory}` whose names match `{pattern}`, with the options `{command}`.
    ReadBinaryLogs,
    /// Prints where the data directory is, for a person.
    FindDatadir,
}

/// How operations are carried out on one platform.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlatformTable {
    /// The placeholder that stands for the container or pod if its name is unknown.
    #[serde(default)]
    pub target: String,
    /// Whether every start first recovers the position of the data. pc.recovery is safe only if it does.
    #[serde(default)]
    pub recovers_position: bool,
    /// Parts of commands that the operations share, by the placeholder that stands for them.
    #[serde(default, rename = "fragment")]
    pub fragments: BTreeMap<String, String>,
    #[serde(rename = "operation")]
    pub operations: BTreeMap<Operation, OperationSpec>,
}

/// Software that starts and stops the servers of a cluster by rules of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Manager {
    MariadbOperator,
    PerconaOperator,
    BitnamiChart,
    OpenstackOperator,
    /// Any other operator or Helm chart.
    UnknownOwner,
    /// Bitnami's image outside Kubernetes.
    BitnamiImage,
    /// Kolla-Ansible, which runs one container on each host.
    Kolla,
    Pacemaker,
    /// Something on a host that is neither the server's systemd unit nor Pacemaker.
    Unknown,
}

/// How a plan works with a [`Manager`].
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ManagerTable {
    /// What a person must know before any step.
    pub notice: String,
    /// Whether the commands were only taken from its documentation.
    #[serde(default)]
    pub is_untested: bool,
    /// Whether it starts a server that is down, and restarts one that is not Primary, until [`Operation::Stop`] forbids
    /// that.
    #[serde(default)]
    pub restarts_servers: bool,
    /// Parts of commands that its operations share, by the placeholder that stands for them.
    #[serde(default, rename = "fragment")]
    pub fragments: BTreeMap<String, String>,
    /// Whether it owns the pods. It then starts, stops and bootstraps their servers, and writes their cluster address.
    #[serde(default)]
    pub owns_pods: bool,
    /// The setting with which a user makes every start a bootstrap, and where it is. Empty if it has none.
    #[serde(default)]
    pub forced_bootstrap: String,
    /// The data directory of its image, unless that is the usual one.
    pub datadir: Option<String>,
    /// Whether every start first recovers the position of the data, although its platform does not.
    #[serde(default)]
    pub recovers_position: bool,
    /// The operations that are carried out on the container's host, with the commands for systemd.
    #[serde(default)]
    pub host_operations: Vec<Operation>,
    /// The operations that differ for a container that the manager has created only for a bootstrap.
    #[serde(default)]
    pub bootstrap_container: BTreeMap<Operation, OperationSpec>,
    /// The operations that replace or add to those of the platform.
    #[serde(rename = "operation")]
    pub operations: BTreeMap<Operation, OperationSpec>,
}

/// The commands for one operation on one platform.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OperationSpec {
    /// The command templates, in order. Empty if a person must follow `note`. Of an operation that prints a result, the
    /// last command prints it.
    #[serde(default)]
    pub run: Vec<LineTemplate>,
    /// Whether the templates are the parts of one command, because a later one needs a variable or the success of an
    /// earlier one.
    #[serde(default)]
    pub is_chained: bool,
    /// Sentences that a step adds to its own text on this platform.
    #[serde(default)]
    pub note: String,
    /// Whether the commands work only after [`Operation::OpenVolume`].
    #[serde(default)]
    pub needs_open_volume: bool,
}

/// One entry in the `run` of an operation.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
pub enum LineTemplate {
    Run(String),
    /// A guard: unless the command `require` succeeds, the later lines are not run.
    Require {
        require: String,
        /// What the command tests, as a clause without quotes.
        condition: String,
    },
}

/// The program and service names of each kind of server, by the placeholder that stands for them.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ProgramNames {
    pub mariadb: BTreeMap<String, String>,
    pub mysql: BTreeMap<String, String>,
    /// The names that differ for `garbd`.
    pub arbitrator: BTreeMap<String, String>,
    /// Parts of commands that several platforms share.
    #[serde(rename = "fragment")]
    pub fragments: BTreeMap<String, String>,
    /// The replacements that turn a command for MariaDB into one for MySQL, in the order in which they are made.
    pub forms: Vec<MysqlForm>,
}

/// A part of a command or statement that MySQL writes differently.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct MysqlForm {
    /// The oldest dialect that needs the replacement.
    pub since: Dialect,
    pub from: String,
    pub to: String,
}
