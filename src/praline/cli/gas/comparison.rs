//! Compares the rows of two gas reports.

use praline_solidity::GasRow;
use std::collections::HashMap;

/// A function in a report, in an earlier one, or in both.
pub(super) struct Pair<'a> {
    pub(super) now: Option<&'a GasRow>,
    pub(super) earlier: Option<&'a GasRow>,
    /// The name of its contract, with the path if another one has that name.
    pub(super) contract: String,
    pub(super) function: &'a str,
}

/// How a function has changed, in the order of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Change {
    /// It is dearer than the tolerance allows.
    Dearer,
    Changed,
    New,
    Vanished,
    None,
}

pub(super) fn figures(row: &GasRow) -> [u64; 3] {
    [row.min, row.median, row.max]
}

/// Returns by how many percent a figure has changed.
#[allow(clippy::cast_precision_loss)] // gas is far below 2^52
pub(super) fn percent(now: u64, earlier: u64) -> f64 {
    (now as f64 - earlier as f64) * 100.0 / earlier.max(1) as f64
}

impl Pair<'_> {
    pub(super) fn change(&self, tolerance: f64) -> Change {
        let (now, earlier) = match (self.now, self.earlier) {
            (Some(now), Some(earlier)) => (now, earlier),
            (Some(_), None) => return Change::New,
            (None, _) => return Change::Vanished,
        };
        let rises = figures(now)
            .into_iter()
            .zip(figures(earlier))
            .map(|(now, earlier)| percent(now, earlier));
        // The minimum also rises if only the cheapest call is gone.
        if rises
            .skip(usize::from(now.calls != earlier.calls))
            .any(|rise| rise > tolerance)
        {
            Change::Dearer
        } else if figures(now) == figures(earlier) {
            Change::None
        } else {
            Change::Changed
        }
    }
}

/// Pairs the rows of two reports. A contract is its path and name, or its name if each report has only one with it.
pub(super) fn pairs<'a>(rows: &'a [GasRow], earlier: &'a [GasRow]) -> Vec<Pair<'a>> {
    let has_namesake = |name: &str| {
        [rows, earlier].iter().any(|report| {
            let mut sources = report
                .iter()
                .filter(|row| row.contract == name)
                .map(|row| &row.source);
            sources
                .next()
                .is_some_and(|first| sources.any(|other| other != first))
        })
    };
    let mut is_shared = HashMap::new();
    let mut key = |row: &'a GasRow| match &row.source {
        Some(source)
            if *is_shared
                .entry(&row.contract)
                .or_insert_with(|| has_namesake(&row.contract)) =>
        {
            (format!("{source}:{}", row.contract), &*row.function)
        }
        _ => (row.contract.clone(), &*row.function),
    };
    let mut before: Vec<_> = earlier.iter().map(|row| (key(row), row)).collect();
    let mut pairs = Vec::new();
    for row in rows {
        let key = key(row);
        let earlier = before
            .iter()
            .position(|(other, _)| *other == key)
            .map(|at| before.remove(at).1);
        pairs.push(Pair {
            now: Some(row),
            earlier,
            contract: key.0,
            function: key.1,
        });
    }
    pairs.extend(before.into_iter().map(|((contract, function), row)| Pair {
        now: None,
        earlier: Some(row),
        contract,
        function,
    }));
    pairs
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    fn row(source: Option<&str>, function: &str, calls: u64, [min, max]: [u64; 2]) -> GasRow {
        let row = json!({"contract": "A", "source": source, "function": function, "calls": calls, "min": min, "median": max, "max": max});
        serde_json::from_value(row).unwrap()
    }

    fn changes(rows: &[GasRow], earlier: &[GasRow], tolerance: f64) -> Vec<(String, Change)> {
        let pairs = pairs(rows, earlier).into_iter();
        pairs
            .map(|pair| {
                (
                    format!("{}.{}", pair.contract, pair.function),
                    pair.change(tolerance),
                )
            })
            .collect()
    }

    #[test]
    fn only_a_rise_above_the_tolerance_is_dearer() {
        let earlier = [row(None, "f", 2, [500, 1000])];
        for (calls, gas, tolerance, change) in [
            (2, [500, 1000], 0.0, Change::None),
            (2, [500, 1001], 0.0, Change::Dearer),
            (2, [500, 1010], 1.0, Change::Changed),
            (2, [500, 1011], 1.0, Change::Dearer),
            (2, [900, 1000], 1.0, Change::Dearer),
            (1, [1000, 1000], 0.0, Change::Changed),
        ] {
            let now = [row(Some("A.sol"), "f", calls, gas)];
            assert_eq!(
                changes(&now, &earlier, tolerance),
                [("A.f".to_owned(), change)],
                "{gas:?}"
            );
        }
    }

    #[test]
    fn contracts_of_one_name_are_told_apart_by_their_paths() {
        let earlier = [
            row(Some("1"), "f", 1, [5, 5]),
            row(Some("2"), "f", 1, [9, 9]),
        ];
        let now = [
            row(Some("2"), "f", 1, [9, 9]),
            row(Some("2"), "g", 1, [1, 1]),
        ];
        let expected = [
            ("2:A.f", Change::None),
            ("2:A.g", Change::New),
            ("1:A.f", Change::Vanished),
        ];
        assert_eq!(
            changes(&now, &earlier, 0.0),
            expected.map(|(name, change)| (name.to_owned(), change))
        );
    }
}
