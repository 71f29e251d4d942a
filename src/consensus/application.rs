//! Defines the state machine to which the log is applied.

use praline_types::{LogPosition, Payload};
use std::{fmt, io, sync::Arc};

/// An error after which the node must stop, because its state cannot be trusted or stored.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ApplicationError(pub String);

/// A snapshot of the application's state. Each chunk has at most 1 MiB; the snapshot can be read repeatedly.
pub trait SnapshotSource: Send + Sync + fmt::Debug {
    /// Returns the chunks in order.
    fn chunks(&self) -> io::Result<Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send>>;
}

/// The position of the application's stored state.
#[derive(Clone, Debug, Default)]
pub struct AppliedState {
    /// The last applied entry; `None` for a new application.
    pub position: Option<LogPosition>,
    /// The consensus metadata (log id, membership, cluster id) that was passed in with this entry.
    pub record: Vec<u8>,
}

/// Takes a checkpoint, as [`Application::checkpoint`] does, without access to the application.
pub type CheckpointWork =
    Box<dyn FnOnce() -> Result<(AppliedState, Arc<dyn SnapshotSource>), ApplicationError> + Send>;

/// Applies committed entries in order, and creates and installs snapshots of its state.
///
/// Its storage may lag behind the log: after a restart the entries after [`AppliedState::position`] are applied again.
pub trait Application: Send + Sync + 'static {
    /// Returns the position of the stored state.
    fn applied_state(&self) -> AppliedState;

    /// Applies one committed entry. `record` must be stored atomically with the entry's effects. Raft's own entries (a
    /// membership, a new leader's blank entry) have no payload.
    fn apply(
        &mut self,
        position: LogPosition,
        record: Arc<Vec<u8>>,
        payload: Option<&Payload>,
    ) -> Result<(), ApplicationError>;

    /// Makes all applied entries durable and returns a snapshot of the state with its record. The log before it may
    /// then be purged. The call is cheap: the bytes are read when a peer needs them.
    fn checkpoint(&self) -> Result<(AppliedState, Arc<dyn SnapshotSource>), ApplicationError>;

    /// Returns a job that takes a checkpoint of at least the entries applied so far. Later entries are applied while
    /// the job runs, because reads wait for them.
    fn begin_checkpoint(&self) -> CheckpointWork {
        let taken = self.checkpoint();
        Box::new(move || taken)
    }

    /// Replaces the state with a peer's snapshot.
    fn install(
        &mut self,
        stored: AppliedState,
        snapshot: Arc<dyn SnapshotSource>,
    ) -> Result<(), ApplicationError>;
}
