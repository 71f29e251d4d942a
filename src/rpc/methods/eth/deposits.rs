//! OP Stack deposits sent by clients: either encoded, or as a request with anvil's fields.

use crate::{
    context::{access::Access, call::Call},
    methods::table::{FromParam, Parameter},
    protocol::{
        error::RpcError,
        params::{Argument, Fields, Input, Params},
    },
};
use alloy::{
    primitives::{B256, TxKind},
    rpc::types::TransactionRequest,
};
use praline_chain::{
    l2::{DEPOSIT_TYPE, Deposit},
    transaction::{SignedTransaction, TransactionError},
};
use std::sync::Arc;

/// The default gas limit of a deposit, capped by the block gas limit.
const GAS: u64 = 1 << 24;

/// A request to send a transaction, which may be a deposit.
pub(super) struct Sent {
    pub(super) request: TransactionRequest,
    fields: DepositFields,
}

struct DepositFields {
    source_hash: Option<B256>,
    mint: Option<u128>,
    is_system: Option<bool>,
}

impl Argument for DepositFields {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Ok(Self {
            source_hash: fields.get(&["sourceHash"])?,
            mint: fields.get(&["mint"])?,
            is_system: fields.get(&["isSystemTx"])?,
        })
    }
}

impl FromParam for Sent {
    const PARAMETER: Parameter = TransactionRequest::PARAMETER;

    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError> {
        Ok(Self {
            request: params.required(index)?,
            fields: params.required(index)?,
        })
    }
}

impl Sent {
    /// Returns the deposit, if the request is one and the chain accepts deposits.
    pub(super) async fn deposit(
        &self,
        call: &Call,
    ) -> Result<Option<Arc<SignedTransaction>>, RpcError> {
        let Self { request, fields } = self;
        if fields.source_hash.is_none() && request.transaction_type != Some(DEPOSIT_TYPE) {
            return Ok(None);
        }
        let chain = call.chain().await?;
        if !chain.spec().forks.family.has_deposits() {
            return Ok(None);
        }
        let (Some(source_hash), Some(from)) = (fields.source_hash, request.from) else {
            return Err(RpcError::invalid_params(
                "a deposit needs `sourceHash` and `from`",
            ));
        };
        let deposit = Deposit {
            source_hash,
            from,
            to: request.to.unwrap_or(TxKind::Create),
            mint: fields.mint.unwrap_or_default(),
            value: request.value.unwrap_or_default(),
            gas_limit: request
                .gas
                .unwrap_or(GAS.min(chain.settings().block_gas_limit)),
            is_system_transaction: fields.is_system.unwrap_or_default(),
            input: request.input.input().cloned().unwrap_or_default(),
        };
        Ok(Some(Arc::new(SignedTransaction::of_deposit(&deposit, 0))))
    }
}

/// Rejects a deposit that the chain does not accept.
pub(super) async fn check(call: &Call) -> Result<(), RpcError> {
    if !call.chain().await?.spec().forks.family.has_deposits() {
        return Err(TransactionError::TypeNotSupported(DEPOSIT_TYPE).into());
    }
    // A deposit mints ether without a signature, so it counts as a cheat.
    if !call.node.settings.cheats {
        return Err(RpcError::unauthorized(
            "a deposit is a cheat, and this node runs with `--no-cheats`",
        ));
    }
    call.check_access_for("a deposit", Access::Cheat)
}
