//! Creates and runs the EVM for the transactions of a block.
//!
//! revm is generic over its database, and the real one belongs to `chain/core`. The EVM therefore reads it through a
//! trait object, which lets this crate compile the interpreter.

use crate::{collision::CollisionInspector, time_limit::TimeLimitInspector};
use alloy::primitives::{Address, B256, U256};
use alloy_evm::{
    EthEvmFactory, Evm as _, EvmEnv, EvmFactory as _,
    eth::{EthEvm, EthEvmContext},
    precompiles::PrecompilesMap,
};
use revm::{
    Database, DatabaseCommit, Inspector,
    bytecode::Bytecode,
    context::{
        TxEnv,
        result::{EVMError, ResultAndState},
    },
    database_interface::ErasedError,
    state::{AccountInfo, EvmState},
};
use std::cell::RefCell;

/// The inspectors that a block's transaction may need.
pub type BlockInspector<'w> = (TimeLimitInspector<'w>, CollisionInspector);

/// The EVM that this crate compiles.
pub type CompiledEvm<'a, 'w> = EthEvm<SharedDatabase<'a>, BlockInspector<'w>, PrecompilesMap>;

/// Creates the EVM with its table of instructions.
#[inline(never)]
pub fn new_evm<'a, 'w>(
    database: SharedDatabase<'a>,
    environment: EvmEnv,
    time_limit: TimeLimitInspector<'w>,
) -> CompiledEvm<'a, 'w> {
    let inspector = (time_limit, CollisionInspector::default());
    EthEvmFactory::default().create_evm_with_inspector(database, environment, inspector)
}

/// Runs a transaction without committing it. With a [`CompiledEvm`], the caller gets this crate's copy of revm.
#[inline(never)]
pub fn transact<D: alloy_evm::Database, I: Inspector<EthEvmContext<D>>>(
    evm: &mut EthEvm<D, I, PrecompilesMap>,
    transaction: TxEnv,
) -> Result<ResultAndState, EVMError<D::Error>> {
    evm.transact_raw(transaction)
}

/// A database of any type, which its owner can also use between two runs of the EVM.
#[derive(derive_more::Debug)]
#[debug("SharedDatabase")]
pub struct SharedDatabase<'a>(&'a dyn AnyDatabase);

impl<'a> SharedDatabase<'a> {
    /// Shares a database with the EVM, which borrows it for one read or commit at a time.
    pub fn new(database: &'a RefCell<impl Database + DatabaseCommit>) -> Self {
        Self(database)
    }
}

impl Database for SharedDatabase<'_> {
    type Error = ErasedError;

    fn basic(&mut self, address: Address) -> Result<Option<AccountInfo>, ErasedError> {
        self.0.read_account(address)
    }

    fn code_by_hash(&mut self, hash: B256) -> Result<Bytecode, ErasedError> {
        self.0.read_code(hash)
    }

    fn storage(&mut self, address: Address, slot: U256) -> Result<U256, ErasedError> {
        self.0.read_slot(address, slot)
    }

    fn block_hash(&mut self, number: u64) -> Result<B256, ErasedError> {
        self.0.read_block_hash(number)
    }
}

impl DatabaseCommit for SharedDatabase<'_> {
    fn commit(&mut self, changes: EvmState) {
        self.0.write(changes);
    }
}

/// revm's database traits without their error type.
trait AnyDatabase {
    fn read_account(&self, address: Address) -> Result<Option<AccountInfo>, ErasedError>;
    fn read_code(&self, hash: B256) -> Result<Bytecode, ErasedError>;
    fn read_slot(&self, address: Address, slot: U256) -> Result<U256, ErasedError>;
    fn read_block_hash(&self, number: u64) -> Result<B256, ErasedError>;
    fn write(&self, changes: EvmState);
}

impl<D: Database + DatabaseCommit> AnyDatabase for RefCell<D> {
    fn read_account(&self, address: Address) -> Result<Option<AccountInfo>, ErasedError> {
        self.borrow_mut().basic(address).map_err(ErasedError::new)
    }

    fn read_code(&self, hash: B256) -> Result<Bytecode, ErasedError> {
        self.borrow_mut()
            .code_by_hash(hash)
            .map_err(ErasedError::new)
    }

    fn read_slot(&self, address: Address, slot: U256) -> Result<U256, ErasedError> {
        self.borrow_mut()
            .storage(address, slot)
            .map_err(ErasedError::new)
    }

    fn read_block_hash(&self, number: u64) -> Result<B256, ErasedError> {
        self.borrow_mut()
            .block_hash(number)
            .map_err(ErasedError::new)
    }

    fn write(&self, changes: EvmState) {
        self.borrow_mut().commit(changes);
    }
}
