//! Refuses the writes for which there is no room.
//!
//! *Invariant.* Only the leader refuses, before it proposes. A member applies a committed entry whatever its memory.

use super::Producer;
use praline_chain::{
    Rejection,
    archive::ContractsChange,
    catalogue::CatalogueChange,
    chaos::ChaosStep,
    command::{Cheat, Command, Extension, Intent, Write},
};

/// Returns whether a command removes something, or only completes such a call, so that even a full chain accepts it.
fn frees_room(command: &Command) -> bool {
    matches!(
        command,
        Command::Extension(
            Extension::DropSnapshots { .. }
                | Extension::Intent(Intent::SetHead(_))
                | Extension::Memo(_)
        ) | Command::Write(Write::Cheat(
            Cheat::Revert { .. }
                | Cheat::Rollback { .. }
                | Cheat::Reset
                | Cheat::DropTransaction { .. }
                | Cheat::DropTransactionsOf { .. }
                | Cheat::DropAllTransactions
        ))
    )
}

/// Returns whether a client's command adds data. Settings add none, and the reads of a fork need its facts.
fn adds_data(command: &Command) -> bool {
    match command {
        Command::Write(Write::Cheat(cheat)) => matches!(
            cheat,
            Cheat::Snapshot
                | Cheat::FurtherSnapshot
                | Cheat::SetBalance { .. }
                | Cheat::AddBalance { .. }
                | Cheat::SetCode { .. }
                | Cheat::SetNonce { .. }
                | Cheat::SetStorageAt { .. }
        ),
        Command::Write(write) => !matches!(
            write,
            Write::Fork { .. }
                | Write::Facts(_)
                | Write::Replay
                | Write::Start(_)
                | Write::LoadFirst { .. }
                | Write::Token(_)
        ),
        Command::Extension(Extension::Catalogue(change)) => {
            matches!(**change, CatalogueChange::Create { .. })
        }
        Command::Extension(Extension::Contracts(change)) => {
            matches!(**change, ContractsChange::Remember { .. })
        }
        Command::Extension(extension) => matches!(
            extension,
            Extension::AccountCheats(_)
                | Extension::Mocks(_)
                | Extension::Intent(_)
                | Extension::Chaos(ChaosStep::Send { .. })
        ),
    }
}

impl Producer {
    /// Checks that the chain may get another block.
    pub(super) fn check_room(&self) -> Result<(), Rejection> {
        self.log.check_room()?;
        self.check_memory()
    }

    pub(super) fn check_room_for(&self, command: &Command) -> Result<(), Rejection> {
        if frees_room(command) {
            return Ok(());
        }
        self.log.check_room_for(command)?;
        if adds_data(command) {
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
