//! Executes imported blocks by rules of Ethereum that revm and alloy-evm lack:
//!
//! - EIP-7610, before Amsterdam: a creation at an address with storage collides. revm checks only nonce and code.
//! - EIP-7002, 7251, 8282: a block is invalid if their contracts have no code. For alloy-evm it has no requests.
//! - EIP-6110: a deposit's log has exactly one layout. alloy-evm accepts every log that decodes.
//! - EIP-1283: the gas cost of SSTORE in Constantinople, on chains with a block between that fork and Petersburg. revm
//!   treats the two forks as one.
//! - A system call has 30,000,000 gas, and from Amsterdam on a reservoir for state. revm adds that to the gas for
//!   execution, on every fork.
//!
//! Blocks that a dev chain builds itself run without these rules, so that a log of release 9bdc5ad gives the same
//! blocks.
//! For the same reason `check_prague` runs once, before a block goes into the log. A stored block does not
//! say whether it was imported, so traces derive EIP-1283 and EIP-7610 from its receipts (`trace/replay.rs`).

use super::{environment::ValidationMode, overlay_database::OverlayDatabase, system_calls};
use crate::{
    l2::{L2Receipt, L2Rules},
    spec::{ChainSpec, ForkRules, Hardfork},
    state::{State, StateRead as _},
    transaction::SignedTransaction,
    work::{self, Work},
};
use alloy::{
    eips::{
        eip6110::MAINNET_DEPOSIT_CONTRACT_ADDRESS,
        eip7002::WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS,
        eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
        eip8282::{BUILDER_DEPOSIT_CONTRACT_ADDRESS, BUILDER_EXIT_CONTRACT_ADDRESS},
    },
    primitives::{Address, B256, Bytes, KECCAK256_EMPTY, Log, U256, b256},
};
use alloy_evm::{
    Database, Evm, EvmEnv,
    eth::{EthEvm, EthEvmBuilder},
    precompiles::PrecompilesMap,
};
use praline_chain_hot::{
    evm::{BlockInspector, CompiledEvm, SharedDatabase, new_evm, transact},
    time_limit::TimeLimitInspector,
};
use revm::{
    ExecuteEvm as _,
    bytecode::opcode::SSTORE,
    context::{
        BlockEnv, CfgEnv, ContextTr, JournalTr, Transaction as _, TxEnv,
        result::{EVMError, HaltReason, ResultAndState},
    },
    context_interface::cfg::gas_params::GasId,
    database_interface::ErasedError,
    handler::{EvmTr, EvmTrError, FrameResult, FrameTr, Handler, SystemCallTx as _},
    interpreter::{
        GasTracker, Host, InitialAndFloorGas, Instruction, InstructionContext,
        InstructionExecResult, InstructionResult, InterpreterTypes,
        instructions::host::sstore_with_gas_accounting, interpreter_action::FrameInit,
    },
    primitives::hardfork::SpecId,
    state::EvmState,
};
use std::{
    cell::{RefCell, RefMut},
    marker::PhantomData,
    sync::Arc,
};

/// The gas of a system call (EIP-4788 and later ones).
const SYSTEM_CALL_GAS: u64 = 30_000_000;
/// The topic of a deposit's log (EIP-6110).
const DEPOSIT_EVENT: B256 =
    b256!("649bbc62d0e31342afea4e5cd82d4049e7e1ee912fc0889aa790803be39038c5");
/// The size of the data of a deposit's log (EIP-6110).
const DEPOSIT_BYTES: usize = 576;
/// The constant words in the data of a deposit's log (EIP-6110): offset and length of each field.
const DEPOSIT_LAYOUT: [(usize, u64); 10] = [
    (0, 160),
    (32, 256),
    (64, 320),
    (96, 384),
    (128, 512),
    (160, 48),
    (256, 32),
    (320, 8),
    (384, 96),
    (512, 8),
];

/// Returns whether an imported block has EIP-1283. A chain without a block for Petersburg never has it.
pub fn has_net_gas(spec: &ChainSpec, rules: &ForkRules) -> bool {
    rules.fork == Hardfork::Constantinople && spec.forks.activation(Hardfork::Petersburg).is_some()
}

/// Sets the gas costs of EIP-1283: those of Istanbul (EIP-2200) with 200 gas for SLOAD and without the check of the
/// stipend.
pub fn with_net_gas<D: Database, I, P>(evm: EthEvm<D, I, P>) -> EthEvm<D, I, P> {
    let mut evm = evm.into_inner();
    let sstore = Instruction::new(sstore_with_net_gas);
    evm.instruction.insert_instruction(SSTORE, sstore, 0);
    evm.ctx.cfg.gas_params.override_gas([
        (GasId::sstore_static(), 200),
        (GasId::sstore_set_without_load_cost(), 19_800),
        (GasId::sstore_reset_without_cold_load_cost(), 4_800),
        (GasId::sstore_set_refund(), 19_800),
        (GasId::sstore_reset_refund(), 4_800),
    ]);
    EthEvm::new(evm, false)
}

