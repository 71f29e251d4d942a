//! Asks the other members for a pulse, four times a second. So a node knows whether it is cut off ([`heard`]), and whether
//! its clock is right ([`clocks`]). Neither decides what is committed or read.

pub(crate) mod clocks;
mod heard;

use crate::{
    environment::{Environment, MemoryUse},
    members::Members,
    message::{self, Request, Response},
};
use clocks::{Clock, Clocks, Corrected};
use futures::{FutureExt as _, StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use heard::{Cut, Heard, SILENCE_MS};
use parking_lot::Mutex;
use praline_consensus::Membership;
use praline_types::{MemberId, majority};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Weak},
    time::Duration,
};

pub(crate) use heard::Pulse;

const PERIOD_MS: u64 = 250;
/// The period during the first second, while there is no contact yet.
const FIRST_PERIOD_MS: u64 = 25;
const REQUEST_LIMIT: Duration = Duration::from_secs(1);
/// Why a node cannot serve the chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Isolation {
    /// The message for clients and operators.
    pub reason: String,
    /// Whether the others may be working. Otherwise too many of them are known to be stopped.
    pub is_partition: bool,
}

/// A member's contact with the others.
#[derive(Debug)]
pub(crate) struct Contact {
    /// Its environment has the machine's own clock.
    members: Members,
    clocks: Arc<Clocks>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    heard: Heard,
    /// The monotonic time up to which `heard` has counted.
    counted_ms: u64,
    membership: Membership,
    /// Whether it has had contact since its start. Until then requests wait, as a cluster is starting.
    has_begun: bool,
    isolation: Option<Isolation>,
    /// The members that are connected, and have left their last request without a response.
    mute: BTreeSet<MemberId>,
    wrong_clocks: BTreeSet<MemberId>,
    short_of_memory: BTreeMap<MemberId, MemoryUse>,
}

impl State {
    /// Counts the time since the last call. A process that was suspended has had no chance to hear anything.
    fn advance(&mut self, now_ms: u64) {
        let passed_ms = now_ms.saturating_sub(std::mem::replace(&mut self.counted_ms, now_ms));
        self.heard.now_ms += passed_ms.min(PERIOD_MS * 3 / 2);
    }
}

/// A member, the monotonic time at which it was asked, and its response.
type Asked = (MemberId, u64, Option<Pulse>);

impl Contact {
    /// Starts to ask. Also returns the environment with the cluster's time.
    pub(crate) fn start(members: Members) -> (Arc<Self>, Arc<dyn Environment>) {
        let (machine, clocks) = (Arc::clone(&members.environment), Arc::<Clocks>::default());
        let state = State {
            counted_ms: machine.monotonic_ms(),
            membership: members.membership(),
            ..State::default()
        };
        let contact = Arc::new(Self {
            members,
            clocks: Arc::clone(&clocks),
            state: Mutex::new(state),
        });
        machine.spawn(Box::pin(run(Arc::downgrade(&contact)).map(drop)));
        (contact, Arc::new(Corrected { machine, clocks }))
    }

    /// Returns this member's pulse.
    pub(crate) fn pulse(&self) -> Pulse {
        let (log, machine) = (&self.members.log, &self.members.environment);
        let (leader, mut state) = (log.view().leader, self.state.lock());
        state.advance(machine.monotonic_ms());
        let State {
            heard, membership, ..
        } = &*state;
        let served = |leader| {
            Some((
                leader,
                heard.now_ms - heard.served_at(log.id(), leader, &membership.voters)?,
            ))
        };
        Pulse {
            now_ms: machine.now_ms(),
            served: leader.and_then(served),
            memory: None,
        }
    }

    /// Describes a running member that is short of memory.
    pub(crate) fn memory_shortage(&self) -> Option<String> {
        let full = self.state.lock().short_of_memory.clone();
        let (id, memory) = full.into_iter().find(|(id, _)| self.hears(*id))?;
        Some(format!(
            "{} is short of memory: {memory}",
            self.members.name(id)
        ))
    }

