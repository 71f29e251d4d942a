//! `evm_*` and `miner_*`: ganache's cheats, and those that anvil and Hardhat adopted.

use super::{anvil, outcome::unexpected};
use crate::{
    context::call::{Call, RpcResult},
    methods::{
        eth::waiting,
        table::{Method, methods},
    },
    protocol::{
        block_size::json_bytes,
        error::RpcError,
        format::{self, BlockBody, Json, Object},
        params::{Anything, Argument, Fields, Input, Number, Seconds},
        response::make_room,
    },
};
use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes},
};
use praline_chain::command::{Cheat, Outcome, Rule, Write};

pub(super) const METHODS: &[Method] = methods![
    cheat "evm_mine" => mine;
    cheat "evm_mine_detailed" | "anvil_mine_detailed" => mine_detailed;
    cheat "evm_increaseTime" | "anvil_increaseTime" => increase_time;
    cheat "evm_setTime" | "anvil_setTime" => set_time;
    cheat "evm_setNextBlockTimestamp" | "anvil_setNextBlockTimestamp" => set_next_timestamp;
    cheat "evm_setAutomine" | "anvil_setAutomine" => set_automine;
    cheat "evm_setIntervalMining" | "anvil_setIntervalMining" => set_interval_mining;
    cheat "evm_setBlockGasLimit" | "anvil_setBlockGasLimit" => set_block_gas_limit;
    cheat "evm_setAccountBalance" => anvil::set_balance;
    cheat "evm_setAccountCode" => anvil::set_code;
    cheat "evm_setAccountNonce" => anvil::set_nonce;
    cheat "evm_setAccountStorageAt" => anvil::set_storage_at;
    cheat "miner_start" => miner_start;
    cheat "miner_stop" => miner_stop;
    cheat "miner_setGasPrice" => miner_set_gas_price;
    cheat "miner_setEtherbase" => miner_set_etherbase;
    cheat "miner_setExtra" | "miner_setExtraData" => miner_set_extra;
];

/// The parameter of `evm_mine`: nothing, a timestamp, or the options of ganache and anvil.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct MineOptions {
    timestamp: Option<u64>,
    blocks: Option<u64>,
}

impl Argument for MineOptions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('{') {
            let timestamp = Some(Number::read(json)?.0);
            return Ok(Self {
                timestamp,
                blocks: None,
            });
        }
        let fields = Fields::parse(json)?;
        let number = |name: &str| -> Result<Option<u64>, String> {
            let value: Option<Number<u64>> = fields.get(&[name])?;
            Ok(value.map(|value| value.0))
        };
        Ok(Self {
            timestamp: number("timestamp")?,
            blocks: number("blocks")?,
        })
    }
}

/// Mines blocks; the outcome is `None` if no blocks are requested.
async fn mine_blocks(
    call: &Call,
    options: Option<MineOptions>,
) -> Result<Option<Outcome>, RpcError> {
    let options = options.unwrap_or_default();
    let count = options.blocks.unwrap_or(1);
    call.mine(count, None, options.timestamp).await
}

impl Call {
    /// Mines blocks, many of them as a range; the outcome is `None` if no blocks are requested.
    pub(super) async fn mine(
        &self,
        count: u64,
        interval_seconds: Option<u64>,
        timestamp: Option<u64>,
    ) -> Result<Option<Outcome>, RpcError> {
        let write = match count {
            0 => return Ok(None),
            _ if count <= self.real_blocks_max() => Write::Mine {
                count,
                interval_seconds,
                timestamp,
            },
            _ => Write::MineRange {
                count,
                interval_seconds,
                timestamp,
            },
        };
        self.write(write).await.map(Some)
    }
}

/// Returns zero in all cases.
async fn mine(call: Call, options: Option<MineOptions>) -> RpcResult {
    mine_blocks(&call, options).await?;
    Ok(Json::text("0x0"))
}

/// An upper bound on the JSON of a block without its transactions.
const HEADER_BYTES: usize = 4 << 10;

