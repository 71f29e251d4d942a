//! `txpool_*`: the transactions in the pool.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{self, Json, Object},
        response::reserve_response,
    },
};
use alloy::{
    consensus::Transaction as _,
    eips::Encodable2718 as _,
    primitives::{Address, hex},
};
use praline_chain::{Chain, transaction::SignedTransaction};
use praline_types::memory::MemoryReservation;
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read "txpool_status" => status;
    read "txpool_content" => content;
    read "txpool_contentFrom" => content_from;
    read "txpool_inspect" => inspect;
];

/// A lower bound on a transaction's size in a response, without its input and lists.
const TRANSACTION_BYTES: usize = 400;
/// A lower bound on the factor by which an access list grows as JSON.
const LIST_GROWTH: usize = 3;

async fn status(chain: Arc<Chain>) -> RpcResult {
    let pending = chain.pool().pending_len();
    Ok(Json::object(|o| {
        o.quantity("pending", pending);
        o.quantity("queued", chain.pool().len() - pending);
    }))
}

/// Writes the transactions as an object keyed by sender, then by nonce.
fn by_sender<'t>(
    o: &mut Object<'_>,
    transactions: impl Iterator<Item = &'t Arc<SignedTransaction>>,
    show: impl Fn(&mut Vec<u8>, &SignedTransaction),
) {
    let mut transactions = transactions.peekable();
    while let Some(first) = transactions.next() {
        let sender = first.sender;
        o.object(&hex::encode_prefixed(sender), |o| {
            show(o.key(&first.nonce().to_string()), first);
            while let Some(next) = transactions.next_if(|next| next.sender == sender) {
                show(o.key(&next.nonce().to_string()), next);
            }
        });
    }
}

fn in_full(out: &mut Vec<u8>, transaction: &SignedTransaction) {
    format::transaction(out, transaction, None, None);
}

async fn content(call: Call) -> RpcResult {
    show(call, |chain| {
        let (pending, queued) = (chain.pending()?, chain.queued()?);
        Ok(Json::object(|o| {
            o.object("pending", |o| by_sender(o, pending, in_full));
            o.object("queued", |o| by_sender(o, queued, in_full));
        }))
    })
    .await
}

/// Returns all transactions of the pool, unless the response would be too large.
pub(super) async fn show(
    call: Call,
    write: impl FnOnce(&Chain) -> RpcResult + Send + 'static,
) -> RpcResult {
    let chain = call.chain().await?;
    let limit = call.node.limits().response_bytes;
    let _memory = reserve_for(chain.pool().iter(), limit)?;
    call.run(move || write(&chain)).await
}

/// Asks for the memory of a response with these transactions, which may have `limit` bytes.
fn reserve_for<'t>(
    transactions: impl Iterator<Item = &'t Arc<SignedTransaction>>,
    limit: usize,
) -> Result<MemoryReservation, RpcError> {
    let bytes = transactions.map(|tx| {
        let input = tx.envelope.input().len();
        let lists = tx.envelope.encode_2718_len().saturating_sub(input);
        TRANSACTION_BYTES + 2 * input + LIST_GROWTH * lists
    });
    reserve_response(bytes.sum(), limit)
}

async fn content_from(call: Call, sender: Address) -> RpcResult {
    let chain = call.chain().await?;
    let _memory = reserve_for(
        chain.pool().of_sender(sender),
        call.node.limits().response_bytes,
    )?;
    call.run(move || content_of(&chain, sender)).await
}

fn content_of(chain: &Chain, sender: Address) -> RpcResult {
    let next = chain.pool().next_nonce(sender, chain.nonce(sender)?);
    let of_sender = |waits: bool| {
        let pool = chain.pool().of_sender(sender);
        pool.filter(move |tx| (tx.nonce() >= next) == waits)
    };
    Ok(Json::object(|o| {
        for (name, waits) in [("pending", false), ("queued", true)] {
            o.object(name, |o| {
                for tx in of_sender(waits) {
                    in_full(o.key(&tx.nonce().to_string()), tx);
                }
            });
        }
    }))
}

/// Writes geth's one-line form.
fn summary(out: &mut Vec<u8>, transaction: &SignedTransaction) {
    let tx = &transaction.envelope;
    let to = tx
        .to()
        .map_or_else(|| "contract creation".to_owned(), hex::encode_prefixed);
    let text = format!(
        "{to}: {} wei + {} gas × {} wei",
        tx.value(),
        tx.gas_limit(),
        tx.max_fee_per_gas()
    );
    format::write_text(out, &text);
}

async fn inspect(call: Call) -> RpcResult {
    let chain = call.chain().await?;
    call.run(move || {
        let (pending, queued) = (chain.pending()?, chain.queued()?);
        Ok(Json::object(|o| {
            o.object("pending", |o| by_sender(o, pending, summary));
            o.object("queued", |o| by_sender(o, queued, summary));
        }))
    })
    .await
}
