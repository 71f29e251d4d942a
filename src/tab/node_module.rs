//! The node as a WebAssembly module, which exports the functions of the library.
//!
//! Cargo compiles the library for the simulator's module in any case. Linking that build here
//! avoids a second one as a `cdylib`.

use praline_tab as _;

fn main() {}
