//! The dev chain as a pure function of commands, and the runs that read it.
//!
//! This crate only joins `core/` and `runs/` under the paths that users and the other members import. Whatever else
//! those two crates make public is between them.

pub use praline_chain_core::{
    AdvancedChain, Applied, ApplyError, BlockRules, BuiltBlock, Chain, ChainPoint, CheckpointError,
    CheckpointSummary, DROP_SNAPSHOTS, DevAccountsOnFork, Difference, Divergence, Footprint, Fork,
    ForkBase, ForkChoices, ForkConfig, ForkConfigs, ForkPoint, ForkRecord, Head, LaterCheats,
    LiveAnswers, LiveError, LiveNetwork, Payload, PayloadAttributes, Positions, REORG_DEPTH_MAX,
    Rejection, RewindError, RulesSource, SNAPSHOTS_MAX, genesis_parts, hardfork_at, node_limits,
    own_precompiles_of, with_suspended_tokens, without_plain_keys,
};
pub use praline_chain_core::{
    appendix, audit, block, cancel, chaos, command, facts, finality, history, import, keyring, kv,
    l2, limits, load, mocks, pending, pool, pruning, rejection, session, settings, spec, startup,
    state, tokens, transaction, view, work,
};

#[doc(hidden)]
pub use praline_chain_core::{
    RetryInput, SnapshotSizes, catalogue, memo, policy, refresh, secrets,
};

#[cfg(feature = "disk")]
pub use praline_chain_core::disk;
#[cfg(feature = "test-utils")]
pub use praline_chain_core::testing;

/// Dev accounts: keys that every node has, and signatures with them.
pub mod accounts {
    pub use praline_chain_core::{
        accounts::{
            AccountError, DEFAULT_MNEMONIC, DEFAULT_PATH, DevAccount, GANACHE_MNEMONIC,
            MAX_ACCOUNTS, impersonate, mnemonic_from_entropy, mnemonic_from_ganache_seed,
            mnemonic_from_seed,
        },
        keyring,
    };
}

/// The archive: blocks, receipts, indexes, and every earlier value of accounts and slots.
pub mod archive {
    pub use praline_chain_core::{
        archive::{
            Archive, ArchiveSnapshot, BRANCH_KEPT_BLOCKS, Batch, Checkpoint, CodeWatcher,
            ContractsChange, Entries, Entry, Horizon, KeyRange, MAX_FLUSH_DELAY, MAX_PENDING_BYTES,
            MemoryStore, Order, Pruned, REMEMBERED_BYTES_MAX, RememberedSize, Removal,
            RemovedBlocks, Retention, RevertPoint, StateChanges, Store, StoreError, StoreSnapshot,
            Table, UnusedCodes, Visit,
        },
        audit,
    };

    #[doc(hidden)]
    pub use praline_chain_core::archive::{Nest, NestedStore, SharedRows};
}

/// Chains as JSON in anvil's format.
pub mod dump {
    pub use praline_chain_core::dump::{
        Dump, DumpError, DumpedRules, FACTS_FORMAT, FORMAT, FactsFile, Options, load, write,
        write_with,
    };
    pub use praline_chain_runs::trace::write_traced;
}

/// Executes blocks, calls, simulations and traces.
pub mod evm {
    pub use praline_chain_core::evm::{ecrecover, execute, time_limit};
    pub use praline_chain_runs::{bundle, call, simulate, trace, witness};
}

praline_types::feature_gate!(if_test_utils, "test-utils");
