//! The members of a cluster.

use alloy::primitives::hex;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The id of a member. Initial members are numbered from 1 in config order. An id is never reused for another key.
pub type MemberId = u64;

/// Returns the size of a majority of `members`.
pub fn majority(members: usize) -> usize {
    members / 2 + 1
}

/// An ed25519 public key: the identity of a member (RFC 8032).
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PublicKey(pub [u8; 32]);

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A member's name, key and addresses, as in the membership entries of the log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The name in the config, `node1`.
    pub name: String,
    /// The public key that proves the member's identity.
    pub public_key: PublicKey,
    /// The address for its peers, `127.0.0.1:3000`.
    pub peer_address: String,
    /// The address of its RPC server, `127.0.0.1:8545`.
    pub rpc_address: String,
}

/// The role of a member in Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Orders the writes of its term.
    Leader,
    /// Replicates the log of a leader.
    Follower,
    /// Requests votes.
    Candidate,
    /// Replicates the log without a vote.
    Learner,
}

impl Role {
    /// Returns the name in JSON.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Learner => "learner",
        }
    }
}

/// The state of a member, as observed by the reporting node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberStatus {
    /// The member's id.
    pub id: MemberId,
    /// Its name, key and addresses.
    pub member: Member,
    /// Its role; `None` if unknown.
    pub role: Option<Role>,
    /// Whether the reporting node has a live connection to it; true for the node itself.
    pub reachable: bool,
    /// The highest log index that it is known to store; only the leader has it.
    pub match_index: Option<u64>,
}
