//! The fuzz target for request bodies.

use crate::{
    Limits,
    context::caller::Caller,
    endpoint::{Endpoint, registry},
    testing::context,
};
use praline_replica::testing::TestCluster;
use std::cell::RefCell;
use tokio::runtime::{Builder, Runtime};

/// The number of bodies after which the chain is recreated.
const BODIES_PER_CHAIN: u32 = 1_000;
/// The code of an internal error, which no input may cause.
const INTERNAL_ERROR: &[u8] = br#""code":-32603"#;

struct Server {
    runtime: Runtime,
    endpoint: Endpoint,
    _cluster: TestCluster,
    handled: u32,
}

thread_local! {
    static SERVER: RefCell<Option<Server>> = const { RefCell::new(None) };
}

fn start() -> Option<Server> {
    let runtime = Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .ok()?;
    let (cluster, endpoint) = runtime.block_on(async {
        let (cluster, context) = context(Limits {
            batch_calls: 4,
            ..Limits::default()
        });
        (cluster, Endpoint::new(context))
    });
    Some(Server {
        runtime,
        endpoint,
        _cluster: cluster,
        handled: 0,
    })
}

/// Handles `data` as a JSON-RPC body. If the first byte is small, the second byte selects a method instead, and the
/// rest is its parameters.
#[allow(clippy::missing_panics_doc)]
pub fn body(data: &[u8]) {
    let call;
    let message = match data {
        [first, method, params @ ..] if *first < 8 => {
            let names: Vec<_> = registry::all().map(|method| method.names[0]).collect();
            let index = usize::from(*first) * 256 + usize::from(*method);
            let name = names[index % names.len()];
            let head = format!(r#"{{"jsonrpc":"2.0","id":1,"method":"{name}","params":"#);
            call = [head.as_bytes(), params, b"}"].concat();
            call.as_slice()
        }
        _ => data,
    };
    SERVER.with_borrow_mut(|kept| {
        let server = kept
            .take()
            .filter(|server| server.handled < BODIES_PER_CHAIN);
        let Some(mut server) = server.or_else(start) else {
            return;
        };
        server.handled += 1;
        let response = server.runtime.block_on(
            server
                .endpoint
                .dispatch(message, &Caller::local(server.endpoint.context())),
        );
        let is_internal = response.is_some_and(|response| {
            response
                .into_text()
                .windows(INTERNAL_ERROR.len())
                .any(|window| window == INTERNAL_ERROR)
        });
        assert!(!is_internal, "a defect of the node");
        *kept = Some(server);
    });
}
