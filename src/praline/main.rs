//! The `praline` program; all of it is in the library's `cli`.

mod allocator;

use std::process::ExitCode;

fn main() -> ExitCode {
    allocator::release_regularly();
    praline::cli::main()
}
