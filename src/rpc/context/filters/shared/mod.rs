//! Gives all members the filters of a replicated chain.
//!
//! The creation of a filter, its removal, and each poll that finds something is a [`Notice`] in the log. So all members apply
//! them in one order among the chain's events, and keep the same filters in memory. A poll that finds nothing only tells the
//! others, within a second. A member that starts, or gets a snapshot, takes a [`copy`] from another one.
//!
//! *Invariants.* Of two polls that saw the same changes, only the one that is first in the log delivers them. Members may
//! differ in how many events without a match a filter has passed, which no client can see.

mod copy;
pub(crate) mod wire;

use super::{
    Changes, FilterKind, Filters, not_found,
    rooms::Owner,
    store::{Event, Filter, MAIN, SHARED, Store},
};
use crate::{
    context::{
        call::{Call, RpcResult},
        delivered::Delivered,
        host::random,
        peers::{self, Message, QUICK, ask_all},
    },
    protocol::{block_size::SHORT_BYTES, error::RpcError, format::Json, limits::Group},
};
use alloy::primitives::{B256, Bytes};
use copy::Backlog;
use futures::StreamExt as _;
use praline_chain::command::Extension;
use praline_replica::{
    api::{Backend, ChainEvent, WriteError},
    peers::Peers,
};
use praline_types::LogIndex;
use serde::{Deserialize, Serialize};
use std::{
    collections::{HashMap, HashSet},
    mem,
    sync::Arc,
    time::Duration,
};

/// The longest time after which the other members learn of a poll that found nothing.
const REPORT_PERIOD_MAX: Duration = Duration::from_secs(1);

/// A change of the filters. Its encoding is that of log entries, so variants and fields keep their order.
#[derive(Debug, Serialize, Deserialize)]
enum Notice {
    Create {
        id: String,
        kind: wire::Kind,
        group: Group,
        #[serde(deserialize_with = "peers::if_sent")]
        token: Option<String>,
    },
    /// Delivers the changes before `until`, unless the filter has had another poll since this `turn`.
    Deliver {
        id: String,
        turn: u64,
        until: LogIndex,
        lowest_delivered: u64,
        key: Option<B256>,
        ticket: u64,
    },
    Remove(String),
}

/// The polls of a filter that have found something.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Polls {
    /// Their number.
    turn: u64,
    /// The key of the last one, and the position behind its events. They stay, in case a proxy repeats that poll.
    repeatable: Option<(B256, LogIndex)>,
}

/// A filter that was polled in vain up to a position.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Polled {
    id: String,
    turn: u64,
    until: LogIndex,
}

/// What a member knows of the filters.
#[derive(Debug)]
pub(super) struct Sharing {
    /// The index of the next entry.
    end: LogIndex,
    /// The entries that wait for a copy, if this member lacks the filters.
    backlog: Option<Backlog>,
    /// Whether each running poll of this member has delivered its changes; `None` before its notice.
    tickets: HashMap<u64, Option<bool>>,
    /// The filters that were used here since the last report.
    polled: HashSet<String>,
}

impl Default for Sharing {
    fn default() -> Self {
        Self {
            end: 0,
            backlog: Some(Backlog::default()),
            tickets: HashMap::new(),
            polled: HashSet::new(),
        }
    }
}

impl Filter {
    /// Returns the position of the first event for a poll with this key.
    fn first_for(&self, key: Option<B256>) -> LogIndex {
        let other = self.polls.repeatable.filter(|(last, _)| Some(*last) != key);
        other.map_or(self.next, |(_, until)| until)
    }

    /// Moves past events that do not match, unless a poll has delivered changes since.
    fn pass(&mut self, turn: u64, until: LogIndex) {
        if self.polls.turn == turn && until >= self.first_for(None) {
            (self.next, self.polls.repeatable) = (until, None);
        }
    }
}

/// What a poll has seen.
struct Seen {
    kind: Arc<FilterKind>,
    events: Vec<Event>,
    bytes: usize,
    turn: u64,
    until: LogIndex,
    delivered: Delivered,
}

/// Ends the wait for a poll's notice on drop.
struct Ticket<'a>(&'a Filters, u64);

impl Drop for Ticket<'_> {
    fn drop(&mut self) {
        self.0.store.lock().sharing.tickets.remove(&self.1);
    }
}

impl Filters {
    /// Applies an entry of the log.
    pub(crate) fn applied(&self, index: LogIndex, events: &[ChainEvent], notice: Option<&[u8]>) {
        let mut store = self.store.lock();
        match &mut store.sharing.backlog {
            Some(backlog) => backlog.push(index, events, notice),
            None => self.apply(&mut store, index, events, notice),
        }
    }

