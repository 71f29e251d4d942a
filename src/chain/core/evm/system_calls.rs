//! Makes a block's system calls without the EVM where their results are known.
//!
//! Two contracts keep the last hashes and beacon roots in a ring of slots (EIP-2935, EIP-4788). The others collect
//! requests to the consensus layer (EIP-7002, 7251, 8282), and without any their calls change nothing. On a dev chain
//! these calls would cost more than a transfer.
//!
//! *Invariant.* The block is the one that the EVM computes. A contract with another code than that of its EIP, and one
//! with stored requests, is left to the EVM, unless the chain skips mocks.

use super::overlay_database::{DatabaseError, OverlayDatabase};
use crate::spec::genesis::consolidation_code;
use alloy::{
    eips::{
        eip2935::{HISTORY_SERVE_WINDOW, HISTORY_STORAGE_ADDRESS, HISTORY_STORAGE_CODE},
        eip4788::{BEACON_ROOTS_ADDRESS, BEACON_ROOTS_CODE},
        eip7002::{WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS, WITHDRAWAL_REQUEST_PREDEPLOY_CODE},
        eip7251::CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
        eip8282::{
            BUILDER_DEPOSIT_CONTRACT_ADDRESS, BUILDER_DEPOSIT_CONTRACT_CODE,
            BUILDER_EXIT_CONTRACT_ADDRESS, BUILDER_EXIT_CONTRACT_CODE,
        },
    },
    primitives::{Address, B256, KECCAK256_EMPTY, U256, keccak256},
};
use revm::context::{
    BlockEnv,
    result::{ExecutionResult, Output, ResultAndState, ResultGas, SuccessReason},
};
use std::sync::LazyLock;

/// The number of slots in a ring of EIP-4788.
const RING_LENGTH: U256 = U256::from_limbs([HISTORY_SERVE_WINDOW as u64, 0, 0, 0]);

/// The slots that the call of an empty queue reads: excess, count, head and tail.
const QUEUE_SLOTS: u64 = 4;

/// The contracts, each with the hash of its code.
static CONTRACTS: LazyLock<[(Address, B256); 7]> = LazyLock::new(|| {
    [
        (HISTORY_STORAGE_ADDRESS, keccak256(&HISTORY_STORAGE_CODE)),
        (BEACON_ROOTS_ADDRESS, keccak256(&BEACON_ROOTS_CODE)),
        (
            WITHDRAWAL_REQUEST_PREDEPLOY_ADDRESS,
            keccak256(&WITHDRAWAL_REQUEST_PREDEPLOY_CODE),
        ),
        (
            CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
            keccak256(consolidation_code(false)),
        ),
        (
            BUILDER_DEPOSIT_CONTRACT_ADDRESS,
            keccak256(&BUILDER_DEPOSIT_CONTRACT_CODE),
        ),
        (
            BUILDER_EXIT_CONTRACT_ADDRESS,
            keccak256(&BUILDER_EXIT_CONTRACT_CODE),
        ),
        (
            CONSOLIDATION_REQUEST_PREDEPLOY_ADDRESS,
            keccak256(consolidation_code(true)),
        ),
    ]
});

/// Returns whether a system contract has other code than its EIP's. The one for block hashes never
/// counts, because anvil calls it too, and some networks have their own.
pub fn is_mocked(contract: Address, code_hash: B256) -> bool {
    contract != HISTORY_STORAGE_ADDRESS
        && code_hash != KECCAK256_EMPTY
        && !CONTRACTS.contains(&(contract, code_hash))
}

/// Makes a system call and writes its changes to the database. Returns `None`, and changes nothing, if the EVM must
/// make it.
pub(super) fn without_evm(
    database: &mut OverlayDatabase<'_>,
    block: &BlockEnv,
    contract: Address,
    data: &[u8],
    skips_mocks: bool,
) -> Result<Option<ResultAndState>, DatabaseError> {
    if skips_mocks
        && let Some(account) = database.overlay.read_account(contract)?
        && is_mocked(contract, account.code_hash)
    {
        return Ok(Some(empty_success()));
    }
    // A witness lists what the contract's code reads.
    if database.accesses.is_some() {
        return Ok(None);
    }
    let overlay = &mut *database.overlay;
    let account = overlay.read_account(contract)?;
    if !account.is_some_and(|account| CONTRACTS.contains(&(contract, account.code_hash))) {
        return Ok(None);
    }
    match contract {
        HISTORY_STORAGE_ADDRESS => {
            let parent = block.number.saturating_sub(U256::ONE);
            write(
                database,
                contract,
                parent % RING_LENGTH,
                U256::from_be_slice(data),
            )?;
        }
        BEACON_ROOTS_ADDRESS => {
            let slot = block.timestamp % RING_LENGTH;
            write(database, contract, slot, block.timestamp)?;
            write(
                database,
                contract,
                slot + RING_LENGTH,
                U256::from_be_slice(data),
            )?;
        }
        _ if overlay.may_have_storage(contract) => return Ok(None),
        _ => {
            if let Some(list) = &mut database.access_list {
                for slot in 0..QUEUE_SLOTS {
                    list.add_slot(contract, U256::from(slot), U256::ZERO, U256::ZERO);
                }
            }
        }
    }
    Ok(Some(empty_success()))
}

fn empty_success() -> ResultAndState {
    ResultAndState::new(
        ExecutionResult::Success {
            reason: SuccessReason::Stop,
            gas: ResultGas::default(),
            logs: Vec::new(),
            output: Output::Call(alloy::primitives::Bytes::new()),
        },
        // The changes are in the database already.
        revm::state::EvmState::default(),
    )
}

fn write(
    database: &mut OverlayDatabase<'_>,
    contract: Address,
    slot: U256,
    value: U256,
) -> Result<(), DatabaseError> {
    if let Some(list) = &mut database.access_list {
        let before = database.overlay.read_storage(contract, slot)?;
        list.add_slot(contract, slot, before, value);
    }
    database.overlay.set_storage(contract, slot, value);
    Ok(())
}

#[cfg(test)]
mod tests;
