//! Defines the messages between a relay and its clients.
//!
//! A relay forwards byte streams ("circuits") between members that cannot listen, such as browser tabs. A circuit
//! carries an encrypted connection between two members, as TCP does elsewhere. So a relay can drop or delay bytes, but
//! cannot read or change them.
//!
//! ```text
//! message = kind: u8, fields; numbers are little-endian
//! client                     relay
//!   Register ───────────────▶
//!            ◀─────────────── Challenge
//!   Proof    ───────────────▶             a signature of the challenge by the member's identity key
//!            ◀─────────────── Welcome, or Refused
//!   Open, Data, Credit, Close ◀──▶        circuits; those that a client opens have even numbers, the others odd ones
//! ```
//!
//! *Flow control.* Each side may have [`CREDIT_BYTES`] in flight in a circuit, and gets new credit as the other side
//! reads.

use praline_types::PublicKey;

/// The version of these messages.
pub const RELAY_VERSION: u8 = 1;
/// The flow-control window: the maximum of unread bytes per direction of a circuit.
pub const CREDIT_BYTES: usize = 256 << 10;
/// The maximum payload of a `Data` message, in bytes.
pub const DATA_BYTES_MAX: usize = 64 << 10;

const DOMAIN: &[u8] = b"praline-relay:";

/// A message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RelayMessage {
    /// Registers a member's key.
    Register {
        /// The client's version of these messages.
        version: u8,
        /// The digest of the cluster's config.
        cluster: [u8; 32],
        /// The key.
        key: PublicKey,
    },
    /// Requests a signature of [`signed_text`].
    Challenge([u8; 32]),
    /// The signature.
    Proof([u8; 64]),
    /// The key is registered.
    Welcome,
    /// The key is not registered, for this reason.
    Refused(String),
    /// Opens a circuit to a member. Sent by the relay, it announces an incoming circuit.
    Open {
        /// The number of the circuit.
        circuit: u32,
        /// The other end; zeros if it is not known.
        key: PublicKey,
    },
    /// Bytes in a circuit.
    Data {
        /// The number of the circuit.
        circuit: u32,
        /// The bytes.
        bytes: Vec<u8>,
    },
    /// Grants the other side credit to send more.
    Credit {
        /// The number of the circuit.
        circuit: u32,
        /// The number of bytes.
        bytes: u32,
    },
    /// The circuit is closed.
    Close {
        /// The number of the circuit.
        circuit: u32,
    },
}

/// Returns the bytes that a client signs to prove that it holds its key.
pub fn signed_text(challenge: &[u8; 32], cluster: &[u8; 32], key: &PublicKey) -> Vec<u8> {
    [DOMAIN, challenge, cluster, &key.0].concat()
}

fn array<const N: usize>(bytes: &[u8]) -> Option<[u8; N]> {
    bytes.try_into().ok()
}

impl RelayMessage {
    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Self::Register {
                version,
                cluster,
                key,
            } => [&[1, *version], &cluster[..], &key.0].concat(),
            Self::Challenge(bytes) => [&[2], &bytes[..]].concat(),
            Self::Proof(signature) => [&[3], &signature[..]].concat(),
            Self::Welcome => vec![4],
            Self::Refused(reason) => [&[5], reason.as_bytes()].concat(),
            Self::Open { circuit, key } => [&[6], &circuit.to_le_bytes()[..], &key.0].concat(),
            Self::Data { circuit, bytes } => [&[7], &circuit.to_le_bytes()[..], bytes].concat(),
            Self::Credit { circuit, bytes } => {
                [&[8], &circuit.to_le_bytes()[..], &bytes.to_le_bytes()].concat()
            }
            Self::Close { circuit } => [&[9], &circuit.to_le_bytes()[..]].concat(),
        }
    }

    /// Adds an encoded message to those that wait for a socket. Data joins the waiting data of its circuit.
    pub fn enqueue(waiting: &mut Vec<Vec<u8>>, message: Vec<u8>) {
        if let Some((head @ [7, ..], bytes)) = message.split_first_chunk::<5>()
            && let Some(last) = waiting
                .iter_mut()
                .rfind(|other| other.get(1..5) == Some(&head[1..]))
            && last[0] == head[0]
            && last.len() + bytes.len() <= DATA_BYTES_MAX
        {
            last.extend_from_slice(bytes);
        } else {
            waiting.push(message);
        }
    }

    /// Decodes a message; `None` if the bytes are invalid.
    pub fn decode(message: &[u8]) -> Option<Self> {
        let (kind, rest) = message.split_first()?;
        match kind {
            1 => {
                let (version, rest) = rest.split_first()?;
                let (cluster, key) = rest.split_first_chunk::<32>()?;
                return Some(Self::Register {
                    version: *version,
                    cluster: *cluster,
                    key: PublicKey(array(key)?),
                });
            }
            2 => return Some(Self::Challenge(array(rest)?)),
            3 => return Some(Self::Proof(array(rest)?)),
            4 => return rest.is_empty().then_some(Self::Welcome),
            5 => return Some(Self::Refused(String::from_utf8_lossy(rest).into_owned())),
            _ => {}
        }
        let (circuit, rest) = rest.split_first_chunk::<4>()?;
        let circuit = u32::from_le_bytes(*circuit);
        Some(match kind {
            6 => Self::Open {
                circuit,
                key: PublicKey(array(rest)?),
            },
            7 if rest.len() <= DATA_BYTES_MAX => Self::Data {
                circuit,
                bytes: rest.to_vec(),
            },
            8 => Self::Credit {
                circuit,
                bytes: u32::from_le_bytes(array(rest)?),
            },
            9 if rest.is_empty() => Self::Close { circuit },
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests;
