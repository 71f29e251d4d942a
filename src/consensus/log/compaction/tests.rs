#![allow(clippy::unwrap_used)]

use crate::{
    Consensus, ConsensusConfig, ConsensusParts, MemoryLog, MemoryRecord, MemorySpool, MessageKind,
    NoMarker, PeerError, PeerService, Transport, Workers, test_machine::List,
};
use alloy::primitives::Bytes;
use futures::future::{BoxFuture, FutureExt};
use openraft::ServerState;
use openraft_rt_tokio::TokioRuntime as Tokio;
use praline_types::{Member, MemberId, Payload};
use std::{sync::Arc, time::Duration};

struct NoPeers;

impl Transport for NoPeers {
    fn send(
        &self,
        to: MemberId,
        _kind: MessageKind,
        _request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
        async move { Err(PeerError::Unreachable(to)) }.boxed()
    }
    fn reachable(&self, _id: MemberId) -> bool {
        false
    }
    fn serve(&self, _kind: MessageKind, _service: Option<Arc<dyn PeerService>>) {}
}

/// Blocks of some megabytes could fill a disk long before their number triggers a checkpoint.
#[tokio::test]
async fn the_size_of_entries_triggers_compaction() {
    const LONG: usize = 10_000;
    let consensus = Consensus::<Tokio>::start(ConsensusParts {
        config: ConsensusConfig {
            checkpoint_every_bytes: 5 * LONG as u64,
            ..ConsensusConfig::default()
        },
        id: 1,
        members: [(1, Member::default())].into(),
        log: MemoryLog::new(),
        transport: Arc::new(NoPeers),
        spool: Arc::new(MemorySpool),
        marker: Arc::new(NoMarker),
        cluster: Arc::new(MemoryRecord::default()),
        application: Box::new(List::default()),
        workers: Workers::default(),
    })
    .await
    .unwrap();
    let wait = consensus.raft().wait(Some(Duration::from_secs(20)));
    let leads = wait.metrics(|metrics| metrics.state == ServerState::Leader, "it leads");
    leads.await.unwrap();
    for _ in 0..30 {
        let payload = Payload(vec![1; LONG].into());
        consensus.propose(payload).await.unwrap();
    }
    let purged = wait.metrics(
        |metrics| metrics.purged.map(|purged| purged.index + 12) > metrics.last_log_index,
        "all but two parts are purged",
    );
    purged.await.unwrap();
}
