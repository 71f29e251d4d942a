// The public paths and shapes of `praline_types` at 04101697. Written by generate.py.

const _: () = {
    use praline_types::{ByteBudget, LogIndex, LogPosition, Member, MemberId, MemberStatus, Payload, PublicKey,
        RequestId, Reservation, Role, Term, feature_gate, is_loopback, is_loopback_host, majority, parsed_json_bytes,
        split_address};
    items!(ByteBudget: new limit refusals reserve);
    fields!(LogPosition: { term, index });
    fields!(Member: { name, public_key, peer_address, rpc_address });
    fields!(MemberStatus: { id, member, role, reachable, match_index });
    fields!(Payload: (_));
    fields!(PublicKey: (_));
    fields!(RequestId: (_));
    items!(RequestId: ORIGIN_BYTES has_origin_of);
    items!(Reservation: grow);
    variants!(Role: Leader, Follower, Candidate, Learner);
    items!(Role: name);
};
const _: () = {
    use praline_types::failpoint::{ChainFailpoint, Failpoint, is_enabled, run_with};
    variants!(ChainFailpoint: FlushedLate, OpenAfterSnapshot, OpenAfterDeletion; _);
    items!(ChainFailpoint: is_enabled is_enabled);
    variants!(Failpoint: VoteNotSynced, AnsweredBeforeSync, CorruptionTruncated, CheckpointNotFlushed,
        CheckpointWithoutRequests, SnapshotLeavesOldHead, VotesAfterDataLoss, FollowsAfterDataLoss, VoterSetsMerged,
        RecoveryNotMarked, RecoveryNotSynced, ReadWithoutReadIndex, LeaseNotChecked, RetryNotDeduplicated,
        DuplicateInBatch, StaleEntryApplied, AppliedTwice, SpeculativeChainKept, UnknownOutcomeDenied,
        AnsweredBeforeCommit, StaleAckConfirmsRead, DivergedHistoryAccepted, LostLogTrusted, BackupVotes, ClustersMixed,
        MajorityBootstraps, ChangeLeftHalf, ConfigOnlyAsked, SnapshotLeavesWritesOpen, TransferRefusesWrites,
        SilentMembersAwaited, GuessProposed, LostChainIgnored, ReadLeaseNotConfigured, LateHeartbeatsIgnored,
        ReadServedAtTimeout, HangUpEndsReads, PriceBumpNotRestored, ConfirmationNeedsAllVoters, GapOfRemovalsRefused,
        MiningCompletedEarly, ShorterLogRefused, TransferKeepsPause, WritePanics);
};
const _: () = {
    use praline_types::memory::{TraceShare, cache_bytes, set_shares, take_trace_peak};
    items!(TraceShare: grow);
};
const _: () = { use praline_types::task::{BlockingRunner, block_in_place, block_in_place_if, panic_message,
    set_blocking_runner, yield_now}; };
const _: () = {
    use praline_types::volatile::{Volatile, is_volatile};
    items!(Volatile: new);
};
