// The public paths and shapes of `praline_consensus` at 04101697. Written by generate.py.

const _: () = {
    use praline_consensus::{Answer, Application, ApplicationError, AppliedState, BACKUP_SUPERSEDED, CheckpointWork,
        ClusterId, ClusterRecord, Consensus, ConsensusConfig, ConsensusError, ConsensusParts, ConsensusStatus, Entry,
        EntryContent, EntryWindow, INITIAL_MEMBERS_MAX, KnownProtocols, LeaderId, LeaderView, LeaderWatch, LogId,
        MAX_APPEND_BYTES, MAX_ENTRY_BYTES, MemberChange, MemberProgress, Membership, MembershipError, MembershipWatch,
        MemoryLog, MemoryRecord, MemorySpool, MessageKind, NoMarker, PeerCalls, PeerError, PeerService, PriorState,
        Progress, ProposalFuture, ProposeError, RecoveryMarker, SnapshotData, SnapshotSource, SnapshotSpool,
        SpoolWriter, StateMachine, StoredMembership, TimedCalls, Transport, TypeConfig, Vote, Waiting, Workers,
        from_start, half_open, has_gap_after_state, init_log_at, is_initial_member, is_member_name, is_mixed,
        is_same_cluster, is_superseded, member_in, payload_of, recreate_restored_log, restored_record};
    impl<Base: Application> Application for Stub<Base> {
        fn applied_state(&self) -> praline_consensus::AppliedState { loop {} }
        fn apply(&mut self, _: praline_types::LogPosition, _: std::sync::Arc<Vec<u8>>, _:
            Option<&praline_types::Payload>) -> Result<(), praline_consensus::ApplicationError> { loop {} }
        fn checkpoint(&self) -> Result<(praline_consensus::AppliedState, std::sync::Arc<dyn
            praline_consensus::SnapshotSource>), praline_consensus::ApplicationError> { loop {} }
        fn install(&mut self, _: praline_consensus::AppliedState, _: std::sync::Arc<dyn
            praline_consensus::SnapshotSource>) -> Result<(), praline_consensus::ApplicationError> { loop {} }
    }
    provided!(Application: begin_checkpoint);
    fields!(ApplicationError: (_));
    fields!(AppliedState: { position, record });
    impl<Base: ClusterRecord> ClusterRecord for Stub<Base> {
        fn cluster(&self) -> Option<praline_consensus::ClusterId> { loop {} }
        fn join(&self, _: praline_consensus::ClusterId) -> std::io::Result<()> { loop {} }
        fn leave(&self) { loop {} }
        fn draw(&self) -> praline_consensus::ClusterId { loop {} }
        fn of_config(&self) -> praline_consensus::ClusterId { loop {} }
    }
    provided!(ClusterRecord: protocols store_protocols);
    items!(Consensus<praline_net::Tokio>: propose read_index read_index_by_lease wait_applied applied_index id
        cluster_id status waiting lost_votes older_members members_before until_all_are_upgraded leader longest_silence
        watch_leader quorum_is_fresh leader_is_silent trigger_checkpoint fatal stopped stop_because shutdown
        transfer_leadership transfer_leadership_to membership voters_by_config watch_membership change_members
        add_numbered);
    fields!(ConsensusConfig: { cluster_name, heartbeat_ms, election_timeout_min_ms, election_timeout_max_ms,
        checkpoint_every_entries, checkpoint_every_bytes, keep_entries, max_in_flight, shared_clock, bootstrap_majority
        });
    variants!(ConsensusError: Config(_), NotAMember(_), Record(_), Mixed, Storage(_));
    fields!(ConsensusParts<()>: { config, id, members, log, transport, spool, marker, cluster, application, workers });
    fields!(ConsensusStatus: { id, view, votes, committed_index, applied_index, last_log_index, checkpoint_index,
        purged_index, quorum_ack_age, members, stopped });
    items!(EntryWindow: new first last push set_durable read truncate_from purge_through);
    fields!(KnownProtocols: { earlier, members, .. });
    fields!(LeaderView: { role, leader, term });
    items!(LeaderView: leads);
    items!(LeaderWatch<praline_net::Tokio>: current changed leader);
    variants!(MemberChange: Add { member, voter }, Promote(_), Remove(_), Transfer(_));
    items!(MemberChange: gerund);
    fields!(MemberProgress: { member, voter, matched });
    fields!(Membership: { members, voters, index });
    items!(Membership: precedes named name no_majority);
    variants!(MembershipError: NotLeader { leader }, NoMajority { change, voters, needed, up, down }, WouldStop {
        change, voters, needed, up, down }, LastVoter(_), Unknown { name, names }, Taken { what, value, by }, Name(_),
        Unreachable { address, other, theirs }, TooMany, Voter(_), Learner(_), Down { name, address }, Behind { name,
        entries }, NoSuccessor(_), TransferFailed(_), Busy, Uncertain, Alone, Stopped(_), Recovering(_));
    items!(MembershipWatch<praline_net::Tokio>: changed);
    items!(MemoryLog: new);
    items!(MemoryRecord: new);
    variants!(MessageKind: Consensus, Bulk, Application, Fault);
    impl<Base: PeerCalls> PeerCalls for Stub<Base> {
        fn call(&self, _: praline_types::MemberId, _: alloy::primitives::Bytes, _: std::time::Duration) ->
            futures::future::BoxFuture<'static, Result<alloy::primitives::Bytes, praline_consensus::PeerError>> { loop
            {} }
        fn reachable(&self, _: praline_types::MemberId) -> bool { loop {} }
    }
    provided!(PeerCalls: is_stopped);
    variants!(PeerError: Unreachable(_), Lost(_), TimedOut(_, _), Overloaded(_), Refused(_), TooLarge { bytes,
        limit_bytes });
    items!(PeerError: may_have_happened);
    impl<Base: PeerService> PeerService for Stub<Base> {
        fn handle(&self, _: praline_types::MemberId, _: alloy::primitives::Bytes) -> futures::future::BoxFuture<'static,
            alloy::primitives::Bytes> { loop {} }
    }
    variants!(PriorState: New, Unused, Complete, Lost);
    items!(PriorState: is_member);
    items!(Progress: applied advance end wait);
    variants!(ProposeError: NotLeader { leader }, Unknown { leader }, NoQuorum, Overloaded { limit }, Stopped(_));
    impl<Base: RecoveryMarker> RecoveryMarker for Stub<Base> {
        fn is_set(&self) -> bool { loop {} }
        fn set(&self, _: bool) -> std::io::Result<()> { loop {} }
    }
    fields!(SnapshotData: (_));
    impl<Base: SnapshotSource> SnapshotSource for Stub<Base> {
        fn chunks(&self) -> std::io::Result<Box<dyn Iterator<Item = std::io::Result<Vec<u8>>> + Send>> { loop {} }
    }
    impl<Base: SnapshotSpool> SnapshotSpool for Stub<Base> {
        fn create(&self) -> std::io::Result<Box<dyn praline_consensus::SpoolWriter>> { loop {} }
    }
    impl<Base: SpoolWriter> SpoolWriter for Stub<Base> {
        fn write(&mut self, _: &[u8]) -> std::io::Result<()> { loop {} }
        fn finish(self: Box<Self>) -> std::io::Result<std::sync::Arc<dyn praline_consensus::SnapshotSource>> { loop {} }
    }
    impl<Base: Transport> Transport for Stub<Base> {
        fn send(&self, _: praline_types::MemberId, _: praline_consensus::MessageKind, _: alloy::primitives::Bytes) ->
            futures::future::BoxFuture<'static, Result<alloy::primitives::Bytes, praline_consensus::PeerError>> { loop
            {} }
        fn reachable(&self, _: praline_types::MemberId) -> bool { loop {} }
        fn serve(&self, _: praline_consensus::MessageKind, _: Option<std::sync::Arc<dyn
            praline_consensus::PeerService>>) { loop {} }
    }
    provided!(Transport: is_stopped connect_members);
    variants!(Waiting: Members { missing }, Voters { missing, needed, are_empty }, Majority { missing, needed });
};
const _: () = { use praline_consensus::{fuzz_messages}; };
const _: () = { use praline_consensus::channels::{SyncMpsc, SyncMutex, SyncOneshot, SyncOneshotSender, SyncReceiver,
    SyncSender, SyncWatch, SyncWatchReceiver, SyncWatchSender, SyncWeakSender}; };
