//! Failpoints: known bugs that the simulator's tests enable, to prove that it finds them.
//!
//! *Invariant.* Failpoints exist only if this crate has debug assertions, as in the `dev` profile, or the feature
//! `failpoints`, which no crate enables. Otherwise [`is_enabled`] is always `false`, and the optimizer removes the bugs.

/// Keeps a test from passing without its bug.
fn require_failpoints() {
    let are_compiled = cfg!(any(debug_assertions, feature = "failpoints"));
    assert!(
        are_compiled,
        "this profile has no failpoints; add `--features praline-types/failpoints`"
    );
}

/// A bug that a test can enable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failpoint {
    /// Reports a vote as saved before it is on disk.
    VoteNotSynced,
    /// Reports log entries as durable before the disk has confirmed them.
    AnsweredBeforeSync,
    /// Truncates the log at a corrupt record as if a crash had cut off the last write.
    CorruptionTruncated,
    /// Reports a checkpoint whose data is not on disk yet, so that the log before it is purged.
    CheckpointNotFlushed,
    /// Leaves the request ids out of a checkpoint.
    CheckpointWithoutRequests,
    /// Stores a snapshot, but keeps the old chain in memory.
    SnapshotLeavesOldHead,
    /// Lets a member vote at once after it lost its disk.
    VotesAfterDataLoss,
    /// Lets a member follow any leader after it lost its disk.
    FollowsAfterDataLoss,
    /// Treats the two voter sets of a joint consensus as one, when a member that lost its disk probes them.
    VoterSetsMerged,
    /// Keeps no marker on disk while a member recovers, so that a crash ends the recovery.
    RecoveryNotMarked,
    /// Ends a recovery when its entries are applied, before they are on disk.
    RecoveryNotSynced,
    /// Reads without waiting for the read index.
    ReadWithoutReadIndex,
    /// Reads at a leader whose lease may have expired.
    LeaseNotChecked,
    /// Applies a retried request again.
    RetryNotDeduplicated,
    /// Applies both copies of a request that occurs twice in one batch.
    DuplicateInBatch,
    /// Keeps a leader's speculative chain after it lost the leadership, and applies entries built on another chain.
    StaleEntryApplied,
    /// Applies some entries twice, and skips the check that would ignore the second time.
    AppliedTwice,
    /// Keeps a leader's speculative chain although its entries were skipped.
    SpeculativeChainKept,
    /// Reports a write as failed although it may still be committed.
    UnknownOutcomeDenied,
    /// Acknowledges a write when it is in the leader's log, before a majority has it.
    AnsweredBeforeCommit,
    /// Confirms a read by acknowledgements of requests that were sent before it.
    StaleAckConfirmsRead,
    /// Lets a member continue although the leader has another history.
    DivergedHistoryAccepted,
    /// Mistakes a lost log for a purged one, if the chain is still stored.
    LostLogTrusted,
    /// Lets a member vote at once after it was restored from a backup.
    BackupVotes,
    /// Accepts messages of members of other clusters.
    ClustersMixed,
    /// Lets a majority of the initial members start a new cluster without the others.
    MajorityBootstraps,
    /// Stays in joint consensus after the leader that began the change has failed.
    ChangeLeftHalf,
    /// Probes only the members of the config when a log is lost.
    ConfigOnlyAsked,
    /// Never responds to writes whose entries arrive in a snapshot.
    SnapshotLeavesWritesOpen,
    /// Refuses writes during a transfer of the leadership, until there is another leader.
    TransferRefusesWrites,
    /// Waits for unresponsive members when a log is lost.
    SilentMembersAwaited,
    /// Proposes a block that was executed with guessed upstream state.
    GuessProposed,
    /// Keeps a purged log although the chain is lost.
    LostChainIgnored,
    /// Uses the maximum read lease, even if the configured timeouts are shorter.
    ReadLeaseNotConfigured,
    /// Ignores responses to heartbeats that take longer than one interval.
    LateHeartbeatsIgnored,
    /// Serves a read when it times out, although its read index is not applied yet.
    ReadServedAtTimeout,
    /// Stops serving reads when the client of one disconnects.
    HangUpEndsReads,
    /// Drops a changed price bump when a stored pool is loaded.
    PriceBumpNotRestored,
    /// Confirms a leader only when all voters have responded.
    ConfirmationNeedsAllVoters,
    /// Removes segments without a directory sync, and treats every gap between segments as corruption.
    GapOfRemovalsRefused,
    /// Marks each entry of a request for many blocks as the last one.
    MiningCompletedEarly,
    /// Assumes that the log of a follower never becomes shorter.
    ShorterLogRefused,
    /// Keeps writes paused if the target of a leadership transfer does not respond.
    TransferKeepsPause,
    /// Panics while the leader processes a transaction or a balance of 13 wei.
    WritePanics,
    /// Stores the main chain's checkpoint without the entries of the named chains before it.
    FlushedLate,
    /// Keeps the named chains in memory when a snapshot replaces them.
    OpenAfterSnapshot,
    /// Serves a deleted chain that is still in memory, also after its name was given to another one.
    OpenAfterDeletion,
    /// Lets pruning drop the outcome of a write while a repeat of it may still be on its way.
    OutcomesDroppedEarly,
    /// Lets a named chain take other writes while its part of a joint entry is on its way.
    ChainMovesAfterItsPart,
    /// Takes a joint entry for applied if one of its chains has stored its part.
    JointEntryReplayedOnce,
}

/// Returns whether the failpoint is enabled.
#[cfg(not(any(debug_assertions, feature = "failpoints")))]
pub const fn is_enabled(_: Failpoint) -> bool {
    false
}

thread_local! {
    static ENABLED: std::cell::Cell<Option<Failpoint>> = const { std::cell::Cell::new(None) };
}

/// Returns whether the failpoint is enabled on this thread.
#[cfg(any(debug_assertions, feature = "failpoints"))]
pub fn is_enabled(failpoint: Failpoint) -> bool {
    ENABLED.get() == Some(failpoint)
}

/// Enables a failpoint on this thread while `work` runs.
pub fn run_with<T>(failpoint: Failpoint, work: impl FnOnce() -> T) -> T {
    require_failpoints();
    ENABLED.set(Some(failpoint));
    let result = work();
    ENABLED.set(None);
    result
}
