//! Makes a chain with large contents, and the largest value of each kind of parameter for it.

use crate::harness::{Connection, network::DEV};
use alloy::{hex, primitives::keccak256};
use flate2::{Compression, write::GzEncoder};
use serde_json::{Value, json};
use std::io::Write as _;

/// Emits 50,000 empty logs.
pub(super) const LOGGER: &str = "0x00000000000000000000000000000000000c0de1";
/// Counts down from a million.
const LOOP: &str = "0x00000000000000000000000000000000000c0de2";
/// Returns 3 MiB.
const TALKER: &str = "0x00000000000000000000000000000000000c0de3";
/// Writes a thousand slots.
pub(super) const WRITER: &str = "0x00000000000000000000000000000000000c0de4";
/// Fills 1 MiB of memory, and calls itself.
const DIVER: &str = "0x00000000000000000000000000000000000c0de5";
/// Has 4 MiB of code.
const GIANT: &str = "0x00000000000000000000000000000000000c0de6";
const CONTRACTS: [&str; 6] = [LOGGER, LOOP, TALKER, WRITER, DIVER, GIANT];

/// A seeded source of choices.
pub(super) struct Dice(pub(super) u64);

impl Dice {
    pub(super) fn below(&mut self, bound: usize) -> usize {
        let hash = keccak256(self.0.to_be_bytes());
        self.0 = u64::from_be_bytes(hash[..8].try_into().unwrap());
        usize::try_from(self.0 % bound as u64).unwrap()
    }

    pub(super) fn pick<'a, T>(&mut self, options: &'a [T]) -> &'a T {
        &options[self.below(options.len())]
    }
}

/// The blocks and transactions that give the largest responses.
pub(super) struct Contents {
    blocks: Vec<Value>,
    hashes: Vec<Value>,
    filter: Value,
}

pub(super) async fn deploy_contracts(node: &mut Connection) {
    for (address, code) in CONTRACTS.iter().zip([
        "0x61c3505b5f5fa06001900380600357",
        "0x620f42405b6001900380600457",
        "0x623000005ff3",
        "0x6103e85b438155600190038060035700",
        "0x5f62100000525f5f5f5f5f305af1",
        &format!("0x{}", "00".repeat(4 << 20)),
    ]) {
        node.ask("anvil_setCode", json!([address, code])).await;
    }
}

/// Mines a transaction that may use a whole block, and returns its hash.
pub(super) async fn send_to(node: &mut Connection, to: &str, data: &str) -> Value {
    let transaction = json!({"from": DEV[0], "to": to, "data": data, "gas": 30_000_000});
    node.ask("eth_sendTransaction", json!([transaction])).await
}

impl Contents {
    pub(super) async fn mine(node: &mut Connection) -> Self {
        deploy_contracts(node).await;
        let mut contents = Self {
            blocks: Vec::new(),
            hashes: Vec::new(),
            filter: node
                .ask("eth_newFilter", json!([{"fromBlock": "0x0"}]))
                .await,
        };

        let zeros = format!("0x{}", "00".repeat(2 << 20));
        let loggers = [(LOGGER, "0x"); 4];
        // The large write comes first. While the members still hold the memory of the other
        // transactions, it could be refused.
        for (to, data) in [
            (DEV[1], zeros.as_str()),
            (LOOP, "0x"),
            (WRITER, "0x"),
            (DIVER, "0x"),
            (TALKER, "0x"),
        ]
        .into_iter()
        .chain(loggers)
        {
            contents.hashes.push(send_to(node, to, data).await);
            let block = node.ask("eth_getBlockByNumber", json!(["latest"])).await;
            contents.blocks.push(block);
        }
        contents
    }

