//! Runs one request's call: holds its environment, its state with overrides, and its transaction.

use super::{
    super::{
        cancel::cancellable,
        database::{AnyInspector, StateDatabase},
        low_gas::{self, LOW_GAS},
    },
    CallContext, CallError,
    halt::{LastStep, halt_message, needs_last_step},
    inner_failures::InnerFailures,
    overrides::{self, MovedPrecompiles},
    reason::revert_reason,
    request::{self, Limits},
};
use alloy::{
    eips::eip4844::DATA_GAS_PER_BLOB,
    primitives::{Address, U256},
    rpc::types::{BlockOverrides, TransactionRequest, state::StateOverride},
};
use alloy_evm::{
    Evm as _, EvmEnv,
    eth::{EthEvm, EthEvmBuilder, EthEvmContext},
    precompiles::PrecompilesMap,
};
use praline_chain_core::{
    evm::{
        console::{self, ConsoleRecorder},
        ecrecover::{self, Signatures},
        environment::{call_environment, cap_execution, check_memory},
    },
    limits::NodeLimits,
    spec::{ChainSpec, ForkRules, habits::CallBaseFee},
    transaction::fill,
};
use revm::{
    Database as _, Inspector,
    context::{
        BlockEnv, Cfg as _, TxEnv,
        result::{EVMError, ExecutionResult, HaltReason, InvalidHeader, ResultAndState},
    },
    inspector::NoOpInspector,
    primitives::hardfork::SpecId,
    state::AccountInfo,
};

type CallEvm<'i, 'a> = EthEvm<StateDatabase<'a>, AnyInspector<'i, 'a>, PrecompilesMap>;

/// The executor of one request, whose runs differ only in their gas.
pub(crate) struct CallExecutor<'a> {
    environment: EvmEnv<SpecId>,
    database: StateDatabase<'a>,
    moved_precompiles: MovedPrecompiles,
    signatures: Signatures,
    spec: &'a ChainSpec,
    /// The rules of the block, with its overridden number and time.
    pub(crate) rules: ForkRules,
    limits: &'a NodeLimits,
    /// The block's price of blob gas, if the call has it waived.
    waived_blob_price: Option<u128>,
    /// The sender's own balance, if each run credits the sender with the fee.
    own_balance: Option<U256>,
    /// The gas of the last run, if that may have called the console.
    console_run: Option<u64>,
    /// The gas cap, if the request asks for more.
    cut_to: Option<u64>,
    /// The transaction. Each run sets its gas.
    pub(crate) transaction: TxEnv,
}

impl<'a> CallExecutor<'a> {
    pub(crate) fn new(
        context: &CallContext<'a>,
        request: &TransactionRequest,
        state_overrides: Option<&StateOverride>,
        block_overrides: Option<&BlockOverrides>,
    ) -> Result<Self, CallError> {
        let database = StateDatabase::new(context.state, context.block_hash, context.cancel);
        Self::with_database(database, context, request, state_overrides, block_overrides)
    }

    /// Creates an executor over the changes of earlier calls.
    pub(crate) fn with_database(
        mut database: StateDatabase<'a>,
        context: &CallContext<'a>,
        request: &TransactionRequest,
        state_overrides: Option<&StateOverride>,
        block_overrides: Option<&BlockOverrides>,
    ) -> Result<Self, CallError> {
        let mut transaction = request::transaction(request, context.chain_id)?;
        let signed = request.authorization_list.as_deref();
        ecrecover::impersonate_authorities(&mut transaction, signed, context.signatures);
        let header = overrides::header_for_rules(context.spec, context.header, block_overrides);
        let mut environment = call_environment(
            context.spec,
            context.chain_id,
            &header,
            context.cancel.limits(),
        );
        environment.cfg_env.disable_nonce_check = true;
        let spec = environment.cfg_env.spec;
        let mut moved_precompiles = MovedPrecompiles::new();
        if let Some(overrides) = state_overrides {
            moved_precompiles = overrides::apply_state(overrides, spec, &mut database)?;
        }
        if let Some(overrides) = block_overrides {
            overrides::apply_block(overrides, &mut environment, &mut database);
        }
        let sender = database
            .basic(transaction.caller)
            .map_err(|error| error.0)?;
        transaction.nonce = request::unchecked_nonce(sender.map_or(0, |sender| sender.nonce));
        let mut executor = Self {
            environment,
            database,
            moved_precompiles,
            signatures: context.signatures.clone(),
            spec: context.spec,
            rules: context.spec.rules(&header),
            limits: context.cancel.limits(),
            waived_blob_price: None,
            own_balance: None,
            console_run: None,
            cut_to: (request.gas > Some(context.gas_cap)).then_some(context.gas_cap),
            transaction,
        };
        executor.waive_fees(block_overrides);
        Ok(executor)
    }

