//! The `praline` program; all of it is in the library's `cli`.

use std::process::ExitCode;

fn main() -> ExitCode {
    #[cfg(target_os = "linux")]
    if [rlimit::Resource::DATA, rlimit::Resource::AS]
        .iter()
        .any(|resource| {
            resource
                .get_soft()
                .is_ok_and(|limit| limit != rlimit::INFINITY)
        })
    {
        praline_allocator::map_sparingly();
    }
    praline_allocator::release_regularly();
    praline::cli::main()
}