    /// Returns the JSON of a large parameter, or `None` if no value of this kind is large or leads
    /// to a large response. The kinds are the words in the manual's table of methods.
    pub(super) fn parameter(&self, method: &str, kind: &str, dice: &mut Dice) -> Option<String> {
        let block = dice.pick(&self.blocks);
        let names_block = method.contains("Block") || method.contains("Header");
        let call = call(dice);
        let traces = r#"["trace","vmTrace","stateDiff"]"#;

        Some(match kind {
            "block" | "block number" => block["number"].to_string(),
            "hash" if names_block => block["hash"].to_string(),
            "hash" | "hashOrCall" | "execution" => dice.pick(&self.hashes).to_string(),
            "address" if method.contains("sign") => format!(r#""{}""#, DEV[0]),
            "address" => format!(r#""{}""#, dice.pick(&CONTRACTS)),
            "flag" | "withOldStates" => "true".to_owned(),
            "quantity" => r#""0x0""#.to_owned(),
            "number" => dice.pick(&[0, 25, 100_000]).to_string(),
            "text" if method.contains("Filter") => self.filter.to_string(),
            "key" => format!(r#""key{}""#, dice.below(1_000)),
            "dataPrefix" => r#""0x01""#.to_owned(),
            "data" | "text" | "code" | "result" | "signed transaction" => data(dice),
            "call" | "transaction" => call,
            "dump" => accounts_dump(*dice.pick(&[20_000, 150_000, 600_000])),
            "filter" | "trace filter" => filter(kind, dice),
            "kinds of traces" => traces.to_owned(),
            "trace options" => (*dice.pick(&TRACE_OPTIONS)).to_owned(),
            "slots" => list(16_384, word),
            "slots by address" => format!(r#"{{"{WRITER}":{}}}"#, list(16_384, word)),
            "state overrides" if dice.below(2) == 0 => overrides(),
            "percentiles" => list(1_010, |index| (index / 11).to_string()),
            "calls and kinds of traces" => copies(&format!("[{call},{traces}]")),
            "bundles of calls" => format!(r#"[{{"transactions":{}}}]"#, copies(&call)),
            "simulation" => {
                let blocks = copies(&format!(r#"{{"calls":[{call}]}}"#));
                format!(r#"{{"blockStateCalls":{blocks}}}"#)
            }
            "items" => copies(&format!(r#"{{"to":"{GIANT}","data":{}}}"#, data(dice))),
            "options" if method == "chain_create" => {
                format!(r#"{{"name":"c{}","from":"main"}}"#, dice.below(1 << 30))
            }
            _ => return None,
        })
    }
}

const TRACE_OPTIONS: [&str; 4] = [
    "{}",
    r#"{"enableMemory":true,"enableReturnData":true}"#,
    r#"{"tracer":"callTracer","tracerConfig":{"withLog":true}}"#,
    r#"{"tracer":"prestateTracer"}"#,
];

fn list(length: usize, element: impl Fn(usize) -> String) -> String {
    let elements: Vec<_> = (0..length).map(element).collect();
    format!("[{}]", elements.join(","))
}

/// Returns a list of as many copies as fit into a request, but at most 50 for the sake of time.
fn copies(element: &str) -> String {
    list(((40 << 20) / element.len()).clamp(1, 50), |_| {
        element.to_owned()
    })
}

fn word(number: usize) -> String {
    format!(r#""{:#066x}""#, number + 1)
}

/// The sizes are those of a large mock, the largest write and the largest request.
fn data(dice: &mut Dice) -> String {
    format!(
        r#""0x{}""#,
        "00".repeat(*dice.pick(&[1_000_000, 11 << 20, 24 << 20]))
    )
}

fn call(dice: &mut Dice) -> String {
    let input = if dice.below(4) == 0 {
        data(dice)
    } else {
        r#""0x""#.to_owned()
    };
    let to = dice.pick(&CONTRACTS);
    format!(
        r#"{{"from":"{}","to":"{to}","gas":"0x1c9c380","data":{input}}}"#,
        DEV[2]
    )
}

fn filter(kind: &str, dice: &mut Dice) -> String {
    if kind == "trace filter" || dice.below(3) > 0 {
        return r#"{"fromBlock":"0x0"}"#.to_owned();
    }
    let addresses = list(100_000, |index| format!(r#""{:#042x}""#, 0xc_0de1 + index));
    format!(r#"{{"fromBlock":"0x0","address":{addresses}}}"#)
}

fn overrides() -> String {
    let slots: Vec<_> = (0..200_000)
        .map(|slot| format!("{0}:{0}", word(slot)))
        .collect();
    format!(r#"{{"{WRITER}":{{"stateDiff":{{{}}}}}}}"#, slots.join(","))
}

/// Returns the JSON of a compressed dump with this many accounts.
pub(super) fn accounts_dump(count: usize) -> String {
    let account = r#"{"nonce":1,"balance":"0x10","code":"0x","storage":{}}"#;
    let accounts: Vec<_> = (0..count)
        .map(|index| format!(r#""{:#042x}":{account}"#, 0x1000_0000 + index))
        .collect();

    compressed(&format!(r#"{{"accounts":{{{}}}}}"#, accounts.join(",")))
}

/// Returns the JSON of a dump in which [`WRITER`] has this many slots.
pub(super) fn slots_dump(count: usize) -> String {
    let slots = Vec::from_iter((0..count).map(|slot| format!(r#""{slot:#x}":"0x7""#)));
    let storage = slots.join(",");
    let account = format!(r#"{{"nonce":1,"balance":"0x0","storage":{{{storage}}}}}"#);
    format!(r#"{{"accounts":{{"{WRITER}":{account}}}}}"#)
}

/// Returns a dump as the parameter of `anvil_loadState`.
pub(super) fn compressed(json: &str) -> String {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(json.as_bytes()).unwrap();
    format!(r#""{}""#, hex::encode_prefixed(encoder.finish().unwrap()))
}

/// Returns a parameter that no method accepts, and that takes much memory once it is parsed.
pub(super) fn many_objects() -> String {
    list(200_000, |_| r#"{"a":[0]}"#.to_owned())
}
