//! The direction of the parts: each uses only those before it, few touch the outside world, one prints.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

/// The rooms, from the ground up.
const ORDER: [&str; 11] =
    ["log", "rules", "digest", "node", "input", "document", "engine", "machine", "report", "page", "cli"];

/// What is pure: text in, data out.
const PURE: [&str; 12] = [
    "log",
    "node",
    "engine/catalogue",
    "document",
    "digest",
    "engine/diagnose",
    "engine/check",
    "engine/bootstrap",
    "engine/follow",
    "engine/stall",
    "engine/verify",
    "report",
];

/// What a pure part must not know.
const OUTSIDE: [&str; 10] = [
    "std::fs",
    "std::env",
    "std::net",
    "std::process",
    "std::thread",
    "SystemTime",
    "Instant::now",
    "Local::now",
    "Utc::now",
    "io::stdin",
];

/// Who opens files: logs, rules, and what a diagnosis is held against.
const OPENS_FILES: [&str; 5] = ["input", "rules/folder.rs", "machine/collect", "machine/probe", "cli"];

/// Who reads the environment, the arguments and the clock.
const KNOWS_THE_WORLD: [&str; 2] = ["cli", "machine/probe"];

struct Source {
    /// Below `src`, with `/`.
    path: String,
    /// Without comments and without tests.
    code: String,
}

fn sources() -> Vec<Source> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut files = Vec::new();
    collect(&root, &mut files);
    files.sort();
    assert!(files.len() > 50, "the sources are found");
    files
        .into_iter()
        .map(|file| {
            let path = file.strip_prefix(&root).expect("below src").to_string_lossy().replace('\\', "/");
            Source { path, code: code(&fs::read_to_string(&file).expect("UTF-8")) }
        })
        .collect()
}

fn collect(folder: &Path, files: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        let name = path.file_name().expect("a name").to_string_lossy().into_owned();
        if path.is_dir() {
            collect(&path, files);
        } else if name.ends_with(".rs") && !["tests.rs", "scratch.rs", "build.rs"].contains(&&*name) {
            files.push(path);
        }
    }
}

/// Test modules stand at the end of a file; helpers of tests are in `tests.rs` and `scratch.rs`.
fn code(text: &str) -> String {
    let mut out = String::new();
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        let begins_tests = lines.peek().is_some_and(|next| next.starts_with("mod tests {"));
        if line == "#[cfg(test)]" && begins_tests {
            break;
        }
        if !line.trim_start().starts_with("//") {
            let _ = writeln!(out, "{line}");
        }
    }
    out
}

fn part(path: &str) -> &str {
    path.split('/').next().unwrap_or(path)
}

fn is_below(path: &str, place: &str) -> bool {
    path == place || path == format!("{place}.rs") || path.starts_with(&format!("{place}/"))
}

/// The parts named after `crate::`, alone or in braces.
fn uses(code: &str) -> Vec<&str> {
    let mut found = Vec::new();
    for (at, marker) in code.match_indices("crate::") {
        let rest = &code[at + marker.len()..];
        let names = match rest.strip_prefix('{').and_then(|list| list.split_once('}')) {
            Some((list, _)) => list.split(',').collect(),
            None => vec![rest],
        };
        for name in names {
            let name = name.trim_start();
            let end = name.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(name.len());
            found.push(&name[..end]);
        }
    }
    found
}

#[test]
fn each_room_uses_only_those_below_it() {
    let place = |name: &str| ORDER.iter().position(|part| *part == name);
    let mut wrong = Vec::new();
    for source in sources() {
        // The lowest three are crates, which Cargo holds to it.
        let Some(own) = place(part(&source.path)).filter(|own| *own >= 3) else { continue };
        for used in uses(&source.code) {
            let Some(other) = place(used) else {
                wrong.push(format!("{}: crate::{used} is no room that is known here", source.path));
                continue;
            };
            if other > own {
                wrong.push(format!("{}: {} must not use {used}", source.path, ORDER[own]));
            }
        }
    }
    assert_eq!(wrong, Vec::<String>::new());
}

#[test]
fn pure_parts_touch_nothing_outside() {
    for source in sources() {
        if !PURE.iter().any(|place| is_below(&source.path, place)) {
            continue;
        }
        for word in OUTSIDE {
            assert!(!source.code.contains(word), "{} must not use {word}", source.path);
        }
    }
}

#[test]
fn files_are_opened_in_few_places() {
    for source in sources() {
        let opens = ["std::fs", "fs::read", "File::open", "OpenOptions"].iter().any(|word| source.code.contains(word));
        let may = OPENS_FILES.iter().any(|place| is_below(&source.path, place) || source.path == *place);
        assert!(may || !opens, "{} must not open files", source.path);
    }
}

