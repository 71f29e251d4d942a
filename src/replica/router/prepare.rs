//! Prepares writes on the node that received them. All work that needs no order happens here, before the leader gets
//! the write.

use super::{Router, attempts::EstimateRetry};
use crate::api::WriteError;
use alloy::{
    primitives::{Address, KECCAK256_EMPTY},
    rpc::types::TransactionRequest,
};
use futures::{
    channel::oneshot,
    future::{Either, select},
};
use praline_chain::{
    Chain, Rejection,
    cancel::{CancelFlag, NEVER_CANCELLED},
    command::{Command, Permission, Rule, Write},
    evm::call::{CallContext, CallError, LaterBlocks, Precision, default_gas, estimate_gas},
    facts::MissingFacts,
    pending::PendingBlock,
    pool::validate::{self, Rules},
    state::{StateError, StateRead},
    transaction::BlobError,
};
use praline_types::task::block_in_place_if;
use std::{sync::Arc, time::Duration};

/// What an estimate of gas needs beside the chain.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Estimator<'a> {
    /// The pending block, whose transactions come first.
    pub(crate) pending: &'a PendingBlock,
    /// Stops the estimate.
    pub(crate) cancel: &'a CancelFlag,
    /// The rules with which the transaction is sent.
    pub(crate) rules: &'a [Rule],
}

/// Cancels an estimate when its client disconnects.
struct CancelOnDrop(CancelFlag);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

impl Router {
    /// Prepares a command for the leader. A delayed transaction is prepared like any other.
    pub(super) async fn prepared_command(
        &self,
        command: &Command,
        retry: &EstimateRetry,
    ) -> Result<Command, WriteError> {
        let mut prepared = command.clone();
        if let Some(write) = prepared.transaction_mut() {
            *write = self.prepared(write, command.rules(), retry).await?;
        }
        Ok(prepared)
    }

    /// Returns whether only the refinement of an estimate has lacked facts, and gives that up.
    pub(super) async fn does_without_refinements(
        &self,
        command: &Command,
        retry: &mut EstimateRetry,
    ) -> bool {
        if retry.skips_refinements || self.prepared_command(command, retry).await.is_ok() {
            return false;
        }
        retry.skips_refinements = true;
        self.prepared_command(command, retry).await.is_ok()
    }

    /// Prepares a write for the leader. This node may be behind. So estimates, and refusals by this node's state, need
    /// a linearizable read first.
    async fn prepared(
        &self,
        write: &Write,
        rules: &[Rule],
        retry: &EstimateRetry,
    ) -> Result<Write, WriteError> {
        let depends = match write {
            Write::Unsigned(request) | Write::Permitted { request, .. } => request.gas.is_none(),
            _ => false,
        };
        if !depends
            && let Ok(prepared) = prepare_on(
                &self.shared.head(),
                false,
                write.clone(),
                self.environment.now_ms(),
                Estimator {
                    pending: self.shared.archive.pending_block(),
                    cancel: &NEVER_CANCELLED,
                    rules,
                },
            )
        {
            return Ok(prepared);
        }
        self.caught_up().await?;
        self.prepared_aside(write.clone(), rules.to_vec(), retry)
            .await
    }

    /// Prepares a write without delaying other tasks, until the client disconnects.
    async fn prepared_aside(
        &self,
        write: Write,
        rules: Vec<Rule>,
        retry: &EstimateRetry,
    ) -> Result<Write, WriteError> {
        let (head, now_ms) = match &retry.input {
            Some(input) => input.chain(self.shared.head(), self.environment.now_ms()),
            None => (self.shared.head(), self.environment.now_ms()),
        };
        let skips_refinements = retry.skips_refinements;
        let cancel = CancelOnDrop(CancelFlag::within(&self.limits));
        let flag = cancel.0.clone();
        let (sender, prepared) = oneshot::channel();
        let archive = Arc::clone(&self.shared.archive);
        let work = move || {
            let estimator = Estimator {
                pending: archive.pending_block(),
                cancel: &flag,
                rules: &rules,
            };
            // The client may have disconnected.
            let _ = sender.send(prepare_on(
                &head,
                skips_refinements,
                write,
                now_ms,
                estimator,
            ));
        };
        let computed = Box::pin(async {
            self.environment.compute(Box::new(work)).await;
            prepared.await
        });
        let timer = self
            .environment
            .sleep(Duration::from_millis(self.timeout_ms));
        let Either::Left((prepared, _)) = select(computed, timer).await else {
            let reason = format!(
                "its gas could not be estimated within {} ms: name the gas",
                self.timeout_ms
            );
            return Err(Rejection::InvalidTransaction(reason).into());
        };
        prepared.unwrap_or_else(|_| {
            let reason = "its gas could not be estimated".to_owned();
            Err(Rejection::InvalidTransaction(reason).into())
        })
    }
}

/// Prepares a write, or returns all facts that a fork lacks for it.
fn prepare_on(
    head: &Chain,
    skips_refinements: bool,
    write: Write,
    now_ms: u64,
    estimator: Estimator<'_>,
) -> Result<Write, WriteError> {
    if head.fork().is_none() {
        return prepare(head, write, now_ms, estimator);
    }
    let missing = if skips_refinements {
        MissingFacts::without_refinements()
    } else {
        MissingFacts::default()
    };
    let prepared = prepare(&head.collecting(&missing), write, now_ms, estimator);
    match missing.take() {
        keys if keys.is_empty() => prepared,
        keys => Err(Rejection::MissingFacts(keys).into()),
    }
}

