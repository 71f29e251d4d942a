//! Reports requests to the program's log.

use std::sync::Arc;

/// Receives reports about requests. A closure with a method's name receives calls only.
pub trait RequestLog: Send + Sync {
    /// Reports a call. The name of an unknown method has no control characters.
    fn called(&self, method: &str);

    /// Returns whether [`Self::answered`] is used.
    fn wants_bodies(&self) -> bool {
        false
    }

    /// Reports an answered call: its parameters, and its result or error, both as JSON.
    fn answered(&self, _method: &str, _params: &str, _answer: &str) {}

    /// Reports a failed call: its parameters as JSON, and the text of the error.
    fn failed(&self, _method: &str, _params: &str, _sentence: &str) {}
}

impl<F: Fn(&str) + Send + Sync> RequestLog for F {
    fn called(&self, method: &str) {
        self(method);
    }
}

/// A log for all connections.
pub type OnRequest = Arc<dyn RequestLog>;
