//! Describes transactions and call trees for a terminal.

use super::{Creation, Decoded, Decoder, Unit};
use crate::{
    Cause, StackTrace,
    values::{Argument, Notation, Value},
};
use alloy::primitives::{
    Address, Bytes, I256, LogData, U256, hex,
    utils::{format_ether, format_units},
};
use alloy_json_abi::{InternalType, Param};
use praline_chain::evm::trace::tree::{NamedCall, TreeNames};
use std::collections::{BTreeMap, BTreeSet};

/// The limit on the characters of a call's arguments.
const ARGUMENTS_MAX: usize = 1_000;

/// The functions and errors of a token whose numbers are amounts of it.
const WITH_AMOUNTS: [&str; 14] = [
    "Transfer",
    "Approval",
    "transfer",
    "transferFrom",
    "approve",
    "permit",
    "mint",
    "burn",
    "burnFrom",
    "increaseAllowance",
    "decreaseAllowance",
    "ERC20InsufficientBalance",
    "ERC20InsufficientAllowance",
    "ERC20ExceededCap",
];
/// The limit on the length of a symbol, which any contract chooses.
const SYMBOL_MAX: usize = 16;
/// The limit on the instances of a contract that are asked for their symbols.
const SYMBOLS_MAX: usize = 32;

/// Writes texts with the names of contracts and of dev accounts.
#[derive(Debug)]
pub struct Narrative<'a> {
    pub(crate) decoder: Decoder<'a>,
    accounts: &'a [Address],
    has_units: bool,
    /// The names of contracts that have several instances.
    labels: BTreeMap<Address, String>,
    pub(crate) enums: Option<&'a BTreeMap<String, Vec<&'a str>>>,
}

impl<'a> Narrative<'a> {
    /// `accounts` are the dev accounts, in their order.
    pub fn new(decoder: Decoder<'a>, accounts: &'a [Address]) -> Self {
        Self {
            decoder,
            accounts,
            has_units: false,
            labels: BTreeMap::new(),
            enums: None,
        }
    }

    /// Writes the amounts of a token with its decimals, and the highest number as `max`: for a reader, not for a tool.
    #[must_use]
    pub fn with_units(self, has_units: bool) -> Self {
        Self { has_units, ..self }
    }

    /// Returns the arguments of an item of a contract as they are shown.
    fn in_units(
        &self,
        contract: Option<Address>,
        item: &str,
        mut arguments: Vec<Argument>,
    ) -> Vec<Argument> {
        if !self.has_units {
            return arguments;
        }
        let unit = contract
            .filter(|_| WITH_AMOUNTS.contains(&item))
            .map(|token| self.decoder.unit(token));
        for Argument { param, value } in &mut arguments {
            let (Value::Number(digits), "uint256") = (value, param.ty.as_str()) else {
                continue;
            };
            match (digits.parse(), &unit) {
                (Ok(U256::MAX), _) => "max".clone_into(digits),
                (Ok(number), Some(unit))
                    if is_amount(item, param)
                        && let Some(text) = amount(number, unit) =>
                {
                    *digits = text;
                }
                _ => {}
            }
        }
        arguments
    }

    /// Describes a transaction or a call in one line: `Router.route(amount: 5) with 1 ETH from Account 0`.
    pub fn headline(
        &self,
        from: Option<Address>,
        to: Option<Address>,
        input: &[u8],
        value: U256,
    ) -> String {
        let ether = format_ether(value);
        let ether = ether.trim_end_matches('0').trim_end_matches('.');
        let paid = if value.is_zero() {
            String::new()
        } else {
            format!(" with {ether} ETH")
        };
        let action = match (self.decoder.creation(to, input), to) {
            (None, Some(to)) if input.is_empty() => format!("{ether} ETH to {}", self.address(to)),
            (None, Some(to)) => format!("{}.{}{paid}", self.address(to), self.function(to, input)),
            (Some(creation), _) => format!("{}{paid}", self.deployment(&creation)),
            (None, None) => String::new(),
        };
        match from {
            Some(from) => format!("{action} from {}", self.address(from)),
            None => action,
        }
    }

