//! Lists and searches frames for Otterscan.

use super::CallRecorder;
use alloy::primitives::{Address, Bytes, U256};
use serde::Serialize;
use std::collections::BTreeSet;

/// A frame in Otterscan's list.
#[derive(Serialize)]
struct Entry<'a> {
    #[serde(rename = "type")]
    kind: &'static str,
    depth: usize,
    from: Address,
    to: Option<Address>,
    value: Option<U256>,
    input: &'a Bytes,
    output: &'a Bytes,
}

impl CallRecorder {
    /// Returns the JSON of `ots_traceTransaction`. As in Erigon, DELEGATECALL and STATICCALL have no value.
    pub(in super::super) fn otterscan(&self) -> Result<String, serde_json::Error> {
        let mut depths = vec![0_usize; self.frames.len()];
        let entries: Vec<_> = self
            .frames
            .iter()
            .enumerate()
            .map(|(index, frame)| {
                for child in &frame.children {
                    depths[*child] = depths[index] + 1;
                }
                Entry {
                    kind: frame.kind,
                    depth: depths[index],
                    from: frame.from,
                    to: frame.to,
                    value: frame
                        .value
                        .filter(|_| !matches!(frame.kind, "DELEGATECALL" | "STATICCALL")),
                    input: &frame.input,
                    output: &frame.output,
                }
            })
            .collect();
        serde_json::to_string(&entries)
    }

    /// Returns the senders and recipients of all frames.
    pub(in super::super) fn addresses(&self) -> BTreeSet<Address> {
        let ends = self
            .frames
            .iter()
            .flat_map(|frame| [Some(frame.from), frame.to]);
        ends.flatten().collect()
    }

    /// Returns the sender of the successful creation of a contract.
    pub(in super::super) fn creator_of(&self, contract: Address) -> Option<Address> {
        let mut creations = self.creations();
        creations.find_map(|(created, creator)| (created == contract).then_some(creator))
    }

    /// Contracts that were created and stayed, each with its creator.
    pub(in super::super) fn creations(&self) -> impl Iterator<Item = (Address, Address)> {
        let mut created = Vec::new();
        let mut undone = vec![false; self.frames.len()];
        for (index, frame) in self.frames.iter().enumerate() {
            undone[index] |= frame.error.is_some();
            if undone[index] {
                for child in &frame.children {
                    undone[*child] = true;
                }
            } else if let (true, Some(contract)) = (frame.is_create(), frame.to) {
                created.push((contract, frame.from));
            }
        }
        created.into_iter()
    }
}
