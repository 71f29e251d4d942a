//! The OP Stack: its base fee, and the fees and deposits around a run of the EVM.

use super::{L1Prices, L2Receipt, TransactResult, l1_fee::SLOTS};
use crate::{fork::facts::FactKey, spec::Hardfork, transaction::SignedTransaction};
use alloy::{
    consensus::Header,
    eips::eip1559::BaseFeeParams,
    primitives::{Address, U256, address, map::Entry},
};
use alloy_evm::{
    Database, Evm as _,
    eth::{EthEvm, EthEvmContext},
    precompiles::PrecompilesMap,
};
use op_alloy_consensus::{decode_holocene_extra_data, decode_jovian_extra_data};
use revm::{
    Inspector,
    context::{
        JournalTr as _, Transaction as _, TxEnv,
        result::{
            EVMError, ExecutionResult, HaltReason, InvalidTransaction, ResultAndState, ResultGas,
        },
    },
    context_interface::journaled_state::account::JournaledAccountTr as _,
    state::{Account, EvmState},
};
use serde::{Deserialize, Serialize};

pub(super) const L1_BLOCK: Address = address!("4200000000000000000000000000000000000015");
const BASE_FEE_VAULT: Address = address!("4200000000000000000000000000000000000019");
const L1_FEE_VAULT: Address = address!("420000000000000000000000000000000000001a");
const OPERATOR_FEE_VAULT: Address = address!("420000000000000000000000000000000000001b");

/// The times of Fjord, which no header shows: on OP Sepolia and Base Sepolia, and on the main networks.
const FJORD_ON_SEPOLIA: u64 = 1_716_998_400;
const FJORD: u64 = 1_720_627_201;
/// The time of Jovian on the main networks. Later upgrades have brought Osaka, and no header shows them.
const JOVIAN: u64 = 1_764_691_201;

/// The upgrades that have changed fees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[allow(missing_docs)]
pub enum OpUpgrade {
    Bedrock,
    Ecotone,
    Fjord,
    Isthmus,
    Jovian,
}

/// The rules of a network of the OP Stack.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpRules {
    /// The formulas of fees.
    pub upgrade: OpUpgrade,
    /// The denominator of changes of the base fee (EIP-1559).
    pub denominator: u32,
    /// The ratio of gas limit and gas target.
    pub elasticity: u32,
    /// The lowest base fee, wei.
    pub min_base_fee: u64,
}

impl Default for OpRules {
    /// The values of OP Mainnet from Canyon until blocks had their own, with the fees that anvil and Hardhat have.
    fn default() -> Self {
        Self {
            upgrade: OpUpgrade::Isthmus,
            denominator: 250,
            elasticity: 6,
            min_base_fee: 0,
        }
    }
}

impl OpRules {
    /// Returns the rules that an upstream header shows.
    pub(crate) fn of(chain_id: u64, header: &Header) -> Self {
        let jovian = decode_jovian_extra_data(&header.extra_data).ok();
        let holocene = decode_holocene_extra_data(&header.extra_data).ok();
        let fjord = if [11_155_420, 84_532].contains(&chain_id) {
            FJORD_ON_SEPOLIA
        } else {
            FJORD
        };
        let upgrade = if jovian.is_some() {
            OpUpgrade::Jovian
        } else if header.requests_hash.is_some() {
            OpUpgrade::Isthmus
        } else if holocene.is_some() || header.timestamp >= fjord {
            OpUpgrade::Fjord
        } else if header.parent_beacon_block_root.is_some() {
            OpUpgrade::Ecotone
        } else {
            OpUpgrade::Bedrock
        };
        let usual = Self::default();
        let is_canyon = upgrade > OpUpgrade::Bedrock || header.withdrawals_root.is_some();
        let named = jovian.map(|params| (params.0, params.1)).or(holocene);
        let (elasticity, denominator) = named
            .filter(|params| params.0 > 0 && params.1 > 0)
            .unwrap_or((
                usual.elasticity,
                if is_canyon { usual.denominator } else { 50 },
            ));
        Self {
            upgrade,
            denominator,
            elasticity,
            min_base_fee: jovian.map_or(0, |params| params.2),
        }
    }

    /// Returns the hardfork of a block that is known to be older than the newest one.
    pub(crate) fn old_hardfork(self, header: &Header) -> Option<Hardfork> {
        match self.upgrade {
            _ if header.timestamp >= JOVIAN => None,
            OpUpgrade::Jovian => None,
            OpUpgrade::Isthmus => Some(Hardfork::Prague),
            OpUpgrade::Ecotone | OpUpgrade::Fjord => Some(Hardfork::Cancun),
            OpUpgrade::Bedrock => Some(Hardfork::Paris),
        }
    }

    pub(super) fn next_base_fee(self, parent: &Header) -> Option<u64> {
        let params = BaseFeeParams::new(self.denominator.into(), self.elasticity.into());
        let next = parent.next_block_base_fee(params)?;
        Some(next.max(self.min_base_fee))
    }
}

