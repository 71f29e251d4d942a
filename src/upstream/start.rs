//! Finds the upstream block with which a fork begins.

use super::rpc::{Endpoint, NO_VALUE, Need, RpcCall, read};
use alloy::primitives::{B256, U64};
use praline_chain::{ForkBase, ForkPoint, LiveAnswers};
use praline_replica::upstream::{ForkTarget, UpstreamError};
use serde::Deserialize;
use serde_json::{Value, json};

/// Finds the block that a target names, without facts.
pub(crate) async fn find(
    endpoint: &Endpoint,
    target: ForkTarget,
) -> Result<ForkBase, UpstreamError> {
    let base = base(endpoint, target).await;
    base.map_err(|error| endpoint.named(error))
}

async fn base(endpoint: &Endpoint, target: ForkTarget) -> Result<ForkBase, UpstreamError> {
    let choices = target.choices(&endpoint.options.choices);
    let next = match target.transaction {
        Some(hash) => Some(block_of(endpoint, hash).await?),
        None => None,
    };
    let parent = next
        .as_ref()
        .map(|block| block["parentHash"].as_str().unwrap_or_default());
    let wanted = parent.or(target.block.as_deref()).unwrap_or("latest");
    let mut requests = vec![request_of(endpoint, wanted).await?];
    if target.network.is_none() {
        requests.push(RpcCall::new("eth_chainId", &json!([])));
    }
    if choices.hardfork.is_none() {
        requests.push(RpcCall::new("eth_config", &json!([])).needing(Need::Optional));
    }
    let count = requests.len();
    // Only the default cache depends on the answer.
    if matches!(endpoint.options.cache, crate::CacheUse::OfRemotes(_)) {
        requests.extend(crate::rpc::Identity::calls());
    }
    let responses = tokio::select! {
        responses = endpoint.call_all(&requests) => responses,
        Some(error) = beyond_the_head(endpoint, wanted) => return Err(error),
    };
    let lacks =
        format!("it has no block {wanted}; name an earlier one, or leave it out for the newest");
    let mut responses = or_lacks(endpoint, responses, &lacks)?;
    endpoint.learn_identity(&responses.split_off(count));
    let mut responses = responses.into_iter();
    let block = responses.next().unwrap_or_default();
    let chain_id = match target.network {
        Some(chain_id) => chain_id,
        None => read::<U64>(endpoint, &responses.next().unwrap_or_default())?.to(),
    };
    let upstream = LiveAnswers {
        chain_id,
        block: block.get(),
        config: &read(endpoint, &responses.next().unwrap_or_default())?,
        next: next.as_ref().zip(target.transaction),
    };
    let base = ForkBase::of_live(upstream, &choices);
    let base = base.map_err(|error| endpoint.failed(endpoint.redacted(&error.to_string())))?;
    *endpoint.checked.lock() = base.hash;
    Ok(base)
}

/// Returns an error if a block's number is too high to wait for. Only a request that takes long is checked.
async fn beyond_the_head(endpoint: &Endpoint, wanted: &str) -> Option<UpstreamError> {
    /// The blocks by which a server behind a load balancer may lag.
    const LAG_MAX: u64 = 64;
    let number: u64 = wanted.parse::<U64>().ok()?.to();
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    let newest = endpoint
        .call_once(&[RpcCall::new("eth_blockNumber", &json!([]))])
        .await
        .pop()??;
    let newest: u64 = read::<U64>(endpoint, &newest).ok()?.to();
    (number > newest.saturating_add(LAG_MAX)).then(|| {
        endpoint.failed(format!("it has no block {wanted}; its newest block is {newest}, so name an earlier one, or leave it out"))
    })
}

/// Returns the call that reads a block with the hashes of its transactions.
async fn request_of(endpoint: &Endpoint, wanted: &str) -> Result<RpcCall, UpstreamError> {
    Ok(match wanted.strip_prefix('-').map(str::parse::<u64>) {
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
    })
}

/// Replaces the error by `lacks` if the server returned `null` to every attempt.
fn or_lacks<T>(
    endpoint: &Endpoint,
    response: Result<T, UpstreamError>,
    lacks: &str,
) -> Result<T, UpstreamError> {
    response.map_err(|error| match error {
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
        "it does not have block {} ({}), from which this chain forks; if it serves the same network, `praline fork refresh` moves the fork to its newest block and keeps your changes, while `anvil_reset` discards them",
        at.number, at.hash
    );
    let found = or_lacks(endpoint, endpoint.call(request).await, &lacks)?;
    if read::<Block>(endpoint, &found)?.hash != at.hash {
        return Err(endpoint.failed(lacks));
    }
    *endpoint.checked.lock() = at.hash;
    Ok(())
}

/// Reads the block of a transaction, with all its transactions.
async fn block_of(endpoint: &Endpoint, hash: B256) -> Result<Value, UpstreamError> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Location {
        block_hash: Option<B256>,
    }
    let request = RpcCall::new("eth_getTransactionByHash", &json!([hash]));
    let lacks = format!("it has no mined transaction {hash}");
    let location = or_lacks(endpoint, endpoint.call(request).await, &lacks)?;
    let Some(block) = read::<Location>(endpoint, &location)?.block_hash else {
        return Err(endpoint.failed(lacks));
    };
    let request = RpcCall::new("eth_getBlockByHash", &json!([block, true]));
    read(endpoint, &endpoint.call(request).await?)
}
