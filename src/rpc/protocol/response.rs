//! Builds responses and limits their memory, so that clients that do not read cannot exhaust it. A large result moves
//! from the method to the socket without being copied.

use super::error::{Cause, RpcError};
use parking_lot::Mutex;
use praline_types::{
    ByteBudget, Reservation,
    memory::{BUDGET, MemoryReservation, Shortage, User},
};
use std::{borrow::Cow, sync::Arc};

/// The size up to which a message's responses are not counted. Most responses are smaller.
const UNCOUNTED: usize = 64 * 1024;
/// The size of an error response for lack of memory, without its id. A response up to this size is never rejected.
const SHORT_BYTES: usize = 256;
/// The size up to which short texts are combined.
const PIECE_BYTES: usize = 64 * 1024;
/// The capacity of the first piece. Most responses are a number or a hash.
const FIRST_BYTES: usize = 128;
/// The text before the id.
const HEAD: &[u8] = br#"{"jsonrpc":"2.0","id":"#;

/// Returns the error for a response beyond the limit.
pub(crate) fn too_large(limit: usize) -> RpcError {
    RpcError::server(format!(
        "response too large: more than {limit} bytes (`server.response_bytes_max`); ask for less at once"
    ))
}

impl From<Shortage> for RpcError {
    fn from(shortage: Shortage) -> Self {
        Self::limit_exceeded(format!(
            "{shortage}; ask for less, try again later, or give the node more memory"
        ))
        .because(Cause::Shortage(shortage))
    }
}

/// Makes room for `more` bytes in a growing response, unless it has exceeded `limit` already.
pub(crate) fn make_room(response: &mut Vec<u8>, more: usize, limit: usize) -> Result<(), RpcError> {
    if response.len() > limit {
        return Err(too_large(limit));
    }
    let bytes_max = limit.saturating_add(more);
    Ok(BUDGET.grow_buffer(response, more, bytes_max, User::Responses)?)
}

/// Asks for the memory of a response of about `bytes`, whose buffer will double as it grows.
pub(crate) fn reserve_response(bytes: usize, limit: usize) -> Result<MemoryReservation, RpcError> {
    if bytes > limit {
        return Err(too_large(limit));
    }
    Ok(BUDGET.reserve(User::Responses, bytes / 2 * 5)?)
}

/// Reserves memory for a partially built list while other work runs.
pub(crate) fn count_unfinished(budget: &ByteBudget, bytes: usize) -> Result<Reservation, RpcError> {
    let counted = budget.reserve(bytes.saturating_sub(UNCOUNTED));
    counted.ok_or_else(|| busy(budget))
}

fn busy(budget: &ByteBudget) -> RpcError {
    RpcError::limit_exceeded(format!(
        "the node is busy: answers that clients have not read yet take {} bytes (`server.answer_bytes_max`); ask again, or for less",
        budget.limit()
    ))
}

/// The memory for the responses to one message.
#[derive(Debug)]
pub(crate) struct ResponseMemory<'a> {
    /// The budget of all unsent responses.
    budget: &'a ByteBudget,
    /// The limit for this message, in bytes.
    limit: usize,
    used: Mutex<Used>,
}

#[derive(Debug, Default)]
struct Used {
    bytes: usize,
    counted: Option<Reservation>,
}

impl<'a> ResponseMemory<'a> {
    /// Creates an allowance of up to `limit` bytes.
    pub(crate) fn new(budget: &'a ByteBudget, limit: usize) -> Self {
        Self {
            budget,
            limit,
            used: Mutex::default(),
        }
    }

    /// Creates the allowance for a batch, and reserves a short response for each call. If that fails, no call has run
    /// yet.
    pub(crate) fn for_batch(
        budget: &'a ByteBudget,
        limit: usize,
        id_bytes: impl Iterator<Item = usize>,
    ) -> Result<Self, RpcError> {
        let counted = count_unfinished(budget, id_bytes.map(|id| id + SHORT_BYTES).sum())?;
        let mut memory = Self::new(budget, limit);
        memory.used.get_mut().counted = Some(counted);
        Ok(memory)
    }

