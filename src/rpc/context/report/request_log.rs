//! Reports requests to the program's log.

use crate::debugger::narration::Narrator;
use std::sync::Arc;

/// Receives reports about requests. Also implemented for closures, which receive only the method name of each call.
pub trait RequestLog: Send + Sync {
    /// Reports a call. Control characters are removed from the name of an unknown method.
    fn called(&self, method: &str);

    /// Returns whether [`Self::answered`] is used.
    fn wants_bodies(&self) -> bool {
        false
    }

    /// Reports a completed call: its parameters, and its result or error, both as JSON.
    fn answered(&self, _method: &str, _params: &str, _response: &str) {}

    /// Reports a failed call: its parameters as JSON, and the text of the error.
    fn failed(&self, _method: &str, _params: &str, _message: &str) {}

    /// Reports a refused origin or host, in a sentence that names the remedy.
    fn refused(&self, _message: &str) {}

    /// Returns the receiver of all reports about the main chain, which also names branches and explains blocks.
    fn narrator(&self) -> Option<Arc<dyn Narrator>> {
        None
    }
}

impl<F: Fn(&str) + Send + Sync> RequestLog for F {
    fn called(&self, method: &str) {
        self(method);
    }
}

/// A log for all connections.
pub type OnRequest = Arc<dyn RequestLog>;
