//! Tests the checks of option files, certificates, status output and facts about hosts.

mod certificate;
mod check;
mod check_agreement;
mod check_destination;
mod check_status;
mod check_tls;
mod conditions;
mod products;
mod readiness;
mod restart_clients;
mod trust_table;
mod upgrade;
mod verify;
