//! Checks the rules of `ARCHITECTURE.md` against the source text: the order of the crates, and which code may use
//! files, the environment, the terminal, the network and other processes.
//!
//! The rules apply to `src/` and `crates/*/src/`. Tests, build scripts and `xtask/` are exempt. All paths are relative
//! to the repository root, and a path in a list stands for a directory or a file, with or without `.rs`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use regex::Regex;

use crate::support::repo_root;
use crate::support::wait::TimedCommand as _;

/// The library crates, from the lowest layer to the highest. Each may depend only on those before it.
const CRATE_ORDER: &[&str] = &[
    "features",
    "log",
    "rules",
    "builtin",
    "scan",
    "node",
    "text",
    "rows",
    "merge",
    "model",
    "readiness",
    "input",
    "host",
    "plan",
    "document",
    "diagnosis",
    "session",
    "analyzer",
    "report",
    "bundle",
    "page",
];

/// The modules of the crate `diagnosis`. Each may import only those before it, and `pipeline` may import all.
const DIAGNOSIS_MODULE_ORDER: &[&str] = &[
    "description",
    "finding",
    "situation",
    "matching",
    "write",
    "group",
    "check",
    "verify",
    "inputs",
    "diagnose",
    "answer",
    "restart",
    "follow",
];

/// The crates that only compute: they take text or data and return data.
const PURE_CRATES: &[&str] = &[
    "crates/log",
    "crates/builtin",
    "crates/scan",
    "crates/model",
    "crates/node",
    "crates/text",
    "crates/rows",
    "crates/merge",
    "crates/readiness",
    "crates/plan",
    "crates/document",
    "crates/diagnosis",
    "crates/report",
    "crates/bundle",
];

/// Names that read the environment or the clock, or give access to the network.
const ENVIRONMENT_APIS: &[&str] =
    &["std::env", "env::var", "std::net", "SystemTime", "Instant::now", "Local::now", "Utc::now"];

/// The only files that may use the network or start a process, each with the name that it may use and the reason.
const NETWORK_AND_PROCESS_ALLOWLIST: &[(&str, &str, &str)] = &[
    ("src/follow/hook.rs", "Command::new", "runs the user's hook program, without a shell"),
    ("src/follow/metrics.rs", "TcpListener", "serves metrics on a local address"),
    ("src/follow/sinks/http.rs", "Agent::", "posts alerts to the URLs that the user configured"),
    ("src/mcp/http.rs", "TcpListener", "serves MCP on a local address"),
    ("src/mcp/server.rs", "Command::new", "runs this program for each tool call, without a shell"),
    ("src/open/screen.rs", "Command::new", "runs a fixed script that restores the terminal after a crash"),
    ("src/pager.rs", "Command::new", "runs the user's pager, with no log text in the command"),
    ("crates/host/src/collect/shell.rs", "Command::new", "runs the user's ssh, kubectl, docker or podman"),
    ("crates/host/src/probe/local_node.rs", "UdpSocket", "binds an address to see if it is local, and sends nothing"),
    ("crates/host/src/probe/port.rs", "Socket::new", "tests whether a port is open, without completing a connection"),
    ("crates/host/src/probe/program.rs", "Command::new", "runs read-only commands with consent, without a shell"),
];

/// A source file of the program or of a library crate.
struct SourceFile {
    path: PathBuf,
    /// The text without comment lines and without the test module.
    code: String,
}

impl SourceFile {
    fn is_in(&self, locations: &[&str]) -> bool {
        locations
            .iter()
            .any(|location| self.path.starts_with(location) || self.path.with_extension("") == Path::new(location))
    }
}

