//! Describes the rows of a call tree for a terminal.

use super::{CallTree, InternalCall, Row, Slot, Subject};
use crate::{Cause, Narrative, storage::Place, values::Notation};
use alloy::primitives::{Address, Bytes, U256};
use alloy_json_abi::Param;
use praline_chain::evm::trace::{
    console::line_of_call,
    effects::{Effect, FrameEffects},
    paths::Frame,
    tree::TreeNames as _,
};
use std::collections::{BTreeMap, BTreeSet};

impl<'a> Narrative<'a> {
    /// Names the enums of a tree, and tells its instances of one contract apart.
    #[must_use]
    pub fn of_tree(mut self, tree: &'a CallTree<'a>) -> Self {
        let mut instances = BTreeMap::<String, BTreeSet<Address>>::new();
        let mut addresses = BTreeSet::new();
        for row in &tree.rows {
            match &row.subject {
                Subject::Call(frame, _) if !frame.is_delegated => {
                    addresses.extend(frame.address.or(frame.created));
                }
                Subject::Function(call) => {
                    addresses.extend(call.arguments.iter().chain(&call.results).filter_map(
                        |slot| match slot.value {
                            Ok(crate::Value::Address(address)) => Some(address),
                            _ => None,
                        },
                    ));
                }
                _ => {}
            }
        }
        for address in addresses {
            instances
                .entry(self.address(address))
                .or_default()
                .insert(address);
        }
        for (name, addresses) in instances.into_iter().filter(|(_, all)| all.len() > 1) {
            self.label_instances(&name, &addresses);
        }
        self.enums = Some(&tree.enums);
        self
    }

    /// Describes a row in one line.
    pub fn row(&self, row: &Row<'_>) -> String {
        crate::printable(&match &row.subject {
            Subject::Call(frame, effects) => self.frame_text(frame, effects),
            Subject::Function(call) => self.function_text(call),
            Subject::Effect(effect, code) => self.effect_text(effect, *code, &row.places),
        })
    }

    fn frame_text(&self, frame: &Frame, effects: &FrameEffects) -> String {
        if let Some(line) = frame.address.and_then(|to| line_of_call(to, &frame.input)) {
            return format!("console: {line}");
        }
        let input = if frame.address.is_some() {
            &frame.input
        } else {
            &frame.code
        };
        let call = self.headline(None, frame.address, input, effects.value);
        let kind = if frame.is_delegated { "delegate " } else { "" };
        let end = match &effects.error {
            Some(error) if effects.output.is_empty() => Some(error.clone()),
            Some(_) => Some(self.revert_text(frame.address, &effects.output)),
            None => match frame.address {
                None => frame.created.map(|address| address.to_string()),
                Some(to) => match self
                    .decoder
                    .call(to, input, Some(&effects.output))
                    .and_then(|decoded| decoded.results)
                {
                    _ if effects.output.is_empty() => None,
                    Some(results) => Some(self.list(&results)),
                    None => Some(
                        self.value_text("bytes", &crate::Value::Bytes(effects.output.to_vec())),
                    ),
                },
            },
        };
        end.map_or_else(
            || format!("{kind}{call}"),
            |end| format!("{kind}{call} → {end}"),
        )
    }

    fn revert_text(&self, contract: Option<Address>, data: &Bytes) -> String {
        match self.decoder.failure(contract, data) {
            Cause::CustomError { name, arguments } => {
                format!("reverted with {name}({})", self.list(&arguments))
            }
            cause => cause.to_string(),
        }
    }

    pub(crate) fn value_text(&self, kind: &str, value: &crate::Value) -> String {
        Notation::Brief(&|address| self.address(address)).value(kind, &[], value)
    }

    fn function_text(&self, call: &InternalCall<'_>) -> String {
        let slot = |slot: &Slot<'_>| {
            let value = slot.value.as_ref().map_or_else(
                |_| "?".to_owned(),
                |value| {
                    self.argument_text(slot.param.as_deref().unwrap_or(&Param::default()), value)
                },
            );
            if slot.name.is_empty() {
                value
            } else {
                format!("{}: {value}", slot.name)
            }
        };
        let [arguments, results] = [&call.arguments, &call.results]
            .map(|slots| slots.iter().map(slot).collect::<Vec<_>>().join(", "));
        let qualified = |(contract, name): &(Option<&str>, &str)| {
            contract.map_or_else(
                || (*name).to_owned(),
                |contract| format!("{contract}::{name}"),
            )
        };
        let name = qualified(&(call.contract, call.name));
        match (call.is_modifier, results.is_empty()) {
            _ if !call.twins.is_empty() => call
                .twins
                .iter()
                .map(qualified)
                .collect::<Vec<_>>()
                .join(" or "),
            _ if call.name == crate::syntax::CONSTRUCTOR => name,
            (true, _) => format!("modifier {name}"),
            (false, true) => format!("{name}({arguments})"),
            (false, false) => format!("{name}({arguments}) → {results}"),
        }
    }

    fn effect_text(&self, effect: &Effect, code: Option<Address>, places: &[Place<'_>]) -> String {
        match effect {
            Effect::Write {
                slot,
                before,
                after,
                ..
            } => {
                let changed = before.map_or(U256::MAX, |before| before ^ after);
                let shown = places
                    .iter()
                    .filter(|place| places.len() == 1 || !(place.mask() & changed).is_zero());
                let texts: Vec<_> = shown
                    .map(|place| {
                        let before = before
                            .map_or_else(|| "?".to_owned(), |word| self.place_value(place, word));
                        format!(
                            "{}: {before} → {}",
                            self.place_name(place),
                            self.place_value(place, *after)
                        )
                    })
                    .collect();
                let named = places
                    .iter()
                    .fold(U256::ZERO, |mask, place| mask | place.mask());
                match before {
                    // Assembly can change bits that belong to no variable.
                    Some(before) if changed & named != changed => {
                        format!("write slot {slot:#x}: {before:#x} → {after:#x}")
                    }
                    _ if texts.is_empty() => format!("write slot {slot:#x}, unchanged"),
                    _ => format!("write {}", texts.join(", ")),
                }
            }
            Effect::Log(log) => match self
                .event(log.address, log)
                .or_else(|| self.event(code?, log))
            {
                Some((name, fields)) => {
                    let fields: Vec<_> = fields
                        .iter()
                        .map(|(name, value)| format!("{name}: {value}"))
                        .collect();
                    format!("emit {name}({})", fields.join(", "))
                }
                None => format!(
                    "emit {:?} {}",
                    log.topics(),
                    self.value_text("bytes", &crate::Value::Bytes(log.data.data.to_vec()))
                ),
            },
            Effect::SelfDestruct { target, value } => {
                format!("selfdestruct with {value} wei to {}", self.address(*target))
            }
        }
    }
}
