//! Measures `anvil_dumpState`, and `anvil_loadState` on a new chain. Hardhat's node has neither.

use crate::{
    report::{Better, Cost, Report, milliseconds},
    server::{Kind, Programs, Server},
    transfers::{Sender, confirm},
};
use serde_json::{Value, json};
use std::{path::Path, time::Duration};

/// The processor time has steps of 10 ms, so a dump is repeated. Only the first one executes blocks for their traces.
const DUMPS: u32 = 3;

/// Mines blocks with a transfer each.
pub(crate) async fn mine_transfers(server: &Server, blocks: usize) {
    let mut connection = server.connect(0).await;
    let mut sender = Sender::funded(server.kind, 0, &mut connection).await;
    for transfer in sender.transfers(blocks) {
        confirm(&mut connection, &transfer).await;
    }
}

/// Dumps a chain that has `content`, stops its server, and loads the dump into a new one.
pub(crate) async fn measure(
    server: Server,
    content: &str,
    (programs, data): (&Programs, &Path),
    report: &mut Report,
) {
    let kind = server.kind;
    if kind == Kind::Hardhat {
        return server.stop().await;
    }
    server.rest().await;
    let mut connection = server.connect(0).await;
    let height = connection.call("eth_blockNumber", json!([])).await.unwrap();
    let (mut dump, mut times) = (Value::Null, Vec::new());
    for _ in 0..DUMPS {
        let dumped = Cost::of(&server, async {
            dump = connection.call("anvil_dumpState", json!([])).await.unwrap();
        });
        times.push(dumped.await.processor);
    }
    server.stop().await;

    let server = Server::start(kind, programs, data).await;
    let mut connection = server.connect(0).await;
    let loaded = Cost::of(&server, async {
        let load = connection.call("anvil_loadState", json!([dump]));
        assert_eq!(load.await.unwrap(), true);
        server.rest().await;
    })
    .await;
    let now = connection.call("eth_blockNumber", json!([])).await.unwrap();
    assert_eq!(now, height);
    server.stop().await;
    for (what, time) in [
        ("dump", times.iter().sum::<Duration>() / DUMPS),
        ("first dump of", times[0]),
        ("load", loaded.processor),
    ] {
        let name = format!("{what} {content}, CPU, ms");
        report.add(kind, &name, Better::Less, milliseconds(time));
    }
}
