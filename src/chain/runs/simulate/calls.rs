//! Simulates one call of a block: its defaults, its run, its receipt (geth's `sanitizeCall` and the loop of
//! `processBlock`).

use super::{
    CallFailure, CallOutcome, SimulateError, Simulation, Violation,
    block::{Block, Hashes},
    free_blobs::FreeBlobs,
    precheck::{self, CheckContext},
    precompiles::PlacedPrecompiles,
    recorder::LogRecorder,
    transaction::Call,
};
use crate::{
    call::{
        halt::halt_message,
        reason::{revert_bytes, revert_reason},
        request::unchecked_nonce,
    },
    cancel::cancellable,
};
use alloy::{
    consensus::{Eip658Value, Receipt, ReceiptEnvelope, TxType},
    eips::eip4844::DATA_GAS_PER_BLOB,
    primitives::{Address, Bytes, KECCAK256_EMPTY, Log},
    rpc::types::TransactionRequest,
};
use alloy_evm::eth::EthEvmBuilder;
use praline_chain_core::{
    block::ReceiptRecord,
    evm::{
        ecrecover::impersonate_authorities,
        overlay_database::{DatabaseError, OverlayDatabase},
    },
    spec::Hardfork,
    transaction::SignedTransaction,
};
use revm::{
    DatabaseCommit as _, InspectEvm as _,
    context::{
        Cfg as _,
        result::{EVMError, ExecutionResult, HaltReason},
    },
};

/// The size of a result's other fields and its transaction as JSON, bytes.
const RESULT_BYTES: usize = 1024;
/// The size of a log's other fields as JSON, bytes.
const LOG_BYTES: usize = 512;

