//! Defines the interface to the upstream network from which a chain forks.

mod base;
mod history;
mod pages;
mod portion;
mod worth;

use alloy::primitives::B256;
use futures::future::BoxFuture;
use praline_chain::{
    ForkBase, ForkChoices, ForkPoint, Rejection,
    facts::{FactKey, Facts},
};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

pub use base::{find_base, with_first_facts};
pub use history::{AskProvider, HistoryProof};
pub use pages::PageSize;
pub use portion::Portion;
pub use worth::Worth;

/// The error of a request to the upstream network. It names the host, and never a key in the URL.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum UpstreamError {
    /// No member has a URL.
    #[error(
        "no member of this cluster has a URL of the live network; set one with `--fork-url` or `anvil_setRpcUrl`, or for a named chain with `--networks`; with `--fork-offline`, only the values in the dump or the facts file can be read"
    )]
    NoUrl,
    /// The upstream node did not respond, or its response is not valid.
    #[error("{0}")]
    Failed(String),
    /// The upstream node returned an error.
    #[error("{message}")]
    Refused {
        /// The code of the error.
        code: i64,
        /// The message of the error.
        message: String,
    },
    /// The upstream node returned an error that has `data`, such as the bytes of a revert.
    #[error("{message}")]
    RefusedWithData {
        /// The code of the error.
        code: i64,
        /// The message of the error.
        message: String,
        /// JSON.
        data: String,
    },
}

impl UpstreamError {
    /// Returns the message, if the upstream node itself returned this error.
    pub fn refusal(&self) -> Option<&str> {
        match self {
            Self::Refused { message, .. } | Self::RefusedWithData { message, .. } => Some(message),
            Self::NoUrl | Self::Failed(_) => None,
        }
    }

    /// Returns whether this error has caused a rejection, which can hold it only as text.
    pub fn has_caused(&self, rejection: &Rejection) -> bool {
        matches!(rejection, Rejection::Upstream { reason, .. } if reason.starts_with(&self.to_string()))
    }

    /// Adds `data` (JSON) to the network's own error.
    #[must_use]
    pub fn with_data(self, data: Option<String>) -> Self {
        match (self, data) {
            (Self::Refused { code, message }, Some(data)) => Self::RefusedWithData {
                code,
                message,
                data,
            },
            (error, _) => error,
        }
    }

    /// Splits `data` off, because members before version 0.2.0 cannot decode an error with it.
    pub(crate) fn split_data(self) -> (Self, Option<String>) {
        match self {
            Self::RefusedWithData {
                code,
                message,
                data,
            } => (Self::Refused { code, message }, Some(data)),
            error => (error, None),
        }
    }
}

/// The block and the settings of a fork.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ForkTarget {
    /// The URL of the upstream network; `None`: the current one.
    pub url: Option<String>,
    /// A number, also a negative one from the newest block back, a hash or a tag; `None`: the newest block.
    pub block: Option<String>,
    /// A transaction, in place of `block`: the fork begins at the parent of its block, and replays the transactions
    /// that precede it.
    pub transaction: Option<B256>,
    /// The network's chain id. If it is set, it is not requested.
    pub network: Option<u64>,
    /// The chain id of the fork; `None`: see [`find_base`].
    pub chain_id: Option<u64>,
    /// The hardfork; `None`: that of the block.
    pub hardfork: Option<praline_chain::spec::Hardfork>,
    /// The gas limit of the fork's blocks; `None`: that of the block.
    pub gas_limit: Option<u64>,
    /// Whether dev accounts keep the delegations that they have on the network.
    pub keeps_delegations: bool,
    /// Whether the fork is refused if the chain has changed already.
    pub only_new: bool,
}

impl ForkTarget {
    /// Returns the target with the config's settings in place of those that it leaves open.
    pub fn choices(&self, configured: &ForkChoices) -> ForkChoices {
        ForkChoices {
            chain_id: self.chain_id.or(configured.chain_id),
            hardfork: self.hardfork.or(configured.hardfork),
            gas_limit: self.gas_limit.or(configured.gas_limit),
            keeps_delegations: self.keeps_delegations || configured.keeps_delegations,
            ..configured.clone()
        }
    }
}

/// A connection to an upstream network.
pub trait Upstream: Send + Sync + fmt::Debug + 'static {
    /// Returns the scheme and host of the URL, without secrets; `None` without a URL.
    fn host(&self) -> Option<String>;

    /// Returns the whole URL, including a key in it. Only the node's owner may see it.
    fn secret_url(&self) -> Option<String> {
        self.host()
    }

    /// Returns a digest of the providers in use, under which their answers may be kept in memory.
    fn providers(&self) -> B256 {
        B256::ZERO
    }
    /// Counts the answers of fallback providers that may be incomplete. An answer may be kept in
    /// memory only if this number has not changed while it was awaited.
    fn untrusted_answers(&self) -> u64 {
        0
    }
    /// Returns the instance id of the dev chain at a URL, if it is one.
    fn instance_at(&self, _url: String) -> BoxFuture<'_, Option<B256>> {
        Box::pin(async { None })
    }
    /// Returns whether this URL is in use.
    fn uses(&self, _url: &str) -> bool {
        false
    }

    /// Returns whether headers with API keys would be sent to any host that a client names.
    fn sends_keys_anywhere(&self) -> bool {
        false
    }

    /// Returns whether a Sourcify knows the network's contracts.
    fn has_sourcify(&self) -> bool {
        false
    }

    /// Requests a path with its query from that Sourcify, and returns the body; `None` if there is nothing.
    fn ask_sourcify(
        &self,
        _target: String,
    ) -> BoxFuture<'_, Result<Option<String>, UpstreamError>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns the pause before a failed request is repeated.
    fn retry_backoff(&self) -> Duration {
        Duration::ZERO
    }

    /// Switches to another URL, if its node has the block of the fork.
    fn set_url(
        &self,
        url: String,
        fork: Option<ForkPoint>,
    ) -> BoxFuture<'_, Result<(), UpstreamError>>;

    /// Returns the chain id of a new fork of `network` in a cluster whose own id is `own`. `None`
    /// leaves the id that [`Self::base`] gives, because the user has chosen it.
    fn default_chain_id(&self, _own: u64, _network: u64) -> Option<u64> {
        None
    }

    /// Finds the block of a fork, without facts. Later facts come from the target's URL.
    fn base(&self, target: ForkTarget) -> BoxFuture<'_, Result<ForkBase, UpstreamError>>;

    /// Restores the URL from before [`Self::base`], because the fork at this block failed.
    fn undo_base(&self, _at: ForkPoint) {}

    /// Reads values at a block.
    fn facts(
        &self,
        at: ForkPoint,
        keys: Vec<FactKey>,
    ) -> BoxFuture<'_, Result<Facts, UpstreamError>>;

    /// Returns those of the values that need no request.
    fn cached_facts(&self, _at: ForkPoint, _keys: Vec<FactKey>) -> BoxFuture<'_, Facts> {
        Box::pin(async { Facts::default() })
    }

    /// Forwards a call to a server that has the block of a fork, and returns its result as JSON.
    fn call(
        &self,
        at: ForkPoint,
        method: String,
        params: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>>;
}
