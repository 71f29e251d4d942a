//! Deals with transactions that automine does not mine at once: says why they wait, or refuses them as Hardhat does.

use super::transactions::new_blocks;
use crate::{
    context::call::Call,
    methods::forked::with_facts,
    protocol::{error::RpcError, like::Waiting},
};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, B256},
};
use futures::future::{Either, select};
use praline_chain::{Chain, command::Write};
use std::{pin::pin, sync::Arc, time::Duration};

/// The time in which a nonce gap may close unnoticed. Concurrent requests overtake each other.
const GRACE: Duration = Duration::from_secs(1);

/// Warns if a transaction that was just sent stays in the pool under automine.
pub(super) fn watch(call: &Call, hash: B256) {
    let chain = call.backend.local();
    if !chain.settings().automine || chain.pool().get(&hash).is_none() {
        return;
    }
    after_grace(call, move |chain| {
        if let Some(obstacle) = chain.obstacle_of(&hash) {
            tracing::warn!("transaction {hash} waits in the pool: {obstacle}");
        }
    });
}

/// Looks at the chain after [`GRACE`], if it still has automine.
fn after_grace(call: &Call, look: impl FnOnce(&Chain) + Send + 'static) {
    // A member that is killed meanwhile must release its files.
    let backend = Arc::downgrade(&call.backend);
    let pause = call.node.host.sleep(GRACE);
    call.node.host.spawn(Box::pin(async move {
        pause.await;
        let chain = backend.upgrade().map(|backend| backend.local());
        if let Some(chain) = chain.filter(|chain| chain.settings().automine) {
            look(&chain);
        }
    }));
}

/// Mines the pool when automine was switched on, if the imitated node does. Warns of what stays there.
pub(crate) async fn after_automine(call: &Call) -> Result<(), RpcError> {
    let mut chain = call.backend.local();
    let mut before = usize::MAX;
    while call.node.persona().waiting == Waiting::MinedWithAutomine
        && (1..before).contains(&chain.pool().pending_len())
        && let Some(count) = chain.blocks_to_next_transaction(call.backend.now_ms())
    {
        before = chain.pool().pending_len();
        let mine = Write::Mine {
            count,
            interval_seconds: None,
            timestamp: None,
        };
        call.write(mine).await?;
        chain = call.backend.local();
    }
    let first = chain.pool().iter().next().map(|first| *first.hash());
    if let Some(hash) = first {
        after_grace(call, move |chain| {
            if chain.pool().get(&hash).is_some() {
                let obstacle = chain.obstacle_of(&hash).unwrap_or_else(|| {
                    "it was sent without automine; the next transaction or `evm_mine` mines it"
                        .to_owned()
                });
                tracing::warn!("transaction {hash} waits in the pool: {obstacle}");
            }
        });
    }
    Ok(())
}

/// The fields that decide whether the next block can take a transaction.
struct Offer {
    sender: Option<Address>,
    nonce: Option<u64>,
    gas_price: Option<u128>,
    fee_cap: Option<u128>,
}

impl Offer {
    /// Returns `None` for a transaction that the leader refuses for a better reason, or never leaves waiting.
    fn of(write: &Write, chain_id: u64) -> Option<Self> {
        match write {
            Write::Transaction(signed)
                if !signed.is_deposit()
                    && signed.envelope.chain_id().is_none_or(|id| id == chain_id) =>
            {
                Some(Self {
                    sender: Some(signed.sender),
                    nonce: Some(signed.nonce()),
                    gas_price: signed.envelope.gas_price(),
                    fee_cap: Some(signed.fee_cap()),
                })
            }
            Write::Unsigned(request) | Write::Permitted { request, .. } => Some(Self {
                sender: request.from,
                nonce: request.nonce,
                gas_price: request.gas_price,
                fee_cap: request.max_fee_per_gas,
            }),
            _ => None,
        }
    }
}

/// Refuses a transaction that automine would not put into the next block, if the imitated node does.
pub(super) async fn check(call: &Call, write: &Write) -> Result<(), RpcError> {
    if call.node.persona().waiting != Waiting::Refused {
        return Ok(());
    }
    let chain = call.chain().await?;
    let Some(offer) =
        Offer::of(write, chain.settings().chain_id).filter(|_| chain.settings().automine)
    else {
        return Ok(());
    };
    let sender = offer.sender.or_else(|| chain.accounts().first().copied());
    if let Some((sender, nonce)) = sender.zip(offer.nonce) {
        check_nonce(call, sender, nonce).await?;
    }
    let base_fee = call.backend.local().next_base_fee();
    let (name, price) = match offer.gas_price {
        Some(price) => ("gasPrice", Some(price)),
        None => ("maxFeePerGas", offer.fee_cap),
    };
    match price.filter(|price| *price < u128::from(base_fee)) {
        Some(price) => Err(RpcError::server(format!(
            "Transaction {name} ({price}) is too low for the next block, which has a baseFeePerGas of {base_fee}"
        ))),
        None => Ok(()),
    }
}

/// Refuses a nonce behind a gap, unless concurrent requests keep closing the gap.
async fn check_nonce(call: &Call, sender: Address, nonce: u64) -> Result<(), RpcError> {
    let read = |call: Call| async move {
        let chain = call.chain().await?;
        Ok(chain.pool().free_nonce(sender, chain.nonce(sender)?))
    };
    let mut next = with_facts(call, None, read).await?;
    if nonce <= next {
        return Ok(());
    }
    let mut blocks = new_blocks(call);
    let mut deadline = call.node.host.sleep(GRACE);
    loop {
        let before = std::mem::replace(&mut next, with_facts(call, None, read).await?);
        if nonce <= next {
            return Ok(());
        }
        if next > before {
            deadline = call.node.host.sleep(GRACE);
        }
        let changed = pin!(blocks.changed());
        if !matches!(
            select(&mut deadline, changed).await,
            Either::Right((Ok(()), _))
        ) {
            return Err(RpcError::server(format!(
                "Nonce too high. Expected nonce to be {next} but got {nonce}. Note that transactions can't be queued \
                 when automining."
            )));
        }
    }
}
