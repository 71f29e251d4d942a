//! Refuses the writes for which there is no room.
//!
//! *Invariant.* Only the leader refuses, before it proposes. A member applies a committed entry whatever its memory.

use super::Producer;
use praline_chain::{
    Rejection,
    command::{Command, Growth},
};

impl Producer {
    /// Checks that the chain may get another block.
    pub(super) fn check_room(&self) -> Result<(), Rejection> {
        self.log.check_room()?;
        self.check_memory()
    }

    pub(super) fn check_room_for(&self, command: &Command) -> Result<(), Rejection> {
        if command.growth() == Growth::Frees {
            return Ok(());
        }
        self.log.check_room_for(command)?;
        if command.growth() == Growth::Adds {
            self.check_memory()
        } else {
            Ok(())
        }
    }

    /// Checks the memory of each process that would apply an entry. A branch has no contact with other members.
    fn check_memory(&self) -> Result<(), Rejection> {
        let shortage = match self
            .environment
            .memory()
            .filter(crate::environment::MemoryUse::is_full)
        {
            Some(memory) => Some(format!("the node is short of memory: {memory}")),
            None => self
                .shared
                .contact
                .get()
                .and_then(|contact| contact.memory_shortage()),
        };
        shortage.map_or(Ok(()), |shortage| {
            Err(Rejection::InvalidValue(format!(
                "{shortage}; revert or reset the chain, drop snapshots, delete branches or named chains, or give the node more memory"
            )))
        })
    }
}
