//! Divides a node's filters among the groups of callers, and among the tokens.

use crate::{
    context::caller::Caller,
    protocol::{
        error::RpcError,
        limits::{Group, Limit, Limits},
    },
};
use parking_lot::Mutex;
use praline_types::{ByteBudget, Reservation};
use std::sync::{Arc, Weak};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The client against whose quota a filter counts.
#[derive(Clone, Debug)]
pub(crate) struct Owner {
    pub(super) group: Group,
    /// The name of its token, in [`Group::TokenHolders`].
    pub(super) token: Option<String>,
}

impl Owner {
    /// Returns the owner that another member has named.
    pub(super) fn received(group: Group, token: Option<String>) -> Self {
        Self {
            group: group.with_token(token.is_some()),
            token,
        }
    }
}

impl From<Group> for Owner {
    fn from(group: Group) -> Self {
        Self { group, token: None }
    }
}

impl From<&Caller> for Owner {
    fn from(caller: &Caller) -> Self {
        let group = caller.quota.group;
        let grant = caller
            .grant
            .as_ref()
            .filter(|_| group == Group::TokenHolders);
        Self {
            group,
            token: grant.map(|grant| grant.name().to_owned()),
        }
    }
}

/// A filter's place within the quotas of its owner, which is free again on drop.
#[derive(Debug)]
pub(super) struct Place {
    _criteria: Reservation,
    _of_group: OwnedSemaphorePermit,
    of_token: Option<OwnedSemaphorePermit>,
}

/// The filter quota of one group of clients.
#[derive(Debug)]
struct Room {
    count: Limit,
    criteria_bytes: Limit,
    permits: Arc<Semaphore>,
    /// The memory budget for the criteria of filters and subscriptions. It is separate, so that criteria cannot use up
    /// the memory for events.
    criteria_budget: ByteBudget,
}

/// The quotas of a node, which all its chains share.
#[derive(Debug)]
pub(super) struct Rooms {
    /// Indexed by [`Group`].
    groups: [Room; Group::ALL.len()],
    per_token: Limit,
    /// The permits of the tokens that have filters.
    tokens: Mutex<Vec<(String, Weak<Semaphore>)>>,
}

impl Rooms {
    pub(super) fn new(limits: &Limits) -> Self {
        let room = |group| {
            // All tokens together get twice as many filters as one of them.
            let count = limits.filters(if group == Group::TokenHolders {
                Group::Local
            } else {
                group
            });
            let criteria_bytes = limits.criteria_bytes(group);
            Room {
                count,
                criteria_bytes,
                permits: Arc::new(Semaphore::new(count.value)),
                criteria_budget: ByteBudget::new(criteria_bytes.value),
            }
        };
        Self {
            groups: Group::ALL.map(room),
            per_token: limits.filters(Group::TokenHolders),
            tokens: Mutex::default(),
        }
    }

    /// Returns a test for whether three quarters of an owner's filters, or of their memory, are in use now.
    pub(super) fn scarcity(&self) -> impl Fn(&Owner, &Place) -> bool {
        let is_low =
            |permits: &Semaphore, count: Limit| permits.available_permits() <= count.value / 4;
        let groups = self.groups.each_ref().map(|room| {
            is_low(&room.permits, room.count)
                || room
                    .criteria_budget
                    .reserve(room.criteria_bytes.value / 4)
                    .is_none()
        });
        move |owner, place| {
            groups[owner.group as usize]
                || place
                    .of_token
                    .as_ref()
                    .is_some_and(|permit| is_low(permit.semaphore(), self.per_token))
        }
    }

    pub(super) fn reserve(&self, bytes: usize, group: Group) -> Result<Reservation, RpcError> {
        let room = &self.groups[group as usize];
        room.criteria_budget.reserve(bytes).ok_or_else(|| {
            RpcError::server(format!(
                "the filters and subscriptions of this node take too much memory: the limit in bytes is {}; remove some",
                room.criteria_bytes
            ))
        })
    }

    /// Returns a place for a filter whose criteria have this size.
    pub(super) fn place(&self, owner: &Owner, bytes: usize) -> Result<Place, RpcError> {
        let room = &self.groups[owner.group as usize];
        let take = |permits: Arc<Semaphore>, whose: &str, count: Limit| {
            permits.try_acquire_owned().map_err(|_| {
                RpcError::server(format!(
                    "too many filters: the limit of this {whose} is {count}; uninstall some"
                ))
            })
        };
        let of_token = owner
            .token
            .as_deref()
            .map(|token| take(self.permits_of(token), "token", self.per_token));
        Ok(Place {
            of_token: of_token.transpose()?,
            _criteria: self.reserve(bytes, owner.group)?,
            _of_group: take(Arc::clone(&room.permits), "node", room.count)?,
        })
    }

    fn permits_of(&self, token: &str) -> Arc<Semaphore> {
        let mut tokens = self.tokens.lock();
        tokens.retain(|(_, permits)| permits.strong_count() > 0);
        let found = tokens
            .iter()
            .filter(|(name, _)| name == token)
            .find_map(|(_, permits)| permits.upgrade());
        found.unwrap_or_else(|| {
            let permits = Arc::new(Semaphore::new(self.per_token.value));
            tokens.push((token.to_owned(), Arc::downgrade(&permits)));
            permits
        })
    }
}
