//! Represents one call of a method, with its access to the node and its cancellation.

use super::{
    Context,
    access::{Access, SECRET_PATH},
    attempt::CallKey,
    caller::Caller,
    quota::{Quota, threads_of_connection},
    steps::WriteAllowance,
    work::CancelOnDrop,
};
use crate::{
    debugger::{
        contracts::{Lookup, answers::Patience},
        narration::local_view,
        printer::ExecutionPrinter,
    },
    protocol::{error::RpcError, format::Json, limits::Group, params::Budget},
};
use alloy::eips::{BlockId, BlockNumberOrTag};
use futures::FutureExt as _;
use praline_chain::{
    Chain, RetryInput,
    archive::{Archive, StoreError},
    block::BlockRecord,
    cancel::CancelFlag,
    chaos::UrlId,
    command::Rule,
    facts::MissingFacts,
    state::StateRead,
    view::{View, ViewError},
};
use praline_replica::api::{ReadError, Unavailable};
use std::{
    borrow::Cow,
    ops::Deref,
    sync::{Arc, LazyLock},
    time::Duration,
};
use tokio::sync::{OnceCell, SemaphorePermit};

/// The URL path prefix of all named chains.
pub(crate) const CHAIN_PREFIX: &str = "/chain/";

/// The number of attempts to pin an archive while the chain is replaced.
const PIN_ATTEMPTS_MAX: u32 = 100;

/// A chain and the archive of its history.
type Source = (Arc<Chain>, Arc<Archive>);

/// The result of a method.
pub(crate) type RpcResult = Result<Json, RpcError>;

/// A call of a method, with access to the [`Context`].
#[derive(Clone, Debug)]
pub(crate) struct Call {
    /// The method's name in the request.
    pub(crate) method: &'static str,
    /// The sender of the request.
    pub(crate) caller: Caller,
    /// The state that all calls share.
    pub(crate) context: Arc<Context>,
    /// How many blocks the call's reads lag behind the head. Set by a chaos URL.
    pub(crate) behind: u64,
    /// The chaos URL that delays the call's transaction by some blocks, or with `None` drops it.
    pub(crate) held: Option<(UrlId, Option<u64>)>,
    /// What makes a repetition at another member the same call.
    pub(crate) key: Option<Arc<CallKey>>,
    /// The rules that go to the leader with the call's write.
    pub(crate) rules: Cow<'static, [Rule]>,
    /// The call's right to write; `None` for a method that only reads.
    pub(crate) allowance: Option<Arc<WriteAllowance>>,
    /// The node's uptime at the beginning of the call, if it measures executions.
    pub(crate) began: Duration,
    /// Cancels the blocking work of this call.
    cancel: CancelFlag,
    /// Collects the upstream values that a fork has not fetched yet; see [`Self::collecting`].
    missing: Option<MissingFacts>,
    /// The chain and the time of an earlier attempt that has lacked facts.
    retry: Option<RetryInput>,
    /// What all reads of this call see, from the first one on; see [`Self::pinned`].
    pin: Option<Arc<OnceCell<Source>>>,
    /// The time of its reads in Unix milliseconds, if it is [captured](Self::captured).
    captured_ms: Option<u64>,
    /// The result of a run that was reported, and that this one repeats quietly.
    first_run: Option<Arc<RpcResult>>,
    patience: Option<Patience>,
}

impl Deref for Call {
    type Target = Context;

    fn deref(&self) -> &Context {
        &self.context
    }
}

impl Call {
    /// Creates a client's call. Dropping the guard cancels its blocking work.
    pub(crate) fn new(
        context: &Arc<Context>,
        method: &'static str,
        caller: &Caller,
    ) -> (Self, CancelOnDrop) {
        let call = Self {
            method,
            caller: caller.clone(),
            context: Arc::clone(context),
            behind: 0,
            held: None,
            key: None,
            rules: Cow::default(),
            allowance: None,
            began: context
                .node
                .debugger
                .meter()
                .map_or(Duration::ZERO, |_| context.node.host.uptime()),
            cancel: CancelFlag::within(&caller.quota.node_limits),
            missing: None,
            retry: None,
            pin: None,
            captured_ms: None,
            first_run: None,
            patience: context.node.debugger.contracts.patience(),
        };
        let guard = CancelOnDrop(call.cancel.clone());
        (call, guard)
    }

    /// Creates an internal call, made by the node itself. It is never cancelled.
    pub(crate) fn own(context: &Arc<Context>) -> Self {
        Self {
            method: "",
            caller: Caller {
                is_quiet: true,
                ..Caller::local(context)
            },
            context: Arc::clone(context),
            behind: 0,
            held: None,
            key: None,
            rules: Cow::default(),
            allowance: None,
            began: Duration::ZERO,
            cancel: CancelFlag::within(&context.node.workers.quota(Group::Local).node_limits),
            missing: None,
            retry: None,
            pin: None,
            captured_ms: None,
            first_run: None,
            patience: context.node.debugger.contracts.patience(),
        }
    }