fn sstore_with_net_gas<H: Host + ?Sized, W: InterpreterTypes>(
    context: InstructionContext<'_, H, W>,
) -> InstructionExecResult {
    sstore_with_gas_accounting(context, |context, _, load| {
        let params = context.host.gas_params();
        let cost = params.sstore_dynamic_gas(true, &load.data, load.is_cold);
        let refund = params.sstore_refund(true, &load.data);
        if !context.interpreter.gas.record_regular_cost(cost) {
            return Err(InstructionResult::OutOfGas);
        }
        context.interpreter.gas.record_refund(refund);
        Ok(())
    })
}

/// Runs a system call, whose gas above [`SYSTEM_CALL_GAS`] is a reservoir (EIP-8037).
struct SystemHandler<E, Error>(PhantomData<(E, Error)>);

impl<E, Error> Handler for SystemHandler<E, Error>
where
    E: EvmTr<
            Context: ContextTr<Journal: JournalTr<State = EvmState>>,
            Frame: FrameTr<FrameResult = FrameResult, FrameInit = FrameInit>,
        >,
    Error: EvmTrError<E>,
{
    type Evm = E;
    type Error = Error;
    type HaltReason = HaltReason;

    fn tx_gas(&self, evm: &mut E, _: &InitialAndFloorGas) -> GasTracker {
        let limit = evm.ctx_ref().tx().gas_limit();
        GasTracker::new(limit, SYSTEM_CALL_GAS, limit - SYSTEM_CALL_GAS)
    }
}

/// The rules of this module that apply to a block.
#[derive(Clone, Copy, Debug)]
pub(super) struct StrictRules {
    is_strict: bool,
    skips_mocks: bool,
    /// Whether SSTORE has the gas cost of EIP-1283.
    has_net_gas: bool,
    l2: L2Rules,
}

impl StrictRules {
    pub(super) fn new(validation: ValidationMode, spec: &ChainSpec, rules: &ForkRules) -> Self {
        let is_strict = validation.is_import();
        Self {
            is_strict,
            skips_mocks: !is_strict && spec.local.habits_in_force.skips_mocked_system_calls,
            has_net_gas: is_strict && has_net_gas(spec, rules),
            l2: spec.forks.l2(),
        }
    }
}

/// The EVM for the transactions of a block, with the rules of this module where they apply.
#[derive(derive_more::Debug)]
#[debug("BlockEvm")]
pub(super) struct BlockEvm<'a, 'd, 'w> {
    inner: CompiledEvm<'a, 'w>,
    database: &'a RefCell<OverlayDatabase<'d>>,
    /// The block for alloy-evm's executor, which compares the gas of transactions with its limit even if the config
    /// disables that. Contracts see the one of `inner`.
    block: BlockEnv,
    is_strict: bool,
    skips_mocks: bool,
    l2: L2Rules,
    /// The next transaction as it was signed, which alloy-evm's executor does not pass on.
    pub(super) signed: Option<Arc<SignedTransaction>>,
    /// The fields that an L2 adds to the receipt of the last transaction.
    pub(super) l2_receipt: Option<L2Receipt>,
}

impl<'a, 'd, 'w> BlockEvm<'a, 'd, 'w> {
    pub(super) fn new(
        database: &'a RefCell<OverlayDatabase<'d>>,
        environment: EvmEnv,
        time_limit: TimeLimitInspector<'w>,
        rules: StrictRules,
    ) -> Self {
        let inner = new_evm(SharedDatabase::new(database), environment, time_limit);
        let mut inner = rules.l2.prepare(inner);
        if rules.has_net_gas {
            inner = with_net_gas(inner);
        }
        // `set_inspector_enabled` enables it when a transaction needs it.
        inner.disable_inspector();
        let mut block = inner.block().clone();
        if inner.cfg_env().disable_block_gas_limit {
            block.gas_limit = u64::MAX;
        }
        Self {
            inner,
            database,
            block,
            is_strict: rules.is_strict,
            skips_mocks: rules.skips_mocks,
            l2: rules.l2,
            signed: None,
            l2_receipt: None,
        }
    }

    /// Borrows the database between two runs.
    pub(super) fn database(&self) -> RefMut<'a, OverlayDatabase<'d>> {
        self.database.borrow_mut()
    }

    fn run(&mut self, tx: TxEnv) -> Result<ResultAndState, <Self as Evm>::Error> {
        let Some(signed) = &self.signed else {
            return transact(&mut self.inner, tx);
        };
        let (outcome, receipt) = self.l2.transact(&mut self.inner, signed, tx)?;
        self.l2_receipt = receipt;
        Ok(outcome)
    }

    /// Copies the addresses with storage from the last run to the inspector, and returns whether there are new ones.
    fn record_occupied(&mut self) -> bool {
        let met = std::mem::take(&mut self.database().occupied);
        let known = &mut self.inner.inspector_mut().1.occupied;
        let before = known.len();
        known.extend(met);
        known.len() > before
    }
}

