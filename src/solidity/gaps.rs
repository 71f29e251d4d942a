//! Defines what a report does not know, and counts the code that ran without an artifact.

use crate::{Project, decode::is_standard};
use alloy::primitives::Address;
use praline_chain::evm::trace::paths::Frame;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};

/// The number of addresses whose calls are counted apart.
const ADDRESSES_MAX: usize = 256;

/// Something that a report lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// What it is.
    pub kind: GapKind,
    /// A sentence for the user.
    pub message: String,
    /// The number of lines that the report leaves out for it; `None` if that is not known.
    pub lines: Option<usize>,
}

/// The kinds of gaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum GapKind {
    /// Code ran that fits no artifact.
    UnknownCode,
    /// A contract ran whose source map is missing, or does not fit its code.
    UnfitMap,
    /// A source differs from the text that was compiled.
    EditedSource,
    /// An artifact cannot be read, or lacks its sources.
    UnreadableArtifact,
    /// A contract is written in Vyper.
    NotSolidity,
    /// Any other.
    #[serde(other)]
    Other,
}

/// The frames whose code fits no artifact.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UnknownCode {
    calls: u64,
    creations: u64,
    addresses: BTreeMap<Address, u64>,
}

impl UnknownCode {
    /// Adds the frames of one execution. Clones, mocks and the CREATE2 deployer need no artifact.
    pub fn add(&mut self, frames: &[Frame], project: &Project) {
        let mut is_known = HashMap::new();
        for frame in frames.iter().filter(|frame| !frame.code.is_empty()) {
            let search = || {
                is_standard(&frame.code, frame.address)
                    || project
                        .contract(&frame.code, frame.address.is_none())
                        .is_some()
            };
            if *is_known
                .entry((frame.code.as_ptr(), frame.code.len()))
                .or_insert_with(search)
            {
                continue;
            }
            match frame.address {
                Some(address) => {
                    self.calls += 1;
                    self.count(address, 1);
                }
                None => self.creations += 1,
            }
        }
    }

    fn count(&mut self, address: Address, calls: u64) {
        if self.addresses.len() < ADDRESSES_MAX || self.addresses.contains_key(&address) {
            *self.addresses.entry(address).or_default() += calls;
        }
    }

    /// Adds other counts.
    pub fn merge(&mut self, other: &Self) {
        self.calls += other.calls;
        self.creations += other.creations;
        for (address, calls) in &other.addresses {
            self.count(*address, *calls);
        }
    }

    /// Returns the gap, if any such code ran. It can only add to what a report has.
    pub fn gap(&self) -> Option<Gap> {
        let counts = [(self.calls, "call"), (self.creations, "creation")].into_iter();
        let counts: Vec<_> = counts
            .filter(|(count, _)| *count > 0)
            .map(|(count, noun)| counted(count, noun))
            .collect();
        let most = self.addresses.iter().max_by_key(|(_, calls)| **calls);
        let most = most.map_or_default(|(address, _)| format!(", most at {address}"));
        (!counts.is_empty()).then(|| Gap {
            kind: GapKind::UnknownCode,
            message: format!(
                "{} ran code without an artifact{most}; what that code did is not counted",
                counts.join(" and ")
            ),
            lines: Some(0),
        })
    }
}

/// Returns a number with its noun, such as `2 calls`.
pub(crate) fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
