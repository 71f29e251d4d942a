//! Recognizes the owner of a restricted node.
//!
//! A proxy or a tunnel gives its clients a loopback address, so there an address proves nothing.
//! The owner shows something that only the node's user has: the secret in a private file, or a
//! secret path. The IPC socket needs no proof, because only that user can open it.

use super::{
    parts::Parts,
    response::{JSON, plain},
};
use crate::server::shared::{Link, Shared};
use alloy::primitives::{B256, keccak256};
use hyper::{Request, Response, StatusCode, header::HeaderName};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The beginning of an endpoint path that is a secret from local programs, too.
pub(super) const SECRET_PATH: &str = "/secret/";

/// Tells a command on the node's machine how to act as the owner.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OwnerHint {
    /// The name of the user who runs the node, if the system has one.
    pub user: Option<String>,
    /// The file with the secret, which only that user can read.
    pub file: PathBuf,
}

/// What a restricted node knows of its owner.
#[derive(Clone, Debug)]
pub struct Owner {
    hint: OwnerHint,
    /// Comparing hashes reveals no partial match by its duration.
    digest: B256,
}

impl Owner {
    /// The header with the secret. No web page can set one that begins with `Sec-`.
    pub const HEADER: HeaderName = HeaderName::from_static("sec-praline-owner");
    /// The query with which the health check returns an [`OwnerHint`].
    pub const QUERY: &str = "owner";

    /// Describes the owner who has this secret.
    pub fn new(secret: &str, hint: OwnerHint) -> Self {
        let digest = keccak256(secret);
        Self { hint, digest }
    }
}

/// Returns whether a request gets the rights of the node's machine, unless its headers reveal a
/// proxy or a web page.
pub(super) fn is_trusted<B>(request: &Request<B>, link: &Link, shared: &Shared) -> bool {
    // The member that relays a request has already decided this, by its own secret.
    if !link.is_local || link.front.is_some() || !shared.main().node.policy().is_restricted() {
        return link.is_local;
    }

    let shown = request.headers().get(Owner::HEADER);
    let has_secret = shown
        .zip(shared.owner.as_ref())
        .is_some_and(|(shown, owner)| keccak256(shown) == owner.digest);
    let endpoint = shared.rpc_path().trim_end_matches('/');
    has_secret || (endpoint.starts_with(SECRET_PATH) && request.uri().path().starts_with(endpoint))
}

/// Returns the hint, if a health check asks for it and the node is restricted.
pub(super) fn hint<B>(request: &Request<B>, shared: &Shared) -> Option<Response<Parts>> {
    if request.uri().query() != Some(Owner::QUERY) {
        return None;
    }
    let json = serde_json::to_vec(&shared.owner.as_ref()?.hint).ok()?;
    Some(plain(StatusCode::OK, json.into(), Some(JSON)))
}
