//! Names the dev nodes that Praline can imitate. Only `adapters` knows how they behave.

use serde::{Deserialize, Serialize};

/// The dev node that Praline emulates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Like {
    /// Foundry's anvil.
    Anvil,
    /// Truffle's ganache.
    Ganache,
    /// ganache-cli 6 and ganache-core.
    #[serde(rename = "ganache-6")]
    Ganache6,
    /// Hardhat's node.
    Hardhat,
}