    /// Returns why this node is cut off, if it has lost a contact that it had.
    pub(crate) fn isolation(&self) -> Option<Isolation> {
        let state = self.state.lock();
        state.isolation.clone().filter(|_| state.has_begun)
    }

    /// Returns whether the leader that this node remembers says nothing about the present.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.state.lock().isolation.is_some()
    }

    pub(crate) fn has_begun(&self) -> bool {
        self.state.lock().has_begun
    }

    /// Returns whether a member responds.
    pub(crate) fn hears(&self, member: MemberId) -> bool {
        self.members.log.reachable(member) && !self.state.lock().mute.contains(&member)
    }

    /// Returns by how much each known clock is ahead of the cluster's time, milliseconds.
    pub(crate) fn clock_offsets(&self) -> BTreeMap<MemberId, i64> {
        self.clocks
            .offsets(self.members.log.id(), &*self.members.environment)
    }

    /// Names the clocks that are wrong.
    pub(crate) fn clock_warnings(&self) -> BTreeMap<MemberId, String> {
        let (offsets, state) = (self.clock_offsets().into_iter(), self.state.lock());
        offsets
            .filter_map(|(id, offset_ms)| {
                Some((id, clocks::warning(&state.membership.name(id), offset_ms)?))
            })
            .collect()
    }

    /// Asks the voters at once, unless a majority of their clocks is known. A new leader does this before its first block.
    pub(crate) async fn compare_clocks(&self) {
        let (own, voters) = (self.members.log.id(), self.members.membership().voters);
        let is_compared = || {
            let offsets = self.clock_offsets();
            let known = voters.iter().filter(|id| offsets.contains_key(id));
            known.count() >= majority(voters.len())
        };
        if is_compared() {
            return;
        }
        let others = voters.iter().filter(|id| **id != own);
        let mut asked: FuturesUnordered<_> =
            others.map(|id| self.ask(*id, REQUEST_LIMIT)).collect();
        while !is_compared()
            && let Some(response) = asked.next().await
        {
            self.record(response);
        }
    }

    /// Returns whether a member answers a new request within `limit`.
    pub(crate) async fn answers(&self, member: MemberId, limit: Duration) -> bool {
        let (_, _, response) = self.ask(member, limit).await;
        response.is_some()
    }

    /// Asks for a member's pulse, which follows the response to this request.
    fn ask(&self, member: MemberId, limit: Duration) -> BoxFuture<'static, Asked> {
        let request = message::encode(&Request::Applied {
            index: 0,
            limit_ms: 0,
        });
        let asked_ms = self.members.environment.monotonic_ms();
        let response = self
            .members
            .log
            .call(member, request.unwrap_or_default(), limit);
        response
            .map(move |response| {
                (
                    member,
                    asked_ms,
                    response.ok().and_then(|bytes| read_pulse(&bytes)),
                )
            })
            .boxed()
    }

    fn record(&self, (member, asked_ms, response): Asked) {
        let Some(pulse) = response else {
            if self.members.log.reachable(member) {
                self.state.lock().mute.insert(member);
            }
            return;
        };
        let (now_ms, mut state) = (self.members.environment.monotonic_ms(), self.state.lock());
        state.advance(now_ms);
        state.heard.record(member, pulse);
        state.mute.remove(&member);
        match pulse.memory.filter(MemoryUse::is_full) {
            Some(memory) => state.short_of_memory.insert(member, memory),
            None => state.short_of_memory.remove(&member),
        };
        // After a longer time, this process may have been suspended.
        if now_ms - asked_ms <= SILENCE_MS {
            let base_ms = clocks::base(pulse.now_ms, asked_ms.midpoint(now_ms));
            let votes = state.membership.voters.contains(&member);
            self.clocks.set(member, Clock { base_ms, votes });
        }
        // A contact that is back need not wait for the next period.
        if state.isolation.is_some() || !state.has_begun {
            drop(state);
            self.judge();
        }
    }

    /// Decides whether this node is cut off, and logs the clocks that have gone wrong.
    fn judge(&self) {
        let log = &self.members.log;
        let (leader, wrong_clocks) = (log.view().leader, self.clock_warnings());
        let mut state = self.state.lock();
        state.advance(self.members.environment.monotonic_ms());
        let State {
            heard, membership, ..
        } = &*state;
        let cut = heard.cut(log.id(), leader, &membership.voters);
        let has_contact = cut.is_none() && !membership.voters.is_empty();
        let isolation = cut
            .filter(|_| heard.now_ms >= SILENCE_MS)
            .map(|cut| self.describe(cut, membership));
        state.isolation = isolation;
        state.has_begun |= has_contact;
        for (_, warning) in wrong_clocks
            .iter()
            .filter(|(id, _)| !state.wrong_clocks.contains(id))
        {
            tracing::warn!("{warning}");
        }
        state.wrong_clocks = wrong_clocks.into_keys().collect();
    }

    fn describe(&self, cut: Cut, membership: &Membership) -> Isolation {
        let silent = match cut {
            Cut::Majority(silent) => silent,
            Cut::Leader(leader) => {
                let name = membership.name(leader);
                let reason = format!(
                    "this node is cut off from {name}, which leads the others; try another node"
                );
                return Isolation {
                    reason,
                    is_partition: true,
                };
            }
        };
        let (stopped, away): (Vec<_>, Vec<_>) = silent
            .iter()
            .partition(|id| self.members.log.is_stopped(**id));
        let voters = membership.voters.len();
        let is_partition = voters - stopped.len() >= majority(voters);
        let list = |what: &str, ids: Vec<&MemberId>| {
            (!ids.is_empty()).then(|| format!("{what}: {}", membership.names(ids).join(", ")))
        };
        let lists = [
            list("stopped", stopped),
            list("cut off, or their machines are down", away),
        ];
        let lists = lists.into_iter().flatten().collect::<Vec<_>>().join("; ");
        let remedy = if is_partition {
            "try another node"
        } else {
            "start them"
        };
        let reason =
            format!("this node has no contact with a majority of the members ({lists}); {remedy}");
        Isolation {
            reason,
            is_partition,
        }
    }
}

