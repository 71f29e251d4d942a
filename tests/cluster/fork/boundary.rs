//! Tests reads on both sides of the fork block, and changes of the fork.

mod providers;

use super::{proxy::Delivery, *};

#[tokio::test]
async fn logs_are_searched_in_parts_where_the_network_wants_it() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let flags = ["--ephemeral", "--retries", "0", "--fork-url", &proxy.url()];
    let (forked, port) = program(dir.path(), "1", &flags).await;
    let mut fork = Chain::at(port).await;
    let number = |call: &Value, name: &str| {
        let text = call["params"][0][name].as_str().unwrap();
        u64::from_str_radix(&text[2..], 16).unwrap()
    };
    proxy.rule(move |request| {
        let too_long = |call: &Value| number(call, "toBlock") > number(call, "fromBlock") + 1;
        if request.has("eth_getLogs") && request.calls.iter().any(too_long) {
            let error =
                json!({"code": -32005, "message": "query returned more than 10000 results"});
            return request
                .respond(|call| json!({"jsonrpc": "2.0", "id": call["id"], "error": error}));
        }
        Delivery::Passed(Duration::ZERO)
    });
    fork.send(json!({"from": FIRST, "to": WRITER, "data": format!("{:#066x}", 99)}))
        .await;
    let topics = |logs: &Value| -> Vec<u64> {
        let topic = |log: &Value| {
            let text = log["topics"][0].as_str().unwrap().to_owned();
            u64::from_str_radix(text.trim_start_matches("0x"), 16).unwrap()
        };
        logs.as_array().unwrap().iter().map(topic).collect()
    };
    let range = json!([{"fromBlock": "earliest", "toBlock": "latest", "address": WRITER}]);
    let logs = fork.call("eth_getLogs", range.clone()).await;
    assert_eq!(topics(&logs), [1, 2, 3, 99]);
    let filter = fork.call("eth_newFilter", range).await;
    assert_eq!(fork.call("eth_getFilterLogs", json!([filter])).await, logs);
    let second =
        json!([{"fromBlock": "0x2", "toBlock": "0x2", "topics": [[format!("{:#066x}", 2)]]}]);
    assert_eq!(topics(&fork.call("eth_getLogs", second).await), [2]);
    // Each upstream block is fetched once, and the fork's block is checked after it.
    proxy.seen();
    for _ in 0..3 {
        fork.call("eth_getBlockByNumber", json!(["0x1", true]))
            .await;
    }
    let seen = proxy.seen();
    let calls = seen.iter().flat_map(|request| &request.calls);
    let blocks: Vec<_> = calls.map(|call| &call["params"][0]).collect();
    assert_eq!(blocks, ["0x1", "0x4"]);
    drop(fork);
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn a_fork_is_replaced_as_a_whole_or_not_at_all() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let (other, other_port) = program(dir.path(), "1", &["--ephemeral"]).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let flags = ["--ephemeral", "--retries", "0", "--fork-url", &proxy.url()];
    let (forked, port) = program(dir.path(), "3", &flags).await;
    let (mut fork, mut follower) = (Chain::at(port).await, Chain::at(port + 2).await);
    fork.send(json!({"from": FIRST, "to": FIRST})).await;
    assert_eq!(fork.call("eth_blockNumber", json!([])).await, "0x5");

    // Not below the fork.
    for method in ["anvil_rollback", "anvil_reorg"] {
        let params = if method == "anvil_reorg" {
            json!([2, []])
        } else {
            json!([2])
        };
        fork.error(method, params).await;
    }
    // Another network is rejected; a new URL of the same network is used by all members.
    let wrong = format!("http://127.0.0.1:{other_port}/{CANARY}");
    let error = fork.error("anvil_setRpcUrl", json!([wrong])).await;
    assert!(
        error.contains("does not have block 4") && !error.contains(CANARY),
        "{error}"
    );
    let second = Proxy::start(network_port, Duration::ZERO).await;
    fork.call("anvil_setRpcUrl", json!([second.url()])).await;
    proxy.cut();
    let sum = Chain::at(network_port).await.sum().await;
    assert_eq!(follower.sum().await, sum);
    assert!(second.requests() > 1);

    // A failed fork changes nothing, including the upstream URL.
    let bad = json!([{"forking": {"jsonRpcUrl": wrong, "blockNumber": 77}}]);
    fork.error("anvil_reset", bad).await;
    assert_eq!(fork.call("eth_blockNumber", json!([])).await, "0x5");
    let balance = follower.call("eth_getBalance", json!([FUNDED])).await;
    assert_eq!(balance, "0x7b");

    // Without a URL the present one is used.
    for (method, forking, number) in [
        ("anvil_reset", json!({"blockNumber": 2}), "0x2"),
        ("hardhat_reset", json!({"blockNumber": "0x3"}), "0x3"),
        ("anvil_reset", json!({}), "0x4"),
    ] {
        fork.call(method, json!([{ "forking": forking }])).await;
        assert_eq!(follower.call("eth_blockNumber", json!([])).await, number);
        let metadata = follower.call("anvil_metadata", json!([])).await;
        assert_eq!(metadata["forkedNetwork"]["chainId"], 777);
    }
    // A failed fork after a successful one keeps the new upstream.
    let other_url = format!("http://127.0.0.1:{other_port}");
    let elsewhere = json!([{"forking": {"jsonRpcUrl": other_url}}]);
    fork.call("anvil_reset", elsewhere).await;
    let missing = json!([{"forking": {"blockNumber": 77}}]);
    fork.error("anvil_reset", missing).await;
    let balance = follower.call("eth_getBalance", json!([FUNDED])).await;
    assert_eq!(balance, "0x0");

    fork.call("anvil_reset", json!([])).await;
    assert_eq!(follower.call("eth_blockNumber", json!([])).await, "0x0");
    assert_eq!(follower.call("eth_chainId", json!([])).await, "0x7a69");
    drop((fork, follower));
    stop(forked).await;
    stop(other).await;
    stop(network).await;
}

