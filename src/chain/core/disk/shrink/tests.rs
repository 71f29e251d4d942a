//! The space of the file: beside branches, with pruning, and after a reset.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{
    archive::Archive,
    command::Cheat,
    disk::FILE_NAME,
    pruning::{KeepHistory, Window},
    spec::Hardfork,
    testing::{TestNode, spec},
};
use alloy::primitives::Address;
use std::sync::Arc;
use tempfile::TempDir;

struct OnDisk {
    node: TestNode,
    store: Arc<ChainStore>,
    dir: TempDir,
}

impl OnDisk {
    fn new() -> Self {
        let dir = TempDir::new().unwrap();
        let store = Arc::new(ChainStore::open(dir.path()).unwrap());
        let mut node = TestNode::new(spec(Hardfork::LATEST));
        let chunks = node.archive.swept_snapshot().unwrap().chunks().unwrap();
        node.archive = Arc::new(Archive::new(store.clone()));
        node.archive.install(chunks).unwrap();
        Self { node, store, dir }
    }

    /// Mines blocks, with a flush after every fifth.
    fn mine(&mut self, count: u64, keep: KeepHistory) {
        let node = &mut self.node;
        for _ in 0..count / 5 {
            for _ in 0..5 {
                node.mine(&[]);
            }
            if let Some(extension) = node.chain.due_pruning(keep, &*node.archive).unwrap() {
                node.extend(extension);
            }
            node.archive.flush().unwrap();
        }
    }

    /// Returns the bytes of the pages that cannot be reused. The file itself grows in large steps.
    fn used_bytes(&self) -> u64 {
        let stats = self
            .store
            .run(|database| Ok(database.begin_write()?.stats()?));
        let stats = stats.unwrap();
        stats.allocated_pages() * stats.page_size() as u64
    }

    fn file_bytes(&self) -> u64 {
        self.dir.path().join(FILE_NAME).metadata().unwrap().len()
    }
}

#[test]
fn idle_branches_do_not_make_the_file_grow_faster() {
    let growth = |count: usize| {
        let mut chain = OnDisk::new();
        chain.mine(20, KeepHistory::default());
        let branch = |_| chain.node.archive.branch().unwrap();
        let branches: Vec<_> = (0..count).map(branch).collect();
        let before = chain.used_bytes();
        chain.mine(200, KeepHistory::default());
        for branch in branches {
            assert!(branch.block_by_number(20).unwrap().is_some());
            assert!(branch.block_by_number(21).unwrap().is_none());
        }
        chain.used_bytes() - before
    };
    let (alone, beside) = (growth(0), growth(100));
    assert!(beside * 10 <= alone * 12, "{beside} bytes against {alone}");
}

#[test]
fn a_reset_returns_the_space_when_the_last_branch_has_ended() {
    let mut chain = OnDisk::new();
    for number in 0..250_u8 {
        chain.node.cheat(Cheat::SetCode {
            address: Address::repeat_byte(number),
            code: vec![number; 40_000].into(),
        });
    }
    chain.mine(50, KeepHistory::new(Some(Window::Blocks(40)), None));
    let (full, branch) = (chain.file_bytes(), chain.node.archive.branch().unwrap());
    chain.node.cheat(Cheat::Reset);
    chain.node.archive.flush().unwrap();
    assert!(branch.block_by_number(30).unwrap().is_some());
    drop(branch);
    while chain.node.archive.sweep().unwrap() {}
    let left = chain.file_bytes();
    assert!(
        full > 10_000_000 && left < full / 4,
        "{left} of {full} bytes"
    );
    assert!(chain.node.archive.load().unwrap().is_some());
}