    /// Reserves memory for a response. On failure, the client gets the error instead.
    pub(crate) fn take(&self, bytes: usize) -> Result<(), RpcError> {
        let mut used = self.used.lock();
        let sum = used.bytes.saturating_add(bytes);
        if sum > self.limit {
            return Err(too_large(self.limit));
        }
        let more = sum.saturating_sub(UNCOUNTED) - used.bytes.saturating_sub(UNCOUNTED);
        let is_reserved = match &mut used.counted {
            _ if more == 0 => true,
            Some(counted) => counted.grow(more),
            none => {
                *none = self.budget.reserve(more);
                none.is_some()
            }
        };
        if !is_reserved {
            return Err(busy(self.budget));
        }
        used.bytes = sum;
        Ok(())
    }

    /// Reserves memory like [`Self::take`], and also fails if the process needs that memory back.
    pub(crate) fn take_unless_short(&self, bytes: usize) -> Result<(), RpcError> {
        if bytes > UNCOUNTED || self.used.lock().bytes > UNCOUNTED {
            BUDGET.check_held(self.budget.reserved().saturating_add(bytes))?;
        }
        self.take(bytes)
    }
}

/// The payload of a call as JSON: the `result` or `error` field of its response.
#[derive(Debug)]
pub(crate) struct ResponsePayload {
    member: &'static str,
    json: Vec<u8>,
    /// See [`RpcError::status`].
    status: Option<u16>,
}

impl From<Result<Vec<u8>, RpcError>> for ResponsePayload {
    fn from(result: Result<Vec<u8>, RpcError>) -> Self {
        match result {
            Ok(json) => Self {
                member: "result",
                json,
                status: None,
            },
            Err(error) => Self {
                member: "error",
                json: error.to_json(),
                status: error.status(),
            },
        }
    }
}

impl ResponsePayload {
    /// Returns the result or the error as JSON.
    pub(crate) fn json(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.json)
    }

    /// Returns whether an error in its place would use as much memory. The payloads of most writes are this short.
    pub(crate) fn is_short(&self) -> bool {
        self.response_bytes("") <= SHORT_BYTES
    }

    /// Returns the size of the response with this id.
    pub(crate) fn response_bytes(&self, id: &str) -> usize {
        // The constant is the punctuation: `,"":` and `}`.
        HEAD.len() + id.len() + self.member.len() + self.json.len() + 5
    }
}

/// The response to a message.
#[derive(Debug, Default)]
pub(crate) struct Reply {
    /// The HTTP status for a single call, if it is not 200.
    pub(crate) status: Option<u16>,
    /// Whether the message had a call that may write, so that its events may follow this response.
    pub(crate) is_of_write: bool,
    pieces: Vec<Vec<u8>>,
    counted: Option<Reservation>,
}

impl Reply {
    /// Creates the response to a single call.
    pub(crate) fn to_call(id: &str, payload: ResponsePayload) -> Self {
        let mut reply = Self {
            status: payload.status,
            ..Self::default()
        };
        reply.add(id, payload);
        reply
    }

    /// Creates a response from a whole text.
    #[cfg(feature = "server")]
    pub(crate) fn text(text: Vec<u8>) -> Self {
        Self {
            pieces: vec![text],
            ..Self::default()
        }
    }

    /// Returns whether the response has no text.
    pub(crate) fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    /// Adds the response to a call.
    pub(crate) fn add(&mut self, id: &str, payload: ResponsePayload) {
        self.write(HEAD);
        self.write(id.as_bytes());
        self.write(b",\"");
        self.write(payload.member.as_bytes());
        self.write(b"\":");
        if payload.json.len() < PIECE_BYTES {
            self.write(&payload.json);
        } else {
            self.pieces.push(payload.json);
        }
        self.write(b"}");
    }

