//! Decides which fault applies to each request and socket, and records it in the journal. Time is passed in as
//! an argument, and nothing here waits.

use super::{
    Fault,
    dialect::ProviderError,
    dice::Dice,
    faults::Faults,
    journal::{Journal, Subject},
    rate::RateLimiter,
};
use crate::{
    context::access::Access,
    endpoint::layer::SocketFault,
    methods::table::{Concurrency, Method},
    protocol::error::RpcError,
};
use alloy::primitives::B256;
use praline_chain::chaos::{Draw, Reorgs, identity};
use std::time::Duration;

/// The maximum number of pending `chaos_next` faults.
const CERTAIN_MAX: usize = 1_000;

/// The methods whose transaction can be dropped or delayed, because its hash is known before it is submitted.
const HOLDABLE: [&str; 2] = ["eth_sendRawTransaction", "eth_sendTransaction"];

impl Fault {
    /// Returns whether a call can have this fault.
    pub(super) fn fits(self, method: &str, kind: Kind) -> bool {
        match self {
            Self::RateLimit | Self::Error | Self::Hang => true,
            Self::Behind => kind == Kind::Read,
            Self::Lose => HOLDABLE.contains(&method),
            Self::FailAfterAccept => kind == Kind::Send,
            Self::Mute | Self::Close | Self::Reorg => false,
        }
    }
}

/// What a method does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Read,
    Send,
    Other,
}

impl Kind {
    pub(super) fn of(method: &Method) -> Self {
        match method.concurrency {
            // A filter lives on one backend, which has the canonical chain.
            _ if method.names[0] == "eth_getFilterLogs" => Self::Other,
            Concurrency::Reads if method.access == Access::Read => Self::Read,
            Concurrency::Sends => Self::Send,
            _ if method.names[0].starts_with("eth_send") => Self::Send,
            _ => Self::Other,
        }
    }
}

/// A call that has arrived.
#[derive(Clone, Copy, Debug)]
pub(super) struct Arrival<'a> {
    pub(super) method: &'static str,
    pub(super) kind: Kind,
    /// The parameters for the journal.
    pub(super) params: &'a str,
    /// See [`identity`].
    pub(super) identity: B256,
}

/// The decision for a call: its latency and its fate.
#[derive(Debug)]
pub(super) struct Decision {
    pub(super) subject: Subject,
    pub(super) latency: Duration,
    pub(super) fate: Fate,
}

/// What happens to a call after its latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    /// It is served by a backend that lags by `behind` blocks.
    Served {
        behind: u64,
    },
    Refused(ProviderError),
    Hangs,
    /// The client gets the hash, but the transaction is dropped.
    Lost,
    /// The client gets the hash, but the transaction is submitted some blocks later.
    Held {
        blocks: u64,
    },
    /// The transaction is submitted, but the client gets an error.
    FailsAfterAccept,
}

/// A provider's fault settings, and the state needed to apply them.
#[derive(Debug)]
pub(super) struct Script {
    pub(super) faults: Faults,
    pub(super) dice: Dice,
    pub(super) journal: Journal,
    /// The pending faults of `chaos_next`, each with its method (`None` matches any).
    certain: Vec<(Fault, Option<&'static str>)>,
    rate: RateLimiter,
    /// The number of calls so far.
    pub(super) calls: u64,
}

impl Script {
    pub(super) fn new(faults: Faults, seed: u64) -> Self {
        Self {
            faults,
            dice: Dice::new(seed),
            journal: Journal::default(),
            certain: Vec::new(),
            rate: RateLimiter::default(),
            calls: 0,
        }
    }

    /// Returns a new script with the same faults and seed.
    pub(super) fn restarted(&self) -> Self {
        Self::new(self.faults.clone(), self.dice.seed())
    }

    /// Returns the reorgs, which the chain draws.
    pub(super) fn reorgs(&self) -> Reorgs {
        self.faults.reorgs(self.dice.seed())
    }

    /// Schedules a fault for the next call or socket to which it applies.
    pub(super) fn order(
        &mut self,
        fault: Fault,
        method: Option<&'static str>,
    ) -> Result<(), RpcError> {
        if self.certain.len() == CERTAIN_MAX {
            return Err(RpcError::server(format!(
                "{CERTAIN_MAX} faults of chaos_next are waiting already"
            )));
        }
        self.certain.push((fault, method));
        Ok(())
    }

    /// Removes and returns the oldest scheduled fault that matches.
    fn take(&mut self, fits: impl Fn(Fault, Option<&str>) -> bool) -> Option<Fault> {
        let index = self
            .certain
            .iter()
            .position(|(fault, method)| fits(*fault, *method))?;
        Some(self.certain.remove(index).0)
    }

