//! Reads many slots in one call of `eth_getStorageValues`, where the server has that method.
//!
//! The first long list is read slot by slot, while one further request tries the method. So a server without it costs
//! no round trip.

use crate::rpc::{Endpoint, Need, RpcCall};
use alloy::primitives::{Address, B256, U256};
use praline_chain::facts::FactKey;
use serde_json::{Value, json, value::RawValue};
use std::collections::{BTreeMap, VecDeque};

/// The number of slots from which the method is worth a try.
const SLOTS_MIN: usize = 16;
/// The number of slots that servers accept in one call.
const CALL_SLOTS_MAX: usize = 1_024;

type Slot = (Address, U256);

/// Returns the slots among `keys`, unless they are few.
pub(super) fn among(keys: &[FactKey]) -> Vec<Slot> {
    let slots = keys.iter().filter_map(|key| match key {
        FactKey::Slot(address, slot) => Some((*address, *slot)),
        _ => None,
    });
    let slots: Vec<_> = slots.collect();
    if slots.len() < SLOTS_MIN {
        Vec::new()
    } else {
        slots
    }
}

pub(super) fn calls(slots: &[Slot], block: &Value) -> Vec<RpcCall> {
    let call = |slots: &[Slot]| {
        let mut by_account = BTreeMap::<Address, Vec<B256>>::new();
        for (address, slot) in slots {
            by_account
                .entry(*address)
                .or_default()
                .push(B256::from(*slot));
        }
        RpcCall::new("eth_getStorageValues", &json!([by_account, block])).needing(Need::Optional)
    };
    slots.chunks(CALL_SLOTS_MAX).map(call).collect()
}

/// Returns the slots with their values, if the responses to [`calls`] have exactly those.
pub(super) fn values(
    slots: &[Slot],
    responses: &[Box<RawValue>],
) -> Option<Vec<(Address, U256, U256)>> {
    let mut found = Vec::with_capacity(slots.len());
    for (slots, response) in slots.chunks(CALL_SLOTS_MAX).zip(responses) {
        let mut by_account: BTreeMap<Address, VecDeque<U256>> =
            serde_json::from_str(response.get()).ok()?;
        for (address, slot) in slots {
            found.push((*address, *slot, by_account.get_mut(address)?.pop_front()?));
        }
        if by_account.values().any(|surplus| !surplus.is_empty()) {
            return None;
        }
    }
    (found.len() == slots.len()).then_some(found)
}

/// Finds out whether the server has the method, once.
pub(super) async fn probe(endpoint: &Endpoint, slots: &[Slot], block: &Value) {
    let Some(first) = slots.get(..1) else { return };
    {
        let mut known = endpoint.reads_many_slots.lock();
        if known.is_some() {
            return;
        }
        *known = Some(false);
    }
    let responses = endpoint.call_once(&calls(first, block)).await;
    let responses: Vec<_> = responses.into_iter().flatten().collect();
    *endpoint.reads_many_slots.lock() = Some(values(first, &responses).is_some());
}
