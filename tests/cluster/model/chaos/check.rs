//! The seventh law: for any damage to an app's logs, in any form, `chaos_check` agrees with a comparison of sets.

use super::{Dice, chaos_url, seeds, start, storing};
use crate::harness::{
    Connection,
    network::{DEV, FUNDED, HEIGHT, Network, STORE, word},
    quantity,
};
use serde_json::{Map, Value, json};

const ROUNDS: usize = 25;
/// Logs twice, with the topics 1 and 2.
const TWICE: &str = "0x600160006000a1600260006000a100";
const OPTIONAL: [&str; 6] = [
    "blockNumber",
    "transactionIndex",
    "blockTimestamp",
    "address",
    "topics",
    "data",
];

async fn logs(node: &mut Connection, filter: &Value) -> Vec<Value> {
    serde_json::from_value(node.ask("eth_getLogs", json!([filter])).await).unwrap()
}

/// Sends transactions with logs. Returns all logs that the chain has had meanwhile.
async fn emit(node: &mut Connection, dice: &mut Dice, count: usize) -> Vec<Value> {
    node.ask("anvil_setCode", json!([FUNDED, TWICE])).await;
    let mut ever = Vec::new();
    for _ in 0..count {
        let mut transaction = storing(dice, DEV[0]);
        transaction[0]["to"] = json!(dice.pick(&[STORE, FUNDED]));
        node.ask("eth_sendTransaction", transaction).await;
        ever.extend(logs(node, &json!({"fromBlock": "0x0"})).await);
    }
    ever
}

/// Returns an app's record of a log: some of its fields, of which one may be wrong.
fn record(dice: &mut Dice, log: &Value, other: &Value) -> Value {
    let hashes: &[&str] = dice.pick(&[
        &["blockHash"][..],
        &["transactionHash"],
        &["blockHash", "transactionHash"],
    ]);
    let mut names = [&["logIndex"], hashes].concat();
    names.extend(OPTIONAL.into_iter().filter(|_| dice.below(2) == 0));
    let field = |name: &&str| ((*name).to_owned(), log[*name].clone());
    let mut record: Map<String, Value> = names.iter().map(field).collect();
    if dice.below(6) == 0 {
        let name = dice.pick(&names);
        record[name] = match name {
            "data" => json!("0x01"),
            _ => other[name].clone(),
        };
    }
    record.into()
}

fn is(record: &Value, log: &Value) -> bool {
    let mut fields = record.as_object().unwrap().iter();
    fields.all(|(name, value)| log[name] == *value)
}

/// Checks one damaged copy of the chain's logs. `ever` also has those of replaced blocks.
async fn round(node: &mut Connection, dice: &mut Dice, ever: &[Value], first: u64) -> Value {
    let all = logs(node, &json!({"fromBlock": "0x0"})).await;
    let mut seen = Vec::new();
    for log in &all {
        let other = &ever[dice.below(ever.len() as u64) as usize];
        for _ in 0..dice.pick(&[0, 1, 1, 1, 1, 2]) {
            seen.push(record(dice, log, other));
        }
        if dice.below(4) == 0 {
            seen.push(record(dice, other, log));
        }
    }
    let filter = match dice.below(6) {
        0 => json!({}),
        1 => json!({"address": STORE}),
        2 => json!({"fromBlock": "earliest"}),
        3 => json!({"fromBlock": "0x0", "topics": [word(2)]}),
        4 => {
            json!({"fromBlock": format!("{:#x}", HEIGHT + 3), "toBlock": format!("{:#x}", HEIGHT + 7)})
        }
        _ => json!({"blockHash": all[dice.below(all.len() as u64) as usize]["blockHash"]}),
    };
    let mut search = filter.clone();
    if filter
        .get("fromBlock")
        .or(filter.get("blockHash"))
        .is_none()
    {
        search["fromBlock"] = json!(format!("{first:#x}"));
    }
    let wanted = logs(node, &search).await;
    let times = |log: &Value| seen.iter().filter(|record| is(record, log)).count();
    let is_outside = |record: &Value| {
        let number = record.get("blockNumber").map(quantity);
        filter.get("toBlock").is_some()
            && number.is_some_and(|number| {
                !(u128::from(HEIGHT + 3)..=u128::from(HEIGHT + 7)).contains(&number)
            })
    };
    let is_removed =
        |record: &&Value| !all.iter().any(|log| is(record, log)) && !is_outside(record);
    let expected = json!({
        "missing": wanted.iter().filter(|log| times(log) == 0).collect::<Vec<_>>(),
        "doubled": wanted.iter().filter(|log| times(log) > 1).collect::<Vec<_>>(),
        "removed": seen.iter().filter(is_removed).collect::<Vec<_>>(),
    });
    let check = json!({"filter": filter, "seen": seen});
    let report = node.ask("chaos_check", json!(["app", check])).await;
    assert_eq!(report, expected, "law 7: {check}");
    report
}

#[tokio::test]
async fn the_check_agrees_with_a_comparison_of_sets() {
    for seed in seeds() {
        let (dir, mut dice) = (tempfile::tempdir().unwrap(), Dice::new(seed));
        let mut network = None;
        let mut first = 0;
        if seed % 2 == 1 {
            let started = network.insert(Network::start(dir.path(), &[]).await);
            let address = started.url["http://".len()..].parse().unwrap();
            let mut upstream = Connection::open(address).await.unwrap();
            emit(&mut upstream, &mut dice, 4).await;
            first = HEIGHT + 5;
        }
        let mut running = start(dir.path(), network.as_ref()).await;
        let home = dice.pick(&[0, 1, 2]);
        let faults = json!({"seed": seed, "reorg": {"rate": 0.6, "depth": 3}});
        chaos_url(&mut running, home, faults).await;
        let node = &mut running.nodes[home];
        let ever = emit(node, &mut dice, 10).await;
        let mut found = [0; 3];
        for _ in 0..ROUNDS {
            let report = round(node, &mut dice, &ever, first).await;
            for (count, list) in found.iter_mut().zip(["missing", "doubled", "removed"]) {
                *count += report[list].as_array().unwrap().len();
            }
        }
        assert!(!found.contains(&0), "seed {seed}: {found:?}");
        running.kill().await;
    }
}
