//! The `praline` program; all of it is in the library's `cli`.

use std::process::ExitCode;

fn main() -> ExitCode {
    if praline::cli::has_scarce_memory() {
        praline_allocator::map_sparingly();
        praline_allocator::release_regularly(Some(praline::cli::is_mapped_out));
    } else {
        praline_allocator::release_regularly(None);
    }
    praline::cli::main()
}
