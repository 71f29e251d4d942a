//! Copies the filters to a member that lacks them. Meanwhile it keeps its newest entries, and applies those that the copy lacks.

use super::{
    super::{
        FilterKind, Filters,
        store::{Filter, SHARED},
    },
    Polls, wire,
};
use crate::{
    context::{
        delivered::Delivered,
        peers::{Message, ask_all},
        wallets::ClientMemory,
    },
    protocol::{error::RpcError, limits::Group},
};
use futures::StreamExt as _;
use praline_replica::{api::ChainEvent, peers::Peers};
use praline_types::LogIndex;
use serde::{Deserialize, Serialize};
use std::{collections::VecDeque, sync::Arc, time::Duration};

/// The size of a copy, which must fit into one message. The filters that are furthest behind are left out.
const COPY_BYTES_MAX: usize = 48 << 20;
const COPY_LIMIT: Duration = Duration::from_secs(10);
/// The number of entries that wait for a copy. With more, a newer copy is needed.
const BACKLOG_MAX: usize = 1024;
/// The pause between two requests for a copy, and the number of pauses that a client waits.
const PAUSE: Duration = Duration::from_millis(20);
const PAUSES_MAX: u32 = 100;

/// The entries since this member began to lack the filters.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    entries: VecDeque<(LogIndex, Vec<ChainEvent>, Option<Vec<u8>>)>,
    /// The index of the first entry that is not in a snapshot.
    first: LogIndex,
}

impl Backlog {
    pub(super) fn push(&mut self, index: LogIndex, events: &[ChainEvent], notice: Option<&[u8]>) {
        if self.entries.len() >= BACKLOG_MAX {
            self.entries.pop_front();
        }
        self.entries
            .push_back((index, events.to_vec(), notice.map(<[u8]>::to_vec)));
    }
}

/// The filters before an entry.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Copied {
    end: LogIndex,
    filters: Vec<CopiedFilter>,
    /// Each with its position and its size.
    events: Vec<(LogIndex, usize, wire::Happened)>,
    /// The token of each filter.
    #[serde(deserialize_with = "crate::context::peers::if_sent")]
    tokens: Vec<Option<String>>,
}

#[derive(Debug, Serialize, Deserialize)]
struct CopiedFilter {
    id: String,
    kind: wire::Kind,
    group: Group,
    next: LogIndex,
    polls: Polls,
    lowest_delivered: u64,
    idle: Duration,
}

impl Copied {
    /// Returns the filters of a cluster in which no member has any: those of its previous run.
    fn remembered(memory: Option<&ClientMemory>, end: LogIndex) -> Self {
        let restore = |(id, kind): (String, FilterKind)| CopiedFilter {
            id,
            kind: (&kind).into(),
            group: Group::Local,
            next: end,
            polls: Polls::default(),
            lowest_delivered: Delivered::default().lowest(),
            idle: Duration::ZERO,
        };
        let filters = memory.into_iter().flat_map(ClientMemory::filters);
        Self {
            end,
            filters: filters.map(restore).collect(),
            ..Self::default()
        }
    }
}

impl Filters {
    /// Drops the filters, because a snapshot has replaced the entries up to this one.
    pub(crate) fn replaced(&self, index: LogIndex) {
        let mut store = self.store.lock();
        store.change(SHARED, |chain| chain.retain(|_| false));
        store.sharing.backlog = Some(Backlog {
            first: index + 1,
            ..Backlog::default()
        });
    }

    /// Returns a copy, unless this member lacks the filters. This may take a while.
    pub(crate) fn copy(&self) -> Option<Copied> {
        let (now, store) = (self.host.uptime(), self.store.lock());
        let mut copy = store.sharing.backlog.is_none().then(|| Copied {
            end: store.sharing.end,
            ..Copied::default()
        })?;
        let Some(chain) = store.get(SHARED) else {
            return Some(copy);
        };
        let mut filters: Vec<_> = chain.filters.iter().collect();
        filters.sort_unstable_by_key(|(_, filter)| std::cmp::Reverse(filter.next));
        let (mut older, mut bytes, mut first) =
            (chain.stored.iter().rev().peekable(), 0, LogIndex::MAX);
        for (id, filter) in filters {
            while let Some(stored) = older.next_if(|stored| stored.position >= filter.next) {
                bytes += stored.bytes;
            }
            bytes += filter.kind.bytes();
            if bytes > COPY_BYTES_MAX {
                break;
            }
            first = filter.next;
            copy.tokens.push(filter.owner.token.clone());
            copy.filters.push(CopiedFilter {
                id: id.clone(),
                kind: (&*filter.kind).into(),
                group: filter.owner.group.place(),
                next: filter.next,
                polls: filter.polls,
                lowest_delivered: filter.delivered.lowest(),
                idle: now.saturating_sub(filter.used),
            });
        }
        let events: Vec<_> = chain
            .since(first)
            .map(|stored| (stored.position, stored.bytes, stored.event.clone()))
            .collect();
        // The applier needs the lock.
        drop(store);
        copy.events = events
            .iter()
            .map(|(position, bytes, event)| (*position, *bytes, event.into()))
            .collect();
        Some(copy)
    }

