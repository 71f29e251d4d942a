//! Passes changes of the membership on to the network.
//!
//! *Invariants.* The config names the members until the cluster has been bootstrapped; afterwards the log does. The
//! config still gives the addresses of its members, because they may have changed, and differ from machine to machine.
//! A new member may connect at once. A removed one keeps its connections for [`REMOVAL_GRACE`], so that it receives the
//! response to its request.

use crate::{config::MemberSettings, environment::Environment};
use openraft::AsyncRuntime;
use praline_consensus::{Consensus, Membership};
use praline_types::{Member, MemberId};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The time for which the connections of a removed member stay open.
const REMOVAL_GRACE: Duration = Duration::from_millis(300);

/// The members at one time.
#[derive(Clone, Debug)]
pub struct MembersChange {
    /// The members, by id.
    pub members: BTreeMap<MemberId, Member>,
    /// The members that may have connections: also those that were removed a moment ago.
    pub connected: BTreeMap<MemberId, Member>,
}

/// Follows the members in the log until the consensus stops, and calls `on_change` with each change.
pub(crate) fn follow_members<RT: AsyncRuntime>(
    consensus: &Consensus<RT>,
    config: Arc<MemberSettings>,
    environment: &Arc<dyn Environment>,
    on_change: impl Fn(MembersChange) + Send + Sync + 'static,
) {
    let mut watch = consensus.watch_membership();
    let clock = Arc::clone(environment);
    environment.spawn(Box::pin(async move {
        let mut follower = Follower {
            config,
            known: None,
        };
        while let Some(membership) = watch.changed().await {
            if membership.members.is_empty() {
                continue;
            }
            let members = follower.located(&membership);
            let old = follower.known.as_ref().map(|known| follower.located(known));
            follower.log(membership);
            let mut connected = members.clone();
            for (id, member) in old.into_iter().flatten() {
                connected.entry(id).or_insert(member);
            }
            let has_removed = connected.len() > members.len();
            on_change(MembersChange {
                members: members.clone(),
                connected,
            });
            if has_removed {
                clock.sleep(REMOVAL_GRACE).await;
                on_change(MembersChange {
                    members: members.clone(),
                    connected: members,
                });
            }
        }
    }));
}

struct Follower {
    config: Arc<MemberSettings>,
    known: Option<Membership>,
}

impl Follower {
    fn located(&self, membership: &Membership) -> BTreeMap<MemberId, Member> {
        let members = membership.members.iter();
        members
            .map(|(id, member)| (*id, self.config.located(member.clone())))
            .collect()
    }

    /// Logs the difference.
    fn log(&mut self, membership: Membership) {
        let own = self.config.id;
        let names = |ids: &BTreeMap<MemberId, Member>| -> String {
            let names: Vec<&str> = ids.values().map(|member| member.name.as_str()).collect();
            names.join(", ")
        };
        match &self.known {
            None => {
                let same = membership.members.keys().eq(self.config.members.keys());
                if !same {
                    tracing::info!(
                        "the members are {} by the log, and {} by the config; the log counts",
                        names(&membership.members),
                        names(&self.config.members)
                    );
                }
            }
            Some(known) => {
                for (id, member) in &membership.members {
                    let votes = membership.voters.contains(id);
                    if !known.members.contains_key(id) {
                        tracing::info!(member = member.name, votes, "a member was added");
                    } else if votes != known.voters.contains(id) {
                        tracing::info!(member = member.name, votes, "a member's vote changed");
                    }
                }
                for (id, member) in &known.members {
                    if !membership.members.contains_key(id) {
                        tracing::info!(member = member.name, "a member was removed");
                    }
                }
            }
        }
        let was_in = (self.known.as_ref()).map_or(!membership.precedes(own), |known| {
            known.members.contains_key(&own)
        });
        if was_in && !membership.members.contains_key(&own) {
            tracing::warn!("this node was removed from the cluster; shut it down");
        }
        self.known = Some(membership);
    }
}
