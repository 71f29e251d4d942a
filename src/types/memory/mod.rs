//! The one memory budget of a process, on which all its members draw.
//!
//! The [`BUDGET`] is the memory that the process really has left. The program [tells how to
//! measure](Budget::measure_with) it, and until then nothing is limited. Work that is about to
//! allocate much memory asks first, with a [`MemoryReservation`] or with [`Budget::grow_buffer`].
//! When memory is short, caches shrink first, and then whatever [clients have not
//! read](Budget::kept_bytes) is evicted.
//!
//! *Invariant.* The budget never changes the result of a log entry.

mod budget;
#[cfg(test)]
mod tests;
mod users;
mod work;

pub use budget::{BUDGET, Budget, Pressure};
pub use users::{Holding, User};
pub use work::{Free, MemoryReservation, Shortage, TraceShare, Turn};
