//! Texts that the build compresses one by one, so that each is unpacked without the others.
//!
//! Shared with `build.rs`.

use std::borrow::Cow;
use std::io::{self, Read as _, Write as _};

use flate2::{Compress, Compression, Decompress};
use serde::{Deserialize, Serialize};

use super::packed::{DAMAGED, Slices};

/// Deflate looks back 32 KiB, and the text itself needs some of them.
const DICTIONARY_BYTES: usize = 30 << 10;

/// The page is compressed as a whole, which gains more where its texts are not.
const LEVEL: u32 = if cfg!(feature = "page") { 0 } else { 7 };

/// Compressed texts, known by their index.
#[derive(Deserialize, Serialize)]
pub struct Deflated {
    /// What each text may refer to: a short one has too few repetitions of its own.
    #[serde(borrow)]
    dictionary: Cow<'static, [u8]>,
    texts: Slices,
}

impl Deflated {
    /// Compresses texts. Where they are many, some of them are the dictionary of all.
    ///
    /// # Errors
    /// There is no memory.
    pub fn new(texts: &[Vec<u8>]) -> io::Result<Self> {
        let step = texts.iter().map(Vec::len).sum::<usize>() / DICTIONARY_BYTES + 1;
        let samples = texts.iter().step_by(step).filter(|_| texts.len() > 100);
        let dictionary: Vec<u8> = samples.flatten().copied().take(DICTIONARY_BYTES).collect();
        let deflate = |text: &Vec<u8>| {
            let mut state = Compress::new(Compression::new(LEVEL), false);
            state.set_dictionary(&dictionary)?;
            let mut packed = flate2::write::ZlibEncoder::new_with_compress(Vec::new(), state);
            packed.write_all(text)?;
            packed.finish()
        };
        Ok(Self { texts: texts.iter().map(deflate).collect::<io::Result<_>>()?, dictionary: dictionary.into() })
    }

    /// The text with this index, which must be there.
    pub fn get(&self, index: usize) -> String {
        let (packed, mut state) = (self.texts.get(index), Decompress::new(false));
        state.set_dictionary(&self.dictionary).expect(DAMAGED);
        let mut text = String::with_capacity(5 * packed.len());
        flate2::bufread::ZlibDecoder::new_with_decompress(packed, state).read_to_string(&mut text).expect(DAMAGED);
        text
    }
}
