//! Writes a change as a clause. The results are not escaped.

use galera_rca_document::change::ChangeKind;
use galera_rca_node::host_facts::OperationKind;
use galera_rca_text::prose::format_name_list;

use super::{Entry, Subject};

/// Further packages are only counted.
const MAX_NAMED_PACKAGES: usize = 3;

/// Says what has changed, as in `mariadb-server was upgraded (11.8.9 to 11.8.10) by admin`.
pub(super) fn describe(Entry { subject, actor, .. }: &Entry) -> String {
    let object = subject.objects.first().map_or("", String::as_str);
    let user = actor.as_deref().unwrap_or("a user");

    let verb = match (subject.kind, subject.operation) {
        (ChangeKind::Version, _) => return format!("the server version changed from {}", describe_versions(subject)),
        (ChangeKind::Boot, _) => return "the host was booted".to_owned(),
        (_, Some(OperationKind::Command)) => return format!("{user} ran {object} with sudo"),
        (_, Some(OperationKind::StopCommand)) => return format!("{user} stopped or restarted the server with sudo"),
        (_, Some(OperationKind::Conffile)) => "replaced by the file of its package",
        (_, Some(OperationKind::Mount)) => "mounted",
        (_, Some(OperationKind::Service)) => "started",
        (_, Some(OperationKind::Install)) => "installed",
        (_, Some(OperationKind::Upgrade)) if is_reinstallation(subject) => "installed again",
        (_, Some(OperationKind::Upgrade)) => "upgraded",
        (_, Some(OperationKind::Remove)) => "removed",
        (_, Some(OperationKind::Configure)) => "configured",
        (_, Some(OperationKind::Boot) | None) => "modified",
    };

    let was = if subject.objects.len() == 1 { "was" } else { "were" };
    let has_versions = subject.kind == ChangeKind::ServerPackage && verb == "upgraded";
    let versions = if has_versions { format!(" ({})", describe_versions(subject)) } else { String::new() };
    let actor = actor.as_ref().map(|actor| format!(" by {actor}")).unwrap_or_default();
    format!("{} {was} {verb}{versions}{actor}", name_objects(subject))
}

/// Says how a change has stopped a server. The name of the node must follow.
pub(super) fn describe_stop(Entry { subject, actor, .. }: &Entry) -> String {
    let objects = name_objects(subject);
    let cause = match (subject.kind, subject.operation) {
        (ChangeKind::Command, _) => format!("a sudo command of {}", actor.as_deref().unwrap_or("a user")),
        (ChangeKind::RelatedPackage, _) => {
            return format!("needrestart, after an update of {objects}, probably restarted");
        }
        // A person can have stopped the server for the upgrade, which the log does not show.
        (ChangeKind::Version, _) => {
            return format!("a package upgrade ({}) probably stopped", describe_versions(subject));
        }
        (_, Some(OperationKind::Remove)) => format!("the removal of {objects}"),
        (_, Some(OperationKind::Configure)) => format!("the configuration of the package {objects}"),
        (_, Some(OperationKind::Upgrade)) if is_reinstallation(subject) => format!("a reinstallation of {objects}"),
        (_, Some(OperationKind::Upgrade)) => format!("a package upgrade ({})", describe_versions(subject)),
        _ => format!("the installation of {objects} {}", subject.versions[1]),
    };
    format!("{cause} stopped")
}

fn is_reinstallation(Subject { versions: [old, new], objects, .. }: &Subject) -> bool {
    old == new && objects.len() == 1
}

fn name_objects(Subject { kind, objects, .. }: &Subject) -> String {
    match objects.len() {
        1 if *kind == ChangeKind::OtherPackage => "an unrelated package".to_owned(),
        count if *kind == ChangeKind::OtherPackage => format!("{count} unrelated packages"),
        count if count > MAX_NAMED_PACKAGES => {
            format!("{} and {} more", objects[..MAX_NAMED_PACKAGES].join(", "), count - MAX_NAMED_PACKAGES)
        }
        _ => format_name_list(objects),
    }
}

/// Returns `OLD to NEW`. A version such as `1:11.8.9-0+deb13u1` has its revision only if nothing else differs.
fn describe_versions(subject: &Subject) -> String {
    let [old, new] =
        subject.versions.each_ref().map(|version| version.split_once(':').map_or(&**version, |(_, rest)| rest));
    let [old_release, new_release] = [old, new].map(|version| version.split(['-', '+']).next().unwrap_or(version));
    if old_release == new_release { format!("{old} to {new}") } else { format!("{old_release} to {new_release}") }
}
