//! Authenticates two members to each other with a Noise handshake.
//!
//! *Invariants.*
//! - Both sides prove that they hold their identity keys. No other module gets a byte from a peer before its key is
//!   verified as a member's.
//! - Greetings have program, version and cluster in plain text, so that a refusal can state its reason. The handshake
//!   authenticates the greetings, so a man in the middle cannot change them.
//!
//! ```text
//! greeting   "PRLN" 3, the cluster's id (zeros: none yet), the digest of the config
//! ```
//!
//! Source: the Noise Protocol Framework (rev. 34), pattern XX; libp2p's noise specification for the signature of the
//! static key by the identity key.

use super::{PROTOCOL_VERSION, metrics::Refusal};
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use parking_lot::RwLock;
use praline_consensus::{ClusterId, is_same_cluster};
use praline_types::{MemberId, PublicKey};
use snow::{Builder, HandshakeState, Keypair, StatelessTransportState};
use std::{collections::BTreeMap, io};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

const PATTERN: &str = "Noise_XX_25519_ChaChaPoly_BLAKE2s";
const MAGIC: [u8; 4] = *b"PRLN";
/// The size of [`MAGIC`] and the version.
const GREETING_HEAD_BYTES: usize = MAGIC.len() + 1;
const SIGNATURE_DOMAIN: &[u8] = b"praline-noise-static-key:";
const PAYLOAD_BYTES: usize = 32 + 64;
/// The maximum size of a handshake message in bytes.
const MESSAGE_LIMIT: usize = 512;
const ACCEPTED: u8 = 1;
const REJECTED: u8 = 0;

/// The keys of this node and of its peers, and the cluster that it belongs to.
pub(super) struct Identity {
    signing: SigningKey,
    /// The digest of the config.
    config: [u8; 32],
    cluster: RwLock<Option<ClusterId>>,
    session_keys: Keypair,
    /// The other members.
    peers: RwLock<BTreeMap<PublicKey, MemberId>>,
}

/// The result of a handshake: the peer and the keys of the session.
#[derive(Debug)]
pub(super) struct Session {
    pub(super) member: MemberId,
    pub(super) noise: StatelessTransportState,
    /// The nonce of the next frame to send.
    pub(super) send_nonce: u64,
    /// The nonce of the next frame to receive.
    pub(super) receive_nonce: u64,
}

/// The reason why a handshake failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum HandshakeError {
    #[error("{0}")]
    Refused(Refusal),
    #[error("the connection failed: {0}")]
    Io(#[from] io::Error),
}

impl From<Refusal> for HandshakeError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<snow::Error> for HandshakeError {
    fn from(_: snow::Error) -> Self {
        Self::Refused(Refusal::Handshake)
    }
}

impl Identity {
    /// Generates a session key for this process. All peers are refused until [`Identity::set_peers`].
    pub(super) fn new(
        signing: SigningKey,
        config: [u8; 32],
        cluster: Option<ClusterId>,
    ) -> Result<Self, snow::Error> {
        let session_keys = Builder::new(PATTERN.parse()?).generate_keypair()?;
        Ok(Self {
            signing,
            config,
            cluster: RwLock::new(cluster),
            session_keys,
            peers: RwLock::default(),
        })
    }

    /// Replaces the set of accepted keys.
    pub(super) fn set_peers(&self, peers: impl Iterator<Item = (PublicKey, MemberId)>) {
        *self.peers.write() = peers.collect();
    }

    /// Sets the cluster that this member belongs to.
    pub(super) fn set_cluster(&self, cluster: Option<ClusterId>) {
        *self.cluster.write() = cluster;
    }

    fn cluster(&self) -> Option<ClusterId> {
        *self.cluster.read()
    }

    /// Returns the greeting of this member.
    pub(super) fn greeting(&self) -> Vec<u8> {
        let cluster = self.cluster().unwrap_or_default();
        [&MAGIC[..], &[PROTOCOL_VERSION], &cluster[..], &self.config].concat()
    }

    fn check(&self, theirs: &Greeting) -> Result<(), Refusal> {
        let own = self.cluster();
        if !is_same_cluster(own, theirs.cluster) {
            return Err(Refusal::OtherStart);
        }
        // Members of one cluster compared their configs when they joined it; the configs may have changed since.
        let have_joined = own.is_some() && theirs.cluster.is_some();
        if have_joined || theirs.config == self.config {
            Ok(())
        } else {
            Err(Refusal::Cluster)
        }
    }

    fn noise(&self, initiator: bool, prologue: &[u8]) -> Result<HandshakeState, snow::Error> {
        let builder = Builder::new(PATTERN.parse()?)
            .local_private_key(&self.session_keys.private)?
            .prologue(prologue)?;
        if initiator {
            builder.build_initiator()
        } else {
            builder.build_responder()
        }
    }

    /// Returns the identity key and its signature of the session key.
    fn payload(&self) -> [u8; PAYLOAD_BYTES] {
        let signature = self.signing.sign(&signed_text(&self.session_keys.public));
        let mut payload = [0; PAYLOAD_BYTES];
        payload[..32].copy_from_slice(self.signing.verifying_key().as_bytes());
        payload[32..].copy_from_slice(&signature.to_bytes());
        payload
    }

    /// Verifies the peer's identity, and returns its member id.
    fn verify(&self, payload: &[u8], session_key: Option<&[u8]>) -> Result<MemberId, Refusal> {
        let (key, signature) = payload
            .split_first_chunk::<32>()
            .ok_or(Refusal::Handshake)?;
        let signature = Signature::from_slice(signature).map_err(|_| Refusal::Signature)?;
        let session_key = session_key.ok_or(Refusal::Handshake)?;
        let member = {
            let peers = self.peers.read();
            let known = peers.get(&PublicKey(*key)).copied();
            known.ok_or(Refusal::UnknownKey)?
        };
        VerifyingKey::from_bytes(key)
            .and_then(|key| key.verify_strict(&signed_text(session_key), &signature))
            .map_err(|_| Refusal::Signature)?;
        Ok(member)
    }

