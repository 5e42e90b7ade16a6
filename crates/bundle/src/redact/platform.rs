//! Learns the names in what a container platform says: descriptions, events, and the errors of `kubectl` and `docker`.
//!
//! A report quotes these, whereas the `container` module writes a description anew.

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::container::{Container, ContainerState, MountSource, Runtime, STOP_IMAGE};
use galera_rca_node::layout::is_generic_path;
use galera_rca_node::supervision::Supervision;
use memchr::memmem;

use super::common_words::is_generic_name;
use super::container::common_image_name;
use super::{Redactor, SecretTextKind};

/// Precedes the message in a line that was made from an event of a pod.
const EVENT_PREFIX: &str = "kubelet: ";

impl Redactor {
    /// Adds the names in the description of what runs a server. Its text can then be redacted like any other.
    pub fn learn_from_supervision(&mut self, supervision: &Supervision) {
        let process = supervision.process.iter().filter(|process| !process.is_in_server_unit());
        let mut names = Vec::from_iter(process.filter_map(|process| process.control_group.strip_suffix(".service")));
        if let Some(resource) = &supervision.pacemaker {
            // The id of a clone is usually that of its resource with a suffix, and is then replaced along with it.
            names.extend([resource.name.as_str(), &resource.node]);
            names.extend(Some(resource.clone.as_str()).filter(|clone| !clone.starts_with(&resource.name)));
            names.extend(resource.nodes.iter().map(|node| node.name.as_str()));
            for (name, value) in resource.parameters.iter().filter_map(|parameter| parameter.split_once('=')) {
                match name {
                    "check_user" => self.add_name(NameKind::User, value),
                    _ if value.starts_with('/') => self.add_path_parts(value.trim_end_matches(".log")),
                    _ => names.extend(value.trim_start_matches("gcomm://").split([',', ';', ':', ' '])),
                }
            }
        }
        names.retain(|name| !name.is_empty() && !is_generic_name(name) && *name != "pacemaker");
        names.into_iter().for_each(|name| self.add_host(name));
    }

    /// Learns everything about a container or pod that a diagnosis or a command can show.
    pub fn add_platform_names(&mut self, container: &Container) {
        let mut names = vec![container.name.as_str()];
        let mut words = Vec::from_iter(container.entrypoint.iter().chain(&container.args));
        match &container.runtime {
            Runtime::Engine(engine) => {
                names.extend(engine.host.iter().flat_map(|host| host.login.split('@')));
                if let Some(compose) = &engine.compose {
                    names.extend([compose.service.as_str(), compose.project.as_str()]);
                    compose.working_dir.iter().chain(&compose.files).for_each(|path| self.add_path_parts(path));
                }
            }
            Runtime::Kubernetes(pod) => {
                names.extend([pod.namespace.as_str(), pod.container.as_str()]);
                // A context can have any form, such as an ARN with the number of an account.
                for value in pod.context.iter().chain(&pod.kubeconfig).filter(|value| !is_generic_name(value)) {
                    match value.contains([':', '/', '@']) {
                        true => self.add_text(SecretTextKind::Value, value.as_bytes()),
                        false => names.push(value),
                    }
                }
                names.extend(container.name.rsplit_once('-').map(|(set, _)| set));
                names.extend(pod.operator.as_ref().map(|operator| operator.resource.as_str()));
                words.extend(pod.stateful_set.iter().flat_map(|set| &set.template_args));
            }
        }
        for mount in &container.mounts {
            match &mount.source {
                MountSource::Claim(claim) => {
                    names.push(claim);
                    names.extend(claim.strip_suffix(&format!("-{}", container.name)));
                }
                MountSource::Volume(name)
                | MountSource::HostPath(name)
                | MountSource::ConfigMap(name)
                | MountSource::Secret(name)
                | MountSource::Other(name) => self.add_path_parts(name),
            }
            mount.sub_path.iter().chain([&mount.destination]).for_each(|path| self.add_path_parts(path));
        }
        names.into_iter().filter(|name| !is_generic_name(name)).for_each(|name| self.add_host(name));
        words.into_iter().for_each(|word| self.learn_from_command_word(word));
        // These lines cite what the container does not have as a field: the name of a pod's volume, and a probe.
        let probe = container.readiness_probe.iter().map(|probe| &probe.line);
        for line in container.mounts.iter().map(|mount| &mount.line).chain(probe) {
            line.text.split_once(": ").into_iter().for_each(|(_, value)| self.learn_from_command_word(value));
        }
        container.image.iter().for_each(|image| self.add_image(image));
        if let ContainerState::Waiting { message: Some(message), .. } = &container.state {
            // The message can have any form, so it is replaced as a whole. A sentence quotes it without its period.
            self.add_text(SecretTextKind::Value, message.trim_end_matches('.').as_bytes());
            self.learn_from_platform_message(message);
        }
    }

