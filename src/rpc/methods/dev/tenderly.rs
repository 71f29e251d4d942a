//! Tenderly's cheats whose parameters differ from anvil's. The others are aliases in `anvil` and `erc20`.

use crate::{
    context::call::{Answer, Call},
    methods::table::{Method, methods},
    protocol::{
        format::Json,
        params::{Argument, Number},
    },
};
use alloy::primitives::{Address, U256};
use praline_chain::command::Cheat;

pub(super) const METHODS: &[Method] = methods![
    cheat "tenderly_setBalance" => set_balance;
    cheat "tenderly_addBalance" => add_balance;
    cheat "evm_increaseBlocks" => increase_blocks;
];

/// An address, or a list of them.
pub(super) struct Accounts(pub(super) Vec<Address>);

impl Argument for Accounts {
    fn read(json: &str) -> Result<Self, String> {
        if !json.starts_with('[') {
            return Ok(Self(vec![Address::read(json)?]));
        }
        let accounts = Vec::<Address>::read(json)?;
        // Each is a write of its own.
        crate::protocol::params::limit(crate::Limits::funded_accounts)
            .check(accounts.len(), "accounts")?;
        Ok(Self(accounts))
    }
}

async fn set_balance(call: Call, accounts: Accounts, Number(balance): Number<U256>) -> Answer {
    for address in accounts.0 {
        call.cheat(Cheat::SetBalance { address, balance }).await?;
    }
    Ok(Json::null())
}

async fn add_balance(call: Call, accounts: Accounts, Number(amount): Number<U256>) -> Answer {
    for address in accounts.0 {
        call.cheat(Cheat::AddBalance { address, amount }).await?;
    }
    Ok(Json::null())
}

/// Mines blocks, and returns the hash of the newest one.
async fn increase_blocks(call: Call, Number(count): Number<u64>) -> Answer {
    call.mine(count, None, None).await?;
    Ok(Json::data(call.chain().await?.head().hash))
}