    /// Performs the handshake as the initiator, which dialled member `expected`.
    pub(super) async fn initiate<S>(
        &self,
        stream: &mut S,
        expected: MemberId,
    ) -> Result<Session, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let mut first = self.greeting();
        let mut noise = self.noise(true, &first)?;
        let mut buffer = [0; MESSAGE_LIMIT];
        let length = noise.write_message(&[], &mut buffer)?;
        push_message(&mut first, &buffer[..length]);
        stream.write_all(&first).await?;

        let theirs = read_greeting(stream).await?;
        self.check(&theirs)?;
        let message = read_message(stream).await?;
        let length = noise.read_message(&message, &mut buffer)?;
        let (payload, bound) = buffer[..length]
            .split_at_checked(PAYLOAD_BYTES)
            .ok_or(Refusal::Handshake)?;
        if bound != theirs.bytes {
            return Err(Refusal::Handshake.into());
        }
        let member = self.verify(payload, noise.get_remote_static())?;
        if member != expected {
            return Err(Refusal::WrongMember.into());
        }

        let mut last = Vec::new();
        let length = noise.write_message(&self.payload(), &mut buffer)?;
        push_message(&mut last, &buffer[..length]);
        stream.write_all(&last).await?;

        let noise = noise.into_stateless_transport_mode()?;
        let decision = read_message(stream).await?;
        let length = noise.read_message(0, &decision, &mut buffer)?;
        if buffer[..length] != [ACCEPTED] {
            return Err(Refusal::RefusedByPeer.into());
        }
        Ok(Session {
            member,
            noise,
            send_nonce: 0,
            receive_nonce: 1,
        })
    }

    /// Performs the handshake as the responder.
    pub(super) async fn respond<S>(&self, stream: &mut S) -> Result<Session, HandshakeError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let theirs = match read_greeting(stream).await {
            Ok(theirs) => theirs,
            Err(error) => {
                if let HandshakeError::Refused(Refusal::Version { .. }) = &error {
                    stream.write_all(&self.greeting()).await?;
                }
                return Err(error);
            }
        };
        let own = self.greeting();
        if let Err(refusal) = self.check(&theirs) {
            // Send the greeting even to a peer of another cluster, so that it can log the reason.
            stream.write_all(&own).await?;
            return Err(refusal.into());
        }
        let mut noise = self.noise(false, &theirs.bytes)?;
        let mut buffer = [0; MESSAGE_LIMIT];
        let message = read_message(stream).await?;
        noise.read_message(&message, &mut buffer)?;

        let mut payload = self.payload().to_vec();
        payload.extend(&own);
        let mut response = own;
        let length = noise.write_message(&payload, &mut buffer)?;
        push_message(&mut response, &buffer[..length]);
        stream.write_all(&response).await?;

        let message = read_message(stream).await?;
        let length = noise.read_message(&message, &mut buffer)?;
        let member = self.verify(&buffer[..length], noise.get_remote_static());

        let noise = noise.into_stateless_transport_mode()?;
        let decision = if member.is_ok() { ACCEPTED } else { REJECTED };
        let mut last = Vec::new();
        let length = noise.write_message(0, &[decision], &mut buffer)?;
        push_message(&mut last, &buffer[..length]);
        stream.write_all(&last).await?;
        Ok(Session {
            member: member?,
            noise,
            send_nonce: 1,
            receive_nonce: 0,
        })
    }
}

/// The first message of a peer, in plain text.
struct Greeting {
    /// `None` before the peer has joined a cluster.
    cluster: Option<ClusterId>,
    /// The digest of its config.
    config: [u8; 32],
    bytes: Vec<u8>,
}

async fn read_greeting<S: AsyncRead + Unpin>(stream: &mut S) -> Result<Greeting, HandshakeError> {
    let mut head = [0; GREETING_HEAD_BYTES];
    stream.read_exact(&mut head).await?;
    let [magic @ .., version] = head;
    if magic != MAGIC {
        return Err(Refusal::NotAPeer.into());
    }
    if version != PROTOCOL_VERSION {
        return Err(Refusal::Version { theirs: version }.into());
    }
    let mut bytes = head.to_vec();
    let mut digest = async || -> io::Result<[u8; 32]> {
        let mut digest = [0; 32];
        stream.read_exact(&mut digest).await?;
        bytes.extend(digest);
        Ok(digest)
    };
    let cluster = Some(ClusterId::from(digest().await?)).filter(|id| !id.is_zero());
    let config = digest().await?;
    Ok(Greeting {
        cluster,
        config,
        bytes,
    })
}

fn signed_text(session_key: &[u8]) -> Vec<u8> {
    [SIGNATURE_DOMAIN, session_key].concat()
}

fn push_message(buffer: &mut Vec<u8>, message: &[u8]) {
    buffer.extend_from_slice(&(message.len() as u16).to_be_bytes());
    buffer.extend_from_slice(message);
}

async fn read_message<S: AsyncRead + Unpin>(stream: &mut S) -> Result<Vec<u8>, HandshakeError> {
    let length = usize::from(stream.read_u16().await?);
    if length > MESSAGE_LIMIT {
        return Err(Refusal::BrokenFrame.into());
    }
    let mut message = vec![0; length];
    stream.read_exact(&mut message).await?;
    Ok(message)
}
