//! Sums up the gas of calls by contract and function.
//!
//! Only what took effect counts: a call that failed, or whose caller did, has stopped early. A row never mixes
//! two compilations of a contract.

use crate::{Compiled, Project, Scope, abi::Item, artifacts::usual};
use alloy::primitives::{B256, hex};
use praline_chain::evm::trace::paths::Frame;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, HashMap},
    iter,
};

/// The function of a creation.
const DEPLOYMENT: &str = "deployment";
/// The number of distinct gas values kept per function. Beyond it, adjacent values merge, and the median is approximate.
const AMOUNTS_MAX: usize = 16_384;
/// The memory of an amount with its count.
const AMOUNT_BYTES: usize = 32;

/// The gas of all calls so far, by the name of the contract and by its build.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct GasUsage(BTreeMap<String, BTreeMap<B256, Functions>>);

/// The gas of a contract's calls, by function.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Functions(BTreeMap<String, Amounts>);

/// The number of calls by their gas. The least and the greatest amount are exact.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Amounts(BTreeMap<u64, u64>);

/// The gas of a function.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GasRow {
    /// The name of the contract; behind a proxy, that of the implementation.
    pub contract: String,
    /// The path of its source from the project's root, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The signature, or `deployment`, `receive` or `fallback`.
    pub function: String,
    /// The number of calls.
    pub calls: u64,
    /// The gas of the cheapest call.
    pub min: u64,
    /// The median; of two middle calls their mean, rounded down.
    pub median: u64,
    /// The gas of the dearest call.
    pub max: u64,
}

impl Amounts {
    fn add(&mut self, gas: u64, calls: u64) {
        *self.0.entry(gas).or_default() += calls;
        if self.0.len() <= AMOUNTS_MAX {
            return;
        }
        // An amount between the extremes joins the one below it.
        let greatest = self.0.last_key_value().map(|(amount, _)| *amount);
        let inner = self.0.keys().skip(1).copied();
        let inner = inner.filter(|amount| Some(*amount) != greatest);
        let Some(joined) = inner.min_by_key(|amount| amount.abs_diff(gas)) else {
            return;
        };
        let calls = self.0.remove(&joined).unwrap_or_default();
        if let Some((_, below)) = self.0.range_mut(..joined).next_back() {
            *below += calls;
        }
    }

    fn calls(&self) -> u64 {
        self.0.values().sum()
    }

    /// Returns the gas of a call by its rank, from 0.
    fn ranked(&self, rank: u64) -> u64 {
        let mut passed = 0;
        let found = self.0.iter().find(|(_, calls)| {
            passed += **calls;
            passed > rank
        });
        found.map_or(0, |(gas, _)| *gas)
    }
}

impl Functions {
    fn merge(&mut self, other: &Self) {
        for (function, amounts) in &other.0 {
            let own = self.0.entry(function.clone()).or_default();
            for (gas, calls) in &amounts.0 {
                own.add(*gas, *calls);
            }
        }
    }
}

impl GasUsage {
    /// Adds the calls of known contracts in a transaction. The outermost one gets the gas of the receipt.
    pub fn add(&mut self, frames: &[Frame], receipt_gas: u64, project: &Project) {
        let mut has_effect: Vec<bool> = Vec::with_capacity(frames.len());
        // The frame to which each one passes its whole call, as a proxy does.
        let mut passes_to = vec![None; frames.len()];
        let mut is_passed = vec![false; frames.len()];
        for (index, frame) in frames.iter().enumerate() {
            let parent = frame.parent.map(|(parent, _)| parent);
            has_effect.push(frame.has_succeeded && parent.is_none_or(|parent| has_effect[parent]));
            if let Some(parent) = parent
                && frame.is_delegated
                && frames[parent].address.is_some()
                && frames[parent].input == frame.input
            {
                (passes_to[parent], is_passed[index]) = (Some(index), true);
            }
        }
        for (index, frame) in frames.iter().enumerate() {
            if !has_effect[index] || is_passed[index] {
                continue;
            }
            let layers = iter::successors(Some(index), |index| passes_to[*index]);
            let known = layers.filter_map(|index| {
                project.local_contract_at(&frames[index].code, frames[index].address)
            });
            let Some(contract) = known.last() else {
                continue;
            };
            let gas = frame.parent.map_or(receipt_gas, |_| frame.gas);
            let builds = self.0.entry(contract.name.clone()).or_default();
            let functions = builds.entry(contract.build()).or_default();
            let amounts = functions.0.entry(function(contract, frame)).or_default();
            amounts.add(gas, 1);
        }
    }

    /// Adds other calls.
    pub fn merge(&mut self, other: &Self) {
        for (contract, builds) in &other.0 {
            let own = self.0.entry(contract.clone()).or_default();
            for (build, functions) in builds {
                own.entry(*build).or_default().merge(functions);
            }
        }
    }

