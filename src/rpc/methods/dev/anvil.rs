//! `anvil_*` and `hardhat_*`: the cheats of anvil and Hardhat.

use super::outcome::{flag, unexpected};
use crate::{
    context::call::{Call, RpcResult},
    methods::{
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::Json,
        like::Results,
        params::{Number, Slot, Word},
    },
};
use alloy::primitives::{Address, B256, Bytes, U256};
use praline_chain::{
    Chain,
    command::{Cheat, Outcome},
    view::View,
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

    /// Applies a cheat that changes an account.
    async fn change(&self, cheat: Cheat) -> RpcResult {
        self.cheat(cheat).await?;
        // ganache's block is empty, so it must not take waiting transactions along.
        if self.node.persona().mines_changes
            && self.is_of_evm()
            && self.backend.local().pool().is_empty()
        {
            self.mine(1, None, None).await?;
        }
        Ok(self.nothing())
    }

    pub(super) fn results(&self) -> Results {
        self.node.persona().results
    }

    /// Returns whether Hardhat's method was called, and its result is wanted.
    fn has_hardhats_result(&self) -> bool {
        self.method.starts_with("hardhat_") && self.results() != Results::Anvil
    }

    /// Returns the result of a cheat that yields no value: `true` for Hardhat and ganache, `null` for anvil.
    pub(super) fn nothing(&self) -> Json {
        let is_true = match self.results() {
            Results::Hardhat if self.is_of_evm() => true,
            Results::Anvil if self.method == "evm_setAccountNonce" => false,
            _ => {
                self.has_hardhats_result() || (self.is_of_evm() && self.method.contains("Account"))
            }
        };
        if is_true {
            Json::bool(true)
        } else {
            Json::null()
        }
    }

    /// Returns the chain, if the imitated node guards its pool against this method.
    async fn guarded(&self) -> Result<Option<Arc<Chain>>, RpcError> {
        if self.node.persona().guards_pool && self.has_hardhats_result() {
            return self.chain().await.map(Some);
        }
        Ok(None)
    }
}

/// Mines a number of blocks with an interval in seconds.
async fn mine(
    call: Call,
    count: Option<Number<u64>>,
    interval_seconds: Option<Number<u64>>,
) -> RpcResult {
    let count = count.map_or(1, |count| count.0);
    let mut interval_seconds = interval_seconds.map(|seconds| seconds.0);
    // viem sends 0 if the user names no interval, and anvil then keeps a fixed step.
    if call.node.persona().interval_leads
        && interval_seconds == Some(0)
        && call
            .chain()
            .await?
            .settings()
            .block_timestamp_interval
            .is_some()
    {
        interval_seconds = None;
    }
    let mut first = None;
    if !call.node.persona().interval_leads && call.has_hardhats_result() {
        let chain = call.chain().await?;
        interval_seconds = (count > 1).then_some(interval_seconds.unwrap_or(1));
        if count > 1 && chain.settings().next_block_timestamp.is_none() {
            first = Some(chain.mining_timestamp(call.backend.now_ms())?);
        }
    }
    call.mine(count, interval_seconds, first).await?;
    Ok(call.nothing())
}

pub(super) async fn set_balance(
    call: Call,
    address: Address,
    Number(balance): Number<U256>,
) -> RpcResult {
    call.change(Cheat::SetBalance { address, balance }).await
}

async fn add_balance(call: Call, address: Address, Number(amount): Number<U256>) -> RpcResult {
    call.done(Cheat::AddBalance { address, amount }).await
}

pub(super) async fn set_code(call: Call, address: Address, code: Bytes) -> RpcResult {
    call.change(Cheat::SetCode { address, code }).await
}

pub(super) async fn set_nonce(
    call: Call,
    address: Address,
    Number(nonce): Number<u64>,
) -> RpcResult {
    if let Some(chain) = call.guarded().await? {
        if !chain.pool().is_empty() {
            let message = "Cannot set account nonce when the transaction pool is not empty";
            return Err(RpcError::internal(message));
        }
        let read = |call: Call| async move { Ok(call.chain().await?.nonce(address)?) };
        let current = with_facts(&call, None, read).await?;
        if nonce < current {
            return Err(RpcError::server(format!(
                "New nonce ({nonce}) must not be smaller than the existing nonce ({current})"
            )));
        }
    }
    call.change(Cheat::SetNonce { address, nonce }).await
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
    call.change(cheat).await?;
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

/// Hardhat returns whether the account was impersonated.
async fn stop_impersonating(call: Call, address: Address) -> RpcResult {
    if call.results() == Results::Hardhat
        && call.has_hardhats_result()
        && !call
            .chain()
            .await?
            .settings()
            .impersonated
            .contains(&address)
    {
        return Ok(Json::bool(false));
    }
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
    let is_mined = move |view: &View| Ok(view.transaction(hash)?.is_some());
    if call.guarded().await?.is_some() && call.run_on_view(is_mined).await? {
        return Err(RpcError::invalid_params(format!(
            "Transaction {hash} cannot be dropped because it's already mined"
        )));
    }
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

/// A no-op, so that helper libraries work. Logging is configured at startup.
async fn set_logging(call: Call, _enabled: bool) -> RpcResult {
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
