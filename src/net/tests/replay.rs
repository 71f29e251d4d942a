//! Tests handshakes whose bytes an attacker replays or reflects.

use super::secret;
use crate::{
    handshake::{HandshakeError, Identity, Session},
    metrics::Refusal,
};
use praline_types::{MemberId, PublicKey};
use tokio::io::{self, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

/// Larger than all messages of a handshake together.
const BUFFER_BYTES: usize = 4096;

/// The result of one side of a handshake, and the bytes that it sent.
type Side = (Result<Session, HandshakeError>, Vec<u8>);

fn identity(id: MemberId, peers: &[MemberId]) -> Identity {
    let identity = Identity::new(secret(id), [9; 32], None).unwrap();
    let key = |id| PublicKey(secret(id).verifying_key().to_bytes());
    identity.set_peers(peers.iter().map(|id| (key(*id), *id)));
    identity
}

fn refusal(result: Result<Session, HandshakeError>) -> Refusal {
    match result {
        Err(HandshakeError::Refused(refusal)) => refusal,
        other => panic!("no refusal: {other:?}"),
    }
}

/// Forwards a stream until EOF, and returns its bytes.
async fn forward(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> Vec<u8> {
    let mut seen = Vec::new();
    while let count @ 1.. = from.read_buf(&mut seen).await.unwrap() {
        to.write_all(&seen[seen.len() - count..]).await.unwrap();
    }
    to.shutdown().await.unwrap();
    seen
}

/// Lets `initiator` dial member 2 through an attacker, who forwards all bytes to `responder` and back.
async fn intercept(initiator: &Identity, responder: &Identity) -> (Side, Side) {
    let (mut dialling, near) = io::duplex(BUFFER_BYTES);
    let (mut dialled, far) = io::duplex(BUFFER_BYTES);
    let ((from_near, to_near), (from_far, to_far)) = (io::split(near), io::split(far));
    let (initiated, responded, sent, returned) = tokio::join!(
        async move { initiator.initiate(&mut dialling, 2).await },
        async move { responder.respond(&mut dialled).await },
        forward(from_near, to_far),
        forward(from_far, to_near),
    );
    ((initiated, sent), (responded, returned))
}

#[tokio::test]
async fn a_replayed_handshake_is_refused_by_both_sides() {
    let (first, second) = (identity(1, &[2]), identity(2, &[1]));
    let ((initiated, sent), (responded, returned)) = intercept(&first, &second).await;
    assert_eq!(initiated.unwrap().member, 2);
    assert_eq!(responded.unwrap().member, 1);

    let mut replay = io::join(&sent[..], io::sink());
    let responded = second.respond(&mut replay).await;
    assert_eq!(refusal(responded), Refusal::Handshake);
    let mut replay = io::join(&returned[..], io::sink());
    let initiated = first.initiate(&mut replay, 2).await;
    assert_eq!(refusal(initiated), Refusal::Handshake);
}

#[tokio::test]
async fn a_handshake_that_is_echoed_is_refused() {
    let first = identity(1, &[2]);
    let (mut dialling, mirror) = io::duplex(BUFFER_BYTES);
    let (from, to) = io::split(mirror);
    let first = &first;
    let initiate = async move { first.initiate(&mut dialling, 2).await };
    let (initiated, _) = tokio::join!(initiate, forward(from, to));
    assert_eq!(refusal(initiated), Refusal::Handshake);
}

/// The member's own port responds with a valid proof, but of the wrong key.
#[tokio::test]
async fn a_handshake_that_is_reflected_to_its_own_member_is_refused() {
    for (peers, wanted) in [
        (&[2][..], Refusal::UnknownKey),
        (&[1, 2], Refusal::WrongMember),
    ] {
        let first = identity(1, peers);
        let ((initiated, _), (responded, _)) = intercept(&first, &first).await;
        assert_eq!(refusal(initiated), wanted);
        responded.unwrap_err();
    }
}
