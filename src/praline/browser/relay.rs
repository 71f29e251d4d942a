//! Manages the relay's members and circuits.
//!
//! *Invariants.* A key belongs to one connection, which has proved that it owns the key. The two ends of a circuit
//! close together. At most [`CREDIT_BYTES`] are in flight in each direction of a circuit; a member that sends more is
//! disconnected.
//!
//! *Limits:* [`CIRCUITS_MAX`] circuits in each direction for each member, and [`QUEUE_MAX`] messages for each
//! connection. A connection that reads too slowly is closed.

use parking_lot::Mutex;
use praline_net::relay::{CREDIT_BYTES, RelayMessage};
use praline_types::PublicKey;
use std::{collections::HashMap, sync::Arc};
use tokio::sync::mpsc;

/// The maximum number of circuits of a member.
pub(super) const CIRCUITS_MAX: usize = 64;

/// The maximum number of messages queued for a connection.
pub(super) const QUEUE_MAX: usize = 16_384;

/// The queue of messages to one end: a member's socket, or a tunnel to a native member.
pub(super) type Sender = mpsc::Sender<RelayMessage>;

/// An end of a circuit: its connection, and the circuit's id there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct End {
    connection: u64,
    circuit: u32,
}

#[derive(Debug)]
struct Circuit {
    other: End,
    /// The bytes that were sent to this end and not read yet.
    unread: usize,
}

#[derive(Debug)]
struct Connection {
    /// `None` after the queue was full, which ends the connection's task.
    sender: Option<Sender>,
    /// `None` for a tunnel to a native member.
    key: Option<PublicKey>,
    circuits: HashMap<u32, Circuit>,
    next_circuit: u32,
}

impl Connection {
    /// Counts the incoming or the outgoing circuits.
    fn count(&self, is_incoming: bool) -> usize {
        let ids = self.circuits.keys();
        ids.filter(|id| (*id % 2 == 1) == is_incoming).count()
    }
}

#[derive(Debug, Default)]
struct Table {
    connections: HashMap<u64, Connection>,
    keys: HashMap<PublicKey, u64>,
    next: u64,
}

/// The relay. Clones share it.
#[derive(Clone, Debug, Default)]
pub(super) struct Relay(Arc<Mutex<Table>>);

/// The reason for which a connection is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Violation {
    #[error("the member sent more than its credit")]
    Credit,
    #[error("the member opened more than {CIRCUITS_MAX} circuits")]
    Circuits,
    #[error("the member sent an unexpected message")]
    Message,
}

/// The action that the caller must take after a message.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Action {
    Nothing,
    /// No registered member has the key. The circuit may lead to a native one, with [`Relay::join`].
    Dial {
        circuit: u32,
        key: PublicKey,
    },
}

impl Table {
    fn send(&mut self, connection: u64, message: RelayMessage) {
        if let Some(target) = self.connections.get_mut(&connection)
            && let Some(sender) = &target.sender
            && sender.try_send(message).is_err()
        {
            // Dropping one message would corrupt the stream, so close the connection.
            target.sender = None;
        }
    }

    /// Adds a circuit at its accepting end; `None`: the member has too many.
    fn add_incoming(&mut self, connection: u64, other: End) -> Option<u32> {
        let target = self.connections.get_mut(&connection)?;
        if target.count(true) >= CIRCUITS_MAX {
            return None;
        }
        target.next_circuit = target.next_circuit.wrapping_add(2);
        let number = target.next_circuit;
        target.circuits.insert(number, Circuit { other, unread: 0 });
        Some(number)
    }

    /// Closes a circuit and notifies its other end.
    fn close(&mut self, end: End) {
        let connection = self.connections.get_mut(&end.connection);
        let Some(circuit) = connection.and_then(|own| own.circuits.remove(&end.circuit)) else {
            return;
        };
        let other = circuit.other;
        if let Some(peer) = self.connections.get_mut(&other.connection) {
            peer.circuits.remove(&other.circuit);
        }
        self.send(
            other.connection,
            RelayMessage::Close {
                circuit: other.circuit,
            },
        );
    }
}

impl Relay {
    /// Registers a member that has proved its key; `None`: the key is in use.
    pub(super) fn register(&self, key: PublicKey, sender: Sender) -> Option<u64> {
        let mut table = self.0.lock();
        if table.keys.contains_key(&key) {
            return None;
        }
        let number = table.add(sender, Some(key));
        table.keys.insert(key, number);
        Some(number)
    }

    /// Removes a connection with all its circuits.
    pub(super) fn remove(&self, connection: u64) {
        let mut table = self.0.lock();
        let circuits: Vec<u32> = match table.connections.get(&connection) {
            Some(own) => own.circuits.keys().copied().collect(),
            None => return,
        };
        for circuit in circuits {
            table.close(End {
                connection,
                circuit,
            });
        }
        let removed = table.connections.remove(&connection);
        if let Some(key) = removed.and_then(|removed| removed.key) {
            table.keys.remove(&key);
        }
    }

