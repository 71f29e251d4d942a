//! Keeps the secret with which a client proves to be the owner of a node.
//!
//! The members of a process share one secret, which is new at each start unless the starting
//! program has chosen it. When one of Praline's commands asks a restricted node, the node writes
//! the secret to a private file and names that file. So a command needs neither the data directory
//! nor the same home directory.

use super::{NodeError, clock};
use crate::config::open_private;
use alloy::primitives::hex;
use hyper::HeaderMap;
use parking_lot::Mutex;
use praline_rpc::{Owner, OwnerHint};
use serde::{Deserialize, Serialize};
use std::{
    env, fs,
    io::{self, Write as _},
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The directories for the file, whose names say nothing about the user. The first one is there
/// also for a read-only container, and for a service with a `/tmp` of its own. The empty path
/// stands for the temporary directory.
const PLACES: &[&str] = if cfg!(unix) {
    &["/dev/shm", "/tmp", ""]
} else {
    &[""]
};

/// The content of the file.
#[derive(Clone, derive_more::Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[debug("OwnerSecret({addresses:?})")]
pub(crate) struct OwnerSecret {
    owner_secret: String,
    /// The addresses at which the process serves clients.
    addresses: Vec<SocketAddr>,
}

impl OwnerSecret {
    /// Returns whether a server on this machine belongs to the process that has this secret. Any
    /// server can name the file, and no other one may get its secret.
    pub(crate) fn is_for(&self, server: SocketAddr) -> bool {
        self.addresses.iter().any(|own| {
            let covers = own.ip().is_unspecified() && (own.is_ipv6() || server.is_ipv4());
            own.port() == server.port() && (covers || own.ip() == server.ip())
        })
    }

    /// Returns the headers of the owner's requests.
    pub(crate) fn headers(&self) -> HeaderMap {
        let value = self.owner_secret.parse().ok();
        value
            .map(|value| (Owner::HEADER, value))
            .into_iter()
            .collect()
    }
}

/// Returns the path of the file that a hint names.
pub(crate) fn hinted_file(hint: &OwnerHint) -> PathBuf {
    env::temp_dir().join(&hint.file)
}

/// The secret of a running process, with its file.
#[derive(Debug)]
pub(super) struct OwnerFile {
    pub(super) secret: OwnerSecret,
    /// `None` until a command asks for the file.
    written: Mutex<Option<OwnerHint>>,
}

impl OwnerFile {
    /// Takes the `chosen` secret, or draws one.
    pub(super) fn new(
        chosen: Option<String>,
        addresses: Vec<SocketAddr>,
    ) -> Result<Arc<Self>, NodeError> {
        let drawn = hex::encode(clock::random_bytes::<32>()?);
        Ok(Arc::new(Self {
            secret: OwnerSecret {
                owner_secret: chosen.unwrap_or(drawn),
                addresses,
            },
            written: Mutex::default(),
        }))
    }

    /// Returns what a member's server needs to recognize the owner.
    pub(super) fn owner(self: &Arc<Self>) -> Owner {
        // The file ends with the process's nodes, even if a connection is still open.
        let file = Arc::downgrade(self);
        Owner::new(&self.secret.owner_secret, move || file.upgrade()?.hint())
    }

    /// Writes the file, unless it is there. A system may remove old temporary files.
    fn hint(&self) -> Option<OwnerHint> {
        let mut written = self.written.lock();
        if !written
            .as_ref()
            .is_some_and(|hint| hinted_file(hint).exists())
        {
            let random = hex::encode(clock::random_bytes::<8>().ok()?);
            let name = format!("praline-{random}-owner.json");
            let mut hints = PLACES.iter().map(|place| OwnerHint {
                file: Path::new(place).join(&name),
            });
            *written = hints.find(|hint| self.write(&hinted_file(hint)).is_ok());
        }
        written.clone()
    }

    fn write(&self, path: &Path) -> io::Result<()> {
        let mut file = open_private(fs::File::options().write(true).create_new(true), path)?;
        let written = file.write_all(&serde_json::to_vec(&self.secret)?);
        written.inspect_err(|_| drop(fs::remove_file(path)))
    }
}

impl Drop for OwnerFile {
    fn drop(&mut self) {
        if let Some(hint) = self.written.get_mut() {
            // A file that stays has a secret that no node accepts any more.
            let _ = fs::remove_file(hinted_file(hint));
        }
    }
}
