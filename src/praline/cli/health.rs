//! `praline health`: checks that the node of a container is ready, whatever its flags and tokens.

use super::{
    CliError,
    client::{self, CallError},
    start,
};
use crate::{
    node::dir::instance::{HeldInstance, Instance},
    telemetry::Printer,
};
use std::{env, path::PathBuf};

/// Names the file in which a node records its addresses for the check.
const VARIABLE: &str = "PRALINE_HEALTH_FILE";

/// Why the check has failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum HealthError {
    #[error(
        "set {VARIABLE} to the same path for the node and for this command, or use `praline status`"
    )]
    NoFile,
    #[error("no running node has written `{}`", .0.display())]
    NoNode(PathBuf),
    #[error("the node at {url} is not ready: {source}")]
    NotReady { url: String, source: CallError },
}

fn file() -> Option<PathBuf> {
    env::var_os(VARIABLE)
        .filter(|path| !path.is_empty())
        .map(PathBuf::from)
}

/// Records the URLs of this process, unless an earlier one in the container still runs.
pub(super) fn announce(urls: Vec<String>, printer: &Printer) -> Option<HeldInstance> {
    let path = file().filter(|path| Instance::read(path).is_none())?;
    let held = Instance::hold(&path, urls);
    if let Err(error) = &held {
        printer.warning(&format!(
            "`praline health` will fail, because `{}` ({VARIABLE}) cannot be written: {error}",
            path.display()
        ));
    }
    held.ok()
}

/// Succeeds if one of the process's nodes is ready, since a test may have killed the others.
pub(super) fn run(printer: &Printer) -> Result<(), CliError> {
    let path = file().ok_or(HealthError::NoFile)?;
    let urls = Instance::read(&path).map(|instance| instance.rpc);
    start::block_on(async {
        let mut failure = HealthError::NoNode(path);
        for url in urls.unwrap_or_default() {
            let answer = match client::download(&url, "/readyz").await {
                // With `--rpc-endpoint`, a node tells only that it runs.
                Err(CallError::Refused { status: 404, .. }) => {
                    client::download(&url, "/healthz").await
                }
                answer => answer,
            };
            let Err(source) = answer else {
                printer.text("ready");
                return Ok(());
            };
            failure = HealthError::NotReady { url, source };
        }
        Err(failure)
    })
}
