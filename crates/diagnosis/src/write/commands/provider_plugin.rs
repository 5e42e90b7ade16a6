//! Adapts statements that set Galera provider options to the server version.
//!
//! Rules write `SET GLOBAL wsrep_provider_options='key=value'`. A server with the wsrep provider plugin enabled rejects
//! that statement and has one variable per option instead. The plugin can be switched on or off, so a remedy shows both
//! forms for any server that may have it.

use galera_rca_document::RemedyStep;
use galera_rca_log::parse::version::Version;

const SET_OPTIONS_PREFIX: &str = "SET GLOBAL wsrep_provider_options='";

/// Servers older than this do not have the provider plugin.
const FIRST_VERSION_WITH_PLUGIN: Version = Version(11, 0, 0);

/// The first series in which the plugin was observed to be enabled by default.
const FIRST_VERSION_WITH_PLUGIN_ENABLED: Version = Version(11, 8, 0);

/// Rewrites a remedy that sets a provider option for the servers that may run it, and returns any other remedy
/// unchanged.
///
/// `servers` returns the known versions, starting with that of the node at fault.
pub(crate) fn adapt_remedy(mut remedy: RemedyStep, servers: impl FnOnce() -> Vec<Version>) -> RemedyStep {
    let Some((options_form, plugin_form)) = statement_forms(&remedy.step).or_else(|| statement_forms(&remedy.paste))
    else {
        return remedy;
    };
    let servers = servers();
    if servers.first().is_some_and(|server| *server >= FIRST_VERSION_WITH_PLUGIN_ENABLED) {
        remedy.paste = remedy.paste.replace(&options_form, &plugin_form);
        let step = remedy.step.replace(&options_form, &plugin_form);
        remedy.step =
            format!("{step} On a server without that variable (older, or provider plugin off): {options_form}.");
    } else if servers.is_empty() || servers.iter().any(|server| *server >= FIRST_VERSION_WITH_PLUGIN) {
        remedy.step =
            format!("{} Where the provider plugin is on, as in 11.8, the statement is {plugin_form}.", remedy.step);
    }
    remedy
}

/// Returns the `wsrep_provider_options` statement in `text` and its equivalent for the plugin, or `None` if either does
/// not exist.
fn statement_forms(text: &str) -> Option<(String, String)> {
    let (setting, _) = text.split_once(SET_OPTIONS_PREFIX)?.1.split_once('\'')?;
    let (key, value) = match setting.split_once('=')? {
        // The plugin has no variable for this option.
        ("gmcast.isolate", _) => return None,
        // The plugin uses a different syntax for durations and sizes.
        (_, value) if value.parse::<f64>().is_err() => return None,
        number => number,
    };
    Some((
        format!("{SET_OPTIONS_PREFIX}{setting}'"),
        format!("SET GLOBAL wsrep_provider_{}={value}", key.replace('.', "_")),
    ))
}

#[cfg(test)]
mod tests {
    use galera_rca_rules::schema::{RemedyKind, Risk};

    use super::*;

    fn adapted_step(setting: &str, servers: &[&str]) -> String {
        let remedy = RemedyStep::new(RemedyKind::Fix, Risk::Low, format!("{SET_OPTIONS_PREFIX}{setting}'."));
        adapt_remedy(remedy, || servers.iter().copied().filter_map(Version::parse).collect()).step
    }

    #[test]
    fn default_form_of_each_version_comes_first() {
        assert_eq!(adapted_step("gcs.fc_limit=9", &["10.11"]), "SET GLOBAL wsrep_provider_options='gcs.fc_limit=9'.");
        assert!(adapted_step("gcs.fc_limit=9", &["11.8"]).starts_with("SET GLOBAL wsrep_provider_gcs_fc_limit=9."));
        assert!(adapted_step("gmcast.isolate=0", &["11.8"]).starts_with(SET_OPTIONS_PREFIX));
        for ambiguous_versions in [&[][..], &["11.4"], &["10.11", "11.8"]] {
            let step = adapted_step("socket.ssl_reload=1", ambiguous_versions);
            assert!(
                step.starts_with(SET_OPTIONS_PREFIX) && step.ends_with("wsrep_provider_socket_ssl_reload=1."),
                "{step}"
            );
        }
    }
}
