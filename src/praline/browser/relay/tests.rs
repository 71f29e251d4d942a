#![allow(clippy::unwrap_used)]

use super::*;

type Receiver = mpsc::Receiver<RelayMessage>;

fn key(number: u8) -> PublicKey {
    PublicKey([number; 32])
}

fn member(relay: &Relay, number: u8) -> (u64, Receiver) {
    let (sender, receiver) = mpsc::channel(QUEUE_MAX);
    (relay.register(key(number), sender).unwrap(), receiver)
}

fn data(circuit: u32, length: usize) -> RelayMessage {
    RelayMessage::Data {
        circuit,
        bytes: vec![0; length],
    }
}

/// Two members with a circuit between them: 2 at the first, 3 at the second.
fn pair() -> (Relay, (u64, Receiver), (u64, Receiver)) {
    let relay = Relay::default();
    let first = member(&relay, 1);
    let mut second = member(&relay, 2);
    let open = RelayMessage::Open {
        circuit: 2,
        key: key(2),
    };
    assert_eq!(relay.received(first.0, open), Ok(Action::Nothing));
    let opened = second.1.try_recv().unwrap();
    assert_eq!(
        opened,
        RelayMessage::Open {
            circuit: 3,
            key: key(1)
        }
    );
    (relay, first, second)
}

#[test]
fn bytes_go_both_ways_under_each_sides_number() {
    let (relay, mut first, mut second) = pair();
    relay.received(first.0, data(2, 5)).unwrap();
    assert_eq!(second.1.try_recv().unwrap(), data(3, 5));
    relay.received(second.0, data(3, 7)).unwrap();
    assert_eq!(first.1.try_recv().unwrap(), data(2, 7));
}

#[test]
fn a_member_that_exceeds_its_credit_is_disconnected() {
    let (relay, first, mut second) = pair();
    relay.received(first.0, data(2, CREDIT_BYTES)).unwrap();
    let credit = |circuit, bytes| RelayMessage::Credit { circuit, bytes };
    relay.received(second.0, credit(3, 100)).unwrap();
    relay.received(first.0, data(2, 100)).unwrap();
    assert_eq!(relay.received(first.0, data(2, 1)), Err(Violation::Credit));
    while second.1.try_recv().is_ok() {}
    let too_much = credit(3, CREDIT_BYTES as u32 * 2);
    assert_eq!(relay.received(second.0, too_much), Err(Violation::Credit));
}

#[test]
fn a_key_belongs_to_one_connection_until_that_closes() {
    let (relay, first, mut second) = pair();
    let (sender, _receiver) = mpsc::channel(QUEUE_MAX);
    assert_eq!(relay.register(key(1), sender.clone()), None);
    relay.remove(first.0);
    assert_eq!(
        second.1.try_recv().unwrap(),
        RelayMessage::Close { circuit: 3 }
    );
    assert!(relay.register(key(1), sender).is_some());
    assert_eq!(relay.keys().len(), 2);
}

#[test]
fn a_member_has_a_limited_number_of_circuits() {
    let (relay, first, mut second) = pair();
    for number in 2..=CIRCUITS_MAX as u32 {
        let open = RelayMessage::Open {
            circuit: 2 * number,
            key: key(2),
        };
        relay.received(first.0, open).unwrap();
    }
    while second.1.try_recv().is_ok() {}
    let open = RelayMessage::Open {
        circuit: 1000,
        key: key(2),
    };
    assert_eq!(relay.received(first.0, open), Err(Violation::Circuits));
    // The second member is at its limit of incoming circuits.
    let (third, mut receiver) = member(&relay, 3);
    let open = RelayMessage::Open {
        circuit: 2,
        key: key(2),
    };
    relay.received(third, open).unwrap();
    assert_eq!(
        receiver.try_recv().unwrap(),
        RelayMessage::Close { circuit: 2 }
    );
    // Incoming circuits do not count against its outgoing ones.
    let open = RelayMessage::Open {
        circuit: 2,
        key: key(3),
    };
    assert_eq!(relay.received(second.0, open), Ok(Action::Nothing));
    assert!(matches!(
        receiver.try_recv().unwrap(),
        RelayMessage::Open { .. }
    ));
}

#[test]
fn an_unknown_key_is_left_to_the_native_members() {
    let (relay, first, _second) = pair();
    let open = RelayMessage::Open {
        circuit: 4,
        key: key(9),
    };
    let action = relay.received(first.0, open);
    assert_eq!(
        action,
        Ok(Action::Dial {
            circuit: 4,
            key: key(9)
        })
    );
    let (sender, mut tunnel) = mpsc::channel(QUEUE_MAX);
    relay.join(first.0, 4, sender);
    assert!(matches!(
        tunnel.try_recv().unwrap(),
        RelayMessage::Open { .. }
    ));
    relay.received(first.0, data(4, 9)).unwrap();
    assert!(matches!(
        tunnel.try_recv().unwrap(),
        RelayMessage::Data { bytes, .. } if bytes.len() == 9
    ));
}

#[test]
fn a_connection_that_reads_too_slowly_is_closed() {
    let (relay, first, mut second) = pair();
    for _ in 0..=QUEUE_MAX {
        relay.received(first.0, data(2, 1)).unwrap();
    }
    for _ in 0..QUEUE_MAX {
        assert_eq!(second.1.try_recv().unwrap(), data(3, 1));
    }
    assert_eq!(
        second.1.try_recv(),
        Err(mpsc::error::TryRecvError::Disconnected)
    );
}

#[test]
fn messages_without_bytes_are_refused() {
    let (relay, first, _second) = pair();
    let nothing = RelayMessage::Credit {
        circuit: 2,
        bytes: 0,
    };
    assert_eq!(relay.received(first.0, nothing), Err(Violation::Message));
    assert_eq!(relay.received(first.0, data(2, 0)), Err(Violation::Message));
}
