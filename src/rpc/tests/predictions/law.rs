//! Compares the predictions of a transaction with its execution in a block.
//!
//! Both are JSON objects with `rejected`, `status`, `output`, `logs` and `gasUsed`. A prediction has the fields that
//! its method shows.

use super::{
    case::{Case, KINDS, POOLED_GAS},
    client::{Client, number, quantity, with},
    program::{Dice, Reading, SLOTS},
};
use alloy::primitives::{B256, U256, keccak256};
use praline_chain::{l2::Family, spec::Hardfork};
use serde_json::{Value, json};
use std::ops::Range;

/// A gas limit that covers the intrinsic gas of every case, and the execution of most.
const AMPLE_GAS: u64 = 5_000_000;

/// Checks the cases of each seed, one after the other on the same chain.
pub(super) async fn holds(client: &Client, seeds: Range<u64>) {
    let spec = client.chain().spec().clone();
    let (hardfork, family) = (spec.genesis_rules().fork, spec.forks.family);
    let mut successes = 0;
    for seed in seeds {
        let mut dice = Dice(keccak256(format!("{seed} {}", hardfork.name())));
        for kind in KINDS {
            let sender = &spec.accounts[dice.pick(&[0, 0, 1])];
            let params = json!([sender.address, "latest"]);
            let nonce = number(&client.ask("eth_getTransactionCount", params).await);
            let case = Case::draw(&mut dice, kind, &spec, sender, nonce);
            let trial = Trial {
                client,
                hardfork,
                family,
                title: format!("{hardfork:?}, {family:?}, seed {seed}, {kind:?}: {case:?}"),
                block: prepare(client, &case, &mut dice).await,
                case,
            };
            successes += usize::from(trial.check(&mut dice).await);
        }
    }
    assert!(successes > 0, "no transaction under {hardfork:?} succeeded");
}

/// Prepares the chain for a case, and returns the next block as overrides.
async fn prepare(client: &Client, case: &Case, dice: &mut Dice) -> Value {
    apply(client, &case.prepared).await;
    if let Some(coinbase) = case.coinbase {
        client.ask("anvil_setCoinbase", json!([coinbase])).await;
    }
    let automine = json!([case.pooled.is_none()]);
    client.ask("evm_setAutomine", automine).await;
    let seconds = json!([1 + dice.below(30)]);
    client.ask("evm_increaseTime", seconds).await;
    if let Some(pooled) = &case.pooled {
        client.ask("eth_sendTransaction", json!([pooled])).await;
    }
    let params = json!(["pending", false]);
    let block = client.ask("eth_getBlockByNumber", params).await;
    let head = client.ask("eth_blockNumber", json!([])).await;
    json!({
        "number": quantity(number(&head) + 1), "time": block["timestamp"], "prevRandao": block["mixHash"],
        "feeRecipient": client.ask("eth_coinbase", json!([])).await, "difficulty": block["difficulty"],
        "baseFeePerGas": block["baseFeePerGas"], "gasLimit": block["gasLimit"],
        "beaconRoot": block["parentBeaconBlockRoot"],
    })
}

/// Applies overrides to the chain with cheats.
async fn apply(client: &Client, overrides: &Value) {
    for (address, account) in overrides.as_object().unwrap() {
        for (field, method) in [
            ("code", "anvil_setCode"),
            ("balance", "anvil_setBalance"),
            ("nonce", "anvil_setNonce"),
        ] {
            if let Some(value) = account.get(field) {
                client.ask(method, json!([address, value])).await;
            }
        }
        let mut slots = json!({});
        // Programs read no other slots.
        for slot in (0..SLOTS).filter(|_| account["state"].is_object()) {
            slots[B256::from(U256::from(slot)).to_string()] = json!(B256::ZERO);
        }
        if let Some(named) = account.get("state").or(account.get("stateDiff")) {
            for (slot, value) in with(&slots, named).as_object().unwrap() {
                let params = json!([address, slot, value]);
                client.ask("anvil_setStorageAt", params).await;
            }
        }
    }
}

/// One case on its prepared chain.
struct Trial<'a> {
    client: &'a Client,
    hardfork: Hardfork,
    family: Family,
    title: String,
    case: Case,
    /// The next block, for the methods that cannot run in the pending one.
    block: Value,
}

