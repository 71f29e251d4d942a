//! Tests that the manual and the examples are true.

mod examples;
mod links;
mod operating;
mod properties;
mod readme;
mod tools;
mod transcripts;
