//! The paths that version 0.2.0 offers through `praline::chain`, `praline::rpc` and the like, by name.
//!
//! The list names each item, so that a new `pub` item of a member does not become a part of this
//! API.

#![allow(missing_docs)]

pub mod chain {
    pub use praline_chain::{AdvancedChain, Applied, ApplyError, BuiltBlock, Chain, ChainPoint, CheckpointError,
        CheckpointSummary, DevAccountsOnFork, Difference, Divergence, Fork, ForkBase, ForkChoices, ForkConfig,
        ForkConfigs, ForkPoint, ForkRecord, Head, LaterCheats, LiveAnswers, LiveError, LiveNetwork, Payload,
        PayloadAttributes, Positions, REORG_DEPTH_MAX, Rejection, RewindError, RulesSource, SNAPSHOTS_MAX, hardfork_at,
        node_limits, without_plain_keys};
    pub mod accounts {
        pub use praline_chain::accounts::{AccountError, DEFAULT_MNEMONIC, DEFAULT_PATH, DevAccount, GANACHE_MNEMONIC,
            MAX_ACCOUNTS, impersonate, mnemonic_from_entropy, mnemonic_from_ganache_seed, mnemonic_from_seed};
    }
    pub mod archive {
        pub use praline_chain::archive::{Archive, ArchiveSnapshot, Batch, Checkpoint, Entries, Entry, KeyRange,
            MAX_FLUSH_DELAY, MAX_PENDING_BYTES, MemoryStore, Order, Removal, RemovedBlocks, RevertPoint, StateChanges,
            Store, StoreError, StoreSnapshot, Table, Visit};
    }
    pub mod audit { pub use praline_chain::audit::{AuditError, audit_block, audit_reads, audit_states, same_block}; }
    pub mod block {
        pub use praline_chain::block::{Ancestor, BLOCK_RLP_BYTES_MAX, BlockCodecError, BlockRecord, DecodeError,
            EmptyRange, ImportedBlock, ProposedBlock, RawBlock, ReceiptRecord, RecentAncestors};
    }
    pub mod cancel { pub use praline_chain::cancel::{CancelFlag, NEVER_CANCELLED}; }
    pub mod command {
        pub use praline_chain::command::{Answer, Body, Cheat, CodecError, Entry, EntryInfo, ForkBase, ForkPoint,
            LiveNetwork, Outcome, Permission, ReorgTransaction, SHORT_GAS, SettingsChange, StartStep, Write};
        pub mod load {
            pub use praline_chain::command::load::{AccountChange, LoadPart, LoadStep, PART_BYTES, STEP_BYTES_MAX,
                parts};
        }
    }
    pub mod disk { pub use praline_chain::disk::{ChainStore, FILE_NAME, OpenError, StorageBackend}; }
    pub mod dump {
        pub use praline_chain::dump::{Dump, DumpError, FACTS_FORMAT, FORMAT, FactsFile, Options, write, write_with};
    }
    pub mod evm {
        pub mod bundle {
            pub use praline_chain::evm::bundle::{BundleResult, BundleTransactionResult, CallBundle, call_bundle,
                call_many};
        }
        pub mod call {
            pub use praline_chain::evm::call::{CallContext, CallError, CallResult, Precision, WithConsole, call,
                call_briefly, call_with_console, create_access_list, estimate_gas, estimate_gas_to,
                estimate_gas_with_console};
        }
        pub mod ecrecover { pub use praline_chain::evm::ecrecover::Signatures; }
        pub mod execute { pub use praline_chain::evm::execute::ExecutionError; }
        pub mod simulate {
            pub use praline_chain::evm::simulate::{BlockStateCalls, CallFailure, CallOutcome, HeaderOverrides,
                MAX_BLOCKS, NumberedLog, SimulateContext, SimulateError, SimulateRequest, SimulatedBlock, Violation,
                simulate};
        }
        pub mod time_limit { pub use praline_chain::evm::time_limit::TimeLimit; }
        pub mod trace {
            pub use praline_chain::evm::trace::{CallTracerOptions, Erc7562Options, FlatCallTracerOptions,
                PrestateTracerOptions, Stopwatch, StructLogForm, StructLogOptions, TraceError, TraceLimits, TraceMemory,
                TracedBlock, TracedCall, TracerOptions, trace_block, trace_call, trace_transaction};
            pub mod console { pub use praline_chain::evm::trace::console::transaction_lines; }
            pub mod failed_run {
                pub use praline_chain::evm::trace::failed_run::{End, Frame, Position, of_call, of_transaction};
            }
            pub mod failure {
                pub use praline_chain::evm::trace::failure::{Failure, call_failure, transaction_failure};
            }
            pub mod opcode_gas { pub use praline_chain::evm::trace::opcode_gas::{block, transaction}; }
            pub mod otterscan {
                pub use praline_chain::evm::trace::otterscan::{creations, creator, error, frames, internal_operations,
                    transactions_with};
            }
            pub mod parity {
                pub use praline_chain::evm::trace::parity::{TraceTypes, block_traces, calls, replay_block,
                    replay_transaction, transaction_traces};
            }
            pub mod position {
                pub use praline_chain::evm::trace::position::{StorageRange, account_after, storage_before};
            }
            pub mod rehearsal {
                pub use praline_chain::evm::trace::rehearsal::{Call, Change, Comparison, Ending, Outcome, rehearse};
            }
            pub mod tree { pub use praline_chain::evm::trace::tree::{TreeStyle, call_with_tree, transaction_tree}; }
        }
        pub mod witness { pub use praline_chain::evm::witness::{Witness, witness}; }
    }
    pub mod facts {
        pub use praline_chain::facts::{BadFacts, FACTS_BYTES_MAX, FactKey, Facts, MissingFacts, REQUEST_FACTS_MAX};
    }
    pub mod finality { pub use praline_chain::finality::Finality; }
    pub mod history { pub use praline_chain::history::{History, NoHistory, blocks}; }
    pub mod import {
        pub use praline_chain::import::{BLOCK_RLP_BYTES_MAX, BadBlock, DecodeError, ImportedBlock, RawBlock};
    }
    pub mod keyring { pub use praline_chain::keyring::{ADDED_MAX, FOREVER, Keyring, passphrase_hash}; }
    pub mod kv { pub use praline_chain::kv::{KV_BYTES_MAX, KV_ENTRIES_MAX, KV_ENTRY_BYTES_MAX, KvEntry}; }
    pub mod l2 {
        pub use praline_chain::l2::{ArbitrumRules, DEPOSIT_TYPE, Deposit, Family, FamilyName, L1Fee, L1Prices,
            L2Receipt, OpRules, OpUpgrade, UnknownFamily, encode_receipt, receipts_root, transactions_root};
    }
    pub mod limits { pub use praline_chain::limits::{DEFAULT, Exceeded, Limit, NodeLimits}; }
    pub mod load {
        pub use praline_chain::load::{AccountChange, LoadPart, LoadStep, PART_BYTES, STEP_BYTES_MAX, parts};
    }
    pub mod pending { pub use praline_chain::pending::PendingBlock; }
    pub mod pool {
        pub use praline_chain::pool::{MAX_BYTES, MAX_TRANSACTIONS, MAX_TRANSACTIONS_PER_SENDER, Pool, PoolDecodeError,
            ReadyTransactions};
        pub mod validate {
            pub use praline_chain::pool::validate::{Rules, against_account, against_fees, against_nonce,
                against_waiting, funds, sender_has_code, stateless};
        }
    }
    pub mod rejection { pub use praline_chain::rejection::{BadBlock, Rejection}; }
    pub mod session { pub use praline_chain::session::{Anchor, SESSIONS_MAX, Session, Sessions}; }
    pub mod settings { pub use praline_chain::settings::Settings; }
    pub mod spec {
        pub use praline_chain::spec::{BlobSchedule, CALL_GAS_MIN, ChainSpec, DevOptions, EvmLimits, ForkOrderError,
            ForkRules, ForkSchedule, GasCaps, GenesisAccount, GenesisFile, GenesisFileError, GenesisSpec, Hardfork,
            Instamine, MiningMode, Order, PRICE_BUMP_PERCENT, UnknownHardfork};
    }
    pub mod startup { pub use praline_chain::startup::{Claim, Filling, STALLED_MS, Startup, taken}; }
    pub mod state {
        pub use praline_chain::state::{AccountInfo, AccountProof, BlockHashes, MissingValue, State, StateBuilder,
            StateDiff, StateError, StateOverlay, StateRead, Touched, limit_hash_cache};
    }
    praline_chain::if_test_utils! { pub mod testing {
        pub use praline_chain::testing::{NOW_MS, TestNode, assert_same, block, cheat, entry, legacy_transaction,
            recomputed_root, spec, transaction};
    } }
    pub mod tokens {
        pub use praline_chain::tokens::{PREFIX, Role, TOKENS_MAX, Token, TokenChange, Tokens, check_name, hide, secret};
    }
    pub mod transaction {
        pub use praline_chain::transaction::{BlobError, Envelope, SignedTransaction, TransactionError,
            completed_sidecar};
        pub mod fill { pub use praline_chain::transaction::fill::{Defaults, check, fill, suggested_tip}; }
    }
    pub mod view { pub use praline_chain::view::{BlockAndState, View, ViewError}; }
    pub mod work {
        pub use praline_chain::work::Work;
        praline_chain::if_test_utils! { pub use praline_chain::work::done; }
    }
}

