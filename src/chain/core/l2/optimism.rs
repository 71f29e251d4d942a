//! The OP Stack: its base fee, and the fees and deposits around a run of the EVM.

use super::{Deposit, L1Prices, L2Receipt, OpHardfork, TransactResult, l1_fee::SLOTS};
use crate::{facts::FactKey, transaction::SignedTransaction};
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

pub(crate) const L1_BLOCK: Address = address!("4200000000000000000000000000000000000015");
/// The beneficiary of the blocks of all networks of the OP Stack.
pub(crate) const SEQUENCER_FEE_VAULT: Address =
    address!("4200000000000000000000000000000000000011");
const BASE_FEE_VAULT: Address = address!("4200000000000000000000000000000000000019");
const L1_FEE_VAULT: Address = address!("420000000000000000000000000000000000001a");
const OPERATOR_FEE_VAULT: Address = address!("420000000000000000000000000000000000001b");

const SYSTEM_DEPOSIT: &str = "system deposits fail since Regolith; leave out `isSystemTx`";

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
        // From Isthmus on a header shows the fee formulas. The dates complete one with fewer fields, such as that from
        // anvil's cache.
        let active = match OpHardfork::shown_by(header) {
            shown if shown >= OpHardfork::Isthmus => shown,
            _ => OpHardfork::at(chain_id, header),
        };
        let (usual, is_canyon) = (Self::default(), active >= OpHardfork::Canyon);
        let named = jovian.map(|params| (params.0, params.1)).or(holocene);
        let (elasticity, denominator) = named
            .filter(|params| params.0 > 0 && params.1 > 0)
            .unwrap_or((
                usual.elasticity,
                if is_canyon { usual.denominator } else { 50 },
            ));
        Self {
            upgrade: active.fees(),
            denominator,
            elasticity,
            min_base_fee: jovian.map_or(0, |params| params.2),
        }
    }

    pub(super) fn next_base_fee(self, parent: &Header) -> Option<u64> {
        let params = BaseFeeParams::new(self.denominator.into(), self.elasticity.into());
        let next = parent.next_block_base_fee(params)?;
        Some(next.max(self.min_base_fee))
    }
}

pub(super) fn first_facts() -> Vec<FactKey> {
    let accounts = [
        L1_BLOCK,
        SEQUENCER_FEE_VAULT,
        BASE_FEE_VAULT,
        L1_FEE_VAULT,
        OPERATOR_FEE_VAULT,
    ];
    let slots = SLOTS.map(|slot| FactKey::Slot(L1_BLOCK, U256::from(slot)));
    accounts
        .map(FactKey::Account)
        .into_iter()
        .chain(slots)
        .collect()
}

/// Runs a transaction. The sender pays the L1 fee and the operator's fee for all its gas first, and nothing is burnt.
/// `has_details`: whether the chain has [`super::Details`].
pub(super) fn transact<D: Database, I: Inspector<EthEvmContext<D>>>(
    rules: OpRules,
    has_details: bool,
    evm: &mut EthEvm<D, I, PrecompilesMap>,
    signed: &SignedTransaction,
    run: TxEnv,
) -> TransactResult<D::Error> {
    if let Some(deposit) = signed.deposit() {
        let outcome = if has_details && deposit.is_system_transaction {
            // This is the only reason for a halt that carries a message.
            let reason = HaltReason::PrecompileErrorWithContext(SYSTEM_DEPOSIT.to_owned());
            failed_deposit(evm.db_mut(), &deposit, run.gas_limit, reason)?
        } else {
            run_deposit(evm, run, &deposit)?
        };
        return Ok((outcome, None));
    }
    let (sender, database) = (run.caller, evm.db_mut());
    let mut storage = |slot| database.storage(L1_BLOCK, slot);
    let mut prices = L1Prices::read(rules.upgrade, &mut storage)?;
    if has_details {
        prices.read_da_scalar(storage)?;
    }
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
    let mut outcome = praline_chain_hot::evm::transact(evm, run)?;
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

/// Runs a deposit, whose gas was bought on L1. It is never invalid: it fails instead.
fn run_deposit<D: Database, I: Inspector<EthEvmContext<D>>>(
    evm: &mut EthEvm<D, I, PrecompilesMap>,
    run: TxEnv,
    deposit: &Deposit,
) -> Result<ResultAndState, EVMError<D::Error>> {
    let (sender, mint, context) = (run.caller, U256::from(deposit.mint), evm.ctx_mut());
    let gas = run.gas_limit;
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
    let outcome = praline_chain_hot::evm::transact(evm, run);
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
    Ok(failed_deposit(evm.db_mut(), deposit, gas, reason)?)
}

/// Returns the result of a deposit that cannot run. It uses all its gas, takes a nonce, and still mints.
fn failed_deposit<D: Database>(
    database: &mut D,
    deposit: &Deposit,
    gas: u64,
    reason: HaltReason,
) -> Result<ResultAndState, D::Error> {
    let mut state = EvmState::default();
    let account = credit(&mut state, database, deposit.from, U256::from(deposit.mint))?;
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
