//! Lets the sends of a gateway's socket follow each other to the leader, without waiting for each
//! other's commit. A send that depends on the result of those before it still waits for them.

use crate::{
    context::{
        call::Call,
        execution::{call_gas, with_context},
        turns::{Footprint, Leadership, Stage, Turn},
    },
    debugger::narration::local_view,
    protocol::error::RpcError,
};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, KECCAK256_EMPTY, U256},
    rpc::types::TransactionRequest,
};
use futures::future::poll_fn;
use praline_chain::{
    command::{Outcome, SendRule, Write},
    evm::call::{LaterBlocks, default_gas, estimate_gas},
    state::StateRead,
};
use praline_replica::{
    api::{Unavailable, WriteError},
    peers::Peers,
};
use std::{pin::pin, task::Poll};

/// A send that later ones may follow.
pub(super) struct Pipelined<'a> {
    turn: &'a Turn,
    footprint: Footprint,
}

impl<'a> Pipelined<'a> {
    /// Waits for the earlier sends of the socket as far as necessary, and may fill in the gas.
    /// Returns `None` if later sends must wait for this one, or if the call has no such socket.
    pub(super) async fn prepare(call: &'a Call, write: &mut Write) -> Option<Self> {
        let turn = call.caller.attempt.as_ref()?.turn.as_ref()?;
        // The constant keeps this code out of the node for tabs.
        if !cfg!(feature = "server") || !turn.is_of_send() {
            return None;
        }

        turn.until_earlier_are(&[Stage::Sent]).await;
        let footprint = Box::pin(footprint_of(call, turn, write)).await;
        if !footprint.is_some_and(|footprint| is_independent(call, &footprint, &turn.sent())) {
            turn.until_earlier_are(&[]).await;
        }
        Some(Self {
            turn,
            footprint: footprint?,
        })
    }

    /// Sends the transaction. After a change of the leader, the gateway repeats all sends in order.
    pub(super) async fn send(self, call: &Call, write: Write) -> Result<Outcome, RpcError> {
        // An earlier send may have failed meanwhile, and must then be repeated first.
        self.turn.until_earlier_are(&[Stage::Sent]).await;
        self.turn.note_sent(self.footprint, leadership(call));

        let mut sending = pin!(call.send_or_refuse_for_good(write));
        poll_fn(|context| {
            if !self.turn.is_order_at_risk(leadership(call)) {
                return sending.as_mut().poll(context);
            }
            let interrupted = WriteError::Unavailable(Unavailable {
                may_happen: true,
                ..Unavailable::default()
            });
            Poll::Ready(Err(interrupted.into()))
        })
        .await
    }
}

fn leadership(call: &Call) -> Leadership {
    call.peers().map_or_default(Peers::leadership)
}

/// Returns whether a transaction may share a block with these earlier ones. The leader checks its
/// funds before that block, and orders the transactions of different senders by their fees.
fn is_independent(call: &Call, own: &Footprint, earlier: &[Footprint]) -> bool {
    let of_sender = earlier.iter().filter(|other| other.sender == own.sender);
    let cost = of_sender.fold(own.max_cost, |sum, other| {
        sum.saturating_add(other.max_cost)
    });
    let account = call.backend.local().state().account(own.sender);
    let is_funded = matches!(account, Ok(Some(account)) if account.balance >= cost);

    let keeps_order = earlier.iter().all(|other| other.sender == own.sender)
        || earlier.iter().all(|other| other.fees == own.fees);
    is_funded && keeps_order
}

/// Fills in the gas of a transfer, and describes a transaction. Returns `None` if it may take more
/// than one message to the leader, or if the replica has to estimate its gas.
async fn footprint_of(call: &Call, turn: &Turn, write: &mut Write) -> Option<Footprint> {
    let chain = call.backend.local();
    // The leader may send a fork's transaction back for the values that it lacks.
    if chain.fork().is_some() {
        return None;
    }
    // Under this rule, a send with a nonce is held back until the earlier nonces are mined.
    let awaits_nonces = SendRule::NeverWaits.is_in(&call.rules);
    let has_code = |to: Option<Address>| !to.is_some_and(|to| lacks_code(chain.state(), to));

    let request = match write {
        Write::Transaction(signed) if !signed.is_deposit() && !awaits_nonces => {
            let envelope = &signed.envelope;
            return Some(Footprint {
                sender: signed.sender,
                fees: (
                    Some(envelope.max_fee_per_gas()),
                    envelope.max_priority_fee_per_gas(),
                ),
                max_cost: signed.max_cost(),
                runs_code: has_code(envelope.to()) || envelope.authorization_list().is_some(),
            });
        }
        Write::Unsigned(request) | Write::Permitted { request, .. }
            if request.nonce.is_none() || !awaits_nonces =>
        {
            request
        }
        _ => return None,
    };

    if request.gas.is_none() {
        // Other transfers do not change the gas of a transfer, but code could.
        if turn.sent().iter().any(|earlier| earlier.runs_code) {
            turn.until_earlier_are(&[]).await;
        }
        request.gas = Some(gas_of_transfer(call, request).await?);
    }
    let complete = chain.complete_transaction(
        (**request).clone(),
        chain.pool(),
        &call.rules,
        call.now_ms(),
    );
    let complete = complete.ok()?;
    let max_fee = U256::from(complete.gas_limit()) * U256::from(complete.max_fee_per_gas());
    Some(Footprint {
        sender: chain.sender_of(request),
        fees: (request.fee_cap(), request.max_priority_fee_per_gas),
        max_cost: max_fee.saturating_add(complete.value()),
        runs_code: has_code(recipient_of(request)),
    })
}

/// Returns the recipient, unless the transaction itself gives code to an account.
fn recipient_of(request: &TransactionRequest) -> Option<Address> {
    if request.authorization_list.is_some() {
        return None;
    }
    request.to?.into_to()
}

fn lacks_code(state: &dyn StateRead, address: Address) -> bool {
    let account = state.account(address);
    account.is_ok_and(|account| account.is_none_or(|found| found.code_hash == KECCAK256_EMPTY))
}

/// Returns the gas that the replica would choose. Returns `None` if the recipient has code, or if
/// the estimate fails.
async fn gas_of_transfer(call: &Call, request: &TransactionRequest) -> Option<u64> {
    let recipient = recipient_of(request)?;
    let view = local_view(call);
    let request = TransactionRequest {
        from: Some(view.chain().sender_of(request)),
        ..request.clone()
    };
    let rules = call.rules.clone();
    let call_gas = call_gas(call, None);
    let now_ms = call.now_ms();

    let has_pool = !view.chain().pool().is_empty();
    let work = move || {
        let chain = view.chain();
        // Only code can read what the system calls of the next block write.
        let (header, state) = if has_pool {
            view.next_transaction_base()?
        } else {
            (
                chain.next_header(chain.next_timestamp(now_ms)),
                chain.state().clone(),
            )
        };
        with_context(&view, &header, &state, call_gas, |context| {
            if !lacks_code(context.state, recipient) {
                return Ok(None);
            }
            let block = chain.lowered_fee_for(&request);
            let estimate = |precision| {
                let later = Some(LaterBlocks { chain, now_ms });
                let overrides = (None, block.as_ref());
                estimate_gas(precision, context, &request, overrides, later, false).result
            };
            Ok(default_gas(chain, &rules, now_ms, estimate, |_| false).ok())
        })
    };
    call.run_if(has_pool, work).await.ok()?
}
