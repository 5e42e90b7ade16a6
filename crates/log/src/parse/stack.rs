//! Parses the frames of a stack trace, as the crash handler (`mysys/stacktrace.c`) and gdb print them.

use std::fmt;
use std::sync::LazyLock;

use cpp_demangle::{DemangleOptions, Symbol};
use regex::bytes::Regex;

/// A longer line is no frame.
const MAX_LINE_BYTES: usize = 4 << 10;

/// A symbol is left mangled if its name would be longer. Its back references can multiply its length.
const MAX_DEMANGLED_BYTES: usize = 2 << 10;

const MAX_NAME_CHARS: usize = 120;

static FRAME_FORMS: LazyLock<[Regex; 3]> = LazyLock::new(|| {
    [
        // `mariadbd(_Z15start_wsrep_THDPv+0x25b)[0x55…]`, `mariadbd[0x55…]` and `sql/sql_parse.cc:12(do_command(THD*))[0x55…]`
        r"^(?<module>[^\s(\[]+)(?:\((?<function>.*?)(?<offset>\+0x[0-9a-f]+)?\))? ?\[(?<address>0x[0-9a-f]+)\]$",
        // gdb: `#2  0x000055d0 in handle_fatal_signal (sig=11) at sql/signal_handler.cc:230`
        r"^#[0-9]+ +(?:0x[0-9a-f]+ in )?(?<function>[^0<\s].*?) \(.*?(?: (?:at|from) (?<module>\S+))?$",
        // MySQL 8.0.34 and later: `#1 0x103f726 _Z19handle_fatal_signal at sql/signal_handler.cc:407`
        r"^#[0-9]+ 0x[0-9a-f]+ (?<function>\S+)(?: at (?<module>\S+))?$",
    ]
    .map(|form| Regex::new(&format!("(?-u){form}")).expect("the form is a valid regex"))
});

/// The functions that print the report.
const HANDLER_FUNCTIONS: [&str; 3] = ["my_print_stacktrace", "handle_fatal_signal", "print_fatal_signal"];

/// The functions through which the server and the provider abort on purpose.
const ABORT_FUNCTIONS: [&str; 9] = [
    "abort",
    "gsignal",
    "gu_abort",
    "ib::fatal::~fatal",
    "my_abort",
    "my_server_abort",
    "raise",
    "ut_dbg_assertion_failed",
    "std::terminate",
];

/// The starts of the file names of the system's runtime libraries.
const RUNTIME_LIBRARIES: [&str; 7] = ["libc.", "libc-", "libpthread", "libstdc++", "libgcc", "linux-vdso", "ld-"];

/// The directories of the C library's sources, which appear in place of its name if its debug symbols are installed.
const RUNTIME_SOURCES: [&str; 9] =
    ["nptl/", "posix/", "stdlib/", "malloc/", "assert/", "multiarch/", "x86_64/", "intl/", "linux/"];

/// One frame of a stack trace. Its texts are untrusted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// The demangled name without parameters and template arguments, or `None` if the binary has no symbol there.
    pub function: Option<String>,
    /// The file name of the binary or source file.
    pub module: String,
    /// The position in the binary of a frame without a function, such as `+0x1ce348`. It is the same at each start.
    offset: String,
    /// Whether the frame is in a runtime library or only carries out an abort, so that it does not locate a fault.
    pub is_runtime: bool,
}

impl Frame {
    /// Parses a line without its envelope. Returns `None` if it is no frame.
    pub fn parse(line: &[u8]) -> Option<Self> {
        let line = Some(line.trim_ascii()).filter(|line| line.len() <= MAX_LINE_BYTES)?;
        let parts = FRAME_FORMS.iter().find_map(|form| form.captures(line))?;
        let part = |name| parts.name(name).map(|part| String::from_utf8_lossy(part.as_bytes()).into_owned());
        let function =
            part("function").map(|symbol| function_name(&symbol)).filter(|name| !matches!(&**name, "" | "??"));
        let path = part("module").unwrap_or_default();
        let module = String::from_iter(path.rsplit('/').next().unwrap_or_default().chars().take(MAX_NAME_CHARS));
        let offset = part("offset").or_else(|| Some(format!("[{}]", part("address")?))).filter(|_| function.is_none());
        let is_runtime = RUNTIME_LIBRARIES.iter().any(|library| module.starts_with(library))
            || RUNTIME_SOURCES.iter().any(|directory| path.trim_start_matches("./").starts_with(directory))
            || function
                .as_deref()
                .map_or(module.is_empty(), |name| name.starts_with("__") || ABORT_FUNCTIONS.contains(&name));
        Some(Self { function, module, offset: offset.unwrap_or_default(), is_runtime })
    }

    /// Returns whether the frame belongs to the signal handler.
    pub fn is_signal_handler(&self) -> bool {
        self.function.as_deref().is_some_and(|name| HANDLER_FUNCTIONS.contains(&name))
    }
}

impl fmt::Display for Frame {
    /// Writes the function, or else the binary and the position in it.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.function {
            Some(function) => out.write_str(function),
            None => write!(out, "{}{}", self.module, self.offset),
        }
    }
}

/// Returns the qualified name in a mangled symbol, or in a signature that addr2line has demangled.
fn function_name(symbol: &str) -> String {
    let mut demangled = arrayvec::ArrayString::<MAX_DEMANGLED_BYTES>::new();
    let options = DemangleOptions::new().no_params().no_return_type();
    let is_demangled = symbol.starts_with("_Z")
        && Symbol::new(symbol).is_ok_and(|parsed| parsed.structured_demangle(&mut demangled, &options).is_ok());
    let signature = if is_demangled { &demangled } else { symbol }.replace("(anonymous namespace)::", "");
    let (mut name, mut depth) = (String::new(), 0_usize);
    for character in signature.chars() {
        match character {
            '<' => depth += 1,
            '>' => depth = depth.saturating_sub(1),
            _ if depth > 0 => {}
            '(' => break,
            // The words so far were the return type.
            ' ' if !name.ends_with("operator") => name.clear(),
            _ => name.push(character),
        }
    }
    name.chars().take(MAX_NAME_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_gives_the_name_of_its_function() {
        for line in [
            "/usr/sbin/mysqld(_ZN14Rows_log_event8find_rowEP14rpl_group_info+0x1a)[0x55d0c132c94f]",
            "/usr/sbin/mysqld(Rows_log_event::find_row(rpl_group_info*)+0x1a) [0x2188a9d]",
            "sql/log_event_server.cc:8123(int Rows_log_event<a<b>, c>::find_row(rpl_group_info*))[0x55d0c132c94f]",
            "#4  0x000055d0c132c94f in Rows_log_event::find_row (this=0x0) at ./sql/log_event_server.cc:8123",
            " #4 0x103f726 _ZN14Rows_log_event8find_rowEP14rpl_group_info at sql/log_event.cc:81",
        ] {
            let frame = Frame::parse(line.as_bytes()).expect(line);
            assert_eq!((frame.to_string().as_str(), frame.is_runtime), ("Rows_log_event::find_row", false), "{line}");
        }
        assert_eq!(Frame::parse(b"stack_bottom = 0x7f3a4c0b7c38 thread_stack 0x49000"), None);
    }

    proptest::proptest! {
        #[test]
        fn any_symbol_gives_a_frame_with_a_bounded_name(symbol in "(_ZN?)?[0-9a-zA-Z_<>():é ]{0,200}") {
            let frame = Frame::parse(format!("mariadbd({symbol}+0x1)[0x2]").as_bytes()).expect("a frame");
            assert!(frame.to_string().chars().count() <= MAX_NAME_CHARS);
        }
    }
}
