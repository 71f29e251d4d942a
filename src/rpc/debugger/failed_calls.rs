//! Lists a chain's most recent failed calls and gas estimates, which leave no trace in the chain.

use super::{
    explanations::Failure,
    kept_failures::{FailedCall, FailureId},
};
use crate::protocol::format::{Json, List};
use alloy::primitives::map::DefaultHashBuilder;
use parking_lot::Mutex;
use std::collections::VecDeque;

/// The maximum number of stored calls.
pub(super) const CALLS_MAX: usize = 50;
/// The maximum size of a call's stored input, in bytes.
const INPUT_MAX: usize = 4_096;

#[derive(derive_more::Debug, Default)]
pub(crate) struct RecentFailures {
    /// The newest first.
    calls: Mutex<VecDeque<Listed>>,
    #[debug(skip)]
    hasher: DefaultHashBuilder,
}

#[derive(Debug)]
struct Listed {
    /// Its place among the failures of its chain.
    number: u64,
    fingerprint: u64,
    id: Option<FailureId>,
    count: u64,
    json: Vec<u8>,
}

impl RecentFailures {
    /// Lists a failure in place of an equal one. `keep` gets that one's id, and returns the new id.
    pub(crate) fn add(
        &self,
        call: &FailedCall,
        Failure {
            number,
            repetitions,
            ..
        }: &Failure,
        keep: impl FnOnce(Option<FailureId>) -> Option<FailureId>,
    ) -> Option<FailureId> {
        let fingerprint = call.fingerprint(&self.hasher);
        let mut calls = self.calls.lock();
        let earlier = calls
            .iter()
            .position(|listed| listed.fingerprint == fingerprint);
        let earlier = earlier.and_then(|index| calls.remove(index));
        let id = keep(earlier.as_ref().and_then(|earlier| earlier.id));
        let count = earlier.map_or(0, |earlier| earlier.count) + repetitions;

        let request = &call.call.request;
        let (to, input) = (
            request.to.and_then(|to| to.to().copied()),
            request.input.input().map_or(&[][..], |input| &input[..]),
        );
        let json = Json::object(|o| {
            if let Some(id) = id {
                o.text("id", &id.to_string());
            }
            o.text("method", call.method);
            o.number("count", count);
            o.number("time", call.at_ms);
            for (key, address) in [("from", request.from), ("to", to)] {
                if let Some(address) = address {
                    o.data(key, address);
                }
            }
            o.data("input", &input[..input.len().min(INPUT_MAX)]);
            o.quantity("value", request.value.unwrap_or_default());
            o.text("message", &call.trace.message());
            o.text("text", &call.trace.to_string());
        });
        // In a burst, the first failure of a kind is listed before older ones that were counted.
        let place = calls.partition_point(|listed| listed.number > *number);
        calls.insert(
            place,
            Listed {
                number: *number,
                fingerprint,
                id,
                count,
                json: json.into_bytes(),
            },
        );
        calls.truncate(CALLS_MAX);
        id
    }

    pub(crate) fn json(&self) -> Json {
        let calls = self.calls.lock();
        Json::build(|out| {
            List::write(out, |list| {
                for call in calls.iter() {
                    list.next().extend_from_slice(&call.json);
                }
            });
        })
    }
}