pub mod consensus {
    pub use praline_consensus::{Answer, Application, ApplicationError, AppliedState, BACKUP_SUPERSEDED, CheckpointWork,
        ClusterId, ClusterRecord, Consensus, ConsensusConfig, ConsensusError, ConsensusParts, ConsensusStatus, Entry,
        EntryContent, EntryWindow, INITIAL_MEMBERS_MAX, LeaderId, LeaderView, LeaderWatch, LogId, MAX_APPEND_BYTES,
        MAX_ENTRY_BYTES, MemberChange, MemberProgress, Membership, MembershipError, MembershipWatch, MemoryLog,
        MemoryRecord, MemorySpool, MessageKind, NoMarker, PeerCalls, PeerError, PeerService, PriorState, Progress,
        ProposalFuture, ProposeError, RecoveryMarker, SnapshotData, SnapshotSource, SnapshotSpool, SpoolWriter,
        StateMachine, StoredMembership, TimedCalls, Transport, TypeConfig, Vote, Waiting, Workers, from_start,
        half_open, has_gap_after_state, init_log_at, is_initial_member, is_member_name, is_mixed, is_same_cluster,
        is_superseded, member_in, payload_of, recreate_restored_log, restored_record};
    praline_consensus::if_fuzzing! { pub use praline_consensus::fuzz_messages; }
    pub mod channels {
        pub use praline_consensus::channels::{SyncMpsc, SyncMutex, SyncOneshot, SyncOneshotSender, SyncReceiver,
            SyncSender, SyncWatch, SyncWatchReceiver, SyncWatchSender, SyncWeakSender};
    }
    pub mod disk {
        pub use praline_consensus::disk::{AnyLog, DiskLog, Folder, LogError, LogFile, LogReader, Sizes};
        praline_consensus::if_fuzzing! { pub use praline_consensus::disk::fuzz_segment; }
        pub mod recovery_marker { pub use praline_consensus::disk::recovery_marker::FileMarker; }
    }
    pub mod single_thread {
        pub use praline_consensus::single_thread::{Ended, Instant, JoinHandle, LocalExecutor, SingleThread, Timeout};
    }
    praline_consensus::if_test_utils! { pub mod test_machine {
        pub use praline_consensus::test_machine::{Content, List};
    } }
}

