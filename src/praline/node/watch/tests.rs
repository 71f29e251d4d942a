use super::*;

fn seen(waiting: Option<&str>, leader: Option<&str>, here: &[&str], away: &[&str]) -> Observation {
    let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    Observation {
        waiting: waiting.map(str::to_owned),
        leader: leader.map(str::to_owned),
        here: names(here),
        away: names(away),
    }
}

/// Returns the lines after two equal observations.
fn reported(reporter: &mut Reporter, seen: &Observation) -> Vec<String> {
    assert!(
        reporter.after(seen.clone()).is_empty(),
        "one observation is not reported"
    );
    reporter.after(seen.clone())
}

#[test]
fn the_terminal_shows_lost_members_and_the_new_leader() {
    let mut reporter = Reporter::default();
    let alone = seen(
        Some("waiting for node2"),
        None,
        &["node1"],
        &["node2", "node3"],
    );
    assert_eq!(reported(&mut reporter, &alone), ["Waiting for node2"]);
    let started = seen(None, Some("node1"), &["node1", "node2"], &["node3"]);
    assert_eq!(
        reported(&mut reporter, &started),
        ["All needed members run", "node1 leads"]
    );
    // The third one comes late: it was never lost.
    let all = ["node1", "node2", "node3"];
    assert!(reported(&mut reporter, &seen(None, Some("node1"), &all, &[])).is_empty());
    let without_leader = seen(None, Some("node2"), &["node2", "node3"], &["node1"]);
    assert_eq!(
        reported(&mut reporter, &without_leader),
        ["node1 is gone; node2 leads"]
    );
    assert!(
        reporter.after(without_leader).is_empty(),
        "it is printed once"
    );
    let back = seen(None, Some("node2"), &all, &[]);
    assert_eq!(reported(&mut reporter, &back), ["node1 is back"]);
}
