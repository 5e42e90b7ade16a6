//! Reads the analyzed files a second time, in parallel, to get the checksums and excerpts for a report.

use std::sync::atomic::{AtomicU64, Ordering};

use galera_rca_bundle::gather;
use galera_rca_document::Document;
use galera_rca_report::ticket::StoredFile;
use galera_rca_report::ticket::excerpt::Excerpt;
use galera_rca_session::ScannedInputs;

use crate::progress::{Progress, Unit};

/// Limits how many files are read at the same time.
const MAX_THREADS: usize = 4;

/// Returns the checksums of the logs and the lines around the evidence. Pipes and files that have disappeared
/// contribute neither.
pub(crate) fn read_checksums_and_excerpts(
    document: &Document,
    scanned: &ScannedInputs,
) -> (Vec<StoredFile>, Vec<Excerpt>) {
    let names = gather::file_names(document);
    let (progress, finished) = (Progress::counting(Unit::Files, "reading excerpts"), AtomicU64::new(0));
    let show_progress = |finished| progress.update(finished, || Some(names.len() as u64));
    let read_file = |name| {
        let result = (gather::describe_file(name), gather::read_excerpts(document, scanned, name));
        show_progress(finished.fetch_add(1, Ordering::Relaxed) + 1);
        result
    };
    show_progress(0);

    // Computing the checksums takes most of the time, so read the files in parallel.
    let results: Vec<_> = std::thread::scope(|scope| {
        let threads: Vec<_> = names
            .chunks(names.len().div_ceil(MAX_THREADS).max(1))
            .map(|chunk| scope.spawn(move || chunk.iter().copied().map(read_file).collect::<Vec<_>>()))
            .collect();
        threads.into_iter().filter_map(|thread| thread.join().ok()).flatten().collect()
    });
    let (stored, excerpts): (Vec<_>, Vec<_>) = results.into_iter().unzip();
    (stored.into_iter().flatten().collect(), excerpts.into_iter().flatten().collect())
}