/// Mines, and returns the complete blocks.
async fn mine_detailed(call: Call, options: Option<MineOptions>) -> RpcResult {
    let (first, last) = match mine_blocks(&call, options).await? {
        Some(Outcome::Mined { first, last }) => (first, last),
        Some(outcome) => return Err(unexpected(&outcome)),
        None => return Ok(Json::data_list::<[u8; 0]>([])),
    };
    let limit = call.node.limits().response_bytes;
    call.run_on_view(move |view| {
        let mut out = vec![b'['];
        for number in first..=last {
            let Some(block) = view.block(BlockId::from(number))? else {
                continue;
            };
            make_room(&mut out, HEADER_BYTES + json_bytes(&block), limit)?;
            if out.len() > 1 {
                out.push(b',');
            }
            let body = BlockBody::Transactions;
            Object::write(&mut out, |o| format::block_fields(o, &block, body, false));
        }
        out.push(b']');
        Ok(Json::raw(out))
    })
    .await
}

/// Sends a cheat whose outcome is a number of seconds.
async fn seconds(call: &Call, cheat: Cheat) -> Result<i128, RpcError> {
    match call.cheat(cheat).await? {
        Outcome::Seconds(seconds) => Ok(seconds),
        outcome => Err(unexpected(&outcome)),
    }
}

/// Returns the total offset of the chain's clock.
async fn increase_time(call: Call, more: i128) -> RpcResult {
    let offset = seconds(&call, Cheat::IncreaseTime { seconds: more }).await?;
    Ok(Json::number(offset))
}

/// The value from which a time is in milliseconds, as in ganache. In seconds it would be in the year 5138.
const MILLISECONDS_FROM: u64 = 100_000_000_000;

/// Returns the change of the clock's offset.
async fn set_time(call: Call, Number(time): Number<u64>) -> RpcResult {
    let timestamp = if time >= MILLISECONDS_FROM {
        time / 1000
    } else {
        time
    };
    let now_ms = call.backend.now_ms();
    let change = seconds(&call, Cheat::SetTime { timestamp, now_ms }).await?;
    Ok(Json::number(change))
}

async fn set_next_timestamp(call: Call, Number(timestamp): Number<u64>) -> RpcResult {
    call.done(Cheat::SetNextBlockTimestamp { timestamp }).await
}

async fn set_automine(call: Call, enabled: bool) -> RpcResult {
    call.cheat(Cheat::SetAutomine { enabled }).await?;
    if enabled {
        waiting::watch_pool(&call);
    }
    Ok(call.nothing())
}

/// A mining interval in milliseconds, from anvil's seconds or the lower bound of Hardhat's range.
struct Interval(u64);

impl Argument for Interval {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('[') {
            return Seconds::read(json).map(|Seconds(ms)| Self(ms));
        }
        let range: Vec<Number<u64>> = Vec::read(json)?;
        match range.as_slice() {
            [Number(lower), _] => Ok(Self(*lower)),
            _ => Err(format!("{} numbers; a range has two", range.len())),
        }
    }
}

async fn set_interval_mining(call: Call, Interval(interval_ms): Interval) -> RpcResult {
    call.done(Cheat::SetIntervalMining { interval_ms }).await
}

/// Applies a cheat for which ganache, anvil and Hardhat all return `true`.
async fn accepted(call: &Call, cheat: Cheat) -> RpcResult {
    call.cheat(cheat).await?;
    Ok(Json::bool(true))
}

async fn set_block_gas_limit(call: Call, Number(gas_limit): Number<u64>) -> RpcResult {
    accepted(&call, Cheat::SetBlockGasLimit { gas_limit }).await
}

/// Enables automine (ganache). The number of threads has no effect.
async fn miner_start(call: Call, _threads: Option<Anything>) -> RpcResult {
    set_automine(call, true).await?;
    Ok(Json::bool(true))
}

/// Disables automine and interval mining until `miner_start`.
async fn miner_stop(call: Call) -> RpcResult {
    accepted(
        &call.with_rule(Rule::StopsAllMining),
        Cheat::SetAutomine { enabled: false },
    )
    .await
}

async fn miner_set_gas_price(call: Call, Number(price): Number<u128>) -> RpcResult {
    accepted(&call, Cheat::SetMinGasPrice { price }).await
}

/// Sets the extra data of later blocks.
async fn miner_set_extra(call: Call, data: Bytes) -> RpcResult {
    accepted(&call, Cheat::SetExtraData { data }).await
}

async fn miner_set_etherbase(call: Call, address: Address) -> RpcResult {
    accepted(&call, Cheat::SetCoinbase { address }).await
}

#[cfg(test)]
mod tests;
