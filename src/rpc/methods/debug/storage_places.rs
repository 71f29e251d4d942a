//! `cluster_storagePlaces`: names slots for the explorer. The caller brings the layout, because the
//! page also has artifacts that a user has dropped on it, and those of replaced implementations.

use crate::{
    context::call::{Call, RpcResult},
    debugger::traces::run_traced,
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument, Input},
    },
};
use alloy::primitives::{Bytes, U256, keccak256};
use praline_chain::evm::trace::TraceError;
use praline_solidity::storage::{Layout, Place};

pub(super) const METHODS: &[Method] = methods![
    beside_reads "cluster_storagePlaces" => places;
];

/// The limits on the JSON of a layout and of a result. `docs/limits.md` states them.
const LAYOUT_BYTES_MAX: usize = 1 << 20;
const RESULT_BYTES_MAX: usize = 16 << 20;

impl Argument for Layout {
    fn read(json: Input<'_>) -> Result<Self, String> {
        if json.len() > LAYOUT_BYTES_MAX {
            return Err(format!(
                "a layout may have at most {LAYOUT_BYTES_MAX} bytes"
            ));
        }
        serde_json::from_str(json.text)
            .map(Self::bounded)
            .map_err(|_| "not a storage layout with `storage` and `types`".to_owned())
    }
}

/// Returns the list of places in each slot. `hashed` has the inputs of an execution's hashes.
async fn places(call: Call, layout: Layout, slots: Vec<U256>, hashed: Vec<Bytes>) -> RpcResult {
    run_traced(&call, None, move |_, limits, _| {
        let preimages = hashed
            .into_iter()
            .map(|input| (keccak256(&input), input.into()))
            .collect();
        let mut json = b"[".to_vec();
        for (index, slot) in slots.into_iter().enumerate() {
            if limits.stopwatch.is_over() {
                return Err(TraceError::Timeout.into());
            }
            if json.len() > RESULT_BYTES_MAX {
                return Err(RpcError::invalid_argument(
                    1,
                    "too many slots for one request",
                ));
            }
            json.extend((index > 0).then_some(b','));
            serde_json::to_writer(&mut json, &Place::all_at(slot, [&layout], &preimages))
                .map_err(|error| RpcError::internal(error.to_string()))?;
        }
        json.push(b']');
        Ok(Json::raw(json))
    })
    .await
}
