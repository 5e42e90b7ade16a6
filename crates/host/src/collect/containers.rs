//! Selects the containers of a cluster by their Compose project or their names, and collects their files, using `docker`
//! or `podman`.

use std::io;
use std::path::Path;

use galera_rca_node::container::{Container, ContainerState, EngineHost, Runtime, SavedContainer};
use galera_rca_node::gaps::NO_STATUS_PREFIX;
use galera_rca_node::layout::{is_safe_host_name, mentions_database};
use serde_json::Value;

use super::bundle::{CollectObserver, CollectOptions, ContainerLog, NodeBundle};
use super::connection::Connection;
use super::error::{CollectError, ToolError};
use super::follow_up::CollectedNode;
use super::node::{NodeCollector, ShellLocation};
use super::shell::{self, StderrMode};
use super::ssh::SshTarget;
use super::stopped::copy_files;
use super::{container_host, window};
use crate::probe::container::{ContainerShell, ContainerTool};

/// An image whose name contains one of these words is not a server, even if the name also mentions the database.
const NON_SERVER_IMAGE_WORDS: [&str; 5] = ["clustercheck", "exporter", "maxscale", "proxy", "backup"];

/// A container of Docker or Podman that runs a database server.
pub struct SelectedContainer {
    /// The container CLI to run: `docker` or `podman`.
    engine: String,
    /// The way to run that program.
    tool: ContainerTool,
    /// The SSH host of the container, unless it is on this machine.
    host: Option<EngineHost>,
    name: String,
    /// The name of its directory in an archive, which is unique among the selected containers.
    label: String,
    /// The output of `inspect`.
    inspected: Result<Value, ToolError>,
}

/// Returns whether the name of an image suggests a database server.
pub(super) fn is_server_image(image: &Value) -> bool {
    let image = image.as_str().unwrap_or_default();
    mentions_database(image.as_bytes()) && !NON_SERVER_IMAGE_WORDS.iter().any(|word| image.contains(word))
}

/// Iterates over the items of a JSON array. Any other value has none.
pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns the JSON text of `object` with one more field.
pub(super) fn with_field(object: &Value, name: &str, value: &str) -> String {
    let mut fields = object.as_object().cloned().unwrap_or_default();
    fields.insert(name.to_owned(), value.into());
    Value::Object(fields).to_string()
}

/// Selects the running and stopped containers of `services` in the Compose project of the working directory. If
/// `services` is empty, selects the containers with a database image.
///
/// # Errors
/// Fails if the containers cannot be listed or none is selected.
pub fn of_compose_project(
    engine: &str,
    services: &[String],
    observer: &dyn CollectObserver,
) -> Result<Vec<SelectedContainer>, CollectError> {
    let list_ids = |flags: &[&str]| {
        shell::run_to_file(&[&[engine, "compose", "ps", "-q"], flags].concat(), StderrMode::Separate, observer)
    };
    // podman-compose always lists stopped containers too, and rejects `-a`.
    let ids = match list_ids(&["-a"]).or_else(|error| list_ids(&[]).map_err(|_| error)) {
        Ok(ids) => ids,
        // Without Compose, the engine only complains about `-q`.
        Err(ToolError::Failed { message }) if message.contains("unknown shorthand flag") => {
            return Err(CollectError::NoCompose { engine: engine.to_owned() });
        }
        Err(error) => return Err(CollectError::ListContainers(error)),
    };
    let ids = shell::read_text(&ids);
    let ids: Vec<&str> = ids.lines().filter(|id| is_safe_host_name(id)).collect();
    if ids.is_empty() {
        return Err(CollectError::NoServerContainer);
    }
    let inspected = shell::run_for_json(&[&[engine, "inspect"], &ids[..]].concat(), observer)
        .map_err(CollectError::InspectContainers)?;
    let mut selected = Vec::new();
    for container in items(&inspected) {
        let name = container["Name"].as_str().unwrap_or_default().trim_start_matches('/');
        let config = &container["Config"];
        let is_requested = services.iter().any(|service| config["Labels"]["com.docker.compose.service"] == *service);
        // `compose run` creates such a container, for example to recover a position.
        let is_finished_run =
            config["Labels"]["com.docker.compose.oneoff"] == "True" && container["State"]["Running"] != true;
        let is_server = is_requested || (services.is_empty() && is_server_image(&config["Image"]));
        if is_server && !is_finished_run && is_safe_host_name(name) {
            selected.push(SelectedContainer::local(engine, name, Ok(container.clone())));
        }
    }
    if selected.is_empty() { Err(CollectError::NoServerContainer) } else { Ok(selected) }
}

