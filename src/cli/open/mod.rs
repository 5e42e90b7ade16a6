//! `galera-rca open`: the diagnoses beside their logs, on the whole terminal.

mod arguments;
#[cfg(feature = "complete")]
mod keeper;
#[cfg(feature = "complete")]
mod live;
#[cfg(feature = "complete")]
mod screen;
#[cfg(feature = "complete")]
mod show;

pub use arguments::Open;
#[cfg(feature = "complete")]
pub use show::run;

#[cfg(not(feature = "complete"))]
pub fn run(_: &Open) -> anyhow::Result<u8> {
    Err(super::left_out("open"))
}
