//! `anvil_*` and `hardhat_*`: the cheats of anvil and Hardhat.

use super::outcome::{flag, unexpected};
use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        format::Json,
        params::{Number, Slot, Word},
    },
};
use alloy::primitives::{Address, B256, Bytes, U256};
use praline_chain::{
    Chain,
    command::{Cheat, Outcome, Rule},
};
use std::sync::Arc;

pub(super) const METHODS: &[Method] = methods![
    cheat "anvil_mine" | "hardhat_mine" => mine;
    cheat account "anvil_setBalance" | "hardhat_setBalance" => set_balance;
    cheat account "anvil_addBalance" | "hardhat_addBalance" => add_balance;
    cheat account "anvil_setCode" | "hardhat_setCode" => set_code;
    cheat account "anvil_setNonce" | "hardhat_setNonce" => set_nonce;
    cheat account "anvil_setStorageAt" | "hardhat_setStorageAt" => set_storage_at;
    cheat "anvil_impersonateAccount" | "hardhat_impersonateAccount" | "evm_unlockUnknownAccount" => impersonate;
    cheat "anvil_stopImpersonatingAccount" | "hardhat_stopImpersonatingAccount" | "evm_lockUnknownAccount" => stop_impersonating;
    cheat "anvil_autoImpersonateAccount" | "hardhat_autoImpersonateAccount" => auto_impersonate;
    cheat "anvil_setCoinbase" | "hardhat_setCoinbase" => set_coinbase;
    cheat "anvil_setNextBlockBaseFeePerGas" | "hardhat_setNextBlockBaseFeePerGas" => set_next_base_fee;
    cheat "anvil_setPrevRandao" | "anvil_setNextBlockPrevRandao" | "hardhat_setPrevRandao" => set_prev_randao;
    cheat "anvil_setMinGasPrice" | "hardhat_setMinGasPrice" => set_min_gas_price;
    cheat "anvil_setChainId" => set_chain_id;
    cheat "anvil_setBlockTimestampInterval" => set_timestamp_interval;
    cheat "anvil_removeBlockTimestampInterval" => remove_timestamp_interval;
    cheat "anvil_dropTransaction" | "hardhat_dropTransaction" => drop_transaction;
    cheat "anvil_dropAllTransactions" | "hardhat_dropAllTransactions" | "debug_clearTxpool" => drop_all;
    cheat "anvil_removePoolTransactions" => drop_transactions_of;
    cheat unreplicated "anvil_setLoggingEnabled" | "hardhat_setLoggingEnabled" => set_logging;
    cheat "anvil_impersonateSignature" => impersonate_signature;
    read "anvil_getAutomine" | "hardhat_getAutomine" => automine;
    read "anvil_getIntervalMining" => interval_mining;
    read "anvil_getGenesisTime" => genesis_time;
    read "anvil_getLastBlockWallTime" => last_block_wall_time;
];

impl Call {
    /// Applies a cheat, and returns the result that anvil, Hardhat or ganache would, depending on the method name used.
    pub(super) async fn done(&self, cheat: Cheat) -> RpcResult {
        self.cheat(cheat).await?;
        Ok(self.nothing())
    }

    /// Returns whether Hardhat's method was called.
    fn has_hardhats_result(&self) -> bool {
        self.method.starts_with("hardhat_")
    }

    /// Returns the result of a cheat that yields no value: `true` for Hardhat and ganache, `null` for anvil.
    pub(super) fn nothing(&self) -> Json {
        let is_of_ganache = self.method.starts_with("evm_") && self.method.contains("Account");
        if self.has_hardhats_result() || is_of_ganache {
            Json::bool(true)
        } else {
            Json::null()
        }
    }
}

/// Mines a number of blocks with an interval in seconds.
async fn mine(
    mut call: Call,
    count: Option<Number<u64>>,
    interval_seconds: Option<Number<u64>>,
) -> RpcResult {
    let count = count.map_or(1, |count| count.0);
    let interval_seconds = interval_seconds.map(|seconds| seconds.0);
    // viem sends 0 if the user names no interval, and anvil then keeps a fixed step.
    if interval_seconds == Some(0) {
        call = call.with_rule(Rule::ZeroIntervalKeepsStep);
    }
    call.mine(count, interval_seconds, None).await?;
    Ok(call.nothing())
}

pub(super) async fn set_balance(
    call: Call,
    address: Address,
    Number(balance): Number<U256>,
) -> RpcResult {
    call.done(Cheat::SetBalance { address, balance }).await
}

async fn add_balance(call: Call, address: Address, Number(amount): Number<U256>) -> RpcResult {
    call.done(Cheat::AddBalance { address, amount }).await
}

pub(super) async fn set_code(call: Call, address: Address, code: Bytes) -> RpcResult {
    call.done(Cheat::SetCode { address, code }).await
}

