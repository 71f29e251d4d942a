//! `wallet_sendCalls` and its status (EIP-5792). Each call of a batch is a transaction of its own.
//!
//! A batch's id is the concatenation of its transaction hashes. So no node stores batches, and every node can report
//! their status, even after a restart or a revert. An id chosen by the app is mapped to the hashes in the replicated
//! key-value store.
//!
//! A replaced or dropped transaction leaves no trace in the chain. So a batch that is not mined immediately gets a
//! marker in that store, which distinguishes it from an unknown batch. The markers use a fixed number of keys.

use crate::{
    context::call::{Call, RpcResult},
    methods::{
        eth::transactions::submit,
        table::{Method, methods},
    },
    protocol::{
        error::{BatchError, RpcError},
        format::{Json, Object, write_data},
        params::{Argument, Fields, Input},
    },
};
use alloy::{
    primitives::{Address, B256, Bytes, TxKind, hex, keccak256},
    rpc::types::TransactionRequest,
};
use praline_chain::{block::BlockRecord, command::Write, view::View};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    send alone "wallet_sendCalls" => send_calls;
    read "wallet_getCallsStatus" => status;
    read "wallet_showCallsStatus" => show_status;
];

/// The maximum number of calls in a batch, because an id may have at most 4,096 bytes.
const CALLS_MAX: usize = 128;
/// The maximum length of an id: 4,096 bytes as hex.
const ID_MAX: usize = 8_194;
/// The placeholder in an id for a rejected call. The calls after it were not sent.
const REFUSED: B256 = B256::ZERO;
/// The number of keys for marks, and of the newest marks that each one keeps.
const MARK_KEYS: u8 = 64;
const MARKS_PER_KEY: usize = 32;

const PENDING: u16 = 100;
const CONFIRMED: u16 = 200;
const NOT_INCLUDED: u16 = 400;
const REVERTED: u16 = 500;
const PARTLY_REVERTED: u16 = 600;

/// The parameter of `wallet_sendCalls`.
struct Batch {
    id: Option<String>,
    from: Option<Address>,
    chain_id: Option<u64>,
    is_atomic: bool,
    calls: Vec<BatchCall>,
    capability: Option<String>,
}

struct BatchCall {
    request: TransactionRequest,
    capability: Option<String>,
}

/// Returns the name of a capability that is not optional.
fn required_capability(fields: &Fields<'_>) -> Result<Option<String>, String> {
    let capabilities = Fields::parse(
        fields
            .budget
            .input(fields.raw(&["capabilities"]).unwrap_or("{}")),
    )?;
    for (name, json) in capabilities.iter() {
        if !Fields::parse(json)?.flag("optional")? {
            return Ok(Some(name.chars().take(80).collect()));
        }
    }
    Ok(None)
}

impl Argument for Batch {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let id: Option<String> = fields.get(&["id"])?;
        if id
            .as_ref()
            .is_some_and(|id| id.is_empty() || id.len() > ID_MAX)
        {
            return Err(format!("id: expected 1 to {ID_MAX} characters"));
        }
        let calls: Vec<BatchCall> = fields.need("calls")?;
        if calls.is_empty() {
            return Err("calls: the list is empty".to_owned());
        }
        Ok(Self {
            id,
            from: fields.get(&["from"])?,
            chain_id: fields.get(&["chainId"])?,
            is_atomic: fields.flag("atomicRequired")?,
            calls,
            capability: required_capability(&fields)?,
        })
    }
}

impl Argument for BatchCall {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let request = TransactionRequest {
            to: Some(fields.get(&["to"])?.map_or(TxKind::Create, TxKind::Call)),
            value: fields.get(&["value"])?,
            input: fields.get::<Bytes>(&["data"])?.into(),
            ..TransactionRequest::default()
        };
        let capability = required_capability(&fields)?;
        Ok(Self {
            request,
            capability,
        })
    }
}