    /// Waives the fees of a call without a gas price. As in geth, BASEFEE is then zero, unless the caller overrides it.
    /// Other dev nodes accept any price, and take a tip without a fee cap for the cap.
    fn waive_fees(&mut self, overrides: Option<&BlockOverrides>) {
        let EvmEnv { cfg_env, block_env } = &mut self.environment;
        let (habit, transaction) = (self.spec.local.habits.call_base_fee, &mut self.transaction);
        if habit != CallBaseFee::Checked && transaction.gas_price == 0 {
            transaction.gas_price = transaction.gas_priority_fee.unwrap_or_default();
        }
        if habit != CallBaseFee::Checked || transaction.gas_price == 0 {
            cfg_env.disable_base_fee = true;
            let is_overridden = overrides.is_some_and(|overrides| overrides.base_fee.is_some());
            if !is_overridden && habit != CallBaseFee::Visible {
                block_env.basefee = 0;
            }
        }
        if self.transaction.max_fee_per_blob_gas == 0
            && !self.transaction.blob_hashes.is_empty()
            && let Some(blobs) = &mut block_env.blob_excess_gas_and_price
        {
            self.waived_blob_price = Some(std::mem::take(&mut blobs.blob_gasprice));
        }
    }

    /// Moves and replaces the precompiles as these overrides do, which an earlier call has applied to the state.
    pub(crate) fn keep_precompiles(&mut self, overrides: &StateOverride) -> Result<(), CallError> {
        let moved = overrides::moved_precompiles(overrides, self.environment.cfg_env.spec);
        self.moved_precompiles = moved.map_err(CallError::InvalidOverride)?;
        Ok(())
    }

    /// Makes the call run as its later transaction will: with that one's limits, nonce and prices.
    pub(super) fn imitate_transaction(
        &mut self,
        context: &CallContext<'a>,
        request: &TransactionRequest,
        overrides: Option<&BlockOverrides>,
    ) -> Result<(), CallError> {
        cap_execution(&mut self.environment.cfg_env, self.spec, &self.rules);
        if let Some(nonce) = request.nonce {
            self.advance_nonce(nonce)?;
        }
        let blobs = &mut self.environment.block_env.blob_excess_gas_and_price;
        if let Some((blobs, price)) = blobs.as_mut().zip(self.waived_blob_price) {
            blobs.blob_gasprice = price;
            self.transaction.max_fee_per_blob_gas = price;
        }
        self.apply_default_price(context, request, overrides)
    }

    /// Gives the sender a future nonce, on which the address of a creation and its own authorizations depend. A used
    /// nonce is ignored, as in geth.
    fn advance_nonce(&mut self, nonce: u64) -> Result<(), CallError> {
        let (caller, nonce) = (self.transaction.caller, request::unchecked_nonce(nonce));
        if nonce > self.transaction.nonce {
            let account = self.database.basic(caller).map_err(|error| error.0)?;
            let info = AccountInfo {
                nonce,
                ..account.unwrap_or_default()
            };
            self.database.override_account(caller, info);
            self.transaction.nonce = nonce;
        }
        Ok(())
    }

    /// Sets the missing price or tip of a call to that of its later transaction, so that contracts read the same
    /// GASPRICE and BASEFEE. Without a fee cap, the sender need not have the fee.
    fn apply_default_price(
        &mut self,
        context: &CallContext<'a>,
        request: &TransactionRequest,
        overrides: Option<&BlockOverrides>,
    ) -> Result<(), CallError> {
        let named = overrides.and_then(|overrides| overrides.base_fee);
        let base_fee = match named {
            Some(base_fee) => base_fee.saturating_to(),
            None => context.header.base_fee_per_gas.unwrap_or_default(),
        };
        if let (Some(cap), None) = (request.max_fee_per_gas, request.max_priority_fee_per_gas) {
            let tip = context.spec.dev.suggested_tip;
            let tip = fill::suggested_tip(tip, context.min_gas_price, base_fee).min(cap);
            self.transaction.gas_priority_fee = self.transaction.gas_priority_fee.map(|_| tip);
        }
        if request.fee_cap() != Some(0) {
            self.environment.block_env.basefee = base_fee;
        }
        if request.fee_cap().is_some() {
            return Ok(());
        }
        let price = request::default_price(context, request, base_fee);
        self.transaction.gas_price = price;
        if let Some(tip) = &mut self.transaction.gas_priority_fee {
            *tip = price;
        }
        self.own_balance = Some(self.balance()?);
        Ok(())
    }

