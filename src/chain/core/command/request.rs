//! Defines what a member asks of the leader, and the bytes with which that travels.
//!
//! *Invariant.* The bytes of a command never change, because request ids are their hashes, and a
//! retry may reach a member of another version.

use super::{Cheat, Extension, Intent, Rule, Write};
use crate::chaos::ChaosStep;
use alloy::primitives::Bytes;
use serde::{Deserialize, Serialize};

/// A change that a member asks of the leader.
#[derive(Clone, Debug, PartialEq)]
pub struct Command {
    /// What happens.
    pub action: Action,
    rules: Vec<Rule>,
}

/// What a command does.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// The leader turns the write into entries.
    Write(Write),
    /// The leader logs the extension as it is.
    Extension(Extension),
    /// The leader computes a change. The log has only that change.
    Intent(Intent),
    /// The leader keeps a [memo](crate::memo). The log has only the outcomes that store it.
    Memo(Bytes),
}

impl From<Write> for Action {
    fn from(write: Write) -> Self {
        Self::Write(write)
    }
}

impl From<Extension> for Action {
    fn from(extension: Extension) -> Self {
        Self::Extension(extension)
    }
}

impl From<Intent> for Action {
    fn from(intent: Intent) -> Self {
        Self::Intent(intent)
    }
}

impl<T: Into<Action>> From<T> for Command {
    fn from(action: T) -> Self {
        Self {
            action: action.into(),
            rules: Vec::new(),
        }
    }
}

impl Command {
    /// Gives rules to a command that has none. Rules that cannot concern its action are left out.
    pub fn with_rules(mut self, mut rules: Vec<Rule>) -> Self {
        if self.transaction_mut().is_none() {
            rules.retain(|rule| !matches!(rule, Rule::Send(_)));
        }
        if let Action::Write(_)
        | Action::Extension(Extension::AccountCheats(_) | Extension::Chaos(_)) = self.action
            && self.rules.is_empty()
        {
            self.rules = rules;
        }
        self
    }

    /// Returns the decisions that the command leaves to the leader.
    pub fn rules(&self) -> &[Rule] {
        &self.rules
    }

    /// Returns the command's action, if that is a write.
    pub fn as_write(&self) -> Option<&Write> {
        match &self.action {
            Action::Write(write) => Some(write),
            _ => None,
        }
    }

    /// Returns the transaction that the command sends, at once or through a chaos URL.
    pub fn transaction_mut(&mut self) -> Option<&mut Write> {
        match &mut self.action {
            Action::Write(
                write @ (Write::Transaction(_) | Write::Unsigned(_) | Write::Permitted { .. }),
            ) => Some(write),
            Action::Extension(Extension::Chaos(ChaosStep::Send { write, .. })) => Some(write),
            _ => None,
        }
    }
}

/// A command in the form that members send and hash.
#[derive(Clone, Debug, PartialEq)]
pub enum WireCommand {
    /// A write without rules.
    Write(Write),
    /// Any other command.
    Extension(Extension),
}

/// The wire form of a command with rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuledCommand {
    subject: Subject,
    rules: Vec<Rule>,
}

/// The actions that can have rules. An [`Extension`] here would let messages nest without an end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Subject {
    Write(Write),
    AccountCheats(Vec<Cheat>),
    Chaos(ChaosStep),
}

impl Command {
    /// Returns the form that members send and hash.
    pub fn into_wire(self) -> WireCommand {
        let Self { action, rules } = self;
        let subject = match action {
            Action::Write(write) if rules.is_empty() => return WireCommand::Write(write),
            Action::Write(write) => Subject::Write(write),
            Action::Extension(Extension::AccountCheats(cheats)) if !rules.is_empty() => {
                Subject::AccountCheats(cheats)
            }
            Action::Extension(Extension::Chaos(step)) if !rules.is_empty() => Subject::Chaos(step),
            Action::Extension(extension) => return WireCommand::Extension(extension),
            Action::Intent(intent) => return WireCommand::Extension(Extension::Intent(intent)),
            Action::Memo(memo) => return WireCommand::Extension(Extension::Memo(memo)),
        };
        WireCommand::Extension(Extension::Ruled(Box::new(RuledCommand { subject, rules })))
    }
}

impl WireCommand {
    /// Returns the command that another member has sent.
    pub fn into_command(self) -> Command {
        match self {
            Self::Write(write) => write.into(),
            Self::Extension(Extension::Intent(intent)) => intent.into(),
            Self::Extension(Extension::Memo(memo)) => Action::Memo(memo).into(),
            Self::Extension(Extension::Ruled(ruled)) => {
                let RuledCommand { subject, rules } = *ruled;
                let action = match subject {
                    Subject::Write(write) => write.into(),
                    Subject::AccountCheats(cheats) => Extension::AccountCheats(cheats).into(),
                    Subject::Chaos(step) => Extension::Chaos(step).into(),
                };
                Command { action, rules }
            }
            Self::Extension(extension) => extension.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_action_arrives_with_its_rules() {
        let actions = [
            Write::Replay.into(),
            Extension::AccountCheats(vec![Cheat::Snapshot]).into(),
            Extension::SeparateSnapshots.into(),
            Intent::ClearMocks.into(),
            Action::Memo(Bytes::from_static(&[1])),
        ];
        for action in actions {
            for rules in [Vec::new(), vec![Rule::NonceOnlyRises]] {
                let command = Command::from(Action::clone(&action)).with_rules(rules);
                assert_eq!(command.clone().into_wire().into_command(), command);
            }
        }
    }
}
