//! Tests branches: what they inherit, and that they and their parents are isolated from each other.

use super::*;
use crate::{
    Replica,
    branch::{BranchMemory, BranchPoint},
    upstream::{ForkTarget, Upstream, UpstreamError},
};
use alloy::{consensus::Header, eips::BlockId};
use futures::future::{BoxFuture, FutureExt as _, join_all, ready};
use parking_lot::Mutex;
use praline_chain::{
    ForkBase, ForkPoint,
    facts::{FactKey, Facts},
    state::AccountInfo,
    view::View,
};

fn start(point: &BranchPoint) -> Replica {
    let memory = BranchMemory::new(usize::MAX);
    point.start(Box::new(drop), &memory).unwrap()
}

async fn branch_of(parent: &Replica) -> Replica {
    start(&parent.branch_point().await.unwrap())
}

fn mine(count: u64) -> Write {
    Write::Mine {
        count,
        interval_seconds: None,
        timestamp: None,
    }
}

/// Returns each block's hash with the balance of [`to`] after it, and checks the indexes of the archive.
fn history(chain: &Replica) -> Vec<(B256, U256)> {
    let view = View::new(chain.local(), chain.archive().clone(), chain.now_ms());
    let read = |number: u64| {
        let block = view.block(BlockId::number(number)).unwrap().unwrap();
        assert!(view.block(BlockId::hash(block.hash)).unwrap().is_some());
        for (index, transaction) in block.transactions.iter().enumerate() {
            let place = chain.archive().transaction(*transaction.hash()).unwrap();
            assert_eq!(place, Some((number, index)));
        }
        let root = view.rooted_state(&block).unwrap().root();
        assert_eq!(root, block.header.state_root);
        let state = view.block_and_state(BlockId::number(number)).unwrap().state;
        let account = state.account(to()).unwrap();
        (
            block.hash,
            account.map_or(U256::ZERO, |account| account.balance),
        )
    };
    (0..=chain.local().head().header.number).map(read).collect()
}

/// Returns a cluster with 100 transfers, more than the archive keeps whole states of. Node 2 has stored 80 of them.
async fn used_cluster() -> TestCluster {
    let cluster = cluster();
    for nonce in 0..100 {
        cluster
            .node(1)
            .write(raw(&cluster, 0, nonce))
            .await
            .unwrap();
        if nonce == 79 {
            cluster.node(2).archive().flush().unwrap();
        }
    }
    cluster
}

#[tokio::test]
async fn a_branch_inherits_the_history_and_survives_a_reset_of_its_parent() {
    let cluster = used_cluster().await;
    let (main, entries) = (cluster.node(2), cluster.entries());
    let (branch, inherited) = (branch_of(main).await, history(main));
    branch.write(raw(&cluster, 1, 0)).await.unwrap();
    assert_eq!(cluster.entries(), entries);
    assert_eq!(history(main), inherited);

    main.write(Write::Cheat(Cheat::Reset)).await.unwrap();
    main.write(raw(&cluster, 2, 0)).await.unwrap();
    main.archive().flush().unwrap();
    let own = history(&branch);
    assert_eq!(own[..=100], inherited);
    assert_eq!(own[101].1, U256::from(101));
}

#[tokio::test]
async fn a_branch_goes_back_below_its_beginning_and_has_branches() {
    let cluster = used_cluster().await;
    let inherited = history(cluster.node(2));
    let branch = branch_of(cluster.node(2)).await;
    let rollback = Write::Cheat(Cheat::Rollback { depth: 90 });
    branch.write(rollback).await.unwrap();
    branch.write(raw(&cluster, 1, 0)).await.unwrap();
    let (child, of_branch) = (branch_of(&branch).await, history(&branch));
    assert_eq!(of_branch[..=10], inherited[..=10]);
    assert_ne!(of_branch[11].0, inherited[11].0);

    branch.write(Write::Cheat(Cheat::Reset)).await.unwrap();
    assert_eq!(history(&branch), inherited[..1]);
    drop(branch);
    child.write(mine(70)).await.unwrap();
    assert_eq!(history(&child)[..=11], of_branch);
    assert_eq!(history(cluster.node(2)), inherited);
}

