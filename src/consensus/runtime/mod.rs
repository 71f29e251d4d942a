//! The tasks, channels and threads on which openraft and the application run.
//!
//! `single_thread` and `channels` are openraft's runtime for browser tabs and the simulator; `praline-net` has the one
//! on tokio. `workers` moves the application's work off openraft's tasks.
//!
//! *Invariant.* Nothing here spawns a thread or reads the system's clock: the caller provides both.

pub mod channels;
pub mod single_thread;
pub(crate) mod workers;
