//! The one entrance of all writes of a call.
//!
//! A call with an `Idempotency-Key` is safe to repeat in two ways. Each of its writes has the same id in all attempts,
//! so a repetition completes an attempt that was interrupted. And a call that has finished leaves its result in the
//! log, so a repetition returns that, whatever has happened to the chain since.
//!
//! *Invariants.* No method writes to a backend directly, which `tests/layers.rs` checks. A call
//! writes once, unless [`super::steps`] lists its method.

use super::{
    attempt::{CallKey, Memo},
    call::{Call, RpcResult},
    host::random,
    node::Node,
    steps::WriteAllowance,
};
use crate::protocol::{error::RpcError, format::Json};
use futures::{
    FutureExt as _,
    future::{BoxFuture, select},
};
use praline_chain::{
    Chain,
    archive::Archive,
    chaos::ChaosStep,
    command::{Action, Cheat, Command, Extension, Outcome, Rule, Write},
    facts::{Certainty, FactKey},
    memo::{self, MEMO_BYTES_MAX},
    refresh::RefreshReport,
};
use praline_replica::{
    Replica,
    api::{Backend, ClusterStatus, ReadError, Unavailable, WriteError},
    upstream::ForkTarget,
};
use praline_types::RequestId;
use std::{sync::Arc, time::Duration};

/// How long a response waits until its result is in the log. A member that has just removed itself cannot write.
const RESULT_WAIT: Duration = Duration::from_secs(2);
/// A chain as one call writes to it. Functions that make several writes, such as a load, take this as their backend.
#[derive(Debug)]
pub(crate) struct Writer {
    chain: Arc<dyn Backend>,
    key: Option<Arc<CallKey>>,
    allowance: Arc<WriteAllowance>,
    /// The node, if its partition ends the wait for a write because the client tries another one.
    watched: Option<Arc<Node>>,
}

impl Writer {
    fn id_of(&self, command: &Command) -> Option<RequestId> {
        self.key.as_ref()?.id_of(command)
    }

    fn pass_on(
        &self,
        id: Option<RequestId>,
        command: Command,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        let write = self.chain.submit(command, id);
        match &self.watched {
            Some(node) => Box::pin(until_partition(node, write)),
            None => write,
        }
    }
}

/// Waits for a write, but leaves its outcome open once the node is in a partition.
pub(super) async fn until_partition<T>(
    node: &Node,
    write: impl Future<Output = Result<T, WriteError>>,
) -> Result<T, WriteError> {
    let interrupted = Unavailable {
        may_happen: true,
        retry_after_ms: 1_000,
        ..Unavailable::default()
    };
    let written = node.unless_partitioned(write).await;
    written.unwrap_or(Err(interrupted.into()))
}

/// The call's key decides the ids.
impl Backend for Writer {
    fn submit(
        &self,
        command: Command,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        let write = self.pass_on(self.id_of(&command), command);
        Box::pin(self.allowance.spend(write))
    }

    fn fork(
        &self,
        target: ForkTarget,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        let id = self.key.as_ref().map(|key| key.id_of_step(b"fork"));
        Box::pin(self.allowance.spend(self.chain.fork(target, id)))
    }

    fn refresh(
        &self,
        block: Option<String>,
        is_dry: bool,
        _: Option<RequestId>,
    ) -> BoxFuture<'_, Result<RefreshReport, WriteError>> {
        let id = match &self.key {
            Some(key) if !is_dry => Some(key.id_of_step(b"refresh")),
            _ => None,
        };
        Box::pin(self.allowance.spend(self.chain.refresh(block, is_dry, id)))
    }

    fn member(&self) -> Option<&Replica> {
        self.chain.member()
    }

    fn read(&self) -> BoxFuture<'_, Result<Arc<Chain>, ReadError>> {
        self.chain.read()
    }

    fn local(&self) -> Arc<Chain> {
        self.chain.local()
    }

    fn archive(&self) -> &Arc<Archive> {
        self.chain.archive()
    }

    fn status(&self) -> ClusterStatus {
        self.chain.status()
    }

    fn fetch_facts(
        &self,
        keys: Vec<FactKey>,
        certainty: Certainty,
    ) -> BoxFuture<'_, Result<(), WriteError>> {
        self.chain.fetch_facts(keys, certainty)
    }

    fn now_ms(&self) -> u64 {
        self.chain.now_ms()
    }
}

impl Call {
    /// Returns this call's own chain for writing.
    pub(crate) fn writer(&self) -> Result<Writer, RpcError> {
        self.writer_of(Arc::clone(&self.backend))
    }

