//! Tenderly's cheats. On Tenderly, each state change is a transaction, whose hash is the result. Here a cheat creates
//! neither a transaction nor a block, so the result is the hash of the latest block.

use super::erc20::{self, Amount};
use crate::{
    context::call::{Call, RpcResult},
    methods::{
        eth::blocks,
        table::{Method, methods},
    },
    protocol::{
        format::Json,
        params::{Argument, Input, Number, Slot, Word},
    },
};
use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes, U256},
};
use praline_chain::command::{Cheat, Command, Extension, Outcome, Rule, Write};

pub(super) const METHODS: &[Method] = methods![
    cheat "tenderly_setBalance" => set_balance;
    cheat "tenderly_addBalance" => add_balance;
    cheat "tenderly_setErc20Balance" => set_token_balance;
    cheat "tenderly_addErc20Balance" => add_token_balance;
    cheat "tenderly_setMaxErc20Balance" => set_max_token_balance;
    cheat "tenderly_setCode" => set_code;
    cheat "tenderly_setStorageAt" => set_storage_at;
    // alloy sends the timestamp without a list around it.
    cheat number "tenderly_setNextBlockTimestamp" => set_next_timestamp;
    cheat "evm_increaseBlocks" => increase_blocks;
    read "evm_getLatest" => latest;
];

/// An address, or a list of them.
struct Accounts(Vec<Address>);

impl Argument for Accounts {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('[') {
            return Ok(Self(vec![Address::read(json)?]));
        }
        let accounts = Vec::<Address>::read(json)?;
        json.budget
            .limit(crate::protocol::limits::Limits::funded_accounts)
            .check(accounts.len(), "accounts")?;
        Ok(Self(accounts))
    }
}

async fn set_balance(call: Call, accounts: Accounts, Number(balance): Number<U256>) -> RpcResult {
    change_all(&call, accounts, |address| Cheat::SetBalance {
        address,
        balance,
    })
    .await
}

async fn add_balance(call: Call, accounts: Accounts, Number(amount): Number<U256>) -> RpcResult {
    change_all(&call, accounts, |address| Cheat::AddBalance {
        address,
        amount,
    })
    .await
}

/// Changes the accounts in one entry, so that an error changes none of them.
async fn change_all(
    call: &Call,
    accounts: Accounts,
    cheat: impl Fn(Address) -> Cheat,
) -> RpcResult {
    let cheats = accounts.0.into_iter().map(cheat).collect();
    write(call, Extension::AccountCheats(cheats)).await
}

async fn set_token_balance(
    call: Call,
    token: Address,
    accounts: Accounts,
    Number(balance): Number<U256>,
) -> RpcResult {
    fund(&call, token, accounts, Amount::Exact(balance)).await
}

async fn add_token_balance(
    call: Call,
    token: Address,
    accounts: Accounts,
    Number(amount): Number<U256>,
) -> RpcResult {
    fund(
        &call.with_rule(Rule::AddsToSlots),
        token,
        accounts,
        Amount::Added(amount),
    )
    .await
}

async fn set_max_token_balance(call: Call, token: Address, accounts: Accounts) -> RpcResult {
    fund(&call, token, accounts, Amount::Max).await
}

async fn fund(call: &Call, token: Address, accounts: Accounts, amount: Amount) -> RpcResult {
    let mut cheats = Vec::new();
    for account in accounts.0 {
        cheats.push(erc20::balance_change(call, token, account, amount).await?);
    }
    write(call, Extension::AccountCheats(cheats)).await
}

async fn set_code(call: Call, address: Address, code: Bytes) -> RpcResult {
    write(&call, Write::Cheat(Cheat::SetCode { address, code })).await
}

async fn set_storage_at(call: Call, address: Address, Slot(slot): Slot, value: Word) -> RpcResult {
    let value = value.0.into();
    write(
        &call,
        Write::Cheat(Cheat::SetStorageAt {
            address,
            slot,
            value,
        }),
    )
    .await
}

/// Returns the timestamp as a JSON number.
async fn set_next_timestamp(call: Call, Number(timestamp): Number<u64>) -> RpcResult {
    call.cheat(Cheat::SetNextBlockTimestamp { timestamp })
        .await?;
    Ok(Json::number(timestamp))
}

async fn increase_blocks(call: Call, Number(count): Number<u64>) -> RpcResult {
    let call = call.with_rule(Rule::AnswersWithHead);
    call.mine(count, None, None).await?;
    head_hash(&call).await
}

/// Returns the newest block, with the hashes of its transactions.
async fn latest(call: Call) -> RpcResult {
    blocks::block(call, BlockId::latest(), None).await
}

async fn write(call: &Call, command: impl Into<Command>) -> RpcResult {
    call.clone()
        .with_rule(Rule::AnswersWithHead)
        .write(command)
        .await?;
    head_hash(call).await
}

async fn head_hash(call: &Call) -> RpcResult {
    Ok(Json::data(match call.outcome() {
        Some(Outcome::Transaction(head)) => head,
        // The call had nothing to write.
        _ => call.chain().await?.head().hash,
    }))
}
