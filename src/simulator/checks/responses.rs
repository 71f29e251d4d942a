//! Checks all clients' responses against the applied entries, at the end of a run.
//!
//! - *Exactly once*: an acknowledged write is in the log once, with the outcome that its response reported. A rejected
//!   write is not in the log.
//! - *Timely response*: once a node has applied a write, its client gets no error about a missing leader.
//! - *Linearizable*: an operation that begins after a response comes later in the log ([`check_order`]). A second check
//!   uses only the responses, for each key ([`super::linearizable`]).

use super::{
    history::{Record, Reply, Request},
    invariants::AppliedLog,
    linearizable::{self, Event},
};
use crate::world::node::operation_of;
use praline_chain::command::Outcome;
use praline_types::LogIndex;
use std::{collections::BTreeMap, time::Duration};

/// The log indexes and outcomes of each client operation, by its number.
type Outcomes = BTreeMap<u64, Vec<(LogIndex, Outcome)>>;

fn outcomes(log: &AppliedLog) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for (index, entry) in log.by_index.iter().filter(|(_, entry)| !entry.skipped) {
        for (request, outcome) in &entry.finished {
            let effects = outcomes.entry(operation_of(*request)).or_default();
            effects.push((*index, outcome.clone()));
        }
    }
    outcomes
}

/// Returns the first violated property. `in_time` enables the check for timely responses.
pub(crate) fn check(log: &AppliedLog, records: &[Record], in_time: bool) -> Option<String> {
    let outcomes = outcomes(log);
    let numbered = || (1_u64..).zip(records);
    for (number, record) in numbered() {
        let effects = outcomes.get(&number).map_or_default(Vec::as_slice);
        let problem = check_once(record, effects)
            .or_else(|| check_in_time(log, record, effects).filter(|_| in_time));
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

/// Checks that a write took effect as often as its response says.
fn check_once(record: &Record, effects: &[(LogIndex, Outcome)]) -> Option<String> {
    if effects.len() > 1 {
        return Some(format!(
            "the write took effect {} times: {effects:?}",
            effects.len()
        ));
    }
    let (_, reply) = record.reply.as_ref()?;
    match (reply, effects.first()) {
        (Reply::Done(_), None) => {
            Some("the write was acknowledged and is not in the log".to_owned())
        }
        (Reply::Done(outcome), Some((index, real))) if outcome != real => Some(format!(
            "the response was {outcome:?}, but the outcome at {index} was {real:?}"
        )),
        (Reply::Refused(reason), Some((index, _))) => Some(format!(
            "the write was refused ({reason}) and took effect at {index}"
        )),
        (Reply::Unavailable { may_happen: false }, Some((index, _))) => Some(format!(
            "the response excluded that the write happens, and it took effect at {index}"
        )),
        _ => None,
    }
}

/// Checks that no response was an error about a missing leader after the node had applied the write.
fn check_in_time(
    log: &AppliedLog,
    record: &Record,
    effects: &[(LogIndex, Outcome)],
) -> Option<String> {
    let Some((replied_at, Reply::Unavailable { .. })) = &record.reply else {
        return None;
    };
    let (index, _) = effects.first()?;
    let applied_at = log.applied_at(record.node, *index, record.from)?;
    (applied_at < *replied_at).then(|| {
        format!(
            "the response at {replied_at:?} was that there is no leader, but the node had applied the write, at \
             {index}, at {applied_at:?}"
        )
    })
}

/// Checks that each operation comes later in the log than all those that completed before it began.
fn check_order(log: &AppliedLog, records: &[Record], outcomes: &Outcomes) -> Option<String> {
    struct Completed {
        number: u64,
        from: Duration,
        to: Duration,
        index: LogIndex,
        writes: bool,
    }
    let mut completed = Vec::new();
    for (number, record) in (1_u64..).zip(records) {
        let Some((to, reply)) = &record.reply else {
            continue;
        };
        let (index, writes) = match reply {
            Reply::Done(_) => (
                outcomes.get(&number).and_then(|effects| effects.first())?.0,
                true,
            ),
            Reply::Read { position, .. } => match log.index_of.get(position) {
                Some(index) => (*index, false),
                // The read saw the genesis chain, before the first entry.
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
        completed.push(Completed {
            number,
            from: record.from,
            to: *to,
            index,
            writes,
        });
    }
    let mut by_end: Vec<&Completed> = completed.iter().collect();
    by_end.sort_by_key(|operation| operation.to);
    let mut by_begin: Vec<&Completed> = completed.iter().collect();
    by_begin.sort_by_key(|operation| operation.from);
    let mut ended = by_end.into_iter().peekable();
    let mut newest: Option<&Completed> = None;
    for operation in by_begin {
        while let Some(before) = ended.next_if(|before| before.to < operation.from) {
            if newest.is_none_or(|newest| newest.index < before.index) {
                newest = Some(before);
            }
        }
        if let Some(newest) = newest
            && (newest.index > operation.index
                || (operation.writes && newest.index == operation.index))
        {
            return Some(format!(
                "operation {} began after operation {} completed, but has index {} in the log, and the other one {}",
                operation.number, newest.number, operation.index, newest.index
            ));
        }
    }
    None
}

/// Converts an operation on a key to an event of that key's register.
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
