//! Tests a fork from a transaction, whose second write fails.

use super::*;
use crate::upstream::{ForkTarget, Upstream, UpstreamError};
use alloy::consensus::Header;
use futures::future::{BoxFuture, FutureExt as _, ready};
use praline_chain::{
    ForkBase, ForkPoint,
    facts::{FactKey, Facts},
    import::ImportedBlock,
};

const FORK_NUMBER: u64 = 1_000;

/// A live network without accounts. The next block has a transfer with a wrong nonce.
#[derive(Debug)]
struct EmptyNetwork;

impl Upstream for EmptyNetwork {
    fn host(&self) -> Option<String> {
        Some("empty".to_owned())
    }

    fn set_url(&self, _: String, _: Option<ForkPoint>) -> BoxFuture<'_, Result<(), UpstreamError>> {
        ready(Err(UpstreamError::NoUrl)).boxed()
    }

    fn base(&self, _: ForkTarget) -> BoxFuture<'_, Result<ForkBase, UpstreamError>> {
        let rules = spec(Hardfork::London);
        let header = Header {
            number: FORK_NUMBER,
            gas_limit: 30_000_000,
            base_fee_per_gas: Some(1),
            ..Header::default()
        };
        let transfer = transaction(&rules.accounts[0], 5, to().into(), 1, Bytes::new());
        let next = ImportedBlock {
            header: Header {
                parent_hash: header.hash_slow(),
                number: FORK_NUMBER + 1,
                timestamp: 12,
                ..header.clone()
            },
            transactions: vec![transfer],
            ommers: Vec::new(),
            withdrawals: None,
        };
        let base = ForkBase {
            hash: header.hash_slow(),
            chain_id: rules.chain_id,
            hardfork: Hardfork::London,
            gas_limit: header.gas_limit,
            facts: Arc::default(),
            shown: "{}".to_owned(),
            keeps_delegations: false,
            replay: Some(Arc::new(next)),
            header,
        };
        ready(Ok(base)).boxed()
    }

    fn facts(
        &self,
        at: ForkPoint,
        keys: Vec<FactKey>,
    ) -> BoxFuture<'_, Result<Facts, UpstreamError>> {
        let mut facts = Facts {
            block: at.hash,
            ..Facts::default()
        };
        for key in keys {
            match key {
                FactKey::Account(address) => facts.accounts.push((address, None)),
                FactKey::Slot(address, slot) => facts.slots.push((address, slot, U256::ZERO)),
                FactKey::BlockHash(number) => facts.block_hashes.push((number, B256::ZERO)),
            }
        }
        ready(Ok(facts)).boxed()
    }

    fn access_list(&self, _: ForkPoint, _: String) -> BoxFuture<'_, Vec<FactKey>> {
        ready(Vec::new()).boxed()
    }

    fn call(
        &self,
        _: ForkPoint,
        _: String,
        _: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        ready(Err(UpstreamError::NoUrl)).boxed()
    }
}

/// Returns the error of a fork that has replaced the chain all the same.
async fn error_after_fork(cluster: &TestCluster) -> WriteError {
    let node = cluster.node(1);
    node.set_upstream(Arc::new(EmptyNetwork));
    let error = node.fork(ForkTarget::default()).await.unwrap_err();
    assert_eq!(node.local().head().header.number, FORK_NUMBER, "{error}");
    error
}

#[tokio::test(start_paused = true)]
async fn a_fork_that_loses_its_majority_before_the_replay_may_happen() {
    let cluster = cluster();
    cluster.break_next(Fault::CommitAndIsolate);
    let error = error_after_fork(&cluster).await;
    assert!(
        matches!(&error, WriteError::Unavailable(it) if it.may_happen),
        "{error}"
    );
}

#[tokio::test]
async fn the_error_of_a_replay_says_that_the_chain_has_forked() {
    let error = error_after_fork(&cluster()).await.to_string();
    assert!(error.contains("the chain has forked"), "{error}");
}
