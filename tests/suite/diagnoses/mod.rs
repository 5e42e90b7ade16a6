//! Tests which faults are found, how they are grouped and ranked, and that they agree with the recorded truth.

mod chain;
mod chaos_recording;
mod collected_catalogs;
pub(crate) mod compare;
mod container_faults;
mod crashes;
mod earlier_incident;
mod effects;
mod episodes;
mod error_codes;
mod hosts;
mod incident_list;
mod incident_table;
mod later_evidence;
mod leads;
mod log_excerpts;
mod neighbors;
mod network;
mod one_answer;
mod outages;
mod setting_differences;
mod single_logs;
mod stall;
mod sweep;
pub(crate) mod time_window;
mod tls;
mod versions;
