//! Recognizes the owner of a node.
//!
//! A proxy or a tunnel gives its clients a loopback address, so an address proves nothing. The
//! owner shows something that only the node's user has: a secret in a header, or a secret path. The
//! IPC socket needs no proof, because only that user can open it.

use super::{
    parts::Parts,
    response::{JSON, plain},
};
use crate::{context::access::SECRET_PATH, server::shared::Shared};
use alloy::primitives::{B256, keccak256};
use hyper::{Request, Response, StatusCode, header::HeaderName};
use serde::{Deserialize, Serialize};
use std::{path::PathBuf, sync::Arc};

/// Tells a command on the node's machine how to act as the owner. The clients of a proxy can read
/// it too, so it says nothing about the user or the chain.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OwnerHint {
    /// The file with the secret, which only the node's user can read. A relative path is below the
    /// temporary directory.
    pub file: PathBuf,
}

/// What a node knows of its owner.
#[derive(Clone, derive_more::Debug)]
#[debug("Owner")]
pub struct Owner {
    hint: Arc<dyn Fn() -> Option<OwnerHint> + Send + Sync>,
    /// Comparing hashes reveals no partial match by its duration.
    digest: B256,
}

impl Owner {
    /// The header with the secret. No web page can set one that begins with `Sec-`.
    pub const HEADER: HeaderName = HeaderName::from_static("sec-praline-owner");
    /// The query with which the health check of a restricted node returns an [`OwnerHint`].
    pub const QUERY: &str = "owner";

    /// Describes the owner who has this secret. `hint` provides the file for a command.
    pub fn new(secret: &str, hint: impl Fn() -> Option<OwnerHint> + Send + Sync + 'static) -> Self {
        Self {
            hint: Arc::new(hint),
            digest: keccak256(secret),
        }
    }
}

/// Returns whether a request has the owner's secret, or is for the secret path.
pub(super) fn has_secret<B>(request: &Request<B>, shared: &Shared) -> bool {
    let shown = request.headers().get(Owner::HEADER);
    let has_header = shown
        .zip(shared.owner.as_ref())
        .is_some_and(|(shown, owner)| keccak256(shown) == owner.digest);
    let endpoint = shared.rpc_path().trim_end_matches('/');
    has_header || (endpoint.starts_with(SECRET_PATH) && request.uri().path().starts_with(endpoint))
}

/// Returns the hint, if a health check asks for it. Commands need it only on a restricted node.
pub(super) fn hint<B>(request: &Request<B>, shared: &Shared) -> Option<Response<Parts>> {
    if request.uri().query() != Some(Owner::QUERY) || !shared.main().node.policy().is_restricted() {
        return None;
    }
    let hint = (shared.owner.as_ref()?.hint)()?;
    let json = serde_json::to_vec(&hint).ok()?;
    Some(plain(StatusCode::OK, json.into(), Some(JSON)))
}
