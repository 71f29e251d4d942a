//! Fits commands to the versions that the members run; see [`Command::requirement`].

use super::ReplicatedLog;
use praline_chain::{Rejection, command::Command};
use praline_types::MemberId;

/// Returns the members that are known not to understand a command.
pub(crate) async fn outdated(log: &dyn ReplicatedLog, command: &Command) -> Vec<MemberId> {
    match command.requirement().protocol() {
        0 => Vec::new(),
        protocol => log.members_before(protocol).await,
    }
}

/// Returns the command, or the older ones that replace it, such that all members understand them.
pub(crate) async fn readable(
    log: &dyn ReplicatedLog,
    command: Command,
    name: impl Fn(MemberId) -> String,
) -> Result<Vec<Command>, Rejection> {
    let (mut unchecked, mut readable) = (vec![command], Vec::new());
    while let Some(command) = unchecked.pop() {
        let outdated = outdated(log, &command).await;
        if outdated.is_empty() {
            readable.push(command);
        } else if let Some(writes) = command.downgrade() {
            unchecked.extend(writes.into_iter().rev().map(Command::Write));
        } else {
            let names: Vec<String> = outdated.into_iter().map(&name).collect();
            return Err(command.requirement().rejection(&names));
        }
    }
    Ok(readable)
}
