// The public paths and shapes of `praline` at 04101697. Written by generate.py.

const _: () = {
    use praline::{Branch, Builder, Cluster, DevAccount, Error, Node, jsonrpsee};
    items!(Branch: name http_url ws_url chain_url client branch reset);
    items!(Builder: nodes port coverage gas_report spawn);
    items!(Cluster: branch branch_chains builder nodes node leader kill restart partition heal stop);
    variants!(Error: Config(_), Node(_), Call(_), NoSuchNode { index, count }, NoLeader, Refused(_); _);
    items!(Node: branch name http_url ws_url chain_url accounts client rpc_module is_running);
};
const _: () = {
    use praline::api::{ChainApiClient, ChainInfo, ChainOptions, ChainTotals, ClusterApiClient, CoverageApiClient,
        CoverageOptions, CreatedChain, Disk, FunctionGas, GasReportOptions, Head, HistoryWindow, Identity, Member,
        MockApiClient, NewMember, Note, Report, Sources, Status};
    fields!(ChainInfo: { name, url, chain_id, network, fork_block, block_number, bytes, expires_at, configured, asleep,
        memory_bytes, requests, gas_used, upstream_calls, creator, .. });
    items!(ChainOptions: chain_id block_time ttl);
    fields!(ChainTotals: { count, awake, memory_bytes, memory_bytes_max, disk_bytes, disk_bytes_max, requests, gas_used,
        upstream_calls, .. });
    items!(CoverageOptions: reset include);
    fields!(CreatedChain: { name, url, chain_id, .. });
    fields!(Disk: { used_bytes, free_bytes, is_low, .. });
    fields!(FunctionGas: { contract, function, calls, min, median, max, .. });
    items!(GasReportOptions: reset);
    fields!(Head: { number, hash });
    fields!(HistoryWindow: { setting, keeps, set_by, .. });
    fields!(Identity: { cluster_id, founders, genesis_timestamp, first_rules, config, member_config, settings, .. });
    fields!(Member: { id, name, public_key, role, reachable, peer_address, rpc_address, .. });
    fields!(NewMember: { name, public_key, peer, rpc });
    fields!(Note: { value, index, term, .. });
    fields!(Report: { applied, unreachable, .. });
    variants!(Sources: Dependencies, Tests, Scripts; _);
    fields!(Status: { node, role, leader, term, commit_index, applied_index, head, members, reason, disk, first_block,
        branches, snapshots, isolated, warnings, chains, history, .. });
};
const _: () = {
    use praline::browser::{BrowserError, BuiltError, RunBrowser, run_browser};
    variants!(BrowserError: Port { port, what, flag, source }, NoTabs(_), Built(_), Config(_), Node(_));
    variants!(BuiltError: Missing(_), Read { path, source });
    fields!(RunBrowser: { config, host, port, keys_are_public, data_root });
};
const _: () = { use praline::chain::{AdvancedChain, Applied, ApplyError, BuiltBlock, Chain, ChainPoint, CheckpointError,
    CheckpointSummary, DevAccountsOnFork, Difference, Divergence, Fork, ForkBase, ForkChoices, ForkConfig, ForkConfigs,
    ForkPoint, ForkRecord, Head, LaterCheats, LiveAnswers, LiveError, LiveNetwork, Payload, PayloadAttributes,
    Positions, REORG_DEPTH_MAX, Rejection, RewindError, RulesSource, SNAPSHOTS_MAX, hardfork_at, node_limits,
    without_plain_keys}; };
const _: () = { use praline::chain::accounts::{AccountError, DEFAULT_MNEMONIC, DEFAULT_PATH, DevAccount,
    GANACHE_MNEMONIC, MAX_ACCOUNTS, impersonate, mnemonic_from_entropy, mnemonic_from_ganache_seed, mnemonic_from_seed};
    };
const _: () = { use praline::chain::archive::{Archive, ArchiveSnapshot, Batch, Checkpoint, Entries, Entry, KeyRange,
    MAX_FLUSH_DELAY, MAX_PENDING_BYTES, MemoryStore, Order, Removal, RemovedBlocks, RevertPoint, StateChanges, Store,
    StoreError, StoreSnapshot, Table, Visit}; };
