//! Refuses the writes for which there is no room.
//!
//! *Invariant.* Only the leader refuses, before it proposes. A member applies a committed entry whatever its memory.

use super::Producer;
use crate::message::Submitted;
use praline_chain::command::{Command, Growth};

impl Producer {
    /// Checks that the chain may get another block, for a request that may have some already.
    pub(super) fn check_room(&self, has_begun: bool) -> Result<(), Submitted> {
        self.log.check_room().map_err(Submitted::Rejected)?;
        self.check_memory(has_begun)
    }

    pub(super) fn check_room_for(&self, command: &Command) -> Result<(), Submitted> {
        if command.growth() == Growth::Frees {
            return Ok(());
        }
        self.log
            .check_room_for(command)
            .map_err(Submitted::Rejected)?;
        if command.growth() == Growth::Adds {
            self.check_memory(false)
        } else {
            Ok(())
        }
    }

    /// Turns a write away as an overloaded leader does. Its router then waits for the shortage to
    /// pass, so that the writes that free memory are not held up here.
    fn check_memory(&self, may_happen: bool) -> Result<(), Submitted> {
        match self.shared.memory_shortage(&*self.environment) {
            None => Ok(()),
            Some(_) => Err(Submitted::NotLeader {
                leader: Some(self.log.id()),
                may_happen,
            }),
        }
    }
}
