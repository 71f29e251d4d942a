//! Tells explanations about the network that a chain forks: which codes are its own, and what its
//! tokens call themselves.
//!
//! *Invariant.* The getters of a token are called at the provider, so an explanation adds no facts
//! to the chain.

use super::answers::{Answer, Answers, Patience};
use crate::context::host::Host;
use alloy::primitives::{Address, B256, Bytes, hex};
use futures::future::join;
use praline_chain::{Chain, ForkPoint};
use praline_replica::api::Backend;
use praline_solidity::{ForkedNetwork, Unit};
use serde_json::json;
use std::{sync::Arc, time::Duration};

/// The time that an explanation waits for the provider.
const WAIT: Duration = Duration::from_secs(2);

/// The units of tokens, by the hash of a forked block and their address.
#[derive(Clone, Debug)]
pub(crate) struct Units(Arc<Answers<(B256, Address), Unit>>);

impl Units {
    pub(crate) fn new(host: &Arc<dyn Host>) -> Self {
        Self(Answers::new(host, WAIT))
    }
}

/// The network of one chain.
pub(super) struct Network {
    pub(super) chain: Arc<Chain>,
    pub(super) fork: ForkPoint,
    pub(super) backend: Arc<dyn Backend>,
    pub(super) units: Units,
    pub(super) has_sources: bool,
}

impl ForkedNetwork for Network {
    fn has_code(&self, address: Address, code: &[u8]) -> bool {
        self.chain.network_of_code(address, code).is_some()
    }

    fn has_sources(&self) -> bool {
        self.has_sources
    }

    fn learn_units(&self, tokens: Vec<(Address, Unit)>) {
        let Units(units) = &self.units;
        for (token, unit) in &tokens {
            let key = (self.fork.hash, *token);
            if unit.is_whole() {
                units.insert(key, unit.clone());
            } else {
                let backend = Arc::clone(&self.backend);
                units.begin(key, || Box::pin(ask(backend, *token, self.fork.number)));
            }
        }

        let patience = Patience::default();
        for (token, _) in tokens {
            units.wait((self.fork.hash, token), &patience);
        }
    }

    fn unit(&self, token: Address) -> Option<Unit> {
        self.units.0.get((self.fork.hash, token))
    }
}

async fn ask(backend: Arc<dyn Backend>, token: Address, block: u64) -> Answer<Unit> {
    let call = |getter: [u8; 4]| {
        let params =
            json!([{"to": token, "data": hex::encode_prefixed(getter)}, format!("{block:#x}")]);
        backend.call_upstream("eth_call".to_owned(), params.to_string())
    };
    let [first, second] = Unit::GETTERS;
    let responses: [_; 2] = join(call(first), call(second)).await.into();
    if responses.iter().any(|response| {
        response
            .as_ref()
            .is_err_and(|error| error.refusal().is_none())
    }) {
        return Answer::Failed;
    }

    let unit = Unit::of(|getter| {
        let response = responses[usize::from(*getter == second)].as_ref().ok()?;
        serde_json::from_str::<Bytes>(response).ok()
    });
    let bytes = unit.symbol.as_ref().map_or(0, String::len);
    Answer::Found(unit, bytes)
}
