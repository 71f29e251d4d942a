//! Reads the parameters of a call.
//!
//! This parser gives errors such as `invalid argument 0: hex string of odd length`, without names of Rust types. It is
//! as strict as geth for ambiguous values, and accepts what users of anvil, Hardhat and ganache rely on. `null` counts
//! as absent, and cheats accept JSON numbers and decimal strings. The use of the parameters does not belong here.

mod block;
pub(crate) mod budget;
mod bundle;
mod filter;
mod object;
mod payload;
mod scalar;
mod simulate;
mod trace;
mod transaction;
mod typed_data;

pub(crate) use budget::{Budget, Input, admit_parameters, check_values};
pub(crate) use bundle::{BundleCall, Bundles, StateContext};
pub(crate) use filter::{FilterCriteria, FilterRange, LogFilter};
pub(crate) use object::Fields;
pub(crate) use scalar::{
    Anything, Argument, Message, Number, ProofKey, Seconds, Slot, Word, json_kind,
};
pub(crate) use simulate::Simulation;
pub(crate) use trace::{
    CallAndTypes, TraceCallConfig, TraceConfig, TraceCriteria, TraceKinds, parse_go_duration,
};
pub(crate) use transaction::CallRequest;
pub(crate) use typed_data::TypedDataHash;

use super::{error::RpcError, jsonrpc::list};

/// The maximum number of parameters that are parsed. Every method takes fewer.
const MAX_PARAMETERS: usize = 64;

/// The parameters of a call, by position.
#[derive(Debug)]
pub(crate) struct Params<'a> {
    values: Vec<&'a str>,
    budget: &'a Budget<'a>,
}

impl<'a> Params<'a> {
    /// Reads the `params` field: an array, `null` or nothing. Trailing `null`s count as absent.
    pub(crate) fn parse(json: Option<&'a str>, budget: &'a Budget<'a>) -> Result<Self, RpcError> {
        let json = json.unwrap_or("null");
        if json == "null" || json == "[]" {
            return Ok(Self {
                values: Vec::new(),
                budget,
            });
        }
        if !json.starts_with('[') {
            return Err(RpcError::invalid_params(format!(
                "the parameters must be an array, not {}",
                json_kind(json)
            )));
        }
        let mut values = list(json, MAX_PARAMETERS)
            .map_err(|_| RpcError::invalid_params("the parameters are not a JSON array"))?
            .ok_or_else(|| RpcError::too_many_arguments(MAX_PARAMETERS))?;
        while values.last() == Some(&"null") {
            values.pop();
        }
        Ok(Self { values, budget })
    }

    /// Like [`Self::parse`], but treats a value that begins with one of `starts` as the first parameter.
    pub(crate) fn parse_or_bare(
        json: Option<&'a str>,
        starts: &[char],
        budget: &'a Budget<'a>,
    ) -> Result<Self, RpcError> {
        match json {
            Some(value) if value.starts_with(starts) => Ok(Self {
                values: vec![value],
                budget,
            }),
            json => Self::parse(json, budget),
        }
    }

    /// Returns the number of parameters.
    pub(crate) fn len(&self) -> usize {
        self.values.len()
    }

    /// Refuses more than `want` parameters.
    pub(crate) fn at_most(&self, want: usize) -> Result<(), RpcError> {
        if self.values.len() > want {
            return Err(RpcError::too_many_arguments(want));
        }
        Ok(())
    }

    /// Returns the JSON text at a position; `None` if it is missing or `null`.
    pub(crate) fn raw(&self, index: usize) -> Option<&'a str> {
        self.values
            .get(index)
            .copied()
            .filter(|text| *text != "null")
    }

    /// Returns the value at a position; `None` if it is missing or `null`.
    pub(crate) fn input(&self, index: usize) -> Option<Input<'a>> {
        self.raw(index).map(|text| self.budget.input(text))
    }

    /// Reads an optional parameter.
    pub(crate) fn optional<T: Argument>(&self, index: usize) -> Result<Option<T>, RpcError> {
        self.input(index)
            .map(|json| T::read(json).map_err(|problem| RpcError::invalid_argument(index, problem)))
            .transpose()
    }

    /// Reads a required parameter.
    pub(crate) fn required<T: Argument>(&self, index: usize) -> Result<T, RpcError> {
        self.optional(index)?
            .ok_or_else(|| RpcError::missing_argument(index))
    }
}

#[cfg(test)]
mod tests;
