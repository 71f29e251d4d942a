//! Sends fault commands to members. The others receive them as [`MessageKind::Fault`].

use super::{
    command::{FaultCommand, FaultError},
    table::Faults,
};
use alloy::primitives::Bytes;
use futures::future::{BoxFuture, Either, FutureExt, join_all, select};
use parking_lot::RwLock;
use praline_consensus::{MessageKind, PeerError, PeerService, Transport};
use praline_types::{Member, MemberId};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The timeout of a command to a member.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause between two looks at a missing connection, and their number. A member that has just started serves
/// clients before all others have connected to it.
const CONNECT_PAUSE: Duration = Duration::from_millis(20);
const CONNECT_PAUSES_MAX: u32 = 25;
/// The delay of a kill, so that the response is sent first.
const RESPONSE_PAUSE: Duration = Duration::from_millis(50);

/// Ends the process of the member at once.
pub type OnKill = Arc<dyn Fn() + Send + Sync>;

/// The members' responses to commands, by name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    /// The members that executed the command.
    pub applied: Vec<String>,
    /// The members that are not reachable or accept no commands.
    pub unreachable: Vec<String>,
    /// The active faults, for [`FaultCommand::List`].
    pub active: Vec<(String, Vec<FaultCommand>)>,
}

/// Sends fault commands and executes those for this node.
#[derive(derive_more::Debug)]
#[debug("Control(id: {:?}, faults: {:?})", id, faults)]
pub struct Control {
    id: MemberId,
    members: RwLock<BTreeMap<MemberId, Member>>,
    transport: Arc<dyn Transport>,
    faults: Faults,
    on_kill: OnKill,
}

impl Control {
    /// Starts fault injection on member `id`, which then accepts commands of the others.
    pub fn start(
        id: MemberId,
        members: BTreeMap<MemberId, Member>,
        transport: Arc<dyn Transport>,
        faults: Faults,
        on_kill: OnKill,
    ) -> Arc<Self> {
        let service = CommandService {
            faults: faults.clone(),
            on_kill: Arc::clone(&on_kill),
        };
        transport.serve(MessageKind::Fault, Some(Arc::new(service)));
        Arc::new(Self {
            id,
            members: RwLock::new(members),
            transport,
            faults,
            on_kill,
        })
    }

    /// Returns the active faults of this node.
    pub fn own(&self) -> Vec<FaultCommand> {
        self.faults.active()
    }

    /// Returns the faults of this node.
    pub fn faults(&self) -> &Faults {
        &self.faults
    }

    /// Replaces the members.
    pub fn set_members(&self, members: BTreeMap<MemberId, Member>) {
        *self.members.write() = members;
    }

    /// Returns the ids of all members.
    pub fn all(&self) -> Vec<MemberId> {
        self.members.read().keys().copied().collect()
    }

    /// Returns the id of the member with a name.
    pub fn member(&self, name: &str) -> Result<MemberId, FaultError> {
        let members = self.members.read();
        let found = members.iter().find(|(_, member)| member.name == name);
        found
            .map(|(id, _)| *id)
            .ok_or_else(|| FaultError::UnknownMember {
                name: name.chars().take(80).collect(),
                names: (members.values())
                    .map(|member| format!("`{}`", member.name))
                    .collect::<Vec<_>>()
                    .join(", "),
            })
    }

    /// Returns the name of a member.
    pub fn name(&self, id: MemberId) -> String {
        self.members
            .read()
            .get(&id)
            .map_or_else(|| id.to_string(), |member| member.name.clone())
    }

    /// Returns the cuts that separate these groups. Members in no group form one more group.
    pub fn partition(
        &self,
        groups: &[Vec<String>],
    ) -> Result<Vec<(MemberId, Vec<MemberId>)>, FaultError> {
        let mut group_of = BTreeMap::new();
        for (number, group) in groups.iter().enumerate() {
            for name in group {
                if group_of.insert(self.member(name)?, number).is_some() {
                    return Err(FaultError::InTwoGroups(name.clone()));
                }
            }
        }
        let group = |id: &MemberId| group_of.get(id).copied().unwrap_or(groups.len());
        let members = self.members.read();
        let cuts = members.keys().map(|id| {
            let apart = |other: &&MemberId| group(other) != group(id);
            (*id, members.keys().filter(apart).copied().collect())
        });
        Ok(cuts.collect())
    }

    /// Sends all commands concurrently and returns the responses.
    pub async fn send(&self, commands: Vec<(MemberId, FaultCommand)>) -> Report {
        let responses = commands.into_iter().map(|(to, command)| async move {
            let active = if to == self.id {
                Some(self.apply(&command))
            } else {
                self.send_one(to, &command).await
            };
            (to, active)
        });
        let mut report = Report::default();
        for (to, active) in join_all(responses).await {
            let name = self.name(to);
            match active {
                Some(active) => {
                    report.active.push((name.clone(), active));
                    report.applied.push(name);
                }
                None => report.unreachable.push(name),
            }
        }
        report
    }

    fn apply(&self, command: &FaultCommand) -> Vec<FaultCommand> {
        apply(&self.faults, &self.on_kill, command)
    }

    async fn send_one(&self, to: MemberId, command: &FaultCommand) -> Option<Vec<FaultCommand>> {
        let request = postcard::to_vec(command).ok()?;
        let environment = self.faults.environment();
        for _ in 0..CONNECT_PAUSES_MAX {
            // The page asks for the list all the time, also while a member is down.
            if *command == FaultCommand::List || self.transport.reachable(to) {
                break;
            }
            environment.sleep(CONNECT_PAUSE).await;
        }
        let response = self.transport.send(to, MessageKind::Fault, request.into());
        match select(response, environment.sleep(RESPONSE_TIMEOUT)).await {
            // On a busy machine, a kill overtakes its response.
            Either::Left((Err(PeerError::Lost(_)), _)) if *command == FaultCommand::Kill => {
                Some(Vec::new())
            }
            Either::Left((response, _)) => postcard::from_bytes(&response.ok()?).ok(),
            Either::Right(_) => None,
        }
    }
}

fn apply(faults: &Faults, on_kill: &OnKill, command: &FaultCommand) -> Vec<FaultCommand> {
    tracing::info!(?command, "injecting a fault");
    if *command == FaultCommand::Kill {
        let on_kill = Arc::clone(on_kill);
        let environment = faults.environment();
        let pause = environment.sleep(RESPONSE_PAUSE);
        environment.spawn(Box::pin(async move {
            pause.await;
            on_kill();
        }));
    } else {
        faults.apply(command);
    }
    faults.active()
}

/// Accepts the commands of other members.
struct CommandService {
    faults: Faults,
    on_kill: OnKill,
}

impl PeerService for CommandService {
    fn handle(&self, _from: MemberId, request: Bytes) -> BoxFuture<'static, Bytes> {
        // An unreadable command gets an empty response.
        let response = postcard::from_bytes(&request)
            .ok()
            .map(|command| apply(&self.faults, &self.on_kill, &command))
            .and_then(|active| postcard::to_vec(&active).ok())
            .unwrap_or_default();
        futures::future::ready(response.into()).boxed()
    }
}
