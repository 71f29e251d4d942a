//! Exchanges the ledgers with the other members: regularly, before a report, and at the end.

use super::{
    Meter,
    ledger::{Extract, Ledger, Tally},
};
use futures::future::join_all;
use parking_lot::Mutex;
use praline_replica::api::Backend;
use praline_solidity::{Coverage, GasUsage};
use serde::{Deserialize, Serialize};
use std::{sync::Weak, time::Duration};

/// The interval of exchanges, and so the time of which a killed member's counts are lost.
const INTERVAL: Duration = Duration::from_millis(200);
/// The time limits of a regular exchange, and of one for a report.
const REGULAR_LIMIT: Duration = Duration::from_secs(1);
const REPORT_LIMIT: Duration = Duration::from_secs(10);

/// The occasion of an exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Occasion {
    Regular,
    /// Each member first measures all that it has executed.
    Report,
    /// A report of a member that stops, and so leaves its counts with the others.
    End,
}

/// A request or a response. It has an extract for each thing that its sender measures.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Message {
    occasion: Occasion,
    coverage: Option<Extract<Coverage>>,
    gas: Option<Extract<GasUsage>>,
}

/// The state of another member in an exchange.
#[derive(Clone, Copy, Debug)]
pub(super) enum Peer {
    Silent,
    Measures { coverage: bool, gas: bool },
}

fn exchanged<T: Tally>(
    ledger: Option<&Mutex<Ledger<T>>>,
    other: Option<Extract<T>>,
) -> Option<Extract<T>> {
    let mut ledger = ledger?.lock();
    Some(match other {
        Some(other) => ledger.exchange(other),
        None => ledger.extract(|_, _| false),
    })
}

impl Meter {
    /// Takes over what is new in a message, and returns what its sender lacks.
    fn receive(&self, message: Message) -> Message {
        Message {
            occasion: message.occasion,
            coverage: exchanged(self.coverage.as_ref(), message.coverage),
            gas: exchanged(self.gas.as_ref(), message.gas),
        }
    }

    /// Returns the response to another member; an empty one if the request is not readable.
    pub(super) async fn response_to(&self, request: &str) -> String {
        let Ok(request) = serde_json::from_str::<Message>(request) else {
            return String::new();
        };
        if request.occasion != Occasion::Regular {
            self.catch_up().await;
        }
        serde_json::to_string(&self.receive(request)).unwrap_or_default()
    }

    /// Asks all other members for their news, and returns the name and the state of each.
    pub(super) async fn exchange(
        &self,
        main: &dyn Backend,
        occasion: Occasion,
    ) -> Vec<(String, Peer)> {
        let status = main.status();
        if status.members.len() < 2 {
            return Vec::new();
        }
        let is_sent = |_, _| occasion == Occasion::End;
        let request = Message {
            occasion,
            coverage: (self.coverage.as_ref()).map(|ledger| ledger.lock().extract(is_sent)),
            gas: (self.gas.as_ref()).map(|ledger| ledger.lock().extract(is_sent)),
        };
        let request = &serde_json::to_string(&request).unwrap_or_default();
        let limit = match occasion {
            Occasion::Report => REPORT_LIMIT,
            Occasion::Regular | Occasion::End => REGULAR_LIMIT,
        };
        let others = status.members.into_iter();
        let others = others.filter(|other| other.id != status.node);
        let asked = others.map(|other| async move {
            let peer = match main.ask_observer(other.id, request.clone(), limit).await {
                Some(response) => self.peer_of(&response),
                None => Peer::Silent,
            };
            (other.member.name, peer)
        });
        join_all(asked).await
    }

    fn peer_of(&self, response: &str) -> Peer {
        let (mut coverage, mut gas) = (false, false);
        if let Ok(message) = serde_json::from_str::<Message>(response) {
            (coverage, gas) = (message.coverage.is_some(), message.gas.is_some());
            self.receive(message);
        }
        Peer::Measures { coverage, gas }
    }
}

/// Exchanges at intervals, until the server stops.
pub(super) async fn exchange_regularly(meter: Weak<Meter>) -> Option<()> {
    loop {
        let pause = meter.upgrade()?.host.sleep(INTERVAL);
        pause.await;
        let meter = meter.upgrade()?;
        let main = meter.contracts.main()?;
        meter.exchange(&*main, Occasion::Regular).await;
    }
}
