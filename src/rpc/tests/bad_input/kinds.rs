//! Defines the kinds of parameters: each has a name for the docs, a valid value, and invalid values.

#![allow(clippy::too_many_lines)] // tables of cases

use crate::{endpoint::registry, methods::table::Method};
use serde_json::{Value, json};

pub(super) const ADDRESS: &str = "0x00000000000000000000000000000000000000aa";
pub(super) const HASH: &str = "0x00000000000000000000000000000000000000000000000000000000000000aa";
/// The example of EIP-155.
const SIGNED: &str = "0xf86c098504a817c800825208943535353535353535353535353535353535353535880de0b6b3a76400008025a028ef61340bd939bc2195fe537567866003e1a15d3c71ff63e1590620aa636276a067cbe9d8997f761aecb703304b3800ccf555c9f3dc64214b297fb1966a3b6d83";

/// A kind of parameter.
pub(crate) struct Kind {
    /// The name in the docs.
    pub(crate) word: &'static str,
    /// A valid value.
    pub(crate) fitting: Value,
    /// Invalid values.
    pub(super) unfitting: Vec<Value>,
}

/// Returns the parameters of a method, each with whether it is optional.
pub(crate) fn signature(method: &Method) -> Vec<(Kind, bool)> {
    let parameters = method.parameters.iter();
    parameters
        .map(|parameter| (kind((parameter.type_name)()), parameter.is_optional))
        .collect()
}

/// Returns the parameters of the method with this name.
pub(super) fn signature_of(name: &str) -> Vec<(Kind, bool)> {
    signature(registry::by_name()[name])
}

/// Strips the module paths from a type name such as `a::B<c::D>`.
fn short(type_name: &str) -> String {
    let mut short = String::new();
    for word in type_name.split_inclusive(['<', '>', ',', ' ', '(', ')']) {
        short.push_str(word.rsplit("::").next().unwrap());
    }
    short
}

/// Each type in a method's signature has a row here.
fn kind(type_name: &str) -> Kind {
    let name = short(type_name);
    let name = name.as_str();
    let (word, fitting, unfitting) = None
        .or_else(|| scalar(name))
        .or_else(|| transaction(name))
        .or_else(|| trace(name))
        .or_else(|| cheat(name))
        .or_else(|| report(name))
        .or_else(|| member(name))
        .or_else(|| debugger(name))
        .unwrap_or_else(|| panic!("`kinds.rs` has no row for parameters of type `{name}`"));
    let Value::Array(unfitting) = unfitting else {
        panic!("{name}: {unfitting} is no list");
    };
    Kind {
        word,
        fitting,
        unfitting,
    }
}

