//! The errors that prevent a collection from starting, and the errors of the local tools that it runs.

use std::io;

/// Why the pods or containers of a cluster could not be determined.
#[derive(Debug, thiserror::Error)]
pub enum CollectError {
    #[error("cannot list the pods: {0}")]
    ListPods(ToolError),
    /// A requested StatefulSet does not exist, or none was requested and there is not exactly one candidate.
    /// `available` lists the StatefulSets in the namespace.
    #[error(
        "specify the cluster's StatefulSet, or another namespace with -n; this namespace has these StatefulSets: {}",
        join_or_none(available)
    )]
    StatefulSetNotIdentified { available: Vec<String> },
    #[error("the StatefulSet has no pods, and no volume claims of earlier pods could be listed")]
    NoPods,
    #[error("cannot list the containers: {0}")]
    ListContainers(ToolError),
    /// The engine has no `compose` command. Podman has one since version 4.7.
    #[error(
        "'{engine} compose' is not available; install it, or name the containers with --containers={engine} NAME..."
    )]
    NoCompose { engine: String },
    #[error("cannot inspect the containers: {0}")]
    InspectContainers(ToolError),
    #[error("this Compose project has no database container; change to the project directory, or specify the services")]
    NoServerContainer,
    #[error("invalid container name {0:?}; use NAME, or HOST:NAME for a container on an SSH host")]
    InvalidContainerName(String),
}

/// Why a run of `kubectl`, `docker` or `podman` gave no usable output.
#[derive(Debug, thiserror::Error)]
pub enum ToolError {
    /// The tool could not be started, exceeded a limit, or its output could not be stored.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The tool exited with a failure status. `message` holds the last lines of its standard error.
    #[error("{message}")]
    Failed { message: String },
    #[error("the output is not valid JSON: {0}")]
    InvalidJson(serde_json::Error),
}

fn join_or_none(names: &[String]) -> String {
    let joined = names.join(", ");
    if joined.is_empty() { "none".to_owned() } else { joined }
}
