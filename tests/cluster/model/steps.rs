//! Draws the flags and the steps of a seed.

use crate::harness::network::{
    DEV, FUNDED, HEIGHT, Network, RING_SLOTS, RINGS, SLOTS, STORE, STORE_CODE, word,
};
use alloy::primitives::{U256, keccak256};
use serde_json::{Value, json};
use std::path::Path;

/// An account that no chain begins with.
pub(super) const FRESH: &str = "0x00000000000000000000000000000000000000bb";
/// The slots of [`STORE`] below this one are written and read; the others are first read after the dump.
pub(super) const USED_SLOTS: u64 = SLOTS / 2;

/// A number of blocks that are mined as a range.
pub(super) const RANGE: u64 = 1 << 21;

/// A seeded random number generator.
pub(super) struct Dice {
    seed: u64,
    draws: u64,
}

impl Dice {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, draws: 0 }
    }

    pub(super) fn below(&mut self, end: u64) -> u64 {
        self.draws += 1;
        let hash = keccak256(format!("{} {}", self.seed, self.draws));
        (U256::from_be_bytes(hash.0) % U256::from(end)).to()
    }

    pub(super) fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len() as u64) as usize]
    }
}

/// Starts the upstream network, and returns it with the flags of both chains.
pub(super) async fn setting(dir: &Path, dice: &mut Dice) -> (Network, Vec<String>) {
    let hardfork = dice.pick(&["prague", "prague", "osaka", "amsterdam"]);
    let rules = format!("--hardfork={hardfork}");
    let mut network = Network::start(dir, &[&rules]).await;
    if dice.below(3) == 0 {
        network = network.with_odd_hashes().await;
    }
    let mut flags = vec!["--timestamp-increment=1".to_owned()];
    let fork = format!("--fork-url={}", network.url);
    // A fork needs it, too, because a reset leads to the genesis block.
    let start = "--timestamp=1800000000".to_owned();
    flags.extend(match dice.below(6) {
        0 => vec![start, rules],
        1 => vec![
            start,
            format!("--hardfork={}", dice.pick(&["homestead", "berlin"])),
        ],
        2 | 3 => vec![start, fork, rules],
        _ => vec![start, fork, rules, format!("--fork-block-number={HEIGHT}")],
    });
    (network, flags)
}

/// What happens to both chains.
#[derive(Debug)]
pub(super) enum Step {
    /// A call, which may be refused.
    Call(&'static str, Value),
    /// Each chain keeps a dump.
    Dump,
    /// Each chain loads its kept dump, or a new one.
    Load,
    /// The crashing node is killed, and starts again.
    Kill,
    /// The crashing node starts again with this setting, and the steady ones get it by a cheat.
    RestartWithGasLimit(u64),
}

impl Step {
    /// `is_changed`: the flags of the two chains differ, so a reset would lead to different settings.
    pub(super) fn draw(dice: &mut Dice, network: &Network, is_changed: bool) -> Self {
        let account = dice.pick(&[DEV[1], DEV[2], FUNDED, FRESH]);
        let (contract, slot) = match dice.below(2) {
            0 => (STORE, word(dice.below(USED_SLOTS))),
            _ => (
                dice.pick(&RINGS),
                word(HEIGHT + dice.below(RING_SLOTS - HEIGHT)),
            ),
        };
        let value = dice.pick(&[0, 0, 7, 8]);
        let from = dice.pick(&DEV);
        let send = |mut transaction: Value| {
            transaction["from"] = json!(from);
            transaction["gas"] = json!("0x100000");
            Self::Call("eth_sendTransaction", json!([transaction]))
        };
        match dice.below(40) {
            0..=2 => send(json!({"to": account, "value": value})),
            3..=6 => {
                let data = word(dice.below(USED_SLOTS)) + &word(value)[2..];
                send(json!({"to": STORE, "data": data}))
            }
            // A constructor that stores a value, or destroys its contract.
            7 => send(json!({"data": dice.pick(&["0x6001600055", "0x33ff"]), "value": 1})),
            8 | 9 => Self::Call("anvil_setBalance", json!([account, value])),
            10 => Self::Call(
                "anvil_setNonce",
                json!([dice.pick(&[from, account]), value]),
            ),
            11 => Self::Call("anvil_setCode", json!([STORE, STORE_CODE])),
            12 => Self::Call("anvil_setCode", json!([FUNDED, dice.pick(&["0x", "0x00"])])),
            13..=15 => Self::Call("anvil_setStorageAt", json!([contract, slot, word(value)])),
            16..=18 => Self::Call("eth_getStorageAt", json!([contract, slot, "latest"])),
            19 | 20 => Self::Call("anvil_mine", json!([1 + dice.below(3)])),
            21 => Self::Call("anvil_mine", json!([RANGE + dice.below(3)])),
            22..=25 => Self::Call("evm_snapshot", json!([])),
            26..=28 => Self::Call("evm_revert", json!([format!("{:#x}", 1 + dice.below(4))])),
            29 => Self::Call("anvil_rollback", json!([1 + dice.below(2)])),
            30 => Self::Call("anvil_reorg", json!([1 + dice.below(2), []])),
            31 if !is_changed && dice.below(2) == 0 => {
                let fork =
                    json!({"forking": {"jsonRpcUrl": network.url, "blockNumber": HEIGHT - 1}});
                let params = if dice.below(2) == 0 {
                    json!([fork])
                } else {
                    json!([])
                };
                Self::Call("anvil_reset", params)
            }
            31 | 32 => Self::Dump,
            33 | 34 => Self::Load,
            35 => Self::RestartWithGasLimit(dice.pick(&[40_000_000, 50_000_000])),
            _ => Self::Kill,
        }
    }
}
