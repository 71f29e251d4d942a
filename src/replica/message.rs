//! Defines the requests between members beside Raft: clients' writes, the read index and signatures. The encoding is
//! postcard.

use crate::upstream::UpstreamError;
use alloy::primitives::{B256, B512, Bytes};
use praline_chain::{
    ForkBase, ForkPoint, Rejection,
    command::{Command, Extension, WireCommand, Write},
    facts::{FactKey, Facts},
};
use praline_consensus::{MemberChange, MembershipError, ProposeError};
use praline_types::{LogIndex, MemberId, RequestId};
use serde::{Deserialize, Serialize};

/// The error for bytes that are not a valid message.
#[derive(Debug, thiserror::Error)]
#[error("a peer's message cannot be read: {0}")]
pub(super) struct MessageError(String);

/// A request to another member, in most cases the leader.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    /// Commits a write. An `Option<Anchor>` follows, which keeps a late retry from taking effect again.
    Write {
        /// The request id, equal for all retries.
        request: RequestId,
        /// The write.
        write: Write,
        /// The time for which the sender waits for the response.
        limit_ms: u64,
    },
    /// Requests the read index.
    ReadIndex,
    /// Requests a signature for an applied block, from any member (see `certificate`).
    Sign {
        /// The number of the block.
        number: u64,
        /// The hash of the block.
        hash: B256,
    },
    /// Changes the members or the leader.
    ChangeMembers {
        /// The change.
        change: MemberChange,
        /// Whether the change was requested before and may have taken effect.
        again: bool,
    },
    /// Proxies a query to the upstream network of the fork. Any member can serve it.
    Upstream(UpstreamQuery),
    /// Waits until the member has applied an entry.
    Applied {
        /// The entry.
        index: LogIndex,
        /// The time for which the sender waits for the response.
        limit_ms: u64,
    },
    /// As [`Request::Write`], for an extension.
    Extension {
        /// The request id, equal for all retries.
        request: RequestId,
        /// The extension.
        extension: Extension,
        /// The time for which the sender waits for the response.
        limit_ms: u64,
    },
    /// Requests the chaos URLs that live at a member.
    ChaosUrls {
        /// The entry that the member applies first, because it may revoke the token of a URL.
        index: LogIndex,
        /// The longest wait for that entry.
        limit_ms: u64,
    },
    /// Passes a message to the member's observer.
    Observer {
        /// The message.
        message: String,
        /// The entry that the member applies first, because it may have mined a transaction of that member.
        index: LogIndex,
        /// The longest wait for that entry.
        limit_ms: u64,
    },
    /// Passes a message to the member's server.
    Server(Bytes),
    /// Passes a request to the named chain with a number.
    Chain(u64, Bytes),
    /// Requests the names of the networks for which the member has a URL.
    Networks,
}

impl Request {
    /// Returns the request that forwards a command to the leader.
    pub(super) fn submit(request: RequestId, command: Command, limit_ms: u64) -> Self {
        match command.into_wire() {
            WireCommand::Write(write) => Self::Write {
                request,
                write,
                limit_ms,
            },
            WireCommand::Extension(extension) => Self::Extension {
                request,
                extension,
                limit_ms,
            },
        }
    }
}

/// The response of a member.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Response {
    /// To a write.
    Write(Submitted),
    /// The read index; `Err` has the leader, if it is known. An `Option<ChainPoint>` follows: the chain that the leader
    /// had before its response.
    ReadIndex(Result<LogIndex, Option<MemberId>>),
    /// The signature for a block; `None`: this member has not applied the block.
    Signed(Option<B512>),
    /// The id of the member that a change affected.
    ChangeMembers(Result<MemberId, MembershipError>),
    /// The response of the upstream network.
    Upstream(Result<UpstreamResponse, UpstreamError>),
    /// The last entry that the member has applied. An `Option<Pulse>` follows.
    Applied(Option<LogIndex>),
    /// The numbers of the chaos URLs that live at the member.
    ChaosUrls(Vec<u64>),
    /// The response of the member's observer; empty if it has none.
    Observer(String),
    /// The response of the member's server; empty if it has none.
    Server(Bytes),
    /// The names of the member's networks.
    Networks(Vec<String>),
}