    /// Returns whether this member has the filters.
    pub(crate) fn is_copied(&self) -> bool {
        self.store.lock().sharing.backlog.is_none()
    }

    /// Returns whether this member has contact with a majority. Its first pulses may come after its first requests.
    pub(super) async fn finds_contact(&self, peers: &Peers) -> bool {
        for _ in 0..PAUSES_MAX / 2 {
            if peers.has_contact() || peers.isolation().is_some() {
                break;
            }
            self.host.sleep(PAUSE).await;
        }
        peers.has_contact()
    }

    /// Waits until [`Self::fetch_copy`] has succeeded.
    pub(crate) async fn until_copied(&self, peers: &Peers) -> Result<(), RpcError> {
        for _ in 0..PAUSES_MAX {
            if self.is_copied() {
                return Ok(());
            }
            self.host.sleep(PAUSE).await;
        }
        let reason = peers.isolation().map(|isolation| isolation.reason);
        Err(RpcError::limit_exceeded(reason.unwrap_or_else(|| {
            "this node has not got the cluster's filters yet; try again".to_owned()
        })))
    }

    /// Asks the other members for a copy, once. If none of them has the filters, there are only
    /// those in `memory`.
    pub(crate) async fn fetch_copy(&self, peers: &Peers, memory: Option<&ClientMemory>) {
        let mut has_none = peers.has_contact();
        let mut responses = ask_all::<Option<Copied>>(peers, &Message::CopyFilters, COPY_LIMIT);
        while let Some((_, response)) = responses.next().await {
            match response {
                Some(Some(copy)) => {
                    has_none = false;
                    if self.install(Some(copy), peers, memory).is_some() {
                        return;
                    }
                }
                Some(None) => {}
                None => has_none = false,
            }
        }
        if has_none {
            self.install(None, peers, memory);
        }
    }

    /// Takes a copy, or begins without one. Fails if this member has not kept all entries that follow the copy.
    fn install(
        &self,
        copy: Option<Copied>,
        peers: &Peers,
        memory: Option<&ClientMemory>,
    ) -> Option<()> {
        let events = copy.iter().flat_map(|copy| &copy.events);
        let events =
            events.map(|(position, bytes, event)| Some((*position, event.decode()?, *bytes)));
        let events: Vec<_> = events.collect::<Option<_>>()?;
        let (now, mut store) = (self.host.uptime(), self.store.lock());
        let backlog = store.sharing.backlog.as_ref()?;
        let first = backlog.entries.front().map_or_else(
            || backlog.first.max(peers.applied() + 1),
            |(index, ..)| *index,
        );
        let copy = copy.unwrap_or_else(|| Copied::remembered(memory, first));
        let backlog = store.sharing.backlog.take_if(|_| copy.end >= first)?;
        store.sharing.end = copy.end;
        let mut tokens = copy.tokens.into_iter();
        for copied in copy.filters {
            let owner = super::Owner::received(copied.group, tokens.next().flatten());
            if let Ok(filter) = self.admit(Arc::new(copied.kind.into()), owner) {
                let filter = Filter {
                    next: copied.next,
                    polls: copied.polls,
                    delivered: Arc::new(Delivered::new(copied.lowest_delivered)),
                    used: now.saturating_sub(copied.idle),
                    ..filter
                };
                store.change(SHARED, |chain| chain.insert(copied.id, filter));
            }
        }
        for (position, event, bytes) in events {
            store.keep(SHARED, position, event, bytes);
        }
        for (index, events, notice) in backlog.entries {
            self.apply(&mut store, index, &events, notice.as_deref());
        }
        Some(())
    }
}
