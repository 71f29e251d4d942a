//! Gives concurrent requests time to close a gap of nonces, and says why a transaction waits.

use super::transactions::new_blocks;
use crate::{context::call::Call, methods::forked::with_facts, protocol::error::RpcError};
use alloy::primitives::B256;
use futures::future::{Either, select};
use praline_chain::{
    Chain,
    command::{SendRule, Write},
};
use std::{pin::pin, sync::Arc, time::Duration};

/// The time in which a nonce gap may close unnoticed. Concurrent requests overtake each other.
const GRACE: Duration = Duration::from_secs(1);

/// Warns if a transaction that was just sent stays in the pool under automine.
pub(super) fn watch(call: &Call, hash: B256) {
    let chain = call.backend.local();
    let is_waiting = chain.settings().automine && chain.pool().get(&hash).is_some();
    if !is_waiting && !follows_gap(&chain, hash) {
        return;
    }

    let context = Arc::downgrade(&call.context);
    after_grace(call, move |chain| {
        let has_gap = follows_gap(chain, hash);
        let Some(context) = context
            .upgrade()
            .filter(|context| !(has_gap && context.keeps_wallets()))
        else {
            return;
        };
        if let Some(obstacle) = chain
            .obstacle_of(&hash)
            .filter(|_| chain.settings().automine)
        {
            tracing::warn!("transaction {hash} waits in the pool: {obstacle}");
        }
        if has_gap {
            context.recommend_keeping_wallets("has sent a nonce that is too high");
        }
    });
}

/// Returns whether a transaction is in the pool, and a nonce before its own has not been sent.
fn follows_gap(chain: &Chain, hash: B256) -> bool {
    chain.pool().get(&hash).is_some_and(|pooled| {
        let free = chain
            .nonce(pooled.sender)
            .map(|nonce| chain.pool().free_nonce(pooled.sender, nonce));
        free.is_ok_and(|free| free < pooled.nonce())
    })
}

/// Looks at the chain after [`GRACE`].
fn after_grace(call: &Call, look: impl FnOnce(&Chain) + Send + 'static) {
    // A member that is killed meanwhile must release its files.
    let backend = Arc::downgrade(&call.backend);
    let pause = call.node.host.sleep(GRACE);
    call.node.host.spawn(Box::pin(async move {
        pause.await;
        if let Some(backend) = backend.upgrade() {
            look(&backend.local());
        }
    }));
}

/// Warns of what stays in the pool after automine was switched on.
pub(crate) fn watch_pool(call: &Call) {
    let chain = call.backend.local();
    let first = chain.pool().iter().next().map(|first| *first.hash());
    if let Some(hash) = first {
        after_grace(call, move |chain| {
            if chain.settings().automine && chain.pool().get(&hash).is_some() {
                let obstacle = chain.obstacle_of(&hash).unwrap_or_else(|| {
                    "it was sent without automine; the next transaction or `evm_mine` mines it"
                        .to_owned()
                });
                tracing::warn!("transaction {hash} waits in the pool: {obstacle}");
            }
        });
    }
}

/// Delays a transaction that the leader would refuse for its nonce, while concurrent requests keep
/// closing the gap. This decides nothing: the transaction is sent afterwards in any case.
pub(super) async fn until_nonce_is_next(call: &Call, write: &Write) -> Result<(), RpcError> {
    if !SendRule::NeverWaits.is_in(&call.rules) {
        return Ok(());
    }
    let chain = call.backend.local();
    let (sender, nonce) = match write {
        _ if !chain.settings().automine => return Ok(()),
        Write::Transaction(signed) => (signed.sender, signed.nonce()),
        Write::Unsigned(request) | Write::Permitted { request, .. }
            if let Some(nonce) = request.nonce =>
        {
            (chain.sender_of(request), nonce)
        }
        _ => return Ok(()),
    };
    let read = |call: Call| async move {
        let chain = call.chain().await?;
        Ok(chain.pool().free_nonce(sender, chain.nonce(sender)?))
    };
    let mut next = with_facts(call, read).await?;
    if nonce <= next {
        return Ok(());
    }
    let mut blocks = new_blocks(call);
    let mut deadline = call.node.host.sleep(GRACE);
    loop {
        let before = std::mem::replace(&mut next, with_facts(call, read).await?);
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
            if matches!(write, Write::Transaction(_)) {
                call.recommend_keeping_wallets("has sent a nonce that is too high");
            }
            return Ok(());
        }
    }
}
