//! Races saves, replacements, drops and restores of the baselines of three chains, at random nodes.
//! Callers hang up, other writes come between, and nodes lose power between the chains' flushes.
//!
//! | property | checked |
//! | --- | --- |
//! | the chains have the baselines of one save, or none has one | by each read |
//! | an acknowledged save stays until a drop, whatever the other clients try | likewise |
//! | a restore undoes later writes, and gives all chains the saved deployment | after each one |

use crate::world::{
    cluster::Cluster,
    executor::{self, Timer},
};
use alloy::primitives::{Address, U256, keccak256};
use futures::{
    channel::oneshot,
    future::{Either, join, join_all, select},
};
use praline_chain::{
    Chain,
    baseline::{BaselineChange, BaselinePoint},
    catalogue::MAIN,
    command::{Cheat, Write},
    state::StateRead as _,
};
use praline_replica::{
    Replica,
    api::Backend as _,
    baselines,
    chains::{HeldChain, NewChain},
};
use praline_types::MemberId;
use std::{collections::BTreeSet, pin::pin, sync::Arc, time::Duration};

const NAMES: [&str; 3] = [MAIN, "left", "right"];
/// The account whose balance is the number of a chain's deployment.
const DEPLOYED: Address = Address::repeat_byte(0xde);

/// The three chains after one entry of the log.
type Reading = [Arc<Chain>; 3];

/// The three chains at one node.
struct Chains {
    replicas: [Replica; 3],
    held: Vec<HeldChain>,
}

impl Chains {
    async fn open(main: Replica) -> Option<Self> {
        let chains = main.chains()?;
        let mut held = Vec::new();
        for name in &NAMES[1..] {
            if chains.find(name).is_err() {
                let new = NewChain {
                    name: (*name).to_owned(),
                    ..NewChain::default()
                };
                chains.create(new).await.ok()?;
            }
            held.push(chains.hold(name).await.ok()?);
        }
        let replicas = [main, held[0].replica().ok()?, held[1].replica().ok()?];
        Some(Self { replicas, held })
    }

    async fn read(self) -> Option<Reading> {
        self.replicas[0].read().await.ok()?;
        // The leader's snapshot may have replaced the named chains. From here on, no task can run.
        let is_open = self.held.iter().all(|chain| chain.replica().is_ok());
        is_open.then(|| self.replicas.each_ref().map(Replica::local))
    }

    /// Gives an address a balance on all chains.
    async fn set_balance(self, address: Address, balance: u64) -> Option<()> {
        let balance = U256::from(balance);
        let write = Write::Cheat(Cheat::SetBalance { address, balance });
        let writes = self.replicas.iter().map(|chain| chain.write(write.clone()));
        join_all(writes)
            .await
            .iter()
            .all(Result::is_ok)
            .then_some(())
    }

    /// Returns `None` without an acknowledgement. Some callers hang up before the answer.
    async fn change(self, change: BaselineChange) -> Option<()> {
        let changed = pin!(baselines::change(&self.replicas[0], &NAMES, change));
        if !executor::random(|random| random.chance(200)) {
            return changed.await.ok().map(drop);
        }
        match select(changed, pin!(pause(20))).await {
            Either::Left((changed, _)) => changed.ok().map(drop),
            Either::Right(_) => None,
        }
    }
}

/// The baselines of one save.
struct Save {
    points: [BaselinePoint; 3],
    /// The deployment that it has captured, if that is known.
    deployment: Option<u64>,
}

struct Client {
    cluster: Cluster,
    cuts_power: bool,
    saves: Vec<Save>,
    is_saved: bool,
    /// Whether a drop has had no acknowledgement. It may take effect at any later time.
    has_open_drop: bool,
    /// The deployments that have had no acknowledgement.
    open_deployments: BTreeSet<u64>,
}

/// Makes calls until the cluster heals.
pub(crate) async fn run(cluster: Cluster, cuts_power: bool) {
    let mut client = Client {
        cluster,
        cuts_power,
        saves: Vec::new(),
        is_saved: false,
        has_open_drop: false,
        open_deployments: BTreeSet::new(),
    };
    for round in 1_u64.. {
        pause(50).await;
        if client.cluster.is_healing() || client.cluster.violation().is_some() {
            return;
        }
        client.act(round).await;
    }
}

impl Client {
    /// Returns `None` if a call has failed, which ends the round.
    async fn act(&mut self, round: u64) -> Option<()> {
        let before = self.read().await?;
        if points(&before).is_some() && executor::random(|random| random.chance(500)) {
            self.restore(&before, round).await
        } else {
            self.deploy_and_save(round).await
        }
    }

    async fn deploy_and_save(&mut self, deployment: u64) -> Option<()> {
        self.open_deployments.insert(deployment);
        self.at_any_node(move |chains| chains.set_balance(DEPLOYED, deployment))
            .await?;
        self.open_deployments.remove(&deployment);
        let before = self.read().await?;

        let draw = || match executor::random(|random| random.below(10)) {
            0 => BaselineChange::Drop,
            kind => BaselineChange::save(kind > 3),
        };
        let changes = [draw(), draw()];
        let acknowledged = self.race(&changes).await;
        let mut results = changes.iter().zip(acknowledged);
        if changes.contains(&BaselineChange::Drop) {
            self.is_saved = false;
            self.has_open_drop |=
                results.any(|(change, is_done)| *change == BaselineChange::Drop && !is_done);
        } else {
            self.is_saved |= results.any(|(_, is_done)| is_done);
        }

        let after = self.read().await?;
        let is_deployed = |reading| balances(reading, DEPLOYED) == [deployment; 3];
        if is_deployed(&before) && is_deployed(&after) && points(&before) != points(&after) {
            self.save_of(&after)?.deployment = Some(deployment);
        }
        Some(())
    }