#[tokio::test]
async fn an_earlier_point_has_the_blocks_up_to_it() {
    let cluster = used_cluster().await;
    let point = cluster.node(2).branch_point().await.unwrap();
    let branch = start(&point.earlier(95).unwrap());
    assert_eq!(history(&branch), history(cluster.node(2))[..=5]);
    branch.write(raw(&cluster, 0, 5)).await.unwrap();
    assert!(point.earlier(101).is_err());
}

#[tokio::test]
async fn a_branch_needs_no_leader() {
    let cluster = cluster();
    let branch = branch_of(cluster.node(2)).await;
    cluster.move_leader(None);
    branch.write(send(&cluster, 0)).await.unwrap();
    assert_eq!(branch.read().await.unwrap().head().header.number, 1);
}

#[tokio::test]
async fn branches_share_a_limit_of_memory_which_reverts_and_their_ends_release() {
    let cluster = cluster();
    let point = cluster.node(1).branch_point().await.unwrap();
    let memory = BranchMemory::new(1 << 20);
    let [first, second] = [(); 2].map(|()| point.start(Box::new(drop), &memory).unwrap());
    first.write(Write::Cheat(Cheat::Snapshot)).await.unwrap();
    let error = first.write(mine(100_000)).await.unwrap_err();
    assert!(error.to_string().contains("branch_bytes_max"), "{error}");
    assert!(memory.used() < 2 << 20);
    for write in [mine(1), raw(&cluster, 0, 0)] {
        assert!(first.write(write.clone()).await.is_err());
        second.write(write).await.unwrap();
    }

    let revert = Write::Cheat(Cheat::Revert { id: 1 });
    assert_eq!(first.write(revert).await.unwrap(), Outcome::Flag(true));
    first.write(mine(1)).await.unwrap();
    drop((first, second));
    // The tasks of the branches end.
    while memory.used() > 0 {
        tokio::task::yield_now().await;
    }
}

/// An upstream network in which [`to`] has 7 wei. It records the keys of all requests.
#[derive(Debug, Default)]
struct Network(Mutex<Vec<FactKey>>);

impl Network {
    fn requests_of(&self, key: FactKey) -> usize {
        self.0
            .lock()
            .iter()
            .filter(|requested| **requested == key)
            .count()
    }
}

impl Upstream for Network {
    fn host(&self) -> Option<String> {
        Some("network".to_owned())
    }

