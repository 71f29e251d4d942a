//! Makes a dev chain answer as the five execution clients do, as archive nodes or after they have pruned their history.

use super::Proxy;
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Client {
    /// Drops old states only. tests/clients/geth checks that a real node answers like this.
    Geth,
    /// Has also dropped old blocks (`--history.chain`), and runs out of time when it traces.
    GethWithoutHistory,
    Reth,
    Erigon,
    Besu,
    Nethermind,
}

pub(super) const CLIENTS: [Client; 6] = [
    Client::Geth,
    Client::GethWithoutHistory,
    Client::Reth,
    Client::Erigon,
    Client::Besu,
    Client::Nethermind,
];

const STATE: [&str; 7] = [
    "eth_getBalance",
    "eth_getTransactionCount",
    "eth_getCode",
    "eth_getStorageAt",
    "eth_getStorageValues",
    "eth_call",
    "eth_createAccessList",
];

type Answer = Result<Value, (i64, &'static str)>;

impl Client {
    /// Returns the error for a state that the client has dropped.
    fn no_state(self) -> (i64, &'static str) {
        match self {
            Self::Geth | Self::GethWithoutHistory => {
                (-32000, "state not available: historical state 0x5f3a")
            }
            Self::Reth => (-32603, "state at block #2 is pruned"),
            Self::Erigon => (-32000, "old data not available due to pruning"),
            Self::Besu => (-32000, "World state unavailable"),
            Self::Nethermind => (-32002, "No state available for block 2"),
        }
    }

    /// Returns what differs from the answer of an archive node.
    fn pruned(self, method: &str, whole: &Value) -> Option<Answer> {
        Some(match (self, method) {
            (Self::Geth, "eth_getLogs" | "eth_getTransactionReceipt") => return None,
            (Self::Geth, _) if method.starts_with("debug_") => {
                Err((-32000, "state not available: historical state 0x5f3a"))
            }
            (Self::Besu, "eth_getTransactionCount") => Ok(json!("0x0")),
            (Self::Besu, "eth_getBalance" | "eth_getCode" | "eth_getStorageAt")
            | (_, "eth_getTransactionReceipt") => Ok(Value::Null),
            // They search the blocks that they still have.
            (Self::Reth | Self::Erigon, "eth_getLogs") => {
                Ok(whole.as_array()?.iter().skip(1).cloned().collect())
            }
            (_, "eth_getLogs") => Err((4444, "pruned history unavailable")),
            (Self::GethWithoutHistory, "debug_traceBlockByNumber") => {
                Ok(json!([{"error": "execution timeout"}]))
            }
            _ if STATE.contains(&method) || method.starts_with("debug_") => Err(self.no_state()),
            _ => return None,
        })
    }

    /// Lets a proxy answer as this client. `is_pruned` is asked once for each request, as a load balancer would choose.
    pub(super) fn serve(self, proxy: &Proxy, is_pruned: impl Fn() -> bool + Send + Sync + 'static) {
        proxy.edit(move |calls, responses| {
            let is_pruned = is_pruned();
            for (call, response) in calls.iter().zip(responses) {
                let answer = match call["method"].as_str().unwrap() {
                    "hardhat_metadata" => Some(Err((-32601, "Method not found"))),
                    "web3_clientVersion" => Some(Ok(json!(format!("{self:?}/v1")))),
                    method => self
                        .pruned(method, &response["result"])
                        .filter(|_| is_pruned),
                };
                match answer {
                    Some(Ok(result)) => *response = json!({"id": call["id"], "result": result}),
                    Some(Err((code, message))) => {
                        *response =
                            json!({"id": call["id"], "error": {"code": code, "message": message}});
                    }
                    None => {}
                }
            }
        });
    }
}
