//! The tasks, channels and threads on which openraft and the application run.

pub mod channels;
pub mod single_thread;
pub(crate) mod workers;
