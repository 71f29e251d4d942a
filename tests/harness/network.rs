//! An upstream node with the traits of real networks: system contracts with storage, a delegated dev account, and
//! perhaps hashes that are not those of Ethereum's encoding of a header.

use super::{Connection, Running};
use http_body_util::{BodyExt as _, Full};
use hyper::{Request, Response, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use serde_json::json;
use std::{io, net::SocketAddr, path::Path};
use tokio::{net::TcpListener, task::JoinSet};

/// The first three dev accounts.
pub(crate) const DEV: [&str; 3] = [
    "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266",
    "0x70997970c51812dc3a010c7d01b50e0d17dc79c8",
    "0x3c44cdddb6a900fa2b585dd299e03d12fa4293bc",
];
/// An account with 123 wei.
pub(crate) const FUNDED: &str = "0x00000000000000000000000000000000000000aa";
/// A contract with [`STORE_CODE`], whose slots below [`SLOTS`] have the values of [`stored`].
pub(crate) const STORE: &str = "0x000000000000000000000000000000000000c0a1";
pub(crate) const SLOTS: u64 = 8;
/// Stores the second word of its input at the slot in the first one, and logs.
pub(crate) const STORE_CODE: &str = "0x6020356000355560006000a000";
/// The system contracts of EIP-2935 and EIP-4788. Their slots below [`RING_SLOTS`] are not zero.
pub(crate) const RINGS: [&str; 2] = [
    "0x0000f90827f1c53a10cb7a02335b175320002935",
    "0x000f3df6d732807ef1319fb7b8bb8522d0beac02",
];
pub(crate) const RING_SLOTS: u64 = 12;
/// The number of its newest block at the start.
pub(crate) const HEIGHT: u64 = 5;

pub(crate) fn word(value: u64) -> String {
    format!("{value:#066x}")
}

/// Returns the network's value of a slot.
pub(crate) fn stored(slot: u64) -> String {
    word(1000 + slot)
}

#[derive(derive_more::Debug)]
#[debug("odd hashes: {}", !proxy.is_empty())]
pub(crate) struct Network {
    node: Running,
    proxy: JoinSet<()>,
    pub(crate) url: String,
}

impl Network {
    pub(crate) async fn start(dir: &Path, flags: &[&str]) -> Self {
        let own = ["--ephemeral", "--chain-id=777", "--timestamp=1700000000"];
        let flags = [&own[..], &["--timestamp-increment=12"], flags].concat();
        let mut node = Running::start(dir, 1, &flags).await;
        let delegation = format!("0xef0100{}", &STORE[2..]);
        node.ask("anvil_setCode", json!([DEV[1], delegation])).await;
        node.ask("anvil_setCode", json!([STORE, STORE_CODE])).await;
        node.ask("anvil_setBalance", json!([FUNDED, "0x7b"])).await;
        let rings = RINGS.map(|ring| (ring, RING_SLOTS));
        for (address, slots) in [(STORE, SLOTS)].into_iter().chain(rings) {
            for slot in 0..slots {
                let write = json!([address, word(slot), stored(slot)]);
                node.ask("anvil_setStorageAt", write).await;
            }
        }
        node.ask("anvil_mine", json!([HEIGHT])).await;
        Self {
            url: format!("http://127.0.0.1:{}", node.port),
            proxy: JoinSet::new(),
            node,
        }
    }

    /// Adds a proxy that alters all headers, but not their hashes.
    pub(crate) async fn with_odd_hashes(mut self) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        self.url = format!("http://{}", listener.local_addr().unwrap());
        let node = SocketAddr::from(([127, 0, 0, 1], self.node.port));
        self.proxy.spawn(async move {
            let mut clients = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                let service = service_fn(move |request| rewritten(node, request));
                clients
                    .spawn(http1::Builder::new().serve_connection(TokioIo::new(client), service));
            }
        });
        self
    }

    /// Changes all slots of [`STORE`] in later blocks.
    pub(crate) async fn move_on(&mut self) {
        self.node.ask("evm_mine", json!([])).await;
        for slot in 0..SLOTS {
            let write = json!([STORE, word(slot), word(9)]);
            self.node.ask("anvil_setStorageAt", write).await;
        }
        self.node.ask("anvil_mine", json!([60])).await;
    }
}

async fn rewritten(
    node: SocketAddr,
    request: Request<Incoming>,
) -> io::Result<Response<Full<hyper::body::Bytes>>> {
    let body = request
        .collect()
        .await
        .map_err(io::Error::other)?
        .to_bytes();
    let mut connection = Connection::open(node).await?;
    let response = connection.post(&String::from_utf8_lossy(&body)).await?;
    let response =
        String::from_utf8_lossy(&response).replace(r#""extraData":"0x"#, r#""extraData":"0xab"#);
    Ok(Response::new(response.into()))
}