    /// Returns any chain for writing.
    pub(crate) fn writer_of(&self, chain: Arc<dyn Backend>) -> Result<Writer, RpcError> {
        if self.is_turned_away() {
            return Err(self.refusal());
        }
        crate::debugger::narration::report_forwarding(self);
        // Without a key, a proxy must not repeat the write, but its socket can connect again.
        let is_proxied_socket = self.caller.is_forwarded && self.caller.session.is_some();
        let moves = self.needs_majority() && (self.key.is_some() || is_proxied_socket);
        Ok(Writer {
            chain,
            watched: moves.then(|| Arc::clone(&self.node)),
            key: self.key.clone(),
            allowance: self
                .allowance
                .clone()
                .ok_or_else(|| RpcError::internal("a method that only reads has tried to write"))?,
        })
    }

    /// Returns the call with another rule for its write.
    pub(crate) fn with_rule(mut self, rule: Rule) -> Self {
        self.rules.to_mut().push(rule);
        self
    }

    /// Sends the call's change with its rules, and waits until this node has applied it. A cheat
    /// may share its entry with its neighbours in a batch.
    pub(crate) async fn write(&self, command: impl Into<Command>) -> Result<Outcome, RpcError> {
        let (writer, command) = (self.writer()?, command.into());
        self.check_signers(&command.action)?;
        let id = writer.id_of(&command);
        let write = async {
            if let (Some(gathered), Some(Write::Cheat(cheat))) =
                (&self.caller.gathered, command.as_write())
                && let Some(written) = Box::pin(gathered.add(cheat.clone(), &self.rules, id)).await
            {
                return written;
            }
            if let Some(attempt) = &self.caller.attempt
                && let Some(turn) = &attempt.turn
            {
                turn.pass_cheat(command.as_write()).await;
            }
            writer
                .pass_on(id, command.with_rules(self.rules.to_vec()))
                .await
        };
        let outcome = writer.allowance.spend(write).await?;
        writer.allowance.record(&outcome);
        Ok(outcome)
    }

    /// Returns the outcome of the call's write, once that has happened.
    pub(crate) fn outcome(&self) -> Option<Outcome> {
        self.allowance.as_ref()?.outcome()
    }

    pub(crate) async fn cheat(&self, cheat: Cheat) -> Result<Outcome, RpcError> {
        self.write(Write::Cheat(cheat)).await
    }

    /// Writes a transaction, which a chaos URL may hold back.
    pub(crate) async fn send(&self, write: Write) -> Result<Outcome, RpcError> {
        let command = match self.held {
            Some((url, blocks)) => Extension::Chaos(ChaosStep::Send {
                url,
                write: Box::new(write),
                blocks,
            })
            .into(),
            None => Command::from(write),
        };
        self.write(command).await
    }

    /// Returns random bytes that are the same in all attempts of this call.
    pub(crate) async fn random<const N: usize>(&self) -> Result<[u8; N], RpcError> {
        let drawn = random(&*self.node.host)?;
        let Some(memo) = self.key.as_ref().map(|key| key.memo(b"random")) else {
            return Ok(drawn);
        };
        self.remember(&memo, &drawn).await?;
        Ok(self
            .recall(&memo)
            .and_then(|first| first.try_into().ok())
            .unwrap_or(drawn))
    }

    /// Runs this call's method, unless an earlier attempt has finished it.
    pub(crate) async fn once(self, method: impl Future<Output = RpcResult>) -> RpcResult {
        // A result may have a URL with the caller's token.
        let holder = self.caller.grant.as_ref().map(|grant| grant.name());
        let purpose = format!("result for {}", holder.unwrap_or_default());
        let Some(memo) = self.key.as_ref().map(|key| key.memo(purpose.as_bytes())) else {
            return method.await;
        };
        self.chain().await?;
        if let Some(earlier) = self.recall(&memo) {
            return Ok(Json::raw(earlier));
        }
        let result = method.await?.into_bytes();
        if result.len() <= MEMO_BYTES_MAX {
            // The change has happened, so a failure here is not the call's. The ids of its writes still protect it.
            select(
                self.remember(&memo, &result).map(drop),
                self.node.host.sleep(RESULT_WAIT),
            )
            .await;
        }
        Ok(Json::raw(self.recall(&memo).unwrap_or(result)))
    }

    fn remember(&self, memo: &Memo, bytes: &[u8]) -> BoxFuture<'_, Result<Outcome, WriteError>> {
        self.backend.submit(
            Action::Memo(memo.masked(bytes).into()).into(),
            Some(memo.id),
        )
    }

    fn recall(&self, memo: &Memo) -> Option<Vec<u8>> {
        Some(memo.masked(&memo::read(self.backend.local().sessions(), memo.id)?))
    }
}
