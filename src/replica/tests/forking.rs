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
/// The beneficiary of the next block.
const MINER: Address = Address::repeat_byte(0x77);

/// An upstream network without accounts. The next block has one transfer of a dev account.
#[derive(Debug, Default)]
struct EmptyNetwork {
    /// The nonce of the transfer.
    nonce: u64,
    /// The account whose request fails.
    unreadable: Option<Address>,
}

impl Upstream for EmptyNetwork {
    fn host(&self) -> Option<String> {
        Some("empty".to_owned())
    }

    fn set_url(&self, _: String, _: Option<ForkPoint>) -> BoxFuture<'_, Result<(), UpstreamError>> {
        ready(Err(UpstreamError::NoUrl)).boxed()
    }

    fn base(&self, _: ForkTarget) -> BoxFuture<'_, Result<ForkBase, UpstreamError>> {
        let chain_spec = spec(Hardfork::London);
        let header = Header {
            number: FORK_NUMBER,
            gas_limit: 30_000_000,
            base_fee_per_gas: Some(1),
            ..Header::default()
        };
        let transfer = transaction(
            &chain_spec.accounts[0],
            self.nonce,
            to().into(),
            1,
            Bytes::new(),
        );
        let next = ImportedBlock {
            header: Header {
                parent_hash: header.hash_slow(),
                number: FORK_NUMBER + 1,
                timestamp: 12,
                beneficiary: MINER,
                ..header.clone()
            },
            transactions: vec![transfer],
            ommers: Vec::new(),
            withdrawals: None,
        };
        let base = ForkBase {
            hash: header.hash_slow(),
            chain_id: chain_spec.chain_id,
            hardfork: Hardfork::London,
            gas_limit: header.gas_limit,
            facts: Arc::default(),
            shown: "{}".to_owned(),
            keeps_delegations: false,
            network: None,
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
        if self
            .unreadable
            .is_some_and(|address| keys.contains(&FactKey::Account(address)))
        {
            return ready(Err(UpstreamError::Failed("it is down".to_owned()))).boxed();
        }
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

    fn call(
        &self,
        _: ForkPoint,
        _: String,
        _: String,
    ) -> BoxFuture<'_, Result<String, UpstreamError>> {
        ready(Err(UpstreamError::NoUrl)).boxed()
    }
}

/// Returns the error of a fork that has replaced the chain despite that error.
async fn error_after_fork(cluster: &TestCluster) -> WriteError {
    let node = cluster.node(1);
    let error = node.fork(ForkTarget::default(), None).await.unwrap_err();
    assert_eq!(node.local().head().header.number, FORK_NUMBER, "{error}");
    error
}

#[tokio::test(start_paused = true)]
async fn a_fork_that_loses_its_majority_before_the_replay_may_happen() {
    let cluster = connected(1, Arc::new(EmptyNetwork::default()));
    cluster.break_next(Fault::CommitAndIsolate);
    let error = error_after_fork(&cluster).await;
    assert!(
        matches!(&error, WriteError::Unavailable(unavailable) if unavailable.may_happen),
        "{error}"
    );
}

#[tokio::test]
async fn an_extension_gets_the_facts_of_all_its_accounts_in_one_round() {
    let cluster = connected(1, Arc::new(EmptyNetwork::default()));
    let node = cluster.node(1);
    node.fork(ForkTarget::default(), None).await.unwrap();
    let before = cluster.entries();
    let addresses = [1, 2, 3].map(|byte| Address::repeat_byte(0xa0 + byte));
    let amount = U256::from(7);
    let cheats = addresses.map(|address| Cheat::AddBalance { address, amount });
    let extension = Extension::AccountCheats(cheats.to_vec());
    node.submit(extension.into(), None).await.unwrap();
    assert_eq!(cluster.entries(), before + 2, "the facts and the extension");
    for address in addresses {
        let account = cluster.node(3).local().state().account(address).unwrap();
        assert_eq!(account.unwrap().balance, amount);
    }
}

#[tokio::test]
async fn the_error_of_a_replay_says_that_the_chain_has_forked() {
    let network = EmptyNetwork {
        nonce: 5,
        unreadable: None,
    };
    let error = error_after_fork(&connected(1, Arc::new(network))).await;
    let text = error.to_string();
    assert!(text.contains("the chain has forked"), "{text}");
}

#[tokio::test]
async fn a_replay_that_cannot_read_the_network_does_not_deny_the_fork() {
    let network = EmptyNetwork {
        nonce: 0,
        unreadable: Some(MINER),
    };
    let error = error_after_fork(&connected(1, Arc::new(network))).await;
    let WriteError::Rejected(Rejection::Upstream { reason, .. }) = error else {
        panic!("{error}");
    };
    assert!(
        reason.contains("it is down; the chain has forked"),
        "{reason}"
    );
}

#[tokio::test]
async fn a_fork_is_not_taken_for_offline_if_the_member_with_the_url_does_not_respond() {
    let cluster = connected(2, Arc::new(EmptyNetwork::default()));
    cluster.set_membership(Membership {
        members: (1..=3).map(|id| (id, Member::default())).collect(),
        ..Membership::default()
    });
    cluster
        .node(2)
        .fork(ForkTarget::default(), None)
        .await
        .unwrap();
    cluster.disconnect(true);
    let before = cluster.entries();
    let error = cluster
        .node(1)
        .fork(ForkTarget::default(), None)
        .await
        .unwrap_err();
    assert!(
        error.to_string().contains("may have a URL is down"),
        "{error}"
    );
    assert_eq!(cluster.entries(), before);
}
