//! Defines what a member's config says about a chain, and what is no part of the stored chain spec.
//!
//! The released API has these values in [`ChainSpec`]. The program keeps them beside the spec, and converts where it
//! meets that API. They are neither stored nor in the config's digest, and no log entry depends on them.

use super::{
    ChainSpec,
    habits::{Habits, LoggedHabits},
    history::HistoryOptions,
};
use std::{path::PathBuf, sync::Arc};

/// The settings of one node's config.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LocalOptions {
    /// Whether this node, as the leader, lets blocks share a second; `None`: it keeps the chain's rule.
    pub shares_seconds: Option<bool>,
    /// The genesis file, if the config has one.
    pub genesis_source: Option<Arc<GenesisSource>>,
    /// The history that this node keeps as the leader.
    pub history: HistoryOptions,
    /// What this node measures.
    pub measures: Measures,
    /// The habits of the node that this one imitates.
    #[doc(hidden)]
    pub habits: Habits,
    /// A copy of the habits in the chain's log, because the EVM sees only the spec. No config sets
    /// it.
    #[doc(hidden)]
    pub habits_in_force: LoggedHabits,
    /// The base fee that the user has chosen, in wei. It applies again after a dump is loaded.
    #[doc(hidden)]
    pub chosen_base_fee: Option<u64>,
    /// Whether the main chain allows for clients that remember an earlier chain.
    #[doc(hidden)]
    pub keeps_wallets: bool,
}

/// What a node measures, with the files for the reports at its end. An empty path means no file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Measures {
    /// The coverage of Solidity sources.
    pub coverage: Option<PathBuf>,
    /// The kinds of sources that coverage includes beside the project's own, such as `dependencies`.
    pub include: Vec<String>,
    /// The globs of the sources that both reports leave out.
    pub exclude: Vec<String>,
    /// The gas by function.
    pub gas_report: Option<PathBuf>,
}

/// What a config has made of its genesis file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct GenesisSource {
    /// The file's name, for messages.
    pub name: String,
    /// Whether the hardforks are the file's.
    pub has_hardforks: bool,
    /// What the user may not expect of this reading.
    pub warnings: Vec<String>,
    /// The chain spec that version 0.2.0 made of the same config, if that is another one.
    pub earlier: Option<ChainSpec>,
}

impl ChainSpec {
    /// Returns the settings of this node's config.
    pub fn local(&self) -> &LocalOptions {
        &self.forks.local
    }

    /// Returns the same for a change.
    pub fn local_mut(&mut self) -> &mut LocalOptions {
        &mut self.forks.local
    }
}