/// A request of a member without a working URL. It may hold a URL with a key, so it is never printed.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum UpstreamQuery {
    /// Reads values at a block.
    Facts(ForkPoint, Vec<FactKey>),
    /// Keeps the numbers of the later variants. Members of 0.10.0 send a call here, which is
    /// refused.
    Retired(ForkPoint, String),
    /// Calls a method with parameters, for the fork of the member that asks.
    Call(ForkPoint, String, String),
    /// Sets another URL, which must lead to the same network.
    SetUrl(String),
    /// Finds a block of the same network for a new fork; `None`: the newest one.
    Base(ForkPoint, Option<String>),
    /// Does the same for a chain that is no fork yet.
    FirstBase(Option<String>),
}

/// The response to an [`UpstreamQuery`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum UpstreamResponse {
    Facts(Facts),
    /// Keeps the numbers of the later variants.
    Retired,
    Call(String),
    SetUrl,
    Base(Box<ForkBase>),
}

/// The result of a write at the leader.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Submitted {
    /// The write is committed, and applied at the leader.
    Done,
    /// The chain refused the write.
    Rejected(Rejection),
    /// The member does not lead or has no majority.
    NotLeader {
        /// The leader, if it is known.
        leader: Option<MemberId>,
        /// Whether the write may still be in the log.
        may_happen: bool,
    },
}

impl From<ProposeError> for Submitted {
    fn from(error: ProposeError) -> Self {
        let (leader, may_happen) = match error {
            ProposeError::NotLeader { leader } => (leader, false),
            ProposeError::Unknown { leader } => (leader, true),
            ProposeError::NoQuorum | ProposeError::Overloaded { .. } => (None, false),
            ProposeError::Stopped(_) => (None, true),
        };
        Self::NotLeader { leader, may_happen }
    }
}

pub(super) fn encode<T: Serialize>(message: &T) -> Result<Bytes, MessageError> {
    postcard::to_vec(message)
        .map(Into::into)
        .map_err(unreadable)
}

pub(super) fn decode<T: for<'a> Deserialize<'a>>(bytes: &[u8]) -> Result<T, MessageError> {
    postcard::from_bytes(bytes).map_err(unreadable)
}

/// Decodes a message and the value behind it. Release 9bdc5ad sends none, and ignores it.
pub(super) fn decode_with<T, M>(bytes: &[u8]) -> Result<(T, M), MessageError>
where
    T: for<'a> Deserialize<'a>,
    M: for<'a> Deserialize<'a> + Default,
{
    let (message, rest) = postcard::take_from_bytes(bytes).map_err(unreadable)?;
    let more = if rest.is_empty() {
        M::default()
    } else {
        postcard::from_bytes(rest).map_err(unreadable)?
    };
    Ok((message, more))
}

/// Returns the report that a member's clients watch a chain.
pub(super) fn watch_report(number: u64) -> Bytes {
    let no_anchor: Option<praline_chain::session::Anchor> = None;
    encode(&(Request::Chain(number, Bytes::new()), no_anchor, true)).unwrap_or_default()
}

fn unreadable(error: impl std::fmt::Display) -> MessageError {
    MessageError(error.to_string())
}

/// Decodes a peer's bytes as a request, as a response, and as an entry's payload; see `praline::fuzzing`.
#[cfg(any(test, feature = "fuzzing"))]
#[allow(clippy::missing_panics_doc)]
pub fn fuzz_messages(data: &[u8]) {
    drop(decode_with::<Request, Option<praline_chain::session::Anchor>>(data));
    drop(decode::<Response>(data));
    if let Ok(entry) = praline_chain::command::Envelope::decode(data) {
        let again = praline_chain::command::Envelope::decode(&entry.encode().unwrap_or_default());
        assert!(again.is_ok(), "the encoded message is not readable");
    }
}