    /// Returns the approximate memory, in bytes.
    pub fn bytes(&self) -> usize {
        let builds = self.0.values().flat_map(BTreeMap::values);
        let functions = builds.flat_map(|functions| &functions.0);
        let bytes = functions.map(|(name, amounts)| name.len() + AMOUNT_BYTES * amounts.0.len());
        bytes.sum()
    }

    /// Returns the contracts of the builds that have run, each with whether no newer build has run too.
    fn builds<'a>(&self, project: &'a Project) -> HashMap<(&'a str, B256), (&'a Compiled, bool)> {
        let (mut builds, mut newest) = (HashMap::new(), HashMap::new());
        for contract in project.contracts() {
            if !self
                .0
                .get(&contract.name)
                .is_some_and(|builds| builds.contains_key(&contract.build()))
            {
                continue;
            }
            let newest: &Compiled = newest
                .entry((&contract.name, &contract.source))
                .or_insert(contract);
            // A factory with other settings creates another code of the same compilation.
            let is_current = newest.build() == contract.build()
                || (project.may_be_current(contract)
                    && contract.derived().has_texts_of(newest.derived()));
            builds
                .entry((contract.name.as_str(), contract.build()))
                .or_insert((contract, is_current));
        }
        builds
    }

    /// Returns a row for each function of each contract's newest build that has run. A deployment comes first.
    pub fn rows(&self, project: &Project) -> Vec<GasRow> {
        self.rows_within(project, &Scope::default())
    }

    /// Returns the rows without those of the sources that a scope excludes.
    pub fn rows_within(&self, project: &Project, scope: &Scope) -> Vec<GasRow> {
        let (known, mut contracts) = (self.builds(project), BTreeMap::<_, Functions>::new());
        for (name, builds) in &self.0 {
            for (build, functions) in builds {
                let path = match known.get(&(name.as_str(), *build)) {
                    Some((_, false)) => continue,
                    Some((contract, true)) => (contract.derived().path().map(str::to_owned))
                        .or_else(|| contract.source.as_deref().map(usual)),
                    None => None,
                };
                if !scope.excludes(path.as_ref().unwrap_or(name)) {
                    contracts.entry((name, path)).or_default().merge(functions);
                }
            }
        }
        let mut rows = Vec::new();
        for ((contract, source), functions) in contracts {
            let mut functions: Vec<_> = functions.0.iter().collect();
            functions.sort_by_key(|(function, _)| *function != DEPLOYMENT);
            rows.extend(functions.into_iter().map(|(function, amounts)| {
                let calls = amounts.calls();
                let last = calls.saturating_sub(1);
                GasRow {
                    contract: contract.clone(),
                    source: source.as_deref().map(crate::printable),
                    function: function.clone(),
                    calls,
                    min: amounts.ranked(0),
                    median: amounts.ranked(last / 2).midpoint(amounts.ranked(calls / 2)),
                    max: amounts.ranked(last),
                }
            }));
        }
        rows
    }
}

/// Names what a frame runs of a contract.
fn function(contract: &Compiled, frame: &Frame) -> String {
    if frame.address.is_none() {
        return DEPLOYMENT.to_owned();
    }
    let selector = frame.input.get(..4).unwrap_or_default();
    let declared = contract.abi.called(&frame.input).map(Item::signature);
    (declared.or_else(|| contract.signature(selector)))
        .unwrap_or_else(|| hex::encode_prefixed(selector))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn usage(amounts: impl IntoIterator<Item = u64>) -> GasUsage {
        let mut all = Amounts::default();
        amounts.into_iter().for_each(|gas| all.add(gas, 1));
        let functions = Functions([("f()".to_owned(), all)].into());
        GasUsage([("A".to_owned(), [(B256::ZERO, functions)].into())].into())
    }

    fn figures(usage: &GasUsage) -> [u64; 4] {
        let row = &usage.rows(&Project::default())[0];
        [row.calls, row.min, row.median, row.max]
    }

    #[test]
    fn the_median_is_that_of_all_members_calls() {
        let mut sum = usage([10, 10, 900]);
        assert_eq!(figures(&sum), [3, 10, 10, 900]);
        sum.merge(&usage([21]));
        assert_eq!(figures(&sum), [4, 10, 15, 900]);
        sum.merge(&usage([5, 40, 41]));
        assert_eq!(figures(&sum), [7, 5, 21, 900]);
    }

    #[test]
    fn beyond_the_limit_the_count_and_the_extremes_stay_exact() {
        let count = AMOUNTS_MAX as u64;
        let sum = usage((0..count).map(|n| 1000 + 2 * n).chain([7, 1001, 1 << 40]));
        assert_eq!(sum.0["A"][&B256::ZERO].0["f()"].0.len(), AMOUNTS_MAX);
        assert_eq!(figures(&sum), [count + 3, 7, 998 + count, 1 << 40]);
    }
}
