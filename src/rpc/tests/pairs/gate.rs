//! A backend that lets another client's call run at a chosen point inside a call.

use futures::future::BoxFuture;
use parking_lot::Mutex;
use praline_chain::{
    Chain,
    archive::Archive,
    command::{Command, Outcome},
    facts::{Certainty, FactKey},
    refresh::RefreshReport,
};
use praline_replica::{
    Replica,
    api::{Backend, ClusterStatus, ReadError, WriteError},
    upstream::ForkTarget,
};
use praline_types::RequestId;
use std::sync::Arc;

/// A replica with a gate before and after each of its asynchronous operations.
#[derive(derive_more::Debug)]
#[debug("GatedBackend")]
pub(super) struct GatedBackend {
    replica: Replica,
    gates: Mutex<Gates>,
}

#[derive(Default)]
struct Gates {
    passed: usize,
    /// Whether the call has used the chain since the last gate. If not, the next gate is the same
    /// point in time.
    has_used_chain: bool,
    /// The other client's call, and the number of the gate at which it runs.
    intruder: Option<(usize, BoxFuture<'static, ()>)>,
}

impl GatedBackend {
    pub(super) fn new(replica: Replica) -> Self {
        let gates = Mutex::default();
        Self { replica, gates }
    }

    /// Starts to count gates anew, and runs `intruder` to its end at one of them.
    pub(super) fn arm(&self, intruder: Option<(usize, BoxFuture<'static, ()>)>) {
        *self.gates.lock() = Gates {
            intruder,
            ..Gates::default()
        };
    }

    /// Returns the number of gates that lay between two uses of the chain.
    pub(super) fn inner_gates(&self) -> usize {
        let gates = self.gates.lock();
        gates
            .passed
            .saturating_sub(usize::from(!gates.has_used_chain))
    }

    async fn pass_gate(&self) {
        let intruder = {
            let mut gates = self.gates.lock();
            if !std::mem::take(&mut gates.has_used_chain) {
                return;
            }
            let number = gates.passed;
            gates.passed += 1;
            gates.intruder.take_if(|(gate, _)| *gate == number)
        };
        if let Some((_, call)) = intruder {
            call.await;
        }
    }

    fn note_use(&self) -> &Replica {
        self.gates.lock().has_used_chain = true;
        &self.replica
    }

    fn between_gates<'a, T: Send + 'a>(&'a self, operation: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
        Box::pin(async move {
            self.pass_gate().await;
            let result = operation.await;
            self.note_use();
            self.pass_gate().await;
            result
        })
    }
}

impl Backend for GatedBackend {
    fn submit(
        &self,
        command: Command,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        self.between_gates(self.replica.submit(command, None))
    }

    fn read(&self) -> BoxFuture<'_, Result<Arc<Chain>, ReadError>> {
        self.between_gates(self.replica.read())
    }

    fn fetch_facts(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        self.between_gates(self.replica.fetch_facts(keys, certainty))
    }

    fn fork(
        &self,
        target: ForkTarget,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        self.between_gates(self.replica.fork(target, None))
    }

    fn refresh(
        &self,
        block: Option<String>,
        is_dry: bool,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        self.between_gates(self.replica.refresh(block, is_dry, None))
    }

    fn member(&self) -> Option<&Replica> {
        Some(&self.replica)
    }

    fn local(&self) -> Arc<Chain> {
        self.note_use().local()
    }

    fn archive(&self) -> &Arc<Archive> {
        self.note_use().archive()
    }

    fn status(&self) -> ClusterStatus {
        self.replica.status()
    }

    fn now_ms(&self) -> u64 {
        self.replica.now_ms()
    }
}
