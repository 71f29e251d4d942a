use super::{Made, optimized};
use alloy::sol_types::{Revert, SolError as _};
use serde_json::json;

/// Makes a contract whose first instruction belongs to no statement.
fn made(text: &str, parts: &[&'static str]) -> Made {
    Made::new(text, &optimized(), &[&["contract"], parts].concat())
}

#[test]
fn order_decides_a_statement_without_instructions() {
    let made = made(
        "contract C { function f() public { one; two; three; four; } }",
        &["two", "three"],
    );
    let words = ["one", "two", "three", "four"];
    assert_eq!(
        made.hits(&[made.frame(&["two", "three"], true)], words),
        [Some(1); 4]
    );
    let failed = made.frame(&["two"], false);
    assert_eq!(made.hits(&[failed], words), [1, 1, 0, 0].map(Some));
    let failed = made.frame(&["two", "three"], false);
    assert_eq!(
        made.hits(&[failed], words),
        [Some(1), Some(1), Some(1), None]
    );
}

#[test]
fn a_side_without_instructions_is_decided_by_the_other_or_left_out() {
    let text = "contract C { function f() public { if (one) left; else right; if (two) lost; } }";
    let made = made(text, &["one", "left", "two"]);
    let frames = [made.frame(&["one", "two"], true)];
    assert_eq!(
        made.hits(&frames, ["left", "right", "lost"]),
        [Some(0), Some(1), None]
    );
    let file = made.covered(&frames);
    assert_eq!((file.undecided_statements, file.undecided_branches), (1, 2));
    assert_eq!(
        made.hits(&[], ["lost"]),
        [Some(0)],
        "nothing around it has run"
    );
}

#[test]
fn each_iteration_and_each_frame_counts_once() {
    let text = "contract C { function f() public { while (more) { if (odd) x = y; } last; } }";
    let made = made(text, &["more", "odd", "x", "y", "last"]);
    let ran = [
        "more", "odd", "y", "x", "more", "odd", "more", "odd", "y", "x", "more", "last",
    ];
    let frames = [made.frame(&ran, true), made.frame(&["more", "last"], true)];
    assert_eq!(
        made.hits(&frames, ["while", "if", "x", "last"]),
        [2, 3, 2, 2].map(Some)
    );
    assert_eq!(made.branches(&frames), [2, 1]);
}

#[test]
fn a_return_in_a_loop_leaves_the_function() {
    let text = "contract C { function f() public { while (more) { if (odd) return x; } last; } }";
    let made = made(text, &["more", "odd", "x", "last"]);
    let frames = [made.frame(&["more", "odd", "x"], true)];
    assert_eq!(made.hits(&frames, ["return", "last"]), [1, 0].map(Some));
}

#[test]
fn a_check_fails_only_at_its_own_instruction() {
    let made = made(
        "contract C { function f() public { require(x + y); last; } }",
        &["x + y", "require(x + y)", "last"],
    );
    let branches = |ran, has_succeeded| made.branches(&[made.frame(ran, has_succeeded)]);
    assert_eq!(branches(&["x + y", "require(x + y)", "last"], true), [1, 0]);
    // No conditional jump rules out the other side.
    let sides = |ran| {
        let file = made.covered(&[made.frame(ran, false)]);
        let taken = file.branches.iter().filter(|side| side.count.hits > 0);
        taken.map(|side| side.branch).collect::<Vec<_>>()
    };
    assert_eq!(sides(&["x + y", "require(x + y)", "last"]), [0]);
    assert_eq!(sides(&["x + y", "require(x + y)"]), [1]);
    assert!(sides(&["x + y"]).is_empty());
}

#[test]
fn a_merged_instruction_is_neither_counted_nor_ignored() {
    let text = "contract C { function f() public { if (bad) revert No(); last; } function g() public { twin; } }";
    let made = made(text, &["bad", "No", "last", "twin"]);
    let frames = [made.frame(&["bad", "No", "last", "twin"], true)];
    assert_eq!(
        made.hits(&frames, ["revert", "last", "twin"]),
        [Some(0), Some(1), None]
    );
}

#[test]
fn an_inlined_function_has_run_with_its_caller_and_an_unused_one_has_not() {
    let text = "contract A { function g() internal virtual { overridden; } function h() internal { unused; } }
        contract B is A { function g() internal virtual override { inlined; } }
        contract C is A, B { function f() public { one; g(); one && k(); } function k() private { perhaps; } }";
    let made = made(text, &["one"]);
    let hits = made.hits(
        &[made.frame(&["one"], true)],
        ["overridden", "unused", "inlined", "perhaps"],
    );
    assert_eq!(hits, [Some(0), Some(0), Some(1), None]);
}

#[test]
fn a_modifier_ends_at_its_placeholder_if_its_function_fails() {
    let text = "contract C { modifier m() { before; _; after; } function f() public m { body; } }";
    let made = Made::new(
        text,
        &json!({"viaIR": true}),
        &["contract", "before", "body"],
    );
    let hits = |has_succeeded| {
        made.hits(
            &[made.frame(&["before", "body"], has_succeeded)],
            ["_", "body"],
        )
    };
    assert_eq!([hits(true), hits(false)], [[Some(1); 2]; 2]);
    let after =
        |has_succeeded| made.hits(&[made.frame(&["before", "body"], has_succeeded)], ["after"]);
    assert_eq!([after(true), after(false)], [[Some(1)], [None]]);
}

#[test]
fn assembly_can_end_a_frame_before_the_rest() {
    let text = "contract C { function f() public { g(); last; } function g() private { assembly { stop() } } }";
    let made = made(text, &["stop", "last"]);
    assert_eq!(
        made.hits(&[made.frame(&["stop"], true)], ["assembly", "last"]),
        [1, 0].map(Some)
    );
}

#[test]
fn the_revert_data_tells_which_check_has_failed() {
    let text = r#"string constant SECOND = "second";
        contract C { function f() public { one; require(a, "first"); require(b, SECOND); } }"#;
    let made = Made::new(text, &json!({"viaIR": true}), &["contract", "one"]);
    let mut frame = made.frame(&["one"], false);
    assert!(made.branches(&[frame.clone()]).is_empty());
    frame.revert_data = Revert::from("second").abi_encode().into();
    assert_eq!(made.branches(&[frame]), [1, 0, 0, 1]);
}

#[test]
fn the_type_of_a_variable_selects_an_overload() {
    let text = "struct A { uint a; } struct B { A[] list; }
        library L { function add(A storage a) internal { chosen; } function add(B storage b) internal { other; } }
        contract C { using L for *; mapping(uint => B) all; function f() public { one; all[1].list[2].add(); } }";
    let made = made(text, &["one"]);
    assert_eq!(
        made.hits(&[made.frame(&["one"], true)], ["chosen", "other"]),
        [1, 0].map(Some)
    );
}

#[test]
fn an_endless_loop_has_ended_by_its_break() {
    let text = "contract C { function f() public { while (true) { one; if (two) break; } } }";
    let made = made(text, &["one", "two"]);
    let frames = [made.frame(&["one", "two", "one", "two", "one", "two"], true)];
    assert_eq!(made.branches(&frames), [1, 2]);
}

#[test]
fn a_computation_that_did_not_run_proves_nothing() {
    let text = "contract C { function f() public { if (one) x + y; if (two) stored; } }";
    let made = made(text, &["one", "x + y", "two", "stored"]);
    let frames = [made.frame(&["one", "two"], true)];
    assert_eq!(made.hits(&frames, ["x", "stored"]), [None, Some(0)]);
}

#[test]
fn one_copy_of_an_inlined_function_proves_nothing_about_another() {
    let hits = |calls: &str| {
        let text = format!(
            "contract C {{ function f() public {{ {calls} }} function g() private {{ if (one) stored; }} }}"
        );
        let made = Made::new(
            &text,
            &json!({"viaIR": true}),
            &["contract", "one", "stored"],
        );
        made.hits(&[made.frame(&["one"], true)], ["stored"])
    };
    assert_eq!([hits("g();"), hits("g(); g();")], [[Some(0)], [None]]);
}

#[test]
fn witnesses_that_allow_no_way_prove_nothing() {
    let text = "contract C { function f() public { if (one) left; else right; } }";
    let made = made(text, &["one", "left", "right"]);
    assert_eq!(
        made.hits(&[made.frame(&["one"], true)], ["left", "right"]),
        [None; 2]
    );
}
