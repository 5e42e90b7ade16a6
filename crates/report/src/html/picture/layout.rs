//! Defines the dimensions of the timeline picture and keeps its labels from overlapping.
//!
//! A label that would overlap another one is omitted. Its text is still available in the tooltip of its marker.

use textwrap::core::display_width;

/// Total width of the picture. All dimensions are in pixels, because the picture is shown without scaling.
pub(crate) const WIDTH: f64 = 1104.0;
/// The x coordinate at which the lanes begin.
pub(crate) const LEFT: f64 = 128.0;
/// The x coordinate at which the lanes end.
pub(crate) const RIGHT: f64 = 1098.0;
/// Width of the lane names. They are a separate SVG, which stays visible when the timeline is scrolled.
pub(crate) const NAMES_WIDTH: f64 = 120.0;
/// The y coordinate of the row with the incident numbers.
pub(crate) const INCIDENT_ROW_TOP: f64 = 32.0;
/// The y coordinate of the first node lane.
pub(crate) const FIRST_LANE_TOP: f64 = 58.0;
/// Height of one node lane.
pub(crate) const LANE_HEIGHT: f64 = 48.0;
/// Height of a band that shows a node's state.
pub(crate) const BAND_HEIGHT: f64 = 18.0;
/// The space above a band, which is for the labels of its events.
pub(crate) const BAND_OFFSET: f64 = 26.0;
/// Font size of labels.
pub(crate) const LABEL_FONT_SIZE: f64 = 10.0;

/// Character width of the page's monospace fonts as a fraction of the font size, rounded up.
const CHAR_WIDTH_RATIO: f64 = 0.62;

/// A rectangle in the picture.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct BoundingBox {
    pub left: f64,
    pub top: f64,
    pub right: f64,
    pub bottom: f64,
}

impl BoundingBox {
    /// Returns the bounding box of one line of text that starts at `left`, sits on `baseline` and has the font size
    /// `size`.
    pub(crate) fn of_text(text: &str, left: f64, baseline: f64, size: f64) -> Self {
        Self { left, top: baseline - size, right: left + text_width(text, size), bottom: baseline + size * 0.3 }
    }

    /// Returns whether the boxes overlap, with a horizontal margin of two pixels.
    fn overlaps(&self, other: &Self) -> bool {
        self.left < other.right + 2.0
            && other.left < self.right + 2.0
            && self.top < other.bottom
            && other.top < self.bottom
    }
}

/// The areas of the picture that are already occupied.
#[derive(Clone, Debug, Default)]
pub(crate) struct LabelLayout {
    occupied: Vec<BoundingBox>,
}

impl LabelLayout {
    /// Reserves `area` if it overlaps no occupied area, and returns whether it did.
    pub(crate) fn try_reserve(&mut self, area: BoundingBox) -> bool {
        let is_free = self.is_free(area);
        if is_free {
            self.reserve(area);
        }
        is_free
    }

    /// Returns whether `area` overlaps no occupied area.
    pub(crate) fn is_free(&self, area: BoundingBox) -> bool {
        !self.occupied.iter().any(|other| other.overlaps(&area))
    }

    /// Marks `area` as occupied.
    pub(crate) fn reserve(&mut self, area: BoundingBox) {
        self.occupied.push(area);
    }

    /// Reserves the space for a label. Returns `false` if it would overlap another label or leave the lanes.
    pub(crate) fn try_place(&mut self, text: &str, left: f64, baseline: f64) -> bool {
        let area = BoundingBox::of_text(text, left, baseline, LABEL_FONT_SIZE);
        LEFT <= area.left && area.right <= RIGHT && self.try_reserve(area)
    }
}

/// Returns the width in pixels of `text` in the monospace font of the given size.
pub(crate) fn text_width(text: &str, size: f64) -> f64 {
    display_width(text) as f64 * size * CHAR_WIDTH_RATIO
}

/// Shortens a name to `max_columns` by removing its start, because long names tend to differ at the end (the pod number
/// or host name).
pub(crate) fn truncate_start(name: &str, max_columns: usize) -> String {
    if display_width(name) <= max_columns {
        return name.to_owned();
    }
    let mut end = Vec::new();
    let mut width = 1;
    for c in name.chars().rev() {
        width += textwrap::core::display_width(c.encode_utf8(&mut [0; 4]));
        if width > max_columns {
            break;
        }
        end.push(c);
    }
    std::iter::once('…').chain(end.into_iter().rev()).collect()
}

/// Formats a length in pixels with at most one decimal.
pub(crate) fn px(value: f64) -> String {
    ((value * 10.0).round() / 10.0).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_label_is_rejected() {
        let mut layout = LabelLayout::default();
        assert!(layout.try_reserve(BoundingBox::of_text("SYNCED", 0.0, 10.0, 10.0)));
        assert!(!layout.try_reserve(BoundingBox::of_text("JOINED", 20.0, 12.0, 10.0)));
        assert!(layout.try_reserve(BoundingBox::of_text("JOINED", 60.0, 10.0, 10.0)));
        assert!(layout.try_reserve(BoundingBox::of_text("JOINED", 0.0, 30.0, 10.0)));
    }

    #[test]
    fn long_name_keeps_its_end() {
        assert_eq!(truncate_start("galera-mariadb-0", 8), "…riadb-0");
        assert_eq!(truncate_start("node1", 8), "node1");
    }
}
