//! Reads the output of `ansible -o`, which has one line for each host: `db1 | CHANGED | rc=0 | (stdout) …\n… (stderr) …`.
//!
//! Only line ends are escaped (`plugins/callback/oneline.py`), so every other backslash belongs to the text.

use memchr::memmem;

use super::heading::parse_host;

/// Returns the host and the escaped output of its command, or `None` if `line` has another form.
pub(super) fn parse(line: &[u8]) -> Option<(&[u8], &[u8])> {
    const OUTPUT: &[u8] = b" | (stdout) ";
    /// A host name has at most 253 bytes.
    const MAX_HEADER_BYTES: usize = 300;

    let start = memmem::find(line.get(..MAX_HEADER_BYTES).unwrap_or(line), OUTPUT)?;
    let (header, rest) = line.split_at_checked(start)?;
    memmem::find(header, b" | rc=")?;
    Some((parse_host(header)?, rest.get(OUTPUT.len()..)?))
}

/// Returns the lines of an escaped output, with those of standard error after those of standard output.
pub(super) fn unescape(output: &[u8]) -> Vec<u8> {
    let mut text = Vec::with_capacity(output.len() + 1);
    let mut rest = output;
    while let Some((first, more)) = rest.split_first() {
        let line_end = [&br"\r\n"[..], br"\n", b" (stderr) "].into_iter().find_map(|end| rest.strip_prefix(end));
        text.push(if line_end.is_some() { b'\n' } else { *first });
        rest = line_end.unwrap_or(more);
    }
    text.push(b'\n');
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_of_one_host_is_split_into_lines() {
        let (host, output) =
            parse(br"db1 | FAILED | rc=1 | (stdout) a\r\nc:\temp\nb (stderr) failed").expect("a result");
        assert_eq!((host, &unescape(output)[..]), (&b"db1"[..], &b"a\nc:\\temp\nb\nfailed\n"[..]));
        assert_eq!(parse(b"db1 | CHANGED | rc=0 >>"), None);
    }
}