const _: () = { use praline::chain::audit::{AuditError, audit_block, audit_reads, audit_states, same_block}; };
const _: () = { use praline::chain::block::{Ancestor, BLOCK_RLP_BYTES_MAX, BlockCodecError, BlockRecord, DecodeError,
    EmptyRange, ImportedBlock, ProposedBlock, RawBlock, ReceiptRecord, RecentAncestors}; };
const _: () = { use praline::chain::cancel::{CancelFlag, NEVER_CANCELLED}; };
const _: () = { use praline::chain::command::{Answer, Body, Cheat, CodecError, Entry, EntryInfo, ForkBase, ForkPoint,
    LiveNetwork, Outcome, Permission, ReorgTransaction, SHORT_GAS, SettingsChange, StartStep, Write}; };
const _: () = { use praline::chain::command::load::{AccountChange, LoadPart, LoadStep, PART_BYTES, STEP_BYTES_MAX,
    parts}; };
const _: () = { use praline::chain::disk::{ChainStore, FILE_NAME, OpenError, StorageBackend}; };
const _: () = { use praline::chain::dump::{Dump, DumpError, FACTS_FORMAT, FORMAT, FactsFile, Options, write,
    write_with}; };
const _: () = { use praline::chain::evm::bundle::{BundleResult, BundleTransactionResult, CallBundle, call_bundle,
    call_many}; };
const _: () = { use praline::chain::evm::call::{CallContext, CallError, CallResult, Precision, WithConsole, call,
    call_briefly, call_with_console, create_access_list, estimate_gas, estimate_gas_to, estimate_gas_with_console}; };
const _: () = { use praline::chain::evm::ecrecover::{Signatures}; };
const _: () = { use praline::chain::evm::execute::{ExecutionError}; };
const _: () = { use praline::chain::evm::simulate::{BlockStateCalls, CallFailure, CallOutcome, HeaderOverrides,
    MAX_BLOCKS, NumberedLog, SimulateContext, SimulateError, SimulateRequest, SimulatedBlock, Violation, simulate}; };
const _: () = { use praline::chain::evm::time_limit::{TimeLimit}; };
const _: () = { use praline::chain::evm::trace::{CallTracerOptions, Erc7562Options, FlatCallTracerOptions,
    PrestateTracerOptions, Stopwatch, StructLogForm, StructLogOptions, TraceError, TraceLimits, TraceMemory,
    TracedBlock, TracedCall, TracerOptions, trace_block, trace_call, trace_transaction}; };
const _: () = { use praline::chain::evm::trace::console::{transaction_lines}; };
const _: () = { use praline::chain::evm::trace::failed_run::{End, Frame, Position, of_call, of_transaction}; };
const _: () = { use praline::chain::evm::trace::failure::{Failure, call_failure, transaction_failure}; };
const _: () = { use praline::chain::evm::trace::opcode_gas::{block, transaction}; };
const _: () = { use praline::chain::evm::trace::otterscan::{creations, creator, error, frames, internal_operations,
    transactions_with}; };
const _: () = { use praline::chain::evm::trace::parity::{TraceTypes, block_traces, calls, replay_block,
    replay_transaction, transaction_traces}; };
const _: () = { use praline::chain::evm::trace::position::{StorageRange, account_after, storage_before}; };
const _: () = { use praline::chain::evm::trace::rehearsal::{Call, Change, Comparison, Ending, Outcome, rehearse}; };
const _: () = { use praline::chain::evm::trace::tree::{TreeStyle, call_with_tree, transaction_tree}; };
const _: () = { use praline::chain::evm::witness::{Witness, witness}; };
const _: () = { use praline::chain::facts::{BadFacts, FACTS_BYTES_MAX, FactKey, Facts, MissingFacts, REQUEST_FACTS_MAX};
    };
