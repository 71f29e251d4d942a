//! Sends and finds transactions, and returns their receipts.

use super::{
    deposits::{self, Sent},
    gas_key::{self, SentWithGasKey},
    pipelined::Pipelined,
    txpool, waiting,
};
use crate::{
    context::{
        call::{Call, RpcResult, is_pending},
        old_states::transaction_of_nonce,
    },
    debugger::{failures, printing},
    methods::table::{FromParam, Method, Parameter, methods},
    protocol::{
        error::RpcError,
        format::{self, Json, List, TransactionPosition},
        params::{Argument, Params},
        response::reserve_response,
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{Address, B256, Bytes},
    rpc::types::TransactionRequest,
};
use futures::{
    channel::oneshot,
    future::{Either, select},
};
use praline_chain::{
    Rejection,
    block::BlockRecord,
    command::{Outcome, Permission, Rule, Write},
    keyring::passphrase_hash,
    l2::DEPOSIT_TYPE,
    spec::{ForkRules, Hardfork},
    transaction::{SignedTransaction, completed_sidecar, pending_kzg_setup},
    view::View,
};
use praline_replica::api::ChainEvent;
use std::{borrow::Cow, pin::pin, sync::Arc, time::Duration};
use tokio::sync::{broadcast::error::RecvError, watch};

pub(super) const METHODS: &[Method] = methods![
    send_raw "eth_sendRawTransaction" => send_raw;
    send "eth_sendTransaction" => send;
    send secret "personal_sendTransaction" => personal_send;
    cheat beside_sends "eth_sendUnsignedTransaction" => send_unsigned;
    send_raw alone "eth_sendRawTransactionSync" => send_raw_sync;
    send alone "eth_sendTransactionSync" => send_sync;
    read mined "eth_getTransactionByHash" => by_hash;
    read mined "eth_getTransactionReceipt" => receipt;
    read body "eth_getTransactionByBlockHashAndIndex" => at::<B256>;
    read body "eth_getTransactionByBlockNumberAndIndex" => at::<BlockNumberOrTag>;
    read accounts "eth_getTransactionBySenderAndNonce" => by_sender_and_nonce;
    read mined "eth_getRawTransactionByHash" => raw_by_hash;
    read body "eth_getRawTransactionByBlockHashAndIndex" => raw_at::<B256>;
    read body "eth_getRawTransactionByBlockNumberAndIndex" => raw_at::<BlockNumberOrTag>;
    read "eth_pendingTransactions" => pending;
];

/// An encoded signed transaction, with its sender.
pub(crate) struct Signed(pub(crate) Arc<SignedTransaction>);

impl FromParam for Signed {
    const PARAMETER: Parameter = Parameter {
        type_name: std::any::type_name::<Self>,
        is_optional: false,
    };

    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError> {
        let bytes: Bytes = params.required(index)?;
        let transaction = match bytes.first() {
            Some(&DEPOSIT_TYPE) => SignedTransaction::decode_deposit(&bytes)?,
            _ => SignedTransaction::decode_network(&bytes)?,
        };
        Ok(Self(Arc::new(transaction)))
    }
}

/// Loads the trusted setup of KZG proofs. It is a cost of the process, so no time limit of a request covers it.
pub(crate) async fn load_kzg_setup(call: &Call) {
    let Some(load) = pending_kzg_setup() else {
        return;
    };
    let (done, loaded) = oneshot::channel::<()>();
    call.node.host.spawn_blocking(Box::new(move || {
        load();
        drop(done);
    }));
    let _ = loaded.await;
}

/// Replaces blob proofs with cell proofs, which Osaka requires (EIP-7594), as geth does. The computation runs on a
/// blocking thread.
async fn with_cell_proofs(
    call: &Call,
    transaction: Arc<SignedTransaction>,
) -> Result<Arc<SignedTransaction>, RpcError> {
    if transaction.sidecar.is_some() {
        load_kzg_setup(call).await;
    }
    let has_cells = next_rules(call).await?.is_active(Hardfork::Osaka);
    match (&transaction.sidecar, has_cells) {
        (Some(sidecar), true) if sidecar.is_eip4844() => {
            let convert = move || {
                let transaction = Arc::unwrap_or_clone(transaction);
                let converted = transaction.with_cell_proofs();
                converted.map(Arc::new).map_err(|error| {
                    RpcError::from(Rejection::InvalidTransaction(error.to_string()))
                })
            };
            call.run(convert).await
        }
        (Some(sidecar), false) if sidecar.is_eip7594() => {
            let reason = "cell proof blob sidecar is not supported before Osaka";
            Err(Rejection::InvalidTransaction(reason.to_owned()).into())
        }
        _ => Ok(transaction),
    }
}

/// Returns the rules of the next block. Uses a linearizable read, because this node may be lagging, possibly from
/// before a fork.
async fn next_rules(call: &Call) -> Result<ForkRules, RpcError> {
    let chain = call.chain().await?;
    let timestamp = chain.next_timestamp(call.backend.now_ms());
    Ok(chain.next_rules(timestamp))
}

/// Adds commitments and proofs to the blobs of an unsigned transaction. viem and web3 leave this to the node.
pub(super) async fn with_blob_proofs(
    call: &Call,
    mut request: TransactionRequest,
) -> Result<TransactionRequest, RpcError> {
    let Some(sidecar) = request.sidecar.take() else {
        return Ok(request);
    };
    let rules = next_rules(call).await?;
    let refuse = |reason: String| RpcError::from(Rejection::InvalidTransaction(reason));
    // Check the count first, because proofs are slow to compute.
    let permitted = rules.blobs.map_or(0, |params| params.max_blobs_per_tx);
    let have = sidecar.blobs().len() as u64;
    if have > permitted {
        return Err(refuse(format!(
            "too many blobs in transaction: have {have}, permitted {permitted}"
        )));
    }
    let has_cells = rules.is_active(Hardfork::Osaka);
    load_kzg_setup(call).await;
    let complete =
        move || completed_sidecar(sidecar, has_cells).map_err(|error| refuse(error.to_string()));
    request.sidecar = Some(call.run(complete).await?);
    Ok(request)
}

/// Returns whether the replica has slow work to do (a gas estimate or blob proofs) before it forwards a write to the
/// leader.
fn has_long_preparation(write: &Write, default_gas: Option<u64>) -> bool {
    match write {
        Write::Unsigned(request) | Write::Permitted { request, .. } => {
            request.gas.or(default_gas).is_none()
        }
        Write::Transaction(transaction) => transaction.sidecar.is_some(),
        _ => false,
    }
}

/// Converts the proofs of a blob transaction, and gives a deposit the rule that it needs.
async fn with_checks_of_its_type(
    call: &Call,
    write: Write,
) -> Result<(Cow<'_, Call>, Write), RpcError> {
    match write {
        Write::Transaction(transaction) if transaction.is_blob() => {
            let converted = with_cell_proofs(call, transaction).await?;
            Ok((Cow::Borrowed(call), Write::Transaction(converted)))
        }
        Write::Transaction(transaction) if transaction.is_deposit() => {
            deposits::check(call).await?;
            // A deposit has no nonce to prevent a replay.
            let ruled = call
                .clone()
                .with_rule(Rule::UnlessMined(*transaction.hash()));
            Ok((Cow::Owned(ruled), Write::Transaction(transaction)))
        }
        write => Ok((Cow::Borrowed(call), write)),
    }
}

/// Sends a transaction and returns its hash. Its permits are released after the write, which waits neither for other
/// transactions nor for a later block.
pub(crate) async fn submit(call: &Call, mut write: Write) -> Result<B256, RpcError> {
    // The checks below would see the chain after the first attempt, and could refuse the transaction or change it.
    if let Some(key) = &call.key
        && let Some(hash) = key.earlier_transaction(call.chain().await?.sessions())
    {
        return Ok(hash);
    }
    let pipelined = Pipelined::prepare(call, &mut write).await;
    let (call, write) = with_checks_of_its_type(call, write).await?;
    let call = &*call;
    waiting::until_nonce_is_next(call, &write).await?;
    if let Some(meter) = call.node.debugger.meter() {
        meter.room().await;
    }
    let default_gas = call.backend.local().spec().dev.default_transaction_gas;
    let _preparation = if has_long_preparation(&write, default_gas) {
        call.caller.quota.preparations.acquire().await.ok()
    } else {
        None
    };
    // On a fork, the write may query the upstream node.
    let asks_network = call.backend.local().fork().is_some();
    let _turn = if asks_network {
        call.upstream_turn().await
    } else {
        None
    };
    let estimated = failures::estimated_call(call, &write);
    let signed = match &write {
        Write::Transaction(transaction) => Some(*transaction.hash()),
        _ => None,
    };
    let sent = match pipelined {
        Some(pipelined) => Box::pin(pipelined.send(call, write)).await,
        None => call.send_or_refuse_for_good(write).await,
    };
    let outcome = match (sent, estimated) {
        (Err(error), _)
            if let Some(hash) = signed
                && error.may_happen().is_none()
                && is_repeated(call, hash).await =>
        {
            Outcome::Transaction(hash)
        }
        (Err(error), Some(asked)) => {
            return Err(failures::report_estimate(call, asked, error).await);
        }
        (outcome, _) => outcome?,
    };
    match outcome {
        Outcome::Transaction(hash) => {
            if signed.is_some() && call.node.peers().is_some() {
                note_acknowledged(call, hash);
            }
            printing::sent(&call.context, hash);
            waiting::watch(call, hash);
            Ok(hash)
        }
        outcome => Err(RpcError::internal(format!(
            "unexpected outcome of a transaction: {outcome:?}"
        ))),
    }
}

fn note_acknowledged(call: &Call, hash: B256) {
    const ACKNOWLEDGED_MAX: usize = 256;
    let mut acknowledged = call.node.acknowledged.lock();
    acknowledged.truncate(ACKNOWLEDGED_MAX - 1);
    acknowledged.push_front(hash);
}

/// Returns whether a refused transaction probably repeats one that a failed member has passed on.
async fn is_repeated(call: &Call, hash: B256) -> bool {
    /// The age up to which a mined transaction counts, by the chain's time.
    const SECONDS_MAX: u64 = 30;

    // A key already makes a retry safe, and a branch has no other members.
    if call.key.is_some() || call.branch.is_some() {
        return false;
    }
    let Some(peers) = call.node.peers() else {
        return false;
    };

    // A client that has got the hash from this member sends its transaction again on purpose.
    if !call.caller.is_forwarded && call.node.acknowledged.lock().contains(&hash) {
        return false;
    }

    // The leader may have refused the transaction before this member has applied it.
    let Ok(view) = Box::pin(call.view()).await else {
        return false;
    };
    let (chain, mined) = (view.chain(), view.transaction(hash).ok().flatten());
    let oldest = chain.head().header.timestamp.saturating_sub(SECONDS_MAX);
    let is_recent = chain.pool().get(&hash).is_some()
        || mined.is_some_and(|(block, _)| block.header.timestamp >= oldest);
    is_recent && Box::pin(peers.is_any_lost()).await
}

async fn submitted(call: &Call, write: Write) -> RpcResult {
    submit(call, write).await.map(Json::data)
}

async fn send_raw(call: Call, Signed(transaction): Signed) -> RpcResult {
    submitted(&call, Write::Transaction(transaction)).await
}

/// Converts a request that this node will sign into a write.
async fn write_of(call: &Call, sent: Sent) -> Result<Write, RpcError> {
    if let Some(deposit) = sent.deposit(call).await? {
        return Ok(Write::Transaction(deposit));
    }
    let request = with_blob_proofs(call, sent.request).await?;
    Ok(Write::Unsigned(Box::new(request)))
}

async fn send(call: Call, request: SentWithGasKey) -> RpcResult {
    let mut hash = submit(&call, write_of(&call, request.sent).await?).await;
    if request.has_gas_limit_key {
        hash = Box::pin(gas_key::explain(&call, hash)).await;
    }
    Ok(Json::data(hash?))
}

/// Sends a transaction of a locked account with its passphrase. The account stays locked.
async fn personal_send(
    call: Call,
    request: TransactionRequest,
    passphrase: Option<String>,
) -> RpcResult {
    let write = Write::Permitted {
        request: Box::new(with_blob_proofs(&call, request).await?),
        permission: Permission::Passphrase(passphrase_hash(&passphrase.unwrap_or_default())),
    };
    submitted(&call, write).await
}

/// Sends a transaction of any account without prior impersonation (anvil).
async fn send_unsigned(call: Call, request: TransactionRequest) -> RpcResult {
    let write = Write::Permitted {
        request: Box::new(with_blob_proofs(&call, request).await?),
        permission: Permission::Impersonation,
    };
    submitted(&call, write).await
}

async fn send_raw_sync(
    call: Call,
    Signed(transaction): Signed,
    timeout_ms: Option<u64>,
) -> RpcResult {
    let hash = submit(&call, Write::Transaction(transaction)).await?;
    sync_receipt(&call, hash, timeout_ms).await
}

async fn send_sync(call: Call, sent: Sent, timeout_ms: Option<u64>) -> RpcResult {
    let hash = submit(&call, write_of(&call, sent).await?).await?;
    sync_receipt(&call, hash, timeout_ms).await
}

/// The default time limit of `…Sync` methods, in milliseconds (geth's default).
const SYNC_TIMEOUT_MS: u64 = 20_000;

/// Waits for the receipt (EIP-7966). With automine it exists at once.
async fn sync_receipt(call: &Call, hash: B256, timeout_ms: Option<u64>) -> RpcResult {
    let timeout_ms = timeout_ms.unwrap_or(SYNC_TIMEOUT_MS);
    let timeout_ms = timeout_ms.min(call.node.limits().sync.as_secs() * 1_000);
    let mut deadline = call.node.host.sleep(Duration::from_millis(timeout_ms));
    let mut blocks = new_blocks(call);
    loop {
        if let Some(receipt) = find_receipt(call, hash).await? {
            return Ok(receipt);
        }
        match select(pin!(blocks.changed()), &mut deadline).await {
            Either::Left((Ok(()), _)) => {}
            Either::Left((Err(_), _)) | Either::Right(_) => {
                return Err(RpcError::receipt_timeout(hash, timeout_ms));
            }
        }
    }
}

/// Returns a receiver that is notified of each new block. A separate task drains the events: a call is not polled while
/// its client does not read, and would retain all events in the shared queue.
pub(super) fn new_blocks(call: &Call) -> watch::Receiver<()> {
    // The block may depend on a later call of the same socket.
    if let Some(attempt) = call
        .caller
        .attempt
        .as_ref()
        .filter(|attempt| attempt.is_of_gateway)
    {
        attempt.note_effect();
        attempt.end_turn();
    }

    let (sender, blocks) = watch::channel(());
    let (mut events, watcher) = (call.events.subscribe(), call.watch());
    call.node.host.spawn(Box::pin(async move {
        let _watcher = watcher;
        while let Either::Left((event, _)) =
            select(pin!(events.recv()), pin!(sender.closed())).await
        {
            match event {
                Ok(ChainEvent::Block(_) | ChainEvent::Replaced) | Err(RecvError::Lagged(_)) => {
                    sender.send_replace(());
                }
                Ok(_) => {}
                Err(RecvError::Closed) => return,
            }
        }
    }));
    blocks
}

/// The maximum number of logs in a receipt that is formatted without a blocking thread.
const SHORT_LOGS: usize = 1024;

async fn find_receipt(call: &Call, hash: B256) -> Result<Option<Json>, RpcError> {
    let view = call.view().await?;
    let Some((block, index)) = view.transaction(hash)? else {
        return Ok(None);
    };
    let pricing = format::Pricing::of(view.chain().spec(), &block)
        .extended(call.node.conventions.extends_receipts);
    let record = block.receipts.get(index);
    let limit = call.node.limits().response_bytes;
    let bytes = record.map_or(0, |record| {
        format::receipts_bytes(std::slice::from_ref(record))
    });
    let _memory = reserve_response(bytes, limit)?;
    let is_long = record.is_some_and(|record| record.receipt.logs().len() > SHORT_LOGS);
    let write = move || Ok(Some(format::receipt(&block, index, pricing)));
    call.run_if(is_long, write).await
}

async fn receipt(call: Call, hash: B256) -> RpcResult {
    Ok(find_receipt(&call, hash).await?.unwrap_or_else(Json::null))
}

/// Writes a transaction of a block. In the pending block, it has no position.
fn mined(block: &BlockRecord, index: usize, pending: bool) -> Json {
    let Some(tx) = block.transactions.get(index) else {
        return Json::null();
    };
    let place = (!pending).then(|| TransactionPosition::of(block, index));
    Json::build(|out| {
        format::transaction(out, tx, place.as_ref(), block.header.base_fee_per_gas);
    })
}

/// Writes a transaction of the pool.
fn waiting(tx: &SignedTransaction) -> Json {
    Json::build(|out| format::transaction(out, tx, None, None))
}

pub(super) async fn by_hash(view: View, hash: B256) -> RpcResult {
    if let Some((block, index)) = view.transaction(hash)? {
        return Ok(mined(&block, index, false));
    }
    let waiting_one = view.chain().pool().get(&hash);
    Ok(waiting_one.map_or_else(Json::null, |tx| waiting(tx)))
}

async fn at<B: Argument + Into<BlockId>>(call: Call, block: B, index: u64) -> RpcResult {
    let (id, index) = (block.into(), usize::try_from(index).unwrap_or(usize::MAX));
    let block = call.block_or_replaced(id).await?;
    Ok(block.map_or_else(Json::null, |block| mined(&block, index, is_pending(id))))
}

/// Finds a sender's transaction with a nonce, in the pool or in a block.
async fn by_sender_and_nonce(call: Call, sender: Address, nonce: u64) -> RpcResult {
    let view = call.view().await?;
    if let Some(tx) = view.chain().pool().by_nonce(sender, nonce) {
        return Ok(waiting(tx));
    }
    call.run(move || {
        let found = transaction_of_nonce(&view, sender, nonce)?;
        Ok(found.map_or_else(Json::null, |(block, index)| mined(&block, index, false)))
    })
    .await
}

/// Encodes a transaction of the chain or of its pool.
pub(crate) fn raw(view: &View, hash: B256) -> Result<Option<Bytes>, RpcError> {
    if let Some((block, index)) = view.transaction(hash)? {
        return Ok(block.transactions.get(index).map(|tx| tx.encode_2718()));
    }
    let waiting = view.chain().pool().get(&hash);
    Ok(waiting.map(|tx| tx.encode_2718()))
}

async fn raw_by_hash(view: View, hash: B256) -> RpcResult {
    Ok(raw(&view, hash)?.map_or_else(Json::null, Json::data))
}

async fn raw_at<B: Argument + Into<BlockId>>(call: Call, block: B, index: u64) -> RpcResult {
    let index = usize::try_from(index).unwrap_or(usize::MAX);
    let block = call.block(block).await?;
    let tx = block
        .as_ref()
        .and_then(|block| block.transactions.get(index));
    Ok(tx.map_or_else(Json::null, |tx| Json::data(tx.encode_2718())))
}

/// Lists all transactions of the pool (Hardhat).
async fn pending(call: Call) -> RpcResult {
    txpool::show(call, |chain| {
        Ok(Json::build(|out| {
            List::write(out, |list| {
                for tx in chain.pool().iter() {
                    format::transaction(list.next(), tx, None, None);
                }
            });
        }))
    })
    .await
}

#[cfg(test)]
mod tests;