    fn apply(
        &self,
        store: &mut Store,
        index: LogIndex,
        events: &[ChainEvent],
        notice: Option<&[u8]>,
    ) {
        // A copy may be ahead of this member.
        if index < store.sharing.end {
            return;
        }
        store.sharing.end = index + 1;
        for event in events {
            store.push_at(SHARED, index, event);
        }
        match notice.and_then(|notice| postcard::from_bytes(notice).ok()) {
            Some(Notice::Create {
                id,
                kind,
                group,
                token,
            }) => {
                if let Ok(filter) = self.admit(Arc::new(kind.into()), Owner::received(group, token))
                {
                    store.change(SHARED, |chain| {
                        chain.insert(
                            id,
                            Filter {
                                next: index + 1,
                                ..filter
                            },
                        );
                    });
                }
            }
            Some(Notice::Deliver {
                id,
                turn,
                until,
                lowest_delivered,
                key,
                ticket,
            }) => {
                let deliver = |filter: &mut Filter| {
                    let is_first = filter.polls.turn == turn;
                    if is_first {
                        filter.next = if key.is_some() {
                            filter.first_for(key)
                        } else {
                            until
                        };
                        filter.polls = Polls {
                            turn: turn + 1,
                            repeatable: key.map(|key| (key, until)),
                        };
                        filter.delivered = Arc::new(Delivered::new(lowest_delivered));
                        filter.used = self.host.uptime();
                    }
                    is_first
                };
                let is_first = store.change(SHARED, |chain| chain.update(&id, deliver));
                store
                    .sharing
                    .tickets
                    .entry(ticket)
                    .and_modify(|outcome| *outcome = is_first);
            }
            Some(Notice::Remove(id)) => drop(store.change(SHARED, |chain| chain.remove(&id))),
            None => {}
        }
    }

    /// Records a use of a filter, and returns its kind.
    pub(super) fn touch_shared(&self, id: &str) -> Option<Arc<FilterKind>> {
        let mut store = (self.chain == MAIN).then(|| self.store.lock())?;
        let kind = store.change(SHARED, |chain| chain.touch(id, self.host.uptime()))?;
        store.sharing.polled.insert(id.to_owned());
        Some(kind)
    }

    /// Returns a filter's unread events. A node that lags shows no block above `head`.
    fn see(&self, id: &str, key: Option<B256>, head: u64) -> Option<Seen> {
        let (kind, store) = (self.touch_shared(id)?, self.store.lock());
        let chain = store.get(SHARED)?;
        let filter = chain.filters.get(id)?;
        let unread = || chain.since(filter.first_for(key));
        let hidden = unread()
            .find(|stored| matches!(stored.event, Event::Block(number, ..) if number > head));
        let until = hidden.map_or(store.sharing.end, |stored| stored.position);
        let shown = || unread().take_while(|stored| stored.position < until);
        Some(Seen {
            kind,
            events: shown().map(|stored| stored.event.clone()).collect(),
            bytes: shown().map(|stored| stored.bytes).sum(),
            turn: filter.polls.turn,
            until,
            delivered: Delivered::new(filter.delivered.lowest()),
        })
    }

    /// Returns the time between two calls of [`Self::report`].
    pub(crate) fn report_period(&self) -> Duration {
        (self.idle / 4).clamp(REPORT_PERIOD_MAX / 10, REPORT_PERIOD_MAX)
    }

    /// Removes the expired filters, and tells the other members which ones were used here.
    pub(crate) fn report(&self, peers: &Peers) {
        let (now, has_contact) = (self.host.uptime(), peers.has_contact());
        let polled: Vec<Polled> = {
            let mut store = self.store.lock();
            let ids = mem::take(&mut store.sharing.polled);
            store.change(SHARED, |chain| {
                if !has_contact {
                    // Their clients may be polling at other members.
                    chain
                        .filters
                        .values_mut()
                        .for_each(|filter| filter.used = now);
                }
                chain.retain(|filter| {
                    now.saturating_sub(filter.used) < self.idle + self.report_period()
                });
                let polled = |id: String| {
                    let filter = chain.filters.get(&id)?;
                    // Only a later poll shows that the last one is not repeated.
                    let until = if filter.polls.repeatable.is_some() {
                        0
                    } else {
                        filter.next
                    };
                    Some(Polled {
                        turn: filter.polls.turn,
                        until,
                        id,
                    })
                };
                ids.into_iter().filter_map(polled).collect()
            })
        };
        if !polled.is_empty() {
            let (peers, message) = (peers.clone(), Message::Polled(polled));
            self.host.spawn(Box::pin(async move {
                ask_all::<bool>(&peers, &message, QUICK).count().await;
            }));
        }
    }

