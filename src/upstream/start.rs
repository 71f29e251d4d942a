//! Finds the block of a live network with which a fork begins.

use super::rpc::{Endpoint, NO_VALUE, RpcCall, read};
use alloy::{
    consensus::{self, constants::EMPTY_WITHDRAWALS},
    eips::{eip4895::Withdrawals, eip7685::EMPTY_REQUESTS_HASH},
    primitives::{Address, B256, U64},
    rpc::types::Header,
};
use praline_chain::{
    ForkBase, ForkPoint,
    facts::Facts,
    hardfork_at,
    import::ImportedBlock,
    transaction::{Envelope, SignedTransaction},
};
use praline_replica::upstream::{ForkTarget, UpstreamError};
use serde::Deserialize;
use serde_json::{Value, json, value::RawValue};
use std::sync::Arc;

/// The gas limit of blocks where the network has none.
const GAS_LIMIT: u64 = 30_000_000;

/// Finds the block that a target names, without facts.
pub(crate) async fn find(
    endpoint: &Endpoint,
    target: ForkTarget,
) -> Result<ForkBase, UpstreamError> {
    let base = base(endpoint, target).await;
    base.map_err(|error| endpoint.named(error))
}

async fn base(endpoint: &Endpoint, target: ForkTarget) -> Result<ForkBase, UpstreamError> {
    let replay = match target.transaction {
        Some(hash) => Some(Arc::new(replay(endpoint, hash).await?)),
        None => None,
    };
    let parent = replay.as_ref().map(|block| block.header.parent_hash);
    let wanted = parent.map(|hash| hash.to_string()).or(target.block);
    let (chain_id, shown) = block(endpoint, wanted.as_deref(), target.network).await?;
    let header: Header = read(endpoint, &shown)?;
    let (hash, header) = (header.hash, header.inner);
    *endpoint.checked.lock() = hash;
    let own_limit = Some(header.gas_limit).filter(|limit| *limit > 0);
    Ok(ForkBase {
        hash,
        chain_id: target.chain_id.unwrap_or(chain_id),
        hardfork: target
            .hardfork
            .unwrap_or_else(|| hardfork_at(chain_id, &header)),
        gas_limit: target.gas_limit.or(own_limit).unwrap_or(GAS_LIMIT),
        facts: Arc::new(Facts {
            block: hash,
            ..Facts::default()
        }),
        shown: shown.get().to_owned(),
        keeps_delegations: target.keeps_delegations,
        replay,
        header: without_gaps(header),
    })
}

/// Fills gaps between the optional fields. Their order tells which ones an encoded header has, so none before the last
/// one may be missing. Avalanche has fields of Cancun without those of Shanghai.
fn without_gaps(mut header: consensus::Header) -> consensus::Header {
    fn fill<T>(field: &mut Option<T>, empty: T, is_followed: &mut bool) {
        if *is_followed {
            field.get_or_insert(empty);
        }
        *is_followed |= field.is_some();
    }
    let later = &mut header.slot_number.is_some();
    fill(&mut header.block_access_list_hash, B256::ZERO, later);
    fill(&mut header.requests_hash, EMPTY_REQUESTS_HASH, later);
    fill(&mut header.parent_beacon_block_root, B256::ZERO, later);
    fill(&mut header.excess_blob_gas, 0, later);
    fill(&mut header.blob_gas_used, 0, later);
    fill(&mut header.withdrawals_root, EMPTY_WITHDRAWALS, later);
    fill(&mut header.base_fee_per_gas, 0, later);
    header
}