/// Checks and completes a write on this node's chain.
pub(crate) fn prepare(
    chain: &Chain,
    write: Write,
    now_ms: u64,
    estimator: Estimator<'_>,
) -> Result<Write, WriteError> {
    match write {
        // The leader checks the rules first, so their refusals take precedence.
        Write::Transaction(ref signed) if !estimator.rules.is_empty() && !signed.is_blob() => {
            Ok(write)
        }
        Write::Transaction(transaction) => {
            let rules = Rules {
                spec: chain.spec(),
                forks: chain.next_rules(chain.next_timestamp(now_ms)),
                chain_id: chain.settings().chain_id,
                block_gas_limit: chain.settings().block_gas_limit,
                min_gas_price: chain.min_pool_price(),
            };
            validate::stateless(&transaction, &rules)?;
            // The first blob proof of a process loads the trusted setup.
            block_in_place_if(transaction.sidecar.is_some(), || transaction.verify_blobs())
                .map_err(|error| Rejection::InvalidTransaction(error.to_string()))?;
            Ok(Write::Transaction(transaction))
        }
        Write::Unsigned(mut request) => {
            complete(chain, &mut request, None, now_ms, estimator)?;
            Ok(Write::Unsigned(request))
        }
        Write::Permitted {
            mut request,
            permission,
        } => {
            complete(chain, &mut request, Some(permission), now_ms, estimator)?;
            Ok(Write::Permitted {
                request,
                permission,
            })
        }
        other => Ok(other),
    }
}

/// Fills in the sender and the gas of an unsigned transaction.
fn complete(
    chain: &Chain,
    request: &mut TransactionRequest,
    permission: Option<Permission>,
    now_ms: u64,
    estimator: Estimator<'_>,
) -> Result<(), Rejection> {
    if request.blob_versioned_hashes.is_some() && request.sidecar.is_none() {
        let missing = BlobError::Missing.to_string();
        return Err(Rejection::InvalidTransaction(missing));
    }
    request.from = Some(sender_of(chain, request, permission, now_ms)?);
    if request.gas.is_none() {
        let estimate = |precision| {
            block_in_place_if(runs_code(chain, request)?, || {
                estimate(chain, request, now_ms, precision, estimator)
            })
        };
        let is_failure = |rejection: &Rejection| {
            matches!(
                rejection,
                Rejection::Reverted { .. } | Rejection::InvalidTransaction(_)
            )
        };
        request.gas = Some(default_gas(
            chain,
            estimator.rules,
            now_ms,
            estimate,
            is_failure,
        )?);
    }
    Ok(())
}

/// Returns whether the transaction does more than transfer value.
fn runs_code(chain: &Chain, request: &TransactionRequest) -> Result<bool, StateError> {
    let to = request.to.and_then(|to| to.to().copied());
    let Some(to) = to.filter(|_| request.authorization_list.is_none()) else {
        return Ok(true);
    };
    let account = chain.state().account(to)?;
    Ok(account.is_some_and(|account| account.code_hash != KECCAK256_EMPTY))
}

/// Estimates the gas of a transaction on the pending block, as anvil does.
pub(crate) fn estimate(
    chain: &Chain,
    request: &TransactionRequest,
    now_ms: u64,
    precision: Precision,
    Estimator {
        pending, cancel, ..
    }: Estimator<'_>,
) -> Result<u64, Rejection> {
    let failed = |reason: String| Rejection::InvalidTransaction(reason);
    let timestamp = chain.next_timestamp(now_ms);
    let header = chain.next_header(timestamp);
    let pending = if chain.pool().is_empty() {
        // Only code can read what the block's system calls write.
        let start = runs_code(chain, request)?.then(|| chain.state_at_start_of(&header));
        start.transpose()?
    } else {
        Some(pending.state(chain, timestamp, cancel)?)
    };
    let block_hash = |number| chain.ancestor_hash(number);
    let gas_limit = chain.usable_gas_limit(chain.settings().block_gas_limit);
    let context = CallContext {
        spec: chain.spec(),
        chain_id: chain.settings().chain_id,
        header: &header,
        state: pending.as_ref().unwrap_or(chain.state()),
        block_hash: &block_hash,
        signatures: &chain.settings().signatures,
        min_gas_price: chain.settings().min_gas_price,
        // The cap is the block's gas, however large: any transaction that fits can be sent.
        gas_cap: chain.spec().whole_block_gas(gas_limit),
        cancel,
    };
    let block = chain.lowered_fee_for(request);
    let (overrides, later) = ((None, block.as_ref()), Some(LaterBlocks { chain, now_ms }));
    let estimated = estimate_gas(precision, &context, request, overrides, later, false);
    estimated.result.map_err(|error| match error {
        CallError::Reverted { reason, data } => Rejection::Reverted { reason, data },
        CallError::Rejected(rejection) => rejection,
        other => failed(other.to_string()),
    })
}

/// Returns the sender of a request, if the chain can send from it.
pub(crate) fn sender_of(
    chain: &Chain,
    request: &TransactionRequest,
    permission: Option<Permission>,
    now_ms: u64,
) -> Result<Address, Rejection> {
    let sender = chain.sender_of(request);
    chain.may_send(sender, permission, now_ms)?;
    Ok(sender)
}
