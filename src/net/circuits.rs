//! Implements the client side of a relay, which presents its circuits as byte streams.
//!
//! *Invariants.* This module neither waits nor reads a clock. The caller owns the socket to the relay, and passes its
//! messages to [`Circuits::received`]. When the socket closes, so do all circuits. A circuit buffers at most
//! [`CREDIT_BYTES`] of unread data.

use super::{
    relay::{CREDIT_BYTES, DATA_BYTES_MAX, RELAY_VERSION, RelayMessage, signed_text},
    stream::{Connector, Stream, StreamWriter},
};
use ed25519_dalek::{Signer as _, SigningKey};
use futures::future::{BoxFuture, ready};
use parking_lot::Mutex;
use praline_types::PublicKey;
use std::{
    collections::{HashMap, VecDeque},
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, Waker},
};
use tokio::io::{AsyncRead, ReadBuf};

/// The number of consumed bytes after which the sender gets new flow-control credit.
const CREDIT_STEP_BYTES: usize = CREDIT_BYTES / 4;

/// Sends messages to the relay, in order.
pub trait RelaySocket: Send + Sync + 'static {
    /// Sends a message. If the socket fails, the message is lost.
    fn send(&self, message: Vec<u8>);
}

/// The result of a message from the relay.
#[derive(Debug)]
pub enum RelayEvent {
    /// There is nothing to do.
    Nothing,
    /// The relay has registered this member.
    Registered,
    /// The relay has rejected this member, for this reason.
    Refused(String),
    /// Another member has opened a stream.
    Incoming(Stream),
}

/// The circuits of one member. Clones share them.
#[derive(Clone, derive_more::Debug)]
#[debug("Circuits")]
pub struct Circuits(Arc<Shared>);

struct Shared {
    socket: Box<dyn RelaySocket>,
    identity: SigningKey,
    cluster: [u8; 32],
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    is_registered: bool,
    next: u32,
    circuits: HashMap<u32, Arc<Circuit>>,
}

impl Circuits {
    /// Creates the client side of a relay. `cluster` is the digest of the config.
    pub fn new(socket: impl RelaySocket, identity: SigningKey, cluster: [u8; 32]) -> Self {
        Self(Arc::new(Shared {
            socket: Box::new(socket),
            identity,
            cluster,
            state: Mutex::default(),
        }))
    }

    fn key(&self) -> PublicKey {
        PublicKey(self.0.identity.verifying_key().to_bytes())
    }

    /// Registers the member. Must be called when the socket to the relay has opened.
    pub fn connected(&self) {
        let register = RelayMessage::Register {
            version: RELAY_VERSION,
            cluster: self.0.cluster,
            key: self.key(),
        };
        self.0.socket.send(register.encode());
    }

    /// Closes all circuits. Must be called when the socket to the relay has closed.
    pub fn disconnected(&self) {
        let circuits = {
            let mut state = self.0.state.lock();
            state.is_registered = false;
            std::mem::take(&mut state.circuits)
        };
        for circuit in circuits.into_values() {
            circuit.close();
        }
    }

    /// Processes a message from the relay.
    pub fn received(&self, message: &[u8]) -> RelayEvent {
        let Some(message) = RelayMessage::decode(message) else {
            tracing::debug!("unreadable message from the relay");
            return RelayEvent::Nothing;
        };
        match message {
            RelayMessage::Challenge(challenge) => {
                let text = signed_text(&challenge, &self.0.cluster, &self.key());
                let signature = self.0.identity.sign(&text).to_bytes();
                self.0.socket.send(RelayMessage::Proof(signature).encode());
            }
            RelayMessage::Welcome => {
                self.0.state.lock().is_registered = true;
                return RelayEvent::Registered;
            }
            RelayMessage::Refused(reason) => return RelayEvent::Refused(reason),
            RelayMessage::Open { circuit, .. } => {
                return RelayEvent::Incoming(self.add(circuit));
            }
            RelayMessage::Data { circuit, bytes } => {
                if let Some(circuit) = self.get(circuit) {
                    circuit.push(bytes);
                }
            }
            RelayMessage::Credit { circuit, bytes } => {
                if let Some(circuit) = self.get(circuit) {
                    circuit.add_credit(bytes as usize);
                }
            }
            RelayMessage::Close { circuit } => {
                let circuit = self.0.state.lock().circuits.remove(&circuit);
                if let Some(circuit) = circuit {
                    circuit.close();
                }
            }
            RelayMessage::Register { .. } | RelayMessage::Proof(_) => {}
        }
        RelayEvent::Nothing
    }

    fn get(&self, number: u32) -> Option<Arc<Circuit>> {
        self.0.state.lock().circuits.get(&number).cloned()
    }

