//! Tests the command line, the settings file and `collect`.

mod cli;
mod collect;
mod command_line;
mod command_reference;
mod commands_agree;
mod completions;
mod options_and_damaged_inputs;
mod settings;
mod stored_files;
mod verbose;
