//! Signs transactions, and decides whether the pool takes them.

use super::Leader;
use crate::router::prepare::sender_of;
use alloy::rpc::types::TransactionRequest;
use praline_chain::{
    Chain, Rejection,
    accounts::impersonate,
    command::{Permission, Rule, Write},
    pool::{Pool, validate},
    state::StateRead,
    transaction::SignedTransaction,
};
use std::sync::Arc;

/// Checks a transaction and adds it to `pool`.
pub(super) fn admit(
    leader: &Leader<'_>,
    pool: &mut Pool,
    write: Option<&Write>,
    send_rules: &[Rule],
) -> Result<Arc<SignedTransaction>, Rejection> {
    let chain = leader.chain;
    let now_ms = leader.now_ms();
    let forks = chain.next_rules(chain.next_timestamp(now_ms));
    let signed = |request, permission| -> Result<_, Rejection> {
        let signed = sign(chain, pool, request, permission, send_rules, now_ms)?;
        Ok((Arc::new(signed), permission))
    };
    let (transaction, permission) = match write {
        Some(Write::Transaction(transaction)) => (transaction.clone(), None),
        Some(Write::Unsigned(request)) => signed(request, None)?,
        Some(Write::Permitted {
            request,
            permission,
        }) => signed(request, Some(*permission))?,
        _ => {
            return Err(Rejection::InvalidTransaction(
                "not a transaction".to_owned(),
            ));
        }
    };
    let transaction = chain.for_pool(transaction, pool)?;
    let offer = (transaction.sender, &transaction.envelope as _);
    let outbids =
        !transaction.is_deposit() && chain.check_send_rules(offer, pool, send_rules, now_ms)?;
    let settings = chain.settings();
    let rules = validate::Rules {
        spec: chain.spec(),
        forks,
        chain_id: settings.chain_id,
        block_gas_limit: settings.block_gas_limit,
        min_gas_price: chain.min_pool_price(),
    };
    validate::stateless(&transaction, &rules)?;
    let account = chain.state().account(transaction.sender)?;
    validate::against_nonce(&transaction, account.as_ref())?;
    if chain.spec().dev.pool_balance_checks {
        validate::funds(&transaction, account.as_ref())?;
    }
    let may_have_code = chain.habits().senders_may_have_code
        || permission == Some(Permission::Impersonation)
        || settings.is_impersonated(&transaction.sender)
        || transaction.is_deposit();
    if !may_have_code && validate::sender_has_code(chain.state(), account.as_ref())? {
        return Err(Rejection::SenderNotEoa(transaction.sender));
    }
    if settings.automine {
        chain.mining_timestamp(now_ms)?;
        chain.check_automine_fees(&transaction, now_ms)?;
    }
    let account = account.unwrap_or_default();
    if chain.habits().has_geths_limits && !transaction.is_deposit() {
        pool.check_as_geth(&transaction, &account)?;
    }
    let nonce = account.nonce;
    let waiting = pool.by_nonce(transaction.sender, transaction.nonce());
    validate::against_waiting(&transaction, waiting.map(|waiting| &**waiting))?;
    pool.check_room(&transaction, &leader.node.limits)?;
    if outbids {
        pool.replace(transaction.clone(), nonce)?;
    } else {
        pool.insert(transaction.clone(), nonce)?;
    }
    Ok(transaction)
}

/// Assigns the nonce and signs with the sender's key. An impersonated sender needs no key.
pub(super) fn sign(
    chain: &Chain,
    pool: &Pool,
    request: &TransactionRequest,
    permission: Option<Permission>,
    rules: &[Rule],
    now_ms: u64,
) -> Result<SignedTransaction, Rejection> {
    let sender = sender_of(chain, request, permission, now_ms)?;
    let transaction = chain.complete_transaction(request.clone(), pool, rules, now_ms)?;
    match chain.signing_key(sender, permission, now_ms) {
        Some(account) => account
            .sign_transaction(transaction)
            .map_err(|error| Rejection::InvalidTransaction(error.to_string())),
        None => Ok(impersonate(transaction, sender)),
    }
}
