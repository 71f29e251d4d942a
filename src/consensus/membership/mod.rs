//! Defines the members of a cluster and validates changes, without a running consensus. `changes` carries them out.
//!
//! *Invariants.* An id is never reused. Initial members have 1 to [`INITIAL_MEMBERS_MAX`]; a later one has
//! [`INITIAL_MEMBERS_MAX`] + 1 + the index of the membership entry before its own. Names, keys and addresses are
//! unique. A change must leave a majority of the voters reachable.
//!
//! Source: D. Ongaro, *Consensus: Bridging Theory and Practice* (2014), chapter 4.

pub(crate) mod changes;

use praline_types::{LogIndex, Member, MemberId, is_loopback, majority};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of members, and the highest id of an initial one.
pub const INITIAL_MEMBERS_MAX: MemberId = 15;

/// Returns whether an id is that of an initial member, not of one added later.
pub fn is_initial_member(id: MemberId) -> bool {
    id <= INITIAL_MEMBERS_MAX
}

/// Returns whether a text is a valid name for a member. Names are used for directories and in tables.
pub fn is_member_name(name: &str) -> bool {
    (1..=32).contains(&name.len())
        && name
            .bytes()
            .all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_')
}

/// A change of the membership or of the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberChange {
    /// Adds a member, which receives the log. With `voter`, it counts in elections and majorities at once.
    Add {
        /// The member.
        member: Member,
        /// Whether the member votes at once.
        voter: bool,
    },
    /// Promotes the learner of that name to a voter.
    Promote(String),
    /// Removes the member of that name.
    Remove(String),
    /// Transfers the leadership to the voter of that name, or to the one with the longest log.
    Transfer(Option<String>),
}

/// The reason why a change was not made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum MembershipError {
    /// This member does not lead; nothing was changed.
    #[error("this node does not lead")]
    NotLeader {
        /// The current leader, if known.
        leader: Option<MemberId>,
    },
    /// There is no leader, because too few voters are reachable.
    #[error(
        "{change} needs {needed} of the {voters} voters, and only {} can be reached: {} down; start at least {} more",
        .up, are(.down), .needed.saturating_sub(*.up)
    )]
    NoMajority {
        /// The change, such as "removing node2".
        change: String,
        /// The number of voters.
        voters: usize,
        /// The size of a majority.
        needed: usize,
        /// The number of reachable voters.
        up: usize,
        /// The names of the unreachable voters.
        down: Vec<String>,
    },
    /// A majority of the voters would not be reachable after the change.
    #[error(
        "{change} would leave {voters} voters, of which {needed} must be reachable, and only {} would be: {} down; \
         start at least {} of these voters first, or remove them instead",
        .up, are(.down), .needed.saturating_sub(*.up)
    )]
    WouldStop {
        /// The change, such as "removing node2".
        change: String,
        /// The number of voters after the change.
        voters: usize,
        /// The size of their majority.
        needed: usize,
        /// The number of reachable voters.
        up: usize,
        /// The names of the unreachable voters.
        down: Vec<String>,
    },
    /// The change would remove the last voter.
    #[error("{0} is the only voter: add and promote another member before it goes")]
    LastVoter(String),
    /// No member has that name.
    #[error("there is no member `{name}`; the members are {names}")]
    Unknown {
        /// The name.
        name: String,
        /// The names of all members.
        names: String,
    },
    /// The new member has the name, key or address of another one.
    #[error(
        "the {what} `{value}` belongs to {by}; give the new member its own, or first run `praline member remove {by}` if it replaces that one"
    )]
    Taken {
        /// The field that collides: "name", "public key", …
        what: String,
        /// The value.
        value: String,
        /// The name of the other member.
        by: String,
    },
    /// The name is not valid.
    #[error("`{0}` cannot name a member; use 1 to 32 letters, digits, `-` and `_`")]
    Name(String),
    /// Some members have loopback addresses, and others do not.
    #[error(
        "`{address}` cannot join: {other} is at `{theirs}`, and members at addresses of one machine alone cannot meet \
         members of other machines; give all members addresses that all can reach"
    )]
    Unreachable {
        /// The new member's address.
        address: String,
        /// The name of a member.
        other: String,
        /// The member's address.
        theirs: String,
    },
    /// The cluster has the maximum number of members.
    #[error("the cluster has {INITIAL_MEMBERS_MAX} members, which is the limit; remove one first")]
    TooMany,
    /// The member to be promoted is already a voter.
    #[error("{0} is a voter already")]
    Voter(String),
    /// A learner cannot lead.
    #[error("{0} is a learner and cannot lead; promote it first")]
    Learner(String),
    /// A member that the change needs is not reachable.
    #[error("{name} cannot be reached at {address}; start it first")]
    Down {
        /// The member.
        name: String,
        /// The member's address.
        address: String,
    },
    /// The learner is too far behind.
    #[error("{name} still lacks {entries} entries of the log; try again later")]
    Behind {
        /// The member.
        name: String,
        /// The number of missing entries.
        entries: u64,
    },
    /// No other voter can lead.
    #[error("no other voter is reachable to lead: {} down; start one of them", are(.0))]
    NoSuccessor(Vec<String>),
    /// The successor did not win an election in time.
    #[error("{0} did not take over in time, and this node still leads; try again")]
    TransferFailed(String),
    /// Another change is in progress.
    #[error("another change of the members is in progress; try again later")]
    Busy,
    /// The change was proposed, and its outcome is unknown.
    #[error("the outcome of the change is unknown; check the members before you try again")]
    Uncertain,
    /// The node runs without peers.
    #[error(
        "this node was started alone and does not listen for peers; only clusters of two or more can grow. Move its chain to \
         such a cluster with `praline backup` and `praline restore`"
    )]
    Alone,
    /// The node has stopped, for this reason.
    #[error("the node has stopped: {0}")]
    Stopped(String),
    /// Too many voters are recovering from the loss of their logs.
    #[error("{} recovering a lost log and cannot vote yet; try again later", are(.0))]
    Recovering(Vec<String>),
}