    fn set_url(&self, _: String, _: Option<ForkPoint>) -> BoxFuture<'_, Result<(), UpstreamError>> {
        ready(Ok(())).boxed()
    }

    fn base(&self, _: ForkTarget) -> BoxFuture<'_, Result<ForkBase, UpstreamError>> {
        let header = Header {
            number: 1_000,
            gas_limit: 30_000_000,
            base_fee_per_gas: Some(1),
            ..Header::default()
        };
        let base = ForkBase {
            hash: header.hash_slow(),
            chain_id: spec(Hardfork::London).chain_id,
            hardfork: Hardfork::London,
            gas_limit: header.gas_limit,
            facts: Arc::default(),
            shown: "{}".to_owned(),
            keeps_delegations: false,
            network: None,
            replay: None,
            header,
        };
        ready(Ok(base)).boxed()
    }

    fn facts(
        &self,
        at: ForkPoint,
        keys: Vec<FactKey>,
    ) -> BoxFuture<'_, Result<Facts, UpstreamError>> {
        self.0.lock().extend(&keys);
        let mut facts = Facts {
            block: at.hash,
            ..Facts::default()
        };
        let rich = AccountInfo {
            balance: U256::from(7),
            ..AccountInfo::default()
        };
        for key in keys {
            match key {
                FactKey::Account(address) => facts
                    .accounts
                    .push((address, (address == to()).then_some(rich))),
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

async fn forked_cluster() -> (TestCluster, Arc<Network>) {
    let network = Arc::new(Network::default());
    let cluster = connected(1, network.clone());
    cluster
        .node(1)
        .fork(ForkTarget::default(), None)
        .await
        .unwrap();
    (cluster, network)
}

fn balance(chain: &Replica) -> U256 {
    chain
        .local()
        .state()
        .account(to())
        .unwrap()
        .unwrap()
        .balance
}

#[tokio::test]
async fn a_value_of_the_upstream_network_is_fetched_once_and_reaches_the_main_chain() {
    let (cluster, network) = forked_cluster().await;
    let point = cluster.node(1).branch_point().await.unwrap();
    let branches = [(); 4].map(|()| start(&point));
    let at_once = branches[..3]
        .iter()
        .map(|branch| branch.write(raw(&cluster, 0, 0)));
    assert!(join_all(at_once).await.iter().all(Result::is_ok));
    branches[3].write(raw(&cluster, 0, 0)).await.unwrap();
    assert_eq!(branches.each_ref().map(balance), [U256::from(8); 4]);
    assert_eq!(network.requests_of(FactKey::Account(to())), 1);
    assert_eq!(received(&cluster, 3), U256::from(7));
}

#[tokio::test]
async fn a_new_branch_of_a_fork_leaves_the_pool_alone() {
    let (cluster, _network) = forked_cluster().await;
    let main = cluster.node(1);
    let automine = |enabled| Write::Cheat(Cheat::SetAutomine { enabled });
    for write in [
        mine(3),
        automine(false),
        raw(&cluster, 0, 0),
        automine(true),
    ] {
        main.write(write).await.unwrap();
    }
    let point = main.branch_point().await.unwrap();
    let earlier = point.earlier(1).unwrap();
    for (point, wanted) in [(&point, (1_003, 1)), (&earlier, (1_002, 0))] {
        let branch = start(point);
        branch.write(Write::Cheat(Cheat::Snapshot)).await.unwrap();
        let chain = branch.local();
        assert_eq!((chain.head().header.number, chain.pool().len()), wanted);
    }
}

#[tokio::test]
async fn a_lagging_chain_has_old_states_after_a_reorg() {
    let cluster = used_cluster().await;
    let main = cluster.node(2);
    let (depth, transactions) = (2, Vec::new());
    let reorg = Write::Reorg {
        depth,
        transactions,
    };
    main.write(reorg).await.unwrap();
    let lagging = main.local().earlier(depth, &**main.archive()).unwrap();
    let view = View::new(Arc::new(lagging), main.archive().clone(), main.now_ms());
    for number in [1, 50, 97, 98] {
        let at = view.block_and_state(BlockId::number(number)).unwrap();
        let account = at.state.account(to()).unwrap().unwrap();
        assert_eq!(account.balance, U256::from(number));
        let root = view.rooted_state(&at.block).unwrap().root();
        assert_eq!(root, at.block.header.state_root);
    }
}

#[tokio::test]
async fn a_branch_stays_a_fork_when_the_main_chain_is_none() {
    let (cluster, _network) = forked_cluster().await;
    let (main, branch) = (cluster.node(1), branch_of(cluster.node(1)).await);
    main.write(Write::Cheat(Cheat::Reset)).await.unwrap();
    branch.write(raw(&cluster, 0, 0)).await.unwrap();
    assert_eq!(balance(&branch), U256::from(8));
    assert_eq!(received(&cluster, 1), U256::ZERO);

    let url = "http://127.0.0.1:1".to_owned();
    assert!(branch.set_upstream_url(url.clone()).await.is_err());
    let elsewhere = ForkTarget {
        url: Some(url),
        ..ForkTarget::default()
    };
    let refused = branch.fork(elsewhere, None).await;
    assert!(matches!(
        refused,
        Err(WriteError::Rejected(Rejection::InvalidValue(_)))
    ));
    branch.fork(ForkTarget::default(), None).await.unwrap();
    assert_eq!(branch.local().head().header.number, 1_000);
    assert!(main.local().fork().is_none());
}