    /// Describes an event in one line: `Token.Transfer(from: Account 0, to: Account 1, value: 5)`.
    pub fn event_line(&self, log: &alloy::primitives::Log) -> String {
        let emitter = self.address(log.address);
        if let Some(Decoded {
            name,
            arguments: Some(arguments),
            ..
        }) = self.decoder.event(log.address, &log.data)
        {
            let arguments = self.in_units(Some(log.address), &name, arguments);
            return format!("{emitter}.{name}({})", self.list(&arguments));
        }

        match log.topics().first() {
            Some(topic) => format!("the unknown event {topic:#} of {emitter}"),
            None => format!("an anonymous event of {emitter}"),
        }
    }

    /// Returns the text of a stack trace, with names for the addresses in a custom error.
    pub fn failure(&self, trace: &StackTrace) -> String {
        let contract = trace.frames.first().and_then(|frame| frame.address);
        trace.text_with(self.cause_text(&trace.cause, contract))
    }

    /// Describes a cause. A token behind a proxy has its unit at the proxy's address.
    pub(crate) fn cause_text(&self, cause: &Cause, contract: Option<Address>) -> String {
        let cause = match cause {
            Cause::UnknownError(data) => self.decoder.failure(contract, data),
            known => known.clone(),
        };
        let Cause::CustomError { name, arguments } = cause else {
            return cause.to_string();
        };
        let arguments = self.in_units(contract, &name, arguments);
        let shown = Notation::Labelled(&|address| self.label(address)).list(&arguments);
        format!("reverted with {name}({shown})")
    }

    /// Names a transaction without its arguments: `Router.route`.
    pub(crate) fn action(&self, to: Option<Address>, input: &[u8]) -> String {
        match (self.decoder.creation(to, input), to) {
            (None, Some(to)) => match self.decoder.call(to, &input[..input.len().min(4)], None) {
                Some(Decoded { name, .. }) => format!("{}.{name}", self.address(to)),
                None => format!("a transaction to {}", self.address(to)),
            },
            (
                Some(Creation {
                    name: Some(name), ..
                }),
                _,
            ) => format!("the deployment of {name}"),
            _ => "a deployment".to_owned(),
        }
    }

    /// Writes a word of the stack as a value of a type. Without a type that fits, it is in hex.
    pub(crate) fn word_text(&self, kind: &str, word: U256) -> String {
        let size = kind
            .strip_prefix("bytes")
            .and_then(|digits| digits.parse::<usize>().ok());
        match (kind.trim_end_matches(char::is_numeric), size) {
            ("uint", _) => word.to_string(),
            ("int", _) => I256::from_raw(word).to_string(),
            ("bool", _) if word.bit_len() <= 1 => word.bit(0).to_string(),
            ("address", _) if word.bit_len() <= 160 => {
                self.address(Address::from_word(word.into()))
            }
            (_, Some(size @ ..=32)) if (word << (8 * size)).is_zero() => {
                hex::encode_prefixed(&word.to_be_bytes::<32>()[..size])
            }
            _ => format!("{word:#x}"),
        }
    }

    fn deployment(&self, creation: &Creation) -> String {
        let name = creation.name.as_deref().unwrap_or("a contract");
        let arguments = creation.arguments.as_deref().unwrap_or_default();
        let text = match arguments {
            [] => format!("deploy {name}"),
            _ => format!("deploy {name}({})", self.list(arguments)),
        };
        match creation.address {
            Some(address) => format!("{text} by CREATE2 at {address}"),
            None => text,
        }
    }

