//! `testing_*` of execution-apis: builds blocks without adding them.

use super::trace::recover_all;
use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, List, Object, withdrawals, write_data},
    },
};
use alloy::{
    consensus::BlobTransactionSidecarVariant,
    eips::eip2718::Encodable2718 as _,
    primitives::{B256, Bytes},
};
use praline_chain::{
    Chain, Payload, PayloadAttributes,
    evm::{execute::ExecutionError, time_limit::TimeLimit},
    transaction::SignedTransaction,
    view::View,
};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    read "testing_buildBlockV1" => build_block;
];

/// The size of a block's extra data (Yellow Paper 4.4.3).
const MAX_EXTRA_DATA: usize = 32;

/// Builds a block on the head, with the pool's transactions if none are given. The block is not added.
async fn build_block(
    call: Call,
    parent: B256,
    mut attributes: PayloadAttributes,
    raw: Option<Vec<Bytes>>,
    extra_data: Option<Bytes>,
) -> RpcResult {
    attributes.extra_data = extra_data.unwrap_or_default();
    if attributes.extra_data.len() > MAX_EXTRA_DATA {
        return Err(RpcError::invalid_argument(
            3,
            format!(
                "{} bytes of extra data, at most {MAX_EXTRA_DATA} are allowed",
                attributes.extra_data.len()
            ),
        ));
    }
    let limit = call.node.limits().block_transactions(call.group());
    limit.check(raw.as_ref().map_or(0, Vec::len), "transactions")?;
    let view = call.view().await?;
    let chain = view.chain();
    let head = chain.head();
    if parent != head.hash {
        return Err(RpcError::server("parentHash is not current head"));
    }
    if attributes.timestamp <= head.header.timestamp {
        return Err(RpcError::server(format!(
            "invalid timestamp, parent {} given {}",
            head.header.timestamp, attributes.timestamp
        )));
    }
    call.run(move || build(&view, &attributes, raw)).await
}

fn build(view: &View, attributes: &PayloadAttributes, raw: Option<Vec<Bytes>>) -> RpcResult {
    let decode = |raw: Bytes| SignedTransaction::decode_network(&raw);
    let transactions = raw.map(|raw| recover_all(view, raw, decode)).transpose()?;
    let payload = view
        .chain()
        .build_payload(
            attributes,
            transactions.as_deref(),
            TimeLimit::new(&|| view.cancel_flag().is_cancelled())
                .within(view.cancel_flag().limits()),
        )
        .map_err(|error| {
            let reason = match error {
                ExecutionError::InvalidTransaction { reason, .. }
                | ExecutionError::Block(reason) => reason,
                missing @ ExecutionError::MissingFacts(_) => missing.to_string(),
            };
            RpcError::server(reason)
        })?;
    Ok(payload_json(&payload, |hash| sidecar(view.chain(), hash)))
}

fn sidecar(chain: &Chain, hash: &B256) -> Option<Arc<BlobTransactionSidecarVariant>> {
    chain.pool().get(hash)?.sidecar.clone()
}

/// Writes a payload in the format of `engine_getPayloadV5` (Engine API).
fn payload_json(
    payload: &Payload,
    sidecar_of: impl Fn(&B256) -> Option<Arc<BlobTransactionSidecarVariant>>,
) -> Json {
    let sidecars: Vec<_> = payload
        .block
        .transactions
        .iter()
        .filter_map(|tx| tx.sidecar.clone().or_else(|| sidecar_of(tx.hash())))
        .collect();
    Json::object(|o| {
        o.object("executionPayload", |o| execution_payload(o, payload));
        o.quantity("blockValue", payload.value);
        o.object("blobsBundle", |o| blobs_bundle(o, &sidecars));
        o.list("executionRequests", |list| {
            // A type byte without data is not a request (EIP-7685).
            for request in payload.requests.iter().filter(|request| request.len() > 1) {
                write_data(list.next(), request);
            }
        });
        o.bool("shouldOverrideBuilder", false);
    })
}

fn execution_payload(o: &mut Object<'_>, payload: &Payload) {
    let header = &payload.block.header;
    o.data("parentHash", header.parent_hash);
    o.data("feeRecipient", header.beneficiary);
    o.data("stateRoot", header.state_root);
    o.data("receiptsRoot", header.receipts_root);
    o.data("logsBloom", header.logs_bloom);
    o.data("prevRandao", header.mix_hash);
    o.quantity("blockNumber", header.number);
    o.quantity("gasLimit", header.gas_limit);
    o.quantity("gasUsed", header.gas_used);
    o.quantity("timestamp", header.timestamp);
    o.data("extraData", &header.extra_data);
    o.quantity("baseFeePerGas", header.base_fee_per_gas.unwrap_or_default());
    o.data("blockHash", payload.block.hash);
    o.list("transactions", |list| {
        for tx in &payload.block.transactions {
            write_data(list.next(), &tx.envelope.encoded_2718());
        }
    });
    withdrawals(o, &payload.block);
    o.quantity_if("blobGasUsed", header.blob_gas_used);
    o.quantity_if("excessBlobGas", header.excess_blob_gas);
    if let Some(list) = &payload.block.access_list {
        o.data("blockAccessList", list);
    }
    o.quantity_if("slotNumber", header.slot_number);
}

fn blobs_bundle(o: &mut Object<'_>, sidecars: &[Arc<BlobTransactionSidecarVariant>]) {
    fn all<'a>(out: &mut Vec<u8>, parts: impl Iterator<Item = &'a [u8]>) {
        List::write(out, |list| {
            for part in parts {
                write_data(list.next(), part);
            }
        });
    }
    let commitments = sidecars.iter().flat_map(|sidecar| sidecar.commitments());
    all(o.key("commitments"), commitments.map(|c| &c[..]));
    let proofs = sidecars.iter().flat_map(|sidecar| match &**sidecar {
        BlobTransactionSidecarVariant::Eip4844(sidecar) => &sidecar.proofs,
        BlobTransactionSidecarVariant::Eip7594(sidecar) => &sidecar.cell_proofs,
    });
    all(o.key("proofs"), proofs.map(|proof| &proof[..]));
    let blobs = sidecars.iter().flat_map(|sidecar| sidecar.blobs());
    all(o.key("blobs"), blobs.map(|blob| &blob[..]));
}
