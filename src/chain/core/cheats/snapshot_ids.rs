//! Maps the ids that clients know to the keys of snapshots.
//!
//! The store relies on keys that are never used twice. An id equals its key, unless the chain hands
//! out the ids of reverted snapshots again, which Brownie expects of ganache.

use serde::{Deserialize, Serialize};

/// Snapshots with consecutive keys and consecutive ids, up to the start of the next run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Run {
    key: u64,
    id: u64,
}

/// The places at which the ids begin anew. Both their keys and their ids ascend.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotIds(Vec<Run>);

impl SnapshotIds {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn last_run(&self, has_begun: impl FnMut(&Run) -> bool) -> Run {
        self.0[..self.0.partition_point(has_begun)]
            .last()
            .copied()
            .unwrap_or_default()
    }

    pub(crate) fn key_of(&self, id: u64) -> u64 {
        let run = self.last_run(|run| run.id <= id);
        run.key.saturating_add(id - run.id)
    }

    pub(crate) fn id_of(&self, key: u64) -> u64 {
        let run = self.last_run(|run| run.key <= key);
        run.id + (key - run.key)
    }
}

impl crate::Chain {
    /// Lets the next snapshot have the id to which the chain has just reverted.
    pub(super) fn reuse_snapshot_id(&mut self, id: u64) {
        let (runs, live) = (&mut self.appendix.snapshot_ids.0, &self.snapshots.live);
        // Runs without a snapshot are removed, so that there are never more runs than snapshots.
        let ends: Vec<u64> = runs.iter().skip(1).map(|run| run.key).collect();
        let mut ends = ends.into_iter();
        runs.retain(|run| {
            live.range(run.key..ends.next().unwrap_or(u64::MAX))
                .next()
                .is_some()
        });
        runs.push(Run {
            key: self.snapshots.next_id,
            id,
        });
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        command::{Cheat, Outcome},
        spec::Hardfork,
        testing::{TestNode, spec},
    };
    use alloy::primitives::{Address, keccak256};
    use std::collections::BTreeMap;

    #[test]
    fn reused_ids_name_their_snapshots_across_reverts_and_drops() {
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        node.chain.appendix.habits.reuses_snapshot_ids = true;
        let (mut expected, mut next_id) = (BTreeMap::new(), 1);
        for step in 0..600_u32 {
            let random = keccak256(step.to_be_bytes());
            let id = next_id - u64::from(random[1] % 6).min(next_id);
            match random[0] % 5 {
                0 => {
                    let coinbase = expected.get(&id).copied();
                    assert_eq!(
                        node.cheat(Cheat::Revert { id }),
                        Outcome::Flag(coinbase.is_some())
                    );
                    if let Some(coinbase) = coinbase {
                        assert_eq!(node.chain.settings().coinbase, coinbase);
                        expected.retain(|earlier, _| *earlier < id);
                        next_id = id;
                        assert!(node.chain.appendix.snapshot_ids.0.len() <= expected.len() + 1);
                    }
                }
                1 => {
                    node.chain.drop_snapshots(id, id);
                    expected.remove(&id);
                }
                _ => {
                    let address = Address::from_word(random);
                    node.cheat(Cheat::SetCoinbase { address });
                    assert_eq!(node.cheat(Cheat::Snapshot), Outcome::Snapshot(next_id));
                    expected.insert(next_id, address);
                    next_id += 1;
                }
            }
            let ids = node.chain.live_snapshots().map(|(id, ..)| id);
            assert!(ids.eq(expected.keys().copied()), "step {step}");
        }
    }
}