    fn function(&self, to: Address, input: &[u8]) -> String {
        let (selector, rest) = input.split_at(input.len().min(4));
        let (name, arguments) = match self.decoder.call(to, input, None) {
            Some(Decoded {
                name, arguments, ..
            }) => (name, arguments),
            None => (hex::encode_prefixed(selector), None),
        };
        match (arguments, rest.len()) {
            (Some(arguments), _) => format!(
                "{name}({})",
                self.list(&self.in_units(Some(to), &name, arguments))
            ),
            (None, 0) => format!("{name}()"),
            (None, 1) => format!("{name}(1 byte)"),
            (None, bytes) => format!("{name}({bytes} bytes)"),
        }
    }

    fn name(&self, address: Address) -> Option<String> {
        match self.accounts.iter().position(|own| *own == address) {
            Some(index) => Some(format!("Account {index}")),
            None => self
                .labels
                .get(&address)
                .cloned()
                .or_else(|| self.decoder.identity(address)?.name),
        }
    }

    /// Adds its token's symbol to the name of each instance, or else a part of its address.
    pub(crate) fn label_instances(&mut self, name: &str, addresses: &BTreeSet<Address>) {
        let symbol = |address: &Address| {
            self.decoder
                .unit(*address)
                .symbol
                .filter(|symbol| is_plain(symbol))
        };
        let mut marks: Vec<_> = addresses
            .iter()
            .take(SYMBOLS_MAX)
            .filter_map(symbol)
            .collect();
        if marks.iter().collect::<BTreeSet<_>>().len() < addresses.len() {
            marks = addresses.iter().copied().map(short).collect();
        }
        self.labels.extend(
            addresses
                .iter()
                .zip(marks)
                .map(|(address, mark)| (*address, format!("{name}[{mark}]"))),
        );
    }

    /// Puts the names of enums' members in place of their numbers. `kind` is the type of the value,
    /// which may be an item of the parameter.
    fn with_members(&self, param: &Param, kind: &str, value: &Value) -> Value {
        match (value, &param.internal_type, self.enums) {
            (Value::List(items), _, Some(_)) => Value::List(match kind.rsplit_once('[') {
                Some((kind, _)) => items
                    .iter()
                    .map(|item| self.with_members(param, kind, item))
                    .collect(),
                None => param
                    .components
                    .iter()
                    .zip(items)
                    .map(|(field, item)| self.with_members(field, &field.ty, item))
                    .collect(),
            }),
            (Value::Number(digits), Some(InternalType::Enum { contract, ty }), Some(enums)) => {
                let name = ty.split('[').next().unwrap_or(ty);
                let key = contract
                    .as_ref()
                    .map_or_else(|| name.to_owned(), |contract| format!("{contract}.{name}"));
                let member = || enums.get(&key)?.get(digits.parse::<usize>().ok()?);
                Value::Number(
                    member().map_or_else(|| digits.clone(), |member| format!("{name}.{member}")),
                )
            }
            _ => value.clone(),
        }
    }

    pub(crate) fn argument_text(&self, param: &Param, value: &Value) -> String {
        Notation::Brief(&|address| self.address(address)).value(
            &param.ty,
            &param.components,
            &self.with_members(param, &param.ty, value),
        )
    }

    pub(crate) fn address(&self, address: Address) -> String {
        self.label(address).unwrap_or_else(|| address.to_string())
    }

    /// Returns an address's name, or else what a forked token calls itself: `"WETH"@0xC02a…6Cc2`.
    fn label(&self, address: Address) -> Option<String> {
        self.name(address)
            .or_else(|| Some(format!("{}{}", self.claimed_name(address)?, short(address))))
    }

    /// Returns what precedes the address of a forked token. Any contract can choose any symbol, so
    /// it stands in quotes.
    fn claimed_name(&self, address: Address) -> Option<String> {
        let symbol = self.decoder.forked_unit(address)?.symbol?;
        let is_shown = |sign: char| sign.is_ascii_alphanumeric() || "-.+_".contains(sign);
        ((1..=SYMBOL_MAX).contains(&symbol.len()) && symbol.chars().all(is_shown))
            .then(|| format!("\"{symbol}\"@"))
    }

