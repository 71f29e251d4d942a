//! Entry points for fuzzing the bytes of unauthenticated and of faulty peers.

use super::{frame::Reassembly, handshake::Identity};
use ed25519_dalek::SigningKey;
use praline_types::PublicKey;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// The size limit of a message, kept small so that inputs can exceed it.
const LIMIT_BYTES: usize = 1 << 12;

/// Reassembles frames. The first byte of each frame is its length.
pub fn frames(mut data: &[u8]) {
    let mut reassembly = Reassembly::new(LIMIT_BYTES);
    while let Some((length, rest)) = data.split_first() {
        let (content, rest) = rest.split_at(usize::from(*length).min(rest.len()));
        data = rest;
        let taken = reassembly.push(content, |message| {
            assert!(message.content.len() <= LIMIT_BYTES, "above the limit");
        });
        if taken.is_err() {
            return;
        }
    }
}

/// Responds to the handshake of an unauthenticated peer. An odd first byte selects a valid greeting.
pub fn handshake(data: &[u8]) {
    let key = |number: u8| SigningKey::from_bytes(&[number; 32]);
    let stranger = PublicKey(key(2).verifying_key().to_bytes());
    let Ok(identity) = Identity::new(key(1), [9; 32], None) else {
        return;
    };
    identity.set_peers([(stranger, 2)].into_iter());
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().build() else {
        return;
    };
    let (greets, rest) = match data.split_first() {
        Some((first, rest)) => (first % 2 == 1, rest),
        None => (false, data),
    };
    runtime.block_on(async {
        let (mut here, mut there) = tokio::io::duplex(1 << 16);
        if greets {
            drop(there.write_all(&identity.greeting()).await);
        }
        drop(there.write_all(&rest[..rest.len().min(1 << 15)]).await);
        drop(there.shutdown().await);
        let session = identity.respond(&mut here).await;
        assert!(session.is_err(), "a session without the key");
        drop(here);
        let mut response = Vec::new();
        drop(there.read_to_end(&mut response).await);
    });
}
