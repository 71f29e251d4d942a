use super::{Made, optimized};
use crate::coverage::flow::{AGAIN, Flow};

const TEXT: &str = r#"import {Root as Base} from "a.sol"; using {plus as +} for Price global;
function free(uint a) pure returns (uint) { return a > 1 ? 2 : a == 0 ? 3 : 4; }
abstract contract C is Base(1), Lib.Other layout at 7 {
    struct Order { uint a; }
    uint constant MOST = 1 > 2 ? 3 : 4;
    mapping(uint => uint) public map;
    Part part = new Part{salt: 0}(";");
    function(uint) external hook;
    function declared() external virtual;
    modifier only { require(ok, "}"); _; }
    function f(uint, Lib.Data storage data) internal override(A, B) only returns (uint) {
        // skipped();
        if (a) b(); else if (c) { unchecked { d++; } }
        for (uint i; i < 2; i++) continue;
        do { break; } while (e);
        try g.h{value: 1}(2) returns (uint x) { i(); } catch Error(string memory) {} catch { revert No({a: 1}); }
        assembly ("memory-safe") { if x { return(0, 0) } }
        (a, b) = (x[1:], y);
    }
    function f(address payable[] memory) public {}
    function() external { assert(old); }
}"#;

#[test]
fn statements_functions_and_branches_are_found() {
    let file = Made::new(TEXT, &optimized(), &["using"]).covered(&[]);
    let texts = file
        .statements
        .iter()
        .map(|statement| &TEXT[statement.start..statement.end]);
    let expected = [
        "return a > 1 ? 2 : a == 0 ? 3 : 4;",
        r#"Part part = new Part{salt: 0}(";");"#,
        r#"require(ok, "}");"#,
        "_;",
        "if (a) b(); else if (c) { unchecked { d++; } }",
        "b();",
        "if (c) { unchecked { d++; } }",
        "d++;",
        "for (uint i; i < 2; i++) continue;",
        "continue;",
        "do { break; } while (e);",
        "break;",
        "try g.h{value: 1}(2) returns (uint x) { i(); } catch Error(string memory) {} catch { revert No({a: 1}); }",
        "i();",
        "revert No({a: 1});",
        r#"assembly ("memory-safe") { if x { return(0, 0) } }"#,
        "if x { return(0, 0) }",
        "return(0, 0)",
        "(a, b) = (x[1:], y);",
        "assert(old);",
    ];
    assert_eq!(texts.collect::<Vec<_>>(), expected);
    let names: Vec<_> = file
        .functions
        .iter()
        .map(|function| &function.name)
        .collect();
    assert_eq!(
        names,
        [
            "free",
            "C.only",
            "C.f(uint256;Data)",
            "C.f(address[])",
            "C.fallback"
        ]
    );
    let sides = file.branches.iter().filter(|branch| branch.branch > 0);
    let lines: Vec<_> = sides.map(|branch| branch.line).collect();
    assert_eq!(lines, [2, 2, 10, 13, 13, 16, 16, 17, 21]);
    let flow = Flow::new(TEXT);
    assert_eq!(flow.contracts[0].getters, ["map"]);
    let bound = &flow.attachments[0];
    assert!(bound.path == "plus" && bound.is_operator && bound.is_global);
}

/// A published source is untrusted input.
#[test]
fn any_text_gives_a_graph_that_leads_forward() {
    let ends = (0..TEXT.len()).flat_map(|at| {
        [
            TEXT[..at].to_owned(),
            [&TEXT[..at], &TEXT[at + 1..]].concat(),
        ]
    });
    let deep = ["{", "if (a) ", "(a ? ", "do ", "try "].map(|part| {
        format!(
            "contract C {{ function f() {{ {}; {} }} }}",
            part.repeat(2_000),
            "})".repeat(2_000)
        )
    });
    for text in ends.chain(deep) {
        let flow = Flow::new(&text);
        for (index, node) in flow.nodes.iter().enumerate() {
            let is_forward = |next: &usize| {
                *next >= AGAIN || (*next > index && flow.nodes[*next].unit == node.unit)
            };
            assert!(node.next.iter().all(is_forward), "{text}");
            assert!(node.parent.is_none_or(|parent| parent < index), "{text}");
            assert!(text.get(node.bytes.clone()).is_some(), "{text}");
        }
    }
}
