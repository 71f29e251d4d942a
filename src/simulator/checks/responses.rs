//! Checks all clients' answers against the applied entries, at the end of a run.
//!
//! - *Exactly once*: an acknowledged write is in the log once, with the outcome in its answer. A refused
//!   write is not in the log.
//! - *Answered in time*: a client whose node has applied the write gets no error about a missing leader.
//! - *Linearizable*: an operation that begins after an answer comes later in the log ([`check_order`]). A second check
//!   uses the clients' answers alone, for each key ([`super::linearizable`]).

use super::{
    history::{Record, Reply, Request},
    invariants::AppliedLog,
    linearizable::{self, Event},
};
use crate::world::node::operation_of;
use praline_chain::command::Outcome;
use praline_types::LogIndex;
use std::{collections::BTreeMap, time::Duration};

/// The positions of clients' operations in the log, by number, with their outcomes.
type Outcomes = BTreeMap<u64, Vec<(LogIndex, Outcome)>>;

fn outcomes(log: &AppliedLog) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for (index, entry) in log.by_index.iter().filter(|(_, entry)| !entry.skipped) {
        for (request, outcome) in &entry.finished {
            let places = outcomes.entry(operation_of(*request)).or_default();
            places.push((*index, outcome.clone()));
        }
    }
    outcomes
}

/// Returns the first violated property. `in_time` includes the time of answers.
pub(crate) fn check(log: &AppliedLog, records: &[Record], in_time: bool) -> Option<String> {
    let outcomes = outcomes(log);
    let numbered = || (1_u64..).zip(records);
    for (number, record) in numbered() {
        let places = outcomes.get(&number).map(Vec::as_slice).unwrap_or_default();
        let problem = check_once(record, places)
            .or_else(|| check_in_time(log, record, places).filter(|_| in_time));
        if let Some(problem) = problem {
            return Some(format!(
                "operation {number} ({:?}, node {}): {problem}",
                record.request, record.node
            ));
        }
    }
    if let Some(problem) = check_order(log, records, &outcomes) {
        return Some(problem);
    }
    let mut keys: BTreeMap<u64, Vec<Event>> = BTreeMap::new();
    for (number, record) in numbered() {
        if let Some((key, event)) = event(number, record) {
            keys.entry(key).or_default().push(event);
        }
    }
    for (key, events) in keys {
        if let Err(problem) = linearizable::check(&events) {
            return Some(format!("key {key} is not linearizable: {problem}"));
        }
    }
    None
}

/// Checks that a write took effect as often as its answer says.
fn check_once(record: &Record, places: &[(LogIndex, Outcome)]) -> Option<String> {
    if places.len() > 1 {
        return Some(format!(
            "the write took effect {} times: {places:?}",
            places.len()
        ));
    }
    let (_, reply) = record.reply.as_ref()?;
    match (reply, places.first()) {
        (Reply::Done(_), None) => {
            Some("the write was acknowledged and is not in the log".to_owned())
        }
        (Reply::Done(outcome), Some((index, real))) if outcome != real => Some(format!(
            "the answer was {outcome:?}, but the outcome at {index} was {real:?}"
        )),
        (Reply::Refused(reason), Some((index, _))) => Some(format!(
            "the write was refused ({reason}) and took effect at {index}"
        )),
        (Reply::Unavailable { may_happen: false }, Some((index, _))) => Some(format!(
            "the answer excluded that the write happens, and it took effect at {index}"
        )),
        _ => None,
    }
}

/// Checks that no answer was an error about a missing leader after the node had applied the write.
fn check_in_time(
    log: &AppliedLog,
    record: &Record,
    places: &[(LogIndex, Outcome)],
) -> Option<String> {
    let Some((replied_at, Reply::Unavailable { .. })) = &record.reply else {
        return None;
    };
    let (index, _) = places.first()?;
    let applied_at = log.applied_at(record.node, *index, record.from)?;
    (applied_at < *replied_at).then(|| {
        format!(
            "the answer at {replied_at:?} was that there is no leader, but the node had applied the write, at {index}, at \
             {applied_at:?}"
        )
    })
}

/// Checks that every operation comes after those in the log that were answered before it began.
fn check_order(log: &AppliedLog, records: &[Record], outcomes: &Outcomes) -> Option<String> {
    struct Placed {
        number: u64,
        from: Duration,
        to: Duration,
        index: LogIndex,
        writes: bool,
    }
    let mut placed = Vec::new();
    for (number, record) in (1_u64..).zip(records) {
        let Some((to, reply)) = &record.reply else {
            continue;
        };
        let (index, writes) = match reply {
            Reply::Done(_) => (outcomes.get(&number).and_then(|it| it.first())?.0, true),
            Reply::Read { position, .. } => match log.index_of.get(position) {
                Some(index) => (*index, false),
                // The chain before the first entry.
                None if log.by_index.values().all(|entry| {
                    entry.after != *position || entry.skipped || entry.payload.is_none()
                }) =>
                {
                    (0, false)
                }
                None => return Some(format!("operation {number} read a chain that no node had")),
            },
            _ => continue,
        };
        placed.push(Placed {
            number,
            from: record.from,
            to: *to,
            index,
            writes,
        });
    }
    let mut by_end: Vec<&Placed> = placed.iter().collect();
    by_end.sort_by_key(|one| one.to);
    let mut by_begin: Vec<&Placed> = placed.iter().collect();
    by_begin.sort_by_key(|one| one.from);
    let mut ended = by_end.into_iter().peekable();
    let mut newest: Option<&Placed> = None;
    for one in by_begin {
        while let Some(before) = ended.next_if(|before| before.to < one.from) {
            if newest.is_none_or(|newest| newest.index < before.index) {
                newest = Some(before);
            }
        }
        if let Some(newest) = newest
            && (newest.index > one.index || (one.writes && newest.index == one.index))
        {
            return Some(format!(
                "operation {} began after operation {} was answered, but has index {} in the log, and the other one {}",
                one.number, newest.number, one.index, newest.index
            ));
        }
    }
    None
}

/// Converts an operation on a key for the check of a register.
fn event(number: u64, record: &Record) -> Option<(u64, Event)> {
    let (key, write) = match &record.request {
        Request::Push { key, .. } => (*key, Some(number)),
        Request::Get { key } => (*key, None),
        Request::Write => return None,
    };
    let (to, read) = match (&record.reply, write) {
        // A failed read proves nothing.
        (
            None
            | Some((
                _,
                Reply::ReadFailed | Reply::Done(_) | Reply::Refused(_) | Reply::Unavailable { .. },
            )),
            None,
        ) => return None,
        (Some((_, Reply::Refused(_) | Reply::Unavailable { may_happen: false })), Some(_)) => {
            return None;
        }
        (Some((to, Reply::Done(_))), Some(_)) => (Some(*to), None),
        // The write may have taken effect at any time, or never.
        (_, Some(_)) => (None, None),
        (Some((to, Reply::Read { value, .. })), None) => {
            let value = value
                .as_ref()
                .and_then(|value| value.trim_matches('"').parse().ok());
            (Some(*to), value)
        }
    };
    let event = Event {
        from: record.from,
        to,
        write,
        read: read.unwrap_or_default(),
        number,
    };
    Some((key, event))
}
