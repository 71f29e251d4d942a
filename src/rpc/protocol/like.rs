//! Names the dev nodes that Praline can imitate. Only `adapters` knows how they behave.

use serde::Deserialize;

/// The dev node that Praline emulates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Like {
    /// Foundry's anvil.
    Anvil,
    /// Truffle's ganache.
    #[serde(alias = "ganache-6")]
    Ganache,
    /// Hardhat's node.
    Hardhat,
}
