//! Compiles only while the Rust API of the last release does: `cargo check -p praline-released --tests`.
//!
//! Each crate has a file with its public paths, a full pattern of each struct and enum, an implementation of each
//! trait, and the names of the methods that are not generic. `generate.py COMMIT` writes these files from the sources
//! of a release. An error in them means that programs for that release break: restore the item, and keep the file.

#![cfg(test)]
#![allow(unused, clippy::all, clippy::pedantic)] // nothing here runs

/// Implements each trait with its required items only. Associated types are those of `Base`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stub<Base>(Base);

/// Fails if a struct gains or loses a public field.
macro_rules! fields {
    ($name:ident $(<$($argument:tt $(:: $rest:ident)*),+>)?: $fields:tt) => {
        const _: fn(&$name $(<$($argument $(:: $rest)*),+>)?) = |$name $fields| ();
    };
}

/// Fails if an enum gains or loses a variant, or a field of one. `; _` follows those of a non-exhaustive enum.
macro_rules! variants {
    (
        $name:ident $(<$($argument:tt $(:: $rest:ident)*),+>)?:
        $($variant:ident $({ $($field:tt)* })? $(( $($position:tt)* ))?),+ $(; $other:pat)?
    ) => {
        const _: fn(&$name $(<$($argument $(:: $rest)*),+>)?) = |value| match value {
            $($name::$variant $({ $($field)* })? $(( $($position)* ))? => (),)+
            $($other => (),)?
        };
    };
}

/// Fails if a type loses one of these functions or constants.
macro_rules! items {
    ($type:ty: $($item:ident)+) => {
        const _: fn() = || { $(let _ = <$type>::$item;)+ };
    };
}

/// Fails if a trait loses one of these provided items.
macro_rules! provided {
    ($trait:path: $($item:ident)+) => {
        const _: () = { fn check<Base: $trait>() { $(let _ = Base::$item;)+ } };
    };
}

/// Includes the generated files, which rustfmt would make several times as long. A new crate needs a line in
/// `Cargo.toml`, too.
macro_rules! generated {
    ($($file:literal)+) => { $(include!($file);)+ };
}

generated! {
    "chain.rs" "consensus.rs" "net.rs" "praline.rs" "replica.rs" "rpc.rs" "simulator.rs"
    "solidity.rs" "tab.rs" "types.rs" "upstream.rs"
}
