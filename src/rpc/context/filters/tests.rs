#![allow(clippy::unwrap_used)]
use super::*;
use crate::{protocol::block_size::block_bytes, server::Tokio, testing::block_with_logs};
use alloy::primitives::{Address, B256};
use serde_json::Value;
use tokio::sync::broadcast;

fn filters(capacity: usize, limits: &Limits) -> (Filters, broadcast::Sender<ChainEvent>) {
    let (events, _) = broadcast::channel(capacity);
    (
        Filters::new(events.clone(), limits, Arc::new(Tokio::default())),
        events,
    )
}

fn changes(filters: &Filters, id: &str) -> Vec<Value> {
    serde_json::from_slice(filters.changes(id).unwrap().as_bytes()).unwrap()
}

#[test]
fn a_filter_sees_what_happens_after_it_once() {
    let (filters, events) = filters(16, &Limits::default());
    let _ = events.send(ChainEvent::Transaction(B256::repeat_byte(1)));
    let id = filters
        .create(FilterKind::Transactions, Group::Local)
        .unwrap();
    let blocks = filters.create(FilterKind::Blocks, Group::Local).unwrap();
    events
        .send(ChainEvent::Transaction(B256::repeat_byte(2)))
        .unwrap();
    let block = Arc::new(block_with_logs(1, &[]));
    events.send(ChainEvent::Block(Arc::clone(&block))).unwrap();
    assert_eq!(
        changes(&filters, &id),
        [Value::from(B256::repeat_byte(2).to_string())]
    );
    assert_eq!(
        changes(&filters, &blocks),
        [Value::from(block.hash.to_string())]
    );
    assert!(changes(&filters, &id).is_empty());
    assert!(filters.remove(&id));
    assert!(!filters.remove(&id));
    assert_eq!(
        filters.changes(&id).unwrap_err().message(),
        "filter not found"
    );
}

#[test]
fn logs_that_leave_the_chain_are_said_to_be_removed() {
    let (filters, events) = filters(16, &Limits::default());
    let (ours, other) = (Address::repeat_byte(1), Address::repeat_byte(2));
    let mut criteria = FilterCriteria::default();
    Arc::make_mut(&mut criteria.filter).addresses = vec![ours];
    let id = filters
        .create(FilterKind::Logs(criteria), Group::Local)
        .unwrap();
    let block = Arc::new(block_with_logs(7, &[other, ours]));
    events.send(ChainEvent::Block(Arc::clone(&block))).unwrap();
    events
        .send(ChainEvent::Removed(vec![Arc::clone(&block)]))
        .unwrap();
    let changes = changes(&filters, &id);
    let flags: Vec<_> = changes
        .iter()
        .map(|log| log["removed"].as_bool().unwrap())
        .collect();
    assert_eq!(flags, [false, true]);
    assert_eq!(changes[0]["logIndex"], "0x1");
    assert_eq!(changes[0]["blockNumber"], "0x7");
}

#[test]
fn a_range_of_numbers_bounds_what_is_to_come() {
    let (filters, events) = filters(16, &Limits::default());
    let criteria = FilterCriteria {
        range: FilterRange::Blocks {
            from: Some(BlockNumberOrTag::Number(5)),
            to: Some(BlockNumberOrTag::Number(6)),
        },
        ..FilterCriteria::default()
    };
    let id = filters
        .create(FilterKind::Logs(criteria), Group::Local)
        .unwrap();
    for number in 4..=7 {
        let block = block_with_logs(number, &[Address::ZERO]);
        events.send(ChainEvent::Block(Arc::new(block))).unwrap();
    }
    let numbers: Vec<_> = changes(&filters, &id)
        .iter()
        .map(|log| log["blockNumber"].clone())
        .collect();
    assert_eq!(numbers, ["0x5", "0x6"]);
}

