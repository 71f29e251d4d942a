//! Finds what answers at a path. HTTP and WebSocket take the same route.

use super::{super::dispatch::Dispatcher, shared::Shared};
use std::sync::Arc;

/// The target of a request.
#[derive(Clone, Debug)]
pub(super) struct Route {
    /// Answers its calls.
    pub(super) dispatcher: Arc<Dispatcher>,
}

impl Route {
    /// Returns the route of a path; `None` if the config names another endpoint.
    pub(super) fn of(path: &str, shared: &Shared) -> Option<Self> {
        let is_endpoint = shared.endpoint.as_ref().is_none_or(|own| own == path);
        is_endpoint.then(|| Self {
            dispatcher: Arc::clone(&shared.dispatcher),
        })
    }
}