const _: () = {
    use praline_consensus::disk::{AnyLog, DiskLog, Folder, LogError, LogFile, LogReader, Sizes};
    variants!(AnyLog<praline_net::Tokio>: Disk(_), Memory(_));
    items!(DiskLog<praline_net::Tokio>: open purge_and_close open_on close write_on_own_thread failure);
    impl<Base: Folder> Folder for Stub<Base> {
        fn path(&self) -> &std::path::Path { loop {} }
        fn list(&self) -> std::io::Result<Vec<String>> { loop {} }
        fn create(&self, _: &str) -> std::io::Result<std::sync::Arc<dyn praline_consensus::disk::LogFile>> { loop {} }
        fn open(&self, _: &str) -> std::io::Result<std::sync::Arc<dyn praline_consensus::disk::LogFile>> { loop {} }
        fn rename(&self, _: &str, _: &str) -> std::io::Result<()> { loop {} }
        fn remove(&self, _: &str) -> std::io::Result<()> { loop {} }
        fn sync(&self) -> std::io::Result<()> { loop {} }
    }
    provided!(Folder: open_to_read delay has_threads);
    variants!(LogError: InUse { path }, Damaged { path, reason }, Older { path }, Newer { path, found, known },
        Committed { path, from, committed }, Full { path }, Io { path, source });
    impl<Base: LogFile> LogFile for Stub<Base> {
        fn length(&self) -> std::io::Result<u64> { loop {} }
        fn read_at(&self, _: &mut [u8], _: u64) -> std::io::Result<()> { loop {} }
        fn write_at(&self, _: &[u8], _: u64) -> std::io::Result<()> { loop {} }
        fn sync(&self) -> std::io::Result<()> { loop {} }
        fn sync_all(&self) -> std::io::Result<()> { loop {} }
    }
    provided!(LogFile: write_durably);
    items!(LogReader: open purged committed last entry);
    fields!(Sizes: { segment_bytes, window_bytes });
};
const _: () = { use praline_consensus::disk::{fuzz_segment}; };
const _: () = {
    use praline_consensus::disk::recovery_marker::{FileMarker};
    items!(FileMarker: new);
};
const _: () = {
    use praline_consensus::single_thread::{Ended, Instant, JoinHandle, LocalExecutor, SingleThread, Timeout};
    impl<Base: LocalExecutor> LocalExecutor for Stub<Base> {
        type Timer = Base::Timer;
        type Rng = Base::Rng;
        fn spawn(_: impl Future<Output = ()> + openraft::OptionalSend + 'static) { loop {} }
        fn now() -> std::time::Duration { loop {} }
        fn sleep(_: std::time::Duration) -> Self::Timer { loop {} }
        fn sleep_until(_: std::time::Duration) -> Self::Timer { loop {} }
        fn rng() -> Self::Rng { loop {} }
    }
};
const _: () = {
    use praline_consensus::test_machine::{Content, List};
    fields!(Content: { items, stored });
    fields!(List: { poison, .. });
    items!(List: items len after_crash);
};