/// A new file goes through `cli/output.rs`, which knows what must not be replaced and whose links not to follow.
/// A temporary file without a name can be neither.
#[test]
fn one_place_writes_files() {
    const WRITES: [&str; 16] = [
        "OpenOptions",
        "File::create",
        "File::options",
        "fs::write",
        "fs::copy",
        "fs::rename",
        "fs::hard_link",
        "fs::remove_",
        "fs::create_dir",
        "DirBuilder",
        "set_permissions",
        "fs::symlink(",
        "OFlags",
        "renameat",
        "NamedTempFile",
        "tempfile_in",
    ];
    for source in sources() {
        let writes: Vec<_> = WRITES.iter().filter(|word| source.code.contains(**word)).collect();
        let may = source.path == "cli/output.rs";
        assert!(may || writes.is_empty(), "{} must not use {writes:?}: write through cli/output.rs", source.path);
    }
}

/// Or `mcp` could be led out of its roots. It follows no log.
#[test]
fn inputs_are_opened_within_the_roots() {
    let readers =
        ["input", "digest", "engine", "cli/secrets", "cli/logs", "cli/check", "cli/bootstrap", "machine/probe/file"];
    for source in sources() {
        let is = |place: &&str| is_below(&source.path, place);
        if readers.iter().any(is) && !["input/roots", "input/tail"].iter().any(is) {
            for word in ["File::open", "fs::read(", "fs::read_to_string", "fs::read_dir", ".read_dir()"] {
                assert!(!source.code.contains(word), "{} must not use {word}: input::roots has it", source.path);
            }
        }
    }
}

#[test]
fn few_parts_know_clock_and_environment() {
    for source in sources() {
        let asks = ["std::env", "env::var", "Local::now", "Utc::now", "SystemTime", "Instant::now", "std::net"];
        let asks: Vec<_> = asks.iter().filter(|word| source.code.contains(**word)).collect();
        let may = KNOWS_THE_WORLD.iter().any(|place| is_below(&source.path, place));
        assert!(may || asks.is_empty(), "{} must not use {asks:?}", source.path);
    }
}

#[test]
fn only_the_command_line_prints() {
    for source in sources() {
        // `eprintln!` ends like `println!`.
        let prints = ["println!", "print!", "dbg!", "io::stdout", "io::stderr"];
        let prints: Vec<_> = prints.iter().filter(|word| source.code.contains(**word)).collect();
        // The standard output of the page's engine is read by its worker.
        assert!(
            part(&source.path) == "cli"
                || ["page/main.rs", "page/unpack.rs"].contains(&&*source.path)
                || prints.is_empty(),
            "{} must not use {prints:?}",
            source.path
        );
    }
}

/// What only these files do, and why that is right.
const MAY: &[(&str, &str, &str)] = &[
    ("cli/follow/hook.rs", "Command::new", "starts the user's own program, without a shell"),
    ("cli/follow/metrics.rs", "TcpListener", "serves metrics on an address of the machine itself"),
    ("cli/follow/sinks/http.rs", "Agent::", "posts alerts to the URLs that the user has given"),
    ("cli/mcp/http.rs", "TcpListener", "serves assistants on an address of the machine itself"),
    ("cli/mcp/server.rs", "Command::new", "starts this very program for each call, without a shell"),
    ("cli/open/screen.rs", "Command::new", "starts a fixed script that gives the terminal back after a crash"),
    ("cli/pager.rs", "Command::new", "starts the user's own pager; no text of a log is in its command"),
    ("machine/collect/shell.rs", "Command::new", "starts the user's own ssh, kubectl, docker or podman"),
    ("machine/probe/handshake.rs", "TcpStream", "asks the group port of a peer, once and briefly"),
    ("machine/probe/handshake/connection.rs", "TcpStream", "the same connection"),
    ("machine/probe/port.rs", "TcpStream", "sees whether a port answers, and closes it at once"),
    ("machine/probe/program.rs", "Command::new", "runs what only looks, after the user has agreed, without a shell"),
    ("machine/probe/site.rs", "UdpSocket", "an address to which a socket can be bound is our own; nothing is sent"),
];

#[test]
fn nothing_is_unsafe_and_nobody_talks_to_the_network() {
    for source in sources() {
        for word in ["unsafe {", "unsafe fn", "TcpStream", "UdpSocket", "TcpListener", "Agent::", "Command::new"] {
            let may = MAY.iter().any(|(path, allowed, _)| *path == source.path && *allowed == word);
            assert!(may || !source.code.contains(word), "{} must not use {word}", source.path);
        }
    }
}

/// A file that is no module of a binary is not compiled, and its tests would be lost without a word.
#[test]
fn every_file_of_tests_is_run() {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let names = |folder: &Path| {
        let files = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
        let files = files.filter(|file| file.extension().is_some_and(|extension| extension == "rs"));
        files.map(|file| file.file_stem().expect("a name").to_string_lossy().into_owned()).collect::<Vec<_>>()
    };
    assert_eq!(names(&tests), Vec::<String>::new(), "each would be a binary of its own: move them to tests/suite");
    for binary in ["suite", "live"] {
        let folder = tests.join(binary);
        let main = fs::read_to_string(folder.join("main.rs")).expect("a binary");
        for name in names(&folder).iter().filter(|name| *name != "main") {
            assert!(main.contains(&format!("\nmod {name};\n")), "tests/{binary}/main.rs lacks mod {name}");
        }
    }
}