/// Formats "node2 and node3 are" or "node2 is".
fn are(names: &[String]) -> String {
    let verb = if names.len() == 1 { "is" } else { "are" };
    match names.split_last() {
        None => "none are".to_owned(),
        Some((last, [])) => format!("{last} {verb}"),
        Some((last, first)) => format!("{} and {last} {verb}", first.join(", ")),
    }
}

/// The members of a cluster, according to this node's log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// All members by id.
    pub members: BTreeMap<MemberId, Member>,
    /// The voters. In joint consensus this is the union of both voter sets.
    pub voters: BTreeSet<MemberId>,
    /// The index of the membership entry.
    pub index: Option<LogIndex>,
}

/// Returns the lowest id of a member that is added after the membership entry at this index.
pub(super) fn id_after(membership_at: Option<LogIndex>) -> MemberId {
    INITIAL_MEMBERS_MAX + 1 + membership_at.unwrap_or_default()
}

impl Membership {
    /// Returns whether a member with this id was added after these members, or will be.
    pub fn precedes(&self, id: MemberId) -> bool {
        id >= id_after(self.index)
    }

    /// Returns the id of the member with a name.
    pub fn named(&self, name: &str) -> Result<MemberId, MembershipError> {
        let found = self.members.iter().find(|(_, member)| member.name == name);
        found
            .map(|(id, _)| *id)
            .ok_or_else(|| MembershipError::Unknown {
                name: name.chars().take(80).collect(),
                names: self.names(self.members.keys()).join(", "),
            })
    }

    /// Returns the name of a member.
    pub fn name(&self, id: MemberId) -> String {
        self.members
            .get(&id)
            .map_or_else(|| id.to_string(), |member| member.name.clone())
    }

