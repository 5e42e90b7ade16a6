//! Converts logs whose raw lines cannot be redacted one by one into a form that can be. This applies to exports from
//! log aggregators, and to logs that are reversed, escaped or word-wrapped.
//!
//! Such logs are decoded as for an analysis, and only the server's lines are kept, with their timestamp and sender. All
//! other fields are dropped, because there is no way to know what they reveal.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read};

use galera_rca_log::decode::{BLOCK_BYTES, Block, DecodeOptions, LogDecoder, decode_all};
use galera_rca_log::format::SourceServer;
use galera_rca_log::format::aggregator::{CLUSTER_FIELD, EXPORT_SAMPLE_BYTES, SERVER_FIELD};
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use serde_json::{Map, Value};

/// A reader that passes a log through unchanged if its lines can be redacted directly, and normalizes it otherwise.
pub struct NormalizingReader<R> {
    pub inner: R,
    /// The decoder, or `None` if the log is passed through unchanged.
    decoder: Option<LogDecoder>,
    /// Output that is ready to be read.
    buffer: Cursor<Vec<u8>>,
    has_ended: bool,
    /// A read error, which is returned after all preceding output.
    pending_error: Option<io::Error>,
    /// The JSON fields that identify each server, by server index.
    server_fields: BTreeMap<usize, Map<String, Value>>,
}

impl<R: Read> NormalizingReader<R> {
    /// Creates a reader, and samples the start of the input to decide whether it must be normalized.
    pub fn new(mut inner: R, options: &DecodeOptions) -> Self {
        let mut sample = Vec::new();
        let pending_error = (&mut inner).take(EXPORT_SAMPLE_BYTES as u64).read_to_end(&mut sample).err();
        let has_ended = sample.len() < EXPORT_SAMPLE_BYTES;
        let mut decoder = decode_all(&sample, options).needs_context().then(|| LogDecoder::new(options, 1));
        if let Some(decoder) = &mut decoder {
            decoder.feed(&std::mem::take(&mut sample));
            if has_ended {
                decoder.finish();
            }
        }
        Self { inner, decoder, buffer: Cursor::new(sample), has_ended, pending_error, server_fields: BTreeMap::new() }
    }

    /// Returns the reasons why the decoder skipped lines.
    pub fn problems(&self) -> Vec<String> {
        self.decoder.as_ref().map(LogDecoder::warnings).unwrap_or_default()
    }

    fn next_block(&mut self) -> Option<Block> {
        let decoder = self.decoder.as_mut()?;
        loop {
            let block = decoder.next_block();
            if block.is_some() || self.has_ended {
                return block;
            }
            let mut bytes = Vec::new();
            self.pending_error = (&mut self.inner).take(BLOCK_BYTES as u64).read_to_end(&mut bytes).err();
            self.has_ended = bytes.len() < BLOCK_BYTES;
            decoder.feed(&bytes);
            if self.has_ended {
                decoder.finish();
            }
        }
    }

    /// Encodes a block as plain lines if they had no envelope, and otherwise as one JSON object per line.
    fn encode_block(&mut self, mut block: Block) -> Vec<u8> {
        // Concatenated logs need no server fields, because a later analysis splits them at the same points.
        block.server.take_if(|_| self.decoder.as_ref().is_some_and(LogDecoder::is_concatenated));
        // Drop the output of unrelated pods in the namespace, because we cannot know what is sensitive in it.
        let is_new = block.server.as_ref().is_some_and(|server| !self.server_fields.contains_key(&server.index));
        if is_new && !block.text.split(|byte| *byte == b'\n').any(|line| parse_line_prefix(line).is_some()) {
            return Vec::new();
        }
        if self.server_fields.is_empty()
            && block.server.is_none()
            && block.origins.iter().all(|line| line.envelope_time.is_none())
        {
            return block.text;
        }
        let default_server = || SourceServer {
            name: self.decoder.as_ref().and_then(LogDecoder::host).unwrap_or_default(),
            ..SourceServer::default()
        };
        let mut entry = self.fields_for_server(&block.server.unwrap_or_else(default_server));
        let mut out = Vec::new();
        for (index, text) in String::from_utf8_lossy(&block.text).lines().enumerate() {
            entry.insert(
                "time".into(),
                block.origins.get(index).and_then(|line| Some(line.envelope_time?.to_string())).into(),
            );
            entry.insert("message".into(), text.into());
            out.extend(serde_json::to_vec(&entry).unwrap_or_default());
            out.push(b'\n');
        }
        out
    }

    /// Returns the JSON fields that identify a server. Each name is made a single word, so that it is redacted as a
    /// whole, and is unique to that server.
    fn fields_for_server(&mut self, server: &SourceServer) -> Map<String, Value> {
        let to_word =
            |name: &str| name.replace(|character: char| !character.is_alphanumeric() && !"._".contains(character), "-");
        let fields = |name: &str| -> Map<String, Value> {
            let both = [(SERVER_FIELD, Some(name)), (CLUSTER_FIELD, server.cluster.as_deref())].into_iter();
            both.filter_map(|(field, name)| Some((field.to_owned(), to_word(name?).into()))).collect()
        };
        let is_taken = self.server_fields.values().any(|other| *other == fields(&server.name));
        let name = if is_taken { format!("{}-{}", server.name, server.index) } else { server.name.clone() };
        self.server_fields.entry(server.index).or_insert_with(|| fields(&name)).clone()
    }
}

impl<R: Read> Read for NormalizingReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.buffer.read(buffer)?;
            if read > 0 || buffer.is_empty() {
                return Ok(read);
            }
            match self.next_block() {
                Some(block) => self.buffer = Cursor::new(self.encode_block(block)),
                None if self.has_ended => return self.pending_error.take().map_or(Ok(0), Err),
                None => return self.inner.read(buffer),
            }
        }
    }
}
