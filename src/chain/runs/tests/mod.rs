//! Tests of the core that look at its results through calls and traces.
#![allow(clippy::unwrap_used)]

pub(crate) mod amsterdam;
mod imported;
mod mocks;
