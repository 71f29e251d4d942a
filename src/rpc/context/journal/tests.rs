#![allow(clippy::unwrap_used)]

use super::*;
use praline_chain::command::EntryInfo;
use tokio::sync::broadcast::error::TryRecvError;

fn record(journal: &Journal, chain: ChainKey, index: LogIndex, seconds: u64) {
    let entry = EntryInfo {
        index,
        term: 1,
        hash: B256::ZERO,
        created_at_ms: 0,
    };
    let events = [ChainEvent::Console(B256::ZERO), ChainEvent::Entry(entry)];
    journal.record(chain, &events, || Duration::from_secs(seconds), |_| None);
}

fn kept_after(journal: &Journal, chain: ChainKey, index: LogIndex) -> Option<usize> {
    Some(journal.follow(chain, index)?.recorded.len())
}

#[test]
fn events_are_kept_only_for_a_gateway_and_for_a_minute() {
    let journal = Journal::new(1 << 20);
    journal.restart(None, || 1);
    record(&journal, None, 2, 0);
    assert_eq!(kept_after(&journal, None, 1), None);
    assert_eq!(kept_after(&journal, None, 2), Some(0));

    journal.note_gateway(Duration::from_secs(30));
    record(&journal, None, 5, 1);
    record(&journal, None, 7, 40);
    assert_eq!(kept_after(&journal, None, 2), Some(2));
    record(&journal, None, 8, 70);
    assert_eq!(kept_after(&journal, None, 2), None);
    assert_eq!(kept_after(&journal, None, 5), Some(2));

    record(&journal, None, 9, 91);
    assert_eq!(journal.state.lock().bytes, 0);
}

#[test]
fn a_busy_chain_leaves_no_gap_in_an_idle_one() {
    let journal = Journal::new(2_000);
    journal.note_gateway(Duration::ZERO);
    journal.restart(None, || 0);
    journal.restart(Some(1), || 0);
    record(&journal, Some(1), 1, 0);
    (2..100).for_each(|index| record(&journal, None, index, 0));

    assert_eq!(kept_after(&journal, Some(1), 0), None);
    assert_eq!(kept_after(&journal, Some(1), 1), Some(0));
    assert_eq!(kept_after(&journal, None, 97), Some(2));
}

#[test]
fn a_snapshot_ends_the_feeds() {
    let journal = Journal::new(1 << 20);
    journal.restart(None, || 3);
    let mut feed = journal.follow(None, 9).unwrap();
    assert_eq!(feed.after, 3);

    journal.restart(None, || 20);
    assert_eq!(feed.coming.try_recv().unwrap_err(), TryRecvError::Closed);
    assert_eq!(kept_after(&journal, None, 9), None);
}
