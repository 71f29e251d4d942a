//! Defines the settings that a node's methods and transports follow.

use super::access::{Anonymous, Policy};
use crate::protocol::{
    error::{ErrorProfile, Failures},
    like::Like,
    limits::Limits,
};
use serde::{Deserialize, Serialize};

/// The settings of a node's JSON-RPC. A browser tab receives them as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent switches")]
pub struct RpcSettings {
    /// The limits of requests.
    pub limits: Limits,
    /// Whether methods may change the chain other than through transactions.
    pub cheats: bool,
    /// Whether clients may inject faults.
    pub allows_faults: bool,
    /// Whether other machines may change the cluster, take backups and import keys.
    pub remote_admin: bool,
    /// The role of callers without a token, if the user has chosen one. Tokens need that choice.
    pub anonymous: Option<Anonymous>,
    /// The dev node that this one imitates. Only the adapters read this and the next two fields.
    pub like: Option<Like>,
    /// The style of errors.
    pub errors: ErrorProfile,
    /// How a transaction that was mined but failed is reported to its sender.
    pub failures: Failures,
    /// The only path at which requests are served, or `None` for any path.
    pub endpoint: Option<String>,
    /// Whether WebSocket connections are accepted.
    pub websockets: bool,
    /// Whether the cluster's web page is served to browsers.
    pub page: bool,
    /// Whether paths such as `/1` are branches, as in prool's pool.
    pub numbered_branches: bool,
}

impl Default for RpcSettings {
    fn default() -> Self {
        Self {
            limits: Limits::default(),
            cheats: true,
            allows_faults: false,
            remote_admin: false,
            anonymous: None,
            like: None,
            errors: ErrorProfile::default(),
            failures: Failures::default(),
            endpoint: None,
            websockets: true,
            page: true,
            numbered_branches: false,
        }
    }
}

impl RpcSettings {
    /// Returns the rights of clients.
    pub(crate) fn policy(&self) -> Policy {
        Policy {
            cheats: self.cheats,
            remote_admin: self.remote_admin,
            anonymous: self.anonymous.unwrap_or_default(),
        }
    }
}