    /// Returns whether each run credits the sender with the fee.
    pub(super) fn is_fee_credited(&self) -> bool {
        self.own_balance.is_some()
    }

    /// Credits the sender with the fee, on top of its balance or of the value if that is more. The EVM takes the fee
    /// before the first instruction, so contracts read the sender's own balance.
    fn credit_fee(&mut self, gas: u64) -> Result<(), CallError> {
        let Some(own) = self.own_balance else {
            return Ok(());
        };
        let transaction = &self.transaction;
        let (caller, value) = (transaction.caller, transaction.value);
        let blob_gas = transaction.blob_hashes.len() as u64 * DATA_GAS_PER_BLOB;
        let fees = [
            (gas, transaction.gas_price),
            (blob_gas, transaction.max_fee_per_blob_gas),
        ];
        let fee = fees.iter().fold(U256::ZERO, |sum, (gas, price)| {
            sum.saturating_add(U256::from(*gas).saturating_mul(U256::from(*price)))
        });
        if value.checked_add(fee).is_none() {
            let refusal = request::insufficient_funds(caller, own, U256::MAX);
            return Err(CallError::Rejected(refusal));
        }
        // A balance near the maximum covers the fee.
        let credited = own.max(value).saturating_add(fee);
        let account = self.database.basic(caller).map_err(|error| error.0)?;
        let info = AccountInfo {
            balance: credited,
            ..account.unwrap_or_default()
        };
        self.database.override_account(caller, info);
        Ok(())
    }

    /// Runs the transaction with `gas`, and discards its changes.
    pub(super) fn run(&mut self, gas: u64) -> Result<ExecutionResult, CallError> {
        let outcome = self.execute(gas, &mut NoOpInspector, |evm| cancellable(evm, false))?;
        self.console_run = console::is_touched(&outcome.state).then_some(gas);
        Ok(outcome.result)
    }

    /// Does what [`Self::run`] does, and returns the inner calls that failed, too.
    pub(super) fn run_watched(
        &mut self,
        gas: u64,
    ) -> Result<(ExecutionResult, InnerFailures), CallError> {
        self.inspect(gas, InnerFailures::default())
    }

    /// Does what [`Self::run`] does, if that takes some milliseconds at most. Returns `None` if it may take longer, if
    /// the run fails, and if it may have called the console.
    pub(super) fn run_with_low_gas(&mut self, gas: u64) -> Option<ExecutionResult> {
        if gas <= LOW_GAS {
            let result = self.run(gas).ok()?;
            return self.console_run.is_none().then_some(result);
        }
        if self.transaction.gas_price > 0 || !low_gas::is_possible(self.environment.cfg_env.spec) {
            return None;
        }
        let run = self.execute(LOW_GAS, &mut NoOpInspector, low_gas::guarded);
        let ResultAndState { result, state } = run.ok()?;
        let is_same = !result.is_halt()
            && low_gas::had_enough(result.gas().total_gas_spent())
            && !console::is_touched(&state);
        is_same.then_some(result)
    }

    /// Returns the lines that the last run printed on Solidity's console. If there may be any, this repeats the run.
    pub(super) fn console_lines(&mut self) -> Vec<String> {
        self.console_run
            .and_then(|gas| self.inspect(gas, ConsoleRecorder::default()).ok())
            .map_or_else(Vec::new, |(_, recorder)| recorder.into_lines())
    }

    /// Runs the transaction with `gas` and an inspector, and returns the inspector, too.
    pub(crate) fn inspect<I>(
        &mut self,
        gas: u64,
        inspector: I,
    ) -> Result<(ExecutionResult, I), CallError>
    where
        I: Inspector<EthEvmContext<StateDatabase<'a>>>,
    {
        let (outcome, inspector) = self.inspect_changes(gas, inspector)?;
        self.console_run = console::is_touched(&outcome.state).then_some(gas);
        Ok((outcome.result, inspector))
    }

    /// Does the same as [`Self::inspect`], and returns the transaction's changes.
    pub(crate) fn inspect_changes<I>(
        &mut self,
        gas: u64,
        mut inspector: I,
    ) -> Result<(ResultAndState, I), CallError>
    where
        I: Inspector<EthEvmContext<StateDatabase<'a>>>,
    {
        let outcome = self.execute(gas, &mut inspector, |evm| cancellable(evm, true))?;
        Ok((outcome, inspector))
    }

