//! Reads the functions, errors and events of an ABI.

use crate::{
    Cause,
    values::{Argument, decode, decode_topic},
};
use alloy::primitives::{B256, LogData, Selector};
use alloy_json_abi::{AbiItem, EventParam, Function, Param, StateMutability};
use serde_json::{Value, json};

/// The items of an ABI.
#[derive(Debug, Default)]
pub(crate) struct Abi(Vec<Item>);

/// A function, an error, an event, the constructor, or the fallback or receive function.
#[derive(Debug)]
pub(crate) struct Item {
    abi: AbiItem<'static>,
    /// Cached, because an unknown error is looked up in all contracts.
    selector: Option<Selector>,
    /// The first topic of an event that is not anonymous.
    topic: Option<B256>,
}

impl Abi {
    /// Parses each item separately, so that an invalid one does not hide the others.
    pub(crate) fn new(abi: &Value) -> Self {
        let items = abi.as_array().into_iter().flatten();
        Self(items.filter_map(Item::new).collect())
    }

    /// Parses Solidity's declarations, one on each line.
    pub(crate) fn of_signatures(lines: &str) -> Self {
        let items = lines.lines().filter_map(|line| AbiItem::parse(line).ok());
        Self(items.map(Item::of).collect())
    }

    pub(crate) fn of_errors(errors: Vec<alloy_json_abi::Error>) -> Self {
        Self(
            errors
                .into_iter()
                .map(|error| Item::of(error.into()))
                .collect(),
        )
    }

    pub(crate) fn functions(&self) -> impl Iterator<Item = &Function> {
        self.0.iter().filter_map(|item| match &item.abi {
            AbiItem::Function(function) => Some(&**function),
            _ => None,
        })
    }

    /// Returns the selectors of the functions and errors.
    pub(crate) fn selectors(&self) -> impl Iterator<Item = Selector> {
        self.0.iter().filter_map(|item| item.selector)
    }

    fn of_type(&self, json_type: &'static str) -> impl Iterator<Item = &Item> {
        (self.0.iter()).filter(move |item| item.abi.json_type() == json_type)
    }

    fn selected(&self, json_type: &'static str, data: &[u8]) -> Option<&Item> {
        let selector = Selector::try_from(data.get(..4)?).ok()?;
        self.of_type(json_type)
            .find(|item| item.selector == Some(selector))
    }

    /// Returns what Solidity's dispatcher selects for call data.
    pub(crate) fn called(&self, data: &[u8]) -> Option<&Item> {
        let receive = || self.of_type("receive").find(|_| data.is_empty());
        let selected = self.function(data).or_else(receive);
        selected.or_else(|| self.of_type("fallback").next())
    }

    /// Returns the function whose selector begins the data.
    pub(crate) fn function(&self, data: &[u8]) -> Option<&Item> {
        self.selected("function", data)
    }

    /// Returns the event that fits a log, with its arguments.
    pub(crate) fn event(&self, log: &LogData) -> Option<(&Item, Vec<Argument>)> {
        (self.0.iter()).find_map(|item| Some((item, item.emitted(log)?)))
    }

    /// Returns the name of the event with a log's first topic.
    pub(crate) fn event_name(&self, log: &LogData) -> Option<&str> {
        let topic = *log.topics().first()?;
        Some(self.0.iter().find(|item| item.topic == Some(topic))?.name())
    }

    pub(crate) fn constructor(&self) -> Option<&Item> {
        self.of_type("constructor").next()
    }

    /// Returns the error whose selector begins the data.
    pub(crate) fn error(&self, data: &[u8]) -> Option<&Item> {
        self.selected("error", data)
    }

    /// Decodes revert data as one of its errors.
    pub(crate) fn cause(&self, data: &[u8]) -> Option<Cause> {
        let error = self.error(data)?;
        Some(Cause::CustomError {
            name: error.name().to_owned(),
            arguments: error.arguments(data)?,
        })
    }
}

