// The public paths and shapes of `praline_rpc` at e1c40187. Written by generate.py.

const _: () = {
    use praline_rpc::{Allowed, Anonymous, CallGas, ClusterIdentity, ContractNames, DiskUsage, EmbeddedRpc, ErrorProfile,
        Failures, Host, Like, Limits, Listen, Narration, Narrator, Notifications, OnRequest, PageFile, Persona, Print,
        Reports, RequestLog, Restart, RestartMember, RpcConfig, RpcServer, ServerConfig, Traces, TransactionReport,
        Trees, UNAUTHORIZED, failure_reason, method_names, page_files, parse_host, serve, serve_measuring};
    variants!(Allowed: Any, Only(_));
    variants!(Anonymous: None, Read, Send, Cheat);
    fields!(CallGas: { least, is_fixed, takes_any_block });
    fields!(ClusterIdentity: { cluster_id, founders, genesis_timestamp });
    fields!(DiskUsage: { used_bytes, free_bytes, is_low, .. });
    items!(DiskUsage: new);
    items!(EmbeddedRpc: new connection answer notifications);
    variants!(ErrorProfile: Geth, Ganache, Anvil, Hardhat);
    variants!(Failures: InReceipts, AsGanache, AsHardhat);
    impl<Base: Host> Host for Stub<Base> {
        fn uptime(&self) -> std::time::Duration { loop {} }
        fn fill_random(&self, _: &mut [u8]) -> bool { loop {} }
        fn sleep(&self, _: std::time::Duration) -> futures::future::BoxFuture<'static, ()> { loop {} }
        fn spawn(&self, _: futures::future::BoxFuture<'static, ()>) { loop {} }
        fn spawn_blocking(&self, _: Box<dyn FnOnce() + Send>) { loop {} }
    }
    variants!(Like: Anvil, Ganache, Hardhat);
    items!(Like: ALL persona);
    fields!(Limits: { request_bytes, response_bytes, batch_calls, head_bytes, id_bytes, parameter_bytes, list_bytes,
        overridden_slots, blobs, condition_slots, funded_accounts, tracers, tracer_option_bytes, typed_data_bytes,
        typed_data_types, typed_data_type_bytes, typed_data_hashed_bytes, storage_page_slots, log_alternatives, slots,
        bundle_calls, block_transactions, trace_filter_blocks, fee_history_blocks, percentiles, fork_search_bytes,
        fork_log_requests, dump_bytes, dump_memory_bytes, dump_blocks, snapshots, real_blocks, run, trace_transaction,
        sync, artifact_bytes, source_positions, chaos_urls, branches, branch_bytes, branch_idle, filters,
        filter_changes, filter_idle, filter_bytes, criteria_bytes, subscriptions_per_connection, connections,
        calls_per_connection, extra_calls, evm_runs, preparations, fork_requests, backups, incoming_bytes, answer_bytes,
        idle, send, fork_facts, simulated_blocks, access_list_runs, call_memory_bytes, transaction_memory_bytes,
        changes, log_bytes, precompile_gas, pool_transactions, pool_bytes, snapshot_pool_bytes, reorg_blocks,
        added_accounts, signatures, tokens, kv_entries, kv_entry_bytes, kv_bytes, call_gas, ping });
    items!(Limits: of_node);
    variants!(Listen: Address(_), Bound(_));
    items!(Narration: event);
    impl<Base: Narrator> Narrator for Stub<Base> {
        fn of_branch(&self, _: &str) -> std::sync::Arc<dyn praline_rpc::Narrator> { loop {} }
        fn wants_details(&self) -> bool { loop {} }
        fn console(&self, _: &str) { loop {} }
        fn trace(&self, _: &str) { loop {} }
        fn block(&self, _: &praline_chain::block::BlockRecord, _: &[praline_rpc::TransactionReport]) { loop {} }
        fn removed(&self, _: &[std::sync::Arc<praline_chain::block::BlockRecord>]) { loop {} }
        fn explained(&self, _: &str, _: &str, _: &str, _: &str) { loop {} }
    }
    items!(Notifications: next);
    items!(PageFile: name text);
    fields!(Persona: { name, programs, version, defaults, has_random_accounts, .. });
    fields!(Print: (_));
    items!(Reports: lcov gas);
    impl<Base: RequestLog> RequestLog for Stub<Base> {
        fn called(&self, _: &str) { loop {} }
    }
    provided!(RequestLog: wants_bodies answered failed narrator);
    fields!(Restart: (_));
    fields!(RpcConfig: { listen, more_listeners, origins, hosts, endpoint, websockets, page, numbered_branches,
        artifacts, restart, ipc, like, errors, failures, limits, cheats, remote_admin, anonymous, collectors, identity,
        faults, console, traces, stack_traces });
    items!(RpcConfig: new);
    items!(RpcServer: reports show_disk local_addr embedded narration stop);
    fields!(ServerConfig: { host, cors, allow_origin, allowed_hosts, rpc_endpoint, websockets, page, ipc, like, errors,
        vm_errors_on_rpc_response, throw_on_transaction_failures, call_gas_limit, branches, cheats, allow_faults,
        allow_remote_admin, anonymous, request_bytes_max, response_bytes_max, batch_calls_max, head_bytes_max,
        id_bytes_max, parameter_bytes_max, list_bytes_max, overridden_slots_max, blobs_max, condition_slots_max,
        funded_accounts_max, tracers_max, tracer_option_bytes_max, typed_data_bytes_max, typed_data_types_max,
        typed_data_type_bytes_max, typed_data_hashed_bytes_max, storage_page_slots_max, log_alternatives_max, slots_max,
        bundle_calls_max, block_transactions_max, trace_filter_blocks_max, fee_history_blocks_max, percentiles_max,
        fork_search_bytes_max, fork_log_requests_max, dump_bytes_max, dump_memory_bytes_max, dump_blocks_max,
        snapshots_max, real_blocks_max, run_seconds, trace_transaction_seconds, sync_seconds, artifact_bytes_max,
        source_positions_max, chaos_urls_max, branches_max, branch_bytes_max, branch_idle_seconds, filters_max,
        filter_changes_max, filter_idle_seconds, filter_bytes_max, criteria_bytes_max, subscriptions_per_connection_max,
        connections_max, calls_per_connection_max, extra_calls_max, evm_runs_max, preparations_max, fork_requests_max,
        backups_max, incoming_bytes_max, answer_bytes_max, idle_seconds, send_seconds, fork_facts_max,
        simulated_blocks_max, access_list_runs_max, call_memory_bytes_max, transaction_memory_bytes_max, changes_max,
        log_bytes_max, precompile_gas_max, pool_transactions_max, pool_bytes_max, snapshot_pool_bytes_max,
        reorg_blocks_max, added_accounts_max, signatures_max, tokens_max, kv_entries_max, kv_entry_bytes_max,
        kv_bytes_max });
    items!(ServerConfig: node_limits);
    fields!(Traces: { print, trees, opcodes });
    fields!(TransactionReport: { headline, console, reason, failure, .. });
    fields!(Trees: { failed_only, style });
};
const _: () = { use praline_rpc::{fuzz_body}; };
const _: () = {
    use praline_rpc::chaos::{Dialect, Fault, PastHead, Profile};
    variants!(Dialect: Geth, Alchemy, Infura; _);
    variants!(Fault: RateLimit, Error, Hang, Behind, Lose, FailAfterAccept, Mute, Close, Reorg; _);
    variants!(PastHead: Error, Empty);
    variants!(Profile: LoadBalanced, FreeTier, Hostile, Geth, Alchemy, Infura; _);
};