/// Asks until the member ends. The reference is weak, because a killed member must release its files.
async fn run(weak: Weak<Contact>) -> Option<()> {
    let mut asked = FuturesUnordered::new();
    let mut awaited = BTreeSet::new();
    loop {
        let contact = weak.upgrade()?;
        let (log, machine) = (&contact.members.log, &contact.members.environment);
        let membership = contact.members.membership();
        contact
            .clocks
            .retain(|id| membership.members.contains_key(id));
        let others: Vec<_> = membership
            .members
            .keys()
            .copied()
            .filter(|id| *id != log.id())
            .collect();
        contact.state.lock().membership = membership;
        for member in others {
            if !log.reachable(member) {
                contact.state.lock().mute.remove(&member);
            } else if awaited.insert(member) {
                asked.push(contact.ask(member, REQUEST_LIMIT));
            }
        }
        contact.judge();
        let is_starting = !contact.has_begun() && !contact.is_cut_off();
        let period_ms = if is_starting {
            FIRST_PERIOD_MS
        } else {
            PERIOD_MS
        };
        let mut timer = machine.sleep(Duration::from_millis(period_ms)).fuse();
        drop(contact);
        loop {
            futures::select_biased! {
                response = asked.select_next_some() => {
                    awaited.remove(&response.0);
                    weak.upgrade()?.record(response);
                }
                () = timer => break,
            }
        }
    }
}

/// Reads the response to a heartbeat.
fn read_pulse(bytes: &[u8]) -> Option<Pulse> {
    let ((_, pulse), memory) =
        message::decode_with::<(Response, Option<Pulse>), Option<MemoryUse>>(bytes).ok()?;
    let largest = message::decode_with::<(Response, Option<Pulse>, Option<MemoryUse>), _>(bytes)
        .ok()
        .and_then(|(_, largest)| largest);
    let memory = memory.map(|memory| MemoryUse { largest, ..memory });
    pulse.map(|pulse| Pulse { memory, ..pulse })
}