/// Reads the chain id, unless it is given, and a block, with the hashes of its transactions.
async fn block(
    endpoint: &Endpoint,
    wanted: Option<&str>,
    network: Option<u64>,
) -> Result<(u64, Box<RawValue>), UpstreamError> {
    let wanted = wanted.unwrap_or("latest");
    let request = match wanted.strip_prefix('-').map(str::parse::<u64>) {
        Some(Ok(back)) => {
            let request = RpcCall::new("eth_blockNumber", &json!([]));
            let newest: U64 = read(endpoint, &endpoint.call(request).await?)?;
            let Some(number) = newest.to::<u64>().checked_sub(back) else {
                return Err(endpoint.failed(format!(
                    "its newest block is {newest}, so there is none {back} before it"
                )));
            };
            by_number(&format!("{number:#x}"))
        }
        _ if wanted.len() == 66 => RpcCall::new("eth_getBlockByHash", &json!([wanted, false])),
        _ => match wanted.parse::<u64>() {
            Ok(number) => by_number(&format!("{number:#x}")),
            Err(_) => by_number(wanted),
        },
    };
    let mut requests = vec![request];
    if network.is_none() {
        requests.push(RpcCall::new("eth_chainId", &json!([])));
    }
    let answers = endpoint.call_all(&requests).await;
    let lacks =
        format!("it has no block {wanted}; name an earlier one, or leave it out for the newest");
    let mut answers = or_lacks(endpoint, answers, &lacks)?.into_iter();
    let block = answers.next().unwrap_or_default();
    let chain_id = match network {
        Some(chain_id) => chain_id,
        None => read::<U64>(endpoint, &answers.next().unwrap_or_default())?.to(),
    };
    Ok((chain_id, block))
}

/// Says what a server lacks that has answered `null` to each attempt.
fn or_lacks<T>(
    endpoint: &Endpoint,
    answer: Result<T, UpstreamError>,
    lacks: &str,
) -> Result<T, UpstreamError> {
    answer.map_err(|error| match error {
        error if error == endpoint.failed(NO_VALUE) => endpoint.failed(lacks),
        error => endpoint.named(error),
    })
}

fn by_number(number: &str) -> RpcCall {
    RpcCall::new("eth_getBlockByNumber", &json!([number, false]))
}

/// Checks, once for each fork, that a server has the block from which a chain forks.
pub(crate) async fn check(endpoint: &Endpoint, at: ForkPoint) -> Result<(), UpstreamError> {
    #[derive(Deserialize)]
    struct Block {
        hash: B256,
    }
    if *endpoint.checked.lock() == at.hash {
        return Ok(());
    }
    let request = by_number(&format!("{:#x}", at.number));
    let lacks = format!(
        "it does not have block {} ({}), from which this chain forks; fork it with `anvil_reset`",
        at.number, at.hash
    );
    let found = or_lacks(endpoint, endpoint.call(request).await, &lacks)?;
    if read::<Block>(endpoint, &found)?.hash != at.hash {
        return Err(endpoint.failed(lacks));
    }
    *endpoint.checked.lock() = at.hash;
    Ok(())
}

/// Reads the block of a transaction, up to this transaction.
async fn replay(endpoint: &Endpoint, hash: B256) -> Result<ImportedBlock, UpstreamError> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Location {
        block_hash: Option<B256>,
    }
    #[derive(Deserialize)]
    struct Body {
        #[serde(flatten)]
        header: Header,
        transactions: Vec<Value>,
    }
    let request = RpcCall::new("eth_getTransactionByHash", &json!([hash]));
    let lacks = format!("it has no mined transaction {hash}");
    let location = or_lacks(endpoint, endpoint.call(request).await, &lacks)?;
    let Some(block) = read::<Location>(endpoint, &location)?.block_hash else {
        return Err(endpoint.failed(lacks));
    };
    let request = RpcCall::new("eth_getBlockByHash", &json!([block, true]));
    let Body {
        header,
        transactions,
    } = read(endpoint, &endpoint.call(request).await?)?;
    let mut replayed = Vec::new();
    for json in transactions {
        let transaction = signed(endpoint, json)?;
        let is_last = *transaction.hash() == hash;
        replayed.push(Arc::new(transaction));
        if is_last {
            break;
        }
    }
    let header = header.inner;
    Ok(ImportedBlock {
        withdrawals: header.withdrawals_root.map(|_| Withdrawals::default()),
        ommers: Vec::new(),
        transactions: replayed,
        header: without_gaps(header),
    })
}

fn signed(endpoint: &Endpoint, json: Value) -> Result<SignedTransaction, UpstreamError> {
    #[derive(Deserialize)]
    struct Sent {
        from: Address,
        #[serde(flatten)]
        envelope: Envelope,
    }
    let (kind, hash) = (json["type"].to_string(), json["hash"].to_string());
    let Sent { from, envelope } = serde_json::from_value(json).map_err(|error| {
        endpoint.failed(format!(
            "transaction {hash} of type {kind} cannot be replayed here: {error}"
        ))
    })?;
    Ok(SignedTransaction {
        envelope,
        sender: from,
        sidecar: None,
    })
}
