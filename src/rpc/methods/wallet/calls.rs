//! `wallet_sendCalls` and its status (EIP-5792). Each call of a batch is a transaction of its own.
//!
//! A batch's id is the hashes of its transactions. So no node stores batches, and every node knows their status, also
//! after a restart or a revert. An id that the app chooses leads to the hashes through the log's key-value store.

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

/// The number of calls in a batch, whose id may have 4,096 bytes.
const CALLS_MAX: usize = 128;
/// The length of an id: 4,096 bytes as hex.
const ID_MAX: usize = 8_194;
/// Stands in an id for a call that was refused. The calls behind it were not sent.
const REFUSED: B256 = B256::ZERO;

const PENDING: u16 = 100;
const CONFIRMED: u16 = 200;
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

/// Sends the calls in order. The error of the first one is that of the batch; a later one ends the batch.
async fn send_calls(call: Call, batch: Batch) -> RpcResult {
    let chain = call.chain().await?;
    batch.check(chain.settings().chain_id)?;
    let from = batch.from.or_else(|| chain.accounts().into_iter().next());
    if let Some(id) = batch.id.clone() {
        let key = key_of(&id);
        let find = move |view: &View| Ok(Progress::of(view, &id)?.is_some());
        if call.run_on_view(find).await? {
            return Err(BatchError::DuplicateId.into());
        }
        // A full store must refuse the batch before a call is sent.
        store(&call, key, &vec![REFUSED; batch.calls.len()]).await?;
    }
    let mut hashes = Vec::new();
    for BatchCall { request, .. } in batch.calls {
        let request = Box::new(TransactionRequest { from, ..request });
        match submit(&call, Write::Unsigned(request)).await {
            Ok(hash) => hashes.push(hash),
            // After an outage the transaction may still happen, so no status would be true.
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

async fn status(call: Call, id: String) -> RpcResult {
    call.run_on_view(move |view| status_in(view, &id)).await
}

/// Shows nothing, because the node has no window; an unknown id is an error.
async fn show_status(call: Call, id: String) -> RpcResult {
    status(call, id).await.map(|_| Json::null())
}

/// The transactions of a batch in a chain.
struct Progress {
    calls: usize,
    mined: Vec<(B256, (Arc<BlockRecord>, usize))>,
    is_pending: bool,
}

impl Progress {
    /// Returns `None` if the chain has none of the transactions. So an id is free again after a revert or a reset.
    fn of(view: &View, id: &str) -> Result<Option<Self>, RpcError> {
        let stored = view.chain().kv_entry(&key_of(id));
        let text = stored.map_or(id, |entry| entry.value.trim_matches('"'));
        let bytes = hex::decode(text).unwrap_or_default();
        let (hashes, rest) = bytes.as_chunks::<32>();
        if !rest.is_empty() || hashes.len() > CALLS_MAX {
            return Ok(None);
        }
        let (mut mined, mut is_pending) = (Vec::new(), false);
        for hash in hashes.iter().map(B256::from) {
            mined.extend(view.transaction(hash)?.map(|found| (hash, found)));
            is_pending |= view.chain().pool().get(&hash).is_some();
        }
        Ok((is_pending || !mined.is_empty()).then_some(Self {
            calls: hashes.len(),
            mined,
            is_pending,
        }))
    }
}

fn status_in(view: &View, id: &str) -> Result<Json, RpcError> {
    let Progress {
        calls,
        mined,
        is_pending,
    } = Progress::of(view, id)?.ok_or(BatchError::UnknownId)?;
    let successes = (mined.iter()).filter(|(_, (block, at))| block.receipts[*at].receipt.status());
    let status = match successes.count() {
        _ if is_pending => PENDING,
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