pub mod net {
    pub use praline_net::{Circuits, Connector, Executor, FileSpool, Listener, LocalPeers, MESSAGE_LIMIT_BYTES, Net,
        NetConfig, NetEnvironment, NetError, NetMetrics, PROTOCOL_VERSION, Refusal, RelayEvent, RelaySocket, Sleep,
        Stream, StreamWriter, TaskGroup, Tokio, start};
    praline_net::if_fuzzing! { pub use praline_net::{fuzz_frames, fuzz_handshake}; }
    pub mod limiter { pub use praline_net::limiter::{ConnectionLimiter, IdleSlot}; }
    pub mod relay {
        pub use praline_net::relay::{CREDIT_BYTES, DATA_BYTES_MAX, RELAY_VERSION, RelayMessage, signed_text};
    }
    pub mod tcp { pub use praline_net::tcp::{Listener, RELAY_MAGIC, RELAY_PREFIX, start, stream}; }
}

pub mod replica {
    pub use praline_replica::{Applier, CertificateError, EventSink, MINE_COUNT_MAX, MembersChange, Prepared, RaftLog,
        Reads, Replica, ReplicaConfig, Sign, StartError, follow_members, prepare};
    praline_replica::if_fuzzing! { pub use praline_replica::fuzz_messages; }
    pub mod api {
        pub use praline_replica::api::{Backend, ChainEvent, ClusterStatus, MemberChange, MembershipError, ReadError,
            Unavailable, Unfinished, WriteError, is_member_name};
    }
    pub mod assemble {
        pub use praline_replica::assemble::{AssembleError, ConsensusSetup, MemberStorage, OpenedMember, RunningMember,
            StartedMember};
    }
    pub mod backup {
        pub use praline_replica::backup::{BackupError, BackupHasher, BackupReader, FILE_BEGINNING, Manifest, backup,
            public_rules, stored_chain};
    }
    pub mod branch { pub use praline_replica::branch::{BranchError, BranchMemory, BranchPoint}; }
    pub mod certificate {
        pub use praline_replica::certificate::{Certificate, CertificateFault, CertifiedMember, MemberSignature,
            Statement};
    }
    pub mod environment { pub use praline_replica::environment::Environment; }
    pub mod faults {
        pub use praline_replica::faults::{Control, DEFAULT_LIMIT, EdgeFault, FaultCommand, FaultError, Faults,
            FaultyTransport, LaggingBackend, LaggingEvents, MAX_DELAY_MS, MAX_LIMIT, OnKill, Report};
    }
    pub mod import { pub use praline_replica::import::{ImportError, Imported, import_blocks}; }
    pub mod load {
        pub use praline_replica::load::{LoadError, add_facts, check, is_taken, load, load_dump, load_first, prepare,
            prepare_for};
    }
    pub mod log { pub use praline_replica::log::{LogStatus, PeerFailure, ReplicatedLog}; }
    praline_replica::if_test_utils! { pub mod testing {
        pub use praline_replica::testing::{Fault, TestCluster, TestEnvironment};
    } }
    pub mod upstream { pub use praline_replica::upstream::{ForkTarget, Portion, Upstream, UpstreamError}; }
}

pub mod rpc {
    pub use praline_rpc::{Anonymous, CallGas, ClusterIdentity, ContractNames, EmbeddedRpc, ErrorProfile,
        Failures, Host, Like, Limits, Listen, Notifications, OnRequest, PageFile, Persona, Print, RequestLog, Restart,
        RestartMember, RpcConfig, RpcServer, ServerConfig, Traces, Trees, UNAUTHORIZED, failure_reason, method_names,
        page_files, parse_host, serve};
    praline_rpc::if_fuzzing! { pub use praline_rpc::fuzz_body; }
    pub mod chaos { pub use praline_rpc::chaos::{Dialect, Fault, PastHead, Profile}; }
}

pub mod types {
    pub use praline_types::{ByteBudget, LogIndex, LogPosition, Member, MemberId, MemberStatus, Payload, PublicKey,
        RequestId, Reservation, Role, Term, is_loopback, is_loopback_host, majority, parsed_json_bytes, split_address};
    pub mod failpoint {
        pub use praline_types::failpoint::{Failpoint, is_enabled, run_with};
    }
    pub mod task {
        pub use praline_types::task::{BlockingRunner, block_in_place, block_in_place_if, panic_message,
            set_blocking_runner, yield_now};
    }
}
