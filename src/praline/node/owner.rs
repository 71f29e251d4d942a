//! Writes the file through which Praline's commands act as the owner of a restricted node.
//!
//! The members of a process share one secret, which is new at each start. A node tells local
//! clients where the file is, so a command needs neither the data directory nor the same home
//! directory.

use super::{
    NodeError, clock,
    dir::atomic::{self, Access},
};
use crate::config::open_private;
use alloy::primitives::hex;
use hyper::HeaderMap;
use praline_rpc::{Owner, OwnerHint};
use serde::{Deserialize, Serialize};
use std::{
    env, fs,
    io::Write as _,
    net::SocketAddr,
    path::{self, Path},
};

const FILE_NAME: &str = "owner.json";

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

/// The file of a running process.
#[derive(Debug)]
pub(super) struct OwnerFile {
    pub(super) secret: OwnerSecret,
    hint: OwnerHint,
    /// A file in a data directory stays, because the next start may already have replaced it.
    is_temporary: bool,
}

impl OwnerFile {
    /// Writes the file into a member's locked directory, or else into the temporary directory.
    pub(super) fn create(
        dir: Option<&Path>,
        addresses: Vec<SocketAddr>,
    ) -> Result<Self, NodeError> {
        let secret = OwnerSecret {
            owner_secret: hex::encode(clock::random_bytes::<32>()?),
            addresses,
        };
        let json = serde_json::to_vec(&secret).unwrap_or_default();

        let (path, written) = if let Some(dir) = dir {
            let path = dir.join(FILE_NAME);
            let written = atomic::write(&path, &json, Access::Private);
            (path, written)
        } else {
            let random = hex::encode(clock::random_bytes::<8>()?);
            let path = env::temp_dir().join(format!("praline-{random}-{FILE_NAME}"));
            let file = open_private(fs::File::options().write(true).create_new(true), &path);
            (path, file.and_then(|mut file| file.write_all(&json)))
        };
        let file = written.and_then(|()| path::absolute(&path));
        let hint = OwnerHint {
            user: whoami::username().ok(),
            file: file.map_err(NodeError::io("write", path))?,
        };
        Ok(Self {
            secret,
            hint,
            is_temporary: dir.is_none(),
        })
    }

    /// Returns what a member's server needs to recognize the owner.
    pub(super) fn owner(&self) -> Owner {
        Owner::new(&self.secret.owner_secret, self.hint.clone())
    }
}

impl Drop for OwnerFile {
    fn drop(&mut self) {
        if self.is_temporary {
            // A file that stays has a secret that no node accepts any more.
            let _ = fs::remove_file(&self.hint.file);
        }
    }
}
