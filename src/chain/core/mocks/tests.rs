//! Tests the dispatcher's format. The tests of its calls are with the runs.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn code_that_only_begins_like_a_dispatcher_is_ordinary_code() {
    const CONTRACT: Address = Address::repeat_byte(0xc0);
    const CALLER: Address = Address::repeat_byte(0xca);
    let mut dispatcher = Dispatcher::new(CONTRACT, Original::Contract);
    dispatcher.insert(Mock {
        prefix: [1].into(),
        output: b"one".into(),
        reverts: false,
    });
    let code = dispatcher.code();
    assert_eq!(Dispatcher::parse(CONTRACT, &code).unwrap().code(), code);
    assert_eq!(Dispatcher::parse(CALLER, &code), None);
    let parses = |length: &usize| Dispatcher::parse(CONTRACT, &code[..*length]).is_some();
    // Only the cut before the table's one row leaves a whole table.
    assert_eq!((0..code.len()).filter(parses).count(), 1);
}