impl Simulation<'_> {
    /// Runs a call as the next transaction of the block.
    pub(super) fn call(
        &mut self,
        block: &mut Block<'_>,
        request: &TransactionRequest,
    ) -> Result<(), SimulateError> {
        let sender = self.account(request.from.unwrap_or_default())?;
        let remaining = self.context.spec.gas_in_block(block.remaining_gas());
        let required = request.gas.unwrap_or(remaining);
        if required > remaining {
            return Err(SimulateError::BlockGasLimitReached {
                remaining,
                required,
            });
        }
        let (nonce, gas) = (
            request.nonce.unwrap_or(sender.nonce),
            required.min(self.gas_left),
        );
        let (chain_id, base_fee) = (self.context.chain_id, block.header.base_fee_per_gas);
        let call = Call::new(request, nonce, gas, chain_id, base_fee)?;
        let blobs = block.environment.block_env.blob_excess_gas_and_price;
        let context = CheckContext {
            validation: self.request.validation,
            nonce: sender.nonce,
            balance: sender.balance,
            base_fee,
            blob_base_fee: blobs.map(|blobs| blobs.blob_gasprice),
            max_blobs: block.rules.blobs.map(|params| params.max_blobs_per_tx),
        };
        precheck::check(&call, &context)
            .map_err(|violation| SimulateError::InvalidTransaction { violation, gas })?;
        let mut run = self.run(block, &call, sender.nonce);
        if gas < required {
            run = self.note_shortage(run, gas);
        }
        let (result, recorder) = run?;
        if !context.validation && sender.nonce == u64::MAX && !call.kind().is_create() {
            self.wrap_nonce(call.from)?;
        }
        self.record(block, &call, result, recorder);
        self.check_limits()
    }

    /// Notes whether a call failed because the request had only `gas` left for it.
    fn note_shortage(
        &mut self,
        run: Result<(ExecutionResult, LogRecorder), SimulateError>,
        gas: u64,
    ) -> Result<(ExecutionResult, LogRecorder), SimulateError> {
        match run {
            Err(SimulateError::InvalidTransaction {
                violation:
                    violation @ (Violation::IntrinsicGas { .. } | Violation::FloorDataGas { .. }),
                ..
            }) => {
                self.is_short_of_gas = true;
                Err(SimulateError::GasCapReached {
                    violation,
                    gas,
                    cap: self.gas_cap,
                })
            }
            Ok((ref result, ref recorder)) => {
                // Gas may run out before the first frame (EIP-2780).
                self.is_short_of_gas |= recorder.ran_out_of_gas
                    || matches!(
                        result,
                        ExecutionResult::Halt {
                            reason: HaltReason::OutOfGas(_),
                            ..
                        }
                    );
                run
            }
            Err(_) => run,
        }
    }

    fn run(
        &mut self,
        block: &Block<'_>,
        call: &Call<'_>,
        sender_nonce: u64,
    ) -> Result<(ExecutionResult, LogRecorder), SimulateError> {
        let validation = self.request.validation;
        let hashes = Hashes::new(self.context, &self.blocks);
        let block_hash = |number| hashes.of(number);
        let cancel = self.context.cancel;
        let database = OverlayDatabase {
            access_list: self.access_list.as_mut(),
            ..OverlayDatabase::new(&mut self.overlay, &block_hash, &block.rules, cancel)
        };
        // From Amsterdam on, transfers have real logs (EIP-7708).
        let trace_transfers =
            self.request.trace_transfers && !block.rules.is_active(Hardfork::Amsterdam);
        let recorder = LogRecorder::new(trace_transfers, block.next_log_index);
        let evm = EthEvmBuilder::new(database, block.environment.clone())
            .inspector((
                (recorder, FreeBlobs),
                std::mem::take(&mut self.failures.console),
            ))
            .build();
        let l2 = self.context.spec.forks.l2();
        let mut evm = cancellable(l2.prepare(evm), true)
            .into_inner()
            .with_precompiles(PlacedPrecompiles::new(
                block.environment.cfg_env.spec,
                &block.moved,
                self.context.signatures,
                l2,
            ));
        let free_blobs = !validation && call.blob_fee_cap() == 0;
        // With validation, `precheck` has found the call's nonce equal to the sender's.
        let nonce = unchecked_nonce(sender_nonce);
        let mut transaction = call.environment(nonce, free_blobs);
        let signed = call.request.authorization_list.as_deref();
        impersonate_authorities(&mut transaction, signed, self.context.signatures);
        match evm.inspect_tx(l2.priced(transaction, block.environment.block_env.basefee)) {
            Ok(outcome) => {
                self.failures.note(&evm.ctx.block, &evm.ctx.tx, &outcome);
                evm.ctx.journaled_state.database.commit(outcome.state);
                evm.ctx.journaled_state.database.end_step();
                self.failures.console = evm.inspector.1;
                Ok((outcome.result, evm.inspector.0.0))
            }
            Err(error) => {
                let initcode = block.environment.cfg_env.max_initcode_size();
                Err(failed(error, call, initcode))
            }
        }
    }

    /// Resets the highest nonce to zero: without validation geth's nonces overflow.
    fn wrap_nonce(&mut self, address: Address) -> Result<(), SimulateError> {
        let mut info = self.account(address)?;
        info.nonce = 0;
        if info.balance.is_zero() && info.code_hash == KECCAK256_EMPTY {
            self.overlay.remove_account(address);
        } else {
            self.overlay.set_account(address, info);
        }
        Ok(())
    }

    /// Adds the transaction, its receipt and the call's result to the block.
    fn record(
        &mut self,
        block: &mut Block<'_>,
        call: &Call<'_>,
        result: ExecutionResult,
        recorder: LogRecorder,
    ) {
        let gas = *result.gas();
        let transaction = call.transaction();
        block.gas_used += gas.tx_gas_used();
        if block.rules.has_state_gas() {
            block.counted_gas.0 += gas.block_regular_gas_used();
            block.counted_gas.1 += gas.block_state_gas_used();
        } else {
            block.counted_gas.0 = block.gas_used;
        }
        self.gas_left = self.gas_left.saturating_sub(gas.tx_gas_used());
        if call.tx_type() == 3 {
            block.blob_gas_used += call.blob_hashes().len() as u64 * DATA_GAS_PER_BLOB;
        }
        let success = result.is_success();
        let created = match &result {
            ExecutionResult::Success { output, .. } => output.address().copied(),
            _ => None,
        };
        let last = recorder.last;
        let (output, logs, failure) = match result {
            ExecutionResult::Success { output, logs, .. } => (output.into_data(), logs, None),
            ExecutionResult::Revert { output, .. } => {
                self.response_bytes += revert_bytes(&output);
                let reason = revert_reason(&output);
                let failure = CallFailure::Reverted {
                    reason,
                    data: output,
                };
                (Bytes::new(), Vec::new(), Some(failure))
            }
            ExecutionResult::Halt { reason, .. } => {
                let failure = CallFailure::Halted(halt_message(&reason, last));
                (Bytes::new(), Vec::new(), Some(failure))
            }
        };
        let first_log_index = block.receipts.last().map_or(0, |last| {
            last.first_log_index + last.receipt.logs().len() as u64
        });
        let receipt = self.receipt(block, &transaction, success, logs);
        block.receipts.push(ReceiptRecord {
            receipt,
            gas_used: gas.tx_gas_used(),
            contract_address: created,
            first_log_index,
            l2: None,
        });
        block.next_log_index = recorder.next_index();
        let logs = recorder.into_logs();
        let log_bytes = logs
            .iter()
            .map(|indexed| indexed.log.data.data.len() + LOG_BYTES);
        self.response_bytes += RESULT_BYTES + 2 * (output.len() + log_bytes.sum::<usize>());
        block.outcomes.push(CallOutcome {
            output,
            gas_used: gas.tx_gas_used(),
            max_used_gas: gas.total_gas_spent().max(gas.tx_gas_used()),
            logs,
            failure,
        });
        block.transactions.push(transaction);
    }

    /// Returns the receipt in its consensus form: with a status, or before Byzantium with a state root.
    fn receipt(
        &self,
        block: &Block<'_>,
        transaction: &SignedTransaction,
        success: bool,
        logs: Vec<Log>,
    ) -> ReceiptEnvelope {
        let byzantium = block.rules.is_active(Hardfork::Byzantium);
        let receipt = Receipt {
            status: if byzantium {
                Eip658Value::Eip658(success)
            } else {
                Eip658Value::PostState(self.overlay.state().root())
            },
            cumulative_gas_used: block.gas_used,
            logs,
        }
        .with_bloom();
        match transaction.envelope.tx_type() {
            TxType::Legacy => ReceiptEnvelope::Legacy(receipt),
            TxType::Eip2930 => ReceiptEnvelope::Eip2930(receipt),
            TxType::Eip1559 => ReceiptEnvelope::Eip1559(receipt),
            TxType::Eip4844 => ReceiptEnvelope::Eip4844(receipt),
            TxType::Eip7702 => ReceiptEnvelope::Eip7702(receipt),
        }
    }
}

fn failed(error: EVMError<DatabaseError>, call: &Call<'_>, initcode: usize) -> SimulateError {
    match error {
        EVMError::Transaction(error) => SimulateError::InvalidTransaction {
            violation: precheck::refusal(&error, call, initcode),
            gas: call.gas,
        },
        EVMError::Database(error) => SimulateError::State(error.0),
        EVMError::Header(error) => SimulateError::Execution(error.to_string()),
        EVMError::Custom(problem) => SimulateError::Execution(problem),
        EVMError::CustomAny(problem) => SimulateError::Execution(problem.to_string()),
    }
}
