//! Applies the rules of anvil's pool, which looks at a transaction's fee cap and never at its tip.
//!
//! They are no part of the chain spec, so an existing chain can start with any persona.

use super::fees::suggested_price;
use crate::{
    context::call::Call,
    protocol::{error::RpcError, like::Persona},
};
use alloy::{primitives::Address, rpc::types::TransactionRequest};
use praline_chain::{
    Chain, Rejection,
    command::{Cheat, Outcome, Write},
    spec::PRICE_BUMP_PERCENT,
    transaction::SignedTransaction,
};
use std::sync::Arc;

/// Gives a request without a fee cap the suggested gas price, or more if its tip needs that.
pub(super) fn fill_fee_cap(chain: &Chain, persona: &Persona, request: &mut TransactionRequest) {
    let is_dynamic = chain.head().header.base_fee_per_gas.is_some()
        && request.transaction_type.is_none_or(|tx_type| tx_type >= 2);
    if persona.goes_by_fee_cap && is_dynamic && request.fee_cap().is_none() {
        let (price, tip) = (
            suggested_price(chain, persona),
            request.max_priority_fee_per_gas.unwrap_or_default(),
        );
        request.max_fee_per_gas = Some(if tip > price {
            tip.saturating_add(chain.next_base_fee().into())
        } else {
            price
        });
    }
}

/// Returns the sender, the nonce and the fee cap of a transaction.
fn bid(chain: &Chain, write: &Write) -> Option<(Address, Option<u64>, u128)> {
    match write {
        Write::Transaction(signed) if !signed.is_deposit() => {
            Some((signed.sender, Some(signed.nonce()), signed.fee_cap()))
        }
        Write::Unsigned(request) | Write::Permitted { request, .. } => {
            let sender = request.from.or_else(|| chain.accounts().first().copied())?;
            Some((sender, request.nonce, request.fee_cap()?))
        }
        _ => None,
    }
}

/// Returns the pooled transaction that a write outbids by its fee cap. A `--price-bump` asks for geth's rule instead.
fn outbid(chain: &Chain, write: &Write) -> Option<Arc<SignedTransaction>> {
    let (sender, nonce, fee_cap) = bid(chain, write)?;
    let old = chain.pool().by_nonce(sender, nonce?)?;
    let has_own_bump = ![0, PRICE_BUMP_PERCENT].contains(&chain.pool().price_bump_percent());
    (fee_cap > old.fee_cap() && !old.is_deposit() && !has_own_bump).then(|| Arc::clone(old))
}

/// Sends a transaction by the rules of the persona's pool.
pub(super) async fn send(call: &Call, mut write: Write) -> Result<Outcome, RpcError> {
    let persona = call.node.persona();
    if !persona.goes_by_fee_cap {
        return call.send(write).await;
    }
    let chain = call.chain().await?;
    if let Write::Unsigned(request) | Write::Permitted { request, .. } = &mut write {
        // A price would limit the replica's estimate to the sender's balance.
        if request.gas.is_some() {
            fill_fee_cap(&chain, persona, request);
        }
    }
    let base_fee = chain.next_base_fee();
    // Automine has its own check, which allows for concurrent clients.
    if let Some((address, _, max_fee)) = bid(&chain, &write)
        && max_fee < u128::from(base_fee)
        && !chain.settings().automine
    {
        return Err(Rejection::FeeCapTooLow {
            address,
            max_fee,
            base_fee,
        }
        .into());
    }
    match outbid(&chain, &write).filter(|_| call.held.is_none()) {
        Some(old) => Box::pin(replace(call, old, write)).await,
        None => call.send(write).await,
    }
}

/// Sends a transaction in place of `old`. The leader checks the price last, so only a valid transaction drops `old`.
async fn replace(
    call: &Call,
    old: Arc<SignedTransaction>,
    write: Write,
) -> Result<Outcome, RpcError> {
    match call.send(write.clone()).await {
        Err(error) if error.rejection() == Some(&Rejection::ReplacementUnderpriced) => {}
        decided => return decided,
    }
    let dropped = call
        .write(Write::Cheat(Cheat::DropTransaction { hash: *old.hash() }))
        .await?;
    let sent = call.send(write).await;
    if sent.is_err() && matches!(dropped, Outcome::Removed(Some(_))) {
        // If this is refused, another transaction has taken the nonce.
        let _ = call.send(Write::Transaction(old)).await;
    }
    sent
}
