//! Checks the tables. `tests/projects/like` compares the habits with the real nodes.

use super::{habits_of, wording};
use crate::{ErrorProfile, Like, methods};
use std::collections::BTreeSet;

#[test]
fn each_row_names_methods_that_exist_and_no_method_has_two_habits() {
    let known: BTreeSet<_> = methods::all().flat_map(|method| method.names).collect();
    for like in Like::ALL {
        let mut seen = BTreeSet::new();
        for name in habits_of(like.persona())
            .iter()
            .flat_map(|habit| habit.names)
        {
            assert!(
                known.contains(name) && seen.insert(name),
                "{like:?}: {name}"
            );
        }
    }
    let wordings = [
        ErrorProfile::Anvil,
        ErrorProfile::Ganache,
        ErrorProfile::Hardhat,
    ]
    .into_iter()
    .flat_map(wording::of);
    for name in wordings.flat_map(|(names, ..)| *names) {
        assert!(known.contains(name), "{name}");
    }
}
