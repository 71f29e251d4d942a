//! Reports on calls for the node's operator: printed output, recent failures and metrics.

pub(crate) mod explanations;
pub(crate) mod failed_calls;
pub(crate) mod kept_failures;
#[cfg(feature = "server")]
pub(crate) mod metrics;
pub(crate) mod missing_code;
pub(crate) mod narration;
pub(crate) mod printer;
pub(crate) mod printing;
pub(crate) mod request_log;
mod seen;
pub(crate) mod usage;
