//! Counts the network's traffic, and logs refused connections.
//!
//! *Invariant.* Every refusal is counted, but logged once for each cause and peer until that peer has connected again.
//! So repeated attempts do not fill the log.

use parking_lot::Mutex;
use std::{
    collections::{HashMap, HashSet},
    fmt,
    mem::{Discriminant, discriminant},
    sync::atomic::{AtomicU64, Ordering},
};

/// The maximum number of pairs of cause and peer that are tracked as logged. Further refusals are only counted.
const LOGGED_LIMIT: usize = 256;

/// The reason why a connection was refused or closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Refusal {
    /// The peer's first bytes are not those of Praline's peer protocol.
    NotAPeer,
    /// The peer uses another version of the protocol.
    Version {
        /// The peer's version.
        theirs: u8,
    },
    /// The peer's config has a different chain spec or different initial members.
    Cluster,
    /// The peer belongs to a cluster that was started separately.
    OtherStart,
    /// The Noise handshake failed.
    Handshake,
    /// The peer's session key is not signed by its identity key.
    Signature,
    /// The peer's key is not that of a current member.
    UnknownKey,
    /// A different member responded at the dialled address.
    WrongMember,
    /// The connection timed out.
    Silent,
    /// The peer sent an invalid frame.
    BrokenFrame,
    /// The peer sent a message above the size limit.
    Oversized,
    /// The connection was evicted, because too many handshakes were pending.
    TooManyHandshakes,
    /// The peer refused this node; the peer's log has the reason.
    RefusedByPeer,
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::NotAPeer => "its first bytes are not those of the peers' protocol",
            Self::Version { theirs } => {
                let ours = super::PROTOCOL_VERSION;
                return write!(
                    f,
                    "it has version {theirs} of the peers' protocol, and this node version {ours}: \
                     stop all members, give them the same binary, and start them again"
                );
            }
            Self::Cluster => {
                "it has another chain spec or other initial members: compare both configs. If settings have changed \
                 since the chain began, a member without data needs the first ones: beside its data directory, make a \
                 directory with the name of another member, copy that member's `*.json` files into it, and start the \
                 node again. If this node was just restored beside a running cluster, remove its directory first"
            }
            Self::OtherStart => {
                "it belongs to another cluster, which was started separately with the same config. To run both, give \
                 one of them another config (`praline --nodes N` makes one) or other ports. To join them, stop the \
                 node whose chain is not needed and remove its data directory: the other members send it theirs"
            }
            Self::Handshake => "the Noise handshake failed",
            Self::Signature => "its session key is not signed by its identity key",
            Self::UnknownKey => {
                "its key is not a member's (any more): members are added with `praline member add`"
            }
            Self::WrongMember => "another member responded at that address",
            Self::Silent => "it was silent for too long",
            Self::BrokenFrame => "it sent a broken frame",
            Self::Oversized => "it sent a message above the limit",
            Self::TooManyHandshakes => "too many connections are in their handshake",
            Self::RefusedByPeer => "the peer refused this node; the peer's log has the reason",
        };
        f.write_str(text)
    }
}

/// Counters of the network since its start.
#[derive(Debug, Default)]
pub struct NetMetrics {
    /// Connections accepted from members.
    pub accepted: AtomicU64,
    /// Connections established to members.
    pub dialled: AtomicU64,
    /// Bytes received from sockets.
    pub received_bytes: AtomicU64,
    /// Bytes written to sockets.
    pub sent_bytes: AtomicU64,
    refusals: Mutex<Refusals>,
}

#[derive(Debug, Default)]
struct Refusals {
    counts: HashMap<Discriminant<Refusal>, u64>,
    logged: HashSet<(String, Refusal)>,
}

impl NetMetrics {
    /// Returns the number of refusals for this cause, whatever its details.
    pub fn refused(&self, cause: Refusal) -> u64 {
        let refusals = self.refusals.lock();
        let count = refusals.counts.get(&discriminant(&cause));
        count.copied().unwrap_or_default()
    }

    /// Returns the number of all refusals.
    pub fn refused_total(&self) -> u64 {
        self.refusals.lock().counts.values().sum()
    }

    /// Counts a refusal, and logs it once for its cause and peer.
    pub(super) fn refuse(&self, peer: &str, cause: Refusal) {
        let mut refusals = self.refusals.lock();
        *refusals.counts.entry(discriminant(&cause)).or_default() += 1;
        let logged = &mut refusals.logged;
        if logged.len() < LOGGED_LIMIT && logged.insert((peer.to_owned(), cause)) {
            tracing::warn!(peer, "refused a connection: {cause}");
        }
    }

    /// Resets the peer's logged refusals after it has connected, so that the next one is logged again.
    pub(super) fn reset_logged(&self, peer: &str) {
        self.refusals.lock().logged.retain(|(name, _)| name != peer);
    }

    pub(super) fn add(counter: &AtomicU64, amount: usize) {
        counter.fetch_add(amount as u64, Ordering::Relaxed);
    }
}
