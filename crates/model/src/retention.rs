//! Scales the number of records that are kept of each log, for commands that look further back than a diagnosis does.

/// The factor by which the limits on bursts, server processes, views and identities are multiplied. The default is 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionFactor(usize);

impl RetentionFactor {
    /// Enough for the latest incidents.
    pub const NORMAL: Self = Self(1);
    /// Enough for about a hundred incidents.
    pub const MEDIUM_HISTORY: Self = Self(5);
    /// Enough for about a thousand incidents.
    pub const LONG_HISTORY: Self = Self(50);

    /// Returns the number of records to keep in place of the normal `limit`.
    pub(crate) const fn times(self, limit: usize) -> usize {
        self.0 * limit
    }
}

impl Default for RetentionFactor {
    fn default() -> Self {
        Self::NORMAL
    }
}