#[test]
fn limits_hold() {
    let limits = Limits {
        filters: 2,
        filter_changes: 3,
        ..Limits::default()
    };
    let (filters, events) = filters(4, &limits);
    let first = filters
        .create(FilterKind::Transactions, Group::Local)
        .unwrap();
    filters.create(FilterKind::Blocks, Group::Local).unwrap();
    assert_eq!(
        filters
            .create(FilterKind::Blocks, Group::Local)
            .unwrap_err()
            .code(),
        -32000
    );
    for byte in 0..4 {
        events
            .send(ChainEvent::Transaction(B256::repeat_byte(byte)))
            .unwrap();
    }
    assert_eq!(
        filters.changes(&first).unwrap_err().message(),
        "filter not found: it was removed with more than 3 changes (`server.filter_changes_max`)",
        "it overflowed"
    );
    let again = filters
        .create(FilterKind::Transactions, Group::Local)
        .unwrap();
    for byte in 0..9 {
        events
            .send(ChainEvent::Transaction(B256::repeat_byte(byte)))
            .unwrap();
    }
    assert!(filters.changes(&again).is_err(), "events were lost");
}

#[test]
fn each_group_of_clients_has_its_part_of_the_filters_and_of_their_memory() {
    let mut criteria = FilterCriteria::default();
    Arc::make_mut(&mut criteria.filter).addresses = vec![Address::ZERO; 100];
    let few = Limits {
        filters: 8,
        ..Limits::default()
    };
    let small = Limits {
        criteria_bytes: 8 * criteria.filter.bytes(),
        ..Limits::default()
    };
    for (kind, limits) in [
        (FilterKind::Blocks, few),
        (FilterKind::Logs(criteria), small),
    ] {
        let (filters, _events) = filters(4, &limits);
        let taken = |group| {
            let created = (0..9).map(|_| filters.create(kind.clone(), group));
            created.flatten().count()
        };
        let all = [Group::ForeignPages, Group::Remote, Group::Local];
        assert_eq!(all.map(taken), [2, 4, 8]);
    }
}

#[test]
fn an_idle_filter_dies_and_the_queue_of_events_with_the_last_one() {
    let limits = Limits {
        filter_idle: Duration::ZERO,
        ..Limits::default()
    };
    let (filters, events) = filters(4, &limits);
    let id = filters.create(FilterKind::Blocks, Group::Local).unwrap();
    filters.tick();
    assert!(filters.changes(&id).is_err());
    assert_eq!(events.receiver_count(), 0);
}

#[test]
fn a_block_is_kept_once_for_all_filters() {
    let (filters, events) = filters(16, &Limits::default());
    let ids: Vec<_> = (0..1_000)
        .map(|_| filters.create(FilterKind::Logs(FilterCriteria::default()), Group::Local))
        .collect::<Result<_, _>>()
        .unwrap();
    let block = Arc::new(block_with_logs(1, &[Address::ZERO; 100]));
    events.send(ChainEvent::Block(Arc::clone(&block))).unwrap();
    filters.tick();
    assert_eq!(Arc::strong_count(&block), 2);
    for id in &ids {
        assert_eq!(changes(&filters, id).len(), 100);
    }
    assert_eq!(Arc::strong_count(&block), 1, "all have returned it");
}

#[test]
fn a_filter_that_is_too_far_behind_is_dropped_and_others_continue() {
    let block = |number| Arc::new(block_with_logs(number, &[Address::ZERO; 100]));
    let limits = Limits {
        filter_bytes: 5 * block_bytes(&block(0)),
        ..Limits::default()
    };
    let (filters, events) = filters(16, &limits);
    let [behind, current] = [(); 2].map(|()| {
        filters
            .create(FilterKind::Logs(FilterCriteria::default()), Group::Local)
            .unwrap()
    });
    for number in 0..10 {
        events.send(ChainEvent::Block(block(number))).unwrap();
        assert_eq!(changes(&filters, &current).len(), 100);
    }
    assert_eq!(
        filters.changes(&behind).unwrap_err().message(),
        "filter not found"
    );
    // Blocks without logs use almost no memory.
    let blocks = filters.create(FilterKind::Blocks, Group::Local).unwrap();
    for number in 0..10 {
        let empty = Arc::new(block_with_logs(number, &[]));
        events.send(ChainEvent::Block(empty)).unwrap();
    }
    assert_eq!(changes(&filters, &blocks).len(), 10);
}

