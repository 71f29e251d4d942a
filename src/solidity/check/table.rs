//! Lists the values of a check under their names, and says where each came from.

use super::{
    Check, CheckedValue, Origin, Site, Surroundings, Writer,
    branches::Decision,
    hashes,
    names::{NUMBER, Named, Names},
    operands::{Label, Operands},
    readable,
    terms::{Kind, Term},
};
use crate::{storage::Type, syntax::tokens};
use alloy::primitives::U256;
use praline_chain::view::StoredBits;
use std::collections::HashSet;

/// The limit on the values of a check. `docs/limits.md` states it.
const VALUES_MAX: usize = 12;
/// The limit on the terms whose inputs are searched, each once for any set of its bits.
const VISITS_MAX: usize = 4_000;

/// Returns whether an operand needs its source text beside its own name. A helper may give an
/// argument the name of another one, a local may hold the old value of the other operand, and a
/// conversion may change the sign.
fn could_mislead(named: &Named<'_>, label: &Label, operands: &Operands) -> bool {
    let Label::Source(text) = label else {
        return false;
    };
    let mut labels = operands.terms.iter().map(|(_, label)| label);
    *text != named.name
        && ((matches!(named.origin, Origin::Argument) && tokens(text).count() == 1)
            || labels.any(|other| matches!(other, Label::Source(other) if *other == named.name))
            || (named.value.bit(255) && operands.is_signed == Some(!named.kind.starts_with("int"))))
}

/// The type in which values without a known one are shown.
#[derive(Clone, Copy)]
struct Shown<'t> {
    kind: &'t str,
    declared: Option<&'t Type>,
}

pub(super) struct Table<'a, 'n> {
    site: &'a Site<'a>,
    surroundings: Surroundings<'a, 'n>,
    names: Names<'a, 'n>,
    visited: HashSet<(usize, U256)>,
    values: Vec<CheckedValue>,
    /// The number of values that the operand in turn may fill the table to.
    limit: usize,
    /// Whether the next values are the inputs of a listed one.
    is_input: bool,
    is_truncated: bool,
}

impl<'a, 'n> Table<'a, 'n> {
    pub(super) fn new(
        site: &'a Site<'a>,
        names: Names<'a, 'n>,
        surroundings: Surroundings<'a, 'n>,
    ) -> Self {
        Self {
            site,
            surroundings,
            names,
            visited: HashSet::new(),
            values: Vec::new(),
            limit: VALUES_MAX,
            is_input: false,
            is_truncated: false,
        }
    }

    pub(super) fn into_check(mut self, decision: &Decision<'_>) -> Check {
        self.add_returned_false();
        let names = self.surroundings.names;
        let values: Vec<_> = self
            .values
            .into_iter()
            .flat_map(|value| hashes::with_inputs(value, self.site.operations, names))
            .collect();

        // A helper that only reverts has its guard in the caller.
        let is_in_caller = decision
            .condition
            .as_ref()
            .zip(self.site.stack.last())
            .is_some_and(|(condition, top)| !condition.is_in(top.function));

        Check {
            statement: decision.statement.clone(),
            values,
            is_truncated: self.is_truncated,
            frame: is_in_caller.into(),
        }
    }

    /// Adds the result of the last call if it is `false`, which a list that shows only the call's
    /// success or the size of its result would hide.
    fn add_returned_false(&mut self) {
        let is_about_call = |value: &CheckedValue| {
            value.name.starts_with("success of ") || value.name == "returndatasize()"
        };
        if let Some(call) = self.site.operations.calls.back()
            && call.output[..] == [0; 32]
            && self.values.iter().any(is_about_call)
            && let Some((name, kind)) = self.names.result(call, 0)
            && kind == "bool"
            && self.values.iter().all(|value| value.name != name)
        {
            let mut returned = CheckedValue::fact(
                &name,
                U256::ZERO,
                "false".to_owned(),
                "returned without a revert",
            );
            returned.origin = Origin::Call;
            self.values.insert(0, returned);
        }
    }

    pub(super) fn add_operands(&mut self, operands: &Operands, statement: &str) {
        let terms = || operands.terms.iter().map(|(term, _)| term);
        let typed =
            terms().find_map(|term| self.names.name(term).filter(|named| !named.kind.is_empty()));
        let kind = match (operands.is_signed, typed.as_ref().map(|named| &*named.kind)) {
            (Some(true), _) => "int256",
            (Some(false), Some(kind)) if kind.starts_with("int") => NUMBER,
            (_, Some(kind)) => kind,
            (Some(false), None) => NUMBER,
            (None, None) if terms().any(|term| self.names.is_signed(term, 0)) => "int256",
            (None, None) => "",
        };
        let declared = typed.as_ref().and_then(|named| Some(named.stored?.0));
        let shown = Shown { kind, declared };
        let first = self.values.len();
        for (term, label) in &operands.terms {
            // One long computation must leave room for the other operands.
            self.limit = VALUES_MAX.min(self.values.len() + VALUES_MAX / 2);
            self.is_input = false;
            if let Some(named) = self
                .names
                .name(term)
                .filter(|named| !could_mislead(named, label, operands))
            {
                self.add(named, shown);
                continue;
            }
            let name = match label {
                Label::Source(text) => Some(text.clone()),
                // The statement names the member of an enum with which it compares.
                Label::Role(_)
                    if term.is_constant
                        && declared
                            .and_then(|kind| kind.choice(term.value))
                            .is_some_and(|member| statement.contains(&member)) =>
                {
                    None
                }
                Label::Role(role) => {
                    let formula = self.names.formula(term, 0).filter(|_| !term.is_constant);
                    Some(formula.unwrap_or_else(|| (*role).to_owned()))
                }
                Label::Hidden => None,
            };
            if let Some(name) = name {
                let (value, origin) = (term.value, Origin::Computed);
                self.add(
                    Named {
                        name,
                        kind: String::new(),
                        value,
                        origin,
                        stored: None,
                    },
                    shown,
                );
                self.is_input = true;
            }
            self.add_inputs(term, U256::MAX);
        }
        readable::annotate(
            self.values.get_mut(first..).unwrap_or_default(),
            self.site,
            self.surroundings.names,
        );
    }

