//! Defines the faults that a user adds to those of the plan: `1200:kill:2` kills node 2 after 1.2 seconds.
//!
//! *Invariant.* Equal faults in the [`Settings`](crate::Settings) give equal runs, even if they were added during the
//! run.

use super::conditions::Condition;
use crate::plan::Fault;
use praline_types::MemberId;
use std::{fmt, str::FromStr, time::Duration};

/// The duration of a manual fault in milliseconds.
const DURATION_MS: u64 = 1_000;
/// The possible faults.
const CONDITIONS: [Condition; 6] = [
    Condition::Kill,
    Condition::PowerLoss,
    Condition::Freeze,
    Condition::Isolation,
    Condition::Wipe,
    Condition::Transfer,
];

/// A fault of one node at a time of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ManualFault {
    at_ms: u64,
    kind: Condition,
    node: MemberId,
}

impl ManualFault {
    /// Returns the time since the start of the run.
    pub(crate) fn at(self) -> Duration {
        Duration::from_millis(self.at_ms)
    }

    pub(crate) fn fault(self) -> Fault {
        match self.kind {
            Condition::PowerLoss => Fault::PowerLoss(self.node, DURATION_MS),
            Condition::Freeze => Fault::Freeze(self.node, DURATION_MS),
            Condition::Isolation => Fault::Isolate(self.node, DURATION_MS),
            Condition::Wipe => Fault::Wipe(self.node, DURATION_MS),
            Condition::Transfer => Fault::Transfer(self.node),
            _ => Fault::Kill(self.node, DURATION_MS),
        }
    }
}

impl fmt::Display for ManualFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.at_ms, self.kind.name(), self.node)
    }
}

impl FromStr for ManualFault {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut parts = text.trim().splitn(3, ':');
        let mut part = || parts.next().unwrap_or_default();
        let (at_ms, name, node) = (part().parse(), part(), part().parse());
        let kind = CONDITIONS.into_iter().find(|kind| kind.name() == name);
        if let (Ok(at_ms), Some(kind), Ok(node)) = (at_ms, kind, node) {
            return Ok(Self { at_ms, kind, node });
        }
        let names = CONDITIONS.map(Condition::name).join(", ");
        Err(format!(
            "`{text}` is no fault like `1200:kill:2`: use milliseconds, one of {names}, and the number of a node"
        ))
    }
}