/// The slot of a token's balance is found although the fork has read nothing of the token.
#[tokio::test]
async fn cheats_work_on_contracts_of_the_network() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let token = "0x000000000000000000000000000000000000c0d1";
    // balanceOf(address) reads the slot with the account's number.
    let code = "0x600435545f5260205ff3";
    let mut origin = Chain::at(network_port).await;
    origin.call("anvil_setCode", json!([token, code])).await;
    origin.call("evm_mine", json!([])).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let (forked, port) = program(dir.path(), "1", &["--ephemeral", "--fork-url", &url]).await;
    let mut fork = Chain::at(port).await;
    fork.call("anvil_dealERC20", json!([FUNDED, token, "0x64"]))
        .await;
    let input = format!("0x70a08231{:0>64}", &FUNDED[2..]);
    let call = json!([{"to": token, "data": input}, "latest"]);
    assert_eq!(fork.call("eth_call", call).await, format!("{:#066x}", 100));
    drop((fork, origin));
    stop(forked).await;
    stop(network).await;
}

/// A cheat changes values before they are read, and they stay changed when others are read.
#[tokio::test]
async fn unread_values_can_be_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let sum = Chain::at(network_port).await.sum().await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = ["--data-dir", "data", "--fork-url", &url];
    let (forked, port) = program(dir.path(), "3", &flags).await;
    let mut fork = Chain::at(port).await;
    // Slot 7 of the first contract is 1007 on the network.
    let zero = format!("{:#066x}", 0);
    fork.call("anvil_setStorageAt", json!([CONTRACTS[0], "0x7", zero]))
        .await;
    fork.call("anvil_setNonce", json!([FUNDED, "0x9"])).await;
    fork.call("anvil_setCode", json!([WRITER, "0x"])).await;
    let number = |sum: &Value| u64::from_str_radix(&sum.as_str().unwrap()[2..], 16).unwrap();
    let wanted = number(&sum) - 1007;
    for index in 0..3 {
        let mut node = Chain::at(port + index).await;
        assert_eq!(number(&node.sum().await), wanted);
        assert_eq!(node.slot(CONTRACTS[0], "0x7").await, zero);
        assert_eq!(node.call("eth_getCode", json!([WRITER])).await, "0x");
        // The account's other values come from upstream.
        assert_eq!(node.call("eth_getBalance", json!([FUNDED])).await, "0x7b");
    }
    drop(fork);
    stop(forked).await;
    let (again, port) = program(dir.path(), "3", &["--data-dir", "data"]).await;
    let mut node = Chain::at(port).await;
    assert_eq!(number(&node.sum().await), wanted);
    assert_eq!(node.slot(CONTRACTS[0], "0x7").await, zero);
    drop(node);
    stop(again).await;
    stop(network).await;
}