impl Batch {
    fn check(&self, own: u64) -> Result<(), BatchError> {
        let of_calls = self.calls.iter().map(|call| &call.capability);
        if let Some(name) = of_calls.chain([&self.capability]).flatten().next() {
            return Err(BatchError::Capability(name.clone()));
        }
        if let Some(wanted) = self.chain_id.filter(|id| *id != own) {
            return Err(BatchError::Chain { wanted, own });
        }
        if self.calls.len() > CALLS_MAX {
            return Err(BatchError::TooLarge(CALLS_MAX));
        }
        // A single transaction is atomic.
        if self.is_atomic && self.calls.len() > 1 {
            return Err(BatchError::Atomic);
        }
        Ok(())
    }
}

/// Sends the calls in order. If the first one fails, the request fails; a later failure only ends the batch.
async fn send_calls(call: Call, batch: Batch) -> RpcResult {
    let chain = call.chain().await?;
    batch.check(chain.settings().chain_id)?;
    let from = batch.from.or_else(|| chain.accounts().into_iter().next());
    if let Err(rejection) = chain.can_send(from.unwrap_or_default(), call.backend.now_ms()) {
        return Err(RpcError::unauthorized(rejection.to_string()));
    }
    if let Some(id) = batch.id.clone() {
        let key = key_of(&id);
        let find = move |view: &View| Ok(Progress::of(view, &id)?.is_in_chain());
        if call.run_on_view(find).await? {
            return Err(BatchError::DuplicateId.into());
        }
        // Reserve the entry first, so that a full store rejects the batch before any call is sent.
        store(&call, key, &vec![REFUSED; batch.calls.len()]).await?;
    }
    let mut hashes = Vec::new();
    for BatchCall { request, .. } in batch.calls {
        let request = Box::new(TransactionRequest { from, ..request });
        match submit(&call, Write::Unsigned(request)).await {
            Ok(hash) => hashes.push(hash),
            // After an outage the transaction may still be mined, so no status would be reliable.
            Err(error) if hashes.is_empty() || error.is_outage() => return Err(error),
            Err(_) => {
                hashes.push(REFUSED);
                break;
            }
        }
    }
    if let Some(id) = &batch.id {
        store(&call, key_of(id), &hashes).await?;
    }
    // The calls have been sent, so a failure here must not fail the batch.
    if let Err(error) = mark_unless_mined(&call, hashes[0]).await {
        tracing::debug!(error = error.message(), "pending batch not marked");
    }
    let id = batch.id.unwrap_or_else(|| joined(&hashes));
    Ok(Json::object(|o| o.text("id", &id)))
}

fn joined(hashes: &[B256]) -> String {
    hex::encode_prefixed(hashes.iter().flat_map(|hash| hash.0).collect::<Vec<_>>())
}

fn key_of(id: &str) -> String {
    format!("wallet_sendCalls/{}", keccak256(id))
}

async fn store(call: &Call, key: String, hashes: &[B256]) -> Result<(), RpcError> {
    let value = format!("\"{}\"", joined(hashes));
    call.write(Write::KvPut { key, value }).await.map(drop)
}

/// Returns the key for the mark of a batch with this first transaction, and the mark.
fn mark_of(first: B256) -> (String, String) {
    let key = format!("wallet_sendCalls/pooled/{}", first[0] % MARK_KEYS);
    (key, hex::encode(&first[1..9]))
}

/// Returns the marks under a key, the newest first.
fn marks<'a>(view: &'a View, key: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let entry = view.chain().kv_entry(key).into_iter();
    entry.flat_map(|entry| entry.value.trim_matches('"').split(','))
}

/// Marks a batch whose first transaction is in no block. A concurrent batch with the same key may overwrite the mark.
async fn mark_unless_mined(call: &Call, first: B256) -> Result<(), RpcError> {
    let view = call.view().await?;
    if view.transaction(first)?.is_some() {
        return Ok(());
    }
    let (key, mark) = mark_of(first);
    let mut kept = vec![mark.as_str()];
    kept.extend(marks(&view, &key).take(MARKS_PER_KEY - 1));
    let value = serde_json::Value::from(kept.join(",")).to_string();
    call.write(Write::KvPut { key, value }).await.map(drop)
}

