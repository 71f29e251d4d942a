//! Reads the parameters of `eth_simulateV1`: blocks with overrides and calls, and the form of the response.

use super::{Argument, Fields, Input, Word, transaction::check_slots};
use alloy::eips::eip4895::{Withdrawal, Withdrawals};
use praline_chain::evm::simulate::{BlockStateCalls, HeaderOverrides, SimulateRequest};

/// The first parameter of `eth_simulateV1`.
#[derive(Clone, Debug)]
pub(crate) struct Simulation {
    /// The blocks to simulate.
    pub(crate) request: SimulateRequest,
    /// Whether the response has complete transactions in place of hashes.
    pub(crate) full_transactions: bool,
}

impl Argument for Simulation {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let blocks: Vec<BlockStateCalls> = fields.get(&["blockStateCalls"])?.unwrap_or_default();
        check_slots(blocks.iter().map(|block| &block.state), json.budget)?;
        Ok(Self {
            request: SimulateRequest {
                blocks,
                trace_transfers: fields.flag("traceTransfers")?,
                validation: fields.flag("validation")?,
            },
            full_transactions: fields.flag("returnFullTransactions")?,
        })
    }
}

impl Argument for BlockStateCalls {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Ok(Self {
            block: fields.get(&["blockOverrides"])?.unwrap_or_default(),
            state: fields.get(&["stateOverrides"])?.unwrap_or_default(),
            calls: fields.get(&["calls"])?.unwrap_or_default(),
        })
    }
}

impl Argument for HeaderOverrides {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let word = |names: &[&str]| -> Result<_, String> {
            Ok(fields.get::<Word>(names)?.map(|word| word.0))
        };
        Ok(Self {
            number: fields.get(&["number"])?,
            time: fields.get(&["time", "timestamp"])?,
            gas_limit: fields.get(&["gasLimit"])?,
            fee_recipient: fields.get(&["feeRecipient", "coinbase"])?,
            prev_randao: word(&["prevRandao", "random"])?,
            base_fee: fields.get(&["baseFeePerGas", "baseFee"])?,
            blob_base_fee: fields.get(&["blobBaseFee"])?,
            difficulty: fields.get(&["difficulty"])?,
            beacon_root: word(&["beaconRoot", "parentBeaconBlockRoot"])?,
            withdrawals: fields
                .get::<Vec<Withdrawal>>(&["withdrawals"])?
                .map(Withdrawals::new),
        })
    }
}

impl Argument for Withdrawal {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Ok(Self {
            index: fields.get(&["index"])?.unwrap_or_default(),
            validator_index: fields.get(&["validatorIndex"])?.unwrap_or_default(),
            address: fields.get(&["address"])?.unwrap_or_default(),
            amount: fields.get(&["amount"])?.unwrap_or_default(),
        })
    }
}
