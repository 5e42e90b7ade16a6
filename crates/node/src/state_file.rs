//! Parses the files in which the provider saves its state: `grastate.dat` (`galera/src/saved_state.cpp`) and
//! `gvwstate.dat` (`gcomm/src/pc.cpp`).

use std::path::Path;

/// The state UUID of a node that has no data.
pub const NIL_STATE_UUID: &str = "00000000-0000-0000-0000-000000000000";

/// A parsed state file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StateFile {
    /// The contents of `grastate.dat`.
    Saved(SavedState),
    /// The contents of `gvwstate.dat`.
    View(SavedView),
}

/// The last primary view of a node, from `gvwstate.dat`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedView {
    /// The sequence number of the view, or `None` if it is missing or invalid.
    pub sequence: Option<u64>,
    /// The UUIDs of the members.
    pub members: Vec<String>,
}

/// The contents of `grastate.dat`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedState {
    pub uuid: String,
    /// The last committed seqno. It is -1 while the server runs and after a crash.
    pub seqno: i64,
    /// `None` in files written by providers before 25.3.19.
    pub safe_to_bootstrap: Option<bool>,
}

/// Parses a state file. Returns `None` for any other text, or if a field is missing, duplicated or invalid.
pub fn parse(text: &str) -> Option<StateFile> {
    let text = text.trim_prefix(crate::kind::BYTE_ORDER_MARK);
    if text.trim_start().starts_with("my_uuid:") {
        let members = text.lines().filter_map(|line| line.strip_prefix("member:")?.split_whitespace().next());
        let sequence =
            text.lines().find_map(|line| line.strip_prefix("view_id:")?.split_whitespace().nth(2)?.parse().ok());
        let view = SavedView { sequence, members: members.map(str::to_owned).collect() };
        return text.contains("#vwend").then_some(StateFile::View(view));
    }
    if !text.trim_start().starts_with("# GALERA saved state") {
        return None;
    }
    let value = |key: &str| {
        let mut values = text.lines().filter_map(|line| Some(line.strip_prefix(key)?.strip_prefix(':')?.trim()));
        values.next().filter(|_| values.next().is_none())
    };
    let uuid = value("uuid").filter(|uuid| is_uuid(uuid))?.to_owned();
    let seqno = value("seqno")?.parse().ok().filter(|seqno| *seqno >= -1)?;
    let safe_to_bootstrap = match value("safe_to_bootstrap") {
        Some("1") => Some(true),
        Some("0") => Some(false),
        Some(_) => return None,
        None if text.contains("safe_to_bootstrap") => return None,
        None => None,
    };
    Some(StateFile::Saved(SavedState { uuid, seqno, safe_to_bootstrap }))
}

pub(crate) fn is_uuid(text: &str) -> bool {
    text.len() == 36 && text.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-')
}

/// Derives the node name from a path: both `db1/grastate.dat` and `db1-grastate.dat` yield `db1`.
pub fn node_name_from_path(path: &Path) -> String {
    let stem = path.file_stem().map_or_else(String::new, |stem| stem.to_string_lossy().into_owned());
    let name = stem.replace("grastate", "").replace("gvwstate", "");
    let name = name.trim_matches(['.', '-', '_']);
    let directory = || path.parent().and_then(Path::file_name).map(|name| name.to_string_lossy().into_owned());
    if name.is_empty() { directory().unwrap_or(stem) } else { name.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATE_UUID: &str = "ab4561a0-e7d9-11f1-b1f2-4f1a549f113b";

    fn parse_grastate(seqno: &str, rest: &str) -> Option<StateFile> {
        parse(&format!("# GALERA saved state\nversion: 2.1\nuuid:    {STATE_UUID}\nseqno:   {seqno}\n{rest}"))
    }

    #[test]
    fn grastate_is_parsed_with_and_without_safe_to_bootstrap() {
        let state = |seqno, safe| {
            Some(StateFile::Saved(SavedState { uuid: STATE_UUID.into(), seqno, safe_to_bootstrap: safe }))
        };
        assert_eq!(parse_grastate("17", "safe_to_bootstrap: 1\n"), state(17, Some(true)));
        assert_eq!(parse_grastate("-1", "safe_to_bootstrap: 0\n"), state(-1, Some(false)));
        assert_eq!(parse_grastate("17", "cert_index:\n"), state(17, None));
    }

    #[test]
    fn malformed_files_are_rejected() {
        for (seqno, rest) in
            [("", ""), ("17 18", ""), ("-5", ""), ("17", "seqno: 18\n"), ("17", "safe_to_bootstrap: yes\n")]
        {
            assert_eq!(parse_grastate(seqno, rest), None, "{seqno} {rest}");
        }
        assert_eq!(parse("[mysqld]\n"), None);
    }

    #[test]
    fn gvwstate_members_are_parsed() {
        let view = "my_uuid: a\n#vwbeg\nview_id: 3 a 4\nbootstrap: 0\nmember: a 0\nmember: b 0\n#vwend\n";
        assert_eq!(
            parse(view),
            Some(StateFile::View(SavedView { sequence: Some(4), members: vec!["a".into(), "b".into()] }))
        );
        assert_eq!(parse("my_uuid: a\n#vwbeg\nmember: a 0\n"), None, "a truncated file is rejected");
    }

    #[test]
    fn node_name_is_derived_from_path() {
        for path in ["db1/grastate.dat", "copies/db1-grastate.dat", "db1.grastate.dat", "x/db1.dat"] {
            assert_eq!(node_name_from_path(Path::new(path)), "db1", "{path}");
        }
    }
}
