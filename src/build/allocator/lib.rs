//! The program's allocator, and the return of its free memory to the system.
//!
//! As a crate of its own, it is optimized even where `praline` is not. Only `main.rs` may name it, because that links
//! it, and a program that uses Praline as a library chooses its own allocator.

#![doc(hidden)]

use std::{thread, time::Duration};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Half of the time after which mimalloc gives up a free page.
const INTERVAL: Duration = Duration::from_millis(500);

/// Makes the allocator map further memory in small arenas, because a `ulimit` also counts their
/// unused parts. Large objects get their own mappings, which end with them. Small ones must stay in
/// arenas, because free space in other mappings is hardly reused.
///
/// Call it before any thread starts.
pub fn map_sparingly() {
    // Both are in KiB.
    mimalloc::option_set(mimalloc::sys::mi_option_arena_reserve, 32 << 10);
    mimalloc::option_set(mimalloc::sys::mi_option_arena_max_object_size, 4 << 10);
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    share_one_glibc_arena();
}

/// Keeps glibc from reserving 64 MiB of address space for each thread, which `ulimit -v` counts.
/// Only the C library's own small allocations go there, so the threads hardly compete for it.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[allow(unsafe_code, reason = "no library wraps this call")]
fn share_one_glibc_arena() {
    // SAFETY: `mallopt` takes two integers, and the program has only one thread at this point.
    unsafe { libc::mallopt(libc::M_ARENA_MAX, 1) };
}

/// Lets an idle process shrink. By itself, mimalloc returns free pages only while it is busy.
pub fn release_regularly() {
    // A free page is kept for one second instead of four.
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_mult, 1);
    // Without this thread the process only stays larger.
    let _ = thread::Builder::new()
        .name("allocator".to_owned())
        .spawn(|| {
            loop {
                thread::sleep(INTERVAL);
                mimalloc::collect(false);
            }
        });
}
