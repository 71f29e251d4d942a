#![allow(clippy::unwrap_used)]
use super::*;
use crate::{Replica, api::ClusterStatus, testing::TestCluster, upstream::ForkTarget};
use futures::future::BoxFuture;
use praline_chain::{
    Chain,
    archive::Archive,
    facts::{Certainty, FactKey},
    refresh::RefreshReport,
    spec::Hardfork,
    testing::{TestNode, spec},
};
use praline_types::RequestId;
use std::sync::{Mutex, PoisonError};

/// A node that is behind the cluster until it performs a read.
struct Behind {
    cluster: Arc<Chain>,
    local: Mutex<Arc<Chain>>,
    archive: Arc<Archive>,
}

impl std::fmt::Debug for Behind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Behind")
    }
}

impl Backend for Behind {
    fn submit(
        &self,
        _: praline_chain::command::Command,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        // The leader has the block already, so the block does not fit on its head.
        let bad = BadBlock {
            number: 1,
            field: "parentHash".to_owned(),
            wanted: String::new(),
            got: String::new(),
        };
        let rejected = WriteError::Rejected(Rejection::BadBlock(Box::new(bad)));
        Box::pin(async { Err(rejected) })
    }
    fn read(&self) -> BoxFuture<'_, Result<Arc<Chain>, ReadError>> {
        *self.local.lock().unwrap_or_else(PoisonError::into_inner) = self.cluster.clone();
        Box::pin(async { Ok(self.cluster.clone()) })
    }
    fn local(&self) -> Arc<Chain> {
        let local = self.local.lock().unwrap_or_else(PoisonError::into_inner);
        local.clone()
    }
    fn archive(&self) -> &Arc<Archive> {
        &self.archive
    }
    fn status(&self) -> ClusterStatus {
        unreachable!("an import does not ask for it")
    }
    fn fetch_facts(&self, _: Vec<FactKey>, _: Certainty) -> BoxFuture<'_, Result<(), WriteError>> {
        unreachable!("an import needs no network")
    }
    fn fork(&self, _: ForkTarget, _: Option<RequestId>) -> BoxFuture<'_, Result<(), WriteError>> {
        unreachable!("an import needs no network")
    }
    fn refresh(
        &self,
        _: Option<String>,
        _: bool,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        unreachable!("an import needs no network")
    }
    fn member(&self) -> Option<&Replica> {
        None
    }
    fn now_ms(&self) -> u64 {
        0
    }
}

/// The outcome of the first attempt was unknown, and the write had taken effect.
#[tokio::test]
async fn a_retry_finds_its_block_in_the_chain() {
    let mut keeper = TestNode::new(spec(Hardfork::LATEST));
    let before = Arc::new(keeper.chain.clone());
    let hash = keeper.mine(&[]);
    let block = keeper.archive.block_by_hash(hash).unwrap().unwrap();
    let block = ImportedBlock {
        header: block.header.clone(),
        transactions: Vec::new(),
        ommers: Vec::new(),
        withdrawals: block.withdrawals.clone(),
    };
    let node = Behind {
        cluster: Arc::new(keeper.chain.clone()),
        local: Mutex::new(before),
        archive: keeper.archive.clone(),
    };
    let imported = import_blocks(&node, &[Arc::new(block)]).await;
    assert_eq!(
        imported.unwrap(),
        Imported {
            added: 0,
            existing: 1
        }
    );
}

/// An import in a single entry would make other clients wait for minutes.
#[tokio::test(flavor = "multi_thread")]
async fn a_long_import_is_split_into_several_writes() {
    const BLOCKS: usize = 500;
    let chain_spec = spec(Hardfork::LATEST);
    let mut outside = TestNode::new(chain_spec.clone());
    let mined = (0..BLOCKS).map(|_| {
        let hash = outside.mine(&[]);
        let block = outside.archive.block_by_hash(hash).unwrap().unwrap();
        Arc::new(ImportedBlock {
            header: block.header.clone(),
            transactions: Vec::new(),
            ommers: Vec::new(),
            withdrawals: block.withdrawals.clone(),
        })
    });
    let blocks: Vec<_> = mined.collect();
    let cluster = TestCluster::new(&chain_spec, 20);
    let node = cluster.node(1);
    let before = node.status().applied_index;
    // A busy machine may exceed this write timeout, which leaves little time for each entry.
    while let Err(error) = import_blocks(node, &blocks).await {
        let is_late = matches!(error, ImportError::Write(WriteError::Unavailable(_)));
        assert!(is_late, "{error}");
    }
    assert_eq!(node.local().head().header.number, BLOCKS as u64);
    let entries = node.status().applied_index - before;
    assert!(entries > 1, "{entries}");
}