    /// Takes another member's report.
    pub(crate) fn note_polls(&self, polls: Vec<Polled>) {
        self.store.lock().change(SHARED, |chain| {
            for Polled { id, turn, until } in polls {
                chain.touch(&id, self.host.uptime());
                chain.update(&id, |filter| filter.pass(turn, until));
            }
        });
    }
}

async fn publish(main: &dyn Backend, notice: &Notice) -> Result<(), WriteError> {
    let notice: Bytes = peers::encode(notice);
    main.submit(Extension::Notice(notice).into(), None)
        .await
        .map(drop)
}

/// Creates a filter at all members, and returns its id; `None` if it must be a local one.
pub(crate) async fn create(
    call: &Call,
    peers: &Peers,
    kind: &FilterKind,
) -> Result<Option<String>, RpcError> {
    let (filters, owner) = (&call.filters, Owner::from(&call.caller));
    // With `reads = "local"`, a node serves filters without a majority.
    if !filters.finds_contact(peers).await {
        return Ok(None);
    }
    let admit = || {
        filters
            .admit(Arc::new(kind.clone()), owner.clone())
            .map(drop)
    };
    admit()?;
    filters.until_copied(peers).await?;
    let id = filters.new_id(&call.node.conventions)?;
    match publish(
        &*call.backend,
        &Notice::Create {
            id: id.clone(),
            kind: kind.into(),
            group: owner.group.place(),
            token: owner.token.clone(),
        },
    )
    .await
    {
        // The filter then stays with this member.
        Err(WriteError::Rejected(_)) => return Ok(None),
        published => published?,
    }
    if filters.touch_shared(&id).is_none() {
        // Another filter has taken the last place.
        admit()?;
    }
    Ok(Some(id))
}

/// Returns the changes since a filter's last poll at any member. `head` is the newest block that this node shows.
pub(crate) async fn changes(call: &Call, peers: &Peers, id: String, head: u64) -> RpcResult {
    let (filters, key) = (&call.filters, call.key.as_ref().map(|key| key.hash));
    let limits = (filters.max_changes, filters.max_bytes);
    loop {
        filters.until_copied(peers).await?;
        let Seen {
            kind,
            events,
            bytes,
            turn,
            until,
            delivered,
        } = filters.see(&id, key, head).ok_or_else(not_found)?;
        let is_long = matches!(*kind, FilterKind::Logs(_)) && bytes > SHORT_BYTES;
        let work = move || {
            Ok(Changes::of(&kind, &events, &delivered, limits)
                .map(|json| (json, delivered.lowest())))
        };
        let (changes, lowest_delivered): (Json, _) = match call.run_if(is_long, work).await? {
            Ok(found) => found,
            Err(error) => {
                publish(&*call.backend, &Notice::Remove(id)).await?;
                return Err(error);
            }
        };
        if changes.as_bytes() == b"[]" {
            filters.store.lock().change(SHARED, |chain| {
                chain.update(&id, |filter| filter.pass(turn, until))
            });
            return Ok(changes);
        }
        let ticket = u64::from_be_bytes(random(&*filters.host)?);
        filters.store.lock().sharing.tickets.insert(ticket, None);
        let _ticket = Ticket(filters, ticket);
        publish(
            &*call.backend,
            &Notice::Deliver {
                id: id.clone(),
                turn,
                until,
                lowest_delivered,
                key,
                ticket,
            },
        )
        .await?;
        let outcome = filters
            .store
            .lock()
            .sharing
            .tickets
            .get(&ticket)
            .copied()
            .flatten();
        match outcome {
            Some(true) => return Ok(changes),
            Some(false) => {}
            None => {
                // A snapshot has the notice, or the filter is gone. It must not go on with a gap.
                publish(&*call.backend, &Notice::Remove(id)).await?;
                return Err(not_found());
            }
        }
    }
}

/// Removes a filter at all members; returns whether it existed.
pub(crate) async fn remove(
    context: &crate::context::Context,
    peers: &Peers,
    id: String,
) -> Result<bool, RpcError> {
    context.filters.until_copied(peers).await?;
    let exists = context.filters.touch_shared(&id).is_some();
    if exists {
        publish(&*context.backend, &Notice::Remove(id)).await?;
    }
    Ok(exists)
}
