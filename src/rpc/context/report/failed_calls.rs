//! Stores the node's most recent failed calls and gas estimates, which leave no trace in the chain.

use crate::protocol::format::{Json, List};
use alloy::primitives::{Address, Bytes};
use parking_lot::Mutex;
use praline_solidity::StackTrace;
use std::collections::VecDeque;

/// The maximum number of stored calls.
const CALLS_MAX: usize = 50;
/// The maximum size of a call's stored input, in bytes.
const INPUT_MAX: usize = 4_096;

/// A call or an estimate that failed.
#[derive(Debug)]
pub(crate) struct FailedCall {
    pub(crate) method: &'static str,
    /// Unix milliseconds.
    pub(crate) at_ms: u64,
    pub(crate) from: Option<Address>,
    pub(crate) to: Option<Address>,
    pub(crate) input: Bytes,
}

/// The calls as JSON, the newest first.
#[derive(Debug, Default)]
pub(crate) struct RecentFailures(Mutex<VecDeque<Vec<u8>>>);

impl RecentFailures {
    pub(crate) fn add(&self, call: &FailedCall, trace: &StackTrace) {
        let json = Json::object(|o| {
            o.text("method", call.method);
            o.number("time", call.at_ms);
            for (key, address) in [("from", call.from), ("to", call.to)] {
                if let Some(address) = address {
                    o.data(key, address);
                }
            }
            o.data("input", &call.input[..call.input.len().min(INPUT_MAX)]);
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