#[test]
fn a_log_filter_outlasts_any_number_of_empty_blocks() {
    let block = |number, logs: &[Address]| Arc::new(block_with_logs(number, logs));
    let limits = Limits {
        filter_bytes: 3 * block_bytes(&block(0, &[Address::ZERO])),
        ..Limits::default()
    };
    let (filters, events) = filters(4, &limits);
    let (hook, kind) = (filters.hook(), FilterKind::Logs(FilterCriteria::default()));
    let id = filters.create(kind, Group::Local).unwrap();
    for number in 0..=1_000 {
        let logs = vec![Address::ZERO; usize::from(number % 1_000 == 0)];
        events
            .send(ChainEvent::Block(block(number, &logs)))
            .unwrap();
        hook();
    }
    assert_eq!(changes(&filters, &id).len(), 2);
}

/// The node installed a snapshot of a newer chain, without the events in between.
#[test]
fn a_filter_with_a_gap_is_removed() {
    let (filters, events) = filters(16, &Limits::default());
    let id = filters.create(FilterKind::Blocks, Group::Local).unwrap();
    events.send(ChainEvent::Replaced).unwrap();
    let error = filters.changes(&id).unwrap_err();
    assert_eq!(error.message(), "filter not found");
}

#[test]
fn the_searches_of_a_filter_share_its_criteria() {
    let (filters, _events) = filters(4, &Limits::default());
    let kind = FilterKind::Logs(FilterCriteria::default());
    let id = filters.create(kind, Group::Local).unwrap();
    let filter = || filters.criteria(&id).unwrap().filter;
    assert!(Arc::ptr_eq(&filter(), &filter()));
}

#[test]
fn an_idle_filter_stays_until_its_group_needs_the_room() {
    let day = Duration::from_hours(24);
    for (filter_idle, makes_room) in [(Limits::default().filter_idle, true), (2 * day, false)] {
        let (filters, _events) = filters(
            4,
            &Limits {
                filters: 8,
                filter_idle,
                ..Limits::default()
            },
        );
        let create = |group| filters.create(FilterKind::Blocks, group).unwrap();
        let (local, remote) = (create(Group::Local), create(Group::Remote));
        filters.expire(day);
        assert!(filters.has(&local) && filters.has(&remote));
        create(Group::Remote);
        create(Group::Remote);
        filters.expire(STALE / 2);
        assert!(filters.has(&remote));
        filters.expire(day);
        assert_eq!(
            [filters.has(&local), filters.has(&remote)],
            [true, !makes_room]
        );
    }
}

#[test]
fn a_block_between_a_new_filter_and_its_search_is_delivered_once() {
    let (filters, events) = filters(4, &Limits::default());
    let id = filters
        .create(FilterKind::Logs(FilterCriteria::default()), Group::Local)
        .unwrap();
    for number in [1, 2] {
        events
            .send(ChainEvent::Block(Arc::new(block_with_logs(
                number,
                &[Address::ZERO],
            ))))
            .unwrap();
    }
    let found = Json::raw(r#"[{"blockNumber":"0x1"}]"#);
    filters.begin_with(&id, found, 0..=1, Group::Local).unwrap();
    let logs = changes(&filters, &id);
    assert_eq!(
        logs.iter()
            .map(|log| &log["blockNumber"])
            .collect::<Vec<_>>(),
        ["0x1", "0x2"]
    );
    assert!(changes(&filters, &id).is_empty());
}