    /// Adds the named values that have gone into some bits of a term.
    fn add_inputs(&mut self, term: &Term, needed: U256) {
        if term.is_constant
            || needed.is_zero()
            || self.visited.len() > VISITS_MAX
            || !self.visited.insert((term.index, needed))
        {
            return;
        }
        let shown = Shown {
            kind: "",
            declared: None,
        };
        if let Some(named) = self.names.name(term) {
            return self.add(named, shown);
        }
        if let (Kind::Read(_), Some(mut bits)) = (&term.kind, term.bits) {
            bits.mask = needed;
            for variable in self.names.variables(bits) {
                self.add(variable, shown);
            }
        }
        for (place, operand) in term.operation().1.iter().enumerate() {
            self.add_inputs(operand, term.needed_of(place, needed));
        }
    }

    fn add(&mut self, mut named: Named<'a>, shown: Shown<'_>) {
        let name = crate::printable(&named.name);
        // Source text that names a variable has turned out to be that variable.
        let is_same = |last: &mut CheckedValue| {
            self.is_input
                && matches!(last.origin, Origin::Computed)
                && !last.is_input
                && last.name == name
                && last.word == named.value
        };
        let is_replacement = self.values.pop_if(is_same).is_some();
        self.is_input &= !is_replacement;
        if self.values.iter().any(|known| {
            // An operand is listed even if it is also an input of the other one.
            known.name == name
                && known.word == named.value
                && (self.is_input || !known.is_input)
                && (self.is_input || !matches!(named.origin, Origin::Computed))
        }) {
            return;
        }
        if self.values.len() >= self.limit {
            self.is_truncated = true;
            return;
        }
        let mut shown = shown;
        if !named.kind.is_empty() {
            shown = Shown {
                kind: &named.kind,
                declared: named.stored.map(|(kind, ..)| kind),
            };
        }
        // A large word of unknown type may be an address, a hash or a negative number.
        let kind = if shown.kind.is_empty() && named.value.bit_len() <= 128 {
            NUMBER
        } else {
            shown.kind
        };
        let choice = shown.declared.and_then(|kind| kind.choice(named.value));
        let text = choice.unwrap_or_else(|| self.surroundings.names.word_text(kind, named.value));
        if let (
            Origin::Storage {
                address,
                slot,
                writer,
            },
            Some((_, mask, read)),
        ) = (&mut named.origin, named.stored)
        {
            let read = &self.site.operations.list[read];
            let bits = StoredBits {
                address: *address,
                slot: *slot,
                mask,
                word: read.result,
            };
            *writer = if bits.are_in(self.site.operations.operand(read, 1)) {
                (self.surroundings.writer)(&bits)
            } else {
                Some(Writer::Execution)
            };
        }
        let note = crate::printable(&self.note(&named.origin));
        self.values.push(CheckedValue {
            readable: None,
            name,
            text: crate::printable(&text),
            word: named.value,
            origin: named.origin,
            note,
            is_input: self.is_input,
        });
    }

    fn note(&self, origin: &Origin) -> String {
        let writer = match (origin, self.site.entry) {
            (Origin::Argument, Some(entry)) => return format!("an argument of {}", entry.name()),
            (
                Origin::Storage {
                    writer: Some(writer),
                    ..
                },
                _,
            ) => writer,
            _ => return String::new(),
        };
        match writer {
            Writer::Execution => "written earlier in this execution".to_owned(),
            Writer::Transaction {
                block, to, input, ..
            } => {
                format!(
                    "written by {} in block {block}",
                    self.surroundings.names.action(*to, input)
                )
            }
            Writer::Cheat(block) => format!("set by a cheat or a loaded state after block {block}"),
            Writer::Dump => "from the loaded dump".to_owned(),
            Writer::Pruned(block) => {
                format!("unchanged since block {block}, where the kept history begins")
            }
            Writer::Fork => "from the forked network".to_owned(),
            Writer::Genesis => "from the genesis state".to_owned(),
            Writer::NeverSet => "never set".to_owned(),
        }
    }
}
