//! Knows the user's contracts, explains and prints their executions, and measures their coverage.
//!
//! *Invariant.* Everything here works on a second execution, so no result of a transaction or a
//! call depends on it.

mod bursts;
pub(crate) mod contracts;
pub(crate) mod explanations;
pub(crate) mod failed_calls;
pub(crate) mod failures;
pub(crate) mod kept_failures;
pub(crate) mod meter;
pub(crate) mod missing_code;
pub(crate) mod narration;
pub(crate) mod printer;
pub(crate) mod printing;
mod seen;
pub(crate) mod traces;

use crate::context::host::Host;
use contracts::{Contracts, network::Units};
use explanations::ExplanationPlaces;
use kept_failures::KeptFailures;
use meter::Meter;
use praline_chain::evm::trace::KeptReplays;
use std::sync::Arc;

/// What the debugger keeps for all chains of a node.
pub(crate) struct Debugger {
    /// The contracts whose artifacts are known.
    pub(crate) contracts: Arc<Contracts>,
    /// The measurements of coverage and gas; see [`Self::meter`].
    pub(crate) meter: Option<Arc<Meter>>,
    /// The replays of the last traced blocks.
    pub(crate) replays: Arc<KeptReplays>,
    pub(crate) kept_failures: KeptFailures,
    pub(crate) explanation_places: ExplanationPlaces,
    /// The symbols and decimals of forked tokens.
    pub(crate) units: Units,
}

impl Debugger {
    /// Creates a debugger that knows no artifacts, and measures nothing.
    pub(crate) fn new(host: &Arc<dyn Host>) -> Self {
        Self {
            contracts: Arc::default(),
            meter: None,
            replays: Arc::default(),
            kept_failures: KeptFailures::default(),
            explanation_places: ExplanationPlaces::default(),
            units: Units::new(host),
        }
    }

    /// Returns the measurements of coverage and gas, if the node makes any.
    pub(crate) fn meter(&self) -> Option<&Arc<Meter>> {
        // The constant keeps them out of the node for tabs.
        if cfg!(feature = "server") {
            self.meter.as_ref()
        } else {
            None
        }
    }
}