/// Selects the containers with these names, each of which is `NAME` or `[USER@]HOST:NAME`. `ssh_config` is passed to
/// `ssh -F`. A container that cannot be inspected is kept, and is reported as not reached.
///
/// # Errors
/// Fails if a name is invalid, or if no container can be inspected.
pub fn by_name(
    engine: &str,
    names: &[String],
    ssh_config: Option<&str>,
    observer: &dyn CollectObserver,
) -> Result<Vec<SelectedContainer>, CollectError> {
    let mut selected: Vec<SelectedContainer> = Vec::new();
    for address in names {
        let invalid = || CollectError::InvalidContainerName(address.clone());
        let (login, name) = address.rsplit_once(':').map_or((None, &**address), |(login, name)| (Some(login), name));
        if !is_safe_host_name(name) {
            return Err(invalid());
        }
        let Some(login) = login else {
            selected.push(SelectedContainer::local(
                engine,
                name,
                inspect(&ContainerTool::local(&[engine]), name, observer),
            ));
            continue;
        };
        let target = SshTarget::parse(login).ok_or_else(invalid)?;
        let mut container = SelectedContainer::remote(engine, &target, ssh_config, name, observer);
        if selected.iter().any(|other| other.label == container.label) {
            container.label = format!("{}-{name}", container.label);
        }
        selected.push(container);
    }
    if selected.iter().all(|container| container.inspected.is_err())
        && let Some(SelectedContainer { inspected: Err(error), .. }) = selected.pop()
    {
        return Err(CollectError::InspectContainers(error));
    }
    Ok(selected)
}

/// Returns the container of Docker or Podman that runs a server on a host, if there is exactly one.
pub(super) fn only_server_on(
    target: &SshTarget,
    ssh_config: Option<&str>,
    observer: &dyn CollectObserver,
) -> Option<SelectedContainer> {
    for engine in ["docker", "podman"] {
        for tool in remote_tools(engine, target, ssh_config) {
            let list = tool.argv(&["ps", "-a", "--format", "{{.Names}} {{.Image}}"]);
            let listed = match shell::run_to_file(&list, StderrMode::Separate, observer) {
                Ok(file) => shell::read_text(&file),
                Err(error) if error.to_string().contains("not found") => break,
                Err(_) => continue,
            };
            let rows = listed.lines().filter_map(|line| line.split_once(' '));
            let servers = Vec::from_iter(rows.filter(|(_, image)| is_server_image(&Value::from(*image))));
            if let [(name, _)] = servers[..]
                && is_safe_host_name(name)
            {
                return Some(SelectedContainer::remote(engine, target, ssh_config, name, observer));
            }
        }
    }
    None
}

/// Returns the engine of a host as its login user runs it, and with `sudo`. Podman keeps the containers of each user apart.
fn remote_tools(engine: &str, target: &SshTarget, ssh_config: Option<&str>) -> [ContainerTool; 2] {
    let ssh = ContainerTool { ssh: target.command(ssh_config), command: Vec::new() };
    [ssh.with(&[engine]), ssh.with(&["sudo", "-n", engine])]
}

fn inspect(tool: &ContainerTool, name: &str, observer: &dyn CollectObserver) -> Result<Value, ToolError> {
    shell::run_for_json(&tool.argv(&["container", "inspect", name]), observer).map(|list| list[0].clone())
}

impl SelectedContainer {
    fn local(engine: &str, name: &str, inspected: Result<Value, ToolError>) -> Self {
        let (tool, name) = (ContainerTool::local(&[engine]), name.to_owned());
        Self { engine: engine.to_owned(), tool, host: None, label: name.clone(), name, inspected }
    }

    /// Inspects a container on an SSH host, with `sudo` if the login user cannot.
    fn remote(
        engine: &str,
        target: &SshTarget,
        ssh_config: Option<&str>,
        name: &str,
        observer: &dyn CollectObserver,
    ) -> Self {
        let [mut tool, with_sudo] = remote_tools(engine, target, ssh_config);
        let (mut inspected, mut needs_sudo) = (inspect(&tool, name, observer), false);
        let is_refused = |error: &ToolError| {
            let message = error.to_string().to_lowercase();
            !message.starts_with("ssh:") && !message.contains("publickey")
        };
        if inspected.as_ref().is_err_and(is_refused)
            && let Ok(description) = inspect(&with_sudo, name, observer)
        {
            (tool, inspected, needs_sudo) = (with_sudo, Ok(description), true);
        }
        let host = Some(EngineHost { login: target.login(), needs_sudo });
        Self { tool, host, label: target.host.clone(), ..Self::local(engine, name, inspected) }
    }

