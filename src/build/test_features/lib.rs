//! Has no code. Cargo resolves features for the packages that a command names, so `cargo test -p X` would build alloy and
//! revm anew for each member. As a dev-dependency of all members, this crate makes their tests share one build.
//!
//! `src/build/one_build` gives `cargo run` the same features. `cargo install` and released binaries
//! do not get them.

pub mod layers;
