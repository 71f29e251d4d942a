// The public paths and shapes of `praline_rpc` at 04101697. Written by generate.py.

const _: () = {
    use praline_rpc::{Allowed, Anonymous, CallGas, ClusterIdentity, ContractNames, DiskUsage, EmbeddedRpc, ErrorProfile,
        Failures, Host, Like, Listen, Narration, Narrator, Notifications, OnRequest, PageFile, Persona, Print, Reports,
        RequestLog, Restart, RestartMember, RpcConfig, RpcServer, Traces, TransactionReport, Trees, UNAUTHORIZED,
        failure_reason, method_names, page_files, parse_host, serve, serve_measuring, tree_text};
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
    provided!(Narrator: wants_units);
    items!(Notifications: next);
    items!(PageFile: name text);
    fields!(Persona: { name, programs, version, defaults, has_random_accounts, starts_like_anvil, build_lines,
        starts_like_ganache, habits, .. });
    items!(Persona: all named all_defaults);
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
    items!(RpcServer: reports show_disk show_config local_addr embedded narration stop);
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
