//! Extracts what a message reveals about the server that printed it, so that lines can be attributed to a node before
//! the full scan.

use super::event::{Event, VIEW_NAME_BYTES};
use super::{server, wsrep};

/// A fact that one message reveals about the server that printed it.
pub(crate) enum IdentityHint<'a> {
    /// A new server process has started.
    ServerStart,
    /// The first eight hexadecimal digits of the node's UUID, which the full and shortened forms share.
    Uuid(&'a [u8]),
    /// The node's `wsrep_node_name`.
    Name(&'a [u8]),
    /// The node's address, from the provider option `base_host`.
    Address(&'a [u8]),
}

impl<'a> IdentityHint<'a> {
    /// Parses a message without its line prefix. Returns `None` if the message does not identify its server.
    pub(crate) fn parse(message: &'a [u8]) -> Option<Self> {
        let text_before = |text: &'a [u8], end: &str| Some(&text[..memchr::memmem::find(text, end.as_bytes())?]);
        if let Some(rest) = message.strip_prefix(b"(") {
            text_before(rest, ", '")?.get(..8).map(Self::Uuid)
        } else if let Some(rest) = message.strip_prefix(b"My UUID: ") {
            rest.get(..8).map(Self::Uuid)
        } else if let Some(rest) = message.strip_prefix(b"Server ") {
            text_before(rest, " synced with").or_else(|| text_before(rest, " connected to")).map(Self::Name)
        } else if let Some(rest) = message.strip_prefix(b"Passing config to GCS:") {
            rest.split(|byte| *byte == b';').find_map(|option| option.strip_prefix(b" base_host = ")).map(Self::Address)
        } else {
            // A startup message ends with the process id, optionally followed by dots. This check avoids most calls to
            // the parser.
            let may_be_startup = message.ends_with(b"...") || message.trim_ascii_end().last()?.is_ascii_digit();
            (may_be_startup && server::start(message).is_some()).then_some(Self::ServerStart)
        }
    }
}

/// Returns the name of the server's own row in the view with which `text` starts, unless the view may have cut it.
pub(crate) fn own_name_in_view(text: &[u8]) -> Option<Vec<u8>> {
    /// A view of dozens of members is shorter than this.
    const MAX_VIEW_BYTES: usize = 8 << 10;
    let text = &text[..text.len().min(MAX_VIEW_BYTES)];
    let record = super::record::records(&text[..memchr::memrchr(b'\n', text)?]).next()?.raw;
    let message = &record[memchr::memmem::find(record, b"====")?..];
    let Event::ServerView { members, own_index, .. } = wsrep::server_view(message)? else { return None };
    let name = members.get(usize::try_from(own_index).ok()?)?.name.as_ref()?;
    (name.len() != VIEW_NAME_BYTES && !name.is_empty() && *name != "unspecified").then(|| name.as_bytes().to_vec())
}
