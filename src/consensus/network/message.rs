//! Defines the messages of the consensus, encoded with postcard.
//!
//! *Invariant.* The order of variants and fields is the wire format. This version must interoperate with the previous
//! one, so only three changes are possible:
//!
//! - a new request at the end of [`Request`]; an older member responds with [`Response::Failed`];
//! - a new response at the end of [`Response`], sent only for new requests;
//! - trailing bytes after a message. Older members ignore them, and newer ones recognize an older member by their
//!   absence ([`Details`], and the cluster id after requests, see `start::identity`).
//!
//! A feature that all members must understand, such as a new kind of entry, waits until each member has advertised it
//! ([`Details::protocol`]).

use super::{
    peers::{MessageKind, Transport},
    protocol::Versions,
    wire::{Append, Appended, Ballot, Candidacy, Handover, HandoverRefusal},
};
use crate::{
    start::identity::ClusterId,
    type_config::{LeaderId, LogId, StoredMembership, Vote},
};
use alloy::primitives::Bytes;
use openraft::AsyncRuntime;
use praline_types::{
    LogIndex, Member, MemberId,
    failpoint::{self, Failpoint},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The version of this protocol, raised with each feature that all members must understand.
/// `chain/core/command/protocol.rs` lists the releases.
pub(crate) const PROTOCOL: u32 = 9;
/// The oldest version with which a member may take part in a cluster.
pub(crate) const OLDEST_PROTOCOL: u32 = 7;
/// The timeout of a [`Probe`].
pub(crate) const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

/// A request from one member's consensus to another's.
#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    Append(Append),
    Vote(Candidacy),
    PreVote(Candidacy),
    TransferLeader(Handover),
    SnapshotChunk(SnapshotChunk),
    SnapshotEnd(SnapshotEnd),
    /// Requests the member's status.
    Status,
    /// Proposes the id of a new cluster to a member that belongs to none. The response is as for [`Request::Status`].
    Propose(ClusterId),
}

/// The response to a request of the same name.
#[derive(Serialize, Deserialize)]
pub(crate) enum Response {
    Append(Appended),
    Vote(Ballot),
    TransferLeader(Result<(), HandoverRefusal>),
    SnapshotTaken,
    SnapshotInstalled(Vote),
    /// The member could not serve the request, for this reason.
    Failed(String),
    Status(PeerStatus),
}

/// The state of a member's log, and the members in it.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct PeerStatus {
    /// The last entry of its log.
    pub(crate) last_log_index: Option<LogIndex>,
    /// Whether the member leads and a majority has recently confirmed it.
    pub(crate) leads: bool,
    /// Whether the member can vote; a recovering member cannot.
    pub(crate) votes: bool,
    /// The member's vote.
    pub(crate) vote: Vote,
    /// The index of the last membership entry in its log.
    pub(crate) membership_at: Option<LogIndex>,
    /// The voters of that membership.
    pub(crate) voters: BTreeSet<MemberId>,
}

/// The fields that follow [`Response::Status`]. This struct is frozen: new fields must follow it as
/// a separate value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Details {
    /// See [`PROTOCOL`].
    pub(crate) protocol: u32,
    /// The member's cluster, or the id proposed for a new one.
    pub(crate) cluster: Option<ClusterId>,
    /// Whether the cluster has had a leader.
    pub(crate) led: bool,
    /// The members in its log, with their addresses.
    pub(crate) members: BTreeMap<MemberId, Member>,
}

/// A member's response to [`Request::Status`].
#[derive(Clone)]
pub(crate) struct Probe {
    pub(crate) status: PeerStatus,
    /// Encoded as an `Option`.
    pub(crate) details: Details,
    /// The voter sets in its log: one, or two in joint consensus. Encoded after [`Details`].
    pub(crate) voter_sets: Vec<BTreeSet<MemberId>>,
    /// The leader that proposed the last membership. Encoded after the voter sets. `None` if there is no membership.
    pub(crate) membership_leader: Option<LeaderId>,
    /// The versions that it has stored of the other members. Encoded last, unless there are none.
    pub(crate) protocols: Versions,
}

