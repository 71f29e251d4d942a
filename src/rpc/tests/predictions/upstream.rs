//! An upstream network in memory, whose accounts have nonces and whose contracts have storage.

use super::{case::CONTRACTS, client::Client};
use alloy::primitives::{B256, Bytes, KECCAK256_EMPTY, keccak256};
use futures::future::{BoxFuture, FutureExt as _, ready};
use praline_chain::{
    Chain, ForkBase, ForkPoint,
    facts::{FactKey, Facts},
    l2::FamilyName,
    spec::{GenesisAccount, Hardfork},
    state::StateRead as _,
    testing::spec,
};
use praline_replica::{
    api::Backend as _,
    upstream::{ForkTarget, Upstream, UpstreamError},
};
use std::sync::Arc;

/// Starts a fork of a network with this hardfork.
pub(super) async fn fork(hardfork: Hardfork) -> Client {
    let mut network = (*spec(hardfork)).clone();
    network.genesis.number = 1_000;
    network.genesis.parent_hash = B256::repeat_byte(9);
    for (nonce, account) in (5..).zip(network.genesis.alloc.values_mut()) {
        account.nonce = nonce;
    }
    for address in CONTRACTS {
        let account = GenesisAccount {
            nonce: 1,
            code: Bytes::from_static(&[0]),
            storage: [(B256::ZERO, B256::with_last_byte(1))].into(),
            ..GenesisAccount::default()
        };
        network.genesis.alloc.insert(address, account);
    }
    let network = Arc::new(Network(Chain::genesis(Arc::new(network)).0));
    let own = super::spec_of(Hardfork::LATEST, FamilyName::Ethereum);
    let client = Client::connected(own, Some(network)).await;
    let node = client.servers.cluster.node(1);
    node.fork(ForkTarget::default(), None).await.unwrap();
    client
}

#[derive(Debug)]
pub(in crate::tests) struct Network(pub(in crate::tests) Chain);

type Reply<'a, T> = BoxFuture<'a, Result<T, UpstreamError>>;

impl Upstream for Network {
    fn host(&self) -> Option<String> {
        Some("memory".to_owned())
    }

    fn set_url(&self, _: String, _: Option<ForkPoint>) -> Reply<'_, ()> {
        ready(Err(UpstreamError::NoUrl)).boxed()
    }

    fn base(&self, _: ForkTarget) -> Reply<'_, ForkBase> {
        let (head, spec) = (self.0.head(), self.0.spec());
        let base = ForkBase {
            header: head.header.clone(),
            hash: head.hash,
            chain_id: spec.chain_id,
            hardfork: spec.genesis_rules().fork,
            gas_limit: head.header.gas_limit,
            facts: Arc::default(),
            shown: "{}".to_owned(),
            keeps_delegations: false,
            network: None,
            replay: None,
        };
        ready(Ok(base)).boxed()
    }

    fn facts(&self, at: ForkPoint, keys: Vec<FactKey>) -> Reply<'_, Facts> {
        let state = self.0.state();
        let mut facts = Facts {
            block: at.hash,
            ..Facts::default()
        };
        for key in keys {
            match key {
                FactKey::Account(address) => {
                    let account = state.account(address).unwrap();
                    let hash = account.map(|account| account.code_hash);
                    let hash = hash.filter(|hash| *hash != KECCAK256_EMPTY);
                    let code = hash.map(|hash| state.code(hash).unwrap().original_bytes());
                    facts.codes.extend(code);
                    facts.accounts.push((address, account));
                }
                FactKey::Slot(address, slot) => {
                    let value = state.storage(address, slot).unwrap();
                    facts.slots.push((address, slot, value));
                }
                FactKey::BlockHash(number) => {
                    let hash = keccak256(number.to_be_bytes());
                    facts.block_hashes.push((number, hash));
                }
            }
        }
        ready(Ok(facts)).boxed()
    }

    fn call(&self, _: ForkPoint, _: String, _: String) -> Reply<'_, String> {
        ready(Err(UpstreamError::NoUrl)).boxed()
    }
}
