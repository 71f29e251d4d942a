//! Call traces that were recorded once, and serve blocks that cannot be executed again because their state is absent.
//!
//! A dump has the calls of each transaction, and a load stores them in the archive. A transaction without them has one
//! call, which follows from its receipt.

mod block;
mod recording;
#[cfg(test)]
mod tests;

pub use block::RecordedBlock;
pub use recording::write_traced;
