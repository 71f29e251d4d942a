//! Tests of networks over a relay.

use super::*;
use crate::relay::{CREDIT_BYTES, RelayMessage};
use tokio::runtime::Handle;

/// Sends to the task that simulates the relay.
struct Wire(MemberId, mpsc::UnboundedSender<(MemberId, Vec<u8>)>);

impl RelaySocket for Wire {
    fn send(&self, message: Vec<u8>) {
        // The relay may have ended.
        let _ = self.1.send((self.0, message));
    }
}

/// Creates the networks of members 1 and 2, which can reach each other only through a relay.
fn pair() -> (Net, Net) {
    let (sender, mut messages) = mpsc::unbounded_channel();
    let circuits = [1, 2].map(|id| Circuits::new(Wire(id, sender.clone()), secret(id), [9; 32]));
    let nets = [1, 2].map(|id: MemberId| {
        let members = [1, 2].map(|id| (id, member(id, "relay")));
        let config = NetConfig {
            id,
            identity: secret(id),
            config_digest: [9; 32],
            cluster: None,
            members: members.into(),
            message_limit_bytes: MESSAGE_LIMIT_BYTES,
            local_peers: LocalPeers::default(),
            workers: None,
        };
        let environment = NetEnvironment {
            executor: Arc::new(Handle::current()),
            connector: Arc::new(circuits[id as usize - 1].clone()),
        };
        Net::new(config, environment).unwrap()
    });
    let relayed = nets.clone();
    tokio::spawn(async move {
        for circuits in &circuits {
            circuits.received(&RelayMessage::Welcome.encode());
        }
        while let Some((from, message)) = messages.recv().await {
            // The number of a circuit is odd at the end that did not open it.
            let other = |circuit: u32| circuit ^ 1;
            let message = match RelayMessage::decode(&message).unwrap() {
                RelayMessage::Open { circuit, key } => RelayMessage::Open {
                    circuit: other(circuit),
                    key,
                },
                RelayMessage::Data { circuit, bytes } => RelayMessage::Data {
                    circuit: other(circuit),
                    bytes,
                },
                RelayMessage::Credit { circuit, bytes } => RelayMessage::Credit {
                    circuit: other(circuit),
                    bytes,
                },
                RelayMessage::Close { circuit } => RelayMessage::Close {
                    circuit: other(circuit),
                },
                other => panic!("{other:?}"),
            };
            let to = 2 - from as usize;
            if let RelayEvent::Incoming(stream) = circuits[to].received(&message.encode()) {
                relayed[to].accept(stream, "relay".to_owned());
            }
        }
    });
    let [first, second] = nets;
    (first, second)
}

#[tokio::test]
async fn members_exchange_messages_larger_than_the_credit() {
    let (first, second) = pair();
    second.serve(
        MessageKind::Application,
        Some(Arc::new(Mirror(Arc::default()))),
    );
    until("connected", || first.reachable(2) && second.reachable(1)).await;
    for size in [0, 10, 3 * CREDIT_BYTES + 1] {
        let response = first.send(2, MessageKind::Application, vec![0; size].into());
        let response = tokio::time::timeout(Duration::from_secs(30), response).await;
        let expected: Bytes = [&vec![0; size][..], &[1]].concat().into();
        assert_eq!(response.unwrap(), Ok(expected));
    }
}

#[tokio::test]
async fn all_circuits_end_with_the_socket() {
    let (sender, _messages) = mpsc::unbounded_channel();
    let circuits = Circuits::new(Wire(1, sender), secret(1), [9; 32]);
    let key = PublicKey([3; 32]);
    assert!(circuits.connect(key, "").await.is_err());
    circuits.received(&RelayMessage::Welcome.encode());
    let mut stream = circuits.connect(key, "").await.unwrap();
    circuits.disconnected();
    let mut buffer = [0; 8];
    let read = tokio::io::AsyncReadExt::read(&mut stream, &mut buffer).await;
    assert_eq!(read.unwrap(), 0);
    assert!(stream.writer.try_write(&[1]).is_err());
    assert!(circuits.connect(key, "").await.is_err());
}
