//! Defines the log entries with which a start records what it does once; see [`crate::replication::startup`].

use super::Cheat;
use alloy::primitives::{Address, B256, U256};
use praline_types::{MemberId, RequestId};
use serde::{Deserialize, Serialize};

/// A step of a member's start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartStep {
    /// Claims a new chain, to initialize it with a fork, blocks or a dump.
    Begin {
        /// The member that initializes it.
        member: MemberId,
        /// The unfinished claim that this one replaces.
        replaces: Option<RequestId>,
        /// Whether the chain goes back to its genesis first.
        resets: bool,
    },
    /// Ends the claim: the chain is initialized.
    Finish,
    /// Ends the claim after an error. Another start may initialize the chain.
    Abandon,
    /// Records that the blocks of a file were imported.
    Imported {
        /// The digest of the file.
        file: B256,
    },
    /// Applies a change of the config.
    Configure(SettingsChange),
}

/// The differences between the settings of two configs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsChange {
    /// The digest of the new settings. A chain that has them already ignores the change.
    pub digest: B256,
    /// The changes. One that the chain refuses is skipped.
    pub cheats: Vec<Cheat>,
    /// New dev accounts with their balances. An account that this chain has used keeps its balance.
    pub funded: Vec<(Address, U256)>,
}
