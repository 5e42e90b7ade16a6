//! The inputs and options of a run, from which a report builds the `galera-rca` commands that it suggests.

/// How another run of the program reads the same evidence. All arguments are quoted shell words.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Invocation {
    pub inputs: Inputs,
    /// The options that every command which reads logs accepts, such as `--platform docker`.
    pub options: Vec<String>,
    /// `--since` and `--until` with their values. A recovery plan does not use them.
    pub time_window: Vec<String>,
    /// Whether the program was started with `sudo`, without which the inputs may be unreadable.
    pub has_sudo: bool,
}

/// Where the evidence of a run came from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Inputs {
    /// The report must not or cannot name the inputs, as after redaction. Commands have the placeholder `LOG...`.
    #[default]
    Unnamed,
    /// The paths and `--node` options. Empty for the log of the local server.
    Files(Vec<String>),
    /// Like `Files`, with the placeholder `FILE` for each pipe, which cannot be read again.
    Piped(Vec<String>),
}

impl Invocation {
    /// Returns the command that prints the recovery plan. `choice` is an option such as `--keep db1`, or empty.
    pub fn runbook(&self, choice: &str) -> String {
        self.join(format!("runbook {choice}").trim_end(), &[])
    }

    /// Returns the command that runs `subcommand`, which may have options of its own, on the same inputs and time window.
    pub fn command(&self, subcommand: &str) -> String {
        self.join(subcommand, &self.time_window)
    }

    fn join(&self, subcommand: &str, time_window: &[String]) -> String {
        let mut words = vec![if self.has_sudo { "sudo galera-rca" } else { "galera-rca" }, subcommand];
        words.extend(self.options.iter().chain(time_window).map(String::as_str));
        match &self.inputs {
            Inputs::Unnamed => words.push("LOG..."),
            Inputs::Files(inputs) | Inputs::Piped(inputs) => words.extend(inputs.iter().map(String::as_str)),
        }
        words.join(" ")
    }
}