#[tokio::test]
async fn clients_that_need_the_same_values_share_a_request() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::from_millis(300)).await;
    let flags = ["--ephemeral", "--fork-url", &proxy.url()];
    let (forked, port) = program(dir.path(), "1", &flags).await;
    let before = proxy.requests();
    let methods = ["eth_getBalance", "eth_getTransactionCount", "eth_getCode"];
    let asked = methods.iter().cycle().take(12).map(|method| async move {
        let mut chain = Chain::at(port).await;
        chain.call(method, json!([FUNDED, "latest"])).await
    });
    let responses = futures::future::join_all(asked).await;
    assert_eq!(responses[..3], [json!("0x7b"), json!("0x0"), json!("0x")]);
    assert_eq!(proxy.requests() - before, 1);
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn traces_are_searched_on_both_sides() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let (forked, port) = program(dir.path(), "1", &["--ephemeral", "--fork-url", &url]).await;
    let mut fork = Chain::at(port).await;
    fork.send(json!({"from": FIRST, "to": WRITER, "data": format!("{:#066x}", 99)}))
        .await;
    let blocks = |traces: Value| -> Vec<u64> {
        let traces = traces.as_array().unwrap().iter();
        traces
            .map(|trace| trace["blockNumber"].as_u64().unwrap())
            .collect()
    };
    for (criteria, wanted) in [
        (json!({"toAddress": [WRITER]}), &[1, 2, 3, 5][..]),
        (
            json!({"toAddress": [WRITER], "after": 1, "count": 3}),
            &[2, 3, 5],
        ),
        (
            json!({"toAddress": [WRITER], "after": "0x1", "count": "0x2"}),
            &[2, 3],
        ),
        (json!({"toAddress": [WRITER], "toBlock": "0x2"}), &[1, 2]),
        (json!({"toAddress": [WRITER], "fromBlock": "0x5"}), &[5]),
    ] {
        let found = fork.call("trace_filter", json!([criteria])).await;
        assert_eq!(blocks(found), wanted, "{criteria}");
    }
    // Storage that is only partly fetched cannot be listed.
    let head = json!(["latest", 0, WRITER, "0x", 9]);
    let error = fork.error("debug_storageRangeAt", head).await;
    assert!(error.contains("ask the live network"), "{error}");
    drop(fork);
    stop(forked).await;
    stop(network).await;
}

