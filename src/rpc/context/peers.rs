//! Defines the messages between the servers of members. The encoding is postcard, so variants and fields keep their order.

use super::{
    access::{Client, Policy},
    filters::shared::Polled,
};
use crate::protocol::limits::Group;
use alloy::primitives::Bytes;
use futures::stream::FuturesUnordered;
use praline_replica::peers::{Peer, Peers};
use praline_types::MemberId;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::time::Duration;

/// The time limit of a message that needs no work.
pub(crate) const QUICK: Duration = Duration::from_millis(1500);

/// A request to another member's server. Each variant names the type of its response.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Requests the cluster's filters: an optional copy of them.
    CopyFilters,
    /// Reports polls that found nothing: `true`.
    Polled(Vec<Polled>),
    /// Requests the settings that all members should share, as pairs of key and value.
    Rules,
    /// Asks whether the member has a URL: a `bool`.
    Has(Name),
    /// Calls a method: the JSON of its result, or of its error.
    Call(RelayedCall),
    /// Carries a part of a client's connection: whether the member knows the stream.
    Stream(StreamPart),
}

/// The name of a URL that lives at one member.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Name {
    Branch(String),
    Chaos(String),
}

/// A call that another member has received.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RelayedCall {
    pub(crate) method: String,
    pub(crate) params: Option<String>,
    pub(crate) client: Client,
    pub(crate) group: Group,
    /// The name of the caller's token.
    pub(crate) token: Option<String>,
    pub(crate) server_url: Option<String>,
    /// The rights that the other member grants.
    pub(crate) front: Policy,
}

/// Bytes of a stream. Without any, the part only checks that the stream lives.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StreamPart {
    pub(crate) id: u128,
    /// Set in the first part.
    pub(crate) opening: Option<Opening>,
    pub(crate) bytes: Bytes,
    pub(crate) is_last: bool,
}

/// The origin of a stream.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Opening {
    pub(crate) from: MemberId,
    /// Whether the client is on that member's machine.
    pub(crate) is_local: bool,
    /// The rights that that member grants.
    pub(crate) front: Policy,
}

/// Encodes a message or a response. This cannot fail for these types, and the receiver would reject the empty result.
pub(crate) fn encode(value: &impl Serialize) -> Bytes {
    postcard::to_vec(value).unwrap_or_default().into()
}

/// Reads the last field of a message, which earlier versions neither send nor read.
#[allow(clippy::unnecessary_wraps)] // serde wants this signature
pub(crate) fn if_sent<'de, D: serde::Deserializer<'de>, T: Deserialize<'de> + Default>(
    rest: D,
) -> Result<T, D::Error> {
    Ok(T::deserialize(rest).unwrap_or_default())
}

/// Sends a message; `None` if the member gives no response within `limit`.
pub(crate) async fn ask<T: DeserializeOwned>(
    peers: &Peers,
    member: MemberId,
    message: &Message,
    limit: Duration,
) -> Option<T> {
    postcard::from_bytes(&peers.ask(member, encode(message), limit).await?).ok()
}

/// Sends a message to all members that respond and understand it, and yields their responses as they come.
pub(crate) fn ask_all<'a, T: DeserializeOwned>(
    peers: &'a Peers,
    message: &'a Message,
    limit: Duration,
) -> FuturesUnordered<impl Future<Output = (Peer, Option<T>)> + use<'a, T>> {
    let asked = peers.all().into_iter().filter(|peer| peer.responds);
    asked
        .map(|peer| async move {
            let response = ask(peers, peer.id, message, limit).await;
            (peer, response)
        })
        .collect()
}
