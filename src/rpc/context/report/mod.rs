//! Reports on calls for the node's operator: the log of requests, usage and metrics.

#[cfg(feature = "server")]
pub(crate) mod metrics;
pub(crate) mod request_log;
pub(crate) mod usage;
