//! Tenderly's cheats whose parameters differ from anvil's. The others are aliases in `anvil` and `erc20`.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        format::Json,
        params::{Argument, Input, Number},
    },
};
use alloy::primitives::{Address, U256};
use praline_chain::command::{Cheat, Extension};

pub(super) const METHODS: &[Method] = methods![
    cheat "tenderly_setBalance" => set_balance;
    cheat "tenderly_addBalance" => add_balance;
    cheat "evm_increaseBlocks" => increase_blocks;
];

/// An address, or a list of them.
pub(super) struct Accounts(pub(super) Vec<Address>);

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
    call.backend
        .write_extension(Extension::AccountCheats(cheats))
        .await?;
    Ok(Json::null())
}

/// Mines blocks, and returns the hash of the newest one.
async fn increase_blocks(call: Call, Number(count): Number<u64>) -> RpcResult {
    call.mine(count, None, None).await?;
    Ok(Json::data(call.chain().await?.head().hash))
}
