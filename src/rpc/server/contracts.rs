//! Opens the sources of a server's contracts.

use super::config::RpcConfig;
use crate::{
    context::host::Host,
    debugger::contracts::{Contracts, creations::Creations, live::Live},
    protocol::limits::{Group, Limit},
};
use parking_lot::Mutex;
use praline_replica::api::Backend;
use praline_solidity::{Directories, project_around};
use std::{
    env,
    path::PathBuf,
    sync::{Arc, Weak},
};

pub(super) fn open(config: &RpcConfig, main: &dyn Backend, host: &Arc<dyn Host>) -> Arc<Contracts> {
    let dir = config.artifacts.clone().or_else(|| {
        config
            .settings
            .like
            .filter(|like| like.persona().finds_artifacts)?;
        Some(project_around(&env::current_dir().ok()?)?.to_owned())
    });
    let dir = dir.filter(|dir| !dir.as_os_str().is_empty());
    let directories =
        dir.map(|dir| shared(dir, config.settings.limits.artifact_bytes(Group::Local)));
    Arc::new(Contracts::new(
        directories,
        Live::of(main, host),
        Creations::new(host, &config.settings.limits),
    ))
}

/// Returns the reader of a directory. The members of one process share it, so that they read each file once.
fn shared(dir: PathBuf, limit: Limit) -> Arc<Directories> {
    type Reader = ((PathBuf, usize), Weak<Directories>);
    static IN_USE: Mutex<Vec<Reader>> = Mutex::new(Vec::new());
    let (mut in_use, key) = (IN_USE.lock(), (dir.clone(), limit.value));
    in_use.retain(|(_, reader)| reader.strong_count() > 0);
    let known = in_use.iter().find(|(known, _)| *known == key);
    if let Some(reader) = known.and_then(|(_, reader)| reader.upgrade()) {
        return reader;
    }
    let reader = Arc::new(Directories::new(dir, limit));
    in_use.push((key, Arc::downgrade(&reader)));
    reader
}
