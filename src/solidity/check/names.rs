//! Names a value after its source: an argument, a variable, a call or the environment.

use super::{
    Callers, Origin, Site,
    fields::field_at,
    terms::{Bits, Kind, Term, is_call},
};
use crate::{
    Narrative,
    abi::Item,
    artifacts::Compiled,
    storage::{Place, Preimages, Type},
};
use alloy::primitives::{Address, U256};
use praline_chain::evm::trace::operations::{InnerCall, opcode as op};
use std::collections::HashMap;

/// The limits on the nesting and on the characters of a formula.
const FORMULA_DEPTH_MAX: usize = 3;
const FORMULA_MAX: usize = 80;
/// A call with a longer name loses its arguments, which would push its value out of sight.
const CALL_NAME_MAX: usize = 160;
pub(super) const NUMBER: &str = "uint256";

/// Returns the name, the type and the origin of what an instruction without operands reads.
pub(super) fn environment(opcode: u8) -> Option<(&'static str, &'static str, Origin)> {
    Some(match opcode {
        op::CALLER => ("msg.sender", "address", Origin::Message),
        op::ORIGIN => ("tx.origin", "address", Origin::Message),
        op::ADDRESS => ("address(this)", "address", Origin::Message),
        op::CALLVALUE => ("msg.value", NUMBER, Origin::Message),
        op::CALLDATASIZE => ("msg.data.length", NUMBER, Origin::Message),
        op::GASPRICE => ("tx.gasprice", NUMBER, Origin::Message),
        op::GAS => ("gasleft()", NUMBER, Origin::Message),
        op::TIMESTAMP => ("block.timestamp", NUMBER, Origin::Block),
        op::NUMBER => ("block.number", NUMBER, Origin::Block),
        op::CHAINID => ("block.chainid", NUMBER, Origin::Block),
        op::COINBASE => ("block.coinbase", "address", Origin::Block),
        op::DIFFICULTY => ("block.prevrandao", NUMBER, Origin::Block),
        op::GASLIMIT => ("block.gaslimit", NUMBER, Origin::Block),
        op::BASEFEE => ("block.basefee", NUMBER, Origin::Block),
        op::BLOBBASEFEE => ("block.blobbasefee", NUMBER, Origin::Block),
        op::SELFBALANCE => ("address(this).balance", NUMBER, Origin::Account),
        op::RETURNDATASIZE => ("returndatasize()", NUMBER, Origin::Call),
        _ => return None,
    })
}

/// A value with a name of its own.
#[derive(Clone)]
pub(super) struct Named<'a> {
    pub(super) name: String,
    /// Its type in the ABI; empty if that is unknown.
    pub(super) kind: String,
    pub(super) value: U256,
    pub(super) origin: Origin,
    /// For a variable: its type, its bits, and the index of the `SLOAD`.
    pub(super) stored: Option<(&'a Type, U256, usize)>,
}

pub(super) struct Names<'a, 'n> {
    site: &'a Site<'a>,
    contracts: Vec<&'a Compiled>,
    preimages: Preimages,
    narrative: &'a Narrative<'n>,
    /// The results of [`Self::own_name`] and of [`Self::variables`], by operation.
    known: HashMap<usize, Option<Named<'a>>>,
    variables: HashMap<usize, Vec<Named<'a>>>,
}

impl<'a, 'n> Names<'a, 'n> {
    pub(super) fn new(
        site: &'a Site<'a>,
        callers: &Callers<'a>,
        narrative: &'a Narrative<'n>,
    ) -> Self {
        // A proxy or a library's caller may have declared a variable, or have hashed its key.
        let mut contracts = Vec::new();
        let mut preimages = Preimages::new();
        for (frame, contract) in callers.iter().rev() {
            if let Some(own) = frame
                .operations
                .as_ref()
                .filter(|own| own.account == site.operations.account)
            {
                contracts.extend(*contract);
                preimages.extend(
                    own.preimages
                        .clone()
                        .into_iter()
                        .filter(|(_, input)| input.len() >= 32),
                );
            }
        }

        Self {
            site,
            contracts,
            preimages,
            narrative,
            known: HashMap::new(),
            variables: HashMap::new(),
        }
    }

    /// Returns whether a term was computed from a signed number.
    pub(super) fn is_signed(&mut self, term: &Term, depth: usize) -> bool {
        match self.name(term) {
            Some(named) => named.kind.starts_with("int"),
            None => {
                depth < FORMULA_DEPTH_MAX
                    && term
                        .bare()
                        .operation()
                        .1
                        .iter()
                        .any(|part| self.is_signed(part, depth + 1))
            }
        }
    }