    /// Learns from an error or event of a platform. These put the names of accounts and objects in double quotes.
    pub fn learn_from_platform_message(&mut self, message: &str) {
        self.end_log();
        self.learn_from_text(message);
        self.end_log();
        let segments = Vec::from_iter(message.split('"').map(|segment| segment.trim_end_matches('\\')));
        for window in segments.windows(3) {
            let (label, name) = (window[0].trim_end().rsplit(' ').next().unwrap_or_default(), window[1]);
            match label.to_ascii_lowercase().as_str() {
                "user" | "serviceaccount" => self.add_name(NameKind::User, name),
                _ if name.contains(char::is_whitespace) || is_generic_name(name) || name.contains("://") => {}
                "image" | "reference" => self.add_image(name),
                _ => self.add_path_parts(name),
            }
        }
        for word in message.split([' ', '"']).filter(|word| word.contains('/') && !word.contains("://")) {
            // What follows a colon is a port, a tag or the rest of the sentence.
            let path = word.trim_matches(['\'', '(', ')', ',', '.', '\\']);
            path.split([':', '=']).filter(|part| part.contains('/')).for_each(|part| self.add_path_parts(part));
        }
        if let Some((_, machine)) =
            message.strip_prefix("Successfully assigned ").and_then(|rest| rest.split_once(" to "))
        {
            self.add_host(machine);
        }
    }

    /// Learns from those lines of `text` that were made from the events of a pod.
    pub fn learn_from_pod_events(&mut self, text: &[u8]) {
        for start in memmem::find_iter(text, EVENT_PREFIX) {
            let message = text[start + EVENT_PREFIX.len()..].split(|byte| *byte == b'\n').next().unwrap_or_default();
            self.learn_from_platform_message(&String::from_utf8_lossy(message));
        }
    }

    /// Learns from a word of a command, from which the passwords have been removed.
    fn learn_from_command_word(&mut self, word: &str) {
        if word.starts_with('-') {
            self.learn_from_single_line(word.as_bytes());
            word.split_once('=')
                .filter(|(_, value)| value.starts_with('/'))
                .into_iter()
                .for_each(|(_, path)| self.add_path_parts(path));
        } else if !word.contains(' ') && !word.starts_with("CMD") {
            self.add_path_parts(word);
        }
    }

    /// Learns the registry and the repository of an image, and its name and tag unless they are common.
    fn add_image(&mut self, image: &str) {
        if image == STOP_IMAGE {
            return;
        }
        let (repository, last_part) = image.rsplit_once('/').unwrap_or(("", image));
        for (index, part) in repository.split('/').enumerate() {
            if index == 0 && part.contains(['.', ':']) { self.add_host(part) } else { self.add_path_parts(part) }
        }
        if common_image_name(image).is_none() {
            self.add_name(NameKind::File, image);
            last_part.split([':', '@']).for_each(|part| self.add_path_parts(part));
        }
    }

    /// Learns the components of a path, or the name of an object, unless they are generic.
    fn add_path_parts(&mut self, path: &str) {
        for part in path.split('/').filter(|part| !is_generic_name(part) && !is_generic_path(part)) {
            self.add_name(NameKind::Directory, part);
        }
    }
}
