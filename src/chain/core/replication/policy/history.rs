//! Adds the rules for the settings that delete history: that needs a present, explicit wish.
//!
//! [`Policy::declare`] must have the same effect in all versions. So these rules only choose what a member declares,
//! and how it reads the result. What they need to remember is in *markers*, which older members take for unknown settings.

use super::{Declaration, EARLIER_CLUSTER, Mention, Policy, names};
use crate::spec::history::Window;
use praline_types::MemberId;
use serde_json::Value;

/// Precedes the name of a window that a flag sets. The marker's value is the file's window.
const FLAG: &str = "marker.flag.";
/// Precedes the name of a window that stays as a flag has left it, while the file has the marker's value.
const ENDED_FLAG: &str = "marker.ended.";

pub(super) fn is_marker(name: &str) -> bool {
    name.starts_with("marker.")
}

/// Returns whether a setting is a window of history.
pub fn is_window(name: &str) -> bool {
    name.ends_with(".keep_history") && !is_marker(name)
        || [names::KEEP_STATES, names::KEEP_TRANSACTIONS].contains(&name)
}

/// Reads a window. `None` keeps everything.
pub fn window_of(value: &Value) -> Option<Window> {
    value.as_str()?.parse().ok()
}

/// Returns whether one window surely keeps all that the other does.
fn covers(wide: &Value, narrow: &Value) -> bool {
    match (window_of(wide), window_of(narrow)) {
        (None, _) => true,
        (Some(Window::Blocks(wide)), Some(Window::Blocks(narrow)))
        | (Some(Window::Seconds(wide)), Some(Window::Seconds(narrow))) => wide >= narrow,
        _ => false,
    }
}

impl Mention {
    fn is_present(&self) -> bool {
        self.members.iter().any(|id| *id != EARLIER_CLUSTER)
    }
}

/// Returns the mention of a window that is in force. A value that no config has any more can only keep history.
pub(super) fn in_force(mentions: &[Mention]) -> Option<&Mention> {
    let newest = mentions.last()?;
    if newest.is_present() {
        return Some(newest);
    }
    let mut present = mentions
        .iter()
        .filter(|mention| mention.is_present())
        .peekable();
    present.peek()?;
    Some(present.fold(newest, |widest, other| {
        if covers(&other.value, &widest.value) {
            other
        } else {
            widest
        }
    }))
}

impl Declaration {
    /// Records that a flag sets a window, and what the file says instead.
    pub fn mark_flag(&mut self, name: &str, in_file: Value) {
        self.mentioned
            .entry([FLAG, name].concat())
            .or_insert(in_file);
    }

    fn has_flag(&self, name: &str) -> bool {
        self.mentioned.contains_key(&[FLAG, name].concat())
    }
}

impl Policy {
    /// Returns what a member declares for a config. Once that is in the log, no other member's edit changes the result.
    pub fn declaration_for(&self, config: &Declaration) -> Declaration {
        let mut declared = config.clone();
        if let Some(&member) = config.members.first() {
            self.end_all_pruning(member, &mut declared);
            self.outlast_flags(member, &mut declared);
        }
        declared
    }

    /// Returns the windows that only a restored backup asks for. They delete nothing.
    pub fn lapsed_windows(&self) -> impl Iterator<Item = (&String, &Value)> {
        let lapsed = self
            .mentions
            .iter()
            .filter(|(name, mentions)| is_window(name) && in_force(mentions).is_none());
        lapsed.filter_map(|(name, mentions)| Some((name, &mentions.last()?.value)))
    }

    /// Returns whether a member's window is one that an earlier flag has left.
    pub fn is_left_by_flag(&self, member: MemberId, name: &str) -> bool {
        self.mention_of(member, &[ENDED_FLAG, name].concat())
            .is_some()
    }

    /// Extends `keep_history = "all"` to anvil's windows. As a flag, it also reaches those of the named chains.
    fn end_all_pruning(&self, member: MemberId, config: &mut Declaration) {
        if config.mentioned.get(names::KEEP_BLOCKS) != Some(&Value::Null) {
            return;
        }
        let is_flag = config.has_flag(names::KEEP_BLOCKS);
        let mut windows = vec![
            names::KEEP_STATES.to_owned(),
            names::KEEP_TRANSACTIONS.to_owned(),
        ];
        if is_flag {
            // A window that another member sets afterwards is the newer edit.
            let is_logged = self.mention_of(member, names::KEEP_BLOCKS) == Some(&Value::Null)
                && self
                    .mention_of(member, &[FLAG, names::KEEP_BLOCKS].concat())
                    .is_some();
            let logged = self
                .mentions
                .keys()
                .filter(|name| !is_logged || self.mention_of(member, name).is_some());
            windows.extend(
                logged
                    .chain(config.mentioned.keys())
                    .filter(|name| is_window(name))
                    .cloned(),
            );
        }
        for name in windows {
            let replaced = config.mentioned.insert(name.clone(), Value::Null);
            if let Some(in_file) = replaced.filter(|value| is_flag && !value.is_null()) {
                config.mark_flag(&name, in_file);
            }
        }
    }

    /// Goes on declaring the window of a flag that has ended, if the unchanged file would delete more.
    fn outlast_flags(&self, member: MemberId, config: &mut Declaration) {
        let values = self.values();
        let author = if self.knows(member) {
            member
        } else {
            EARLIER_CLUSTER
        };
        let of_file = config
            .mentioned
            .iter()
            .filter(|(name, _)| is_window(name) && !config.has_flag(name));
        let mut kept = Vec::new();
        for (name, in_file) in of_file {
            let has_marker = |prefix: &str| {
                let mut markers = self
                    .mentions
                    .get(&[prefix, name].concat())
                    .into_iter()
                    .flatten();
                markers.any(|marker| marker.value == *in_file && marker.members.contains(&author))
            };
            let current = values.get(name).unwrap_or(&Value::Null);
            if has_marker(ENDED_FLAG) || (has_marker(FLAG) && !covers(in_file, current)) {
                let restored = || Some(&self.mentions.get(name)?.last()?.value);
                let earlier = self
                    .mention_of(member, name)
                    .or_else(restored)
                    .unwrap_or(current);
                if covers(in_file, earlier) && author == EARLIER_CLUSTER {
                    continue;
                }
                kept.push((name.clone(), earlier.clone()));
                kept.push(([ENDED_FLAG, name].concat(), in_file.clone()));
            }
        }
        config.mentioned.extend(kept);
    }
}
