//! Has no code. Cargo resolves features for the packages that a command names, so `cargo test -p X` would build alloy and
//! revm anew for each member. As a dev-dependency of all members, this crate makes their tests share one build.
//!
//! Builds without tests do not see it.

pub mod layers;
