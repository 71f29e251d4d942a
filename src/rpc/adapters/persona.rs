//! Describes an imitated node by its differences from Praline.

use super::{Translation, anvil, ganache, ganache6, hardhat};
use crate::protocol::{conventions::Conventions, like::Like};
use praline_chain::{command::Rule, spec::habits::Habits};

/// The names of methods, with what applies to each of them.
pub(super) type ByMethod<T> = &'static [(&'static [&'static str], T)];

/// The behaviour that tools expect of a dev node.
#[derive(Debug)]
#[allow(clippy::struct_excessive_bools)] // independent habits, not the states of one machine
pub struct Persona {
    /// The value of `--like`.
    pub name: &'static str,
    /// The executable or symlink names that select it.
    pub programs: &'static [&'static str],
    /// The first line of `--version`.
    pub version: &'static str,
    /// The config keys with different defaults, and their values in flag syntax.
    pub defaults: &'static [(&'static str, &'static str)],
    /// Whether an ephemeral chain has the accounts of a random mnemonic.
    pub has_random_accounts: bool,
    /// Whether artifacts are loaded from the Hardhat project that contains the working directory.
    pub(crate) finds_artifacts: bool,
    /// Whether a start does what anvil's does: it prints anvil's lines, and gives block 1 the
    /// chosen base fee.
    pub starts_like_anvil: bool,
    /// The lines that follow the first one of `--version`. Cannon reads the date to refuse old
    /// builds.
    pub build_lines: &'static str,
    /// Whether a start does what ganache's does: it locks the accounts on request, mines a block on
    /// top of a fork, and gives an ephemeral chain a network id of its own.
    pub starts_like_ganache: bool,
    /// Whether it does so as version 6, which reads flags and begins a chain in its own way.
    pub starts_like_ganache_6: bool,
    /// The habits that the chain itself has to know.
    pub habits: Habits,
    /// The persona whose tables apply to the methods without a row here.
    pub(super) base: Option<&'static Self>,
    pub(super) conventions: Conventions,
    /// The rules that the leader applies to a method's write.
    pub(super) rules: ByMethod<&'static [Rule]>,
    /// The rules of all other methods. They concern only transactions.
    pub(super) send_rules: &'static [Rule],
    pub(super) translations: ByMethod<Translation>,
    /// The JSON of results that never change.
    pub(super) constants: ByMethod<&'static str>,
}

/// Praline without `--like`.
pub(super) const OWN: Persona = Persona {
    name: "praline",
    programs: &[],
    version: "",
    defaults: &[],
    has_random_accounts: false,
    finds_artifacts: false,
    starts_like_anvil: false,
    build_lines: "",
    starts_like_ganache: false,
    starts_like_ganache_6: false,
    habits: Habits::NONE,
    base: None,
    conventions: Conventions::OWN,
    rules: &[],
    send_rules: &[],
    translations: &[],
    constants: &[],
};

impl Persona {
    /// Returns a persona for each value of `--like`.
    pub fn all() -> impl Iterator<Item = &'static Self> {
        Like::ALL.map(Like::persona).into_iter()
    }

    /// Returns the persona for a value of `--like`.
    pub fn named(name: &str) -> Option<&'static Self> {
        Self::all().find(|persona| persona.name == name)
    }

    /// Returns [`Self::defaults`], after those of the persona that this one builds on.
    pub fn all_defaults(&self) -> Vec<(&'static str, &'static str)> {
        [
            self.base.map_or(&[][..], |base| base.defaults),
            self.defaults,
        ]
        .concat()
    }

    /// Returns a method's row in one of the tables.
    pub(super) fn row<T: Copy>(&self, table: fn(&Self) -> ByMethod<T>, method: &str) -> Option<T> {
        match table(self)
            .iter()
            .find(|(names, _)| names.contains(&method))
        {
            Some((_, value)) => Some(*value),
            None => self.base?.row(table, method),
        }
    }
}

impl Like {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Anvil, Self::Ganache, Self::Hardhat, Self::Ganache6];

    /// Returns what tools expect of this node.
    pub const fn persona(self) -> &'static Persona {
        match self {
            Self::Anvil => &anvil::PERSONA,
            Self::Ganache => &ganache::PERSONA,
            Self::Ganache6 => &ganache6::PERSONA,
            Self::Hardhat => &hardhat::PERSONA,
        }
    }
}