    /// Decides on a call that arrives at `now`.
    pub(super) fn call(&mut self, call: Arrival<'_>, now: Duration) -> Decision {
        self.calls += 1;
        let (draw, repetition) = self.dice.draw(call.identity);
        let subject = Subject::new(call.method, call.params, repetition);
        let is_concerned = self.faults.concern(call.method);
        let ordered = self.take(|fault, method| {
            method.is_none_or(|method| method == call.method) && fault.fits(call.method, call.kind)
        });
        let fate = match ordered {
            Some(fault) => self.certain_fate(fault),
            None if is_concerned => self.drawn_fate(call, &draw, now),
            None => Fate::Served { behind: 0 },
        };
        let jitter_ms = draw.below("jitter", self.faults.jitter_ms + 1);
        let latency_ms = u64::from(is_concerned) * (self.faults.latency_ms + jitter_ms);
        match fate {
            // A transaction's fault is recorded later, once its hash is known.
            Fate::Served { behind: 0 }
            | Fate::Lost
            | Fate::Held { .. }
            | Fate::FailsAfterAccept => {}
            Fate::Served { behind } => {
                let detail = format!("answered by a backend at head - {behind}");
                self.journal.add(Some(&subject), "behind", detail);
            }
            Fate::Hangs => self
                .journal
                .add(Some(&subject), "hang", "not answered".to_owned()),
            Fate::Refused(reason) => self.note_error(Some(&subject), reason),
        }
        Decision {
            subject,
            latency: Duration::from_millis(latency_ms),
            fate,
        }
    }

    fn certain_fate(&self, fault: Fault) -> Fate {
        match fault {
            Fault::RateLimit => Fate::Refused(ProviderError::RateLimit),
            Fault::Hang => Fate::Hangs,
            Fault::Behind => Fate::Served {
                behind: self.faults.backends.iter().copied().fold(1, u64::max),
            },
            Fault::Lose => Fate::Lost,
            Fault::FailAfterAccept => Fate::FailsAfterAccept,
            Fault::Error | Fault::Mute | Fault::Close | Fault::Reorg => {
                Fate::Refused(ProviderError::Unavailable)
            }
        }
    }

    fn drawn_fate(&mut self, call: Arrival<'_>, draw: &Draw, now: Duration) -> Fate {
        if let Some(per_second) = self.faults.calls_per_second
            && !self.rate.admit(per_second, self.faults.burst_seconds, now)
        {
            return Fate::Refused(ProviderError::RateLimit);
        }
        let faults = &self.faults;
        let happens = |fault: Fault, probability| {
            fault.fits(call.method, call.kind) && draw.hits(fault.name(), probability)
        };
        if happens(Fault::Error, faults.errors) {
            Fate::Refused(ProviderError::Unavailable)
        } else if happens(Fault::Lose, faults.lose) {
            Fate::Lost
        } else if happens(Fault::FailAfterAccept, faults.fail_after_accept) {
            Fate::FailsAfterAccept
        } else if faults.delay_blocks > 0 && HOLDABLE.contains(&call.method) {
            let blocks = faults.delay_blocks;
            Fate::Held { blocks }
        } else {
            let backend = draw.below("backend", faults.backends.len() as u64);
            let behind = (0..)
                .zip(&faults.backends)
                .find(|(index, _)| *index == backend);
            let behind = behind.filter(|_| call.kind == Kind::Read);
            let behind = behind.map_or(0, |(_, lag)| *lag);
            Fate::Served { behind }
        }
    }

    /// Records an error in the journal, and returns it in the provider's dialect.
    pub(super) fn refuse(&mut self, subject: Option<&Subject>, reason: ProviderError) -> RpcError {
        self.note_error(subject, reason);
        self.faults.dialect.error(reason)
    }

    fn note_error(&mut self, subject: Option<&Subject>, reason: ProviderError) {
        let fault = match reason {
            ProviderError::Unavailable | ProviderError::Timeout => "error",
            ProviderError::RateLimit => "rateLimit",
            ProviderError::Batch { .. } => "batch",
            ProviderError::Range { .. } => "maxRange",
            ProviderError::Results { .. } => "maxResults",
        };
        let error = self.faults.dialect.error(reason);
        let detail = format!("{}: {}", error.code(), error.message());
        self.journal.add(subject, fault, detail);
    }

    /// Decides on a socket with subscriptions, before it is notified of a block.
    pub(super) fn socket(&mut self, block: u64) -> Option<SocketFault> {
        let (draw, _) = self.dice.draw(identity("socket", &block.to_string()));
        let drawn = [
            (Fault::Close, self.faults.close),
            (Fault::Mute, self.faults.mute),
        ];
        let drawn = drawn
            .into_iter()
            .find(|(fault, rate)| draw.hits(fault.name(), *rate));
        let ordered = self.take(|fault, _| matches!(fault, Fault::Mute | Fault::Close));
        let fault = ordered.or(drawn.map(|(fault, _)| fault))?;
        let detail = format!("a socket with subscriptions, before block {block}");
        self.journal.add(None, fault.name(), detail);
        Some(if fault == Fault::Mute {
            SocketFault::Mute
        } else {
            SocketFault::Close
        })
    }
}
