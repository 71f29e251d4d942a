//! Measures block time and memory while a contract adds accounts and slots to the state, and a restart.

use crate::{
    Effort,
    report::{Better, Report, percentile},
    server::{GAS_LIMIT, Programs, Server},
    transfers::{Sender, confirm, receipt},
};
use serde_json::json;
use std::{ops::Range, time::Instant};

const FILLER: &str = "0x00000000000000000000000000000000000f111e";

/// For each i in [data 0, data 32) the contract runs `SSTORE(i, i)`, and sends 1 wei to the address `2^64 + i`.
///
/// ```text
/// PUSH0 CALLDATALOAD                                   i
/// JUMPDEST (2)  DUP1 PUSH1 32 CALLDATALOAD GT PUSH1 12 JUMPI STOP
/// JUMPDEST (12) DUP1 DUP1 SSTORE
///   PUSH0 PUSH0 PUSH0 PUSH0 PUSH1 1 DUP6 PUSH1 1 PUSH1 64 SHL ADD GAS CALL POP
///   PUSH1 1 ADD PUSH1 2 JUMP
/// ```
const FILLER_CODE: &str =
    "0x5f355b8060203511600c57005b8080555f5f5f5f600185600160401b015af150600101600256";

/// The entries added by one transaction, each for at most 56,200 gas.
const CHUNK: u64 = 15_000;

/// Grows the state to the end of a range of entries, of which it has those before.
async fn fill(server: &Server, entries: Range<u64>) {
    let mut connection = server.connect(0).await;
    for (method, value) in [
        ("hardhat_setCode", FILLER_CODE),
        ("hardhat_setBalance", "0xffffffffffffffff"),
    ] {
        let set = connection.call(method, json!([FILLER, value]));
        set.await.unwrap();
    }
    let from = connection.call("eth_accounts", json!([])).await.unwrap()[0].clone();
    for start in entries.clone().step_by(CHUNK as usize) {
        let end = (start + CHUNK).min(entries.end);
        let data = format!("{:#066x}{:064x}", start + 1, end + 1);
        let request = json!([{"from": from, "to": FILLER, "gas": format!("{:#x}", GAS_LIMIT - 1), "data": data}]);
        let hash = connection.call("eth_sendTransaction", request).await;
        let receipt = receipt(&mut connection, &hash.unwrap()).await;
        assert_eq!(receipt["status"], "0x1", "filling to {end}");
    }
    assert_has(server, entries.end).await;
}

/// Checks that the state has its last entry.
async fn assert_has(server: &Server, entries: u64) {
    let last = json!([
        format!("{:#042x}", (1_u128 << 64) + u128::from(entries)),
        "latest"
    ]);
    let mut connection = server.connect(0).await;
    let balance = connection.call("eth_getBalance", last).await.unwrap();
    assert_eq!(
        balance == "0x1",
        entries > 0,
        "the last of {entries} accounts"
    );
}

/// Measures a start on a large state.
pub(crate) async fn measure_restart(
    server: Server,
    programs: &Programs,
    entries: u64,
    report: &mut Report,
) {
    fill(&server, 0..entries).await;
    server.rest().await;
    let server = server.restart(programs).await;
    assert_has(&server, entries).await;
    server.rest().await;
    let name = name_of(entries);
    for (what, value) in [
        ("CPU, s", server.processor_time().as_secs_f64()),
        ("memory, MiB", server.resident_mib()),
    ] {
        let name = format!("restart with {name}, {what}");
        report.add(server.kind, &name, Better::Less, value);
    }
    server.stop().await;
}

/// Measures block time and memory at each size, and returns the name of the last one.
pub(crate) async fn measure(server: &Server, effort: Effort, report: &mut Report) -> String {
    let mut sender = Sender::funded(server.kind, 0, &mut server.connect(0).await).await;
    let mut entries = 0;
    for size in effort.sizes {
        fill(server, entries..*size).await;
        entries = *size;
        // Hardhat's node closes a connection that has been idle.
        let mut connection = server.connect(0).await;
        let mut times = Vec::new();
        for _ in 0..25 {
            let transfer = sender.transfer();
            let start = Instant::now();
            confirm(&mut connection, &transfer).await;
            times.push(start.elapsed().as_secs_f64() * 1e3);
        }
        let name = name_of(*size);
        report.add(
            server.kind,
            &format!("transfer with {name}, p50, ms"),
            Better::Less,
            percentile(&mut times, 50),
        );
        report.add(
            server.kind,
            &format!("memory with {name}, MiB"),
            Better::Less,
            server.resident_mib(),
        );
    }
    server.rest().await;
    // An allocator keeps free memory for a second or two.
    server.rest().await;
    let name = format!("memory with {}, at rest, MiB", name_of(entries));
    report.add(server.kind, &name, Better::Less, server.resident_mib());
    name_of(entries)
}

fn name_of(size: u64) -> String {
    if size == 0 {
        "nothing else".to_owned()
    } else {
        format!("{}k accounts and slots", size / 1000)
    }
}
