//! Defines the wire format: messages are split into fragments, which are packed into frames and encrypted with Noise.
//!
//! ```text
//! frame    = length: u16 BE, Noise message of that many bytes (at most 65535)
//! content  = fragments, one after the other; none at all is a ping
//! fragment = flags: u8, tag: u8, id: u64 LE, length: u16 LE, bytes
//! ```
//!
//! *Invariants.* Fragments keep a large message from delaying small ones. Within one priority, fragments arrive in
//! order and messages do not interleave. So at most one message per priority is being reassembled, up to the size
//! limit.

use super::metrics::Refusal;
use alloy::primitives::Bytes;
use praline_consensus::MessageKind;
use std::collections::VecDeque;

/// The size of the authentication tag that Noise adds to a frame.
pub(super) const TAG_BYTES: usize = 16;
/// The maximum size of the fragments in one frame.
pub(super) const FRAME_CONTENT_LIMIT: usize = 65_535 - TAG_BYTES;
const FRAGMENT_HEADER_BYTES: usize = 12;
/// The bytes of a frame that are reserved for each lower priority with queued messages, so that none starves.
const FAIR_SHARE_BYTES: usize = 8 << 10;
const PRIORITIES: usize = 4;

const PRIORITY_BITS: u8 = 0b0000_0011;
const RESPONSE: u8 = 0b0000_0100;
const LAST: u8 = 0b0000_1000;

/// Returns the priority of a message kind; 0 is the highest.
pub(super) fn priority(kind: MessageKind) -> u8 {
    match kind {
        MessageKind::Consensus => 0,
        MessageKind::Application => 1,
        MessageKind::Bulk => 2,
        MessageKind::Fault => 3,
    }
}

/// Returns the kind of the messages with this priority.
pub(super) fn kind(priority: u8) -> MessageKind {
    match priority {
        0 => MessageKind::Consensus,
        1 => MessageKind::Application,
        2 => MessageKind::Bulk,
        _ => MessageKind::Fault,
    }
}

/// The status of a response. Its discriminant is the fragment's tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Ok = 0,
    Overloaded = 1,
    Refused = 2,
}

impl Status {
    fn from_tag(tag: u8) -> Result<Self, Refusal> {
        match tag {
            0 => Ok(Self::Ok),
            1 => Ok(Self::Overloaded),
            2 => Ok(Self::Refused),
            _ => Err(Refusal::BrokenFrame),
        }
    }
}

/// A request or a response.
#[derive(Clone, Debug)]
pub(super) struct Message {
    /// The priority; a response has that of its request.
    pub(super) priority: u8,
    /// The request id.
    pub(super) id: u64,
    /// `None` for a request.
    pub(super) status: Option<Status>,
    pub(super) content: Bytes,
}

/// Outgoing messages, one queue for each priority.
#[derive(Debug, Default)]
pub(super) struct PriorityQueues {
    /// Each message, with the number of its bytes that are already framed.
    queues: [VecDeque<(Message, usize)>; PRIORITIES],
    bytes: usize,
}

impl PriorityQueues {
    /// Returns how many bytes are not in a frame yet.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queues.iter().all(VecDeque::is_empty)
    }

    pub(super) fn push(&mut self, message: Message) {
        self.bytes += message.content.len();
        let priority = usize::from(message.priority).min(PRIORITIES - 1);
        self.queues[priority].push_back((message, 0));
    }

    /// Fills a frame with fragments, highest priority first. Each lower priority with queued messages gets its share.
    pub(super) fn fill(&mut self, content: &mut Vec<u8>) {
        content.clear();
        for priority in 0..PRIORITIES {
            let waiting = self.queues[priority + 1..]
                .iter()
                .filter(|queue| !queue.is_empty())
                .count();
            let end = FRAME_CONTENT_LIMIT - waiting * FAIR_SHARE_BYTES;
            let queue = &mut self.queues[priority];
            while let Some((message, sent)) = queue.front_mut() {
                let room = end.saturating_sub(content.len());
                let left = message.content.len() - *sent;
                if room < FRAGMENT_HEADER_BYTES + left.min(1) {
                    break;
                }
                let size = left.min(room - FRAGMENT_HEADER_BYTES);
                let last = size == left;
                push_header(content, message, size, last);
                content.extend_from_slice(&message.content[*sent..*sent + size]);
                *sent += size;
                self.bytes -= size;
                if last {
                    queue.pop_front();
                }
            }
        }
    }
}

fn push_header(content: &mut Vec<u8>, message: &Message, size: usize, last: bool) {
    let mut flags = message.priority & PRIORITY_BITS;
    if message.status.is_some() {
        flags |= RESPONSE;
    }
    if last {
        flags |= LAST;
    }
    content.push(flags);
    content.push(message.status.map_or(0, |status| status as u8));
    content.extend_from_slice(&message.id.to_le_bytes());
    content.extend_from_slice(&(size as u16).to_le_bytes());
}

/// Reassembles messages from their fragments.
#[derive(Debug)]
pub(super) struct Reassembly {
    partial: [Option<(u8, u64, Vec<u8>)>; PRIORITIES],
    limit_bytes: usize,
}

impl Reassembly {
    /// Accepts messages of at most `limit_bytes`.
    pub(super) fn new(limit_bytes: usize) -> Self {
        Self {
            partial: [None, None, None, None],
            limit_bytes,
        }
    }

    /// Returns the number of bytes that have arrived of the longest unfinished message.
    pub(super) fn longest_unfinished(&self) -> usize {
        let partial = self.partial.iter().flatten();
        partial.map(|(.., bytes)| bytes.len()).fold(0, usize::max)
    }

    /// Adds a frame's content, and calls `deliver` with each message that it completes.
    pub(super) fn push(
        &mut self,
        mut content: &[u8],
        mut deliver: impl FnMut(Message),
    ) -> Result<(), Refusal> {
        while !content.is_empty() {
            let (header, rest) = content
                .split_first_chunk::<FRAGMENT_HEADER_BYTES>()
                .ok_or(Refusal::BrokenFrame)?;
            let [flags, tag, id @ .., low, high] = *header;
            let size = usize::from(u16::from_le_bytes([low, high]));
            let (fragment, rest) = rest.split_at_checked(size).ok_or(Refusal::BrokenFrame)?;
            content = rest;
            if let Some(message) = self.add(flags, tag, u64::from_le_bytes(id), fragment)? {
                deliver(message);
            }
        }
        Ok(())
    }

    fn add(
        &mut self,
        flags: u8,
        tag: u8,
        id: u64,
        fragment: &[u8],
    ) -> Result<Option<Message>, Refusal> {
        let priority = flags & PRIORITY_BITS;
        let partial = self
            .partial
            .get_mut(usize::from(priority))
            .ok_or(Refusal::BrokenFrame)?;
        let start = flags & !LAST;
        let mut bytes = match partial.take() {
            None => Vec::new(),
            Some((flags, of, bytes)) if (flags, of) == (start, id) => bytes,
            Some(_) => return Err(Refusal::BrokenFrame),
        };
        if bytes.len() + fragment.len() > self.limit_bytes {
            return Err(Refusal::Oversized);
        }
        bytes.extend_from_slice(fragment);
        if flags & LAST == 0 {
            *partial = Some((start, id, bytes));
            return Ok(None);
        }
        let is_response = flags & RESPONSE != 0;
        Ok(Some(Message {
            priority,
            id,
            status: is_response.then(|| Status::from_tag(tag)).transpose()?,
            content: bytes.into(),
        }))
    }
}
