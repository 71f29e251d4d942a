//! Executes a client's operation at a node.

use super::writes::{key_name, value_of, write};
use crate::{
    checks::{
        history::{History, Reply, Request},
        invariants::Invariants,
    },
    plan::Operation,
    world::{
        executor::{self, Timer},
        forked_network,
        node::Process,
    },
};
use futures::future::{Either, select};
use praline_chain::{
    Rejection,
    command::{Command, Outcome},
};
use praline_replica::api::{Backend as _, WriteError};
use praline_types::RequestId;
use std::{pin::pin, time::Duration};

/// Starts an operation at a node and returns its number. The response is recorded in the history, unless the node stops
/// first or the client disconnects after `hang_up_after`. With `late_copy_after`, a write has a
/// key, and arrives a second time.
pub(crate) fn send(
    process: &Process,
    (history, invariants): (&History, &Invariants),
    operation: Operation,
    hang_up_after: Option<Duration>,
    late_copy_after: Option<Duration>,
) -> u64 {
    let number = history.begin(process.owner.node, |number| match operation {
        Operation::Push(key) => Request::Push {
            key,
            value: value_of(number),
        },
        Operation::Get(key) => Request::Get { key },
        _ => Request::Write,
    });
    let (process, history, invariants) = (process.clone(), history.clone(), invariants.clone());
    executor::spawn_for(process.owner, number, async move {
        let response = pin!(execute(
            &process,
            &invariants,
            operation,
            number,
            late_copy_after
        ));
        let reply = match hang_up_after {
            None => response.await,
            Some(hang_up_after) => match select(response, Timer::after(hang_up_after)).await {
                Either::Left((reply, _)) => reply,
                Either::Right(_) => return,
            },
        };
        history.end(number, reply);
    });
    number
}

async fn execute(
    process: &Process,
    invariants: &Invariants,
    operation: Operation,
    number: u64,
    late_copy_after: Option<Duration>,
) -> Reply {
    match operation {
        Operation::Fork => return forked_network::fork(&process.replica).await,
        Operation::ReadNetwork(value) => {
            return forked_network::read(&process.replica, process.owner.node, invariants, value)
                .await;
        }
        _ => {}
    }
    let Some(write) = write(process, operation, number) else {
        return read(process, operation).await;
    };
    let command = super::habits::with_rule(&process.replica.local(), write, number);
    let written = match late_copy_after {
        Some(delay) => write_with_late_copy(process, command, number, delay).await,
        None => process.replica.submit(command, None).await,
    };
    match written {
        Ok(outcome) => Reply::Done(outcome),
        Err(WriteError::Rejected(rejection)) => {
            if matches!(rejection, Rejection::MissingFacts(_)) {
                let problem = format!("operation {number} has not got its facts: {rejection}");
                invariants.violated(problem);
            }
            Reply::Refused(rejection.to_string())
        }
        Err(WriteError::Unavailable(unavailable)) => Reply::Unavailable {
            may_happen: unavailable.may_happen,
        },
    }
}

/// Writes under a key. After a success, the node gets the same write again, as it would from a
/// proxy's connection whose link was cut.
async fn write_with_late_copy(
    process: &Process,
    command: Command,
    number: u64,
    delay: Duration,
) -> Result<Outcome, WriteError> {
    // The checks find an operation by the first half of its ids.
    let key = RequestId((u128::from(number) << 64).to_be_bytes());
    let outcome = process.replica.submit(command.clone(), Some(key)).await?;

    let replica = process.replica.clone();
    executor::spawn(async move {
        Timer::after(delay).await;
        drop(replica.submit(command, Some(key)).await);
    });
    Ok(outcome)
}

async fn read(process: &Process, operation: Operation) -> Reply {
    let Ok(chain) = process.replica.read().await else {
        return Reply::ReadFailed;
    };
    let value = match operation {
        Operation::Get(key) => chain
            .kv_entry(&key_name(key))
            .map(|entry| entry.value.clone()),
        _ => None,
    };
    Reply::Read {
        position: chain.position(),
        value,
    }
}
