//! Sends conflicting calls to different nodes at once. `PRALINE_RACE_ROUNDS` sets how often.

use crate::harness::{Cluster, quantity};
use serde_json::{Value, json};
use tokio::join;

const PAYEE: &str = "0x00000000000000000000000000000000000000aa";
const GWEI: u64 = 1_000_000_000;

fn rounds() -> usize {
    std::env::var("PRALINE_RACE_ROUNDS").map_or(20, |rounds| rounds.parse().unwrap())
}

#[tokio::test]
async fn the_highest_fee_cap_replaces_a_payment_whatever_else_its_sender_sends() {
    let cluster = Cluster::planned_like("anvil").started().await;
    cluster.nodes[0]
        .ask("evm_setAutomine", json!([false]))
        .await;
    for round in 0..rounds() {
        let [one, two, three] = [0, 1, 2].map(|index| &cluster.nodes[(round + index) % 3]);
        let payment = |gwei: u64| {
            json!([{
                "to": PAYEE, "value": 1, "gas": 21_000, "nonce": 2 * round,
                "maxFeePerGas": gwei * GWEI, "maxPriorityFeePerGas": 1,
            }])
        };
        one.ask("eth_sendTransaction", payment(100)).await;
        let (_, highest, _) = join!(
            one.call("eth_sendTransaction", payment(120)),
            two.ask("eth_sendTransaction", payment(150)),
            three.ask("eth_sendTransaction", json!([{"to": PAYEE, "gas": 21_000}])),
        );
        one.ask("evm_mine", json!([])).await;
        assert_eq!(two.head().await["transactions"][0], highest);
        assert_eq!(three.balance(PAYEE).await, round as u128 + 1);
    }
    cluster.agree().await;
}

#[tokio::test]
async fn hardhats_mining_and_resets_act_as_if_in_order() {
    let cluster = Cluster::planned_like("hardhat").started().await;
    for round in 0..rounds() {
        let [one, two, three] = [0, 1, 2].map(|index| &cluster.nodes[(round + index) % 3]);
        join!(
            one.ask("hardhat_mine", json!([10])),
            two.ask("hardhat_mine", json!([10]))
        );

        join!(
            one.ask("evm_setAutomine", json!([false])),
            two.ask("evm_setIntervalMining", json!([500_000]))
        );
        assert_eq!(three.ask("hardhat_getAutomine", json!([])).await, false);

        let payment = json!([{"to": PAYEE, "value": 1, "gas": 21_000}]);
        let (_, hash) = join!(
            one.ask("hardhat_reset", json!([])),
            two.ask("eth_sendTransaction", payment)
        );
        let is_mined = three.ask("eth_getTransactionReceipt", json!([hash])).await != Value::Null;
        assert_eq!(three.balance(PAYEE).await, u128::from(is_mined));
        assert_eq!(
            quantity(&three.head().await["number"]),
            u128::from(is_mined)
        );
    }
    cluster.agree().await;
}