pub(super) async fn set_nonce(
    call: Call,
    address: Address,
    Number(nonce): Number<u64>,
) -> RpcResult {
    call.done(Cheat::SetNonce { address, nonce }).await
}

/// Writes a storage slot. anvil, Hardhat and ganache all return `true`.
pub(super) async fn set_storage_at(
    call: Call,
    address: Address,
    Slot(slot): Slot,
    Word(value): Word,
) -> RpcResult {
    let value = value.into();
    let cheat = Cheat::SetStorageAt {
        address,
        slot,
        value,
    };
    call.done(cheat).await?;
    Ok(Json::bool(true))
}

/// anvil lists the account in `eth_accounts`, where ethers' `getSigner` looks for it. Hardhat does not, and its test
/// suites check the length of that list.
async fn impersonate(call: Call, address: Address) -> RpcResult {
    let cheat = if call.method.starts_with("hardhat_") {
        Cheat::Impersonate { address }
    } else {
        Cheat::ImpersonateListed { address }
    };
    call.done(cheat).await
}

async fn stop_impersonating(call: Call, address: Address) -> RpcResult {
    call.done(Cheat::StopImpersonating { address }).await
}

async fn auto_impersonate(call: Call, enabled: bool) -> RpcResult {
    call.done(Cheat::AutoImpersonate { enabled }).await
}

async fn set_coinbase(call: Call, address: Address) -> RpcResult {
    call.done(Cheat::SetCoinbase { address }).await
}

async fn set_next_base_fee(call: Call, Number(base_fee): Number<u64>) -> RpcResult {
    call.done(Cheat::SetNextBlockBaseFee { base_fee }).await
}

async fn set_prev_randao(call: Call, Word(value): Word) -> RpcResult {
    call.done(Cheat::SetNextPrevRandao { value }).await
}

async fn set_min_gas_price(call: Call, Number(price): Number<u128>) -> RpcResult {
    call.done(Cheat::SetMinGasPrice { price }).await
}

async fn set_chain_id(call: Call, Number(chain_id): Number<u64>) -> RpcResult {
    call.done(Cheat::SetChainId { chain_id }).await
}

async fn set_timestamp_interval(call: Call, Number(seconds): Number<u64>) -> RpcResult {
    let seconds = Some(seconds);
    call.done(Cheat::SetBlockTimestampInterval { seconds })
        .await
}

/// Returns whether there was an interval.
async fn remove_timestamp_interval(call: Call) -> RpcResult {
    let cheat = Cheat::SetBlockTimestampInterval { seconds: None };
    flag(call.cheat(cheat).await?)
}

/// Drops a transaction. anvil returns the hash, or `null` for an unknown transaction; Hardhat returns `true` or
/// `false`.
async fn drop_transaction(call: Call, hash: B256) -> RpcResult {
    match call.cheat(Cheat::DropTransaction { hash }).await? {
        Outcome::Removed(removed) if call.has_hardhats_result() => {
            Ok(Json::bool(removed.is_some()))
        }
        Outcome::Removed(removed) => Ok(removed.map_or_else(Json::null, Json::data)),
        outcome => Err(unexpected(&outcome)),
    }
}

async fn drop_all(call: Call) -> RpcResult {
    call.done(Cheat::DropAllTransactions).await
}

async fn drop_transactions_of(call: Call, address: Address) -> RpcResult {
    call.done(Cheat::DropTransactionsOf { address }).await
}

/// Switches this node's output about the chain. Other machines must not hide their requests.
async fn set_logging(call: Call, enabled: bool) -> RpcResult {
    if let Some(narrator) = &call.printer.narrator
        && call.caller.client == crate::context::access::Client::Local
    {
        narrator.set_muted(!enabled);
    }
    Ok(call.nothing())
}

/// Assigns a signature (65 bytes) to an address, for `ecrecover` and authorizations (EIP-7702).
async fn impersonate_signature(call: Call, signature: Bytes, address: Address) -> RpcResult {
    call.done(Cheat::ImpersonateSigner { signature, address })
        .await
}

async fn automine(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::bool(chain.settings().automine))
}

/// Returns the seconds between blocks; `null` without interval mining.
async fn interval_mining(chain: Arc<Chain>) -> RpcResult {
    Ok(match chain.settings().interval_mining_ms {
        0 => Json::null(),
        whole if whole % 1000 == 0 => Json::number(whole / 1000),
        #[allow(clippy::cast_precision_loss)]
        parts => Json::number(parts as f64 / 1000.0),
    })
}

/// Returns the wall-clock time of the latest block in Unix milliseconds, or 0 if this chain did not build it.
async fn last_block_wall_time(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::number(chain.head().built_at_ms))
}

/// Returns Unix seconds as a JSON number.
async fn genesis_time(chain: Arc<Chain>) -> RpcResult {
    Ok(Json::number(chain.spec().genesis.timestamp))
}
