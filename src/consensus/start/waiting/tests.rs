use super::*;

#[test]
fn the_message_names_the_missing_members_and_the_remedy() {
    let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let members = Waiting::Members {
        missing: names(&["node2", "node3"]),
    };
    let text = members.to_string();
    assert!(text.starts_with("waiting for node2 and node3: "), "{text}");
    assert!(text.contains("--bootstrap-majority"), "{text}");
    let voters = Waiting::Voters {
        missing: names(&["node1", "node2", "member 17"]),
        needed: 2,
        are_empty: false,
    };
    let text = voters.to_string();
    assert!(text.contains("2 of node1, node2 and member 17: "), "{text}");
    assert!(text.contains("praline member config"), "{text}");
    let empty = Waiting::Voters {
        missing: names(&["node3"]),
        needed: 1,
        are_empty: true,
    };
    let text = empty.to_string();
    assert!(text.contains("the log of node3: "), "{text}");
    assert!(text.contains("praline restore"), "{text}");
    for has_had_leader in [false, true] {
        let majority = Waiting::Majority {
            missing: names(&["node2"]),
            needed: 1,
            has_had_leader,
        };
        let text = majority.to_string();
        assert!(text.contains("waiting for node2: "), "{text}");
        assert_eq!(text.contains("member config"), !has_had_leader, "{text}");
    }
}