impl Item {
    fn new(item: &Value) -> Option<Self> {
        // alloy requires fields that old and handwritten ABIs omit.
        let mut fields = item.as_object()?.clone();
        fields.entry("type").or_insert_with(|| json!("function"));
        fields.entry("inputs").or_insert_with(|| json!([]));
        fields.entry("anonymous").or_insert_with(|| json!(false));
        // Invalid outputs, such as a library's storage pointers, must not hide the function.
        let outputs = fields.insert("outputs".to_owned(), json!([]));
        // Unused, and alloy rejects it beside `payable`.
        fields.remove("constant");
        let mut abi: AbiItem<'static> = serde_json::from_value(fields.into()).ok()?;
        if let (Some(own), Some(outputs)) = (abi.outputs_mut(), outputs) {
            *own = serde_json::from_value(outputs).unwrap_or_default();
        }
        Some(Self::of(abi))
    }

    fn of(abi: AbiItem<'static>) -> Self {
        let (selector, topic) = match &abi {
            AbiItem::Function(function) => (Some(function.selector()), None),
            AbiItem::Error(error) => (Some(error.selector()), None),
            AbiItem::Event(event) if !event.anonymous => (None, Some(event.selector())),
            _ => (None, None),
        };
        Self {
            abi,
            selector,
            topic,
        }
    }

    /// Returns the name, or the type of an item without one, such as `fallback`.
    pub(crate) fn name(&self) -> &str {
        self.abi.name().map_or(self.abi.json_type(), String::as_str)
    }

    /// Returns the signature of a function or an error, or the type of an item without one.
    pub(crate) fn signature(&self) -> String {
        match &self.abi {
            AbiItem::Function(function) => function.signature(),
            AbiItem::Error(error) => error.signature(),
            other => other.json_type().to_owned(),
        }
    }

    pub(crate) fn params(&self) -> &[Param] {
        self.abi.inputs().map_or(&[], Vec::as_slice)
    }

    /// Returns the number of parameters.
    pub(crate) fn parameters(&self) -> usize {
        self.abi.inputs().map_or(0, Vec::len)
    }

    pub(crate) fn is_payable(&self) -> bool {
        self.abi.state_mutability() == Some(StateMutability::Payable)
    }

    /// Decodes the arguments after a selector.
    pub(crate) fn arguments(&self, data: &[u8]) -> Option<Vec<Argument>> {
        self.inputs(data.get(4..).unwrap_or_default())
    }

    /// Decodes arguments that no selector precedes.
    pub(crate) fn inputs(&self, data: &[u8]) -> Option<Vec<Argument>> {
        decode(self.params(), data)
    }

    /// Decodes the return data of a function.
    pub(crate) fn results(&self, data: &[u8]) -> Option<Vec<Argument>> {
        decode(self.abi.outputs()?, data)
    }

    /// Decodes the arguments of an event, if the log has its topic and its number of topics.
    fn emitted(&self, log: &LogData) -> Option<Vec<Argument>> {
        let (AbiItem::Event(event), [first, indexed @ ..]) = (&self.abi, log.topics()) else {
            return None;
        };
        if self.topic != Some(*first) || event.num_topics() != log.topics().len() {
            return None;
        }
        let param = |input: &EventParam| Param {
            ty: input.ty.clone(),
            name: input.name.clone(),
            components: input.components.clone(),
            internal_type: input.internal_type.clone(),
        };
        let in_data = event.inputs.iter().filter(|input| !input.indexed);
        let in_data: Vec<_> = in_data.map(param).collect();
        let (mut data, mut topics) = (decode(&in_data, &log.data)?.into_iter(), indexed.iter());
        let argument = |input: &EventParam| {
            if input.indexed {
                decode_topic(param(input), *topics.next()?)
            } else {
                data.next()
            }
        };
        event.inputs.iter().map(argument).collect()
    }
}