const _: () = { use praline::chain::finality::{Finality}; };
const _: () = { use praline::chain::history::{History, NoHistory, blocks}; };
const _: () = { use praline::chain::import::{BLOCK_RLP_BYTES_MAX, BadBlock, DecodeError, ImportedBlock, RawBlock}; };
const _: () = { use praline::chain::keyring::{ADDED_MAX, FOREVER, Keyring, passphrase_hash}; };
const _: () = { use praline::chain::kv::{KV_BYTES_MAX, KV_ENTRIES_MAX, KV_ENTRY_BYTES_MAX, KvEntry}; };
const _: () = { use praline::chain::l2::{ArbitrumRules, DEPOSIT_TYPE, Deposit, Family, FamilyName, L1Fee, L1Prices,
    L2Receipt, OpRules, OpUpgrade, UnknownFamily, encode_receipt, receipts_root, transactions_root}; };
const _: () = { use praline::chain::limits::{DEFAULT, Exceeded, Limit, NodeLimits}; };
const _: () = { use praline::chain::load::{AccountChange, LoadPart, LoadStep, PART_BYTES, STEP_BYTES_MAX, parts}; };
const _: () = { use praline::chain::pending::{PendingBlock}; };
const _: () = { use praline::chain::pool::{MAX_BYTES, MAX_TRANSACTIONS, MAX_TRANSACTIONS_PER_SENDER, Pool,
    PoolDecodeError, ReadyTransactions}; };
const _: () = { use praline::chain::pool::validate::{Rules, against_account, against_fees, against_nonce,
    against_waiting, funds, sender_has_code, stateless}; };
const _: () = { use praline::chain::rejection::{BadBlock, Rejection}; };
const _: () = { use praline::chain::session::{Anchor, SESSIONS_MAX, Session, Sessions}; };
const _: () = { use praline::chain::settings::{Settings}; };
const _: () = { use praline::chain::spec::{BlobSchedule, CALL_GAS_MIN, ChainSpec, DevOptions, EvmLimits, ForkOrderError,
    ForkRules, ForkSchedule, GasCaps, GenesisAccount, GenesisFile, GenesisFileError, GenesisSpec, Hardfork, Instamine,
    MiningMode, Order, PRICE_BUMP_PERCENT, UnknownHardfork}; };
const _: () = { use praline::chain::startup::{Claim, Filling, STALLED_MS, Startup, taken}; };
const _: () = { use praline::chain::state::{AccountInfo, AccountProof, BlockHashes, MissingValue, State, StateBuilder,
    StateDiff, StateError, StateOverlay, StateRead, Touched, limit_hash_cache}; };
const _: () = { use praline::chain::testing::{NOW_MS, TestNode, assert_same, block, cheat, entry, legacy_transaction,
    recomputed_root, spec, transaction}; };
const _: () = { use praline::chain::tokens::{PREFIX, Role, TOKENS_MAX, Token, TokenChange, Tokens, check_name, hide,
    secret}; };
const _: () = { use praline::chain::transaction::{BlobError, Envelope, SignedTransaction, TransactionError,
    completed_sidecar}; };