    /// Checks a permission that only some uses of the method need. `what` names that use in the error.
    pub(crate) fn check_access_for(&self, what: &str, access: Access) -> Result<(), RpcError> {
        self.node.policy().check(what, access, &self.caller)
    }

    /// Returns what looks up contracts for this call.
    pub(crate) fn lookup(&self) -> Lookup {
        Lookup::on(self, self.patience.clone())
    }

    /// Returns whether the caller may read the names and sources of contracts.
    pub(crate) fn may_read_names(&self) -> bool {
        self.check_access_for(self.method, Access::Names).is_ok()
    }

    /// Returns the group of callers whose limits this call shares.
    pub(crate) fn group(&self) -> Group {
        self.caller.quota.group
    }

    /// Returns a budget for reading parameters within the caller's limits.
    pub(crate) fn budget(&self) -> Budget<'_> {
        let mut budget = self.caller.quota.budget();
        budget.conventions = self.node.conventions;
        budget
    }

    /// Returns the quota of the caller's group.
    pub(crate) fn memory(&self) -> &Quota {
        &self.caller.quota
    }

    /// Waits for a permit to query the upstream node. Hold it until the response arrives.
    pub(crate) async fn upstream_turn(&self) -> Option<SemaphorePermit<'_>> {
        self.caller.quota.upstream.acquire().await.ok()
    }

    /// Returns the full URL of a path such as `/branch/a` below this call's chain, as seen by the client.
    pub(crate) fn url_of(&self, path: &str) -> String {
        self.url_at(self.chain_name(), path)
    }

    /// Does the same for a named chain, or for the main chain.
    pub(crate) fn url_at(&self, chain: Option<&str>, path: &str) -> String {
        let configured = || {
            let status = self.backend.status();
            let own = status
                .members
                .into_iter()
                .find(|member| member.id == status.node);
            let address = own.map(|own| own.member.rpc_address);
            format!("http://{}", address.unwrap_or_default())
        };
        let server = self.caller.server_url.as_deref();
        let server = server.map_or_else(configured, str::to_owned);
        let main = self.shown_endpoint().unwrap_or_default();
        let chain = chain.map_or_default(|name| [CHAIN_PREFIX, name].concat());
        format!("{server}{}{chain}{path}", main.trim_end_matches('/'))
    }

    /// Returns the path of `--rpc-endpoint`, unless it would make a relay's client the owner.
    pub(crate) fn shown_endpoint(&self) -> Option<&str> {
        let endpoint = self.node.settings.endpoint.as_deref();
        endpoint.filter(|path| !(self.caller.is_relayed && path.starts_with(SECRET_PATH)))
    }

    /// Returns the printer for executions of this call.
    pub(crate) fn printer(&self) -> &ExecutionPrinter {
        static SILENT: LazyLock<ExecutionPrinter> = LazyLock::new(ExecutionPrinter::default);
        if self.is_reported() {
            &self.context.printer
        } else {
            &SILENT
        }
    }

    /// Returns whether this call's executions are printed and measured: not the page's, and none that lacks facts.
    pub(crate) fn is_reported(&self) -> bool {
        !self.caller.is_quiet && self.missing.as_ref().is_none_or(MissingFacts::has_result)
    }

    /// Returns the result of the reported run that this one repeats, unless this one lacks facts.
    pub(crate) fn first_run(&self) -> Option<&RpcResult> {
        if !self.missing.as_ref().is_none_or(MissingFacts::has_result) {
            return None;
        }
        self.first_run.as_deref()
    }

    /// Returns a copy of this call that records missing facts. If it records any, its result must be discarded.
    pub(crate) fn collecting(&self, missing: &MissingFacts, retry: Option<&RetryInput>) -> Self {
        Self {
            missing: Some(missing.clone()),
            retry: retry.cloned(),
            // Fetched facts are in a later chain.
            pin: self.pin.as_ref().map(|_| Arc::default()),
            ..self.clone()
        }
    }

    /// Returns a copy of this call whose reads all see one chain, which neither a revert nor pruning changes.
    pub(crate) fn pinned(&self) -> Self {
        Self {
            pin: Some(Arc::default()),
            ..self.clone()
        }
    }

    /// Returns a copy of this call that sees the present chain and time for as long as it lives.
    /// Its work outlives the call, and does not take the threads of the call's connection. If the
    /// chain has not changed since `earlier` was captured, the two share it.
    pub(crate) async fn captured(&self, earlier: Option<Self>) -> Result<Self, RpcError> {
        let is_present = |pin: &Arc<OnceCell<Source>>| {
            self.behind == 0
                && (pin.get()).is_some_and(|(chain, _)| Arc::ptr_eq(chain, &self.backend.local()))
        };
        let shared = || earlier?.pin.filter(is_present);
        let mut captured = Self {
            cancel: CancelFlag::within(&self.caller.quota.node_limits),
            missing: self.missing.as_ref().map(|_| MissingFacts::default()),
            pin: Some(self.pin.clone().or_else(shared).unwrap_or_default()),
            captured_ms: Some(self.backend.now_ms()),
            ..self.clone()
        };
        captured.source().await?;

        let caller = &mut captured.caller;
        caller.threads = threads_of_connection(self.node.limits());
        caller.attempt = None;
        caller.session = None;
        caller.gathered = None;
        Ok(captured)
    }

    /// Returns the time at which this call was captured, in Unix milliseconds.
    pub(crate) fn captured_ms(&self) -> Option<u64> {
        self.captured_ms
    }

    /// Returns a view that waits for no quorum and fetches no facts: that of the pinned chain, or
    /// else of this node's newest one.
    pub(crate) fn local_view(&self) -> View {
        match self.pin.as_ref().and_then(|pin| pin.get()).cloned() {
            Some((chain, archive)) => View::new(chain, archive, self.now_ms()),
            None => local_view(self),
        }
    }

    /// Runs a read that changes nothing. If a revert or pruning has come between its steps, it runs once more, pinned.
    pub(crate) async fn in_one_view<F: Future<Output = RpcResult>>(
        &self,
        read: impl Fn(Self) -> F,
    ) -> RpcResult {
        let (archive, version) = (self.backend.archive(), self.backend.local().version());
        let result = read(self.clone()).await;
        let is_pruned = result.is_err() && archive.is_pruned_since(version);
        if !is_pruned && !archive.is_reverted_since(version) {
            return result;
        }
        let mut again = self.pinned();
        // What has run to its end is already printed and measured.
        let has_ended = (result.as_ref().err()).is_none_or(|error| error.failure_data().is_some());
        if has_ended && !self.caller.is_quiet {
            again.caller.is_quiet = true;
            again.first_run = Some(Arc::new(result));
        }
        Box::pin(read(again)).await
    }

    /// Reads the chain. The result includes every write that was acknowledged before this call.
    pub(crate) async fn chain(&self) -> Result<Arc<Chain>, RpcError> {
        Ok(self.source().await?.0)
    }

    /// Returns a view of the latest chain and its history. Work on it is cancelled when the call ends.
    pub(crate) async fn view(&self) -> Result<View, RpcError> {
        let (chain, archive) = self.source().await?;
        let view = View::new(chain, archive, self.now_ms());
        Ok(view.cancelled_by(self.cancel.clone()))
    }

    /// Returns the time of this call's reads, in Unix milliseconds.
    pub(crate) fn now_ms(&self) -> u64 {
        let earlier = self.retry.as_ref().and_then(RetryInput::now_ms);
        earlier
            .or(self.captured_ms)
            .unwrap_or_else(|| self.backend.now_ms())
    }

    async fn source(&self) -> Result<Source, RpcError> {
        let (chain, archive) = if self.pin.is_none() && self.behind == 0 {
            (
                self.agreed_chain().await?,
                Arc::clone(self.backend.archive()),
            )
        } else {
            let own = OnceCell::new();
            let pin = self.pin.as_deref().unwrap_or(&own);
            Box::pin(pin.get_or_try_init(|| self.pinned_source()))
                .await?
                .clone()
        };
        Ok(match &self.missing {
            Some(missing) if chain.fork().is_some() => {
                let chain = match &self.retry {
                    Some(retry) => retry.chain(chain, self.backend.now_ms()).0,
                    None => chain,
                };
                (Arc::new(chain.collecting(missing)), archive)
            }
            _ => (chain, archive),
        })
    }

    /// Reads the main chain or the branch, unless this call [is turned away](Self::is_turned_away) meanwhile.
    async fn agreed_chain(&self) -> Result<Arc<Chain>, RpcError> {
        let read = self.context.chain();
        let chain = if self.is_turned_away() {
            // A local read needs no majority.
            read.now_or_never()
        } else if self.needs_majority() && self.caller.can_move() {
            Box::pin(self.node.unless_partitioned(read)).await
        } else {
            return read.await;
        };
        chain.unwrap_or_else(|| Err(self.refusal()))
    }

    pub(super) fn needs_majority(&self) -> bool {
        self.context.branch.is_none() && self.node.peers().is_some()
    }

    /// Returns whether this call waits for no majority. Either its proxy can repeat it at a member
    /// that has one, or an earlier call of its batch has already waited in vain.
    pub(super) fn is_turned_away(&self) -> bool {
        self.needs_majority()
            && (self.caller.has_waited_in_vain(&self.node)
                || (self.caller.can_move() && self.node.is_partitioned()))
    }

    /// Returns the error of a call that is turned away. The endpoint adds the reason.
    pub(super) fn refusal(&self) -> RpcError {
        let fault = Unavailable {
            term: self.backend.status().term,
            retry_after_ms: 1_000,
            ..Unavailable::default()
        };
        ReadError::Unavailable(fault).into()
    }

    /// Returns the chain [`Self::behind`] blocks before the head, and a pinned archive that fits it.
    async fn pinned_source(&self) -> Result<Source, RpcError> {
        let mut head = self.agreed_chain().await?;
        for _ in 0..PIN_ATTEMPTS_MAX {
            let (archive, version) = (self.backend.archive().pinned()?, head.version());
            if !archive.is_reverted_since(version) && !archive.is_pruned_since(version) {
                if self.behind > 0 {
                    head = Arc::new(head.earlier(self.behind, &archive)?);
                }
                return Ok((head, Arc::new(archive)));
            }
            // The archive changes a moment before the head.
            self.node.host.sleep(Duration::from_millis(1)).await;
            head = self.backend.local();
        }
        Err(StoreError::Stale.into())
    }

    /// Returns the flag that cancels this call's work.
    pub(crate) fn cancel_flag(&self) -> &CancelFlag {
        &self.cancel
    }

    /// Runs blocking work (the EVM, a scan of many blocks) on a blocking thread.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, RpcError> + Send + 'static,
    ) -> Result<T, RpcError> {
        self.node
            .workers
            .run(&self.caller, &self.cancel, work)
            .await
    }

    /// Like [`Self::run`] if `is_long`. Otherwise runs the work inline, because a thread switch would cost more than
    /// the work.
    pub(crate) async fn run_if<T: Send + 'static>(
        &self,
        is_long: bool,
        work: impl FnOnce() -> Result<T, RpcError> + Send + 'static,
    ) -> Result<T, RpcError> {
        if is_long {
            self.run(work).await
        } else {
            work()
        }
    }

    /// Like [`Self::run`], but passes a [`Self::view`] to the work.
    pub(crate) async fn run_on_view<T: Send + 'static>(
        &self,
        work: impl FnOnce(&View) -> Result<T, RpcError> + Send + 'static,
    ) -> Result<T, RpcError> {
        let view = self.view().await?;
        self.run(move || work(&view)).await
    }

    /// Finds a block. The pending block is built on demand.
    pub(crate) async fn block(
        &self,
        id: impl Into<BlockId>,
    ) -> Result<Option<Arc<BlockRecord>>, RpcError> {
        let (id, view) = (id.into(), self.view().await?);
        self.run_if(is_pending(id), move || Ok(view.block(id)?))
            .await
    }

    /// Finds a block as [`Self::block`] does, or by its hash one that a recent reorg has replaced.
    pub(crate) async fn block_or_replaced(
        &self,
        id: BlockId,
    ) -> Result<Option<Arc<BlockRecord>>, RpcError> {
        Ok(self.block(id).await?.or_else(|| match id {
            BlockId::Hash(hash) if hash.require_canonical != Some(true) => {
                self.backend.archive().replaced_block(hash.block_hash)
            }
            _ => None,
        }))
    }

    /// Finds a block, or returns an error if it does not exist.
    pub(crate) async fn existing_block(
        &self,
        id: impl Into<BlockId>,
    ) -> Result<Arc<BlockRecord>, RpcError> {
        let block = self.block(id).await?;
        Ok(block.ok_or(ViewError::HeaderNotFound)?)
    }

    /// Reads the state after a block, by default the latest one.
    pub(crate) async fn read_state<T: Send + 'static>(
        &self,
        id: Option<BlockId>,
        read: impl FnOnce(&dyn StateRead) -> Result<T, RpcError> + Send + 'static,
    ) -> Result<T, RpcError> {
        let id = id.unwrap_or_default();
        if id == BlockId::latest() {
            return read(self.chain().await?.state());
        }
        let view = self.view().await?;
        let at = if is_pending(id) {
            self.run(move || Ok(view.block_and_state(id)?)).await?
        } else {
            view.block_and_state(id)?
        };
        read(at.state.as_ref())
    }
}

/// Returns whether a block must be built on demand.
pub(crate) fn is_pending(id: BlockId) -> bool {
    id == BlockId::Number(BlockNumberOrTag::Pending)
}
