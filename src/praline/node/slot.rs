//! Chooses the member that `praline node` runs: the given one, or the first free one of the config.
//!
//! A process holds the lock of the data directory and the RPC port. So processes that start at the same time get
//! different members: a process that finds a directory locked tries the next member.

use super::{
    NodeError,
    dir::data_dir::{DataLocation, DataRoot},
    listeners::{Listeners, PortChoice},
};
use crate::config::Config;
use praline_types::MemberId;
use std::path::Path;

/// A member that this process may run.
#[derive(Debug)]
pub(crate) struct Slot {
    /// Its number.
    pub(crate) member: MemberId,
    /// The locked directory.
    pub(crate) data: DataLocation,
    /// The bound sockets.
    pub(crate) listeners: Listeners,
}

/// Takes the member `name`, or the first free one.
pub(crate) fn take(config: &Config, root: &Path, name: Option<&str>) -> Result<Slot, NodeError> {
    let root = DataRoot::Kept(root.to_owned());
    let names = || -> Vec<&str> {
        config
            .members
            .iter()
            .map(|member| member.member.name.as_str())
            .collect()
    };
    match name {
        Some(name) => {
            let index = config
                .members
                .iter()
                .position(|member| member.member.name == name);
            let index = index.ok_or_else(|| NodeError::UnknownMember {
                config: config.name(),
                name: name.to_owned(),
                names: names().join(", "),
            })?;
            claim_member(config, index, &root)
        }
        None if !config.is_on_one_machine() => Err(NodeError::SlotUnknown {
            config: config.name(),
            names: names().join(", "),
        }),
        None => claim_first(config, &root),
    }
}

fn claim_member(config: &Config, index: usize, root: &DataRoot) -> Result<Slot, NodeError> {
    let member = &config.members[index];
    let data = root.member(&member.member.name)?;
    let listeners = Listeners::bind(config, member, PortChoice::Config)?;
    Ok(Slot {
        member: member.id,
        data,
        listeners,
    })
}

fn claim_first(config: &Config, root: &DataRoot) -> Result<Slot, NodeError> {
    let mut reasons = Vec::new();
    for index in 0..config.members.len() {
        let name = &config.members[index].member.name;
        match claim_member(config, index, root) {
            Ok(slot) => return Ok(slot),
            Err(NodeError::DataInUse(_)) => reasons.push(format!("{name} is running")),
            Err(NodeError::Listen { address, .. }) => {
                reasons.push(format!("the address {address} of {name} is in use"));
            }
            Err(other) => return Err(other),
        }
    }
    Err(NodeError::NoFreeSlot {
        config: config.name(),
        reasons: reasons.join(", "),
    })
}