async fn status(call: Call, id: String) -> RpcResult {
    call.run_on_view(move |view| status_in(view, &id)).await
}

/// Displays nothing, because the node has no user interface; an unknown id is an error.
async fn show_status(call: Call, id: String) -> RpcResult {
    status(call, id).await.map(|_| Json::null())
}

/// The transactions of a batch in a chain.
#[derive(Default)]
struct Progress {
    calls: usize,
    mined: Vec<(B256, (Arc<BlockRecord>, usize))>,
    is_pending: bool,
    is_marked: bool,
}

impl Progress {
    fn of(view: &View, id: &str) -> Result<Self, RpcError> {
        let stored = view.chain().kv_entry(&key_of(id));
        let text = stored.map_or(id, |entry| entry.value.trim_matches('"'));
        let bytes = hex::decode(text).unwrap_or_default();
        let (hashes, rest) = bytes.as_chunks::<32>();
        if !rest.is_empty() || hashes.len() > CALLS_MAX {
            return Ok(Self::default());
        }
        let (mut mined, mut is_pending) = (Vec::new(), false);
        for hash in hashes.iter().map(B256::from) {
            mined.extend(view.transaction(hash)?.map(|found| (hash, found)));
            is_pending |= view.chain().pool().get(&hash).is_some();
        }
        let mark = hashes.first().map(|first| mark_of(first.into()));
        Ok(Self {
            calls: hashes.len(),
            mined,
            is_pending,
            is_marked: mark.is_some_and(|(key, mark)| marks(view, &key).any(|kept| kept == mark)),
        })
    }

    /// Returns whether a block or the pool has a transaction. If not, the id is free, as after a revert or a reset.
    fn is_in_chain(&self) -> bool {
        self.is_pending || !self.mined.is_empty()
    }
}

fn status_in(view: &View, id: &str) -> Result<Json, RpcError> {
    let progress = Progress::of(view, id)?;
    if !progress.is_in_chain() && !progress.is_marked {
        return Err(BatchError::UnknownId.into());
    }
    let Progress {
        calls,
        mined,
        is_pending,
        ..
    } = progress;
    let successes = (mined.iter()).filter(|(_, (block, at))| block.receipts[*at].receipt.status());
    let status = match successes.count() {
        _ if is_pending => PENDING,
        0 if mined.is_empty() => NOT_INCLUDED,
        0 => REVERTED,
        count if count == calls => CONFIRMED,
        _ => PARTLY_REVERTED,
    };
    Ok(Json::object(|o| {
        o.text("version", "2.0.0");
        o.text("id", id);
        o.quantity("chainId", view.chain().settings().chain_id);
        o.number("status", status);
        o.bool("atomic", calls == 1);
        o.list("receipts", |list| {
            for (hash, (block, index)) in &mined {
                Object::write(list.next(), |o| write_receipt(o, *hash, block, *index));
            }
        });
    }))
}

fn write_receipt(o: &mut Object<'_>, hash: B256, block: &BlockRecord, index: usize) {
    let record = &block.receipts[index];
    o.quantity("status", u64::from(record.receipt.status()));
    o.data("blockHash", block.hash);
    o.quantity("blockNumber", block.header.number);
    o.quantity("gasUsed", record.gas_used);
    o.data("transactionHash", hash);
    o.list("logs", |list| {
        for log in record.receipt.logs() {
            Object::write(list.next(), |o| {
                o.data("address", log.address);
                o.data("data", &log.data.data);
                o.list("topics", |list| {
                    for topic in log.topics() {
                        write_data(list.next(), topic.as_slice());
                    }
                });
            });
        }
    });
}
