//! Tests the output formats and the viewers.

mod assistant_format;
mod explain;
mod formats_agree;
mod nagios;
mod open;
mod page;
mod report;
mod samples;
mod screen;
mod timeline;
