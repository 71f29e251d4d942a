// The public paths and shapes of `praline_net` at 04101697. Written by generate.py.

const _: () = {
    use praline_net::{Circuits, Connector, Executor, FileSpool, Listener, LocalPeers, MESSAGE_LIMIT_BYTES, Net,
        NetConfig, NetEnvironment, NetError, NetMetrics, PROTOCOL_VERSION, Refusal, RelayEvent, RelaySocket, Sleep,
        Stream, StreamWriter, TaskGroup, Tokio, start};
    items!(Circuits: connected disconnected received);
    impl<Base: Connector> Connector for Stub<Base> {
        fn connect(&self, _: praline_types::PublicKey, _: &str) -> futures::future::BoxFuture<'static,
            std::io::Result<praline_net::Stream>> { loop {} }
    }
    impl<Base: Executor> Executor for Stub<Base> {
        fn spawn(&self, _: futures::future::BoxFuture<'static, ()>) { loop {} }
        fn sleep(&self, _: std::time::Duration) -> futures::future::BoxFuture<'static, ()> { loop {} }
    }
    items!(FileSpool: new);
    items!(Listener: bind from_std local_address);
    items!(Net: new accept metrics set_members set_cluster peers shutdown);
    fields!(NetConfig: { id, identity, config_digest, cluster, members, message_limit_bytes, local_peers, workers });
    fields!(NetEnvironment: { executor, connector });
    variants!(NetError: InUse(_), Address { address, source }, WrongKey(_), Key(_));
    fields!(NetMetrics: { accepted, dialled, received_bytes, sent_bytes, .. });
    items!(NetMetrics: refused refused_total);
    variants!(Refusal: NotAPeer, Version { theirs }, Cluster, OtherStart, Handshake, Signature, UnknownKey, WrongMember,
        Silent, BrokenFrame, Oversized, TooManyHandshakes, RefusedByPeer);
    variants!(RelayEvent: Nothing, Registered, Refused(_), Incoming(_));
    impl<Base: RelaySocket> RelaySocket for Stub<Base> {
        fn send(&self, _: Vec<u8>) { loop {} }
    }
    variants!(Sleep: Timer(_), Yield { yielded });
    impl<Base: StreamWriter> StreamWriter for Stub<Base> {
        fn try_write(&self, _: &[u8]) -> std::io::Result<usize> { loop {} }
        fn poll_ready(&self, _: &mut std::task::Context<'_>) -> std::task::Poll<std::io::Result<()>> { loop {} }
    }
    items!(TaskGroup: spawn run_alone);
};
const _: () = { use praline_net::{fuzz_frames, fuzz_handshake}; };
const _: () = {
    use praline_net::limiter::{ConnectionLimiter, IdleSlot};
    items!(ConnectionLimiter: register idle_count evict_oldest);
    items!(IdleSlot: park park_as activate evicted);
};
const _: () = {
    use praline_net::relay::{CREDIT_BYTES, DATA_BYTES_MAX, RELAY_VERSION, RelayMessage, signed_text};
    variants!(RelayMessage: Register { version, cluster, key }, Challenge(_), Proof(_), Welcome, Refused(_), Open {
        circuit, key }, Data { circuit, bytes }, Credit { circuit, bytes }, Close { circuit });
    items!(RelayMessage: encode enqueue decode);
};
const _: () = { use praline_net::tcp::{Listener, RELAY_MAGIC, RELAY_PREFIX, start, stream}; };
