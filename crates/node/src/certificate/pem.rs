//! Splits a PEM file into its blocks in the same way as OpenSSL.

use base64::Engine;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};

use super::description;

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// The reason why no certificate or key could be read from a file. Line numbers are 1-based.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PemError {
    /// The file has PEM blocks, but none of the expected kind.
    #[error("the file contains no {wanted}, only: {found}")]
    WrongContent { wanted: &'static str, found: String },
    /// The file has no PEM block.
    #[error("the file contains no {wanted}: no line begins with -----BEGIN")]
    NoBlock { wanted: &'static str },
    /// The file is DER-encoded. Galera reads only PEM.
    #[error(
        "the file is in DER format, but Galera reads only PEM; convert it with `openssl x509 -inform der` or \
         `openssl pkey -inform der`"
    )]
    DerEncoded,
    /// A block has no `-----END` line, as in a truncated copy.
    #[error("line {line}: the PEM block has no END line")]
    Unterminated { line: usize },
    /// The body of a block is not valid base64.
    #[error("line {line}: the PEM block is corrupt (invalid base64)")]
    NotBase64 { line: usize },
    /// The content of a block does not match its label.
    #[error("line {line}: the PEM block is not a valid {wanted}")]
    Invalid { line: usize, wanted: &'static str },
    /// The key is protected by a passphrase.
    #[error("line {line}: the key is encrypted, so Galera needs socket.ssl_password_file to read it")]
    Encrypted { line: usize },
    /// The key is in OpenSSH format, which OpenSSL's PEM reader does not support.
    #[error("line {line}: the key is in OpenSSH format, which the server cannot read")]
    OpenSsh { line: usize },
    /// The file is a description that cannot be read, so nothing is known about the original.
    #[error("the description of the file is damaged or incomplete")]
    DamagedDescription,
}

/// One block from `-----BEGIN` to `-----END`, with its body still encoded.
pub(super) struct PemBlock<'a> {
    /// The text after `-----BEGIN`, for example `RSA PRIVATE KEY`.
    pub label: &'a str,
    /// 1-based line number of the `-----BEGIN` line.
    pub line: usize,
    body: Vec<&'a [u8]>,
}

impl PemBlock<'_> {
    /// Returns whether the label is one that OpenSSL accepts for a certificate.
    pub(crate) fn is_certificate(&self) -> bool {
        matches!(self.label, "CERTIFICATE" | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE")
    }

    /// Returns whether the block has the `Proc-Type` header that marks an encrypted key in the traditional format.
    pub(crate) fn has_encryption_header(&self) -> bool {
        self.body.iter().any(|line| line.starts_with(b"Proc-Type:") && line.ends_with(b"ENCRYPTED"))
    }

    /// Decodes the body to DER. Fails if it is not valid base64.
    pub(crate) fn decode(&self) -> Result<Vec<u8>, PemError> {
        let text: Vec<u8> = self.body.concat().into_iter().filter(|byte| !byte.is_ascii_whitespace()).collect();
        BASE64.decode(text).map_err(|_| PemError::NotBase64 { line: self.line })
    }
}

/// Returns all blocks of a file, ignoring the text around them as OpenSSL does. `wanted` names the expected content in
/// error messages.
///
/// # Errors
/// Fails if the file has no block or its last block is not terminated.
pub(super) fn parse_blocks<'a>(file: &'a [u8], wanted: &'static str) -> Result<Vec<PemBlock<'a>>, PemError> {
    let mut blocks: Vec<PemBlock> = Vec::new();
    let mut open: Option<PemBlock> = None;
    for (index, line) in file.split(|byte| *byte == b'\n').enumerate() {
        let line = line.trim_ascii_end();
        match &mut open {
            None => {
                open =
                    parse_label(line, "-----BEGIN ").map(|label| PemBlock { label, line: index + 1, body: Vec::new() })
            }
            Some(_) if line.starts_with(b"-----END ") => blocks.extend(open.take()),
            Some(block) => block.body.push(line),
        }
    }
    match open {
        Some(block) => Err(PemError::Unterminated { line: block.line }),
        None if !blocks.is_empty() => Ok(blocks),
        None if looks_like_der(file) => Err(PemError::DerEncoded),
        None => Err(PemError::NoBlock { wanted }),
    }
}

/// Returns the 1-based line on which each certificate starts, in the order of `read_certificates`. Returns nothing for
/// a malformed file.
pub fn certificate_lines(file: &[u8]) -> Vec<usize> {
    if description::is_description(file) {
        return description::certificate_lines(file);
    }
    let blocks = parse_blocks(file, "certificate").unwrap_or_default();
    blocks.iter().filter(|block| block.is_certificate()).map(|block| block.line).collect()
}

fn parse_label<'a>(line: &'a [u8], begin: &str) -> Option<&'a str> {
    let name = line.strip_prefix(begin.as_bytes())?.strip_suffix(b"-----")?;
    std::str::from_utf8(name).ok()
}

/// Returns whether the file starts like DER data: with a sequence tag and a long-form length.
fn looks_like_der(file: &[u8]) -> bool {
    matches!(file, [0x30, 0x81..=0x84, ..])
}

/// Builds the error that lists which blocks the file contains instead of the expected one.
pub(super) fn wrong_content_error(blocks: &[PemBlock], wanted: &'static str) -> PemError {
    let mut labels: Vec<&str> = blocks.iter().map(|block| block.label).take(5).collect();
    labels.dedup();
    PemError::WrongContent { wanted, found: labels.join(", ") }
}