/// The upstream network grows after the fork, and its endpoint may lack the search methods.
#[tokio::test]
async fn searches_by_account_see_both_sides_of_the_fork() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let proxy = Proxy::start(network_port, Duration::ZERO).await;
    let flags = ["--ephemeral", "--retries", "0", "--fork-url", &proxy.url()];
    let (forked, port) = program(dir.path(), "1", &flags).await;
    let (mut fork, mut origin) = (Chain::at(port).await, Chain::at(network_port).await);
    let created = origin
        .send(json!({"from": FIRST, "data": "0x60015f5360015ff3"}))
        .await;
    let write = |value: u64| json!({"from": FIRST, "to": WRITER, "data": format!("{value:#066x}")});
    origin.send(write(77)).await;
    let mut own = Vec::new();
    for value in [98, 99] {
        own.push(fork.send(write(value)).await["transactionHash"].clone());
    }
    let mut earlier = Vec::new();
    for number in 1..=3 {
        let params = json!([format!("{number:#x}"), "0x0"]);
        let method = "eth_getTransactionByBlockNumberAndIndex";
        earlier.push(origin.call(method, params).await["hash"].clone());
    }
    let all = [&own[1], &own[0], &earlier[2], &earlier[1], &earlier[0]];

    // A page is (transactions, first, last). The fork block is 4.
    let mut page = async |name: &str, from: u64, size: u64| {
        let page = fork.call(name, json!([WRITER, from, size])).await;
        let txs = page["txs"].as_array().unwrap();
        let receipts = page["receipts"].as_array().unwrap();
        let hashes: Vec<Value> = txs.iter().map(|tx| tx["hash"].clone()).collect();
        let of_receipts = receipts
            .iter()
            .map(|receipt| receipt["transactionHash"].clone());
        assert_eq!(hashes, of_receipts.collect::<Vec<_>>());
        (hashes, page["firstPage"] == true, page["lastPage"] == true)
    };
    let part = |from: usize, to: usize| -> Vec<Value> {
        all[from..to].iter().map(|hash| (*hash).clone()).collect()
    };
    let before = "ots_searchTransactionsBefore";
    assert_eq!(page(before, 0, 10).await, (part(0, 5), true, true));
    assert_eq!(page(before, 0, 2).await, (part(0, 2), true, false));
    assert_eq!(page(before, 0, 3).await, (part(0, 3), true, false));
    assert_eq!(page(before, 6, 10).await, (part(1, 5), false, true));
    assert_eq!(page(before, 3, 10).await, (part(3, 5), false, true));
    let after = "ots_searchTransactionsAfter";
    assert_eq!(page(after, 0, 10).await, (part(0, 5), true, true));
    assert_eq!(page(after, 0, 2).await, (part(3, 5), false, true));
    assert_eq!(page(after, 0, 3).await, (part(2, 5), false, true));
    assert_eq!(page(after, 2, 2).await, (part(1, 3), false, false));
    assert_eq!(page(after, 5, 10).await, (part(0, 1), true, false));

    for (nonce, hash) in all.iter().rev().enumerate() {
        let by_nonce = json!([FIRST, format!("{nonce:#x}")]);
        let method = "ots_getTransactionBySenderAndNonce";
        assert_eq!(fork.call(method, by_nonce.clone()).await, **hash);
        let method = "eth_getTransactionBySenderAndNonce";
        assert_eq!(fork.call(method, by_nonce).await["hash"], **hash);
    }
    // The network created this contract after the fork.
    let creator = json!([created["contractAddress"]]);
    let found = fork.call("ots_getContractCreator", creator).await;
    assert_eq!(found, Value::Null);

    let modified = "debug_getModifiedAccountsByNumber";
    let by_network = origin.call(modified, json!(["0x1", "0x3"])).await;
    let seen = fork.call(modified, json!(["0x1", "0x3"])).await;
    assert_eq!(seen, by_network);
    let seen = fork.call(modified, json!(["0x3", "0x6"])).await;
    for address in [FIRST, WRITER, FUNDED] {
        let list = seen.as_array().unwrap();
        let count = list.iter().filter(|entry| **entry == address).count();
        assert_eq!(count, 1, "{address} in {seen}");
    }

    proxy.rule(|request| {
        request.respond(|call| {
            let error = json!({"code": -32601, "message": "method not found"});
            json!({"jsonrpc": "2.0", "id": call["id"], "error": error})
        })
    });
    // Other numbers, because upstream responses are cached.
    let found = fork.call(before, json!([WRITER, 0, 9])).await;
    assert_eq!(found["txs"].as_array().unwrap().len(), 2);
    assert_eq!(found["lastPage"], false);
    let error = fork.error(before, json!([WRITER, 5, 10])).await;
    assert!(
        error.contains("has no ots_searchTransactionsBefore"),
        "{error}"
    );
    drop((fork, origin));
    stop(forked).await;
    stop(network).await;
}

#[tokio::test]
async fn searches_by_account_cross_the_fork_of_a_dump_without_states() {
    let dir = tempfile::tempdir().unwrap();
    let (network, network_port) = start_upstream(dir.path()).await;
    let mut origin = Chain::at(network_port).await;
    // Deploys one byte.
    let creation = json!({"from": FIRST, "data": "0x60015ff3"});
    let before = origin.send(creation.clone()).await;
    let url = format!("http://127.0.0.1:{network_port}");
    let flags = ["--ephemeral", "--fork-url", &url, "--state=fork.json"];
    let (forked, port) = program(dir.path(), "1", &flags).await;
    let after = Chain::at(port).await.send(creation).await;
    Chain::at(port).await.call("evm_mine", json!([])).await;
    stop(forked).await;
    let (loaded, port) = program(dir.path(), "1", &flags).await;
    let mut fork = Chain::at(port).await;
    for (nonce, receipt) in [(3, before), (4, after)] {
        let hash = &receipt["transactionHash"];
        let by_nonce = fork.call("ots_getTransactionBySenderAndNonce", json!([FIRST, nonce]));
        assert_eq!(by_nonce.await, *hash);
        let creator = fork.call(
            "ots_getContractCreator",
            json!([receipt["contractAddress"]]),
        );
        assert_eq!(creator.await["hash"], *hash);
    }
    stop(loaded).await;
    stop(network).await;
}
