//! Redacts option files. A value is shared only if the server, its scripts or its clients know the option.

use galera_rca_log::format::sender::SystemRecord;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_log::parse::sensitive::secret_kind;
use galera_rca_node::configuration::load::OptionLine;
use galera_rca_node::configuration::option_file::without_comment;

use super::common_words::is_server_option;
use super::finder::apply_replacements;
use super::texts::SecretTextKind;
use super::wording::{find_candidates, unknown_value_placeholder};
use super::{OpenStatement, Redactor};

/// The starts of the names of the groups that the server, its scripts and its clients read.
const DATABASE_GROUPS: [&str; 11] =
    ["client", "embedded", "galera", "garb", "isamchk", "maria", "mysql", "safe_", "server", "sst", "xtrabackup"];

/// The sections of systemd's unit files, which have the same syntax.
const UNIT_SECTIONS: [&str; 6] = ["Install", "Manager", "Mount", "Service", "Socket", "Unit"];

/// The options of the SST scripts, mariadb-backup, `mariadbd-safe` and the clients that the server does not have.
const TOOL_OPTIONS: &str = "backup_threads compress compress_chunk_size compress_threads compressor cpat database \
    decompressor default_character_set encrypt encrypt_algo encrypt_chunk_size encrypt_format encrypt_key_file \
    encrypt_threads host inno_apply_opts inno_backup_opts inno_move_opts ledir malloc_lib nice parallel progress protocol \
    rlimit sockopt ssl_client_ca ssl_client_capath ssl_client_cert ssl_client_key ssl_dhparams ssl_mode ssl_server_ca \
    ssl_server_capath ssl_server_cert ssl_server_key sst_initial_timeout sst_log_archive sst_log_archive_dir \
    sst_max_binlogs sst_special_dirs sst_syslog streamfmt syslog_tag tca tcapath tcert time timezone tkey transferfmt \
    use_extra use_memory";

/// The words that the server accepts before the name of an option.
const NAME_PREFIXES: [&str; 6] = ["loose_", "autoset_", "disable_", "enable_", "maximum_", "skip_"];

/// Whose options a group has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OptionGroup {
    Database,
    OtherProgram,
}

impl OptionGroup {
    fn named(name: &str) -> Self {
        let name = name.trim().to_ascii_lowercase();
        if DATABASE_GROUPS.iter().any(|start| name.starts_with(start)) { Self::Database } else { Self::OtherProgram }
    }

    /// Returns the group that `line` begins, if it is the heading of one.
    fn of_heading(line: &[u8]) -> Option<Self> {
        let line = line.trim_ascii_start().starts_with(b"[").then(|| String::from_utf8_lossy(line))?;
        let name = without_comment(&line).trim_start().strip_circumfix('[', ']')?;
        let is_name = name.starts_with(char::is_alphabetic) && name.split(' ').all(is_option_name);
        (is_name && !UNIT_SECTIONS.contains(&name)).then(|| Self::named(name))
    }

    /// Returns whether the value of this option may be shared. An option of the server is kept in any group, because a
    /// wrong group is a common fault.
    fn knows(self, name: &str) -> bool {
        let name = name.trim().to_ascii_lowercase().replace('-', "_");
        // A replication filter may begin with the name of its connection.
        let name = name.rsplit('.').next().unwrap_or_default();
        let bare = NAME_PREFIXES.iter().fold(name, |name, prefix| name.trim_prefix(prefix));
        let is_of_server = is_server_option(name) || is_server_option(bare);
        match self {
            Self::Database => {
                is_of_server || secret_kind(name).is_some() || TOOL_OPTIONS.split(' ').any(|own| own == bare)
            }
            Self::OtherProgram => is_of_server && bare.contains('_'),
        }
    }
}

fn is_option_name(text: &str) -> bool {
    text.chars().all(|character| character.is_ascii_alphanumeric() || "_-.".contains(character))
}

impl Redactor {
    /// Returns the redacted text of an option file, with the same line numbers.
    pub fn redact_option_file(&self, text: &str) -> String {
        let (mut group, mut redacted) = (Some(OptionGroup::Database), Vec::new());
        for line in text.lines() {
            redacted.extend(self.redact_option_line(line.as_bytes(), &mut group).unwrap_or_default());
            redacted.push(b'\n');
            group.get_or_insert(OptionGroup::OtherProgram);
        }
        String::from_utf8_lossy_owned(redacted)
    }

    /// Redacts `line` if it begins or continues a group of options, and updates the `group`. A record of a log ends it.
    pub(super) fn redact_option_line(&self, line: &[u8], group: &mut Option<OptionGroup>) -> Option<Vec<u8>> {
        let heading = OptionGroup::of_heading(line);
        *group = heading.or(*group);
        group.take_if(|_| parse_line_prefix(line).is_some() || SystemRecord::parse(line).is_some());
        let group = (*group)?;

        // The header of a generated file has been reduced to the name of its tool.
        let line = String::from_utf8_lossy(line);
        let content = if line.starts_with("# managed by ") { &line } else { without_comment(&line) };
        let redact = |text: &str| {
            self.redact_nested(text.as_bytes(), &mut OpenStatement::default(), super::MAX_NESTING_DEPTH).into_owned()
        };
        let (name, value) = content.split_once('=').unwrap_or((content, ""));
        Some(match group {
            _ if content.trim_start().starts_with(';') => Vec::new(),
            _ if heading.is_some() || content.starts_with(['!', '#']) || group.knows(name) => redact(content),
            OptionGroup::OtherProgram => Vec::new(),
            OptionGroup::Database if !is_option_name(name.trim()) => {
                SecretTextKind::Value.placeholder(content.as_bytes()).into_bytes()
            }
            OptionGroup::Database => {
                let name = apply_replacements(name.as_bytes(), self.finder().find(name.as_bytes(), &self.texts));
                let separator = &content[content.len() - value.len() - usize::from(content.contains('='))..];
                let separator = &separator[..separator.len() - value.trim_start().len()];
                let value =
                    unknown_value_placeholder(value.trim().as_bytes()).unwrap_or_else(|| value.trim().to_owned());
                [&name, separator.as_bytes(), value.as_bytes()].concat()
            }
        })
    }

    /// Learns that a report may have the name of an option that nothing knows, but not its value.
    pub(super) fn learn_from_unknown_option(&mut self, option: &OptionLine) {
        let group = OptionGroup::named(&option.group);
        if group == OptionGroup::OtherProgram || group.knows(&option.name) {
            return;
        }
        self.wording.keep_words_of(&option.name);

        // The value of a misspelled option is often a word such as `rsync`, which the logs must keep.
        let value = option.value.as_deref().unwrap_or_default();
        let is_known_word = !value.contains(' ') && find_candidates(value.as_bytes()).is_empty();
        if !is_known_word && !value.contains('/') {
            self.add_text(SecretTextKind::Value, value.as_bytes());
        }
    }
}
