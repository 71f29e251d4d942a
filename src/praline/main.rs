//! The `praline` program; all of it is in the library's `cli`.

use std::process::ExitCode;

fn main() -> ExitCode {
    praline_allocator::release_regularly();
    praline::cli::main()
}