/// A name, a valid value, and a list of invalid values.
type Row = Option<(&'static str, Value, Value)>;

fn scalar(name: &str) -> Row {
    let huge = huge();
    let (long_address, long_hash) = (format!("{ADDRESS}00"), format!("{HASH}00"));
    let number = json!([true, {}, [], "", "0x", "one", "0xzz", huge, -1, 1.5]);
    let quantity = json!([true, {}, [], "", "0x", "12", "one", "0xzz", huge, -1, 1.5]);
    let tag = json!([
        true,
        {},
        [],
        "",
        "0x",
        "newest",
        "12",
        "0xzz",
        "0x10000000000000000",
        -1,
        1.5,
    ]);
    let block = json!([
        true, {}, [], "", "0x", "newest", "12", "0xzz", "0x10000000000000000", -1, 1.5,
        {"blockHash": "0x12"}, {"blockNumber": {}}, {"blockHash": HASH, "blockNumber": "0x1"},
    ]);
    let address = json!([
        1,
        true,
        {},
        [],
        "",
        "0x",
        "0x12",
        "nobody",
        long_address,
        "0xzz000000000000000000000000000000000000aa",
        &ADDRESS[2..],
    ]);
    let hash = json!([
        1,
        true,
        {},
        [],
        "",
        "0x",
        "0xaa",
        ADDRESS,
        long_hash,
        &HASH[2..]
    ]);
    Some(match name {
        "Address" => ("address", json!(ADDRESS), address),
        "FixedBytes<32>" => ("hash", json!(HASH), hash),
        "Bytes" => (
            "data",
            json!("0x1234"),
            json!([1, true, {}, [], "0x123", "0xzz"]),
        ),
        "BlockId" => ("block", json!("latest"), block),
        "BlockNumberOrTag" => ("block number", json!("latest"), tag),
        "u64" | "u128" | "Uint<256, 4>" => ("quantity", json!("0x1"), quantity),
        "Number<u64>" | "Number<usize>" | "Number<u128>" | "Number<Uint<256, 4>>" => {
            ("number", json!("0x1"), number)
        }
        "i128" => (
            "seconds",
            json!("0x1"),
            json!([true, {}, [], "", "soon", "0xzz"]),
        ),
        "f64" => ("decimal number", json!(0.5), json!([true, {}, [], "0.5"])),
        "Slot" => ("slot", json!("0x1"), json!([true, {}, [], "0xzz", huge])),
        "Word" => ("word", json!(HASH), json!([true, {}, [], "0xzz", huge])),
        "bool" => ("flag", json!(true), json!([1, "true", {}, [], "0x1"])),
        "String" | "Message" => ("text", json!("text"), json!([1, true, {}, []])),
        "Publication" => (
            "contracts",
            json!({"contracts": []}),
            json!([1, true, "text", [], {}, {"contracts": 1}, {"contracts": [], "other": 1}]),
        ),
        "Anything" | "Passphrase" => ("anything", json!({"a": [1, null]}), json!([])),
        _ => return None,
    })
}

fn transaction(name: &str) -> Row {
    let huge = huge();
    let transaction = json!([
        1, true, "0x", [], {"from": 1}, {"to": "0x12"}, {"gas": "0xzz"}, {"value": huge},
        {"data": "0x1"}, {"data": "0x01", "input": "0x02"}, {"nonce": "0x10000000000000000"},
        {"accessList": {}}, {"accessList": [{"address": "0x1"}]}, {"gasPrice": []},
        {"authorizationList": [{}]}, {"blobVersionedHashes": ["0x1"]}, {"type": "0x100"},
    ]);
    let fitting = json!({"from": ADDRESS, "to": ADDRESS, "value": "0x0"});
    Some(match name {
        "TransactionRequest" => ("transaction", fitting, transaction),
        "CallRequest" => ("call", fitting, transaction),
        "Signed" => (
            "signed transaction",
            json!(SIGNED),
            json!([1, true, {}, [], "0x123", "0xzz", "0x1234"]),
        ),
        "Vec<Bytes>" => (
            "signed transactions",
            json!([]),
            json!([1, true, {}, "0x", [1], ["0x1"], [{}]]),
        ),
        _ if name.starts_with("HashMap<Address, AccountOverride") => (
            "state overrides",
            json!({ADDRESS: {"balance": "0x1", "stateDiff": {HASH: HASH}}}),
            json!([
                1, true, "0x", [], {"0x12": {}}, {ADDRESS: 1}, {ADDRESS: {"balance": "0xzz"}},
                {ADDRESS: {"state": []}}, {ADDRESS: {"stateDiff": {"0xzz": HASH}}},
                {ADDRESS: {"code": "0x1"}}, {ADDRESS: {"nonce": "0x10000000000000000"}},
                {ADDRESS: {"movePrecompileToAddress": "0x1"}},
            ]),
        ),
        "BlockOverrides" => (
            "block overrides",
            json!({"number": "0x10", "time": "0xffffffff"}),
            json!([
                1, true, "0x", [], {"number": "0xzz"}, {"time": {}}, {"gasLimit": "0x10000000000000000"},
                {"feeRecipient": "0x1"}, {"prevRandao": huge}, {"baseFeePerGas": huge},
            ]),
        ),
        "Conditions" => (
            "conditions",
            json!({"blockNumberMin": "0x0", "knownAccounts": {ADDRESS: HASH}}),
            json!([
                1, true, "0x", [], {"blockNumberMin": "x"}, {"timestampMax": []}, {"knownAccounts": []},
                {"knownAccounts": {"0x1": HASH}},
            ]),
        ),
        "FilterCriteria" => (
            "filter",
            json!({"fromBlock": "0x0", "address": ADDRESS, "topics": [null, [HASH]]}),
            json!([
                1, true, "0x", [], {"address": 1}, {"address": ["0x12"]}, {"topics": "0x"},
                {"topics": ["0x12"]}, {"topics": [null, null, null, null, null]},
                {"fromBlock": "newest"}, {"blockHash": "0x1"}, {"blockHash": HASH, "toBlock": "0x1"},
            ]),
        ),
        "Vec<f64>" => (
            "percentiles",
            json!([10, 50.5]),
            json!([1, true, {}, "10", ["a"], [null], [-1], [100.5], [2, 1]]),
        ),
        "Vec<ProofKey>" => (
            "slots",
            json!(["0x0", HASH]),
            json!([1, true, {}, "0x0", ["0xzz"], [huge], [{}]]),
        ),
        "SlotsByAccount" => (
            "slots by address",
            json!({ADDRESS: ["0x0"]}),
            json!([1, true, "0x", [], {}, {"0x12": []}, {ADDRESS: 1}, {ADDRESS: ["0xzz"]}]),
        ),
        _ => return None,
    })
}

fn trace(name: &str) -> Row {
    let huge = huge();
    let options = json!([
        1, true, "0x", [], {"tracer": 5}, {"tracer": "callTracer", "tracerConfig": 1},
        {"disableStack": 1}, {"limit": "0xzz"}, {"timeout": 5},
        {"tracer": "prestateTracer", "tracerConfig": {"includeEmpty": 1}},
        {"tracer": "erc7562Tracer", "tracerConfig": {"ignoredOpcodes": ["0x100"]}},
    ]);
    Some(match name {
        "TraceConfig" | "TraceCallConfig" => (
            "trace options",
            json!({"tracer": "callTracer", "tracerConfig": {"withLog": true}, "timeout": "1s"}),
            options,
        ),
        "TraceKinds" => (
            "kinds of traces",
            json!(["trace", "stateDiff"]),
            json!([1, true, {}, "trace", ["none"], [1]]),
        ),
        "Vec<CallAndTypes>" => (
            "calls and kinds of traces",
            json!([[{"to": ADDRESS}, ["trace"]]]),
            json!([
                1, true, {}, "0x", [1], [[]], [[{"to": ADDRESS}]], [[{"to": ADDRESS}, ["none"]]],
                [[{"to": "0x1"}, ["trace"]]],
            ]),
        ),
        "TraceCriteria" => (
            "trace filter",
            json!({"fromBlock": "0x0", "count": 1, "mode": "union"}),
            json!([
                1, true, "0x", [], {"fromAddress": 1}, {"fromAddress": ["0x1"]}, {"mode": "all"},
                {"after": "x"}, {"fromBlock": "newest"},
            ]),
        ),
        "Vec<Encoded>" => (
            "calls, logs and addresses",
            json!([{"address": ADDRESS}]),
            json!([1, true, {}, "0x0", [1], [{}], [{"topics": []}], [{"input": "0x", "abi": 1}]]),
        ),
        "Vec<u64>" => (
            "indexes",
            json!(["0x0"]),
            json!([1, true, {}, "0x0", ["0xzz"], [{}]]),
        ),
        "Bundles" => (
            "bundles of calls",
            json!([{"transactions": [{"to": ADDRESS}]}]),
            json!([
                1, true, "0x", [], [1], [{}], [{"transactions": {}}],
                [{"transactions": [{"to": "0x1"}]}],
                [{"transactions": [], "blockOverride": {"time": {}}}],
            ]),
        ),
        "StateContext" => (
            "block and index",
            json!({"blockNumber": "latest", "transactionIndex": -1}),
            json!([
                1, true, "0x", [], {"blockNumber": "newest"}, {"transactionIndex": -2},
                {"transactionIndex": "x"},
            ]),
        ),
        "BundleCall" => (
            "bundle",
            json!({"txs": ["0x1234"], "blockNumber": "0x1"}),
            json!([
                1, true, "0x", [], {}, {"txs": {}, "blockNumber": "0x1"}, {"txs": ["0x12"]},
                {"txs": [1], "blockNumber": "0x1"}, {"txs": [], "blockNumber": "0x1"},
                {"txs": ["0x12"], "blockNumber": "0x0"},
                {"txs": ["0x12"], "blockNumber": "0x1", "coinbase": "0x1"},
            ]),
        ),
        "Simulation" => (
            "simulation",
            json!({"blockStateCalls": [{"calls": [{"to": ADDRESS}], "stateOverrides": {}}]}),
            json!([
                1, true, "0x", [], {"blockStateCalls": {}}, {"blockStateCalls": [1]},
                {"blockStateCalls": [{"calls": {}}]}, {"blockStateCalls": [{"calls": [{"to": "0x1"}]}]},
                {"blockStateCalls": [{"stateOverrides": {"0x1": {}}}]}, {"validation": 1},
                {"blockStateCalls": [{"blockOverrides": {"withdrawals": {}}}]},
                {"blockStateCalls": [{"blockOverrides": {"time": huge}}]},
            ]),
        ),
        _ => return None,
    })
}

fn cheat(name: &str) -> Row {
    Some(match name {
        "Accounts" => (
            "address or addresses",
            json!([ADDRESS]),
            json!([1, true, {}, "0x12", [1], ["0x12"]]),
        ),
        "HashOrCall" => (
            "hash or call",
            json!({"to": ADDRESS}),
            json!([1, true, [], "0x12", {"to": 1}]),
        ),
        "Execution" => (
            "hash",
            json!(HASH),
            json!([1, true, [], "0x12", "f12", {"to": 1}]),
        ),
        "TreeOptions" => (
            "options",
            json!({"width": 80}),
            json!([1, true, [], {"txIndex": "x"}, {"width": []}, {"libraries": 1}]),
        ),
        "ChainIds" => ("chain ids", json!(["0x1"]), json!([1, true, {}, ["one"]])),
        "Batch" => (
            "calls",
            json!({"calls": [{"to": ADDRESS}]}),
            json!([1, true, [], {}, {"calls": []}, {"calls": [{"to": 1}]}, {"calls": [{}], "id": ""}]),
        ),
        "SaveOptions" => (
            "options",
            json!({"replace": true}),
            json!([true, [], "soon", 1, {"replace": "x"}, {"force": true}]),
        ),
        "DropOptions" => (
            "options",
            json!({"before": true}),
            json!([true, [], "soon", 1, {"before": "x"}, {"after": true}]),
        ),
        "MineOptions" => (
            "timestamp or options",
            json!({"blocks": 1}),
            json!([true, [], "soon", -1, {"blocks": "x"}, {"timestamp": {}}]),
        ),
        "Interval" => (
            "seconds",
            json!("0x1"),
            json!([true, {}, [], "", "soon", "0xzz", [1]]),
        ),
        "Branch" => (
            "depth",
            json!(1),
            json!([true, {}, [], "", "one", -1, {"depth": "x"}, {"depth": 1, "txBlockPairs": 1}]),
        ),
        "Pairs" => (
            "transactions and indexes",
            json!([[{"to": ADDRESS}, 0]]),
            json!([1, true, {}, "0x", [1], [[{}]], [["0x1", 0]], [[{}, "x"]]]),
        ),
        "ResetOptions" => (
            "options",
            json!({}),
            json!([1, true, "x", [], {"forking": {"jsonRpcUrl": 1}}, {"keepchanges": true}, {"keepChanges": true, "dry_run": true}, {"forking": {"keep": true}}]),
        ),
        "TypedText" => (
            "typed data",
            json!({
                "types": {"EIP712Domain": [], "Note": [{"name": "text", "type": "string"}]},
                "primaryType": "Note", "domain": {}, "message": {"text": "a"},
            }),
            json!([1, true, [], {}, "x", {"types": 1}]),
        ),
        "PayloadAttributes" => (
            "payload attributes",
            json!({
                "timestamp": "0xffffffff", "prevRandao": HASH, "suggestedFeeRecipient": ADDRESS,
                "withdrawals": [], "parentBeaconBlockRoot": HASH,
            }),
            json!([
                1, true, "0x", [], {}, {"timestamp": "0x1"}, {"timestamp": 1.5, "prevRandao": HASH,
                "suggestedFeeRecipient": ADDRESS}, {"timestamp": "0x1", "prevRandao": "0x1",
                "suggestedFeeRecipient": ADDRESS},
            ]),
        ),
        _ => return None,
    })
}

fn report(name: &str) -> Row {
    Some(match name {
        "CoverageOptions" => (
            "options",
            json!({"include": ["tests"]}),
            json!([true, [], 1, {"reset": "x"}, {"include": ["all"]}, {"include": 1}, {"clear": true}]),
        ),
        "GasOptions" => (
            "options",
            json!({"reset": true}),
            json!([true, [], 1, {"reset": "x"}, {"include": []}]),
        ),
        _ => return None,
    })
}

fn member(name: &str) -> Row {
    Some(match name {
        "NewMember" => (
            "member",
            json!({
                "name": "node9", "publicKey": &HASH[2..], "peer": "127.0.0.1:1", "rpc": "127.0.0.1:2",
            }),
            json!([
                1, true, [], {}, "node9", "enode://12@127.0.0.1:1", {"name": 1}, {"name": "node9"},
                {"name": "node9", "publicKey": "0x12", "peer": "127.0.0.1:1", "rpc": "127.0.0.1:2"},
                {"name": "node9", "publicKey": &HASH[2..], "peer": "nowhere", "rpc": "127.0.0.1:2"},
            ]),
        ),
        "NewToken" => (
            "{name, role}",
            json!({"name": "ci", "role": "read"}),
            json!([1, "a", [], {}, {"name": "a"}, {"name": 1, "role": "read"}, {"name": "a", "role": "root"}]),
        ),
        "UrlName" => (
            "name",
            json!("a"),
            json!([1, true, [], {}, "", "a/b", "a".repeat(65)]),
        ),
        "BranchOptions" => (
            "{name?, from?, block?, ttl?}",
            json!({"ttl": 60}),
            json!([1, true, "a", [], {"name": 1}, {"from": ""}, {"block": true}, {"ttl": -1}, {"form": "a"}]),
        ),
        "ChainOptions" => (
            "{name, fork?, from?, chainId?, hardfork?, blockTime?, ttl?}",
            json!({"name": "a"}),
            json!([1, true, "a", [], {}, {"name": 1}, {"name": "a", "fork": "base"}, {"name": "a", "chainId": 0}, {"name": "a", "blockTime": -1}, {"name": "a", "form": "b"}]),
        ),
        "Vec<String>" => ("names", json!(["main"]), json!([1, true, "a", {}, [1]])),
        "MemberKey" => (
            "name or number",
            json!("node9"),
            json!([true, {}, [], -1, 99]),
        ),
        "RequestedChain" => (
            "chain",
            json!({"chainId": "0x7a69"}),
            json!([1, true, "0x7a69", [], {}, {"chainId": "one"}]),
        ),
        "Groups" => (
            "groups of names",
            json!([["node1"]]),
            json!([1, true, {}, "node1", ["node1"]]),
        ),
        "Links" => (
            "links",
            json!({"from": ["node1"], "seconds": 1}),
            json!([1, true, "x", [], {"from": 1}, {"to": [1]}, {"jitter": "x"}, {"seconds": "x"}]),
        ),
        "Creation" | "Change" => (
            "faults",
            json!({"errors": 0.5}),
            json!([1, true, "x", [], {"error": 1}, {"errors": 2}, {"seed": "x"}, {"profile": "x"}, {"logs": 1}]),
        ),
        "Order" => (
            "fault",
            json!({"fault": "error"}),
            json!([1, true, "x", [], {}, {"fault": "x"}, {"fault": "lose", "method": "eth_call"}]),
        ),
        "LogCheck" => (
            "filter and seen logs",
            json!({"seen": [{"blockHash": HASH, "logIndex": 0}]}),
            json!([1, true, "x", [], {"filter": {"adress": ADDRESS}}, {"seen": [{"logIndex": 0}]}]),
        ),
        "FinalityChange" => (
            "settings",
            json!({"halted": false}),
            json!([1, true, "x", [], {"slots": 1}, {"slotsInAnEpoch": -1}, {"halted": 1}]),
        ),
        "ClientFault" => (
            "fault",
            json!({"status": 429}),
            json!([1, true, "x", [], {}, {"status": 200}, {"lagBlocks": "x"}, {"hang": false}, {"status": 429, "probability": 0.3}]),
        ),
        _ => return None,
    })
}

/// More than 256 bits.
fn huge() -> String {
    format!("0x{}", "f".repeat(65))
}

fn debugger(name: &str) -> Row {
    Some(match name {
        "StackOptions" => (
            "options",
            json!({"check": false}),
            json!([1, "a", {"check": []}]),
        ),
        "Layout" => (
            "layout",
            json!({"storage": []}),
            json!([1, "a", {"storage": 1}]),
        ),
        "Vec<Uint<256, 4>>" => ("slots", json!(["0x1"]), json!([1, "a", {}, [true]])),
        _ => return None,
    })
}
