//! Lists a chain's most recent failed calls and gas estimates, which leave no trace in the chain.

use super::kept_failures::{FailedCall, FailureId};
use crate::protocol::format::{Json, List};
use parking_lot::Mutex;
use praline_solidity::StackTrace;
use std::collections::VecDeque;

/// The maximum number of stored calls.
const CALLS_MAX: usize = 50;
/// The maximum size of a call's stored input, in bytes.
const INPUT_MAX: usize = 4_096;

/// The calls as JSON, the newest first.
#[derive(Debug, Default)]
pub(crate) struct RecentFailures(Mutex<VecDeque<Vec<u8>>>);

impl RecentFailures {
    pub(crate) fn add(&self, id: Option<FailureId>, call: &FailedCall, trace: &StackTrace) {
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
            o.number("time", call.at_ms);
            for (key, address) in [("from", request.from), ("to", to)] {
                if let Some(address) = address {
                    o.data(key, address);
                }
            }
            o.data("input", &input[..input.len().min(INPUT_MAX)]);
            o.quantity("value", request.value.unwrap_or_default());
            o.text("message", &trace.message());
            o.text("text", &trace.to_string());
        });
        let mut calls = self.0.lock();
        calls.push_front(json.into_bytes());
        calls.truncate(CALLS_MAX);
    }

    pub(crate) fn json(&self) -> Json {
        let calls = self.0.lock();
        Json::build(|out| {
            List::write(out, |list| {
                for call in calls.iter() {
                    list.next().extend_from_slice(call);
                }
            });
        })
    }
}