    /// Returns the block, the transaction and the state.
    pub(crate) fn parts(&mut self) -> (&BlockEnv, &TxEnv, &mut StateDatabase<'a>) {
        (
            &self.environment.block_env,
            &self.transaction,
            &mut self.database,
        )
    }

    /// Returns the state, for the next call.
    pub(crate) fn into_database(self) -> StateDatabase<'a> {
        self.database
    }

    /// Runs the transaction in the EVM that `prepare` returns.
    fn execute<'i>(
        &mut self,
        gas: u64,
        inspector: AnyInspector<'i, 'a>,
        prepare: fn(CallEvm<'i, 'a>) -> CallEvm<'i, 'a>,
    ) -> Result<ResultAndState, CallError> {
        self.credit_fee(gas)?;
        let transaction = TxEnv {
            gas_limit: gas,
            ..self.transaction.clone()
        };
        // The EVM owns its database during the run.
        let fresh = self.database.fresh();
        let database = std::mem::replace(&mut self.database, fresh);
        let mut builder =
            EthEvmBuilder::new(database, self.environment.clone()).inspector(inspector);
        if !self.moved_precompiles.is_empty() {
            let spec = self.environment.cfg_env.spec;
            builder = builder.precompiles(overrides::precompiles(spec, &self.moved_precompiles));
        }
        let l2 = self.spec.forks.l2();
        let mut evm = prepare(l2.prepare(builder.build()));
        ecrecover::impersonate(evm.precompiles_mut(), &self.signatures);
        let outcome = evm.transact_raw(l2.priced(transaction, self.environment.block_env.basefee));
        let evm = evm.into_inner();
        self.database = evm.ctx.journaled_state.database;
        let outcome = outcome.map_err(|error| self.error(error))?;
        check_memory(&outcome.result, self.spec, self.limits)
            .map_err(|exceeded| CallError::Halted(exceeded.into()))?;
        Ok(outcome)
    }

    /// Converts the result of a failed run with `gas` to the client's error.
    pub(crate) fn failure(&mut self, result: ExecutionResult, gas: u64) -> CallError {
        match result {
            ExecutionResult::Success { .. } => CallError::Halted("no failure".into()),
            ExecutionResult::Revert { output, .. } => CallError::Reverted {
                reason: revert_reason(&output),
                data: output,
            },
            ExecutionResult::Halt {
                reason: HaltReason::OutOfGas(_),
                ..
            } if self.cut_to == Some(gas) => CallError::Halted(format!(
                "out of gas: a call has at most {gas}; raise `--call-gas-limit`"
            )),
            ExecutionResult::Halt { reason, .. } => CallError::Halted(self.explain(&reason, gas)),
        }
    }

    /// Returns geth's message for a halt. If the message names the instruction, a second run finds it.
    pub(super) fn explain(&mut self, reason: &HaltReason, gas: u64) -> String {
        let mut last = LastStep::default();
        if needs_last_step(reason)
            && let Ok((_, found)) = self.inspect(gas, last)
        {
            last = found;
        }
        halt_message(reason, last)
    }

    /// Returns the sender's balance, wei.
    pub(super) fn balance(&mut self) -> Result<U256, CallError> {
        let account = self
            .database
            .basic(self.transaction.caller)
            .map_err(|error| error.0)?;
        Ok(account.map_or(U256::ZERO, |account| account.balance))
    }

    /// Returns whether the address has code.
    pub(super) fn has_code(&mut self, address: Address) -> Result<bool, CallError> {
        let account = self.database.basic(address).map_err(|error| error.0)?;
        Ok(account.is_some_and(|account| !account.is_empty_code_hash()))
    }

    /// Returns the gas limit of the block.
    pub(super) fn block_gas_limit(&self) -> u64 {
        self.environment.block_env.gas_limit
    }

    fn error(
        &self,
        error: EVMError<praline_chain_core::evm::overlay_database::DatabaseError>,
    ) -> CallError {
        match error {
            EVMError::Transaction(error) => {
                let limits = Limits {
                    base_fee: self.environment.block_env.basefee,
                    initcode_size: self.environment.cfg_env.max_initcode_size(),
                };
                request::refusal(error, &self.transaction, limits)
            }
            EVMError::Database(error) => CallError::State(error.0),
            EVMError::Header(InvalidHeader::PrevrandaoNotSet) => {
                CallError::InvalidOverride("the block has no prevRandao".into())
            }
            EVMError::Header(InvalidHeader::ExcessBlobGasNotSet) => {
                CallError::InvalidOverride("the block has no excess blob gas".into())
            }
            EVMError::Custom(problem) => CallError::Halted(problem),
            EVMError::CustomAny(problem) => CallError::Halted(problem.to_string()),
        }
    }
}
