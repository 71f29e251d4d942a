//! Defines what a gateway and a member add to HTTP and to WebSocket messages.
//!
//! The headers begin with `Sec-`, which no web page can set, and grant nothing to a program that
//! sets them. A gateway and its members may run different versions, so only add to these forms.

use alloy::primitives::B256;
use hyper::{body::Bytes, header::HeaderName};
use praline_types::LogIndex;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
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
