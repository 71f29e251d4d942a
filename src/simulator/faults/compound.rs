//! Injects sequences of faults that random plans rarely produce.

use crate::{
    plan::{Fault, KEYS, Operation},
    world::{
        cluster::Cluster,
        executor::{self, SIMULATION, Timer},
        random::Random,
    },
};
use praline_types::MemberId;
use std::time::Duration;

/// The number of reads at a leader that resumes after a freeze.
const READS_AFTER_HALT: u64 = 12;

impl Cluster {
    /// Isolates the leader until the others have elected a new one. When the old leader returns, one of the others has
    /// lost its disk, a part of it, or its power, and the rest are unreachable. A second power loss may follow.
    pub(super) fn return_leader(&self, variant: u64) {
        let Some((leader, others)) = self.leader_and_others() else {
            return;
        };
        let mut random = Random::new(variant, 3);
        let Some(victim) = random.one_of(&others).copied() else {
            return;
        };
        let apart_ms = random.range(500, 1_200);
        let away_ms = random.range(300, 900);
        let next_ms = random.range(60, 200);
        let fault = *random
            .one_of(&[
                Fault::Wipe(victim, 20),
                Fault::LoseLog(victim, 20),
                Fault::PowerLoss(victim, 20),
                Fault::BitFlip(victim, 20),
            ])
            .unwrap_or(&Fault::Wipe(victim, 20));
        let cluster = self.clone();
        self.inject(Fault::Isolate(leader, apart_ms));
        executor::spawn_for(SIMULATION, 0, async move {
            Timer::after(Duration::from_millis(apart_ms.saturating_sub(10))).await;
            cluster.inject(fault);
            for other in others.into_iter().filter(|other| *other != victim) {
                if random.chance(500) {
                    cluster.inject(Fault::Isolate(other, away_ms));
                } else {
                    cluster.inject(Fault::PowerLoss(other, away_ms));
                }
            }
            if random.chance(500) {
                Timer::after(Duration::from_millis(next_ms)).await;
                cluster.inject(Fault::PowerLoss(victim, 20));
                cluster.inject(Fault::Isolate(leader, away_ms));
            }
        });
    }

    fn leader_and_others(&self) -> Option<(MemberId, Vec<MemberId>)> {
        let leader = self.leading()?.owner.node;
        let others = self.ids().into_iter().filter(|id| *id != leader);
        Some((leader, others.collect()))
    }

    /// Freezes the leader after it has sent entries and before it reads the responses. The others elect a new leader,
    /// which accepts writes. Then the old leader resumes with reads queued, and the stale responses arrive.
    pub(super) fn halt_leader(&self, variant: u64) {
        let Some((leader, others)) = self.leader_and_others() else {
            return;
        };
        let mut random = Random::new(variant, 4);
        let halt_ms = self.common().consensus.election_timeout_max_ms + random.range(50, 500);
        if random.chance(500) {
            for other in &others {
                let late_us = halt_ms * 1_000 + random.below(8_000);
                self.inject(Fault::Slow(*other, leader, late_us, halt_ms + 200));
            }
        }
        let cluster = self.clone();
        executor::spawn_for(SIMULATION, 0, async move {
            let pause = async |random: &mut Random, longest_us: u64| {
                Timer::after(Duration::from_micros(random.below(longest_us))).await;
            };
            for _ in 0..random.range(1, 4) {
                cluster.send(leader, Operation::Push(random.below(KEYS)));
                pause(&mut random, 1_000).await;
            }
            pause(&mut random, 3_000).await;
            cluster.inject(Fault::Freeze(leader, halt_ms));
            let end = executor::now() + Duration::from_millis(halt_ms);
            while executor::now() < end {
                pause(&mut random, 60_000).await;
                if let Some(other) = random.one_of(&others) {
                    cluster.send(*other, Operation::Push(random.below(KEYS)));
                }
                if random.chance(300) {
                    cluster.send(leader, Operation::Get(random.below(KEYS)));
                }
            }
            for _ in 0..READS_AFTER_HALT {
                cluster.send(leader, Operation::Get(random.below(KEYS)));
                pause(&mut random, 1_500).await;
            }
        });
    }

    /// Wipes a member's disk while the only other reachable members start for the first time. The empty logs may be a
    /// majority, but must not bootstrap a new cluster.
    pub(super) fn latecomer(&self, variant: u64) {
        let newcomers = self.newcomers();
        let mut random = Random::new(variant, 6);
        let others = self.ids();
        let others: Vec<MemberId> = others
            .into_iter()
            .filter(|id| !newcomers.contains(id))
            .collect();
        let Some(victim) = random.one_of(&others).copied() else {
            return;
        };
        if newcomers.is_empty() || !self.may_lose_disk(victim) {
            return;
        }
        let away_ms = random.range(800, 2_500);
        self.inject(Fault::Wipe(victim, random.range(1, 100)));
        for other in others.into_iter().filter(|other| *other != victim) {
            self.inject(Fault::Kill(other, away_ms));
        }
        for newcomer in newcomers {
            self.switch_on(newcomer);
        }
    }
}