    fn add(&self, number: u32) -> Stream {
        let circuit = Arc::new(Circuit(Mutex::new(CircuitState {
            credit: CREDIT_BYTES,
            ..CircuitState::default()
        })));
        self.0
            .state
            .lock()
            .circuits
            .insert(number, Arc::clone(&circuit));
        let end = Arc::new(CircuitEnd {
            circuits: self.clone(),
            number,
            circuit,
        });
        Stream::new(Reader(Arc::clone(&end)), Writer(end))
    }
}

impl Connector for Circuits {
    fn connect(&self, key: PublicKey, _address: &str) -> BoxFuture<'static, io::Result<Stream>> {
        let number = {
            let mut state = self.0.state.lock();
            if !state.is_registered {
                let error =
                    io::Error::new(io::ErrorKind::NotConnected, "no connection to the relay");
                return Box::pin(ready(Err(error)));
            }
            state.next = state.next.wrapping_add(2);
            state.next
        };
        let stream = self.add(number);
        let open = RelayMessage::Open {
            circuit: number,
            key,
        };
        self.0.socket.send(open.encode());
        Box::pin(ready(Ok(stream)))
    }
}

/// The buffer and the flow control of one circuit, updated by the relay's messages.
struct Circuit(Mutex<CircuitState>);

#[derive(Default)]
struct CircuitState {
    received: VecDeque<u8>,
    reader: Option<Waker>,
    /// The consumed bytes that have not been returned to the sender as credit yet.
    consumed: usize,
    /// Bytes that may be sent.
    credit: usize,
    writer: Option<Waker>,
    is_closed: bool,
}

impl Circuit {
    fn push(&self, bytes: Vec<u8>) {
        let reader = {
            let mut state = self.0.lock();
            if state.received.len() + bytes.len() > CREDIT_BYTES {
                // The sender has exceeded its credit.
                state.is_closed = true;
            } else {
                state.received.extend(bytes);
            }
            state.reader.take()
        };
        reader.into_iter().for_each(Waker::wake);
    }

    fn add_credit(&self, bytes: usize) {
        let writer = {
            let mut state = self.0.lock();
            state.credit = state.credit.saturating_add(bytes).min(CREDIT_BYTES);
            state.writer.take()
        };
        writer.into_iter().for_each(Waker::wake);
    }

    fn close(&self) {
        let wakers = {
            let mut state = self.0.lock();
            state.is_closed = true;
            [state.reader.take(), state.writer.take()]
        };
        wakers.into_iter().flatten().for_each(Waker::wake);
    }
}

/// The handle that a circuit's reader and writer share. Dropping it closes the circuit.
struct CircuitEnd {
    circuits: Circuits,
    number: u32,
    circuit: Arc<Circuit>,
}

impl CircuitEnd {
    fn send(&self, message: &RelayMessage) {
        self.circuits.0.socket.send(message.encode());
    }
}

impl Drop for CircuitEnd {
    fn drop(&mut self) {
        let known = {
            let mut state = self.circuits.0.state.lock();
            let known = state.circuits.get(&self.number);
            let is_own = known.is_some_and(|circuit| Arc::ptr_eq(circuit, &self.circuit));
            is_own
                .then(|| state.circuits.remove(&self.number))
                .flatten()
        };
        if known.is_some() {
            self.send(&RelayMessage::Close {
                circuit: self.number,
            });
        }
    }
}

struct Reader(Arc<CircuitEnd>);

impl AsyncRead for Reader {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let end = &self.0;
        let credit = {
            let mut state = end.circuit.0.lock();
            if state.received.is_empty() {
                if state.is_closed {
                    return Poll::Ready(Ok(()));
                }
                state.reader = Some(context.waker().clone());
                return Poll::Pending;
            }
            let (first, _) = state.received.as_slices();
            let count = first.len().min(buffer.remaining());
            buffer.put_slice(&first[..count]);
            state.received.drain(..count);
            state.consumed += count;
            let is_due = state.consumed >= CREDIT_STEP_BYTES;
            is_due.then(|| std::mem::take(&mut state.consumed))
        };
        if let Some(bytes) = credit {
            end.send(&RelayMessage::Credit {
                circuit: end.number,
                bytes: bytes as u32,
            });
        }
        Poll::Ready(Ok(()))
    }
}

struct Writer(Arc<CircuitEnd>);

impl StreamWriter for Writer {
    fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        let end = &self.0;
        let count = {
            let mut state = end.circuit.0.lock();
            if state.is_closed {
                return Err(io::ErrorKind::ConnectionReset.into());
            }
            let count = bytes.len().min(state.credit).min(DATA_BYTES_MAX);
            state.credit -= count;
            count
        };
        if count == 0 {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        end.send(&RelayMessage::Data {
            circuit: end.number,
            bytes: bytes[..count].to_vec(),
        });
        Ok(count)
    }

    fn poll_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut state = self.0.circuit.0.lock();
        if state.is_closed || state.credit > 0 {
            return Poll::Ready(Ok(()));
        }
        state.writer = Some(context.waker().clone());
        Poll::Pending
    }
}
