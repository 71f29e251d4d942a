// The public paths and shapes of `praline_replica` at 04101697. Written by generate.py.

const _: () = {
    use praline_replica::{Applier, CertificateError, EventHook, EventSink, MINE_COUNT_MAX, MembersChange, Prepared,
        RaftLog, Reads, Replica, ReplicaConfig, Siblings, Sign, StartError, follow_members, prepare};
    items!(Applier: chain);
    variants!(CertificateError: NoKey, TooFew { number, signed, quorum, limit_ms }, NoIndex(_), Store(_));
    fields!(MembersChange: { members, connected });
    items!(Prepared: limit_chains applier applied_state stored_index chain start);
    items!(RaftLog<praline_net::Tokio>: new);
    variants!(Reads: Linearizable, Local);
    items!(Replica: declare_config has_unshared_config spec_in_force share_config run_chains serve_peer
        has_pending_writes set_key set_key_and_upstream set_upstream set_after_reset set_keep_history join set_outage
        set_filling);
    fields!(ReplicaConfig: { id, members, timeout_ms, reads, limits });
    items!(ReplicaConfig: located);
    variants!(StartError: Checkpoint(_), Store(_), Malformed(_));
};
const _: () = { use praline_replica::{fuzz_messages}; };
const _: () = {
    use praline_replica::api::{Backend, ChainEvent, ClusterStatus, MemberChange, MembershipError, ReadError,
        Unavailable, Unfinished, WriteError, is_member_name};
    impl<Base: Backend> Backend for Stub<Base> {
        fn write(&self, _: praline_chain::command::Write) -> futures::future::BoxFuture<'_,
            Result<praline_chain::command::Outcome, praline_replica::api::WriteError>> { loop {} }
        fn read(&self) -> futures::future::BoxFuture<'_, Result<std::sync::Arc<praline_chain::Chain>,
            praline_replica::api::ReadError>> { loop {} }
        fn local(&self) -> std::sync::Arc<praline_chain::Chain> { loop {} }
        fn archive(&self) -> &std::sync::Arc<praline_chain::archive::Archive> { loop {} }
        fn status(&self) -> praline_replica::api::ClusterStatus { loop {} }
        fn change_members(&self, _: praline_consensus::MemberChange) -> futures::future::BoxFuture<'_,
            Result<praline_types::MemberId, praline_consensus::MembershipError>> { loop {} }
        fn now_ms(&self) -> u64 { loop {} }
    }
    provided!(Backend: write_extension write_once cluster_id certificate fetch_facts fork call_upstream set_upstream_url
        add_chaos_url upstream branch_point after_each_event observe watch_failures has_member_before ask_observer
        kept_history peers chains refresh fork_once refresh_once memory_shortage warnings);
    variants!(ChainEvent: Block(_), Removed(_), Transaction(_), Entry(_), Console(_), Diverged(_), Replaced);
    fields!(ClusterStatus: { node, name, role, votes, leader, term, commit_index, applied_index, blocked, members });
    variants!(ReadError: Unavailable(_));
    fields!(Unavailable: { unfinished, term, known_leader, retry_after_ms, may_happen, outage });
    variants!(Unfinished: Write { leader, waited_ms }, Read { leader, waited_ms }, Confirmation { leader, waited_ms });
    variants!(WriteError: Rejected(_), Unavailable(_));
};
const _: () = {
    use praline_replica::assemble::{AssembleError, ConsensusSetup, MemberStorage, OpenedMember, RunningMember,
        StartedMember};
    variants!(AssembleError: Store(_), Chain(_), Log(_), Io(_), ChainMissing(_), BackupSuperseded, Consensus(_));
    fields!(ConsensusSetup: { config, id, members, transport, cluster, workers });
    impl<Base: MemberStorage<praline_net::Tokio>> MemberStorage<praline_net::Tokio> for Stub<Base> {
        fn chain_name(&self) -> String { loop {} }
        fn open_chain(&self) -> Result<std::sync::Arc<dyn praline_chain::archive::Store>,
            praline_replica::assemble::AssembleError> { loop {} }
        fn has_log(&self) -> bool { loop {} }
        fn open_log(&self) -> Result<Option<praline_consensus::disk::DiskLog<praline_net::Tokio>>,
            praline_replica::assemble::AssembleError> { loop {} }
        fn remove_log(&self) -> std::io::Result<()> { loop {} }
        fn remove_all(&self) -> std::io::Result<()> { loop {} }
        fn mark(&self) -> std::sync::Arc<dyn praline_consensus::RecoveryMarker> { loop {} }
        fn cluster(&self) -> std::io::Result<Option<praline_consensus::ClusterId>> { loop {} }
        fn spool(&self) -> std::io::Result<std::sync::Arc<dyn praline_consensus::SnapshotSpool>> { loop {} }
    }
    items!(OpenedMember<praline_net::Tokio>: open prepared log is_member start_consensus);
    fields!(RunningMember<praline_net::Tokio>: { replica, consensus, log, archive });
    items!(StartedMember<praline_net::Tokio>: consensus run);
};
const _: () = {
    use praline_replica::backup::{BackupError, BackupHasher, BackupReader, FILE_BEGINNING, Manifest, backup,
        backup_of_cluster, backup_of_snapshot, public_rules, stored_chain, stored_named_chain};
    variants!(BackupError: Empty, NotABackup, Truncated, Changed { found, written }, Malformed(_), Chain(_), Store(_),
        Start(_), Io(_));
    items!(BackupHasher: update finish);
    fields!(Manifest: { log_index, log_term, genesis_hash, head_number, head_hash, blocks, rules });
};
const _: () = {
    use praline_replica::branch::{BranchError, BranchHandle, BranchMemory, BranchPoint, Watcher};
    variants!(BranchError: Unsupported, Read(_), Write(_), Store(_));
    items!(BranchHandle: bytes watch);
    items!(BranchMemory: new used);
    items!(BranchPoint: chain view start start_named earlier);
};
const _: () = {
    use praline_replica::certificate::{Certificate, CertificateFault, CertifiedMember, MemberSignature, Statement};
    fields!(Certificate: { cluster_id, index, block_number, block_hash, state_root, members, signatures, quorum });
    items!(Certificate: statement check);
    variants!(CertificateFault: Signature(_), Stranger(_), Twice(_), TooFew { signed, members, quorum });
    fields!(CertifiedMember: { name, public_key });
    fields!(MemberSignature: { public_key, signature });
    fields!(Statement: { cluster_id, index, block_number, block_hash, state_root });
    items!(Statement: to_bytes is_signed);
};
const _: () = {
    use praline_replica::chains::{ChainCost, ChainError, ChainHost, ChainSettings, ChainSummary, ChainTotals, Chains,
        HeldChain, NamedChain, NewChain};
    fields!(ChainCost: { memory_bytes, disk_bytes, requests, gas_used, upstream_calls, .. });
    variants!(ChainError: Unknown(_), Pending(_), Refused(_), Damaged(_, _), Write(_));
    impl<Base: ChainHost> ChainHost for Stub<Base> {
        fn opened(&self, _: &std::sync::Arc<praline_replica::chains::NamedChain>) { loop {} }
        fn closed(&self, _: &praline_replica::chains::NamedChain) { loop {} }
    }
    provided!(ChainHost: needs);
    fields!(ChainSettings: { networks, configured, count_max, bytes_max, idle_ms, ttl_ms });
    fields!(ChainSummary: { listing, chain_id, fork_block, head, bytes, is_configured, is_asleep });
    fields!(ChainTotals: { count, awake, cost, memory_bytes_max, disk_bytes_max, .. });
    items!(Chains: exists create create_for report_watched snapshot load serve open hold find costs totals names summary
        delete delete_through main branch_points);
    items!(NamedChain: name number is_published replica send_events_to touch count_request);
    fields!(NewChain: { name, recipe, ttl_ms, copied });
};
const _: () = {
    use praline_replica::chaos::{ChaosUrl};
    impl<Base: ChaosUrl> ChaosUrl for Stub<Base> {
        fn is_alive(&self) -> bool { loop {} }
        fn applied(&self, _: &praline_chain::chaos::ChaosStep) { loop {} }
    }
};
const _: () = {
    use praline_replica::environment::{Environment, MemoryUse};
    impl<Base: Environment> Environment for Stub<Base> {
        fn now_ms(&self) -> u64 { loop {} }
        fn monotonic_ms(&self) -> u64 { loop {} }
        fn request_id(&self) -> praline_types::RequestId { loop {} }
        fn sleep(&self, _: std::time::Duration) -> futures::future::BoxFuture<'static, ()> { loop {} }
        fn spawn(&self, _: futures::future::BoxFuture<'static, ()>) { loop {} }
    }
    provided!(Environment: spawn_producer producer_blocks_log yield_to_requests memory compute);
    fields!(MemoryUse: { used, limit, .. });
    items!(MemoryUse: new usable is_tight is_full warning);
};
const _: () = {
    use praline_replica::faults::{Control, DEFAULT_LIMIT, EdgeFault, FaultCommand, FaultError, Faults, FaultyTransport,
        LaggingBackend, LaggingEvents, MAX_DELAY_MS, MAX_LIMIT, OnKill, Report};
    items!(Control: start own faults set_members all member name partition send);
    variants!(EdgeFault: Status(_), Hang, CloseWebSockets);
    variants!(FaultCommand: Cut { peers, limit_ms }, Delay { peers, delay_ms, jitter_ms, limit_ms }, Drop { peers,
        per_mille, limit_ms }, Pause { limit_ms }, Resume, Kill, Edge { fault, limit_ms }, Lag { blocks, limit_ms },
        Heal, List);
    variants!(FaultError: UnknownMember { name, names }, InTwoGroups(_), Limit(_), Probability(_), Delay(_), Status(_),
        Refused(_));
    items!(Faults: new edge hold_clients lag answering websockets_closed);
    items!(FaultyTransport: new);
    items!(LaggingBackend: new);
    items!(LaggingEvents: new publish follow);
    fields!(Report: { applied, unreachable, active });
};
const _: () = {
    use praline_replica::import::{ImportError, Imported, import_blocks};
    variants!(ImportError: Bad(_), Write(_), Store(_));
    fields!(Imported: { added, existing });
};
const _: () = {
    use praline_replica::load::{LoadError, add_facts, check, complete_fork, is_taken, load, load_dump, load_first,
        merge_dump, prepare, prepare_for};
    variants!(LoadError: Dump(_), Rejected(_), Write(_));
};
const _: () = {
    use praline_replica::log::{LogStatus, PeerFailure, ReplicatedLog};
    fields!(LogStatus: { view, votes, committed, applied, matched, membership });
    fields!(PeerFailure: { to, may_have_happened, reason });
    impl<Base: ReplicatedLog> ReplicatedLog for Stub<Base> {
        fn id(&self) -> praline_types::MemberId { loop {} }
        fn propose(&self, _: praline_types::Payload) -> futures::future::BoxFuture<'static,
            Result<praline_types::LogPosition, praline_consensus::ProposeError>> { loop {} }
        fn read_index(&self) -> futures::future::BoxFuture<'static, Result<praline_types::LogIndex,
            praline_consensus::ProposeError>> { loop {} }
        fn read_index_by_lease(&self) -> Option<praline_types::LogIndex> { loop {} }
        fn quorum_is_fresh(&self, _: std::time::Duration) -> bool { loop {} }
        fn status(&self) -> praline_replica::log::LogStatus { loop {} }
        fn view(&self) -> praline_consensus::LeaderView { loop {} }
        fn changed(&self) -> futures::future::BoxFuture<'static, ()> { loop {} }
        fn call(&self, _: praline_types::MemberId, _: alloy::primitives::Bytes, _: std::time::Duration) ->
            futures::future::BoxFuture<'static, Result<alloy::primitives::Bytes, praline_replica::log::PeerFailure>> {
            loop {} }
        fn reachable(&self, _: praline_types::MemberId) -> bool { loop {} }
    }
    provided!(ReplicatedLog: check_room check_room_for leader_is_silent waiting cluster_id stop change_members
        older_members members_before is_stopped);
};
const _: () = {
    use praline_replica::observer::{Mined, Observer};
    fields!(Mined: { block, indexes, state, view, .. });
    impl<Base: Observer> Observer for Stub<Base> {
        fn mined(&self, _: praline_replica::observer::Mined) { loop {} }
        fn respond(self: std::sync::Arc<Self>, _: String) -> futures::future::BoxFuture<'static, String> { loop {} }
    }
};
const _: () = {
    use praline_replica::peers::{Isolation, Listener, Peer, Peers};
    fields!(Isolation: { reason, is_partition, .. });
    impl<Base: Listener> Listener for Stub<Base> {
        fn applied(&self, _: praline_types::LogIndex, _: &[praline_replica::api::ChainEvent], _: Option<&[u8]>) { loop
            {} }
        fn replaced(&self, _: praline_types::LogIndex) { loop {} }
        fn respond(self: std::sync::Arc<Self>, _: alloy::primitives::Bytes) -> futures::future::BoxFuture<'static,
            alloy::primitives::Bytes> { loop {} }
    }
    fields!(Peer: { id, name, responds, is_older, .. });
    items!(Peers: own applied all any_before isolation has_contact clock_offset_ms listen ask);
};
const _: () = {
    use praline_replica::testing::{Fault, TestCluster, TestEnvironment};
    variants!(Fault: Lose(_), CommitAndMove(_), CommitAndForget(_), Stall, Overtake, Depose, CommitAndIsolate, Panic);
    fields!(TestCluster: { events, .. });
    items!(TestCluster: new node move_leader disconnect break_next halt copy set_membership hold_read_index
        read_index_requested stopped lease set_old set_protocol last_entry entries);
    items!(TestEnvironment: new);
};
const _: () = {
    use praline_replica::upstream::{ForkTarget, Portion, Upstream, UpstreamError, Worth, with_first_facts};
    fields!(ForkTarget: { url, block, transaction, network, chain_id, hardfork, gas_limit, keeps_delegations, only_new
        });
    items!(ForkTarget: choices);
    items!(Portion: new size refused answered);
    impl<Base: Upstream> Upstream for Stub<Base> {
        fn host(&self) -> Option<String> { loop {} }
        fn set_url(&self, _: String, _: Option<praline_chain::ForkPoint>) -> futures::future::BoxFuture<'_, Result<(),
            praline_replica::upstream::UpstreamError>> { loop {} }
        fn base(&self, _: praline_replica::upstream::ForkTarget) -> futures::future::BoxFuture<'_,
            Result<praline_chain::ForkBase, praline_replica::upstream::UpstreamError>> { loop {} }
        fn facts(&self, _: praline_chain::ForkPoint, _: Vec<praline_chain::facts::FactKey>) ->
            futures::future::BoxFuture<'_, Result<praline_chain::facts::Facts,
            praline_replica::upstream::UpstreamError>> { loop {} }
        fn access_list(&self, _: praline_chain::ForkPoint, _: String) -> futures::future::BoxFuture<'_,
            Vec<praline_chain::facts::FactKey>> { loop {} }
        fn call(&self, _: praline_chain::ForkPoint, _: String, _: String) -> futures::future::BoxFuture<'_,
            Result<String, praline_replica::upstream::UpstreamError>> { loop {} }
    }
    provided!(Upstream: secret_url providers untrusted_answers instance_at uses sends_keys_anywhere has_sourcify
        ask_sourcify retry_backoff undo_base cached_facts);
    variants!(UpstreamError: NoUrl, Failed(_), Refused { code, message }, RefusedWithData { code, message, data });
    items!(UpstreamError: refusal has_caused with_data);
    variants!(Worth: Final, Doubtful, Refusal; _);
    items!(Worth: of_result of_error);
};
