//! The program's allocator, and the return of its free memory to the system.
//!
//! As a crate of its own, it is optimized even where `praline` is not. Only `main.rs` may name it, because that links
//! it, and a program that uses Praline as a library chooses its own allocator.

#![doc(hidden)]

use std::{ffi::c_long, thread, time::Duration};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Half of the time after which mimalloc gives up a free page.
const INTERVAL: Duration = Duration::from_millis(500);

const ARENA_KIB: c_long = 32 << 10;
const SMALL_OBJECT_KIB: c_long = 4 << 10;

/// Makes the allocator map further memory in small arenas, because a `ulimit` also counts their
/// unused parts. Large objects get their own mappings, which end with them, so that the next
/// request finds that memory free. Small ones must stay in arenas, because free space in other
/// mappings is hardly reused.
///
/// Call it before any thread starts.
pub fn map_sparingly() {
    mimalloc::option_set(mimalloc::sys::mi_option_arena_reserve, ARENA_KIB);
    let_arenas_take_large_objects(false);
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    share_one_glibc_arena();
}

/// Arenas are never unmapped. Once they have taken most of what a `ulimit` allows, their free pages
/// are the only place left for large objects.
fn let_arenas_take_large_objects(is_allowed: bool) {
    let kib = if is_allowed {
        ARENA_KIB
    } else {
        SMALL_OBJECT_KIB
    };
    mimalloc::option_set(mimalloc::sys::mi_option_arena_max_object_size, kib);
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
///
/// After [`map_sparingly`], pass a function that tells whether the process can hardly map any more.
pub fn release_regularly(is_mapped_out: Option<fn() -> bool>) {
    // A free page is kept for one second instead of four.
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_mult, 1);
    // Without this thread the process only stays larger.
    let _ = thread::Builder::new()
        .name("allocator".to_owned())
        .spawn(move || {
            loop {
                thread::sleep(INTERVAL);
                mimalloc::collect(false);
                if let Some(is_mapped_out) = is_mapped_out {
                    let_arenas_take_large_objects(is_mapped_out());
                }
            }
        });
}
