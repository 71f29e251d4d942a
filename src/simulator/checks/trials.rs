//! Runs trials on a healthy cluster: with a minority down, with a slow leader, and with stale copies of disks.

use super::{
    convergence::{PROGRESS_BOUND, check_healthy, progress, roles, same_chain, until},
    history::Reply,
};
use crate::{
    plan::{KEYS, Operation, Trial},
    world::{
        cluster::Cluster,
        executor::{self, Timer},
        random::Random,
    },
};
use praline_types::{MemberId, majority};
use std::time::Duration;

/// The pause between two operations.
const PAUSE: Duration = Duration::from_millis(3);
/// The time to replace a disk. It is long enough for all messages in flight to expire.
const DISK_REPLACEMENT: Duration = Duration::from_secs(5);
/// How long a fault lasts before the second check of progress, in election timeouts.
const LASTING_TIMEOUTS: u64 = 2;

impl Cluster {
    /// Runs a trial.
    ///
    /// # Errors
    /// The invariant that did not hold.
    pub(crate) async fn run_trial(&self, trial: Trial) -> Result<(), String> {
        if self.violation().is_some() {
            return Ok(());
        }
        executor::record_event("trial", &[], || format!("{trial:?}"));
        match trial {
            Trial::MinorityDown(choice) => self.check_minority_down(choice).await,
            Trial::LateLeader(late_us) => self.check_late_leader(late_us).await,
            Trial::OldCopy(choice) => self.check_old_copy(choice).await,
            Trial::OldMajority(choice) => self.check_old_majority(choice).await,
        }
    }

    /// Returns all voters in random order.
    fn shuffled_voters(&self, random: &mut Random) -> Vec<MemberId> {
        let membership = self.leading().map(|process| process.consensus.membership());
        let mut left: Vec<MemberId> = membership.unwrap_or_default().voters.into_iter().collect();
        let mut voters = Vec::new();
        while !left.is_empty() {
            let index = usize::try_from(random.below(left.len() as u64)).unwrap_or_default();
            voters.push(left.swap_remove(index));
        }
        voters
    }

    /// Waits until every voter can vote and the cluster has left joint consensus, in which both voter sets need a
    /// majority.
    async fn all_vote(&self) -> Result<(), String> {
        let votes = |id: &MemberId| {
            let process = self.process(*id);
            process.is_some_and(|process| process.consensus.status().votes)
        };
        let all_vote = || {
            let consensus = self.leading().map(|process| process.consensus);
            consensus.is_some_and(|consensus| {
                consensus.voters_by_config().len() == 1
                    && consensus.membership().index <= consensus.status().committed_index
                    && consensus.membership().voters.iter().all(votes)
            })
        };
        if until(PROGRESS_BOUND, all_vote).await {
            return Ok(());
        }
        Err(format!(
            "a member of a healthy cluster does not recover its vote, or a change of the voters does not end{}",
            roles(self)
        ))
    }

    /// Checks progress at the beginning of a fault, and again when all earlier leases and confirmations have expired.
    async fn lasting_progress(&self, down: &[MemberId], when: &str) -> Result<(), String> {
        progress(self, down, when).await?;
        let timeout_ms = self.common().consensus.election_timeout_max_ms;
        Timer::after(Duration::from_millis(LASTING_TIMEOUTS * timeout_ms)).await;
        progress(self, down, when).await
    }

    async fn check_minority_down(&self, choice: u64) -> Result<(), String> {
        self.all_vote().await?;
        let mut voters = self.shuffled_voters(&mut Random::new(choice, 7));
        voters.truncate(voters.len().saturating_sub(1) / 2);
        if voters.is_empty() {
            return Ok(());
        }
        for id in &voters {
            self.switch_off(*id);
        }
        let when = format!("a power-off of {voters:?}");
        self.lasting_progress(&voters, &when).await?;
        for id in &voters {
            self.switch_on(*id);
        }
        check_healthy(self).await
    }

    async fn check_late_leader(&self, late_us: u64) -> Result<(), String> {
        // The others cannot replace the leader while one of them recovers.
        self.all_vote().await?;
        let Some(process) = self.leading() else {
            return Ok(());
        };
        let leader = process.owner.node;
        // With two voters no other leader can be elected, so keep the delay below the election timeout.
        let can_replace = process.consensus.voters_by_config().into_iter().min() > Some(2);
        let timeout_ms = self.common().consensus.election_timeout_max_ms;
        let late_us = if can_replace {
            late_us
        } else {
            late_us.min(timeout_ms * 1_000 / 2)
        };
        let slow = |us| {
            for other in self.ids().into_iter().filter(|other| *other != leader) {
                self.network.slow(leader, other, us);
            }
        };
        slow(late_us);
        let when = format!("a delay of {late_us} µs at leader {leader}");
        self.lasting_progress(&[leader], &when).await?;
        slow(0);
        check_healthy(self).await
    }

