//! `personal_*`, `evm_addAccount` and `evm_removeAccount`: ganache's accounts. Accounts and their locks belong to the
//! chain, so changes through one node hold on all.
//!
//! Signing and sending do not belong here. They read from the chain whether an account is unlocked.

use crate::{
    context::call::{Call, RpcResult},
    methods::{
        dev::outcome::flag,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::Json,
        params::{Number, Word},
    },
};
use alloy::primitives::{Address, B256};
use praline_chain::{
    accounts::DevAccount,
    command::Cheat,
    keyring::{FOREVER, passphrase_hash},
};

pub(super) const METHODS: &[Method] = methods![
    cheat secret "personal_newAccount" => new_account;
    admin secret "personal_importRawKey" => import_key;
    cheat "personal_lockAccount" => lock;
    cheat secret "personal_unlockAccount" => unlock;
    cheat secret "evm_addAccount" => add;
    cheat secret "evm_removeAccount" => remove;
];

/// The default time for which an account is unlocked, in seconds (as in ganache and geth).
const UNLOCK_SECONDS: u64 = 300;
/// The number of attempts for a random key. A random number is invalid with a probability of 2^-127.
const KEY_TRIES: usize = 4;

/// Returns the hash of a passphrase. A missing one counts as empty.
fn hash(passphrase: Option<String>) -> B256 {
    passphrase_hash(&passphrase.unwrap_or_default())
}

async fn new_key(call: &Call) -> Result<DevAccount, RpcError> {
    for _ in 0..KEY_TRIES {
        if let Ok(account) = DevAccount::from_key(call.random::<32>().await?.into()) {
            return Ok(account);
        }
    }
    Err(RpcError::internal(
        "the system's random numbers give no valid key",
    ))
}

async fn put(call: &Call, account: DevAccount, passphrase: Option<String>) -> RpcResult {
    let cheat = Cheat::AddAccount {
        address: account.address,
        key: Some(account.key),
        passphrase: hash(passphrase),
    };
    call.cheat(cheat).await?;
    Ok(Json::data(account.address))
}

/// Creates a key with a locked account and returns the address.
async fn new_account(call: Call, passphrase: Option<String>) -> RpcResult {
    put(&call, new_key(&call).await?, passphrase).await
}

/// Imports a key with a locked account and returns the address. An existing account stays unchanged.
async fn import_key(call: Call, Word(key): Word, passphrase: Option<String>) -> RpcResult {
    let account = DevAccount::from_key(key)
        .map_err(|error| RpcError::invalid_argument(0, error.to_string()))?;
    put(&call, account, passphrase).await
}

async fn lock(call: Call, address: Address) -> RpcResult {
    flag(call.cheat(Cheat::LockAccount { address }).await?)
}

/// Unlocks an account for a number of seconds (0: forever).
async fn unlock(
    call: Call,
    address: Address,
    passphrase: Option<String>,
    seconds: Option<Number<u64>>,
) -> RpcResult {
    let until_ms = match seconds.map_or(UNLOCK_SECONDS, |seconds| seconds.0) {
        0 => FOREVER,
        seconds => {
            let now_ms = call.backend.now_ms();
            now_ms.saturating_add(seconds.saturating_mul(1000))
        }
    };
    let cheat = Cheat::UnlockAccount {
        address,
        passphrase: hash(passphrase),
        until_ms,
    };
    flag(call.cheat(cheat).await?)
}

/// Adds an address without a key. Once unlocked, it sends like an impersonated account. Returns `false` for an existing
/// one.
async fn add(call: Call, address: Address, passphrase: Option<String>) -> RpcResult {
    let cheat = Cheat::AddAccount {
        address,
        key: None,
        passphrase: hash(passphrase),
    };
    flag(call.cheat(cheat).await?)
}

/// Removes an account. Returns `false` if there is none.
async fn remove(call: Call, address: Address, passphrase: Option<String>) -> RpcResult {
    let passphrase = hash(passphrase);
    let cheat = Cheat::RemoveAccount {
        address,
        passphrase,
    };
    flag(call.cheat(cheat).await?)
}
