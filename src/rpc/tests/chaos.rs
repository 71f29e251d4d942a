//! `chaos_*`, as a test and its app see it: through the plain URL and a faulty one.
#![allow(clippy::unwrap_used)]

mod chain;
mod indexers;
mod lifetimes;
mod sockets;

use crate::testing::Servers;
use serde_json::{Value, json};

/// Logs once in each call.
const LOGGER: &str = "0x602a60005260aa60206000a100";
const CONTRACT: &str = "0x00000000000000000000000000000000000c0de0";

/// A faulty URL at node 1.
struct Url<'a> {
    servers: &'a Servers,
    name: String,
}

impl<'a> Url<'a> {
    async fn new(servers: &'a Servers, options: Value) -> Self {
        let made = servers.call(1, "chaos_create", json!([options])).await;
        let name = made["name"].as_str().unwrap().to_owned();
        assert!(
            made["url"]
                .as_str()
                .unwrap()
                .ends_with(&format!("/chaos/{name}"))
        );
        Self { servers, name }
    }

    /// Returns the status, the head and the body of a response.
    async fn post(&self, body: &Value) -> (u16, String, Value) {
        let (name, body) = (&self.name, body.to_string());
        let request = format!(
            "POST /chaos/{name} HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        let (status, head, body) = self.servers.http(1, &request).await;
        (
            status,
            head,
            serde_json::from_str(&body).unwrap_or(Value::String(body)),
        )
    }

    /// Returns the result or the error of a call.
    async fn ask(&self, method: &str, params: Value) -> Result<Value, Value> {
        let (_, _, response) = self.post(&request(method, &params)).await;
        response
            .get("result")
            .cloned()
            .ok_or_else(|| response["error"].clone())
    }

    async fn steer(&self, method: &str, argument: Value) -> Value {
        self.servers
            .call(1, method, json!([self.name, argument]))
            .await
    }

    async fn journal(&self) -> Vec<Value> {
        serde_json::from_value(self.steer("chaos_journal", Value::Null).await).unwrap()
    }

    /// Returns the names of the faults in the journal.
    async fn faults(&self) -> Vec<String> {
        let name = |entry: &Value| entry["fault"].as_str().unwrap().to_owned();
        self.journal().await.iter().map(name).collect()
    }

    /// Returns the numbers of missing, duplicated and removed logs.
    async fn losses(&self, check: Value) -> [usize; 3] {
        let report = self.steer("chaos_check", check).await;
        ["missing", "doubled", "removed"].map(|kind| report[kind].as_array().unwrap().len())
    }
}

fn request(method: &str, params: &Value) -> Value {
    json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
}

fn range(from: u64, to: u64) -> Value {
    json!([{"fromBlock": format!("{from:#x}"), "toBlock": format!("{to:#x}")}])
}

/// Starts nodes whose block 1 has the contract, followed by blocks with one log each.
async fn with_logs(blocks: usize) -> Servers {
    let servers = Servers::start().await;
    servers
        .call(1, "anvil_setCode", json!([CONTRACT, LOGGER]))
        .await;
    servers.call(1, "evm_mine", json!([])).await;
    for _ in 0..blocks {
        log(&servers).await;
    }
    servers
}

fn logging(servers: &Servers) -> Value {
    json!([{"from": servers.account(0), "to": CONTRACT, "gas": "0x10000", "gasPrice": "0x77359400"}])
}

/// Mines a block with a log, through a node other than the one with the chaos URLs.
async fn log(servers: &Servers) -> Value {
    servers
        .call(2, "eth_sendTransaction", logging(servers))
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backend_that_is_behind_has_a_whole_older_chain() {
    let servers = with_logs(3).await;
    let newest = log(&servers).await;
    let url = Url::new(&servers, json!({"backends": [2]})).await;
    let account = servers.account(0);
    assert_eq!(url.ask("eth_blockNumber", json!([])).await.unwrap(), "0x3");
    for (tag, nonce) in [("latest", "0x2"), ("pending", "0x2"), ("0x2", "0x1")] {
        let count = url
            .ask("eth_getTransactionCount", json!([account, tag]))
            .await;
        assert_eq!(count.unwrap(), nonce, "{tag}");
    }
    for method in ["eth_getTransactionReceipt", "eth_getTransactionByHash"] {
        assert_eq!(url.ask(method, json!([newest])).await, Ok(Value::Null));
    }
    let ahead = url.ask("eth_getBalance", json!([account, "0x4"])).await;
    assert_eq!(ahead.unwrap_err()["message"], "header not found");
    assert_eq!(
        url.ask("eth_getLogs", range(0, 5)).await.unwrap_err()["code"],
        -32602
    );
    url.steer("chaos_set", json!({"logs": {"pastHead": "empty"}}))
        .await;
    assert_eq!(
        url.ask("eth_getLogs", range(0, 5))
            .await
            .unwrap()
            .as_array()
            .unwrap()
            .len(),
        2
    );
    assert_eq!(url.ask("eth_getLogs", range(4, 5)).await, Ok(json!([])));
    assert_eq!(url.losses(json!({})).await, [2, 0, 0]);
    assert_eq!(servers.call(1, "eth_blockNumber", json!([])).await, "0x5");
    url.steer("chaos_set", json!({"backends": [128]})).await;
    assert_eq!(url.ask("eth_blockNumber", json!([])).await.unwrap(), "0x0");
}

#[tokio::test(flavor = "multi_thread")]
async fn geths_range_limit_serves_one_block_more() {
    let servers = with_logs(4).await;
    for (dialect, last) in [("geth", 3), ("alchemy", 2), ("infura", 2)] {
        let url = Url::new(
            &servers,
            json!({"dialect": dialect, "logs": {"maxRange": 3}}),
        )
        .await;
        assert!(
            url.ask("eth_getLogs", range(0, last)).await.is_ok(),
            "{dialect}"
        );
        assert!(
            url.ask("eth_getLogs", range(0, last + 1)).await.is_err(),
            "{dialect}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn infuras_rate_limit_has_an_event() {
    let servers = Servers::start().await;
    let url = Url::new(&servers, json!({"dialect": "infura"})).await;
    url.steer("chaos_next", json!({"fault": "rateLimit"})).await;
    let (_, _, response) = url.post(&request("eth_chainId", &json!([]))).await;
    let error = &response["error"];
    assert_eq!(json!([error["code"], error["event"]]), json!([429, -33200]));
    assert!(error["details"].as_str().unwrap().contains("throughput"));
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_have_the_forms_of_real_providers() {
    let servers = with_logs(4).await;
    let limits = json!({"maxRange": 5, "maxResults": 2});
    for (dialect, forms) in [
        (
            "geth",
            [
                (429, -32005, "rate limit"),
                (503, -32603, "unavailable"),
                (200, -32602, "exceed maximum block range 5"),
                (200, -32005, "more than 2 results"),
            ],
        ),
        (
            "alchemy",
            [
                (429, 429, "compute units"),
                (503, -32001, "Unable"),
                (400, -32600, "[0x0, 0x4]"),
                (400, -32602, "[0x1, 0x3]"),
            ],
        ),
        (
            "infura",
            [
                (429, 429, "Too Many Requests"),
                (503, -32603, "unavailable"),
                (200, -32602, "range 7 exceeds limit of 5"),
                (200, -32005, "[0x1, 0x3]"),
            ],
        ),
    ] {
        let url = Url::new(&servers, json!({"dialect": dialect, "logs": limits})).await;
        for fault in ["rateLimit", "error"] {
            url.steer(
                "chaos_next",
                json!({"method": "eth_getLogs", "fault": fault}),
            )
            .await;
        }
        assert!(url.ask("eth_chainId", json!([])).await.is_ok());
        let searches = [range(1, 3), range(1, 3), range(0, 6), range(1, 5)];
        for (search, (status, code, words)) in searches.iter().zip(forms) {
            let (got, head, response) = url.post(&request("eth_getLogs", search)).await;
            assert_eq!(
                (got, &response["error"]["code"], &response["id"]),
                (status, &json!(code), &json!(1)),
                "{response}"
            );
            let message = response["error"]["message"].as_str().unwrap();
            assert!(message.contains(words), "{response}");
            assert_eq!(head.contains("retry-after: 1"), status == 429, "{head}");
        }
        assert!(
            url.ask("eth_getLogs", range(1, 3)).await.is_ok(),
            "the suggested range works"
        );
        assert_eq!(
            url.faults().await,
            ["rateLimit", "error", "maxRange", "maxResults"]
        );
        assert_eq!(
            url.losses(json!({})).await,
            [2, 0, 0],
            "refused logs were not served"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_calls_of_a_batch_fail_one_by_one() {
    let servers = Servers::start().await;
    let faults = json!({"errors": 1, "methods": ["eth_chainId"], "batch": {"max": 2}});
    let url = Url::new(&servers, faults).await;
    let [id, number] = ["eth_chainId", "eth_blockNumber"].map(|method| request(method, &json!([])));
    let (status, _, responses) = url.post(&json!([id, number])).await;
    assert_eq!(
        (
            status,
            &responses[0]["error"]["code"],
            &responses[1]["result"]
        ),
        (200, &json!(-32603), &json!("0x0"))
    );
    let notification = json!({"jsonrpc": "2.0", "method": "eth_chainId"});
    let (_, _, response) = url.post(&json!([notification, number, number])).await;
    let error = json!({"code": -32600, "message": "batch too large"});
    assert_eq!(
        response,
        json!([{"jsonrpc": "2.0", "id": 1, "error": error}])
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_seed_repeats_a_run() {
    let servers = with_logs(5).await;
    let mut journals = Vec::new();
    for seed in [1, 1, 2] {
        let url = Url::new(&servers, json!({"profile": "hostile", "seed": seed})).await;
        for block in 0..20 {
            let _ = url.ask("eth_getLogs", range(block % 7, 6)).await;
        }
        journals.push(url.journal().await);
    }
    assert_eq!(journals[0], journals[1]);
    assert_ne!(journals[0], journals[2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_check_finds_what_an_app_lacks_has_twice_or_should_have_dropped() {
    let servers = with_logs(3).await;
    let url = Url::new(&servers, json!({})).await;
    let logs = url.ask("eth_getLogs", range(3, 4)).await.unwrap();
    url.ask("eth_getLogs", range(3, 3)).await.unwrap();
    assert_eq!(
        url.losses(json!({"filter": {"address": CONTRACT}})).await,
        [1, 1, 0]
    );
    assert_eq!(
        url.losses(json!({"filter": {"fromBlock": "0x4"}})).await,
        [0, 0, 0]
    );
    assert_eq!(
        url.losses(json!({"filter": {"address": servers.account(1)}}))
            .await,
        [0, 0, 0]
    );
    url.ask("eth_getBlockReceipts", json!(["0x2"]))
        .await
        .unwrap();
    url.ask("eth_getBlockReceipts", json!(["0x4"]))
        .await
        .unwrap();
    assert_eq!(url.losses(json!({})).await, [0, 1, 0]);
    servers.call(3, "anvil_rollback", json!([1])).await;
    let report = url.steer("chaos_check", json!({})).await;
    assert_eq!(report["removed"][0]["blockHash"], logs[1]["blockHash"]);
    assert_eq!(report["doubled"], json!([logs[0]]));
    let short = |log: &Value| json!({"transactionHash": log["transactionHash"], "index": 0});
    assert_eq!(url.losses(json!({"seen": logs})).await, [1, 0, 1]);
    assert_eq!(
        url.losses(json!({"seen": [logs[0], short(&logs[0]), short(&logs[1])]}))
            .await,
        [1, 1, 1]
    );
    assert_eq!(url.losses(json!({"seen": []})).await, [2, 0, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_url_exists_on_its_node_until_it_is_deleted() {
    let servers = Servers::start().await;
    let url = Url::new(
        &servers,
        json!({"name": "app", "profile": "infura", "seed": 3, "errors": 1}),
    )
    .await;
    let (_, taken) = servers
        .error(1, "chaos_create", json!([{"name": "app"}]))
        .await;
    assert!(taken.contains("exists"), "{taken}");
    let listed = url.ask("chaos_list", json!([])).await.unwrap();
    assert_eq!(
        (&listed[0]["seed"], &listed[0]["faults"]["dialect"]),
        (&json!(3), &json!("infura"))
    );
    // A list leaves out a member that missed its first pulse while it was starting, until it answers the next one.
    let has_answered = async {
        while servers.call(2, "chaos_list", json!([])).await == json!([]) {
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
    };
    let limit = std::time::Duration::from_secs(30);
    tokio::time::timeout(limit, has_answered).await.unwrap();
    assert_eq!(
        servers.call(2, "chaos_list", json!([])).await[0]["node"],
        "node1"
    );
    let _ = url
        .ask("personal_unlockAccount", json!([CONTRACT, "my passphrase"]))
        .await;
    assert_eq!(url.journal().await[0]["params"], "[…]");
    for existed in [true, false] {
        assert_eq!(
            servers.call(1, "chaos_delete", json!(["app"])).await,
            existed
        );
    }
    let (status, _, body) = url.post(&request("eth_chainId", &json!([]))).await;
    assert_eq!(status, 404, "{body}");
}