impl Trial<'_> {
    /// Checks all predictions, and leaves the transaction in the chain. Returns whether it succeeded.
    async fn check(&self, dice: &mut Dice) -> bool {
        let (client, case) = (self.client, &self.case);
        let params = json!([case.request, "pending", case.overrides]);
        let estimate = client.call("eth_estimateGas", params).await;
        let near = estimate.as_ref().map_or(100_000, number).min(self.room());
        let gas = dice.pick(&[near, near, AMPLE_GAS, near / 10 * 9]);
        let request = with(&case.request, &json!({"gas": quantity(gas)}));
        let predictions = [
            ("eth_call", self.call(&request).await),
            ("eth_callMany", self.call_many(&request).await),
            ("trace_call", self.parity_trace(&request).await),
            ("debug_traceCall", self.trace(&request).await),
            ("eth_simulateV1", self.simulate(&request).await),
        ];
        let ample = with(&case.request, &json!({"gas": quantity(AMPLE_GAS)}));
        let params = json!([ample, "pending", case.overrides]);
        let list = client.ask("eth_createAccessList", params).await;

        apply(client, &case.overrides).await;
        let mined = self.try_out(&request).await;
        for (method, predicted) in predictions {
            if self.intended_difference(method, gas).is_none() {
                self.compare(method, &predicted, &mined);
            }
        }
        let listed = with(&ample, &json!({"accessList": list["accessList"]}));
        let predicted = json!({"status": list["error"].is_null(), "gasUsed": list["gasUsed"]});
        let mined = self.try_out(&listed).await;
        self.compare("eth_createAccessList", &predicted, &mined);
        self.check_estimate(estimate).await
    }

    /// Returns the highest gas limit with which the transaction gets into the predicted block.
    fn room(&self) -> u64 {
        let taken = self.case.pooled.as_ref().map_or(0, |_| POOLED_GAS);
        number(&self.block["gasLimit"]) - taken
    }

    /// Returns why a call, a trace or a simulation of this case intentionally differs from the block.
    fn intended_difference(&self, method: &str, gas: u64) -> Option<&'static str> {
        let case = &self.case;
        let is_validated = method == "eth_simulateV1" && case.is_priced;
        if self.hardfork >= Hardfork::Amsterdam && gas > 1 << 24 && !is_validated {
            return Some("as in geth, a call has no cap on execution, and thus no reservoir");
        }
        let reads_fee = case.reads(Reading::Price) || case.reads(Reading::SenderBalance);
        if reads_fee && !case.is_priced {
            return Some("as in geth, a call without a price pays no fee and reads prices of zero");
        }
        if case.reads(Reading::SenderBalance) && matches!(self.family, Family::Optimism(_)) {
            return Some("a call has no signed bytes, so it pays no L1 fee");
        }
        let is_rewarded = self.hardfork < Hardfork::Paris && case.pooled.is_some();
        if is_rewarded && case.reads(Reading::MinerBalance) && method != "eth_simulateV1" {
            return Some(
                "as in geth, the state of a pending block with transactions has the miner's reward",
            );
        }
        if method == "debug_traceCall" {
            if case.pooled.is_some() {
                return Some("as in geth, it refuses the pending block, so it lacks the pool");
            }
            if case.reads(Reading::SystemContract) {
                return Some("as in geth, block overrides run no system calls");
            }
        }
        None
    }

    /// Checks that the estimate is sufficient, and that transactions use it, whether they were filled first or not.
    async fn check_estimate(&self, estimate: Result<Value, Value>) -> bool {
        let (client, case) = (self.client, &self.case);
        let room = self.room();
        let most = json!({"gas": quantity(room)});
        let best = self.try_out(&with(&case.request, &most)).await;
        let predicted = json!({"status": estimate.is_ok()});
        self.compare("eth_estimateGas", &predicted, &best);
        let whole = with(&case.request, &case.sidecar);
        let filled = client.call("eth_fillTransaction", json!([whole])).await;
        let (Ok(estimate), Ok(filled)) = (&estimate, &filled) else {
            let sent = client.mine(&whole).await;
            let refusals = [estimate.is_err(), filled.is_err(), sent.is_err()];
            assert_eq!(refusals, [true; 3], "{filled:?} {sent:?}\n{}", self.title);
            client.mine(&with(&whole, &most)).await.unwrap();
            return false;
        };
        let filled = &filled["tx"];
        self.compare("eth_fillTransaction", &json!({"gas": estimate}), filled);
        let mut request = case.request.clone();
        request["gasPrice"] = Value::Null;
        let fees: &[_] = if filled["maxFeePerGas"].is_null() {
            &["gasPrice"]
        } else {
            &["maxFeePerGas", "maxPriorityFeePerGas", "maxFeePerBlobGas"]
        };
        for field in fees.iter().chain(&["type", "nonce", "gas"]) {
            request[*field] = filled[*field].clone();
        }
        let mined = self.try_out(&request).await;
        // With enough gas, a transaction reads the same values, except for its gas and the fee for it.
        let is_same = !case.reads(Reading::Gas) && !case.reads(Reading::SenderBalance);
        let mut enough = json!({"status": true});
        if is_same && number(estimate) <= room {
            enough = with(
                &enough,
                &json!({"output": best["output"], "logs": best["logs"]}),
            );
        }
        self.compare("the limit of eth_estimateGas", &enough, &mined);
        let sent = self.execute(&case.request).await;
        self.compare("eth_sendTransaction without gas", &mined, &sent);
        true
    }

    fn compare(&self, method: &str, predicted: &Value, mined: &Value) {
        for (field, value) in predicted.as_object().unwrap() {
            assert!(
                *value == mined[field],
                "`{field}` of {method}\npredicted {predicted}\nmined {mined}\n{}",
                self.title
            );
        }
    }

    /// Mines a transaction, then rolls its block back.
    async fn try_out(&self, request: &Value) -> Value {
        let snapshot = self.client.ask("evm_snapshot", json!([])).await;
        let mined = self.execute(request).await;
        assert_eq!(self.client.ask("evm_revert", json!([snapshot])).await, true);
        mined
    }

    async fn execute(&self, request: &Value) -> Value {
        let receipt = match self.client.mine(&with(request, &self.case.sidecar)).await {
            Ok(receipt) => receipt,
            Err(error) => {
                return json!({"rejected": true, "status": false, "output": "0x", "error": error});
            }
        };
        // A receipt has no output.
        let params = json!([receipt["transactionHash"], {"tracer": "callTracer"}]);
        let frame = self.client.ask("debug_traceTransaction", params).await;
        json!({
            "rejected": false, "status": receipt["status"] == "0x1", "output": bytes(&frame["output"]),
            "logs": logs(list(&receipt["logs"])), "gasUsed": receipt["gasUsed"],
        })
    }

    async fn call(&self, request: &Value) -> Value {
        let params = json!([request, "pending", self.case.overrides]);
        match self.client.call("eth_call", params).await {
            Ok(output) => json!({"status": true, "output": output}),
            Err(error) => json!({"status": false, "output": bytes(&error["data"])}),
        }
    }

    async fn call_many(&self, request: &Value) -> Value {
        let bundles = json!([{"transactions": [request]}]);
        let params = json!([bundles, {"blockNumber": "pending"}, self.case.overrides]);
        match self.client.ask("eth_callMany", params).await[0][0].get("value") {
            Some(output) => json!({"status": true, "output": output}),
            None => json!({"status": false}),
        }
    }

    async fn parity_trace(&self, request: &Value) -> Value {
        let params = json!([request, ["trace"], "pending", self.case.overrides]);
        match self.client.call("trace_call", params).await {
            Ok(traced) => json!({"rejected": false, "output": traced["output"]}),
            Err(_) => json!({"rejected": true}),
        }
    }

    async fn trace(&self, request: &Value) -> Value {
        // Without the override, the price of blobs would be that of the newest block.
        let blob_price = self.client.call("eth_blobBaseFee", json!([])).await.ok();
        let block = json!({"beaconRoot": null, "blobBaseFee": blob_price});
        let config = json!({
            "tracer": "callTracer", "tracerConfig": {"withLog": true},
            "stateOverrides": self.case.overrides, "blockOverrides": with(&self.block, &block),
        });
        let params = json!([request, "latest", config]);
        let Ok(frame) = self.client.call("debug_traceCall", params).await else {
            return json!({"rejected": true});
        };
        json!({
            "rejected": false, "status": frame["error"].is_null(), "output": bytes(&frame["output"]),
            "logs": logs(&logs_in(&frame)), "gasUsed": frame["gasUsed"],
        })
    }

    async fn simulate(&self, request: &Value) -> Value {
        let case = &self.case;
        let calls: Vec<_> = case.pooled.iter().chain([request]).collect();
        let block =
            json!({"blockOverrides": self.block, "stateOverrides": case.overrides, "calls": calls});
        let params = json!([{"blockStateCalls": [block], "validation": case.is_priced}]);
        let Ok(blocks) = self.client.call("eth_simulateV1", params).await else {
            return json!({"rejected": true});
        };
        let call = list(&blocks[0]["calls"]).last().unwrap();
        let output = call["error"].get("data").unwrap_or(&call["returnData"]);
        json!({
            "rejected": false, "status": call["status"] == "0x1", "output": output,
            "logs": logs(list(&call["logs"])), "gasUsed": call["gasUsed"],
        })
    }
}

fn bytes(field: &Value) -> &str {
    field.as_str().unwrap_or("0x")
}

fn list(field: &Value) -> &[Value] {
    field.as_array().map_or(&[], Vec::as_slice)
}

/// Returns the contents of logs, without their positions.
fn logs(logs: &[Value]) -> Value {
    let content = |log: &Value| json!([log["address"], log["topics"], log["data"]]);
    logs.iter().map(content).collect()
}

/// Returns the logs of a frame of `callTracer` and of its calls, in the order of their emission.
fn logs_in(frame: &Value) -> Vec<Value> {
    let (own, calls) = (list(&frame["logs"]), list(&frame["calls"]));
    let mut all = Vec::new();
    for position in 0..=calls.len() {
        let is_here = |log: &&Value| number(&log["position"]) == position as u64;
        all.extend(own.iter().filter(is_here).cloned());
        all.extend(calls.get(position).map_or_default(logs_in));
    }
    all
}
