//! Defines what a gateway and a member add to HTTP and to WebSocket messages.
//!
//! The headers begin with `Sec-`, which no web page can set, and grant nothing to a program that
//! sets them. A gateway and its members may run different versions, so only add to these forms.

use alloy::primitives::B256;
use hyper::{
    HeaderMap,
    body::Bytes,
    header::{HeaderName, HeaderValue},
};
use praline_types::LogIndex;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{collections::BTreeSet, time::Duration};
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;

/// Marks a gateway's request, and has the id of the cluster for which it is meant.
pub(crate) const CLUSTER: HeaderName = HeaderName::from_static("sec-praline-cluster");
/// Has the scheme and the host by which the client has reached the gateway.
pub(crate) const CLIENT_URL: HeaderName = HeaderName::from_static("sec-praline-url");
/// Asks for status 421 if another member may be the better way to a branch or a chaos URL.
pub(crate) const FIND_OWNER: HeaderName = HeaderName::from_static("sec-praline-find-owner");
/// Marks a response with status 503 whose request may still take effect.
pub(crate) const MAY_HAPPEN: HeaderName = HeaderName::from_static("sec-praline-may-happen");
/// Marks a status that the user has injected, and that must therefore reach the client.
pub(crate) const INJECTED: HeaderName = HeaderName::from_static("sec-praline-injected");
/// Accepts a socket that can move between members, and has the id of its chain.
pub(crate) const CHAIN: HeaderName = HeaderName::from_static("sec-praline-chain");
/// Has the [`Lease`] of a probe or of an attempt.
pub(crate) const LEASE: HeaderName = HeaderName::from_static("sec-praline-lease");
/// Has the [`Ticket`] of an attempt.
pub(crate) const TICKET: HeaderName = HeaderName::from_static("sec-praline-ticket");

/// The time for which a reading of its clock lets a member work for a gateway.
pub(crate) const LEASE_TIME: Duration = Duration::from_millis(1400);
/// The number of revoked attempts that a lease lists. It revokes all attempts before those, too.
const REVOKED_MAX: usize = 32;

/// The query with which the readiness probe returns a [`Report`].
pub(crate) const PROBE_QUERY: &str = "gateway";
/// The code with which a member closes a socket that should continue at another member.
pub(crate) const MOVE: CloseCode = CloseCode::Restart;

/// A member's answer to a gateway's probe.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) cluster: Option<B256>,
    pub(crate) name: String,
    pub(crate) leader: Option<String>,
    /// Why the member cannot serve the chain.
    pub(crate) problem: Option<String>,
    /// Version 0.9 reports no clock, and ignores leases.
    pub(crate) clock: Option<Clock>,
}

/// A reading of a member's clocks, which only that member compares with the present.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Clock {
    pub(crate) uptime_ms: u64,
    /// Unlike the uptime, this counts on while a machine is suspended, and across a restart.
    pub(crate) unix_ms: u64,
}

/// Tells a member which attempts a gateway still wanted after it had received a [`Clock`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Lease {
    /// A random number, which is the same in all leases of a gateway for one member.
    pub(crate) holder: u64,
    pub(crate) clock: Clock,
    /// The number of revocations so far, by which a member recognizes an outdated lease.
    pub(crate) revocations: u64,
    revoked: BTreeSet<u64>,
    revoked_below: u64,
}

impl Lease {
    pub(crate) fn new(holder: u64) -> Self {
        Self {
            holder,
            ..Self::default()
        }
    }

    pub(crate) fn revoke(&mut self, attempt: u64) {
        self.revocations += 1;
        self.revoked.insert(attempt);
        if self.revoked.len() > REVOKED_MAX
            && let Some(oldest) = self.revoked.pop_first()
        {
            self.revoked_below = self.revoked_below.max(oldest + 1);
        }
    }

    pub(crate) fn has_revoked(&self, attempt: u64) -> bool {
        attempt < self.revoked_below || self.revoked.contains(&attempt)
    }
}

/// Describes one attempt to send a request, or to open a socket.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Ticket {
    /// The number by which a [`Lease`] revokes the attempt.
    pub(crate) attempt: u64,
    /// The last call that an earlier attempt may have begun. An HTTP request counts as call 0.
    pub(crate) last_repeated: Option<u64>,
    /// Whether some member was ready, so that one with an injected fault can pass the request on.
    pub(crate) can_move: bool,
}

/// Writes a [`Lease`] or a [`Ticket`] for its header.
pub(crate) fn to_header(value: &impl Serialize) -> HeaderValue {
    let json = serde_json::to_vec(value).unwrap_or_default();
    HeaderValue::try_from(json).unwrap_or(HeaderValue::from_static(""))
}

/// Reads a [`Lease`] or a [`Ticket`]. Gateways of version 0.9 send neither.
pub(crate) fn from_header<T: DeserializeOwned>(headers: &HeaderMap, name: HeaderName) -> Option<T> {
    let value = headers.get(name)?;
    // A member keeps leases, so their size needs a limit.
    if value.len() > 32 * REVOKED_MAX {
        return None;
    }
    serde_json::from_slice(value.as_bytes()).ok()
}

/// The place of a notification among those of its subscription, which is equal at all members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Position {
    /// The chain's entry before the one that has caused the event.
    pub(crate) after: LogIndex,
    /// The number of earlier events of the same entry.
    pub(crate) event: u64,
    /// The number of the subscription's earlier notifications for the same event.
    pub(crate) message: u64,
}

/// A subscription that is to continue. A socket's first message is the list of them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Resumed {
    pub(crate) id: String,
    /// The parameters of `eth_subscribe`, as JSON.
    pub(crate) params: String,
    /// The client has all notifications before this position.
    pub(crate) next: Position,
    pub(crate) was_notified: bool,
}

/// The last line of each message of a member. That of a gateway's call is the call's number.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Note {
    /// Follows the response to a call, which is empty if the call has no id.
    Response {
        call: u64,
        /// The ids of the subscriptions that the call has ended, or begun with these parameters.
        subscriptions: Vec<(String, Option<String>)>,
        position: Position,
    },
    /// Reports that a call lacks a majority. No write behind it has begun, unless it `may_happen`.
    Unserved { call: u64, may_happen: bool },
    /// Follows a notification of the subscription with this id.
    Event(String, Position),
    /// Reports that all notifications before a position are sent. It may follow a cluster's state.
    Progress(Position),
}

/// Returns the line that ends a message.
pub(crate) fn last_line(note: &impl Serialize) -> Vec<u8> {
    let mut line = Vec::with_capacity(128);
    line.push(b'\n');
    // These types have nothing that JSON cannot express.
    let _ = serde_json::to_writer(&mut line, note);
    line
}

/// Divides a message into the client's text and its last line.
pub(crate) fn split<T: DeserializeOwned>(message: &Bytes) -> Option<(Bytes, T)> {
    let end = message.iter().rposition(|byte| *byte == b'\n')?;
    Some((
        message.slice(..end),
        serde_json::from_slice(&message[end..]).ok()?,
    ))
}