    /// Returns the names of members, for messages.
    pub fn names<'a>(&self, ids: impl IntoIterator<Item = &'a MemberId>) -> Vec<String> {
        ids.into_iter().map(|id| self.name(*id)).collect()
    }

    /// Returns the id for the next new member. After a restore, the config may have ids above those that the
    /// membership's index allows, so the highest id counts too.
    pub(super) fn next_id(&self) -> MemberId {
        let highest = self.members.keys().max().copied().unwrap_or_default();
        id_after(self.index).max(highest + 1)
    }

    /// Checks whether a new member may be added.
    pub(super) fn admit(&self, new: &Member) -> Result<(), MembershipError> {
        if !is_member_name(&new.name) {
            return Err(MembershipError::Name(new.name.chars().take(80).collect()));
        }
        if self.members.len() as MemberId >= INITIAL_MEMBERS_MAX {
            return Err(MembershipError::TooMany);
        }
        for old in self.members.values() {
            let key = |member: &Member| member.public_key.to_string();
            // Port 0 means that the address is unknown, so it collides with nothing.
            let addresses = [
                ("peer address", &new.peer_address),
                ("RPC address", &new.rpc_address),
            ];
            let taken = [("name", &new.name, vec![&old.name])]
                .into_iter()
                .chain(
                    addresses
                        .into_iter()
                        .filter(|(_, address)| !address.ends_with(":0"))
                        .map(|(what, address)| {
                            (what, address, vec![&old.peer_address, &old.rpc_address])
                        }),
                )
                .find(|(_, value, theirs)| theirs.contains(value))
                .map(|(what, value, _)| (what, value.clone()));
            let same_key = (old.public_key == new.public_key).then(|| ("public key", key(new)));
            if let Some((what, value)) = same_key.or(taken) {
                return Err(MembershipError::Taken {
                    what: what.to_owned(),
                    value,
                    by: old.name.clone(),
                });
            }
            if is_loopback(&old.peer_address) != is_loopback(&new.peer_address) {
                return Err(MembershipError::Unreachable {
                    address: new.peer_address.clone(),
                    other: old.name.clone(),
                    theirs: old.peer_address.clone(),
                });
            }
        }
        Ok(())
    }

    /// Checks that a majority of the voters is `up` after the change, without `leaving` and with `joining`.
    pub(super) fn keeps_majority(
        &self,
        change: &str,
        joining: Option<(MemberId, &str)>,
        leaving: Option<MemberId>,
        up: &BTreeSet<MemberId>,
    ) -> Result<(), MembershipError> {
        let mut voters = self.voters.clone();
        voters.extend(joining.map(|(id, _)| id));
        if let Some(leaving) = leaving {
            voters.remove(&leaving);
        }
        let needed = majority(voters.len());
        let is_up = voters.intersection(up).count();
        if is_up >= needed {
            return Ok(());
        }
        let down = voters.difference(up).map(|id| match joining {
            Some((joining, name)) if joining == *id => name.to_owned(),
            _ => self.name(*id),
        });
        Err(MembershipError::WouldStop {
            change: change.to_owned(),
            voters: voters.len(),
            needed,
            up: is_up,
            down: down.collect(),
        })
    }

    /// Returns the error for a cluster without a leader: too few voters are `up`.
    pub fn no_majority(&self, change: &MemberChange, up: &BTreeSet<MemberId>) -> MembershipError {
        MembershipError::NoMajority {
            change: change.gerund(),
            voters: self.voters.len(),
            needed: majority(self.voters.len()),
            up: self.voters.intersection(up).count(),
            down: self.names(self.voters.difference(up)),
        }
    }
}

impl MemberChange {
    /// Describes the change for an error message, as in "removing node2".
    pub fn gerund(&self) -> String {
        match self {
            Self::Add { member, .. } => format!("adding {}", member.name),
            Self::Promote(name) => format!("promoting {name}"),
            Self::Remove(name) => format!("removing {name}"),
            Self::Transfer(Some(name)) => format!("transferring the leadership to {name}"),
            Self::Transfer(None) => "transferring the leadership".to_owned(),
        }
    }

    /// Returns the affected member if the change has already taken effect; 0 for a removed one.
    pub(super) fn has_happened(&self, membership: &Membership) -> Option<MemberId> {
        let find = |name: &str| membership.named(name).ok();
        match self {
            Self::Add { member, voter } => find(&member.name).filter(|id| {
                membership.members.get(id) == Some(member)
                    && (!voter || membership.voters.contains(id))
            }),
            Self::Promote(name) => find(name).filter(|id| membership.voters.contains(id)),
            Self::Remove(name) => find(name).is_none().then_some(0),
            Self::Transfer(_) => None,
        }
    }
}

#[cfg(test)]
mod tests;
