//! The reasons why a command is rejected as not read-only.

/// The reason why a command is not known to be read-only, or could print a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    #[error(transparent)]
    Shell(#[from] ShellSyntaxError),
    #[error(transparent)]
    Sql(#[from] SqlError),
    #[error("the command is empty")]
    Empty,
    #[error("a pipe is not followed by a command")]
    EmptyFilter,
    /// A later stage of the pipeline is not one of the allowed text filters.
    #[error("cannot pipe into '{program}'; only grep, head, tail, sort and wc are allowed")]
    UnknownFilter { program: String },
    #[error("'{program}' is not on the list of allowed programs in docs/reference/rules.md")]
    UnknownProgram { program: String },
    /// The program is allowed only with other subcommands. Each entry of `allowed` includes the program name.
    #[error("only these forms of '{program}' are allowed: '{}'", .allowed.join("', '"))]
    UnknownSubcommand { program: String, allowed: Vec<&'static str> },
    /// An option, a value or the list of operands is not on the allowlist.
    #[error("'{program}' with '{argument}' is not known to be read-only")]
    ForbiddenArgument { program: String, argument: String },
    #[error("'{program}' with '{option}' needs a value")]
    MissingValue { program: &'static str, option: String },
    /// Without this option, the program has side effects or never exits.
    #[error("'{program}' without '{option}' has side effects or never exits")]
    MissingOption { program: &'static str, option: &'static str },
    /// A range or list of ports could include an SST or IST port.
    #[error("'nc' is allowed with only one port")]
    MultiplePorts,
    /// Connecting to an SST or IST port would abort a state transfer.
    #[error("connecting to port {port} would abort a state transfer; use ss instead")]
    StateTransferPort { port: u16 },
    /// The SQL client has no `-e` option, or more than one.
    #[error("'mariadb' needs exactly one -e option that contains all statements")]
    ExecuteOptionCount,
    /// The output would include the password in this option or environment variable.
    #[error("the output would reveal {setting}; append | grep -viE 'auth|pass|secret'")]
    PrintsPassword { setting: &'static str },
}

/// Shell syntax that is malformed, or that goes beyond pipes, quotes, escapes and globs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShellSyntaxError {
    #[error("control characters are not allowed")]
    ControlCharacter,
    #[error("a quote is not closed")]
    UnclosedQuote,
    #[error("command substitution with '{opener}' is not allowed")]
    CommandSubstitution { opener: &'static str },
    /// A parameter expansion or special quoting. `next` is the character after the `$`.
    #[error("shell expansion with '${next}' is not allowed")]
    Expansion { next: char },
    #[error("the command ends with '\\'")]
    TrailingBackslash,
    /// An unquoted redirection, list or subshell operator.
    #[error("'{0}' is not allowed outside quotes")]
    Operator(char),
    #[error("comments ('#') are not allowed")]
    Comment,
}

/// The reason why SQL text is not known to be read-only, or could reveal a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SqlError {
    #[error("'mariadb -e' needs a statement")]
    Empty,
    #[error("backslashes are not allowed in a statement")]
    Backslash,
    /// A comment or a control character.
    #[error("comments are not allowed in a statement")]
    Comment,
    #[error("a string is not closed")]
    UnclosedString,
    #[error("a name is not closed")]
    UnclosedName,
    /// The server could split this token differently than the check does.
    #[error("'{token}' is neither a plain number nor a plain name")]
    AmbiguousToken { token: String },
    #[error("the statement '{statement}' is not a plain SHOW or SELECT")]
    ForbiddenStatement { statement: String },
    /// The keyword makes a `SELECT` write, take locks, advance a sequence or run a procedure.
    #[error("SELECT with {keyword} is not allowed")]
    SideEffect { keyword: String },
    #[error("the function {name} is not allowed")]
    ForbiddenFunction { name: String },
    /// The statement reads a column, table or `SHOW` target that holds passwords or their hashes.
    #[error("{object} may show passwords")]
    RevealsPasswords { object: &'static str },
}