const _: () = { use praline::chain::transaction::fill::{Defaults, check, fill, suggested_tip}; };
const _: () = { use praline::chain::view::{BlockAndState, View, ViewError}; };
const _: () = { use praline::chain::work::{Work}; };
const _: () = { use praline::chain::work::{done}; };
const _: () = {
    use praline::chaos::{ChaosApiClient, ChaosUrl, Dialect, Fault, Finality, JournalEntry, Losses, OptionsWithTtl,
        Order, PastHead, Profile, RemovedLog};
    fields!(ChaosUrl: { name, url, seed, calls, injected, ttl, .. });
    fields!(Finality: { slots_in_an_epoch, halted, safe, finalized, .. });
    fields!(JournalEntry: { index, fault, detail, method, params, repetition, .. });
    fields!(Losses: { missing, doubled, removed, .. });
    items!(Losses: is_empty);
    fields!(Order: { fault, method });
    fields!(RemovedLog: { block_hash, transaction_hash, log_index, .. });
};
const _: () = { use praline::cli::{main}; };
const _: () = {
    use praline::config::{BUILTIN_CONFIG, ClusterConfig, ColorChoice, ConfigError, DEFAULT_CONFIG_PATH, DisplayConfig,
        Ether, FilesConfig, ForkConfig, GenesisTime, MEMBERS_MAX, MemberConfig, Place, Problem, ProcessConfig, Reads,
        Resumed, SEPARATE_GENESIS_TIMESTAMP, SecretSource, Settings, StorageConfig, Timing, Wallet, append_private,
        create_private, open_private, parse_public_key, parse_secret_key, public_key_of, read_key_file, sync_name,
        write_key_file};
    fields!(ClusterConfig: { file, members, founders, first_rules, chain, resumed, genesis_time, wallet, timing,
        bootstrap_majority, reads, fork, server, peer_host, storage, files, display, process });
    items!(ClusterConfig: secret_key listen_from run_natively set_relay_port set_members load parse generate member
        member_named membership quorum is_on_one_machine rpc_bind serve_on ipc_path peer_bind settle_genesis_time
        cluster_id digest_with rules initial_members_digest warnings node_command name);
    variants!(ColorChoice: Auto, Always, Never);
    variants!(ConfigError: Read { path, source }, Json { name, reason }, Invalid { place, problem }, KeyFile { path,
        member, problem }, NoSecretKey { config, member });
    fields!(DisplayConfig: { quiet, json, verbosity, color, print_traces, console_log, log_bodies, log_opcodes, log_file
        });
    fields!(Ether: (_));
    items!(Ether: whole);
    fields!(FilesConfig: { state, load_state, dump_state, state_interval_seconds, preserve_historical_states,
        fork_facts, import_chain, config_out, account_keys, artifacts });
    fields!(ForkConfig: { urls, offline, target, options });
    variants!(GenesisTime: Fixed(_), Start);
    fields!(MemberConfig: { id, member, secret });
    items!(MemberConfig: is_tab);
    variants!(Place: Line { file, line, key }, Flag(_));
    variants!(Problem: Syntax(_), UnknownKey(_), MissingKey(_), Type(_), TooManyMembers(_), DuplicateName(_), Name(_),
        DuplicateAddress { address, other }, DuplicateKey(_), DuplicateId(_, _), NoFounders(_), Founders(_), Address(_),
        PublicKeyLength(_), Hex(_), PublicKeyPoint, SecretKeyLength(_), SecretKeyHalves, KeyMismatch { expected, actual
        }, TwoSecrets, KeyFileMode(_), KeyFileRead(_), ElectionTooShort(_), ElectionRange(_), Range { value, min, max },
        GenesisFile { path, reason }, AccountAddress(_), GenesisTime(_), ExtraData(_), Account(_), PrivateKeyLength(_),
        AccountIdentity, DuplicateAccount(_), TwoFailureStyles, TwoPlaces, PortRange { port, members });
    fields!(ProcessConfig: { threads });
    fields!(Resumed: { config_id, rules });
    variants!(SecretSource: InFile(_), KeyFile(_), Generated(_), Elsewhere);
    items!(Settings: set remove_from_file set_text display);
    fields!(StorageConfig: { data_dir, ephemeral, snapshot_interval_entries });
    fields!(Timing: { heartbeat_interval_ms, election_timeout_min_ms, election_timeout_max_ms, write_timeout_ms });
    fields!(Wallet: { mnemonic, derivation_path });
};
const _: () = { use praline::consensus::{Answer, Application, ApplicationError, AppliedState, BACKUP_SUPERSEDED,
    CheckpointWork, ClusterId, ClusterRecord, Consensus, ConsensusConfig, ConsensusError, ConsensusParts,
    ConsensusStatus, Entry, EntryContent, EntryWindow, INITIAL_MEMBERS_MAX, LeaderId, LeaderView, LeaderWatch, LogId,
    MAX_APPEND_BYTES, MAX_ENTRY_BYTES, MemberChange, MemberProgress, Membership, MembershipError, MembershipWatch,
    MemoryLog, MemoryRecord, MemorySpool, MessageKind, NoMarker, PeerCalls, PeerError, PeerService, PriorState,
    Progress, ProposalFuture, ProposeError, RecoveryMarker, SnapshotData, SnapshotSource, SnapshotSpool, SpoolWriter,
    StateMachine, StoredMembership, TimedCalls, Transport, TypeConfig, Vote, Waiting, Workers, from_start, half_open,
    has_gap_after_state, init_log_at, is_initial_member, is_member_name, is_mixed, is_same_cluster, is_superseded,
    member_in, payload_of, recreate_restored_log, restored_record}; };