    /// Writes enough entries for some members to take a checkpoint and purge their logs.
    async fn write_past_checkpoint(&self, random: &mut Random) -> Result<(), String> {
        for _ in 0..random.range(1, 80) {
            if let Some(process) = self.leading() {
                self.send(process.owner.node, Operation::Push(random.below(KEYS)));
            }
            Timer::after(PAUSE).await;
        }
        progress(self, &[], "some writes").await?;
        same_chain(self).await
    }

    async fn check_old_copy(&self, choice: u64) -> Result<(), String> {
        let mut random = Random::new(choice, 8);
        self.all_vote().await?;
        let voters = self.shuffled_voters(&mut random);
        let Some(id) = voters.first().copied().filter(|_| voters.len() > 2) else {
            return Ok(());
        };
        let mut copy = None;
        self.with_node(id, |node| copy = node.hardware.copy().ok());
        self.write_past_checkpoint(&mut random).await?;
        self.switch_off(id);
        self.with_node(id, |node| {
            if let Some(copy) = copy {
                node.hardware = copy;
            }
        });
        self.switch_on(id);
        check_healthy(self).await
    }

    /// Replaces the disks of a majority with old copies. The writes acknowledged since then are lost, and the cluster
    /// continues from the copies. Members with the newer history must stop, and must serve no client.
    async fn check_old_majority(&self, choice: u64) -> Result<(), String> {
        let mut random = Random::new(choice, 9);
        self.all_vote().await?;
        let voters = self.shuffled_voters(&mut random);
        if voters.len() < 3 || voters.len() != self.ids().len() {
            return Ok(());
        }
        let (old, newer) = voters.split_at(majority(voters.len()));
        let mut copies = Vec::new();
        for id in old {
            self.with_node(*id, |node| copies.extend(node.hardware.copy().ok()));
        }
        let ends = old.iter().filter_map(|id| self.process(*id));
        let last = ends.filter_map(|process| process.consensus.status().last_log_index);
        let invariants = self.invariants.branch(last.max().unwrap_or_default());
        self.write_past_checkpoint(&mut random).await?;
        // Write again, because the commit index is synced only with later entries. A member that lost it would see its
        // entries as uncommitted, and would rightly follow the old copies.
        progress(self, &[], "the writes that the copies lack").await?;
        same_chain(self).await?;
        for id in &voters {
            self.switch_off(*id);
        }
        // Let messages in flight expire: a heartbeat of the lost history would announce commits that the copies lack.
        Timer::after(DISK_REPLACEMENT).await;
        for (id, copy) in old.iter().zip(copies) {
            self.with_node(*id, |node| {
                node.hardware = copy;
                node.invariants = invariants.clone();
            });
            self.switch_on(*id);
        }
        progress(self, newer, "the return of a majority to old copies").await?;
        for id in newer {
            self.with_node(*id, |node| node.outdated = Some(Vec::new()));
            self.switch_on(*id);
        }
        for id in newer {
            self.wait_stopped(*id).await?;
        }
        Ok(())
    }

    /// Waits until a node with a diverged history has stopped. It must not serve any client meanwhile.
    async fn wait_stopped(&self, id: MemberId) -> Result<(), String> {
        let deadline = executor::now() + PROGRESS_BOUND;
        let mut operations = Vec::new();
        loop {
            let mut reasons = Vec::new();
            self.with_node(id, |node| {
                reasons.extend(node.outdated.clone().unwrap_or_default());
            });
            if let Some(reasons) = reasons.first() {
                executor::record_event("outdated", &[id], || format!("node {id}: {reasons}"));
                break;
            }
            if executor::now() >= deadline {
                return Err(format!(
                    "node {id} has a history of its own and does not stop{}",
                    roles(self)
                ));
            }
            operations.extend(self.send(id, Operation::Get(0)));
            operations.extend(self.send(id, Operation::Push(0)));
            Timer::after(PAUSE).await;
        }
        let records = self.history.records();
        for number in operations {
            let index = usize::try_from(number).unwrap_or_default() - 1;
            let reply = records.get(index).and_then(|record| record.reply.as_ref());
            if let Some((_, reply @ (Reply::Done(_) | Reply::Read { .. }))) = reply {
                return Err(format!(
                    "node {id} has a history of its own and responds: {reply:?}"
                ));
            }
        }
        Ok(())
    }
}
