//! Holds what a server shows of its member's config, and compares it with those of the other members.

use super::peers::{Message, QUICK, ask_all};
use futures::StreamExt as _;
use parking_lot::Mutex;
use praline_replica::peers::Peers;
use serde_json::Value;
use std::collections::BTreeMap;

/// The parts of a config that concern other members, by their keys.
#[derive(Clone, Debug, Default)]
pub struct SharedConfig {
    /// The values that a new member's config gets.
    pub copied: BTreeMap<String, Value>,
    /// The values that should be equal at all members that have them.
    pub compared: BTreeMap<String, String>,
}

/// A node's access rules, and the rest of its config.
#[derive(Debug, Default)]
pub(crate) struct Rules {
    /// The values by their keys in the config; `null` for one that is not set.
    pub(crate) values: BTreeMap<&'static str, Value>,
    pub(crate) config: SharedConfig,
    differences: Mutex<Vec<String>>,
}

impl Rules {
    pub(crate) fn new(
        values: impl IntoIterator<Item = (&'static str, Value)>,
        config: SharedConfig,
    ) -> Self {
        Self {
            values: values.into_iter().collect(),
            config,
            differences: Mutex::default(),
        }
    }

    /// Returns the values that other members compare with theirs.
    pub(crate) fn compared(&self) -> BTreeMap<String, String> {
        self.config.compared.clone()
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
                    found.push(difference_text(&key, &peer.name, other, &own));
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

/// Describes a key whose value differs at a peer.
fn difference_text(key: &str, peer: &str, theirs: &str, own: &str) -> String {
    // Members of all versions send a missing window as "none", which a user would read as keeping no history.
    let [theirs, own] = [theirs, own].map(|value| match value {
        "none" if key.ends_with(".keep_history") => "\"all\"",
        value => value,
    });
    format!("`{key}` is {theirs} at {peer}, and {own} here; give all members the same")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_without_a_window_is_called_all() {
        let text = |key| difference_text(key, "node2", "none", "\"7d\"");
        assert!(text("storage.keep_history").contains("is \"all\" at node2, and \"7d\" here"));
        assert!(text("server.cheats").contains("is none at node2"));
    }
}