    /// Processes a message of a registered member or a tunnel.
    pub(super) fn received(&self, from: u64, message: RelayMessage) -> Result<Action, Violation> {
        let mut table = self.0.lock();
        let Some(own) = table.connections.get_mut(&from) else {
            return Ok(Action::Nothing);
        };
        match message {
            RelayMessage::Open { circuit, key } => {
                if own.count(false) >= CIRCUITS_MAX {
                    return Err(Violation::Circuits);
                }
                // Incoming circuits have odd ids.
                if circuit % 2 == 1 || own.circuits.contains_key(&circuit) {
                    return Err(Violation::Message);
                }
                let sender = own.key;
                match table.keys.get(&key).copied() {
                    Some(to) => table.connect(from, circuit, to, sender.unwrap_or_default()),
                    None => return Ok(Action::Dial { circuit, key }),
                }
            }
            // Empty messages cost no credit, so their number would be unlimited.
            RelayMessage::Data { bytes, .. } if bytes.is_empty() => return Err(Violation::Message),
            RelayMessage::Credit { bytes: 0, .. } => return Err(Violation::Message),
            RelayMessage::Data { circuit, bytes } => {
                let Some(other) = own.circuits.get(&circuit).map(|own_end| own_end.other) else {
                    // The other end has just closed the circuit.
                    return Ok(Action::Nothing);
                };
                let to = table.connections.get_mut(&other.connection);
                if let Some(other_end) = to.and_then(|peer| peer.circuits.get_mut(&other.circuit)) {
                    other_end.unread += bytes.len();
                    if other_end.unread > CREDIT_BYTES {
                        return Err(Violation::Credit);
                    }
                }
                let circuit = other.circuit;
                table.send(other.connection, RelayMessage::Data { circuit, bytes });
            }
            RelayMessage::Credit { circuit, bytes } => {
                let Some(own_end) = own.circuits.get_mut(&circuit) else {
                    return Ok(Action::Nothing);
                };
                own_end.unread = own_end
                    .unread
                    .checked_sub(bytes as usize)
                    .ok_or(Violation::Credit)?;
                let other = own_end.other;
                let circuit = other.circuit;
                table.send(other.connection, RelayMessage::Credit { circuit, bytes });
            }
            RelayMessage::Close { circuit } => table.close(End {
                connection: from,
                circuit,
            }),
            _ => return Err(Violation::Message),
        }
        Ok(Action::Nothing)
    }

    /// Adds a tunnel to a native member at the other end of a circuit.
    pub(super) fn join(&self, opener: u64, circuit: u32, sender: Sender) -> u64 {
        let mut table = self.0.lock();
        let tunnel = table.add(sender, None);
        table.connect(opener, circuit, tunnel, PublicKey::default());
        tunnel
    }

    /// Adds a tunnel from a native member to the member with a key; `None`: that member is not registered, or has too
    /// many circuits.
    pub(super) fn tunnel_to(&self, key: PublicKey, sender: Sender) -> Option<u64> {
        let mut table = self.0.lock();
        let to = *table.keys.get(&key)?;
        let tunnel = table.add(sender, None);
        table.connect(tunnel, 0, to, PublicKey::default());
        if table.connections[&tunnel].circuits.is_empty() {
            table.connections.remove(&tunnel);
            return None;
        }
        Some(tunnel)
    }

    /// Returns the keys of the registered members.
    pub(super) fn keys(&self) -> Vec<PublicKey> {
        self.0.lock().keys.keys().copied().collect()
    }
}

impl Table {
    fn add(&mut self, sender: Sender, key: Option<PublicKey>) -> u64 {
        self.next += 1;
        let connection = Connection {
            sender: Some(sender),
            key,
            circuits: HashMap::new(),
            next_circuit: 1,
        };
        self.connections.insert(self.next, connection);
        self.next
    }

    /// Connects the circuit that `from` has opened with `to`, or closes it.
    fn connect(&mut self, from: u64, circuit: u32, to: u64, key: PublicKey) {
        let opened = End {
            connection: from,
            circuit,
        };
        let Some(number) = self.add_incoming(to, opened) else {
            return self.send(from, RelayMessage::Close { circuit });
        };
        let other = End {
            connection: to,
            circuit: number,
        };
        if let Some(opener) = self.connections.get_mut(&from) {
            opener
                .circuits
                .insert(circuit, Circuit { other, unread: 0 });
        }
        self.send(
            to,
            RelayMessage::Open {
                circuit: number,
                key,
            },
        );
    }
}

#[cfg(test)]
mod tests;
