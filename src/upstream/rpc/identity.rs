//! Asks a server whether it is a dev chain, whose cheats change the state of a block without changing its hash.

use super::{Endpoint, Need, RpcCall};
use crate::fault::says;
use alloy::primitives::{B256, keccak256};
use serde_json::{Value, json, value::RawValue};

/// The names that dev nodes have in their versions. ganache has no `hardhat_metadata`, and a proxy may block it.
const DEV_NODES: &[&str] = &["anvil", "ganache", "hardhat", "praline", "testrpc"];

/// What a server tells about itself.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Identity {
    pub(crate) is_dev: bool,
    /// The id that a dev chain has until its next reset.
    pub(crate) instance: Option<B256>,
}

impl Identity {
    pub(crate) fn calls() -> [RpcCall; 2] {
        ["hardhat_metadata", "web3_clientVersion"]
            .map(|method| RpcCall::new(method, &json!([])).needing(Need::Optional))
    }
}

impl Endpoint {
    /// Records the responses to [`Identity::calls`].
    pub(crate) fn learn_identity(&self, responses: &[Box<RawValue>]) {
        let [metadata, version] = responses else {
            return;
        };
        let mut metadata: Value = serde_json::from_str(metadata.get()).unwrap_or_default();
        *self.identity.lock() = Some(Identity {
            is_dev: metadata.is_object() || says(version.get(), DEV_NODES),
            instance: metadata
                .get_mut("instanceId")
                .and_then(|id| serde_json::from_value(id.take()).ok()),
        });
    }

    /// Asks the server, unless it has answered before.
    pub(crate) async fn identify(&self) -> Option<Identity> {
        if self.identity.lock().is_none() {
            // Separate requests need no support for batches, and any error of JSON-RPC is then an answer.
            let asked = Identity::calls().map(async |call| match self.send_one(&call).await {
                Ok(json) => Some(json),
                Err(fault) => fault.is_answer().then(super::null),
            });
            let responses =
                tokio::time::timeout(super::PROBE_LIMIT, futures::future::join_all(asked)).await;
            self.learn_identity(
                &responses
                    .into_iter()
                    .flatten()
                    .flatten()
                    .collect::<Vec<_>>(),
            );
        }
        *self.identity.lock()
    }

    /// Returns whether the server is known to be a dev chain. One that is down is asked only once.
    pub(crate) async fn is_dev(&self) -> bool {
        self.first_question.get_or_init(|| self.identify()).await;
        self.identity.lock().is_some_and(|identity| identity.is_dev)
    }

    /// Returns a short digest of the URL. It tells two providers at one host apart, and is too short to reveal a key.
    pub(crate) fn tag(&self) -> [u8; 4] {
        let digest = keccak256([self.url.with_secrets(), self.options.headers.join("\n")].concat());
        std::array::from_fn(|index| digest[index])
    }
}
