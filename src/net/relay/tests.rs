#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn messages_are_decoded_as_they_were_encoded() {
    let key = PublicKey([7; 32]);
    let messages = [
        RelayMessage::Register {
            version: RELAY_VERSION,
            cluster: [1; 32],
            key,
        },
        RelayMessage::Challenge([2; 32]),
        RelayMessage::Proof([3; 64]),
        RelayMessage::Welcome,
        RelayMessage::Refused("the key is in use".to_owned()),
        RelayMessage::Open { circuit: 5, key },
        RelayMessage::Data {
            circuit: u32::MAX,
            bytes: vec![1; DATA_BYTES_MAX],
        },
        RelayMessage::Credit {
            circuit: 0,
            bytes: 70_000,
        },
        RelayMessage::Close { circuit: 1 },
    ];
    for message in messages {
        let bytes = message.encode();
        assert_eq!(RelayMessage::decode(&bytes), Some(message));
        // Only `Refused` and `Data` have a variable length.
        if !matches!(bytes[0], 5 | 7) {
            assert_eq!(RelayMessage::decode(&bytes[..bytes.len() - 1]), None);
            assert_eq!(RelayMessage::decode(&[&bytes[..], &[0]].concat()), None);
        }
    }
    assert_eq!(RelayMessage::decode(&[]), None);
    assert_eq!(RelayMessage::decode(&[99, 0, 0, 0, 0]), None);
}
