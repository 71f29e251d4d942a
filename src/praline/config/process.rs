//! Defines the settings of a process, which may differ between nodes: its output, its files beside the data, and its
//! threads.
//!
//! *Invariant.* These settings do not affect the chain spec, so the cluster's digest does not cover them.

pub(crate) use praline_output::ColorChoice;
use serde::Deserialize;
use std::{num::NonZeroU64, path::PathBuf};

/// The settings of the output.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[allow(clippy::struct_excessive_bools)] // independent switches
pub(crate) struct DisplayConfig {
    /// Whether nothing is printed.
    pub(crate) quiet: bool,
    /// Whether each line is a JSON object.
    pub(crate) json: bool,
    /// The number of `-v` flags.
    pub(crate) verbosity: u8,
    /// The use of colours.
    pub(crate) color: ColorChoice,
    /// Whether traces of transactions and calls are printed.
    pub(crate) print_traces: bool,
    /// Whether `console.log` is printed.
    pub(crate) console_log: bool,
    /// Whether parameters and results of requests are printed.
    pub(crate) log_bodies: bool,
    /// Whether each instruction of transactions is printed.
    pub(crate) log_opcodes: bool,
    /// A file that receives the same output.
    pub(crate) log_file: Option<PathBuf>,
}

impl Default for DisplayConfig {
    fn default() -> Self {
        Self {
            quiet: false,
            json: false,
            verbosity: 0,
            color: ColorChoice::default(),
            print_traces: false,
            console_log: true,
            log_bodies: false,
            log_opcodes: false,
            log_file: None,
        }
    }
}

/// The files that are read at the start, or written during the run or at its end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct FilesConfig {
    /// A dump that is loaded if it exists, and written after each change. The two settings below take precedence.
    pub(crate) state: Option<PathBuf>,
    /// A dump that is loaded at the start.
    pub(crate) load_state: Option<PathBuf>,
    /// A dump that is written at the end.
    pub(crate) dump_state: Option<PathBuf>,
    /// The interval at which the dump is written, too.
    pub(crate) state_interval_seconds: Option<NonZeroU64>,
    /// Whether dumps have the state after every block.
    pub(crate) preserve_historical_states: bool,
    /// Whether a fork's dump is loaded as a plain chain.
    pub(crate) drop_fork: bool,
    /// The facts of a fork. The file is loaded if it exists, and written at the end.
    pub(crate) fork_facts: Option<PathBuf>,
    /// RLP blocks that are imported at the start.
    pub(crate) import_chain: Option<PathBuf>,
    /// The file for accounts, keys and addresses in anvil's form.
    pub(crate) config_out: Option<PathBuf>,
    /// The file for accounts and keys in ganache's form.
    pub(crate) account_keys: Option<PathBuf>,
    /// A project, or a directory of a compiler's artifacts. An empty path means none.
    pub(crate) artifacts: Option<PathBuf>,
}

/// The settings of the process itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct ProcessConfig {
    /// The number of threads for requests; 0: one for each core; `None`: two for each core.
    pub(crate) threads: Option<usize>,
}