    /// Returns the name of a term, or of one that it only converts.
    pub(super) fn name(&mut self, term: &Term) -> Option<Named<'a>> {
        term.layers()
            .filter(|term| !term.is_constant)
            .find_map(|term| {
                if !self.known.contains_key(&term.index) {
                    let named = self.own_name(term);
                    self.known.insert(term.index, named);
                }
                self.known[&term.index].clone()
            })
    }

    fn own_name(&mut self, term: &Term) -> Option<Named<'a>> {
        if let Some(bits) = term.bits {
            let [variable] = <[_; 1]>::try_from(self.variables(bits)).ok()?;
            return (variable.value == term.value).then_some(variable);
        }
        let (name, kind, origin) = match term.kind {
            Kind::Argument(offset) => {
                let (name, kind) = self.argument(offset)?;
                (name, kind, Origin::Argument)
            }
            Kind::Returned(call, offset) => {
                let (name, kind) = self.result(self.call(call)?, offset)?;
                (name, kind, Origin::Call)
            }
            Kind::Read(opcode) => {
                let (name, kind, origin) = self.read(opcode, term.index)?;
                (name, kind.to_owned(), origin)
            }
            Kind::Plain | Kind::Computed(..) => return None,
        };
        Some(Named {
            name,
            kind,
            value: term.value,
            origin,
            stored: None,
        })
    }

    /// Returns the variables that have some of a stored word's bits.
    pub(super) fn variables(&mut self, bits: Bits) -> Vec<Named<'a>> {
        let (operations, names) = (self.site.operations, self.narrative);
        let read = &operations.list[bits.read];
        let (address, slot) = (operations.account, operations.operand(read, 0));
        let named = |place: &Place<'a>| Named {
            name: match names.place_name(place) {
                name if place.is_text() => name + ".length",
                // The constant that names a slot is not the value in it.
                name if place.is_bare && !name.contains(' ') => format!("slot {name}"),
                name => name,
            },
            kind: place.kind.abi_type().to_owned(),
            value: place.value_in(read.result),
            origin: Origin::Storage {
                address,
                slot,
                writer: None,
            },
            stored: Some((place.kind, place.mask(), bits.read)),
        };
        let all = self.variables.entry(bits.read).or_insert_with(|| {
            Place::all_at(
                slot,
                self.contracts.iter().map(|contract| contract.layout()),
                &self.preimages,
            )
            .into_iter()
            .map(|place| named(&place.with_keys(&self.site.frame.code, &self.preimages)))
            .collect()
        });
        let is_used = |variable: &&Named<'a>| {
            variable
                .stored
                .is_some_and(|(_, mask, _)| !(mask & bits.mask).is_zero())
        };
        let mut used: Vec<_> = all.iter().filter(is_used).cloned().collect();
        // Without a layout, the code's own mask tells the variable from its neighbours.
        let (low, count) = (bits.mask.trailing_zeros(), bits.mask.count_ones());
        if let [
            Named {
                name,
                kind,
                value,
                stored: Some((_, mask, _)),
                ..
            },
        ] = &mut used[..]
            && kind.is_empty()
            && count < 256
            && low + count == bits.mask.bit_len()
        {
            *name = format!("{name}, bits {low} to {}", low + count - 1);
            (*value, *mask) = ((*value & bits.mask) >> low, bits.mask);
        }
        used
    }

    fn argument(&self, offset: usize) -> Option<(String, String)> {
        let Site {
            frame,
            contract,
            entry,
            ..
        } = self.site;
        let data = match frame.address {
            Some(_) => frame.input.get(4..)?,
            None => frame.code.get((*contract)?.creation_bytes()..)?,
        };
        let mut published = Vec::new();
        if let (None, Some(address)) = (contract, frame.address)
            && let Some(called) = self.narrative.decoder.call(address, &frame.input, None)
        {
            published.extend(
                called
                    .arguments
                    .into_iter()
                    .flatten()
                    .map(|argument| argument.param),
            );
        }

        let params = entry.map_or(&published[..], Item::params);
        match Some(params).filter(|params| !params.is_empty()) {
            Some(params) => field_at(params, data, offset, |index| {
                format!("argument {}", index + 1)
            }),
            None => frame.address.map(|_| {
                (
                    format!("msg.data[{}:{}]", offset + 4, offset + 36),
                    String::new(),
                )
            }),
        }
    }

    fn call(&self, operation: usize) -> Option<&'a InnerCall> {
        self.site
            .operations
            .calls
            .iter()
            .find(|call| call.operation == operation)
    }

    pub(super) fn result(&self, call: &InnerCall, offset: usize) -> Option<(String, String)> {
        let names = self.narrative;
        if call.to == Address::with_last_byte(1) {
            return (call.output.len() == offset + 32)
                .then(|| ("ecrecover(…)".to_owned(), "address".to_owned()));
        }
        // A short result leaves the memory behind it as it was.
        call.output.get(offset..offset.checked_add(32)?)?;
        let title = self.call_name(call);
        let results = names
            .decoder
            .call(call.to, &call.input, Some(&call.output))
            .and_then(|decoded| decoded.results);
        let mut params: Vec<_> = results
            .into_iter()
            .flatten()
            .map(|result| result.param)
            .collect();
        match &mut params[..] {
            [] if call.output.len() == 32 => Some((title, String::new())),
            [] => Some((format!("{title}[{offset}:{}]", offset + 32), String::new())),
            [only] => {
                only.name = title;
                field_at(&params, &call.output, offset, |_| String::new())
            }
            _ => {
                let (path, kind) =
                    field_at(&params, &call.output, offset, |index| index.to_string())?;
                Some((format!("{title}.{path}"), kind))
            }
        }
    }

    fn call_name(&self, call: &InnerCall) -> String {
        let names = self.narrative;
        if call.input.is_empty() {
            return format!("the call to {}", names.address(call.to));
        }
        let whole = names.headline(None, Some(call.to), &call.input, U256::ZERO);
        match whole.split_once('(') {
            Some((function, _)) if whole.len() > CALL_NAME_MAX => format!("{function}(…)"),
            _ => whole,
        }
    }

    fn read(&self, opcode: u8, index: usize) -> Option<(String, &'static str, Origin)> {
        let operations = self.site.operations;
        let operand = operations.operand(&operations.list[index], 0);
        let account = || self.narrative.address(Address::from_word(operand.into()));
        Some(match opcode {
            op::BALANCE => (format!("{}.balance", account()), NUMBER, Origin::Account),
            op::EXTCODESIZE => (
                format!("{}.code.length", account()),
                NUMBER,
                Origin::Account,
            ),
            op::EXTCODEHASH => (
                format!("{}.codehash", account()),
                "bytes32",
                Origin::Account,
            ),
            op::BLOCKHASH => (format!("blockhash({operand})"), "bytes32", Origin::Block),
            op::TLOAD => (
                format!("transient slot {operand:#x}"),
                "",
                Origin::Transient,
            ),
            op::KECCAK256 => ("keccak256(…)".to_owned(), "bytes32", Origin::Computed),
            op::CREATE | op::CREATE2 => ("the created address".to_owned(), "address", Origin::Call),
            _ if is_call(opcode) => {
                let call = self.call(index)?;
                (
                    format!("success of {}", self.call_name(call)),
                    "bool",
                    Origin::Call,
                )
            }
            _ => environment(opcode).map(|(name, kind, origin)| (name.to_owned(), kind, origin))?,
        })
    }

    /// Writes the arithmetic that has made a term, if it is short and all its parts have names.
    pub(super) fn formula(&mut self, term: &Term, depth: usize) -> Option<String> {
        if term.is_constant {
            return (term.value.bit_len() <= 128).then(|| term.value.to_string());
        }
        if let Some(named) = self.name(term) {
            return Some(named.name);
        }
        let (sign, [left, right]) = match term.bare().operation() {
            _ if depth == FORMULA_DEPTH_MAX => return None,
            (op::ADD, [left, right]) => ("+", [left, right]),
            (op::SUB, [left, right]) => ("-", [left, right]),
            (op::MUL, [left, right]) => ("*", [left, right]),
            (op::DIV | op::SDIV, [left, right]) => ("/", [left, right]),
            (op::MOD | op::SMOD, [left, right]) => ("%", [left, right]),
            _ => return None,
        };
        let text = format!(
            "{} {sign} {}",
            self.formula(left, depth + 1)?,
            self.formula(right, depth + 1)?
        );
        Some(if depth == 0 {
            text
        } else {
            format!("({text})")
        })
        .filter(|text| text.len() <= FORMULA_MAX)
    }
}