    /// Returns the way into the container.
    pub fn shell(&self) -> ContainerShell {
        ContainerShell::new(&self.label, self.tool.with(&["exec", "-i", &self.name]))
    }

    /// Returns the description of the container, or `None` if it could not be inspected.
    pub fn describe(&self) -> Option<Container> {
        self.description(self.inspected.as_ref().ok()?).container
    }

    fn description(&self, inspected: &Value) -> SavedContainer {
        let mut saved = SavedContainer::from_platform(&self.name, [with_field(inspected, "Engine", &self.engine)]);
        if let Some(Runtime::Engine(engine)) = saved.container.as_mut().map(|container| &mut container.runtime) {
            engine.host.clone_from(&self.host);
        }
        saved
    }

    /// Collects the container's description, output, server files and status. Anything unavailable is recorded as a gap
    /// in the bundle.
    ///
    /// # Errors
    /// Fails if a temporary file cannot be written.
    pub fn fetch<'a>(&self, options: CollectOptions<'a>) -> io::Result<CollectedNode<'a>> {
        let inspected = match &self.inspected {
            Ok(inspected) => inspected,
            Err(error) => return Ok(NodeBundle::unreachable(&self.label, &error.to_string()).into()),
        };
        let mut node = self.fetch_as(inspected, options)?;
        let Some(container) = self.describe().filter(Container::is_of_kolla) else { return Ok(node) };
        // Its unit restarts it without end, so it may have exited during the collection, which ends the shell in it.
        if !container.is_stopped()
            && let Ok(current) = inspect(&self.tool, &self.name, options.observer)
            && current["State"]["FinishedAt"] != inspected["State"]["FinishedAt"]
        {
            node = self.fetch_as(&current, options)?;
        }
        let destination = container.data_mount(None).map(|mount| mount.destination.as_str());
        let mount = items(&inspected["Mounts"]).find(|mount| mount["Destination"].as_str() == destination);
        if let Some(volume) = mount.and_then(|mount| mount["Source"].as_str()).filter(|path| path.starts_with('/')) {
            let shell = [self.tool.ssh.clone(), vec!["sh".to_owned()]].concat();
            container_host::add_to(node.bundle_mut(), shell, Path::new(volume), options)?;
        }
        Ok(node)
    }

    /// Collects the container in the state that `inspected` shows.
    fn fetch_as<'a>(&self, inspected: &Value, options: CollectOptions<'a>) -> io::Result<CollectedNode<'a>> {
        let Self { tool, name, label, .. } = self;
        let description = self.description(inspected);
        let mut bundle = NodeBundle::new(label);
        bundle.path_prefix = "containers/".to_owned();
        bundle.add_description(&description)?;
        let container =
            description.container.unwrap_or_else(|| Container { name: name.clone(), ..Container::default() });
        // A server that fails early does not log its name, which its peers know it by.
        let host_name = inspected["Config"]["Hostname"].as_str();
        let is_generated = |host_name: &&str| inspected["Id"].as_str().is_some_and(|id| id.starts_with(host_name));
        if let Some(node_name) = container.option("wsrep_node_name").or(host_name.filter(|name| !is_generated(name))) {
            bundle.append_text("hostname", &format!("{node_name}\n"))?;
        }
        let log_of = |range: String| ContainerLog {
            file_name: "current.log".to_owned(),
            argv: tool.argv(&["logs", &range, name]),
            stderr_mode: StderrMode::Merged,
        };
        let mut log = log_of(format!("--since={}", options.since.timestamp()));
        let mut output = log.fetch(options);
        if let Ok(recent) = &output
            && window::lacks_last_run(&recent.file)?
        {
            log = log_of(format!("--tail={}", window::LAST_RUN_LINES));
            output = log.fetch(options).or(output);
        }
        bundle.add_output(log, output);
        if container.state == ContainerState::Running {
            match Connection::open(self.shell().argv(&["sh"]), options) {
                Ok(connection) => {
                    let location = ShellLocation::Container;
                    return Ok(NodeCollector::new(connection, location, options, bundle)
                        .collect(Some(&container))
                        .into());
                }
                Err(error) => {
                    bundle.has_timed_out |= error.kind() == io::ErrorKind::TimedOut;
                    bundle.gaps.push(format!("{NO_STATUS_PREFIX}{error}"));
                }
            }
        }
        copy_files(tool, &container, options, &mut bundle)?;
        Ok(bundle.into())
    }
}