    async fn restore(&mut self, before: &Reading, round: u64) -> Option<()> {
        let marker = Address::from_word(keccak256(round.to_be_bytes()));
        self.at_any_node(move |chains| chains.set_balance(marker, 1))
            .await?;
        if self.race(&[BaselineChange::Restore]).await != [true] {
            return None;
        }
        let after = self.read().await?;
        // A save or a drop that had no acknowledgement may have come between.
        if points(before) != points(&after) {
            return None;
        }
        if balances(&after, marker) != [0; 3] {
            self.fail("a chain keeps a write from before an acknowledged restore");
        }
        let saved = self.save_of(&after)?.deployment?;
        let restored = balances(&after, DEPLOYED);
        let is_right = |found: &u64| *found == saved || self.open_deployments.contains(found);
        if !restored.iter().all(is_right) {
            self.fail(&format!(
                "a restore of deployment {saved} gives {restored:?}"
            ));
        }
        self.cluster.count("restored deployment");
        Some(())
    }

    /// Makes changes at once, beside other writes. Returns which of them were acknowledged.
    async fn race(&self, changes: &[BaselineChange]) -> Vec<bool> {
        let calls = changes.iter().map(async |&change| {
            pause(5).await;
            let call = self.at_any_node(move |chains| chains.change(change));
            call.await.is_some()
        });
        let writes = (0..3).map(async |balance| {
            pause(15).await;
            self.at_any_node(move |chains| chains.set_balance(Address::repeat_byte(0xdf), balance))
                .await
        });
        let (acknowledged, _) = join(join_all(calls), join_all(writes)).await;
        self.cut_power();
        acknowledged
    }

    /// Sometimes lets a node lose power during its next flush, which writes chain after chain.
    fn cut_power(&self) {
        if self.cuts_power
            && executor::random(|random| random.chance(300))
            && let Some(id) = self.any_node()
        {
            let writes = executor::random(|random| random.below(4));
            self.cluster.with_node(id, |node| {
                let disk = &node.hardware.disk;
                disk.set_faults(|faults| faults.power_fails_in_store_writes = Some(writes));
            });
        }
    }

    /// Reads the chains, and checks their baselines.
    async fn read(&mut self) -> Option<Reading> {
        let reading = self.at_any_node(Chains::read).await?;
        let Some(points) = points(&reading) else {
            if reading.iter().any(|chain| chain.baseline().is_some()) {
                self.fail("only some chains have a baseline");
            } else if self.is_saved && !self.has_open_drop {
                self.fail("a saved baseline is lost");
            }
            return Some(reading);
        };
        if self.save_of(&reading).is_none() {
            let shares_one = |save: &Save| save.points.iter().zip(&points).any(|(a, b)| a == b);
            if self.saves.iter().any(shares_one) {
                self.fail("the chains have the baselines of two saves");
            }
            self.saves.push(Save {
                points,
                deployment: None,
            });
        }
        Some(reading)
    }

    fn save_of(&mut self, reading: &Reading) -> Option<&mut Save> {
        let points = points(reading)?;
        self.saves.iter_mut().find(|save| save.points == points)
    }

    fn fail(&self, problem: &str) {
        self.cluster.invariants.violated(problem.to_owned());
    }

    /// Returns a random node, unless it has another cluster's disk or the faults have ended.
    fn any_node(&self) -> Option<MemberId> {
        let ids = self.cluster.ids();
        let id = executor::random(|random| random.one_of(&ids).copied())?;
        let mut is_foreign = false;
        (self.cluster).with_node(id, |node| is_foreign = node.has_foreign_disk());
        (!is_foreign && !self.cluster.is_healing()).then_some(id)
    }

    /// Runs a call in the process of a random node. Returns `None` without an acknowledgement.
    async fn at_any_node<T: 'static, F: Future<Output = Option<T>>>(
        &self,
        call: impl FnOnce(Chains) -> F + 'static,
    ) -> Option<T> {
        let process = self.cluster.process(self.any_node()?)?;
        let (sender, answer) = oneshot::channel();
        executor::spawn_for(process.owner, 0, async move {
            if let Some(chains) = Chains::open(process.replica.clone()).await {
                drop(sender.send(call(chains).await));
            }
        });
        answer.await.ok()?
    }
}

/// Waits for a random time.
async fn pause(ms_max: u64) {
    let pause_us = executor::random(|random| random.range(1, 1_000 * ms_max));
    Timer::after(Duration::from_micros(pause_us)).await;
}

/// Returns the baselines, if all chains have one.
fn points([main, left, right]: &Reading) -> Option<[BaselinePoint; 3]> {
    Some([main.baseline()?, left.baseline()?, right.baseline()?])
}

fn balances(reading: &Reading, address: Address) -> [u64; 3] {
    reading.each_ref().map(|chain| {
        let account = chain.state().account(address).ok().flatten();
        account.map_or(0, |account| account.balance.saturating_to())
    })
}
