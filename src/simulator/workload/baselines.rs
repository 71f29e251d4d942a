//! Saves, restores and drops the baselines of the main chain and of a named chain together, at
//! random nodes, and checks them.
//!
//! An acknowledged restore must have undone the earlier writes on both chains, at any node. From an
//! acknowledged save until a drop is requested, both chains must have a baseline, although the
//! other clients try to revert, reset and reorg the main chain.

use crate::world::{
    cluster::Cluster,
    executor::{self, Timer},
};
use alloy::primitives::{Address, U256, keccak256};
use futures::channel::oneshot;
use praline_chain::{
    Chain,
    baseline::BaselineChange,
    catalogue::MAIN,
    command::{Cheat, Write},
    state::StateRead as _,
};
use praline_replica::{
    Replica,
    api::Backend as _,
    baselines::change_all,
    chains::{HeldChain, NewChain},
};
use std::{sync::Arc, time::Duration};

const SIDE: &str = "side";

/// The named chain and the main chain at one node.
struct Pair {
    chains: [Replica; 2],
    _held: HeldChain,
}

impl Pair {
    async fn open(main: Replica) -> Option<Self> {
        let chains = main.chains()?;
        let new = NewChain {
            name: SIDE.to_owned(),
            ..NewChain::default()
        };
        chains.create(new).await.ok()?;
        let held = chains.hold(SIDE).await.ok()?;
        Some(Self {
            chains: [held.replica().ok()?, main],
            _held: held,
        })
    }

    async fn read(self) -> Option<[Arc<Chain>; 2]> {
        let [side, main] = &self.chains;
        Some([side.read().await.ok()?, main.read().await.ok()?])
    }

    /// Gives an address some wei on both chains.
    async fn mark(self, address: Address) -> Option<()> {
        for chain in &self.chains {
            let balance = U256::ONE;
            let cheat = Cheat::SetBalance { address, balance };
            chain.write(Write::Cheat(cheat)).await.ok()?;
        }
        Some(())
    }

    async fn change(self, change: BaselineChange) -> Option<()> {
        let [side, main] = &self.chains;
        let changed = change_all(&[(MAIN, main), (SIDE, side)], change).await;
        changed.ok().map(drop)
    }
}

/// A client that makes one call at a time.
struct Client {
    cluster: Cluster,
    is_saved: bool,
    /// Whether a drop has had no acknowledgement. It may take effect at any later time.
    has_open_drop: bool,
}

/// Makes calls until the cluster heals.
pub(crate) async fn run(cluster: Cluster) {
    let mut client = Client {
        cluster,
        is_saved: false,
        has_open_drop: false,
    };
    for round in 0_u64.. {
        let pause_ms = executor::random(|random| random.range(1, 100));
        Timer::after(Duration::from_millis(pause_ms)).await;
        if client.cluster.is_healing() || client.cluster.violation().is_some() {
            return;
        }
        if let Err(problem) = client.act(round).await {
            client.cluster.invariants.violated(problem);
        }
    }
}

impl Client {
    async fn act(&mut self, round: u64) -> Result<(), String> {
        let Some(before) = self.at_any_node(Pair::read).await else {
            return Ok(());
        };
        let has_baselines = before.iter().all(|chain| chain.baseline().is_some());
        if self.is_saved && !self.has_open_drop && !has_baselines {
            return Err("a saved baseline is lost".to_owned());
        }

        let kind = executor::random(|random| random.below(10));
        if kind == 0 {
            let dropped = self.change(BaselineChange::Drop).await;
            self.has_open_drop |= dropped.is_none();
            self.is_saved = false;
        } else if kind == 1 || !has_baselines {
            let save = BaselineChange::Save {
                replaces: kind < 5,
                is_along: false,
            };
            self.is_saved |= self.change(save).await.is_some();
        } else {
            let marker = Address::from_word(keccak256(round.to_be_bytes()));
            if let Some(after) = self.mark_and_restore(marker).await {
                return check_restored(&before, &after, marker);
            }
        }
        Ok(())
    }

    async fn mark_and_restore(&self, marker: Address) -> Option<[Arc<Chain>; 2]> {
        self.at_any_node(move |pair| pair.mark(marker)).await?;
        self.change(BaselineChange::Restore).await?;
        self.at_any_node(Pair::read).await
    }

    async fn change(&self, change: BaselineChange) -> Option<()> {
        self.at_any_node(move |pair| pair.change(change)).await
    }

    /// Runs a call in the process of a random node. Returns `None` without an acknowledgement.
    async fn at_any_node<T: 'static, F: Future<Output = Option<T>>>(
        &self,
        call: impl FnOnce(Pair) -> F + 'static,
    ) -> Option<T> {
        let ids = self.cluster.ids();
        let id = executor::random(|random| random.one_of(&ids).copied())?;
        let mut is_foreign = false;
        (self.cluster).with_node(id, |node| is_foreign = node.has_foreign_disk());
        if is_foreign || self.cluster.is_healing() {
            return None;
        }
        let process = self.cluster.process(id)?;
        let (sender, answer) = oneshot::channel();
        executor::spawn_for(process.owner, 0, async move {
            if let Some(pair) = Pair::open(process.replica.clone()).await {
                drop(sender.send(call(pair).await));
            }
        });
        answer.await.ok()?
    }
}

/// Checks that a marker is gone from each chain whose baseline is older than the marker.
fn check_restored(
    before: &[Arc<Chain>; 2],
    after: &[Arc<Chain>; 2],
    marker: Address,
) -> Result<(), String> {
    for ((before, after), name) in before.iter().zip(after).zip([SIDE, MAIN]) {
        let account = after.state().account(marker).ok().flatten();
        let is_marked = account.is_some_and(|account| account.balance == U256::ONE);
        // A save or a drop that had no acknowledgement may have come between.
        if is_marked && before.baseline() == after.baseline() {
            return Err(format!(
                "the chain `{name}` keeps a write from before an acknowledged restore"
            ));
        }
    }
    Ok(())
}
