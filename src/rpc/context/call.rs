//! Represents one call of a method, with its access to the node and its cancellation.

use super::{
    Context, access::Access, caller::Caller, quota::Quota, report::printer::ExecutionPrinter,
    work::CancelOnDrop,
};
use crate::protocol::{error::RpcError, format::Json, limits::Group, params::Budget};
use alloy::eips::{BlockId, BlockNumberOrTag};
use praline_chain::{
    Chain, block::BlockRecord, cancel::CancelFlag, facts::MissingFacts, state::StateRead,
    view::View,
};
use std::{
    ops::Deref,
    sync::{Arc, LazyLock},
};
use tokio::sync::SemaphorePermit;

/// The result of a method.
pub(crate) type RpcResult = Result<Json, RpcError>;

/// A call of a method, with access to the [`Context`].
#[derive(Clone, Debug)]
pub(crate) struct Call {
    /// The method's name in the request.
    pub(crate) method: &'static str,
    /// Who has sent it.
    pub(crate) caller: Caller,
    /// The state that all calls share.
    pub(crate) context: Arc<Context>,
    /// The blocks by which its reads are behind the chain, at a chaos URL.
    pub(crate) behind: u64,
    /// Cancels the long work of this call.
    cancel: CancelFlag,
    /// Collects unknown facts of a fork; see [`Self::collecting`].
    missing: Option<MissingFacts>,
}

impl Deref for Call {
    type Target = Context;

    fn deref(&self) -> &Context {
        &self.context
    }
}

impl Call {
    /// Creates a client's call. Dropping the guard cancels its long work.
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
            cancel: CancelFlag::within(&caller.quota.node_limits),
            missing: None,
        };
        let guard = CancelOnDrop(call.cancel.clone());
        (call, guard)
    }

    /// Creates a call of the node itself, which is never cancelled.
    pub(crate) fn own(context: &Arc<Context>) -> Self {
        Self {
            method: "",
            caller: Caller {
                is_quiet: true,
                ..Caller::local(context)
            },
            context: Arc::clone(context),
            behind: 0,
            cancel: CancelFlag::within(&context.node.workers.quota(Group::Local).node_limits),
            missing: None,
        }
    }

    /// Refuses the call if its client lacks an authority for one use of the method, which the error names.
    pub(crate) fn check_access_for(&self, what: &str, access: Access) -> Result<(), RpcError> {
        self.node.policy.check(what, access, &self.caller)
    }

    /// Returns the clients with which this one has limits in common.
    pub(crate) fn group(&self) -> Group {
        self.caller.quota.group
    }

    /// Returns a budget for reading parameters within the caller's limits.
    pub(crate) fn budget(&self) -> Budget<'_> {
        self.caller.quota.budget()
    }

    /// Returns the memory that this client and others have in common.
    pub(crate) fn memory(&self) -> &Quota {
        &self.caller.quota
    }

    /// Waits until this call may ask the live network. The request keeps the permit until its answer.
    pub(crate) async fn upstream_turn(&self) -> Option<SemaphorePermit<'_>> {
        self.caller.quota.upstream.acquire().await.ok()
    }

    /// Returns the URL of a path such as `/branch/a`, as this call's client reaches it.
    pub(crate) fn url_of(&self, path: &str) -> String {
        let configured = || {
            let status = self.backend.status();
            let own = status.members.into_iter().find(|it| it.id == status.node);
            let address = own.map(|own| own.member.rpc_address);
            format!("http://{}", address.unwrap_or_default())
        };
        let server = self.caller.server_url.as_deref();
        let server = server.map_or_else(configured, str::to_owned);
        let main = self.node.path.as_deref().unwrap_or_default();
        format!("{server}{}{path}", main.trim_end_matches('/'))
    }

    /// Returns the printer for executions of this call.
    pub(crate) fn printer(&self) -> &ExecutionPrinter {
        static SILENT: LazyLock<ExecutionPrinter> = LazyLock::new(ExecutionPrinter::default);
        let has_guesses = self.missing.as_ref().is_some_and(|it| !it.is_empty());
        if self.caller.is_quiet || has_guesses {
            &SILENT
        } else {
            &self.context.printer
        }
    }

    /// Returns the same call for a run that collects unknown facts. If there are any, the answer must be dropped.
    pub(crate) fn collecting(&self, missing: &MissingFacts) -> Self {
        Self {
            missing: Some(missing.clone()),
            ..self.clone()
        }
    }

    /// Reads the chain, at least as new as everything acknowledged before.
    pub(crate) async fn chain(&self) -> Result<Arc<Chain>, RpcError> {
        let mut chain = self.context.chain().await?;
        if self.behind > 0 {
            chain = Arc::new(chain.earlier(self.behind, &**self.backend.archive())?);
        }
        Ok(match &self.missing {
            Some(missing) if chain.fork().is_some() => Arc::new(chain.collecting(missing)),
            _ => chain,
        })
    }

    /// Returns a consistent view of the newest chain and its history. The end of the call cancels work on it.
    pub(crate) async fn view(&self) -> Result<View, RpcError> {
        let chain = self.chain().await?;
        let archive = Arc::clone(self.backend.archive());
        let view = View::new(chain, archive, self.backend.now_ms());
        Ok(view.cancelled_by(self.cancel.clone()))
    }

    /// Returns the flag that ends work on this call.
    pub(crate) fn cancel_flag(&self) -> &CancelFlag {
        &self.cancel
    }

    /// Runs long work (the EVM, a scan of many blocks) on a thread that may block.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, RpcError> + Send + 'static,
    ) -> Result<T, RpcError> {
        self.node
            .workers
            .run(&self.caller, &self.cancel, work)
            .await
    }

    /// Runs work as [`Self::run`] does if it `is_long`, and otherwise on this thread, because a change of threads takes
    /// longer than short work.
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

    /// Does the same as [`Self::run`] with a [`Self::view`].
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

    /// Finds a block, or refuses the call.
    pub(crate) async fn existing_block(
        &self,
        id: impl Into<BlockId>,
    ) -> Result<Arc<BlockRecord>, RpcError> {
        let block = self.block(id).await?;
        block.ok_or_else(|| RpcError::server("header not found"))
    }

    /// Reads the state after a block. Without an id this is the newest one.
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