impl<'a, 'w> Evm for BlockEvm<'a, '_, 'w> {
    type DB = SharedDatabase<'a>;
    type Tx = TxEnv;
    type Error = EVMError<ErasedError>;
    type HaltReason = HaltReason;
    type Spec = SpecId;
    type BlockEnv = BlockEnv;
    type Precompiles = PrecompilesMap;
    type Inspector = BlockInspector<'w>;

    fn block(&self) -> &BlockEnv {
        &self.block
    }

    fn cfg_env(&self) -> &CfgEnv<SpecId> {
        self.inner.cfg_env()
    }

    fn chain_id(&self) -> u64 {
        self.inner.chain_id()
    }

    /// Runs a transaction, and repeats it if the run found new addresses at which a creation collides.
    fn transact_raw(&mut self, tx: TxEnv) -> Result<ResultAndState, Self::Error> {
        if !self.is_strict {
            return self.run(tx);
        }
        loop {
            let outcome = self.run(tx.clone())?;
            if !self.record_occupied() {
                return Ok(outcome);
            }
            self.inner.enable_inspector();
        }
    }

    fn transact_system_call(
        &mut self,
        caller: Address,
        contract: Address,
        data: Bytes,
    ) -> Result<ResultAndState, Self::Error> {
        let known = system_calls::without_evm(
            &mut self.database(),
            self.inner.block(),
            contract,
            &data,
            self.skips_mocks,
        );
        if let Some(outcome) = known.map_err(ErasedError::new)? {
            return Ok(outcome);
        }
        work::count(Work::SystemCall);
        if !self.is_strict {
            return self.inner.transact_system_call(caller, contract, data);
        }
        // These are revm's steps with another limit. alloy-evm does not expose its EVM, so they run on a second one.
        let environment = EvmEnv::new(self.inner.cfg_env().clone(), self.inner.block().clone());
        let mut evm = EthEvmBuilder::new(self.inner.db_mut(), environment)
            .build()
            .into_inner();
        evm.ctx.tx = TxEnv::new_system_tx_with_caller(caller, contract, data);
        if !evm.ctx.cfg.enable_amsterdam_eip8037 {
            evm.ctx.tx.gas_limit = SYSTEM_CALL_GAS;
        }
        let result = SystemHandler::<_, Self::Error>(PhantomData).run_system_call(&mut evm)?;
        Ok(ResultAndState::new(result, evm.finalize()))
    }

    fn finish(self) -> (Self::DB, EvmEnv<SpecId>) {
        self.inner.finish()
    }

    fn set_inspector_enabled(&mut self, enabled: bool) {
        let may_collide = !self.inner.inspector().1.occupied.is_empty();
        self.inner.set_inspector_enabled(enabled || may_collide);
    }

    fn components(&self) -> (&Self::DB, &Self::Inspector, &PrecompilesMap) {
        self.inner.components()
    }

    fn components_mut(&mut self) -> (&mut Self::DB, &mut Self::Inspector, &mut PrecompilesMap) {
        self.inner.components_mut()
    }
}

/// Checks the rules from Prague on that the execution does not check. `state`: the one after the block.
pub(crate) fn check_prague<'r>(
    rules: &ForkRules,
    state: &State,
    mut logs: impl Iterator<Item = &'r Log>,
) -> Result<(), String> {
    if !rules.is_active(Hardfork::Prague) {
        return Ok(());
    }
    let queues = [
        (Hardfork::Prague, 7002, WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS),
        (
            Hardfork::Prague,
            7251,
            CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
        ),
        (Hardfork::Amsterdam, 8282, BUILDER_DEPOSIT_CONTRACT_ADDRESS),
        (Hardfork::Amsterdam, 8282, BUILDER_EXIT_CONTRACT_ADDRESS),
    ];
    for (_, eip, contract) in queues.into_iter().filter(|queue| rules.is_active(queue.0)) {
        let account = state.account(contract).map_err(|error| error.to_string())?;
        if account.is_none_or(|account| account.code_hash == KECCAK256_EMPTY) {
            return Err(format!(
                "the system contract {contract} of EIP-{eip} has no code"
            ));
        }
    }
    let contract = rules
        .deposit_contract
        .unwrap_or(MAINNET_DEPOSIT_CONTRACT_ADDRESS);
    let is_wrong = |log: &Log| {
        log.address == contract
            && log.data.topics().first() == Some(&DEPOSIT_EVENT)
            && !is_deposit(&log.data.data)
    };
    if logs.any(is_wrong) {
        return Err(format!(
            "a deposit's log of {contract} does not have the layout of EIP-6110"
        ));
    }
    Ok(())
}

/// Returns whether the data of a deposit's log has the layout of EIP-6110.
fn is_deposit(data: &[u8]) -> bool {
    data.len() == DEPOSIT_BYTES
        && DEPOSIT_LAYOUT.iter().all(|(at, wanted)| {
            let word = data.get(*at..*at + 32).map(U256::from_be_slice);
            word == Some(U256::from(*wanted))
        })
}

#[cfg(test)]
mod tests;
