// The public paths and shapes of `praline_chain` at 04101697. Written by generate.py.

const _: () = {
    use praline_chain::{AdvancedChain, Applied, ApplyError, BlockRules, BuiltBlock, Chain, ChainPoint, CheckpointError,
        CheckpointSummary, DROP_SNAPSHOTS, DevAccountsOnFork, Difference, Divergence, Footprint, Fork, ForkBase,
        ForkChoices, ForkConfig, ForkConfigs, ForkPoint, ForkRecord, Head, LaterCheats, LiveAnswers, LiveError,
        LiveNetwork, Payload, PayloadAttributes, Positions, REORG_DEPTH_MAX, Rejection, RewindError, RulesSource,
        SNAPSHOTS_MAX, SnapshotSizes, genesis_parts, hardfork_at, node_limits, without_plain_keys};
    fields!(Applied: { chain, changes, answers, admitted, skipped });
    variants!(ApplyError: Divergence(_), Store(_), State(_), Refused(_), Import(_), Execution { number, source });
    fields!(BlockRules: { shares_seconds, keeps_zero_base_fee, imports_shared_seconds, .. });
    fields!(BuiltBlock: { block, state, diff, evicted, too_slow, exceeding, missing_facts, timestamp_named, imported,
        console_callers });
    items!(BuiltBlock: proposal);
    items!(Chain: build_payload wanted_block_rules stays_free state_at_start_of next_rules build_block
        build_block_within build_block_if_ready build_block_of next_header next_base_fee default_gas_price suggested_tip
        next_blob_base_fee giving_up chaos_urls due_chaos blocks_until_chaos without_chaos rewound earlier
        empty_blocks_room safe_number finalized_number recent_jump first_kept_block due_pruning reverts_to_pruned
        check_kept clear_next_block rollback_target rolled_back real_time shares_seconds clock_lead next_timestamp
        mining_timestamp timestamp_after check_room past_end check_timestamp resolve_cheat check_cheat check_room_for
        check_extension apply_envelope compiled_codes network_of_code check_load lacks_replay replay_block fork
        fork_record configured_spec collecting ancestor_hash usable_gas_limit first_facts missing_of check_facts
        fork_configs import_new_block import_block accounts has_account can_send may_send signing_key open_key
        mocked_addresses pending queued newly_executable for_pool empty_blocks_for_pool blocks_to_next_transaction
        check_automine_fees lowered_fee_for obstacle_of instance_id unshared_instance random_accounts apply apply_with
        apply_built take_over advance set_log_position share_state skip append_block nonce restore footprint startup
        is_new is_claimed_by check_start funding tokens genesis spec genesis_hash head recent_hash state pool settings
        sessions kv_entry kv_len kv_bytes last_entry version position);
    fields!(ChainPoint: { index, position });
    variants!(CheckpointError: Malformed(_), Format(_), OtherChain { stored, configured }, Store(_));
    fields!(CheckpointSummary: { genesis, head, version, fork_number });
    items!(CheckpointSummary: read);
    fields!(DevAccountsOnFork: { undelegated, contracts });
    fields!(Difference: { index, here, there });
    fields!(Divergence: { number, entry, transaction, field, got, want, report });
    items!(Divergence: from_positions);
    items!(Footprint: growth_since);
    fields!(Fork: { base, .. });
    items!(Fork: default_dev_balance point dev_accounts);
    fields!(ForkBase: { header, hash, chain_id, hardfork, gas_limit, facts, shown, keeps_delegations, replay, network
        });
    items!(ForkBase: block_json family warnings needs_network point is_encodable of_live add_first_facts);
    fields!(ForkChoices: { chain_id, network_id, hardfork, family, gas_limit, base_fee, keeps_delegations, unapplied });
    items!(ForkChoices: unmet_by);
    fields!(ForkConfig: { activation_time, blobs, chain_id, fork_id, precompiles, system_contracts });
    fields!(ForkConfigs: { current, next, last });
    fields!(ForkPoint: { number, hash });
    fields!(ForkRecord: { base, added });
    fields!(Head: { header, hash, total_difficulty, ancestors, built_at_ms, increased_to });
    variants!(LaterCheats: Kept, Removed);
    fields!(LiveAnswers<'_>: { chain_id, block, config, next });
    variants!(LiveError: Block(_), Transaction { hash, kind, reason });
    fields!(LiveNetwork: { chain_id, family, source, warnings, network_id, base_fee, aliases });
    fields!(Payload: { block, value, requests });
    fields!(PayloadAttributes: { timestamp, prev_randao, fee_recipient, withdrawals, parent_beacon_block_root,
        slot_number, extra_data });
    items!(Positions: put last difference_at difference_from to_list);
    variants!(Rejection: NonceTooLow { next, got }, NonceMax(_), InsufficientFunds { balance, cost },
        InsufficientFundsForCall { address, have, want }, InsufficientFundsForTransfer(_), IntrinsicGasTooLow { gas,
        needed }, FloorDataGas { gas, needed }, ExceedsBlockGasLimit, GasLimitTooHigh { cap, gas }, FeeCapTooLow {
        address, max_fee, base_fee }, BlobFeeCapTooLow { address, max_fee, base_fee }, TipAboveFeeCap { address, tip,
        max_fee }, ReplacementUnderpriced, Underpriced { got, needed }, AlreadyKnown, PoolFull, WrongChainId { got, want
        }, TypeNotSupported { tx_type, needed }, InitcodeTooLarge { size, limit }, SenderNotEoa(_), UnknownAccount(_),
        AccountLocked(_), WrongPassphrase(_), InvalidTransaction(_), Reverted { reason, data }, TimestampInPast { got,
        previous }, BadBlock(_), InvalidValue(_), MissingFacts(_), Upstream { reason, keys });
    variants!(RewindError: Rejected(_), Store(_));
    variants!(RulesSource: Flag, Schedule, Header, Config, Newest);
    items!(SnapshotSizes: after measure);
};
const _: () = {
    use praline_chain::accounts::{AccountError, DEFAULT_MNEMONIC, DEFAULT_PATH, DevAccount, GANACHE_MNEMONIC,
        MAX_ACCOUNTS, impersonate, mnemonic_from_entropy, mnemonic_from_ganache_seed, mnemonic_from_seed};
    variants!(AccountError: Mnemonic(_, _), Entropy(_), TooMany(_), Key, TypedData(_), Signing(_));
    fields!(DevAccount: { address, key });
    items!(DevAccount: from_key from_mnemonic from_any_phrase sign_transaction sign_message sign_typed_data sign_hash);
};
const _: () = { use praline_chain::accounts::keyring::{ADDED_MAX, FOREVER, Keyring, passphrase_hash}; };
const _: () = {
    use praline_chain::appendix::{Appendix};
    fields!(Appendix: { separate_snapshots, block_rules, random_accounts, instance, .. });
    items!(Appendix: is_needed_by lacks_transactions);
};
const _: () = {
    use praline_chain::appendix::identity::{Identity, Instance, RandomAccounts};
    variants!(Identity: Accounts(_), Instance(_); _);
    fields!(Instance: { id, last_reset, is_shared });
    items!(Instance: carry);
    fields!(RandomAccounts: { mnemonic, accounts });
};
const _: () = {
    use praline_chain::archive::{Archive, ArchiveSnapshot, BRANCH_KEPT_BLOCKS, Batch, Checkpoint, CodeWatcher,
        ContractsChange, Entries, Entry, Horizon, KeyRange, MAX_FLUSH_DELAY, MAX_PENDING_BYTES, MemoryStore, Nest,
        NestedStore, Order, Pruned, REMEMBERED_BYTES_MAX, RememberedSize, Removal, RemovedBlocks, Retention,
        RevertPoint, SharedRows, StateChanges, Store, StoreError, StoreSnapshot, Table, UnusedCodes, Visit};
    items!(Archive: block_by_number last_version block_by_hash log_index transaction blob_carrier branch pinned
        is_branch branch_bytes recent_state state_at rewind changed_between horizon load watch_codes remembered_size
        remembered_hash remembered_contract remembered_source check_contracts change_contracts sweep swept_snapshot
        add_traces new append is_reverted_since is_pruned_since pending_block pending_bytes flush_if_due flush
        snapshot);
    items!(ArchiveSnapshot: backup_chunks canonical_chunks chunks peer_chunks checkpoint whole_checkpoint);
    items!(Batch: put delete remove_above removals changes);
    impl<Base: Checkpoint> Checkpoint for Stub<Base> {
        fn encode(&self) -> Vec<u8> { loop {} }
    }
    provided!(Checkpoint: encode_without_parts write_parts retention);
    variants!(ContractsChange: Remember { sources, contracts }, Forget; _);
    items!(Horizon: first_block first_transaction_block check_whole first_state_block hides check_blocks check_state);
    items!(Nest: store end);
    items!(NestedStore: bytes checkpoint close is_closed clear);
    variants!(Order: Ascending, Descending);
    fields!(Pruned: { first_block, .. });
    fields!(RememberedSize: { generation, contracts, bytes, .. });
    fields!(Removal: { table, above, dependents });
    items!(Removal: STEP DEPENDENTS_MAX);
    impl<Base: Retention> Retention for Stub<Base> {
        fn horizon(&self) -> praline_chain::archive::Horizon { loop {} }
        fn snapshots_below(&self, _: u64) -> Vec<praline_chain::archive::RevertPoint> { loop {} }
        fn recent_hash(&self, _: u64) -> alloy::primitives::B256 { loop {} }
        fn forked_at(&self) -> Option<u64> { loop {} }
    }
    provided!(Retention: newest);
    fields!(RevertPoint: { block_number, version });
    fields!(StateChanges: { version, revert, diffs, blocks, log_index, aliases, facts, console_callers });
    impl<Base: Store> Store for Stub<Base> {
        fn get(&self, _: praline_chain::archive::Table, _: &[u8]) -> Result<Option<Vec<u8>>,
            praline_chain::archive::StoreError> { loop {} }
        fn scan(&self, _: praline_chain::archive::Table, _: praline_chain::archive::KeyRange<'_>, _:
            praline_chain::archive::Order, _: praline_chain::archive::Visit<'_>) -> Result<(),
            praline_chain::archive::StoreError> { loop {} }
        fn write(&self, _: &praline_chain::archive::Batch) -> Result<(), praline_chain::archive::StoreError> { loop {} }
        fn snapshot(&self) -> Result<std::sync::Arc<dyn praline_chain::archive::StoreSnapshot>,
            praline_chain::archive::StoreError> { loop {} }
        fn replace_all(&self, _: &mut dyn Iterator<Item = Result<praline_chain::archive::Entry,
            praline_chain::archive::StoreError>>) -> Result<(), praline_chain::archive::StoreError> { loop {} }
    }
    variants!(StoreError: Backend(_), Corrupt { table, problem }, Stale, DamagedSnapshot(_), Snapshot(_));
    items!(StoreError: pruned);
    impl<Base: StoreSnapshot> StoreSnapshot for Stub<Base> {
        fn entries(&self) -> Result<praline_chain::archive::Entries, praline_chain::archive::StoreError> { loop {} }
    }
    provided!(StoreSnapshot: entries_of get scan);
    variants!(Table: Blocks, BlockNumbers, Transactions, Blooms, Accounts, Slots, Codes, AccountHistory, SlotHistory,
        Changes, Meta, Blobs, LogIndexes, Facts);
    items!(Table: COUNT ALL PRIMARY name);
    items!(UnusedCodes: is_due search);
};
const _: () = {
    use praline_chain::archive::audit::{AuditError, audit_block, audit_reads, audit_states, same_block};
    variants!(AuditError: Field { number, field, found, must_be, source_of }, Missing(_), Code { number, address, source
        }, Read { number, source }, Store(_));
};
const _: () = { use praline_chain::audit::{AuditError, audit_block, audit_reads, audit_states, same_block}; };
const _: () = {
    use praline_chain::block::{Ancestor, BLOCK_RLP_BYTES_MAX, BlockCodecError, BlockRecord, DecodeError, EmptyRange,
        ImportedBlock, ProposedBlock, RawBlock, ReceiptRecord, RecentAncestors};
    fields!(Ancestor: { hash, header, ommers });
    variants!(BlockCodecError: Format(_), Rlp(_));
    fields!(BlockRecord: { header, hash, transactions, ommers, withdrawals, receipts, version, from_dump, access_list,
        range });
    items!(BlockRecord: encode decode has_range has_access_list is_of_l2 size_estimate first_number NO_STATE has_state
        to_rlp);
    variants!(DecodeError: Rlp(_), Transaction { number, index, source });
    fields!(EmptyRange: { first, parent_hash, interval_seconds, seed });
    items!(EmptyRange: hash);
    fields!(ImportedBlock: { header, transactions, ommers, withdrawals });
    items!(ImportedBlock: to_rlp);
    fields!(ProposedBlock: { header, transactions, withdrawals, evicted, timestamp_named });
    items!(RawBlock: decode header gas_used highest_transaction_gas recover);
    fields!(ReceiptRecord: { receipt, gas_used, contract_address, first_log_index, l2 });
};
const _: () = {
    use praline_chain::cancel::{CancelFlag, NEVER_CANCELLED};
    items!(CancelFlag: new cancel is_cancelled within limits);
};
const _: () = {
    use praline_chain::catalogue::{Catalogue, CatalogueChange, Listing, MAIN, NAME_BYTES_MAX, Recipe, Scope,
        check_name};
    items!(Catalogue: iter get find scope has_default_ttl creator read);
    variants!(CatalogueChange: Create { number, listing, count_max }, Publish(_, _), Renew(_), Delete(_), Token(_, _));
    fields!(Listing: { name, is_published, recipe, timestamp, ttl_ms, expires_at_ms });
    items!(Listing: spec);
    fields!(Recipe: { network, block, from, chain_id, hardfork, interval_ms });
    items!(Scope: new patterns contains);
};
const _: () = {
    use praline_chain::chaos::{ChaosStep, Draw, Due, Refusal, Reorg, Reorgs, UrlId, identity};
    variants!(ChaosStep: Plan { url, reorgs, orders_one }, Send { url, write, blocks }, End(_), Delay(_), Release {
        count, refused }, Mined, Reorg { reorg, blocks }, NoReorg { url, reason }; _);
    items!(Draw: new below hits);
    variants!(Due: Reorg(_), Release, Mining; _);
    fields!(Refusal: { url, hash, reason });
    fields!(Reorg: { url, depth, earlier });
    items!(Reorgs: new);
    fields!(UrlId: { node, number });
};
const _: () = {
    use praline_chain::command::{Answer, Body, Cheat, CodecError, Command, Entry, EntryInfo, Envelope, Extension,
        ForkBase, ForkPoint, LiveNetwork, Outcome, Permission, ReorgTransaction, Requirement, SHORT_GAS, SettingsChange,
        StartStep, Write};
    fields!(Answer: { request, outcome, complete });
    variants!(Body: Blocks(_), Import(_), Admit(_), Cheat(_), KvPut { key, value }, Reorg { depth, blocks }, Load(_),
        Fork(_), Facts(_), Replay, Rewind { depth, blocks }, Start(_), Token(_), EmptyBlocks { count, interval_seconds
        });
    items!(Body: is_long keeps_position);
    variants!(Cheat: Snapshot, Revert { id }, IncreaseTime { seconds }, SetTime { timestamp, now_ms },
        SetNextBlockTimestamp { timestamp }, SetBlockTimestampInterval { seconds }, SetAutomine { enabled },
        SetIntervalMining { interval_ms }, SetBalance { address, balance }, AddBalance { address, amount }, SetCode {
        address, code }, SetNonce { address, nonce }, SetStorageAt { address, slot, value }, Impersonate { address },
        StopImpersonating { address }, AutoImpersonate { enabled }, SetCoinbase { address }, SetNextBlockBaseFee {
        base_fee }, SetNextPrevRandao { value }, SetBlockGasLimit { gas_limit }, SetMinGasPrice { price }, SetChainId {
        chain_id }, DropTransaction { hash }, DropAllTransactions, DropTransactionsOf { address }, Rollback { depth },
        Reset, SetExtraData { data }, AddAccount { address, key, passphrase }, RemoveAccount { address, passphrase },
        LockAccount { address }, UnlockAccount { address, passphrase, until_ms }, ImpersonateSignature { signature,
        address }, SetInstamine { mode }, ImpersonateSigner { signature, address }, SetMixedMining { interval_ms },
        SetPriceBump { percent }, ImpersonateListed { address }, SetFinality { slots_in_an_epoch, halted },
        FurtherSnapshot);
    items!(Cheat: needs_history);
    variants!(CodecError: Format(_), Malformed(_));
    variants!(Command: Write(_), Extension(_));
    items!(Command: as_write requirement downgrade);
    fields!(Entry: { base, proposed_at_ms, answers, body, applied });
    items!(Entry: encode decode);
    fields!(EntryInfo: { index, term, hash, created_at_ms });
    fields!(Envelope: { entry, extension });
    items!(Envelope: encode decode contracts_in notice_in is_long);
    variants!(Extension: AccountCheats(_), SeparateSnapshots, DropSnapshots { first, last }, SetBlockRules(_), Prune {
        first_block, first_state_block }, Identity(_), Traces(_), Reorg(_), Chaos(_), Contracts(_), Mocks(_),
        PruneTransactions { first_block }, EarlierHashes { first_block, hashes }, FreeCodes(_), Notice(_),
        KeepOutcomes(_), Catalogue(_), Refresh(_), Policy(_), LoadsKeepSnapshots, RefreshOnward(_), SetHabits(_),
        SetDefaultGasPrice(_), Intent(_), Memo(_), Ruled(_), Replacements(_), AdoptHabits(_, _), KeepEarlierTime(_); _);
    variants!(Outcome: Done, Transaction(_), Mined { first, last }, Imported { count, refused }, Snapshot(_), Flag(_),
        Seconds(_), Removed(_), KvPut { index });
    variants!(Permission: Impersonation, Passphrase(_));
    variants!(ReorgTransaction: Signed(_), Unsigned(_));
    items!(ReorgTransaction: has_blobs);
    items!(Requirement: protocol rejection);
    fields!(SettingsChange: { digest, cheats, funded });
    variants!(StartStep: Begin { member, replaces, resets }, Finish, Abandon, Imported { file }, Configure(_));
    variants!(Write: Transaction(_), Unsigned(_), Mine { count, interval_seconds, timestamp }, Import(_), Cheat(_),
        KvPut { key, value }, Reorg { depth, transactions }, Load(_), Permitted { request, permission }, Fork { base,
        only_new }, Facts(_), Replay, LoadFirst { part, newest }, Start(_), Remine { depth, earlier }, Token(_),
        MineRange { count, interval_seconds, timestamp });
};
const _: () = {
    use praline_chain::command::load::{AccountChange, LoadPart, LoadStep, PART_BYTES, STEP_BYTES_MAX, parts};
    variants!(AccountChange: Set { address, nonce, keeps_higher_nonce, balance, code, clears_storage, storage }, Removed
        { address }, Empty { address, clears_storage, storage });
    fields!(LoadPart: { steps });
    variants!(LoadStep: Accounts(_), Block { record, has_state }, Finish { gas_limit, coinbase }, Resume { number,
        timestamp, base_fee }, Aliases(_), ResumeAt { number, timestamp, base_fee }, IncreaseTo { timestamp });
    items!(LoadStep: size);
};
const _: () = {
    use praline_chain::disk::{ChainStore, FILE_NAME, OpenError, StorageBackend};
    items!(ChainStore: compact open open_read_only);
    variants!(OpenError: InUse { path }, Foreign { path }, Format { path, found, known }, Damaged { path, problem }, Io
        { path, error });
};
const _: () = {
    use praline_chain::dump::{Dump, DumpError, FACTS_FORMAT, FORMAT, FactsFile, Options, write, write_traced,
        write_with};
    items!(Dump: blocks accounts head steps steps_for height_without_blocks traces_for warnings parse fork is_standalone
        first_header fork_flags first_kept_block earlier_hashes lost_transactions needs_own_fork);
    variants!(DumpError: Json(_), Malformed(_), Store(_), Write(_), Changed);
    fields!(Options: { historical_states, fork_flags });
};
const _: () = { use praline_chain::dump::load::{AccountChange, LoadPart, LoadStep, PART_BYTES, STEP_BYTES_MAX, parts};
    };
const _: () = {
    use praline_chain::evm::bundle::{BundleResult, BundleTransactionResult, CallBundle, call_bundle, call_many};
    fields!(BundleResult: { results, hash });
    fields!(BundleTransactionResult: { hash, from, to, author_gain, tips, tip, gas_used, outcome });
    fields!(CallBundle: { calls, block });
};
const _: () = {
    use praline_chain::evm::call::{CallContext, CallError, CallResult, Precision, WithConsole, call, call_briefly,
        call_with_console, create_access_list, estimate_gas, estimate_gas_to, estimate_gas_with_console};
    fields!(CallContext<'_>: { spec, chain_id, header, state, block_hash, signatures, min_gas_price, gas_cap, cancel });
    variants!(CallError: Reverted { reason, data }, Halted(_), Rejected(_), AllowanceExceeded(_), InvalidOverride(_),
        State(_));
    fields!(CallResult: { output, gas_used, logs, created });
    variants!(Precision: Tolerant, SpentFirst, Exact);
    fields!(WithConsole<()>: { result, console });
};
const _: () = { use praline_chain::evm::ecrecover::{Signatures}; };
const _: () = {
    use praline_chain::evm::execute::{ExecutionError};
    variants!(ExecutionError: InvalidTransaction { hash, reason }, Block(_), MissingFacts(_));
};
const _: () = {
    use praline_chain::evm::simulate::{BlockStateCalls, CallFailure, CallOutcome, HeaderOverrides, MAX_BLOCKS,
        NumberedLog, SimulateContext, SimulateError, SimulateRequest, SimulatedBlock, Violation, simulate};
    fields!(BlockStateCalls: { block, state, calls });
    variants!(CallFailure: Reverted { reason, data }, Halted(_));
    fields!(CallOutcome: { output, gas_used, max_used_gas, logs, failure });
    fields!(HeaderOverrides: { number, time, gas_limit, fee_recipient, prev_randao, base_fee, blob_base_fee, difficulty,
        beacon_root, withdrawals });
    fields!(NumberedLog: { log, index });
    fields!(SimulateContext<'_>: { spec, chain_id, base, base_hash, state, block_hash, signatures, gas_cap,
        first_gas_cap, cancel, limits });
    variants!(SimulateError: EmptyInput, TooManyBlocks, BlockLimit(_), BlockNumberOrder { number, previous },
        BlockTimestampOrder { time, previous }, BlockGasLimitReached { remaining, required }, InvalidOverride(_),
        InvalidCall(_), InvalidTransaction { violation, gas }, GasCapReached { violation, gas, cap }, Execution(_),
        State(_), Limit(_));
    fields!(SimulateRequest: { blocks, trace_transfers, validation });
    fields!(SimulatedBlock: { block, calls });
    variants!(Violation: NonceTooLow { address, tx, state }, NonceTooHigh { address, tx, state }, NonceMax { address },
        TipAboveFeeCap { address, tip, max_fee }, FeeCapTooLow { address, max_fee, base_fee }, Blobs(_),
        EmptyAuthorizationList(_), InsufficientFunds { address, have, want }, IntrinsicGas { have, want }, FloorDataGas
        { have, want }, InitcodeSize { size, limit }, Other(_));
};
const _: () = {
    use praline_chain::evm::time_limit::{CHANGES, TimeLimit};
    items!(TimeLimit<'_>: new within lasting);
};
const _: () = {
    use praline_chain::evm::trace::{CallTracerOptions, Erc7562Options, FlatCallTracerOptions, PrestateTracerOptions,
        RecordedBlock, StepOptions, Stopwatch, StructLogForm, StructLogOptions, TraceError, TraceLimits, TraceMemory,
        TracedBlock, TracedCall, TracerOptions, trace_block, trace_call, trace_transaction, write_traced};
    fields!(CallTracerOptions: { only_top_call, with_log, with_positions });
    fields!(Erc7562Options: { with_log, ignored });
    fields!(FlatCallTracerOptions: { convert_parity_errors, include_precompiles });
    fields!(PrestateTracerOptions: { diff_mode, disable_code, disable_storage, include_empty });
    items!(RecordedBlock<'_>: read is_complete serves_tracer serves_types trace_transaction trace_block
        transaction_traces block_traces replay_transaction replay_block internal_operations frames error
        transactions_with creations);
    fields!(StepOptions: { only_changed_memory, has_depth_zero, .. });
    impl<Base: Stopwatch> Stopwatch for Stub<Base> {
        fn restart(&self) { loop {} }
        fn is_over(&self) -> bool { loop {} }
    }
    variants!(StructLogForm: Geth, Padded, Ganache);
    fields!(StructLogOptions: { enable_memory, disable_stack, disable_storage, enable_return_data, limit, form });
    variants!(TraceError: Genesis, TransactionIndex { index, block }, EmptyInDiff, Timeout, TooLarge { limit },
        TooMuchState { limit }, Busy, Execution(_), Call(_), NoJavaScript(_), JavaScript(_), State(_), Json(_));
    fields!(TraceLimits<'_>: { bytes, stopwatch, memory });
    items!(TraceLimits<'_>: check);
    items!(TraceMemory: new);
    fields!(TracedBlock<'_>: { spec, chain_id, header, hash, transactions, receipts, state, block_hash, signatures,
        cancel });
    fields!(TracedCall: { request, state, block });
    variants!(TracerOptions: StructLogs(_), Call(_), FlatCall(_), Prestate(_), FourByte, Erc7562(_), KeccakPreimages,
        StateGas, Noop, Mux(_), JavaScript { code, config });
};
const _: () = { use praline_chain::evm::trace::console::{line_of_call, transaction_lines}; };
const _: () = {
    use praline_chain::evm::trace::costs::{Costs, Step, of_transaction};
    fields!(Costs: { frames, gas_used, intrinsic, floor, .. });
    items!(Costs: steps);
    fields!(Step: { position, opcode, growth, gas, .. });
};
const _: () = {
    use praline_chain::evm::trace::failed_run::{End, Frame, Position, of_call, of_transaction};
    variants!(End: Success, Revert, Halt(_));
    fields!(Frame: { address, code, input, value, end, output, position, last_call, without_code, is_mocked, operations,
        .. });
    items!(Frame: path);
    fields!(Position: { jumps, pc });
};
const _: () = {
    use praline_chain::evm::trace::failure::{Failure, call_failure, transaction_failure};
    fields!(Failure: { output, halt, halt_name, program_counter });
    items!(Failure: reason error_reason is_error_string anvil_message);
};
const _: () = { use praline_chain::evm::trace::opcode_gas::{block, transaction}; };
const _: () = { use praline_chain::evm::trace::otterscan::{creations, creator, error, frames, internal_operations,
    transactions_with}; };
const _: () = { use praline_chain::evm::trace::parity::{TraceTypes, block_traces, calls, replay_block,
    replay_transaction, transaction_traces}; };
const _: () = {
    use praline_chain::evm::trace::paths::{Frame, Jump, Position, of_call, of_transaction, of_transactions};
    fields!(Frame: { parent, address, created, code, input, is_delegated, has_succeeded, revert_data, gas, jumps,
        last_pc, .. });
    items!(Frame: stretches);
    fields!(Jump: { from, to, gas });
};
const _: () = {
    use praline_chain::evm::trace::position::{StorageRange, account_after, storage_before};
    fields!(StorageRange: { slots, next });
};
const _: () = {
    use praline_chain::evm::trace::rehearsal::{Call, Change, Comparison, Ending, Outcome, rehearse};
    fields!(Call: { to, selector, code, gas, is_out_of_gas });
    variants!(Change: Breaks { before, after, calls, enough_gas, execution_cap }, Differs { before, after, part },
        Unknown(_));
    fields!(Comparison: { before, after });
    variants!(Ending: Success, Revert(_), Halt(_), Invalid(_));
    fields!(Outcome: { ending, gas_used });
};
const _: () = {
    use praline_chain::evm::trace::tree::{CallWithTree, NamedCall, TreeNames, TreeStyle, call_with_named_tree,
        call_with_tree, named_transaction_tree, precompile_name, transaction_tree};
    items!(NamedCall: new);
    impl<Base: TreeNames> TreeNames for Stub<Base> {
        fn contract(&self, _: alloy::primitives::Address) -> Option<String> { loop {} }
        fn creation(&self, _: &[u8]) -> Option<String> { loop {} }
        fn call(&self, _: alloy::primitives::Address, _: &[u8], _: Option<&[u8]>) ->
            Option<praline_chain::evm::trace::tree::NamedCall> { loop {} }
        fn error(&self, _: alloy::primitives::Address, _: &alloy::primitives::Bytes) -> Option<String> { loop {} }
        fn event(&self, _: alloy::primitives::Address, _: &alloy::primitives::LogData) -> Option<(String, Vec<(String,
            String)>)> { loop {} }
    }
    provided!(TreeNames: is_mocked);
    fields!(TreeStyle: { colored, storage });
};
const _: () = {
    use praline_chain::evm::witness::{Witness, witness};
    fields!(Witness: { nodes, codes, keys, oldest_block });
};
const _: () = {
    use praline_chain::facts::{BadFacts, FACTS_BYTES_MAX, FactKey, Facts, MissingFacts, REQUEST_FACTS_MAX};
    variants!(BadFacts: OtherBlock(_), NoCode(_), TooLarge(_));
    variants!(FactKey: Account(_), Slot(_, _), BlockHash(_));
    fields!(Facts: { block, accounts, codes, slots, block_hashes });
    items!(Facts: size is_empty extend split);
    items!(MissingFacts: is_empty take);
};
const _: () = {
    use praline_chain::finality::{Finality};
    fields!(Finality: { slots_in_an_epoch, is_halted, .. });
};
const _: () = {
    use praline_chain::history::{History, NoHistory, blocks};
    impl<Base: History> History for Stub<Base> {
        fn block(&self, _: u64) -> Result<Option<std::sync::Arc<praline_chain::block::BlockRecord>>,
            praline_chain::archive::StoreError> { loop {} }
        fn nearest_block(&self, _: u64, _: praline_chain::archive::Order) -> Result<Option<u64>,
            praline_chain::archive::StoreError> { loop {} }
        fn state(&self, _: &praline_chain::state::State, _: u64, _: u64) -> Result<praline_chain::state::State,
            praline_chain::archive::StoreError> { loop {} }
    }
    provided!(History: horizon block_hash snapshot_block snapshot_state changed keeps_snapshot);
};
const _: () = {
    use praline_chain::import::{BLOCK_RLP_BYTES_MAX, BadBlock, DecodeError, ImportedBlock, RawBlock};
    fields!(BadBlock: { number, field, wanted, got });
};
const _: () = { use praline_chain::keyring::{ADDED_MAX, FOREVER, Keyring, passphrase_hash}; };
const _: () = {
    use praline_chain::kv::{KV_BYTES_MAX, KV_ENTRIES_MAX, KV_ENTRY_BYTES_MAX, KvEntry};
    fields!(KvEntry: { value, entry });
};
const _: () = {
    use praline_chain::l2::{ArbitrumRules, DEPOSIT_TYPE, Deposit, Family, FamilyName, L1Fee, L1Prices, L2Receipt,
        L2Rules, OpRules, OpUpgrade, UnknownFamily, encode_receipt, receipts_root, transactions_root};
    fields!(ArbitrumRules: { version, number, l1_number, next_l1_number });
    variants!(Family: Ethereum, Optimism(_), Arbitrum(_));
    items!(Family: is_ethereum has_deposits next_base_fee l1_block first_facts predeploy);
    variants!(FamilyName: Ethereum, Optimism, Arbitrum);
    fields!(L1Fee: { prices, gas, fee });
    items!(L1Fee: da_footprint);
    fields!(L1Prices: { upgrade, base_fee, base_fee_scalar, blob_base_fee, blob_base_fee_scalar, overhead,
        operator_scalar, operator_constant });
    variants!(L2Receipt: Optimism(_), Arbitrum(_));
    items!(L2Rules: next_base_fee has_da_footprint);
    fields!(OpRules: { upgrade, denominator, elasticity, min_base_fee });
    variants!(OpUpgrade: Bedrock, Ecotone, Fjord, Isthmus, Jovian);
    fields!(UnknownFamily: (_));
};
const _: () = {
    use praline_chain::limits::{DEFAULT, Exceeded, Limit, NodeLimits};
    items!(Exceeded: advising);
    fields!(Limit: { value, key, parts });
    items!(Limit: NONE new check reached);
    fields!(NodeLimits: { fork_facts, simulated_blocks, access_list_runs, call_memory_bytes, transaction_memory_bytes,
        changes, log_bytes, precompile_gas, pool_transactions, pool_bytes, snapshot_pool_bytes, reorg_blocks,
        added_accounts, signatures, tokens, kv_entries, kv_entry_bytes, kv_bytes });
};
const _: () = { use praline_chain::load::{AccountChange, LoadPart, LoadStep, PART_BYTES, STEP_BYTES_MAX, parts}; };
const _: () = {
    use praline_chain::mocks::{MOCKS_MAX, MOCK_BYTES_MAX, Mock, MockChange, holder_behind, is_holder, mock_of, mocks_at,
        unmocked_code};
    fields!(Mock: { prefix, output, reverts });
    variants!(MockChange: Set(_, _), Clear(_); _);
};
const _: () = {
    use praline_chain::pending::{PendingBlock};
    items!(PendingBlock: block state);
};
const _: () = {
    use praline_chain::policy::{Adopted, Declaration, EARLIER_CLUSTER, Keys, Policy, PolicyChange, Values};
    fields!(Adopted: { values, keys, digest, .. });
    items!(Adopted: of);
    fields!(Declaration: { members, is_added, mentioned, defaults, keys, has_default_mnemonic, .. });
    items!(Declaration: mark_flag set_keys);
    items!(Policy: declaration_for lapsed_windows is_left_by_flag is_empty is_complete has knows mentioned mention_of
        values keys declare);
    variants!(PolicyChange: Declare { config, cluster }, Adopt { settings, replaces, change }, Lifetime { number,
        ttl_ms, is_default, expires_at_ms }, Creator { number, token }; _);
};
const _: () = { use praline_chain::policy::history::{is_window, window_of}; };
const _: () = { use praline_chain::policy::names::{ACCOUNTS, CHAINS_DISK_BYTES_MAX, CHAINS_MAX, CHAIN_BYTES_MAX,
    CHAIN_PREFIX, CHAIN_TTL, KEEP_BLOCKS, KEEP_STATES, KEEP_TRANSACTIONS, MINING_MODE, PRUNE_WAIT, keep_blocks_of}; };
const _: () = { use praline_chain::policy::spec::{account_changes, addresses, after_reset, follow_building, has_setting,
    setting_changes, values_of, with_values}; };
const _: () = {
    use praline_chain::pool::{Delayed, MAX_BYTES, MAX_TRANSACTIONS, MAX_TRANSACTIONS_PER_SENDER, Pool, PoolDecodeError,
        ReadyTransactions};
    fields!(Delayed: { transaction, url, due });
    items!(Pool: encode decode delayed free_nonce check_delay take_delayed with_price_bump check_room insert get
        by_nonce remove remove_sender remove_stale follow clear len pending_len bytes is_empty iter of_sender
        with_nonces next_nonce);
    items!(ReadyTransactions: is_empty skip_sender);
};
const _: () = {
    use praline_chain::pool::validate::{Rules, against_account, against_fees, against_nonce, against_waiting, funds,
        sender_has_code, stateless};
    fields!(Rules<'_>: { spec, forks, chain_id, block_gas_limit, min_gas_price });
};
const _: () = {
    use praline_chain::pruning::{HistoryOptions, Jump, KeepHistory, Window, WindowError};
    fields!(HistoryOptions: { keep, wait_seconds, of_anvil, is_new_chain, .. });
    items!(HistoryOptions: kept ignores_anvil);
    fields!(Jump: { block, from, seconds, .. });
    fields!(KeepHistory: { blocks, states, transactions, wait_seconds, .. });
    items!(KeepHistory: new);
    variants!(Window: Blocks(_), Seconds(_); _);
};
const _: () = {
    use praline_chain::refresh::{Conflict, Field, Refresh, RefreshReport, Refreshed};
    fields!(Conflict: { address, field, before, network, kept });
    variants!(Field: Balance, Nonce, Code, Slot(_));
    fields!(Refresh: { base, facts });
    fields!(RefreshReport: { summary, deployed_twice, added_blocks, hardforks, gas_limits, .. });
    fields!(Refreshed: { from_block, to_block, accounts, slots, blocks, transactions, conflicts });
};
const _: () = { use praline_chain::rejection::{BadBlock, Rejection}; };
const _: () = { use praline_chain::secrets::{hide}; };
const _: () = {
    use praline_chain::session::{Anchor, SESSIONS_MAX, Session, Sessions};
    fields!(Session: { outcome, complete });
    items!(Sessions: read get outcome newest anchor has_all_since age worth_keeping requests lacks_newest_of put to_list
        from_list);
};
const _: () = {
    use praline_chain::settings::{Settings};
    fields!(Settings: { chain_id, automine, interval_mining_ms, instamine, time_offset_seconds, next_block_timestamp,
        block_timestamp_interval, next_base_fee, next_prev_randao, block_gas_limit, min_gas_price, coinbase,
        impersonated, listed, auto_impersonate, keyring, signatures, extra_data, finality });
    items!(Settings: is_impersonated clock);
};
const _: () = {
    use praline_chain::spec::{AnvilGenesis, BlobSchedule, CALL_GAS_MIN, ChainSpec, DevOptions, EvmLimits,
        ForkOrderError, ForkRules, ForkSchedule, GasCaps, GenesisAccount, GenesisFile, GenesisFileError, GenesisJson,
        GenesisSource, GenesisSpec, Hardfork, Instamine, LocalOptions, Measures, MiningMode, Order, PRICE_BUMP_PERCENT,
        UnknownHardfork};
    fields!(AnvilGenesis: { chain_id, number, timestamp, base_fee, coinbase, excess_blob_gas, alloc, keys, .. });
    fields!(BlobSchedule: { target, max, base_fee_update_fraction });
    fields!(ChainSpec: { chain_id, network_id, forks, genesis, accounts, mining, order, min_gas_price, auto_impersonate,
        limits, dev });
    items!(ChainSpec: gas_caps gas_in_block call_gas whole_block_gas local local_mut dev set_added_accounts rules
        genesis_rules);
    fields!(DevOptions: { default_gas_price, default_transaction_gas, suggested_tip, price_bump_percent,
        pool_balance_checks, timestamp_increment, clock_from_genesis, extra_data, create2_deployer, initcode_size,
        memory_bytes, unlocked, slots_in_an_epoch });
    fields!(EvmLimits: { code_size, transaction_gas_limit, block_gas_limit, transactions_per_block });
    fields!(ForkRules: { fork, blobs, deposit_contract, is_dao_fork, family });
    items!(ForkRules: is_active has_state_gas gas_caps);
    fields!(ForkSchedule: { terminal_total_difficulty, dao_fork_block, merge_netsplit_block, deposit_contract, family,
        .. });
    items!(ForkSchedule: at_genesis activate use_exact_consolidation_code without_draft l2 set_family set_blobs
        activation blocks by_time check is_merged_after rules);
    fields!(GasCaps: { transaction, execution });
    fields!(GenesisAccount: { balance, nonce, code, storage });
    fields!(GenesisFile: { chain_id, forks, genesis });
    items!(GenesisFile: parse);
    variants!(GenesisFileError: Json(_), Missing(_), Order(_), BlobFork(_), TooLarge(_), Amsterdam, Consensus(_));
    items!(GenesisJson: parse to_anvil to_geth to_geth_with_exact_keys names_op_stack names_hardfork);
    fields!(GenesisSource: { name, has_hardforks, warnings, earlier, .. });
    fields!(GenesisSpec: { number, timestamp, gas_limit, base_fee, coinbase, extra_data, difficulty, nonce, mix_hash,
        parent_hash, excess_blob_gas, blob_gas_used, alloc, system_contracts, slot_number });
    items!(GenesisSpec: gas_limit_at difficulty_at);
    variants!(Hardfork: Frontier, Homestead, Tangerine, SpuriousDragon, Byzantium, Constantinople, Petersburg, Istanbul,
        MuirGlacier, Berlin, London, ArrowGlacier, GrayGlacier, Paris, Shanghai, Cancun, Prague, Osaka, Bpo1, Bpo2,
        Bpo3, Bpo4, Bpo5, AmsterdamDraft, Amsterdam);
    items!(Hardfork: ALL name LATEST is_by_time);
    variants!(Instamine: Eager, Strict);
    fields!(LocalOptions: { shares_seconds, genesis_source, history, measures, habits, habits_in_force, chosen_base_fee,
        .. });
    fields!(Measures: { coverage, include, exclude, gas_report, .. });
    fields!(MiningMode: { automine, interval_ms, instamine });
    variants!(Order: Fees, Fifo);
    fields!(UnknownHardfork: (_));
};
const _: () = {
    use praline_chain::startup::{Claim, Filling, STALLED_MS, Startup, taken};
    fields!(Claim: { member, request, active_at_ms });
    items!(Claim: is_stalled);
    variants!(Filling: Unclaimed, Claimed(_), Abandoned, Finished, Overtaken);
    fields!(Startup: { filling, imported, settings, last_reset });
    items!(Startup: claim);
};
const _: () = {
    use praline_chain::state::{AccountInfo, AccountProof, BlockHashes, MissingValue, State, StateBuilder, StateDiff,
        StateError, StateOverlay, StateRead, Touched, limit_hash_cache};
    fields!(AccountInfo: { nonce, balance, code_hash });
    fields!(AccountProof: { account, storage_root, proof, storage });
    variants!(MissingValue: Code(_), Fact(_));
    items!(State: lacked lacks covers has_unread_slots known_facts witness root is_shared_with proof storage_root
        accounts storage_of storage_from codes has_code undo);
    items!(StateBuilder: add_code finish);
    fields!(StateDiff: { accounts, storage, codes });
    variants!(StateError: Missing(_), Store(_), Unknown(_));
    items!(StateOverlay: new state set_account remove_account clear_storage set_storage add_code finish);
    impl<Base: StateRead> StateRead for Stub<Base> {
        fn account(&self, _: alloy::primitives::Address) -> Result<Option<praline_chain::state::AccountInfo>,
            praline_chain::state::StateError> { loop {} }
        fn storage(&self, _: alloy::primitives::Address, _: alloy::primitives::U256) -> Result<alloy::primitives::U256,
            praline_chain::state::StateError> { loop {} }
        fn code(&self, _: alloy::primitives::B256) -> Result<revm::bytecode::Bytecode, praline_chain::state::StateError>
            { loop {} }
    }
    items!(Touched: account slot iter);
};
const _: () = {
    use praline_chain::testing::{NOW_MS, TestNode, assert_same, block, cheat, entry, legacy_transaction,
        recomputed_root, spec, transaction};
    fields!(TestNode: { chain, archive, .. });
    items!(TestNode: new apply extend cheat mine restarted crashed copied view balance_at);
};
const _: () = {
    use praline_chain::tokens::{PREFIX, Role, TOKENS_MAX, Token, TokenChange, Tokens, check_name, hide, secret};
    variants!(Role: Read, Send, Cheat, Admin);
    items!(Role: ALL name);
    fields!(Token: { name, role, .. });
    items!(Token: new);
    variants!(TokenChange: Create(_), Revoke(_));
    items!(Tokens: iter is_empty contains find check);
};
const _: () = {
    use praline_chain::transaction::{BlobError, Envelope, SignedTransaction, TransactionError, completed_sidecar,
        pending_kzg_setup};
    variants!(BlobError: Missing, Count { what, have, want }, Hash { index, computed, have }, Proof(_));
    fields!(SignedTransaction: { envelope, sender, sidecar });
    items!(SignedTransaction: of_deposit decode_deposit is_deposit deposit type_byte verify_blobs sidecar_hashes
        has_known_blob_version with_cell_proofs to_bytes from_bytes with_cell_proofs decode_network recover recover_any
        hash nonce fee_cap tip_cap effective_tip is_blob max_cost size encode_2718 network_encoding);
    variants!(TransactionError: TooShort, TypeNotSupported(_), Rlp(_), TrailingBytes, NotCanonical, InvalidSignature);
};
const _: () = {
    use praline_chain::transaction::fill::{Defaults, check, fill, suggested_tip};
    fields!(Defaults: { chain_id, nonce, gas, base_fee, tip, blob_base_fee, fork });
};
const _: () = {
    use praline_chain::view::{BlockAndState, View, ViewError};
    fields!(BlockAndState: { block, state, pending });
    items!(View: new cancelled_by cancel_flag chain archive first_transaction_block first_block first_state_block
        number_of block block_and_state block_and_base block_and_whole_state transaction state_before whole_state_after
        rooted_state whole_state_before modified_accounts total_difficulty next_rules next_transaction_base
        build_pending);
    variants!(ViewError: HeaderNotFound, NotCanonical, Cancelled, Store(_), State(_), Execution(_));
};
const _: () = {
    use praline_chain::work::{Work};
    variants!(Work: Block, Step, SystemCall, Sender);
};
const _: () = { use praline_chain::work::{done}; };
