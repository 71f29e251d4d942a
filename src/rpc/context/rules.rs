//! Holds the settings that each member has for itself, although a client should not notice which member it reaches.

use super::peers::{Message, QUICK, ask_all};
use futures::StreamExt as _;
use parking_lot::Mutex;
use praline_replica::peers::Peers;
use serde_json::Value;
use std::collections::BTreeMap;

/// The keys that are compared. The others may name a machine, or be a secret.
const COMPARED: [&str; 5] = [
    "server.anonymous",
    "server.cheats",
    "server.allow_remote_admin",
    "server.allow_faults",
    "storage.keep_history",
];

/// A node's access rules and pruning.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    /// The values by their keys in the config; `null` for one that is not set.
    pub(crate) values: BTreeMap<&'static str, Value>,
    differences: Mutex<Vec<String>>,
}

impl Rules {
    pub(crate) fn new(values: impl IntoIterator<Item = (&'static str, Value)>) -> Self {
        Self {
            values: values.into_iter().collect(),
            ..Self::default()
        }
    }

    /// Returns the values that other members compare with theirs.
    pub(crate) fn compared(&self) -> BTreeMap<String, String> {
        let text = |key| {
            self.values
                .get(key)
                .filter(|value| !value.is_null())
                .map_or_else(|| "none".to_owned(), Value::to_string)
        };
        COMPARED
            .into_iter()
            .map(|key| (key.to_owned(), text(key)))
            .collect()
    }

    /// Asks the other members for theirs, and logs new differences.
    pub(crate) async fn compare(&self, peers: &Peers) {
        let responses: Vec<(_, Option<BTreeMap<String, String>>)> =
            ask_all(peers, &Message::Rules, QUICK).collect().await;
        let mut found = Vec::new();
        for (peer, theirs) in responses {
            for (key, own) in self.compared() {
                if let Some(other) = theirs
                    .as_ref()
                    .and_then(|theirs| theirs.get(&key))
                    .filter(|other| **other != own)
                {
                    found.push(format!(
                        "`{key}` is {other} at {}, and {own} here; give all members the same",
                        peer.name
                    ));
                }
            }
        }
        found.sort_unstable();
        let mut known = self.differences.lock();
        for difference in found
            .iter()
            .filter(|difference| !known.contains(difference))
        {
            tracing::warn!("{difference}");
        }
        *known = found;
    }

    /// Describes the differences that the last comparison has found.
    pub(crate) fn differences(&self) -> Vec<String> {
        self.differences.lock().clone()
    }
}
