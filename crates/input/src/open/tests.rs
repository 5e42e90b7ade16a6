use std::io::Write as _;

use super::super::scratch::ScratchDir;
use super::*;

const LINE: &str = "2024-05-01  9:05:01 0 [Note] WSREP: Synchronized with group\n";

fn gzip(text: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(text).unwrap();
    encoder.finish().unwrap()
}

fn zstandard(text: &[u8]) -> Vec<u8> {
    let mut encoder = zstd::stream::Encoder::new(Vec::new(), 1).unwrap();
    encoder.include_checksum(true).unwrap();
    encoder.write_all(text).unwrap();
    encoder.finish().unwrap()
}

fn xz(text: &[u8]) -> Vec<u8> {
    let mut encoder = liblzma::write::XzEncoder::new(Vec::new(), 1);
    encoder.write_all(text).unwrap();
    encoder.finish().unwrap()
}

type CompressFn = fn(&[u8]) -> Vec<u8>;
const FORMATS: [(CompressionFormat, CompressFn); 3] =
    [(CompressionFormat::Gzip, gzip), (CompressionFormat::Zstd, zstandard), (CompressionFormat::Xz, xz)];

/// Returns a log whose lines compress poorly.
fn long_log() -> Vec<u8> {
    let line = |number: u64| format!("{number} {:x}\n", number.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    (0..20_000).map(line).collect::<String>().into_bytes()
}

fn open_bytes(bytes: Vec<u8>) -> Result<OpenedInput, SourceError> {
    open_stream(Box::new(io::Cursor::new(bytes)), Path::new("x"), None)
}

fn read_all(opened: OpenedInput) -> (Vec<u8>, Option<InputProblem>) {
    let mut reader = opened.reader;
    let mut bytes = Vec::new();
    let error = reader.read_to_end(&mut bytes).err();
    (bytes, error.map(|error| InputProblem::from_io(Path::new("x"), &error)))
}

#[test]
fn plain_and_compressed_give_the_same_bytes() {
    let text = long_log();
    for (format, compress) in FORMATS {
        let opened = open_bytes(compress(&text)).unwrap();
        assert_eq!(opened.compression, format);
        assert!(read_all(opened) == (text.clone(), None), "{format:?}");
    }
    let opened = open_bytes(text.clone()).unwrap();
    assert_eq!(opened.compression, CompressionFormat::Plain);
    assert!(read_all(opened) == (text, None));
}

#[test]
fn concatenated_compressed_streams_are_all_read() {
    for (format, compress) in FORMATS {
        let compressed = [compress(b"1 one\n"), compress(b""), compress(b"2 two\n")].concat();
        let (bytes, problem) = read_all(open_bytes(compressed).unwrap());
        assert_eq!((bytes.as_slice(), problem), (&b"1 one\n2 two\n"[..], None), "{format:?}");
    }
}

#[test]
fn truncated_file_yields_readable_part_then_error() {
    let text = long_log();
    for (format, compress) in FORMATS {
        let mut compressed = compress(&text);
        compressed.truncate(compressed.len() * 3 / 4);
        let (bytes, problem) = read_all(open_bytes(compressed).unwrap());
        assert!(text.starts_with(&bytes) && !bytes.is_empty(), "{format:?}");
        let after = bytes.len() as u64;
        let expected = InputProblem::TruncatedCompressed { path: "x".into(), after };
        assert_eq!(problem, Some(expected), "{format:?}");
    }
}

#[test]
fn truncated_header_fails_on_open() {
    // Long enough to identify each format, but too short to decode any data.
    const KEPT_BYTES: usize = 11;
    for (format, compress) in FORMATS {
        let mut compressed = compress(&long_log());
        compressed.truncate(KEPT_BYTES);
        let problem = open_bytes(compressed).err();
        let expected = InputProblem::TruncatedCompressed { path: "x".into(), after: 0 };
        assert_eq!(problem, Some(expected), "{format:?}");
    }
}

#[test]
fn a_damaged_file_is_reported_after_its_good_part() {
    let text = long_log();
    for (format, compress) in FORMATS {
        let mut compressed = compress(&text);
        let middle = compressed.len() / 2;
        compressed[middle..middle + 200].fill(0x55);
        let (bytes, problem) = read_all(open_bytes(compressed).unwrap());
        assert!(matches!(problem, Some(InputProblem::DamagedCompressed { .. })), "{format:?}: {problem:?}");
        // Decoders detect damage late, so only the data well before it is known to be correct.
        let certain = text.len() / 5;
        assert!(bytes.len() > certain && bytes[..certain] == text[..certain], "{format:?}");
    }
}

#[test]
fn compression_is_detected_regardless_of_extension() {
    let scratch = ScratchDir::new("open-name");
    let named_gzip = scratch.file("a.log.gz", LINE);
    let named_plain = scratch.file("b.log", gzip(LINE.as_bytes()));
    let opened = open(&named_gzip).unwrap();
    assert_eq!((opened.compression, opened.bytes_on_disk), (CompressionFormat::Plain, Some(LINE.len() as u64)));
    let opened = open(&named_plain).unwrap();
    assert_eq!(opened.compression, CompressionFormat::Gzip);
    assert_eq!(read_all(opened).0, LINE.as_bytes());
}

#[test]
fn each_unusable_input_has_a_specific_problem() {
    let scratch = ScratchDir::new("open-refusal");
    let problem = |path: &Path| open(path).err().unwrap();
    let missing = scratch.path("missing.log");
    assert_eq!(problem(&missing), InputProblem::NotFound { path: missing });
    let empty = scratch.file("empty.log", "");
    assert_eq!(problem(&empty), InputProblem::Empty { path: empty });
    let compressed = scratch.file("packed.log", xz(b""));
    assert_eq!(problem(&compressed), InputProblem::Empty { path: compressed });
    let root = scratch.root.clone();
    assert_eq!(problem(&root), InputProblem::SpecialFile { path: root, kind: "a directory" });
    let binary = scratch.file("binary.log", b"\x7fELF\x02\x01\x01\0\0");
    assert!(matches!(problem(&binary), InputProblem::Binary { .. }));
    let twice = scratch.file("twice.gz.gz", gzip(&gzip(LINE.as_bytes())));
    assert!(problem(&twice).to_string().contains("gzip data inside compressed data"));
    let utf32 = scratch.file("utf32.log", b"\xff\xfe\0\0a\0\0\0");
    assert!(problem(&utf32).to_string().contains("iconv -f UTF-32LE"));
}

#[test]
fn utf16_is_converted_to_utf8() {
    let scratch = ScratchDir::new("open-utf16");
    let utf16: Vec<u8> = LINE.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let path = scratch.file("utf16.log", utf16);
    assert_eq!(std::io::read_to_string(open(&path).expect("text").reader).expect("UTF-8"), LINE);
}

#[cfg(unix)]
#[test]
fn a_socket_is_refused_and_a_pipe_is_read() {
    let scratch = ScratchDir::new("open-special");
    let socket = scratch.path("mysqld.sock");
    let _listener = std::os::unix::net::UnixListener::bind(&socket).unwrap();
    assert!(matches!(open(&socket).err(), Some(InputProblem::SpecialFile { .. })));

    let fifo = scratch.path("fifo");
    let mkfifo_status = std::process::Command::new("mkfifo").arg(&fifo).status();
    assert!(mkfifo_status.expect("mkfifo runs").success());
    let to = fifo.clone();
    std::thread::spawn(move || std::fs::write(to, gzip(LINE.as_bytes())));
    // Opening a pipe blocks until its other end is opened.
    let (sender, read) = std::sync::mpsc::channel();
    std::thread::spawn(move || sender.send(open(&fifo).map(|opened| (opened.bytes_on_disk, read_all(opened)))).is_ok());
    let (bytes_on_disk, content) = read.recv_timeout(std::time::Duration::from_secs(60)).unwrap().unwrap();
    assert_eq!(bytes_on_disk, None);
    assert_eq!(content, (LINE.as_bytes().to_vec(), None));
}

#[test]
fn read_error_during_format_detection_comes_after_the_bytes_read() {
    const EIO: i32 = 5;
    struct FailsOnSecondRead {
        was_read: bool,
    }
    impl Read for FailsOnSecondRead {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            if self.was_read {
                return Err(io::Error::from_raw_os_error(EIO));
            }
            self.was_read = true;
            buffer[..4].copy_from_slice(b"1 a\n");
            Ok(4)
        }
    }
    let opened = open_stream(Box::new(FailsOnSecondRead { was_read: false }), Path::new("x"), None).unwrap();
    let (bytes, problem) = read_all(opened);
    assert_eq!(bytes, b"1 a\n");
    assert!(matches!(problem, Some(InputProblem::Unreadable { .. })));
}

