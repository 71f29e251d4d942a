//! The key-value store in the cluster's log.

use crate::{
    context::call::{Call, RpcResult},
    methods::{
        dev::outcome::unexpected,
        table::{Method, methods},
    },
    protocol::{
        format::{Json, List, Object, entry_fields},
        params::Anything,
    },
};
use praline_chain::command::{EntryInfo, Outcome, Write};
use praline_replica::api::ChainEvent;
use std::cmp::Reverse;
use tokio::sync::broadcast::{Receiver, error::TryRecvError};

pub(super) const METHODS: &[Method] = methods![
    cheat "cluster_push" => push;
    read "cluster_get" => get;
    read "cluster_recentValues" => recent_values;
];

/// The number of values that `cluster_recentValues` lists.
const RECENT_MAX: usize = 20;
/// The size of the listed keys and values after which it lists no older one.
const RECENT_BYTES_MAX: usize = 64 << 10;

/// Stores any JSON value under a key, and returns the new entry as `cluster_get` does.
async fn push(call: Call, key: String, value: Option<Anything>) -> RpcResult {
    let value = value.map_or_else(|| "null".to_owned(), |value| value.0);
    let write = Write::KvPut {
        key: key.clone(),
        value: value.clone(),
    };
    // Another push may replace the key's entry before this one reads it.
    let events = call.events.subscribe();
    let index = match call.write(write).await? {
        Outcome::KvPut { index } => index,
        outcome => return Err(unexpected(&outcome)),
    };
    let stored = call.backend.local().kv_entry(&key).map(|note| note.entry);
    let entry = stored
        .filter(|entry| entry.index == index)
        .or_else(|| find_entry(events, index));
    Ok(Json::object(|o| {
        if let Some(entry) = &entry {
            entry_fields(o, entry);
        } else {
            o.number("index", index);
        }
        o.key("value").extend_from_slice(value.as_bytes());
        o.number("committedIndex", call.backend.status().commit_index);
    }))
}

/// Finds a log entry among the events that have arrived. That of a repeated write is older.
fn find_entry(mut events: Receiver<ChainEvent>, index: u64) -> Option<EntryInfo> {
    loop {
        match events.try_recv() {
            Ok(ChainEvent::Entry(entry)) if entry.index == index => return Some(entry),
            Ok(_) | Err(TryRecvError::Lagged(_)) => {}
            Err(_) => return None,
        }
    }
}

/// Returns the value under a key; `null` if there is none.
async fn get(call: Call, key: String) -> RpcResult {
    let chain = call.chain().await?;
    let committed = call.backend.status().commit_index;
    let Some(note) = chain.kv_entry(&key) else {
        return Ok(Json::null());
    };
    Ok(Json::object(|o| {
        entry_fields(o, &note.entry);
        o.key("value").extend_from_slice(note.value.as_bytes());
        o.number("committedIndex", committed);
    }))
}

/// Lists the values that were stored last, the newest first.
async fn recent_values(call: Call) -> RpcResult {
    let chain = call.chain().await?;
    let mut recent = Vec::with_capacity(RECENT_MAX + 1);
    for (key, note) in chain.kv_entries() {
        let order = Reverse(note.entry.index);
        let at = recent.partition_point(|(other, _, _)| *other <= order);
        recent.insert(at, (order, key, &note.value));
        recent.truncate(RECENT_MAX);
    }

    Ok(Json::build(|out| {
        List::write(out, |list| {
            let mut bytes = 0;
            for (Reverse(index), key, value) in recent {
                Object::write(list.next(), |o| {
                    o.number("index", index);
                    o.text("key", key);
                    o.key("value").extend_from_slice(value.as_bytes());
                });
                bytes += key.len() + value.len();
                if bytes > RECENT_BYTES_MAX {
                    break;
                }
            }
        });
    }))
}
