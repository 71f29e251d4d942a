//! Lists the keys of a genesis file that have no effect on the chain.

use super::{
    GenesisJson,
    genesis_json::Object,
    geth::{ACTIVATIONS, MERGE},
};
use serde_json::Value;
use std::collections::BTreeSet;

/// The keys that both readings use, and those that never change a dev chain.
const READ_BY_ALL: [&str; 15] = [
    "config",
    "alloc",
    "number",
    "timestamp",
    "baseFeePerGas",
    "coinbase",
    "excessBlobGas",
    "config.chainId",
    "config.eip150Hash",
    "config.terminalTotalDifficultyPassed",
    "alloc.*.balance",
    "alloc.*.nonce",
    "alloc.*.code",
    "alloc.*.storage",
    "alloc.*.comment",
];
const READ_BY_ANVIL: [&str; 1] = ["alloc.*.secretKey"];
/// The further keys of geth's reading, without those that activate a hardfork.
const READ_BY_GETH: [&str; 13] = [
    "gasLimit",
    "extraData",
    "difficulty",
    "nonce",
    "mixHash",
    "parentHash",
    "blobGasUsed",
    "slotNumber",
    "config.daoForkSupport",
    "config.daoForkBlock",
    "config.mergeNetsplitBlock",
    "config.depositContractAddress",
    "config.blobSchedule",
];

impl GenesisJson {
    /// Returns the keys that ask for something and that geth's or anvil's reading skips, apart from
    /// the activations of known hardforks. A `*` stands for any account.
    pub fn unread_keys(&self, as_geth: bool) -> BTreeSet<String> {
        let file = self.root(true);
        let mut keys = BTreeSet::new();
        let mut add = |prefix: &str, object: &Object<'_>| {
            // In `config`, a zero is the block from which a rule applies.
            let asks = |value: &Value| !is_off(value) && (prefix == "config." || !is_zero(value));
            let names = object
                .names()
                .filter(|name| object.get(name).is_some_and(asks));
            keys.extend(names.map(|name| format!("{prefix}{name}")));
        };
        add("", &file);
        if let Ok(Some(config)) = file.object("config") {
            add("config.", &config);
        }
        if let Ok(Some(alloc)) = file.object("alloc") {
            for (_, account) in alloc.members().flatten() {
                add("alloc.*.", &account);
            }
        }
        let further: &[&str] = if as_geth {
            &READ_BY_GETH
        } else {
            &READ_BY_ANVIL
        };
        keys.retain(|key| {
            let rule = key.strip_prefix("config.").unwrap_or_default();
            let mut activations = ACTIVATIONS.iter().map(|(_, name)| *name).chain([MERGE]);
            !activations.any(|name| name.eq_ignore_ascii_case(rule))
                && !READ_BY_ALL
                    .iter()
                    .chain(further)
                    .any(|name| name.eq_ignore_ascii_case(key))
        });
        keys
    }
}

fn is_off(value: &Value) -> bool {
    value.as_bool() == Some(false) || value.as_object().is_some_and(serde_json::Map::is_empty)
}

fn is_zero(value: &Value) -> bool {
    value.as_u64() == Some(0)
        || value
            .as_str()
            .is_some_and(|text| text.trim_matches(['0', 'x']).is_empty())
}