/// Patches the header to request a far larger dictionary than the text needs, as `xz --lzma2=dict=SIZE` can.
fn with_large_dictionary(mut compressed: Vec<u8>) -> Vec<u8> {
    // The first block header follows the 12-byte stream header.
    const BLOCK_HEADER_OFFSET: usize = 12;
    // The filter ID of LZMA2 and the length of its properties, which are one byte that encodes the dictionary size.
    const LZMA2_FILTER: [u8; 2] = [0x21, 1];
    const DICTIONARY_3_GIB: u8 = 39;
    let size = (usize::from(compressed[BLOCK_HEADER_OFFSET]) + 1) * 4;
    let header = &mut compressed[BLOCK_HEADER_OFFSET..BLOCK_HEADER_OFFSET + size];
    let filter = header.windows(2).position(|pair| pair == LZMA2_FILTER).unwrap();
    header[filter + 2] = DICTIONARY_3_GIB;
    let mut sum = flate2::Crc::new();
    sum.update(&header[..size - 4]);
    header[size - 4..].copy_from_slice(&sum.sum().to_le_bytes());
    compressed
}

#[test]
fn log_with_oversized_dictionary_is_read() {
    let text = long_log();
    assert!(read_all(open_bytes(with_large_dictionary(xz(&text))).unwrap()) == (text.clone(), None));
    let mut encoder = zstd::stream::Encoder::new(Vec::new(), 1).unwrap();
    encoder.window_log(28).unwrap();
    encoder.write_all(&text).unwrap();
    assert!(read_all(open_bytes(encoder.finish().unwrap()).unwrap()) == (text, None));
}

#[test]
fn size_limit_is_not_reported_as_damage() {
    let plain = Box::new(io::repeat(b'x'));
    let (bytes, problem) = read_all(OpenedInput {
        reader: decoder::limit_output(plain, 5),
        compression: CompressionFormat::Xz,
        is_utf16: false,
        bytes_on_disk: None,
    });
    assert_eq!(bytes, b"xxxxx");
    let problem = problem.unwrap();
    assert!(matches!(problem, InputProblem::DecompressionLimit { after: 5, .. }), "{problem:?}");
    assert!(problem.to_string().contains("xz -dk FILE") && problem.is_fatal(), "{problem}");
}
