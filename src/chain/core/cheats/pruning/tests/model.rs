//! Applies random entries to two members that delete at different times, and to branches, and compares all their reads
//! with what the chains once had.

use super::*;
use crate::state::StateRead;
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{RngCore as _, SeedableRng as _},
};
use std::collections::BTreeMap;

const SEEDS: u64 = 10;
const STEPS: u64 = 70;
const BRANCHES_MAX: usize = 3;

/// A block, and the state on which the next one was built.
#[derive(Clone, Debug, PartialEq)]
struct Seen {
    hash: B256,
    root: B256,
    values: (U256, U256),
}

/// A chain with everything that it has had.
struct Line {
    node: TestNode,
    seen: BTreeMap<u64, Seen>,
    /// The state roots of the snapshots, by id.
    roots: BTreeMap<u64, B256>,
}

fn values(state: &dyn StateRead) -> (U256, U256) {
    let account = state.account(RECIPIENT).unwrap().unwrap_or_default();
    (
        account.balance,
        state.storage(RECIPIENT, U256::ONE).unwrap(),
    )
}

impl Line {
    fn new() -> Self {
        let mut line = Self {
            node: TestNode::new(spec(Hardfork::LATEST)),
            seen: BTreeMap::new(),
            roots: BTreeMap::new(),
        };
        line.note();
        line
    }

    fn branch(&self) -> Self {
        Self {
            node: branch(&self.node),
            seen: self.seen.clone(),
            roots: self.roots.clone(),
        }
    }

    fn note(&mut self) {
        let (head, state) = (self.node.chain.head(), self.node.chain.state());
        self.seen.retain(|number, _| *number < head.header.number);
        let seen = Seen {
            hash: head.hash,
            root: state.root(),
            values: values(state),
        };
        self.seen.insert(head.header.number, seen);
    }

    /// Applies the entry that two random numbers select.
    fn write(&mut self, kind: u64, pick: u64) {
        let node = &mut self.node;
        let ids: Vec<_> = node.chain.live_snapshots().map(|live| live.0).collect();
        let id = ids.get(pick as usize % ids.len().max(1)).copied();
        match (kind % 32, id) {
            (0..=3, _) => drop(node.cheat(Cheat::SetStorageAt {
                address: RECIPIENT,
                slot: U256::from(pick % 2),
                value: U256::from(pick % 5),
            })),
            (4..=7, _) => {
                self.roots.insert(snapshot(node), node.chain.state().root());
            }
            (8 | 9, Some(id)) => {
                let cheat = Cheat::Revert { id };
                if node.chain.check_kept(&cheat, &*node.archive).is_ok() {
                    assert_eq!(node.cheat(cheat), Outcome::Flag(true));
                    assert_eq!(node.chain.state().root(), self.roots[&id]);
                }
            }
            (10, Some(id)) => node.extend(Extension::DropSnapshots {
                first: id,
                last: id,
            }),
            (11..=13, _) => {
                let (depth, blocks) = (pick % 6, Vec::new());
                if node
                    .chain
                    .rollback_target(depth, "", &*node.archive)
                    .is_ok()
                {
                    node.apply(Body::Rewind { depth, blocks });
                }
            }
            (14, _) if pick.is_multiple_of(2) => drop(node.cheat(Cheat::Reset)),
            (15 | 16, _) => mine_range(node, BRANCH_KEPT_BLOCKS - 4 + pick % 8),
            _ => drop(pay(node)),
        }
        self.note();
    }

    fn check(&self) {
        let (view, horizon) = (self.node.view(), self.node.archive.horizon());
        let head = view.chain().head().header.number;
        assert!(horizon.first_state_block() <= head);
        for (&number, seen) in &self.seen {
            let id = BlockId::from(number);
            if horizon.hides(number) {
                assert_eq!(pruned(view.block(id)), Some(horizon.first_block()));
                continue;
            }
            let block = view.block(id).unwrap().unwrap();
            assert_eq!(view.block(seen.hash.into()).unwrap().as_ref(), Some(&block));
            for transaction in &block.transactions {
                let found = self.node.archive.transaction(*transaction.hash());
                assert_eq!(found.unwrap(), Some((number, 0)));
            }
            if number < horizon.first_state_block() {
                assert!(pruned(view.block_and_state(id)).is_some());
                continue;
            }
            let found = Seen {
                hash: block.hash,
                root: view.block_and_base(id).unwrap().1.root(),
                values: values(&*view.block_and_state(id).unwrap().state),
            };
            assert_eq!(&found, seen, "block {number}");
        }
        let reached = horizon.first_block().saturating_sub(255);
        for (number, seen) in self.seen.range(reached..) {
            let hash = self.node.archive.block_hash(*number).unwrap();
            assert_eq!(hash, Some(seen.hash), "block {number}");
        }
    }
}

/// One member deletes as soon as it may, and has branches. The other one seldom writes, and restarts.
fn run(seed: u64) {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut below = |end: u64| random.next_u64() % end;
    let (mut eager, mut lazy, mut branches) = (Line::new(), Line::new(), Vec::<Line>::new());
    for step in 0..STEPS {
        let (kind, pick) = (below(1 << 20), below(1 << 20));
        let index = pick as usize % branches.len().max(1);
        match below(20) {
            0..=2 => {
                let head = eager.node.chain.head().header.number;
                let extension = Extension::Prune {
                    first_block: head.saturating_sub(below(8)),
                    first_state_block: head.saturating_sub(below(8)),
                };
                eager.node.extend(extension.clone());
                lazy.node.extend(extension);
            }
            3 | 4 => {
                let parent = branches.get(index).filter(|_| kind.is_multiple_of(3));
                let new = parent.unwrap_or(&eager).branch();
                branches.insert(0, new);
                branches.truncate(BRANCHES_MAX);
            }
            5..=7 if !branches.is_empty() => branches[index].write(kind, below(1 << 20)),
            8 if kind.is_multiple_of(2) => lazy.node = lazy.node.restarted(),
            8 => {
                // The member with the branches gets the other one's snapshot.
                lazy.node.archive.flush().unwrap();
                let chunks = lazy.node.archive.snapshot().unwrap().chunks().unwrap();
                let archive = &eager.node.archive;
                archive.install(chunks).unwrap();
                let (state, checkpoint) = archive.load().unwrap().unwrap();
                let spec = Arc::clone(eager.node.chain.configured_spec());
                eager.node.chain = Chain::restore(spec, &checkpoint, state, archive).unwrap();
            }
            _ => {
                eager.write(kind, pick);
                lazy.write(kind, pick);
            }
        }
        if below(4) > 0 {
            eager.node.archive.swept_snapshot().unwrap();
        }
        assert_eq!(eager.node.chain.appendix(), lazy.node.chain.appendix());
        assert_eq!(eager.seen, lazy.seen, "seed {seed}, step {step}");
        if step % 3 == 0 {
            [&eager, &lazy]
                .into_iter()
                .chain(&branches)
                .for_each(Line::check);
        }
    }
    assert_same(&eager.node.restarted().chain, &lazy.node.chain);
    assert!(
        canonical(&eager.node.archive) == canonical(&lazy.node.archive),
        "seed {seed}"
    );
}

#[test]
fn reads_and_entries_do_not_depend_on_what_is_deleted() {
    let seeds =
        std::env::var("PRALINE_PRUNING_SEEDS").map_or(SEEDS, |count| count.parse().unwrap());
    for seed in 0..seeds {
        let outcome = std::panic::catch_unwind(|| run(seed));
        assert!(outcome.is_ok(), "seed {seed}");
    }
}
