//! `praline browser`: chooses the config and the members that run here.

use super::{CliError, flags::BrowserFlags, start};
use crate::{
    browser::{RunBrowser, serve_tabs},
    config::{Config, Settings},
    telemetry::Printer,
};

/// The default config, with three tabs, with published keys.
const BROWSER_CONFIG: &str = include_str!("../../../chain-config/browser.toml");

pub(super) fn run(flags: &BrowserFlags, printer: &Printer) -> Result<(), CliError> {
    let settings = Settings::default();
    let mut config = match &flags.config {
        Some(path) => Config::load(path, &settings)?,
        None => Config::parse(BROWSER_CONFIG, None, &settings)?,
    };
    let tabs = config.members.iter().filter(|member| member.is_tab());
    let ids: Vec<_> = tabs.map(|tab| tab.id).collect();
    let tabs = ids.len();
    if usize::from(flags.native) >= tabs {
        return Err(CliError::Flag {
            flag: "--native",
            reason: format!("{} of {tabs} members leaves none for a tab", flags.native),
        });
    }
    config.run_natively(
        usize::from(flags.native),
        flags.native_peer_port,
        flags.native_port,
    );
    if let Some(port) = flags.relay_port {
        config.set_relay_port(port);
    }
    let run = RunBrowser {
        data_root: start::data_root(&config),
        config,
        host: flags.host,
        port: flags.port,
        native_by_flag: ids[tabs - usize::from(flags.native)..].to_vec(),
        keys_are_public: flags.config.is_none(),
    };
    start::block_on(serve_tabs(run, flags.embedding.exit_with_stdin, printer))
}