pub(super) fn first_facts() -> Vec<FactKey> {
    let accounts = [L1_BLOCK, BASE_FEE_VAULT, L1_FEE_VAULT, OPERATOR_FEE_VAULT];
    let slots = SLOTS.map(|slot| FactKey::Slot(L1_BLOCK, U256::from(slot)));
    accounts
        .map(FactKey::Account)
        .into_iter()
        .chain(slots)
        .collect()
}

/// Runs a transaction. The sender pays the L1 fee and the operator's fee for all its gas first, and nothing is burnt.
pub(super) fn transact<D: Database, I: Inspector<EthEvmContext<D>>>(
    rules: OpRules,
    evm: &mut EthEvm<D, I, PrecompilesMap>,
    signed: &SignedTransaction,
    run: TxEnv,
) -> TransactResult<D::Error> {
    if let Some(deposit) = signed.deposit() {
        return Ok((run_deposit(evm, run, U256::from(deposit.mint))?, None));
    }
    let (sender, database) = (run.caller, evm.db_mut());
    let prices = L1Prices::read(rules.upgrade, |slot| database.storage(L1_BLOCK, slot))?;
    let fee = prices.fee(&signed.encode_2718());
    let prepaid = fee.total(run.gas_limit);
    let balance = database
        .basic(sender)?
        .map_or(U256::ZERO, |account| account.balance);
    let needed = run.max_balance_spending()?.saturating_add(prepaid);
    if balance < needed {
        return Err(EVMError::Transaction(
            InvalidTransaction::LackOfFundForMaxFee {
                fee: Box::new(needed),
                balance: Box::new(balance),
            },
        ));
    }
    // The journal undoes this if the transaction is invalid.
    let journal = &mut evm.ctx_mut().journaled_state;
    journal
        .load_account_mut(sender)?
        .set_balance(balance - prepaid);
    let mut outcome = evm.transact_raw(run)?;
    let gas = outcome.result.tx_gas_used();
    let base_fee = U256::from(evm.block().basefee) * U256::from(gas);
    for (address, amount) in [
        (sender, prepaid.saturating_sub(fee.total(gas))),
        (BASE_FEE_VAULT, base_fee),
        (L1_FEE_VAULT, fee.fee),
        (OPERATOR_FEE_VAULT, fee.prices.operator_fee(gas)),
    ] {
        if !amount.is_zero() {
            credit(&mut outcome.state, evm.db_mut(), address, amount)?;
        }
    }
    Ok((outcome, Some(L2Receipt::Optimism(fee))))
}

/// Runs a deposit, whose gas was bought on L1. It is never invalid: it fails, uses all its gas, and still mints.
fn run_deposit<D: Database, I: Inspector<EthEvmContext<D>>>(
    evm: &mut EthEvm<D, I, PrecompilesMap>,
    run: TxEnv,
    mint: U256,
) -> Result<ResultAndState, EVMError<D::Error>> {
    let (sender, gas, context) = (run.caller, run.gas_limit, evm.ctx_mut());
    context
        .journaled_state
        .load_account_mut(sender)?
        .incr_balance(mint);
    let checks = (
        context.cfg.disable_base_fee,
        context.cfg.disable_nonce_check,
    );
    (
        context.cfg.disable_base_fee,
        context.cfg.disable_nonce_check,
    ) = (true, true);
    let outcome = evm.transact_raw(run);
    let config = &mut evm.ctx_mut().cfg;
    (config.disable_base_fee, config.disable_nonce_check) = checks;
    let reason = match outcome {
        Err(EVMError::Transaction(InvalidTransaction::LackOfFundForMaxFee { .. })) => {
            HaltReason::OutOfFunds
        }
        Err(EVMError::Transaction(_)) => {
            HaltReason::OutOfGas(revm::context::result::OutOfGasError::Basic)
        }
        outcome => return outcome,
    };
    // Clears the journal, which would otherwise cache the sender's stale account.
    evm.ctx_mut().journaled_state.finalize();
    let mut state = EvmState::default();
    let account = credit(&mut state, evm.db_mut(), sender, mint)?;
    account.info.nonce = account.info.nonce.saturating_add(1);
    let result = ExecutionResult::Halt {
        reason,
        gas: ResultGas::default().with_total_gas_spent(gas),
        logs: Vec::new(),
    };
    Ok(ResultAndState::new(result, state))
}

/// Credits an account in a transaction's state changes.
fn credit<'s, D: Database>(
    state: &'s mut EvmState,
    database: &mut D,
    address: Address,
    amount: U256,
) -> Result<&'s mut Account, D::Error> {
    let account = match state.entry(address) {
        Entry::Occupied(known) => known.into_mut(),
        Entry::Vacant(entry) => entry.insert(database.basic(address)?.unwrap_or_default().into()),
    };
    account.mark_touch();
    account.info.balance = account.info.balance.saturating_add(amount);
    Ok(account)
}
