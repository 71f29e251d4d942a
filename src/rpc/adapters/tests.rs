//! Checks the tables. `tests/projects/like` compares the adapters with the real nodes.

use super::persona::ByMethod;
use crate::{Persona, methods};
use std::collections::BTreeSet;

fn check_names<T>(like: &str, table: ByMethod<T>) {
    let mut unused: BTreeSet<_> = methods::all().flat_map(|method| method.names).collect();
    for name in table.iter().flat_map(|(names, _)| *names) {
        assert!(unused.remove(name), "{like:?}: {name}");
    }
}

#[test]
fn each_row_names_methods_that_exist_and_no_method_has_two_rows() {
    for persona in Persona::all() {
        check_names(persona.name, persona.translations);
        check_names(persona.name, persona.rules);
    }
}
