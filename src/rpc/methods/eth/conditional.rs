//! Transactions with conditions (`eth_sendRawTransactionConditional`, the draft ERC-7796) and with a new price
//! (`eth_resend`, geth).

use super::transactions::{Signed, submit};
use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::{RpcError, SERVER_ERROR},
        format::Json,
        params::{Argument, Fields, Input, Number, Slot, Word},
    },
};
use alloy::{
    primitives::{Address, B256},
    rpc::types::TransactionRequest,
};
use praline_chain::{
    Rejection,
    command::{Conditions, Rule, Write},
};

pub(super) const METHODS: &[Method] = methods![
    send_raw alone "eth_sendRawTransactionConditional" => send_conditional;
    send alone "eth_resend" => resend;
];

impl Argument for Conditions {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let number = |name: &str| -> Result<Option<u64>, String> {
            let value: Option<Number<u64>> = fields.get(&[name])?;
            Ok(value.map(|value| value.0))
        };
        let mut conditions = Self {
            block_number: (number("blockNumberMin")?, number("blockNumberMax")?),
            timestamp: (number("timestampMin")?, number("timestampMax")?),
            ..Self::default()
        };
        let Some(known) = fields.input(&["knownAccounts"]) else {
            return Ok(conditions);
        };
        for (address, expected) in Fields::parse(known)?.iter() {
            let address = Address::read_key(address, json.budget)?;
            if !expected.starts_with('{') {
                conditions.roots.push((address, B256::read(expected)?));
                continue;
            }
            for (key, value) in Fields::parse(expected)?.iter() {
                let (Slot(slot), Word(value)) =
                    (Slot::read_key(key, json.budget)?, Word::read(value)?);
                conditions.slots.push((address, slot, value));
            }
        }
        Ok(conditions)
    }
}

/// Sends a transaction whose conditions the leader checks once, when it accepts the transaction.
async fn send_conditional(
    call: Call,
    Signed(transaction): Signed,
    conditions: Option<Conditions>,
) -> RpcResult {
    let conditions = conditions.unwrap_or_default();
    let limit = call.node.limits().condition_slots(call.group());
    limit.check(
        conditions.roots.len() + conditions.slots.len(),
        "slots in knownAccounts",
    )?;
    let call = call.with_rule(Rule::OnlyIf(Box::new(conditions)));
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
    if request.nonce.is_none() {
        // This is geth's text.
        return Err(RpcError::invalid_params(
            "missing transaction nonce in transaction spec",
        ));
    }
    // The request only describes the pooled transaction, so its gas must not be estimated.
    let write = Write::Unsigned(Box::new(request.gas_limit(0)));
    let sent = submit(&call.with_rule(Rule::Resends { price, gas }), write).await;
    sent.map(Json::data)
        .map_err(|error| match error.rejection() {
            Some(Rejection::InvalidValue(_)) => error.recoded(SERVER_ERROR),
            _ => error,
        })
}
