//! Transactions with conditions (`eth_sendRawTransactionConditional`, the draft ERC-7796) and with a new price
//! (`eth_resend`, geth).

use super::transactions::{Signed, submit};
use crate::{
    context::call::{Call, RpcResult},
    methods::{
        forked::with_facts,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, Fields, Input, Number, Slot, Word},
    },
};
use alloy::{
    consensus::Transaction as _,
    primitives::{Address, B256, U256},
    rpc::types::TransactionRequest,
};
use praline_chain::{Chain, command::Write, state::StateRead as _, transaction::SignedTransaction};

pub(super) const METHODS: &[Method] = methods![
    send_raw alone "eth_sendRawTransactionConditional" => send_conditional;
    send alone "eth_resend" => resend;
];

/// The conditions for accepting a transaction.
#[derive(Debug, Default)]
struct Conditions {
    block_number: (Option<u64>, Option<u64>),
    timestamp: (Option<u64>, Option<u64>),
    accounts: Vec<(Address, ExpectedStorage)>,
}

/// The expected storage of an account.
#[derive(Debug)]
enum ExpectedStorage {
    Root(B256),
    Slots(Vec<(U256, B256)>),
}

impl Argument for ExpectedStorage {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if !json.starts_with('{') {
            return B256::read(json).map(Self::Root);
        }
        let fields = Fields::parse(json)?;
        let slot = |(key, value): (&str, Input<'_>)| {
            let Slot(slot) = Slot::read_key(key, json.budget)?;
            let Word(value) = Word::read(value)?;
            Ok((slot, value))
        };
        Ok(Self::Slots(
            fields.iter().map(slot).collect::<Result<_, String>>()?,
        ))
    }
}

impl Argument for Conditions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let number = |name: &str| -> Result<Option<u64>, String> {
            let value: Option<Number<u64>> = fields.get(&[name])?;
            Ok(value.map(|value| value.0))
        };
        let mut accounts = Vec::new();
        if let Some(known) = fields.input(&["knownAccounts"]) {
            for (address, wanted) in Fields::parse(known)?.iter() {
                accounts.push((
                    Address::read_key(address, json.budget)?,
                    ExpectedStorage::read(wanted)?,
                ));
            }
        }
        Ok(Self {
            block_number: (number("blockNumberMin")?, number("blockNumberMax")?),
            timestamp: (number("timestampMin")?, number("timestampMax")?),
            accounts,
        })
    }
}

impl Conditions {
    fn slots(&self) -> usize {
        let of = |known: &ExpectedStorage| match known {
            ExpectedStorage::Root(_) => 1,
            ExpectedStorage::Slots(slots) => slots.len(),
        };
        self.accounts.iter().map(|(_, known)| of(known)).sum()
    }

    /// Returns the violated condition, if there is one.
    fn violated(&self, chain: &Chain) -> Result<Option<String>, RpcError> {
        let header = &chain.head().header;
        let ranges = [
            ("block number", header.number, self.block_number),
            ("timestamp", header.timestamp, self.timestamp),
        ];
        for (what, is, (min, max)) in ranges {
            if min.is_some_and(|min| is < min) || max.is_some_and(|max| is > max) {
                return Ok(Some(format!(
                    "{what} {is} is outside of the required range"
                )));
            }
        }
        for (address, known) in &self.accounts {
            match known {
                ExpectedStorage::Root(wanted) => {
                    if chain.state().storage_root(*address) != *wanted {
                        return Ok(Some(format!(
                            "the storage root of {address} is another one"
                        )));
                    }
                }
                ExpectedStorage::Slots(slots) => {
                    for (slot, wanted) in slots {
                        if B256::from(chain.state().storage(*address, *slot)?) != *wanted {
                            return Ok(Some(format!("slot {slot} of {address} has another value")));
                        }
                    }
                }
            }
        }
        Ok(None)
    }
}

/// Checks the conditions at this node's head, when the transaction is sent.
async fn send_conditional(
    call: Call,
    Signed(transaction): Signed,
    conditions: Option<Conditions>,
) -> RpcResult {
    let conditions = conditions.unwrap_or_default();
    let limit = call.node.limits.condition_slots(call.group());
    limit.check(conditions.slots(), "slots in knownAccounts")?;
    let check = |call: Call| {
        let conditions = &conditions;
        async move { conditions.violated(&*call.chain().await?) }
    };
    if let Some(reason) = with_facts(&call, None, check).await? {
        return Err(RpcError::transaction_rejected(format!(
            "the conditions of the transaction do not hold: {reason}"
        )));
    }
    let hash = submit(&call, Write::Transaction(transaction)).await?;
    Ok(Json::data(hash))
}

/// Replaces a pooled transaction with another gas price and gas limit.
async fn resend(
    call: Call,
    request: TransactionRequest,
    price: Option<u128>,
    gas: Option<u64>,
) -> RpcResult {
    let Some(nonce) = request.nonce else {
        // This is geth's text.
        return Err(RpcError::invalid_params(
            "missing transaction nonce in transaction spec",
        ));
    };
    let chain = call.chain().await?;
    let first = || chain.accounts().first().copied();
    let sender = request.from.or_else(first).unwrap_or_default();
    let waiting = chain.pool().by_nonce(sender, nonce);
    let Some(waiting) = waiting.filter(|waiting| matches_request(&request, waiting)) else {
        return Err(RpcError::server(format!(
            "transaction of {sender} with nonce {nonce} not found in the pool"
        )));
    };
    let mut again = TransactionRequest::from_transaction(waiting.envelope.clone());
    again.from = Some(sender);
    again.gas = gas.or(again.gas);
    if let Some(price) = price {
        if again.gas_price.is_some() {
            again.gas_price = Some(price);
        } else {
            again.max_fee_per_gas = Some(price);
            again.max_priority_fee_per_gas = Some(price);
        }
    }
    let write = Write::Unsigned(Box::new(again));
    Ok(Json::data(submit(&call, write).await?))
}

/// Returns whether the request describes the pooled transaction.
fn matches_request(request: &TransactionRequest, waiting: &SignedTransaction) -> bool {
    let envelope = &waiting.envelope;
    let to = request.to.and_then(|kind| kind.to().copied());
    (to.is_none() || to == envelope.to())
        && request.value.is_none_or(|value| value == envelope.value())
        && request
            .input
            .input()
            .is_none_or(|input| input == envelope.input())
}