const _: () = { use praline::consensus::{fuzz_messages}; };
const _: () = { use praline::consensus::channels::{SyncMpsc, SyncMutex, SyncOneshot, SyncOneshotSender, SyncReceiver,
    SyncSender, SyncWatch, SyncWatchReceiver, SyncWatchSender, SyncWeakSender}; };
const _: () = { use praline::consensus::disk::{AnyLog, DiskLog, Folder, LogError, LogFile, LogReader, Sizes}; };
const _: () = { use praline::consensus::disk::{fuzz_segment}; };
const _: () = { use praline::consensus::disk::recovery_marker::{FileMarker}; };
const _: () = { use praline::consensus::single_thread::{Ended, Instant, JoinHandle, LocalExecutor, SingleThread,
    Timeout}; };
const _: () = { use praline::consensus::test_machine::{Content, List}; };
const _: () = { use praline::faults::{Control, DEFAULT_LIMIT, EdgeFault, FaultCommand, FaultError, Faults,
    FaultyTransport, LaggingBackend, LaggingEvents, MAX_DELAY_MS, MAX_LIMIT, OnKill, Report}; };
#[cfg(feature = "fuzzing")]
const _: () = { use praline::fuzzing::{TARGETS, Target, run}; };
const _: () = { use praline::net::{Circuits, Connector, Executor, FileSpool, Listener, LocalPeers, MESSAGE_LIMIT_BYTES,
    Net, NetConfig, NetEnvironment, NetError, NetMetrics, PROTOCOL_VERSION, Refusal, RelayEvent, RelaySocket, Sleep,
    Stream, StreamWriter, TaskGroup, Tokio, start}; };
