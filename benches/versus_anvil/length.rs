//! Measures time and memory of a long chain of empty blocks.

use crate::{
    report::{Better, Report},
    server::Server,
};
use serde_json::json;
use std::time::Instant;

/// Mines `blocks` blocks.
pub(crate) async fn measure(server: &Server, blocks: usize, report: &mut Report) {
    let mut connection = server.connect(0).await;
    let start = Instant::now();
    for _ in 0..10 {
        let count = format!("{:#x}", blocks / 10);
        let mined = connection.call(server.kind.mine(), json!([count]));
        mined.await.unwrap();
    }
    let each = start.elapsed().as_secs_f64() * 1e6 / blocks as f64;
    let number = connection.call("eth_blockNumber", json!([]));
    assert_eq!(number.await.unwrap(), format!("{blocks:#x}"));
    report.add(server.kind, "an empty block, µs", Better::Less, each);
    let name = format!("memory after {} blocks, MiB", thousands(blocks));
    report.add(server.kind, &name, Better::Less, server.resident_mib());
}

fn thousands(count: usize) -> String {
    format!("{},{:03}", count / 1000, count % 1000)
}
