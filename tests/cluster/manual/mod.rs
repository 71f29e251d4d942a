//! Tests that the manual and the examples are true.

mod examples;
mod properties;
mod readme;