const _: () = { use praline::net::{fuzz_frames, fuzz_handshake}; };
const _: () = { use praline::net::limiter::{ConnectionLimiter, IdleSlot}; };
const _: () = { use praline::net::relay::{CREDIT_BYTES, DATA_BYTES_MAX, RELAY_VERSION, RelayMessage, signed_text}; };
const _: () = { use praline::net::tcp::{Listener, RELAY_MAGIC, RELAY_PREFIX, start, stream}; };
const _: () = {
    use praline::node::{DataLocation, DumpFileError, DumpFiles, HeldInstance, INSTANCE_VARIABLE, Instance, NodeError,
        Output, RunCluster, RunMember, StorageMode, generated, generated_count, run_cluster, run_member};
    variants!(DataLocation: Memory, Disk(_));
    items!(DataLocation: path);
    variants!(DumpFileError: Read { path, source }, Load { path, source }, Overtaken(_), NoAnswer(_), Dump { path,
        source }, Cancelled, Foreign(_), Place { path, source }, Panicked(_));
    fields!(DumpFiles: { load, must_exist, dump, interval, historical_states, fork_facts, .. });
    fields!(Instance: { pid, version, started_at, rpc });
    items!(Instance: hold read stop_request remove_left_over);
    variants!(NodeError: FirstRules { config, source }, Config(_), DumpFile(_), ChainFile(_), Fork { host, reason },
        ForkFacts { path, reason }, Taken, Restore(_), RestoreNeedsFolders, HalfRestored(_), Listen { member, purpose,
        address, source, advice }, NoFreeSlot { config, reasons }, SlotUnknown { config, names }, NotOneMachine { config
        }, UnknownMember { config, name, names }, DataInUse(_), OtherCluster { path, config, expected, found },
        OtherBackup { restored, joined }, CopiedFolder { path, member }, OtherChain { path, config, what, made, asked },
        OtherCount { path, remedy }, OtherKey { path, config, known, given }, TwoClusters(_, _), Newer { folder, found,
        known }, Identity { path, reason }, Io { action, path, source }, Randomness(_), Threads(_), Signals(_), Start {
        member, source }, Stopped { member, reason });
    fields!(Output: { no_console, trees, opcodes, bodies });
    fields!(RunCluster: { config, storage, instance, exit_with_stdin, restore });
    fields!(RunMember: { config, data_root, node, exit_with_stdin });
    variants!(StorageMode: Memory, Temporary, Folder(_));
};
const _: () = {
    use praline::node::assemble::{Member, Process, start_member};
    items!(Member: serve set_restart backend embedded_rpc name request events failure_reasons set_filling watch_cluster
        watch_start stopped killed transfer_leadership finish_calls stop);
    fields!(Process<'_>: { local_peers, engine, printer, output, upstream });
};
const _: () = {
    use praline::node::chain_file::{BlockReader, ChainFileError, import_file};
    variants!(ChainFileError: Read { path, source }, Decode { path, after, source }, Import { path, source });
};
const _: () = {
    use praline::node::clock::{SystemEnvironment, now_ms, now_seconds, random_bytes};
    items!(SystemEnvironment: new);
};
const _: () = {
    use praline::node::data_dir::{DataLocation, DataRoot, Identity, NodeDir, RULES_FILE, TemporaryRoot};
    variants!(DataRoot: Memory, Kept(_), Temporary(_));
    items!(DataRoot: path member);
    fields!(Identity: { cluster_id, config_id, member_key, founders, is_restored, genesis_timestamp, .. });
    items!(NodeDir: open path identity genesis_time rules claim is_used);
    items!(TemporaryRoot: create create_in path);
};
const _: () = {
    use praline::node::listeners::{Listeners, PortChoice};
    fields!(Listeners: { rpc, rpc_address, more_rpc, peer, peer_address });
    items!(Listeners: bind settle);
    variants!(PortChoice: Flag, Config);
};
const _: () = {
    use praline::node::replay::{ReplayError, ReplayStart, Replayed, StoppedNode, of_backup};
    variants!(ReplayError: NotAFolder { path, missing }, Rules { path, reason }, InUse(_), Index { wanted, reason },
        Missing(_), Entry { index, source }, Rehearsal { number, source }, Breaks { count, hardfork }, Io { path, source
        }, Log(_), Open(_), Start(_), Store(_), Restore(_), Node(_));
    variants!(ReplayStart: Genesis, Checkpoint(_), Backup(_));
    fields!(Replayed: { beginning, last_index, entries, uncommitted, .. });
    items!(Replayed: chain);
    fields!(StoppedNode: { spec, log, .. });
    items!(StoppedNode: open archive is_complete replay);
};
const _: () = {
    use praline::node::replay::rehearsal::{Finding, Rehearsal, of_file, of_node};
    fields!(Finding: { transaction, block, change });
    fields!(Rehearsal: { beginning, transactions, findings });
};
const _: () = {
    use praline::node::restore::{Restore, RestoreError, Restored, check, open, restore, restore_new};
    fields!(Restore: { file, config, data_root, node });
    variants!(RestoreError: File { path, source }, Io { path, source }, OtherRules { path, config, what, made, asked },
        Used(_), OtherSibling(_), Node(_), Open(_), Log(_), Store(_));
    fields!(Restored: { manifest, hash, members });
};
const _: () = {
    use praline::node::signals::{ANSWER_LIMIT, STOP_LIMIT, Signals};
    items!(Signals: catch end_start next);
};
const _: () = {
    use praline::node::slot::{Slot, take};
    fields!(Slot: { member, data, listeners });
};
const _: () = {
    use praline::node::verify::{Verified, VerifyError, backup, folder};
    fields!(Verified: { blocks, state_roots, head, entries, beginning, last_index, executed_blocks });
    variants!(VerifyError: Replay(_), Audit(_), OtherChain { stored, field, found, must_be });
};
const _: () = { use praline::replica::{Applier, CertificateError, EventSink, MINE_COUNT_MAX, MembersChange, Prepared,
    RaftLog, Reads, Replica, ReplicaConfig, Sign, StartError, follow_members, prepare}; };
const _: () = { use praline::replica::{fuzz_messages}; };
const _: () = { use praline::replica::api::{Backend, ChainEvent, ClusterStatus, MemberChange, MembershipError,
    ReadError, Unavailable, Unfinished, WriteError, is_member_name}; };
const _: () = { use praline::replica::assemble::{AssembleError, ConsensusSetup, MemberStorage, OpenedMember,
    RunningMember, StartedMember}; };
const _: () = { use praline::replica::backup::{BackupError, BackupHasher, BackupReader, FILE_BEGINNING, Manifest,
    backup, public_rules, stored_chain}; };
const _: () = { use praline::replica::branch::{BranchError, BranchMemory, BranchPoint}; };
const _: () = { use praline::replica::certificate::{Certificate, CertificateFault, CertifiedMember, MemberSignature,
    Statement}; };
const _: () = { use praline::replica::environment::{Environment}; };
const _: () = { use praline::replica::faults::{Control, DEFAULT_LIMIT, EdgeFault, FaultCommand, FaultError, Faults,
    FaultyTransport, LaggingBackend, LaggingEvents, MAX_DELAY_MS, MAX_LIMIT, OnKill, Report}; };
const _: () = { use praline::replica::import::{ImportError, Imported, import_blocks}; };
const _: () = { use praline::replica::load::{LoadError, add_facts, check, is_taken, load, load_dump, load_first,
    prepare, prepare_for}; };
const _: () = { use praline::replica::log::{LogStatus, PeerFailure, ReplicatedLog}; };
const _: () = { use praline::replica::testing::{Fault, TestCluster, TestEnvironment}; };
const _: () = { use praline::replica::upstream::{ForkTarget, Portion, Upstream, UpstreamError}; };
const _: () = { use praline::rpc::{Allowed, Anonymous, CallGas, ClusterIdentity, ContractNames, EmbeddedRpc,
    ErrorProfile, Failures, Host, Like, Listen, Notifications, OnRequest, PageFile, Persona, Print, RequestLog, Restart,
    RestartMember, RpcConfig, RpcServer, Traces, Trees, UNAUTHORIZED, failure_reason, method_names, page_files,
    parse_host, serve}; };
const _: () = { use praline::rpc::{fuzz_body}; };
const _: () = { use praline::rpc::chaos::{Dialect, Fault, PastHead, Profile}; };
const _: () = {
    use praline::telemetry::{Banner, DataPlace, FailureReasons, Format, NodeRow, Printer, Progress, Style, Target,
        account_keys, config_out, narrate, start_tracing};
    fields!(Banner<'_>: { config, nodes, data, fork, continues_at });
    items!(Banner<'_>: print);
    variants!(DataPlace: Memory, Temporary(_), Kept(_));
    variants!(Format: Text, Json, Quiet);
    fields!(NodeRow: { name, rpc, peer });
    items!(Printer: request failed_request bodies trace console block removed request_of failed_request_of bodies_of
        trace_of console_of block_of removed_of start start_with_file format style dropped_lines mark json warning error
        flush);
    items!(Progress: new aside advance finish);
    items!(Style: for_stdout choose is_colored is_piped is_watched);
    variants!(Target: Stdout, Stderr);
};
const _: () = { use praline::types::{ByteBudget, LogIndex, LogPosition, Member, MemberId, MemberStatus, Payload,
    PublicKey, RequestId, Reservation, Role, Term, is_loopback, is_loopback_host, majority, parsed_json_bytes,
    split_address}; };
const _: () = { use praline::types::failpoint::{Failpoint, is_enabled, run_with}; };
const _: () = { use praline::types::task::{BlockingRunner, block_in_place, block_in_place_if, panic_message,
    set_blocking_runner, yield_now}; };