/// Returns the paths of all Rust files below `directory`, relative to the repository root.
fn rust_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(repo_root().join(directory)).expect("the directory exists") {
        let path = directory.join(entry.expect("the directory is readable").file_name());
        if repo_root().join(&path).is_dir() {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files.sort();
    files
}

fn read(path: impl AsRef<Path>) -> String {
    let path = repo_root().join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn source_files() -> Vec<SourceFile> {
    let mut paths = rust_files(Path::new("src"));
    for name in CRATE_ORDER {
        paths.extend(rust_files(&Path::new("crates").join(name).join("src")));
    }
    // These files hold only tests and their helpers.
    paths.retain(|path| !path.ends_with("tests.rs") && !path.ends_with("crates/input/src/scratch.rs"));
    assert!(paths.len() > 50, "only {} source files were found", paths.len());
    paths.into_iter().map(|path| SourceFile { code: production_code(&read(&path)), path }).collect()
}

/// Removes the comment lines and the test module, which is always at the end of a file.
fn production_code(text: &str) -> String {
    let before_tests = text.split_once("\n#[cfg(test)]\nmod tests {").map_or(text, |(before, _)| before);
    let lines: Vec<&str> = before_tests.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    lines.join("\n")
}

/// Asserts that no source file uses one of `names` unless `is_allowed` accepts the file and the name.
///
/// A name that begins with a capital letter must begin an identifier, so `File::open` does not match `LogFile::open`.
#[track_caller]
fn assert_restricted(names: &[&str], rule: &str, is_allowed: impl Fn(&SourceFile, &str) -> bool) {
    let mut violations = Vec::new();
    for file in source_files() {
        for name in names {
            let is_type = name.starts_with(char::is_uppercase);
            let is_use = |(offset, _)| !is_type || !file.code[..offset].ends_with(char::is_alphanumeric);
            if file.code.match_indices(name).any(is_use) && !is_allowed(&file, name) {
                violations.push(format!("{} uses {name}", file.path.display()));
            }
        }
    }
    assert!(violations.is_empty(), "{rule}:\n{}", violations.join("\n"));
}

/// Cargo rejects only cycles, so this test keeps a lower layer from gaining a dependency on an unrelated higher one.
#[test]
fn each_crate_depends_only_on_lower_layers() {
    let dependency = Regex::new(r"(?m)^galera-rca-([a-z]+)").expect("a valid regex");
    let layer = |name: &str| {
        let position = CRATE_ORDER.iter().position(|known| *known == name);
        position.unwrap_or_else(|| panic!("add the crate {name} to CRATE_ORDER"))
    };
    for entry in fs::read_dir(repo_root().join("crates")).expect("the directory exists").flatten() {
        if !entry.path().is_dir() {
            continue;
        }
        let name = entry.file_name().display().to_string();
        let own_layer = layer(&name);
        for captures in dependency.captures_iter(&read(entry.path().join("Cargo.toml"))) {
            assert!(layer(&captures[1]) < own_layer, "the crate {name} must not depend on {}", &captures[1]);
        }
    }
}

/// The renderer also runs in the browser page, and the library must never run a command.
#[test]
fn neither_the_renderer_nor_the_library_depends_on_the_host_crate() {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--frozen", "--workspace", "--prefix=none", "--edges=normal,build"]);
    let output = tree.arg("--invert=galera-rca-host").current_dir(repo_root()).timed_output().expect("cargo runs");

    let dependents = String::from_utf8_lossy(&output.stdout);
    assert!(dependents.contains("galera-rca "), "{}", String::from_utf8_lossy(&output.stderr));
    for name in ["report", "analyzer"] {
        assert!(!dependents.contains(&format!("galera-rca-{name} ")), "{name} depends on host:\n{dependents}");
    }
}

/// `builtin` is compiled again whenever a rule changes, and so is every crate that depends on it.
#[test]
fn editing_a_rule_does_not_recompile_the_analysis() {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--frozen", "--workspace", "--prefix=none", "--edges=normal,build"]);
    let output = tree.arg("--invert=galera-rca-builtin").current_dir(repo_root()).timed_output().expect("cargo runs");
    let dependents = String::from_utf8_lossy(&output.stdout);
    assert!(dependents.contains("galera-rca-session "), "{}", String::from_utf8_lossy(&output.stderr));
    for name in ["scan", "model", "plan", "diagnosis"] {
        assert!(!dependents.contains(&format!("galera-rca-{name} ")), "{name} depends on builtin:\n{dependents}");
    }
}

/// Every crate above the one that embeds a table is compiled again when that table changes.
#[test]
fn only_builtin_embeds_the_tables() {
    let embeds_table = Regex::new(r"include(_str|_bytes)?!\([^;]*rules/(tables|releases|\x22)").expect("a valid regex");
    for file in source_files() {
        assert!(!embeds_table.is_match(&file.code), "{} embeds a table", file.path.display());
    }
}

/// Otherwise `cargo test` would compile most dependencies again after `cargo run`.
#[test]
fn development_dependencies_enable_no_further_features() {
    let packages = |edges: &str| {
        let mut tree = Command::new(env!("CARGO"));
        tree.args(["tree", "--frozen", "--prefix=none", "--format={p} {f}", "--edges", edges]);
        let output = tree.current_dir(repo_root()).timed_output().expect("cargo runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        BTreeSet::from_iter(text.lines().map(|line| line.trim_end_matches(" (*)").to_owned()))
    };
    let (program, tests) = (packages("normal,build"), packages("normal,build,dev"));
    let changed = Vec::from_iter(program.difference(&tests));
    assert!(changed.is_empty(), "the tests enable more features of {changed:?}; add them to crates/features");
}

#[test]
fn modules_of_the_diagnosis_crate_import_only_earlier_ones() {
    let import = Regex::new(r"\bcrate::(\w+)").expect("a pattern");
    let layer = |name: &str| {
        let position = DIAGNOSIS_MODULE_ORDER.iter().position(|known| *known == name);
        position.unwrap_or_else(|| panic!("add the module {name} to DIAGNOSIS_MODULE_ORDER"))
    };

    for file in source_files() {
        let Ok(path) = file.path.strip_prefix("crates/diagnosis/src") else { continue };
        let path = path.with_extension("");
        let module = path.iter().next().expect("a name").to_string_lossy();
        if module == "lib" || module == "pipeline" {
            continue;
        }

        assert!(!file.code.contains("crate::{"), "{} must import each module separately", file.path.display());
        for captures in import.captures_iter(&file.code) {
            assert!(layer(&captures[1]) <= layer(&module), "{} must not import {}", file.path.display(), &captures[1]);
        }
    }
}

#[test]
fn only_the_matching_stage_changes_the_model() {
    let allowed = ["crates/model", "crates/diagnosis/src/matching", "crates/diagnosis/src/pipeline"];
    assert_restricted(&["&mut ClusterModel"], "later stages only query the model", |file, _| file.is_in(&allowed));
}

#[test]
fn pure_crates_have_no_side_effects() {
    let names = [ENVIRONMENT_APIS, &["std::fs", "std::process", "std::thread", "io::stdin"]].concat();
    assert_restricted(&names, "pure crates must not use the operating system", |file, _| !file.is_in(PURE_CRATES));
}

#[test]
fn only_io_modules_open_files() {
    let allowed =
        ["src", "crates/input", "crates/rules/src/directory.rs", "crates/host/src/collect", "crates/host/src/probe"];
    let names = ["std::fs", "fs::read", "File::open", "OpenOptions"];
    assert_restricted(&names, "only the IO modules may open files", |file, _| file.is_in(&allowed));
}

/// `src/output.rs` checks which files must not be replaced and which symbolic links must not be followed. Unnamed
/// temporary files need neither check, so they are allowed elsewhere.
#[test]
fn only_the_output_module_writes_files() {
    let names = [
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
    assert_restricted(&names, "write files through src/output.rs", |file, _| file.is_in(&["src/output.rs"]));
}

/// Otherwise an MCP client could read files outside the directories given with `--root`. The tail reader is exempt,
/// because `mcp` does not follow logs.
#[test]
fn inputs_are_opened_only_through_the_roots_module() {
    let input_readers = [
        "crates/input",
        "crates/scan",
        "crates/model",
        "crates/diagnosis",
        "crates/session",
        "crates/host/src/probe/file",
        "src/redaction",
        "src/logs",
        "src/check",
        "src/bootstrap",
    ];
    let exempt = ["crates/input/src/roots", "crates/input/src/tail"];
    for location in input_readers.iter().chain(&exempt) {
        let path = repo_root().join(location);
        assert!(path.exists() || path.with_extension("rs").exists(), "{location} has moved; update this test");
    }
    let names = ["File::open", "fs::read(", "fs::read_to_string", "fs::read_dir", ".read_dir()"];
    assert_restricted(&names, "open inputs through galera_rca_input::roots", |file, _| {
        !file.is_in(&input_readers) || file.is_in(&exempt)
    });
}

#[test]
fn only_the_program_and_probes_read_the_clock_and_environment() {
    assert_restricted(ENVIRONMENT_APIS, "pass the time and the environment as arguments", |file, _| {
        file.is_in(&["src", "crates/host/src/probe"])
    });
}

#[test]
fn only_the_program_prints() {
    // The first two also match `eprintln!` and `eprint!`.
    let names = ["println!", "print!", "dbg!", "io::stdout", "io::stderr"];
    // The WebAssembly module replies to the browser's worker on its standard output.
    assert_restricted(&names, "libraries must not print", |file, _| file.is_in(&["src", "crates/page/src/main.rs"]));
}

#[test]
fn only_allowlisted_files_use_the_network_or_start_processes() {
    let names = ["TcpStream", "Socket::new", "UdpSocket", "TcpListener", "Agent::", "Command::new"];
    assert_restricted(&names, "network and process access must be on the allowlist", |file, name| {
        NETWORK_AND_PROCESS_ALLOWLIST.iter().any(|(path, allowed, _)| file.is_in(&[path]) && *allowed == name)
    });
}

#[test]
fn no_code_is_unsafe() {
    assert_restricted(&["unsafe {", "unsafe fn"], "unsafe code is forbidden", |_, _| false);
}

/// A file that no module declares is not compiled, so its tests would be lost silently.
#[test]
fn every_test_file_is_a_module_of_the_integration_binary() {
    for path in rust_files(Path::new("tests")) {
        if path == Path::new("tests/main.rs") {
            continue;
        }
        let module = if path.ends_with("mod.rs") { path.with_file_name("") } else { path.with_extension("") };
        let name = module.file_name().expect("a module name").display();
        let directory = module.parent().expect("a parent directory");
        assert!(
            directory != Path::new("tests") || path.ends_with("mod.rs"),
            "{} would be a separate test binary; move it to tests/suite",
            path.display()
        );
        let parents = [directory.join("main.rs"), directory.join("mod.rs"), directory.with_extension("rs")];
        let parent = parents.iter().find(|parent| repo_root().join(parent).exists());
        let declaration = format!("mod {name};");
        let is_declaration = |line: &str| line.trim_start_matches("pub(crate) ") == declaration;
        let is_declared = parent.is_some_and(|parent| read(parent).lines().any(is_declaration));
        assert!(is_declared, "{} is not compiled; add `{declaration}` to its parent module", path.display());
    }
}

#[test]
fn layers_of_the_model_import_only_downward() {
    let import = Regex::new(r"\b(?:crate|super)::cluster\b(::correlate)?").expect("a valid pattern");
    for file in source_files().iter().filter(|file| file.is_in(&["crates/model"])) {
        let is_correlation = file.is_in(&["crates/model/src/cluster/correlate"]);
        if file.is_in(&["crates/model/src/cluster"]) && !is_correlation {
            continue;
        }

        for captures in import.captures_iter(&file.code) {
            assert!(is_correlation && captures.get(1).is_some(), "{} imports a higher layer", file.path.display());
        }
        let leaves_correlation = file.path.ends_with("cluster/correlate.rs") && file.code.contains("super::");
        assert!(!leaves_correlation, "{} imports the model of the cluster", file.path.display());
    }
}

#[test]
fn every_dependency_of_a_library_is_used() {
    // The first only selects features, and the second is named by the expansion of a macro.
    const IMPLICIT: [&str; 2] = ["galera-rca-features", "strum"];
    for name in CRATE_ORDER.iter().filter(|name| **name != "features") {
        let directory = repo_root().join("crates").join(name);
        let manifest = fs::read_to_string(directory.join("Cargo.toml")).expect("a manifest");
        let manifest: toml::Table = manifest.parse().expect("TOML");
        for dependency in manifest["dependencies"].as_table().expect("a table").keys() {
            let path = format!("{}::", dependency.replace('-', "_"));
            let search = Command::new("grep").args(["-rqF", "--include=*.rs", &path]).arg(&directory).timed_status();
            assert!(
                IMPLICIT.contains(&dependency.as_str()) || search.expect("grep").success(),
                "{name} does not use {dependency}"
            );
        }
    }
}
