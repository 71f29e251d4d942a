//! The state of a forked network: `source` is the interface to its upstream node, and `fetcher` brings its values into
//! the log.

mod base;
pub(crate) mod fetcher;
pub mod source;