    /// Adds a short text.
    pub(crate) fn write(&mut self, text: &[u8]) {
        match self.pieces.last_mut() {
            Some(last) if last.len() + text.len() <= PIECE_BYTES.max(last.capacity()) => {
                last.extend_from_slice(text);
            }
            _ => {
                let mut piece = Vec::with_capacity(text.len().max(FIRST_BYTES));
                piece.extend_from_slice(text);
                self.pieces.push(piece);
            }
        }
    }

    /// Keeps the reserved memory until the texts are sent.
    pub(crate) fn holding(mut self, memory: ResponseMemory<'_>) -> Self {
        let used = memory.used.into_inner();
        self.counted = used.counted;
        self
    }

    /// Returns the pieces in order. The memory is released with the last one.
    pub(crate) fn into_pieces(self) -> impl ExactSizeIterator<Item = Piece> {
        let counted = self.counted.map(Arc::new);
        self.pieces.into_iter().map(move |text| Piece {
            text,
            _counted: counted.clone(),
        })
    }

    /// Returns a copy of the whole text.
    pub(crate) fn into_text(self) -> Vec<u8> {
        self.pieces.concat()
    }
}

/// A piece of a response.
#[derive(Debug)]
pub(crate) struct Piece {
    text: Vec<u8>,
    _counted: Option<Arc<Reservation>>,
}

impl AsRef<[u8]> for Piece {
    fn as_ref(&self) -> &[u8] {
        &self.text
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn long_result(byte: u8) -> ResponsePayload {
        ResponsePayload::from(Ok(vec![byte; 2 * PIECE_BYTES]))
    }

    #[test]
    fn large_responses_are_counted_until_they_are_sent() {
        let budget = ByteBudget::new(1_000_000);
        let memory = ResponseMemory::new(&budget, usize::MAX);
        memory.take(UNCOUNTED).unwrap();
        memory.take(900_000).unwrap();
        assert_eq!(memory.take(900_000).unwrap_err().code(), -32005);
        let mut reply = Reply::to_call("1", long_result(b' '));
        reply.add("2", long_result(b' '));
        let mut pieces: Vec<_> = reply.holding(memory).into_pieces().collect();
        let is_full = || {
            ResponseMemory::new(&budget, usize::MAX)
                .take(900_000)
                .is_err()
        };
        assert!(is_full());
        ResponseMemory::new(&budget, usize::MAX)
            .take(UNCOUNTED)
            .unwrap();
        pieces.truncate(1);
        assert!(is_full());
        pieces.clear();
        assert!(!is_full());
    }

    #[test]
    fn short_results_share_a_piece_and_long_ones_are_moved() {
        let mut reply = Reply::default();
        reply.write(b"[");
        reply.add("-7", ResponsePayload::from(Ok(b"null".to_vec())));
        reply.write(b",");
        let error = RpcError::invalid_request("empty batch");
        reply.add("null", ResponsePayload::from(Err(error)));
        assert_eq!(reply.pieces.len(), 1);
        let long = long_result(b'1');
        let (place, length) = (long.json.as_ptr(), long.json.len());
        reply.write(b",");
        reply.add("3", long);
        reply.write(b"]");
        assert_eq!(reply.pieces[1].as_ptr(), place);
        let text = String::from_utf8(reply.into_text()).unwrap();
        let result = "1".repeat(length);
        assert_eq!(
            text,
            format!(
                r#"[{{"jsonrpc":"2.0","id":-7,"result":null}},{{"jsonrpc":"2.0","id":null,"error":{{"code":-32600,"message":"empty batch"}}}},{{"jsonrpc":"2.0","id":3,"result":{result}}}]"#
            )
        );
    }

    #[test]
    fn the_length_of_a_response_is_known_before_it_is_written() {
        let payload = ResponsePayload::from(Ok(b"[1,2]".to_vec()));
        let bytes = payload.response_bytes("12");
        assert_eq!(Reply::to_call("12", payload).into_text().len(), bytes);
    }
}