impl Probe {
    /// Requests a member's status; `None` if it does not respond in time.
    pub(crate) async fn request<RT: AsyncRuntime>(
        transport: &dyn Transport,
        id: MemberId,
    ) -> Option<Self> {
        let request = encode(&Request::Status, 1);
        let response = transport.send(id, MessageKind::Consensus, request);
        let response = RT::timeout(PROBE_TIMEOUT, response).await.ok()?.ok()?;
        Self::decode(&response)
    }

    /// Returns whether the cluster has had a leader, that is, the log has grown past its first entry or its backup.
    pub(crate) fn led(&self) -> bool {
        self.details.led
    }

    /// Returns the voter sets, each of which needs a majority.
    pub(crate) fn voter_sets(&self) -> Vec<&BTreeSet<MemberId>> {
        if self.voter_sets.is_empty() || failpoint::is_enabled(Failpoint::VoterSetsMerged) {
            return vec![&self.status.voters];
        }
        self.voter_sets.iter().collect()
    }

    /// Encodes the response.
    pub(crate) fn encode(&self) -> Bytes {
        let status = Response::Status(self.status.clone());
        let bytes = postcard::serialize_with_flavor(&status, Vec::new());
        let bytes =
            bytes.and_then(|bytes| postcard::serialize_with_flavor(&Some(&self.details), bytes));
        let bytes =
            bytes.and_then(|bytes| postcard::serialize_with_flavor(&self.voter_sets, bytes));
        let mut bytes =
            bytes.and_then(|bytes| postcard::serialize_with_flavor(&self.membership_leader, bytes));
        if !self.protocols.is_empty() {
            bytes = bytes.and_then(|bytes| postcard::serialize_with_flavor(&self.protocols, bytes));
        }
        bytes.map_or_default(Bytes::from)
    }

    /// Decodes a response.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (response, rest) = postcard::take_from_bytes::<Response>(bytes).ok()?;
        let Response::Status(status) = response else {
            return None;
        };
        let (details, rest) = postcard::take_from_bytes::<Option<Details>>(rest).ok()?;
        // A member that is too old may end here, and must still be recognized as such.
        let (voter_sets, rest) = postcard::take_from_bytes(rest).unwrap_or_default();
        let (membership_leader, rest) = postcard::take_from_bytes(rest).unwrap_or_default();
        Some(Self {
            status,
            details: details?,
            voter_sets,
            membership_leader,
            protocols: postcard::from_bytes(rest).unwrap_or_default(),
        })
    }
}

/// A chunk of a snapshot.
#[derive(Serialize, Deserialize)]
pub(crate) struct SnapshotChunk {
    /// Distinguishes transfers of the same sender.
    pub(crate) transfer: u64,
    /// The position of the chunk, from 0.
    pub(super) sequence: u64,
    /// At most [`crate::config::SNAPSHOT_CHUNK_BYTES`].
    pub(crate) data: Bytes,
}

/// Ends a transfer and starts the installation.
#[derive(Serialize, Deserialize)]
pub(crate) struct SnapshotEnd {
    pub(crate) transfer: u64,
    /// The number of chunks.
    pub(super) chunks: u64,
    /// The sum of their sizes.
    pub(super) bytes: u64,
    /// The CRC-32 of all chunks in order.
    pub(super) crc32: u32,
    /// The vote of the sending leader.
    pub(crate) vote: Vote,
    /// The last entry in the snapshot.
    pub(crate) last_log_id: Option<LogId>,
    /// The members at that entry.
    pub(crate) membership: StoredMembership,
}

/// Encodes a message. This cannot fail for these types; if it did, the peer would reject the empty result.
pub(crate) fn encode<T: Serialize>(message: &T, capacity: usize) -> Bytes {
    postcard::serialize_with_flavor(message, Vec::with_capacity(capacity))
        .map_or_default(Bytes::from)
}

/// Decodes a message.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, crate::DecodeError> {
    postcard::from_bytes(bytes)
}

/// Decodes a peer's bytes as a request and as a response; see `praline::fuzzing`.
#[cfg(any(test, feature = "fuzzing"))]
#[allow(clippy::missing_panics_doc)]
pub fn fuzz_messages(data: &[u8]) {
    if let Ok(request) = decode::<Request>(data) {
        let bytes = encode(&request, 0);
        assert!(
            decode::<Request>(&bytes).is_ok(),
            "the encoded request is not readable"
        );
    }
    drop(decode::<Response>(data));
}
