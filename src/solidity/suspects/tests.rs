#![allow(clippy::unwrap_used)]

use super::*;
use crate::Bundle;
use alloy::primitives::U256;

const TEXT: &str = r#"contract C {
    function narrow(uint v) internal returns (uint16) {
        if (v > 65535) revert Over(v);
    }
    function divide(uint a, uint b, uint c) external returns (uint) {
        uint x = a - b;
        uint y = x - c;
        return 100 / y;
    }
    function store(uint a) external {
        require(
            a > 1,
            "small"
        );
        s = narrow(a);
        assert(s != 7);
    }
    function each(uint a) external {
        for (uint i = 0; i < 5; i++) {
            if (i == a) revert Bad(i);
        }
    }
    function early(uint a) external {
        uint x = a * 2;
        relay(x);
    }
    function late(uint a) external {
        relay(a);
        s -= a;
    }
    function relay(uint a) internal {
        raise(a);
    }
    function raise(uint a) internal {
        s = a + 1;
    }
}"#;

/// Returns the lines of a stack whose last spans were these texts, the outermost first.
fn lines(last_spans: &[&str], cause: &Cause) -> Vec<usize> {
    let mut bundle = Bundle::default();
    bundle.add_source("C.sol".to_owned(), Some(0), TEXT.to_owned());
    bundle.record.name = "C".to_owned();
    let contract = Compiled::from(bundle);
    let source = &**contract.derived().sources().next().unwrap();
    let span = |text: &&str| {
        let start = TEXT.find(text).unwrap();
        let bytes = start..start + text.len();
        let function = source.function_at(&bytes).unwrap();
        Span {
            source,
            function,
            bytes,
        }
    };
    let mut stack = last_spans.iter().map(span).collect();
    Review(&contract).correct(&mut stack, Some(cause), None);
    let lines = stack.iter().map(|span| source.line(span.bytes.start));
    lines.collect()
}

fn panic(code: u8) -> Cause {
    Cause::Panic(U256::from(code))
}

fn error(name: &str) -> Cause {
    Cause::CustomError {
        name: name.to_owned(),
        arguments: Vec::new(),
    }
}

#[test]
fn the_only_statement_that_can_fail_so_gets_the_line() {
    assert_eq!(lines(&["x - c"], &panic(0x12)), [8]);
    assert_eq!(lines(&["i++"], &error("Bad")), [20]);
    assert_eq!(lines(&["a > 1"], &Cause::Reason("small".to_owned())), [11]);
}

#[test]
fn several_suspects_give_the_first_line_of_the_function() {
    assert_eq!(lines(&["x - c"], &panic(0x11)), [5]);
    assert_eq!(
        lines(&["a > 1"], &Cause::Reason("computed".to_owned())),
        [10]
    );
}

#[test]
fn a_caller_is_at_its_call() {
    assert_eq!(lines(&["a > 1", "v > 65535"], &error("Over")), [15, 3]);
    // The callee was inlined without a span.
    assert_eq!(lines(&["a > 1"], &error("Over")), [15]);
}

#[test]
fn a_callee_that_has_returned_is_no_frame() {
    assert_eq!(lines(&["a > 1", "v > 65535"], &panic(0x01)), [16]);
}

#[test]
fn a_function_may_have_returned_if_any_caller_can_still_fail() {
    let overflow = |entry| lines(&[entry, "raise(a)", "a + 1"], &panic(0x11));
    assert_eq!(overflow("relay(x)"), [25, 32, 35]);
    assert_eq!(overflow("relay(a)"), [27]);
}