    /// Names a call of a code that has no artifact: `"WETH"@0xC02aaA39…3C756Cc2.transfer`, with
    /// the whole address.
    pub(crate) fn frame_label(&self, address: Address, input: &[u8]) -> String {
        let symbol = self.claimed_name(address).unwrap_or_default();
        match self.decoder.call(address, input, None) {
            Some(Decoded { name, .. }) => format!("{symbol}{address}.{}", crate::printable(&name)),
            None => format!("{symbol}{address}"),
        }
    }

    pub(crate) fn list(&self, arguments: &[Argument]) -> String {
        let field = |Argument { param, value }: &Argument| match param.name.as_str() {
            "" => self.argument_text(param, value),
            name => format!("{name}: {}", self.argument_text(param, value)),
        };
        let mut text = arguments.iter().map(field).collect::<Vec<_>>().join(", ");
        if let Some((end, _)) = text.char_indices().nth(ARGUMENTS_MAX) {
            text.replace_range(end.., "…");
        }
        text
    }
}

/// Returns whether a parameter of a token's function or error is an amount of that token.
pub(crate) fn is_amount(item: &str, param: &Param) -> bool {
    let is_other = |ending: &&str| param.name.to_lowercase().ends_with(ending);
    WITH_AMOUNTS.contains(&item)
        && param.ty == "uint256"
        && !["deadline", "nonce", "id"].iter().any(is_other)
}

fn short(address: Address) -> String {
    let text = address.to_string();
    format!("{}…{}", &text[..6], &text[38..])
}

fn is_plain(symbol: &str) -> bool {
    (1..=SYMBOL_MAX).contains(&symbol.len())
        && symbol.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// Returns `2.5 USDX`. Without a plain symbol, the number would look like one of the smallest units.
pub(crate) fn amount(number: U256, unit: &Unit) -> Option<String> {
    let symbol = unit.symbol.as_deref().filter(|symbol| is_plain(symbol))?;
    let text = format_units(number, unit.decimals?).ok()?;
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    Some(match fraction.trim_end_matches('0') {
        "" => format!("{whole} {symbol}"),
        fraction => format!("{whole}.{fraction} {symbol}"),
    })
}

impl TreeNames for Narrative<'_> {
    fn contract(&self, address: Address) -> Option<String> {
        self.name(address)
    }

    fn creation(&self, code: &[u8]) -> Option<String> {
        self.decoder.creation(None, code)?.name
    }

    fn call(&self, to: Address, input: &[u8], output: Option<&[u8]>) -> Option<NamedCall> {
        let decoded = self.decoder.call(to, input, output)?;
        let results = decoded.results.filter(|results| !results.is_empty());
        Some(NamedCall::new(
            decoded.name,
            self.list(&decoded.arguments?),
            results.map(|results| self.list(&results)),
        ))
    }

    fn is_mocked(&self, to: Address, input: &[u8], output: &[u8]) -> bool {
        self.decoder.is_mocked(to, input, output)
    }

    fn error(&self, of: Address, data: &Bytes) -> Option<String> {
        match self.decoder.failure(Some(of), data) {
            Cause::CustomError { name, arguments } => {
                Some(format!("{name}({})", self.list(&arguments)))
            }
            _ => None,
        }
    }

    fn event(&self, emitter: Address, log: &LogData) -> Option<(String, Vec<(String, String)>)> {
        let Decoded {
            name, arguments, ..
        } = self.decoder.event(emitter, log)?;
        let field = |(index, Argument { param, value }): (usize, Argument)| {
            let text = self.argument_text(&param, &value);
            let name = Some(param.name).filter(|name| !name.is_empty());
            (name.unwrap_or_else(|| format!("param{index}")), text)
        };
        Some((
            name,
            arguments?.into_iter().enumerate().map(field).collect(),
        ))
    }
}
