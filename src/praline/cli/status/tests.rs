use super::*;

/// On a busy machine the third node may need more than two seconds.
#[test]
fn a_cluster_is_waited_for_while_its_nodes_come() {
    let start = Instant::now();
    let after = |seconds| start + Duration::from_secs(seconds);
    let up = |count: u64| {
        Progress(
            (0..count)
                .map(|index| (index.to_string(), None, 0))
                .collect(),
        )
    };
    let mut wait = StartWait::new(start);
    assert!(!wait.is_over(up(0), after(1)));
    assert!(!wait.is_over(up(1), after(2)));
    assert!(!wait.is_over(up(2), after(3)));
    assert!(!wait.is_over(up(2), after(4)));
    assert!(wait.is_over(up(2), after(5)));
    // Endless elections do not count as progress.
    assert!(wait.is_over(up(3), after(15)));
    assert!(StartWait::new(start).is_over(up(0), after(2)));
}

fn row(node: &str, role: &str, leader: Option<&str>) -> Row {
    let status = json!({
        "node": node, "role": role, "leader": leader, "term": 1, "commitIndex": 0, "appliedIndex": 0,
        "head": {"number": 0, "hash": alloy::primitives::B256::ZERO}, "members": [],
    });
    Row {
        name: node.to_owned(),
        url: String::new(),
        refuses: false,
        response: Ok(serde_json::from_value(status).expect("a status")),
    }
}

#[test]
fn only_a_learner_without_a_leader_is_still_joining() {
    assert!(row("node2", LEARNER, None).is_joining());
    assert!(!row("node2", LEARNER, Some("node1")).is_joining());
    assert!(!row("node2", "follower", None).is_joining());
}

#[test]
fn a_leader_that_only_its_followers_remember_does_not_count() {
    let follower = |node| row(node, "follower", Some("node2"));
    let verdict = |node2| check_agreement(&[follower("node1"), node2, follower("node3")]);
    assert_eq!(verdict(row("node2", "leader", Some("node2"))), Ok(()));
    assert_eq!(
        verdict(row("node2", "follower", None)),
        Err(StatusError::NoLeader)
    );
}

#[test]
fn a_member_without_a_status_is_awaited_only_while_it_is_connected() {
    for is_connected in [true, false] {
        let member = json!({
            "id": 1, "name": "node2", "publicKey": "", "peerAddress": "", "rpcAddress": "",
            "reachable": is_connected,
        });
        let mut rows = [
            row("node1", "leader", Some("node1")),
            row("node2", "follower", Some("node1")),
        ];
        rows[0].response.as_mut().unwrap().members = vec![serde_json::from_value(member).unwrap()];
        assert!(!lacks_connected_member(&rows));

        rows[1].response = Err("no status".to_owned());
        assert_eq!(lacks_connected_member(&rows), is_connected);
    }
}
