//! Decodes arbitrary bytes in every log format. No decoder may panic, and the raw byte ranges of the decoded lines must
//! cover the input without gaps or overlaps.
#![no_main]

use galera_rca_log::format::{Calendar, DecodedLines, EnvelopeDecoder, LogFormat, detect};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|raw: &[u8]| {
    let _ = detect(raw);
    for format in LogFormat::ALL {
        let mut decoder = EnvelopeDecoder::new(Calendar::with_year(2026));
        let mut lines = DecodedLines::default();
        decoder.decode(raw, 1, format, &mut lines);
        decoder.finish(&mut lines);
        let mut offset = 0;
        for origin in &lines.origins {
            assert_eq!(origin.raw_range.start, offset);
            offset = origin.raw_range.end;
        }
        assert_eq!(offset, raw.len() as u64);
    }
});
