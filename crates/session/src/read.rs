//! Reads files, directories and archives into a session.
//!
//! The files are first grouped by their paths, and scanned. Their contents then [identify](crate::identify) them. If that
//! changes the grouping, the logs that it affects are scanned again.

use std::cell::Cell;
use std::path::PathBuf;
use std::sync::Arc;

use galera_rca_input::{DiscoveredInputs, FoundFiles, InputProblem, LogSource, NodeDir, is_stream, read_small_file};
use galera_rca_log::decode::{DecodeOptions, first_timestamp_millis};
use galera_rca_log::format::lacks_year;

use crate::discovered::{DiscoveredFiles, read_catalog};
use crate::identify::{AmbiguousInputs, identify};
use crate::log_stream::LogStream;
use crate::problem::SessionProblem;
use crate::scanned_inputs::IdentifiedInputs;
use crate::steps::ReadSteps;
use crate::workers::{ScanWorkers, StepSink};
use crate::{JOURNAL, Session, dates, feed};

/// Receives the number of bytes read so far, and the logs that are being read.
type ProgressFn<'p> = &'p (dyn Fn(u64, &[LogSource]) + Sync);

impl<'a> Session<'a> {
    /// Reads files, directories, archives or `-` (standard input) to their ends. `named` holds further paths, each with
    /// its node name.
    ///
    /// For tidy inputs, the result is the same as with [`feed`](Self::feed), for any number of threads. Copies, outdated
    /// node files and unrelated files are left out. `progress` receives the number of bytes read so far and the list of
    /// logs. Unreadable inputs are recorded as problems.
    ///
    /// # Errors
    /// The contents do not show which node or period an input belongs to. The session must then not be analyzed.
    pub fn read(
        &mut self,
        paths: &[PathBuf],
        named: &[(String, PathBuf)],
        threads: usize,
        progress: ProgressFn<'_>,
    ) -> Result<(), AmbiguousInputs> {
        let has_yearless_file = Cell::new(false);
        let examine_head = |head: &[u8]| {
            let first_timestamp = first_timestamp_millis(head);
            has_yearless_file.set(has_yearless_file.get() || (first_timestamp.is_none() && lacks_year(head)));
            first_timestamp
        };
        let found = FoundFiles::search(paths, named, &examine_head, self.node_files.accepts_option_files);
        let default_options = self.settings.decode_options.clone();
        let options_for = |inputs: &DiscoveredInputs| {
            dates::options_by_source(&inputs.sources, &inputs.node_dirs, &default_options, has_yearless_file.get())
        };

        let mut inputs = found.group(&Default::default());
        self.add_journal_to(&mut inputs.sources);
        let options = options_for(&inputs);
        let mut streams = self.scan(&inputs.sources, Vec::new(), &options, threads, progress);

        let logs = Vec::from_iter(streams.iter().map(LogStream::summaries));
        let mut identification = identify(&found, &inputs, &logs, &options);
        if let Some(ambiguity) = identification.ambiguities.drain(..).next() {
            return Err(ambiguity);
        }
        if !identification.keeps_grouping() {
            // What could not be read of an input that resembles notes may have been evidence.
            for (source, stream) in inputs.sources.iter().zip(&mut streams) {
                if identification.is_left_out_as_notes(source) {
                    self.problems.append(&mut stream.problems);
                }
            }
            let scanned = Vec::from_iter(inputs.sources.into_iter().zip(streams));
            inputs = identification.regroup(&found);
            streams = self.scan(&inputs.sources, scanned, &options_for(&inputs), threads, progress);
        }
        for (source, stream) in inputs.sources.iter().zip(&mut streams) {
            stream.set_known_cluster(identification.cluster_of(source));
            stream
                .exclude_servers(|server| identification.excluded_servers.contains(&(source.files[0].clone(), server)));
        }

        self.problems.extend(inputs.problems.iter().filter_map(feed::to_problem));
        self.read_node_files(&inputs.node_dirs);
        self.logs.extend(streams);
        for problem in &inputs.problems {
            if let InputProblem::Empty { path } = problem
                && let Some(log) = feed::silent_node_log(path, named, &inputs.sources)
            {
                self.add_log(log, "");
            }
        }

        self.identified = IdentifiedInputs {
            left_out: identification.left_out(&found),
            unused_files: identification.unused_files(),
            earlier_state_files: identification.earlier_state_files,
        };
        self.problems.extend(identification.problems);
        Ok(())
    }

    /// Merges the journal of this host with the only log, or else makes it a log of its own.
    fn add_journal_to(&mut self, sources: &mut [LogSource]) {
        let Some(journal) = self.journal.take() else { return };
        if let [source] = sources {
            source.add_journal(JOURNAL, journal);
        } else {
            // The node is named after the host in the journal, unless the host has no name.
            self.begin_log(JOURNAL, "localhost");
            self.feed(JOURNAL, &journal);
        }
    }

    /// Returns a stream for each source. `scanned` has the results of an earlier scan, which are not repeated.
    fn scan(
        &self,
        sources: &[LogSource],
        mut scanned: Vec<(LogSource, LogStream<'a>)>,
        options: &[DecodeOptions],
        threads: usize,
        progress: ProgressFn<'_>,
    ) -> Vec<LogStream<'a>> {
        let (mut streams, mut unread) = (Vec::with_capacity(sources.len()), Vec::new());
        for (index, source) in sources.iter().enumerate() {
            // A pipe cannot be read again, even if its name has changed.
            let is_same = |old: &LogSource| old == source || (old.files == source.files && is_stream(&old.files[0]));
            match scanned.iter().position(|(old, _)| is_same(old)) {
                Some(position) => streams.push(scanned.swap_remove(position).1),
                None => {
                    streams.push(self.new_stream(feed::empty_log(source), "", self.logs.len() + index));
                    unread.push((index, source));
                }
            }
        }
        drop(scanned);

        let progress = |bytes| progress(bytes, sources);
        let steps = ReadSteps::new(unread, self.scanner, options, &progress);
        ScanWorkers::run(self.scanner, steps, StepSink { logs: &mut streams }, threads.max(1));
        streams
    }

    /// Reads the non-log files of each node directory, up to 16 MiB in total.
    fn read_node_files(&mut self, directories: &[NodeDir]) {
        let mut remaining_bytes: usize = 16 << 20;
        for directory in directories {
            let log = directory.log.as_ref().map(|path| path.display().to_string());
            let mut discovered = DiscoveredFiles::new(directory.root.clone(), directory.name.clone(), log);
            for path in directory.auxiliary_files() {
                let name = path.display().to_string();
                match read_small_file(path) {
                    Ok(bytes) if bytes.len() <= remaining_bytes => {
                        remaining_bytes -= bytes.len();
                        discovered.add(&name, &bytes);
                    }
                    Ok(_) => {
                        let reason = "was skipped because the non-log files exceed 16 MiB; pass it to galera-rca check";
                        self.problems.push(SessionProblem::unreadable(&name, reason));
                        break;
                    }
                    Err(problem) => self.problems.extend(feed::to_problem(&problem)),
                }
            }
            if discovered.files().next().is_some() {
                discovered.catalog = read_catalog(directory).map(Arc::new);
                self.discovered.push(discovered);
            }
        }
    }
}
