//! Limits the memory of incoming requests. Large ones are charged as they arrive, and a slow one is dropped if others
//! need its memory.
//!
//! *Invariants.* Only received bytes are charged, not the declared length. Local programs, remote machines and pages of
//! other sites each have their own [`Incoming`]. So all large requests together use at most twice
//! [`Limits::incoming_bytes`](crate::protocol::limits::Limits), plus one exempt body per group.

use super::socket::connection::End;
use praline_types::{
    ByteBudget, Reservation,
    memory::{BUDGET, Shortage, User},
};
use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Instant, sleep},
};
use tokio_tungstenite::tungstenite::protocol::frame::{FrameHeader, coding::OpCode};

/// The size up to which a request is not counted. Most requests are smaller.
const UNCOUNTED: usize = 16 * 1024;
/// The interval over which the speed of an unfinished body is measured.
pub(super) const SPEED_INTERVAL: Duration = Duration::from_secs(2);
/// The minimum number of bytes that a body must deliver per interval while others wait for memory.
const SPEED_BYTES: usize = 2 * 1024 * 1024;
/// The factor by which the memory of a body grows. Each step copies the body.
const GROWTH: usize = 4;
/// The time limit for an unfinished WebSocket message while others wait for memory. Also the interval over which the
/// speed of a small body is measured.
const TIME_MAX: Duration = Duration::from_secs(30);
/// The growth after which a WebSocket message asks again whether the process has room for it.
const MESSAGE_STEP_BYTES: usize = 1 << 20;
/// The interval between two attempts to reserve memory.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// The memory for unfinished requests, and for those in progress.
#[derive(Debug)]
pub(crate) struct Incoming {
    budget: ByteBudget,
    /// The permit for one body to exceed the budget. Without it, unfinished bodies could use up the budget and
    /// deadlock.
    exempt: Arc<Semaphore>,
}

impl Incoming {
    pub(crate) fn new(bytes: usize) -> Self {
        Self {
            budget: ByteBudget::of(User::Requests, bytes),
            exempt: Arc::new(Semaphore::new(1)),
        }
    }

    /// Starts to read a body. `length` is its declared length, or the size limit if it has none.
    pub(super) fn body(&self, length: usize) -> Body<'_> {
        Body {
            incoming: self,
            bytes: Vec::with_capacity(length.min(UNCOUNTED)),
            length,
            room: Room::default(),
            since: (Instant::now(), 0, self.refusals()),
        }
    }

    /// Returns the number of failed reservations. A growing number means that others wait.
    fn refusals(&self) -> usize {
        self.budget.refusals()
    }

    /// Starts to count a message of unknown length.
    pub(super) fn message(&self) -> Unfinished {
        Unfinished {
            budget: self.budget.clone(),
            bytes: 0,
            counted: None,
            since: (Instant::now(), self.refusals()),
        }
    }
}

/// Adds `more` bytes to the reservation in `counted`. Returns `false` if there is no memory for them.
fn grow(counted: &mut Option<Reservation>, budget: &ByteBudget, more: usize) -> bool {
    if let Some(counted) = counted {
        return counted.grow(more);
    }
    *counted = budget.reserve(more);
    counted.is_some()
}

/// The memory of a body, released when this is dropped.
#[derive(Debug, Default)]
pub(super) struct Room {
    counted: Option<Reservation>,
    exempt: Option<OwnedSemaphorePermit>,
}

/// A body that is being read.
#[derive(Debug)]
pub(super) struct Body<'a> {
    incoming: &'a Incoming,
    bytes: Vec<u8>,
    length: usize,
    room: Room,
    /// The start of an interval, with the body's size and the number of failed reservations at that time.
    since: (Instant, usize, usize),
}

impl Body<'_> {
    /// Adds a part, after waiting for its memory. Fails if the process lacks that memory.
    pub(super) async fn add(&mut self, part: &[u8]) -> Result<(), Shortage> {
        let size = self.bytes.len() + part.len();
        if size > self.bytes.capacity() {
            let capacity = self.reserve(size).await;
            let more = capacity - self.bytes.len();
            BUDGET.grow_buffer(&mut self.bytes, more, capacity, User::Requests)?;
            // Time spent waiting for memory does not count against the client.
            self.restart_interval();
        }
        self.bytes.extend_from_slice(part);
        Ok(())
    }

    /// Waits for memory for `size` bytes, and returns the new capacity.
    async fn reserve(&mut self, size: usize) -> usize {
        let (incoming, before) = (self.incoming, self.bytes.capacity());
        let capacity = self.length.min(GROWTH * size);
        if grow(&mut self.room.counted, &incoming.budget, capacity - before) {
            return capacity;
        }
        // Wait only once, for the whole rest of the body, so that freed memory always lets some body finish.
        let (counted, rest) = (&mut self.room.counted, self.length - before);
        let reserved = async {
            while !grow(counted, &incoming.budget, rest) {
                sleep(RETRY_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = reserved => {}
            permit = Arc::clone(&incoming.exempt).acquire_owned() => self.room.exempt = permit.ok(),
        }
        self.length
    }

    fn restart_interval(&mut self) {
        self.since = (Instant::now(), self.bytes.len(), self.incoming.refusals());
    }

    /// Returns whether the body is large and slow while others wait.
    pub(super) fn is_overdue(&mut self) -> bool {
        let (begun, size, refusals) = self.since;
        // The exempt body blocks all others, so it never counts as small.
        let is_small = self.bytes.capacity() < SPEED_BYTES && self.room.exempt.is_none();
        let interval = if is_small { TIME_MAX } else { SPEED_INTERVAL };
        if begun.elapsed() < interval {
            return false;
        }
        let is_slow = self.bytes.len() - size < SPEED_BYTES;
        let is_large = self.room.counted.is_some() || self.room.exempt.is_some();
        let is_wanted = self.incoming.refusals() > refusals;
        self.restart_interval();
        is_slow && is_large && is_wanted
    }

    /// Returns the complete body with its memory.
    pub(super) fn finish(self) -> (Vec<u8>, Room) {
        (self.bytes, self.room)
    }
}

/// A message that is being read.
#[derive(Debug)]
pub(super) struct Unfinished {
    budget: ByteBudget,
    bytes: usize,
    counted: Option<Reservation>,
    /// The start of the message, and the number of failed reservations at that time.
    since: (Instant, usize),
}

impl Unfinished {
    /// Counts further bytes, and fails if there is no memory for them.
    pub(super) fn add(&mut self, bytes: usize) -> Result<(), End> {
        if self.bytes == 0 {
            self.since = (Instant::now(), self.budget.refusals());
        }
        let steps_before = self.bytes / MESSAGE_STEP_BYTES;
        self.bytes += bytes;

        // The socket's reader doubles its buffer, and then copies the message out of it.
        let is_next_step = self.bytes / MESSAGE_STEP_BYTES > steps_before;
        if is_next_step && BUDGET.reserve(User::Requests, 2 * self.bytes).is_err() {
            return Err(End::ShortOfMemory);
        }

        let more = self.counted.as_ref().map_or(self.bytes, |_| bytes);
        if self.bytes > UNCOUNTED && !grow(&mut self.counted, &self.budget, more) {
            return Err(End::Busy);
        }
        Ok(())
    }

    /// Completes the message and returns its reserved memory.
    pub(super) fn finish(&mut self) -> Option<Reservation> {
        self.bytes = 0;
        self.counted.take()
    }

    /// Subtracts bytes that do not belong to the message.
    pub(super) fn leave_out(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_sub(bytes);
    }

    /// Returns whether the message is large and slow while others wait.
    pub(super) fn is_overdue(&self) -> bool {
        let (begun, refusals) = self.since;
        let is_wanted = self.budget.refusals() > refusals;
        self.counted.is_some() && begun.elapsed() > TIME_MAX && is_wanted
    }
}

/// Tracks the frame boundaries in a WebSocket client's byte stream.
#[derive(Debug, Default)]
struct Frames {
    /// The part of a frame's header that has arrived.
    header: Vec<u8>,
    /// The number of payload bytes still expected for the current frame.
    missing: u64,
    /// Whether a message ends with this frame.
    ends_message: bool,
}

impl Frames {
    /// Consumes more bytes. If a message ends within them, returns the bytes after the first such message.
    fn follow<'a>(&mut self, mut bytes: &'a [u8]) -> &'a [u8] {
        let mut behind = None;
        while let Some((first, rest)) = bytes.split_first() {
            if self.missing == 0 {
                bytes = rest;
                self.header.push(*first);
                // After an invalid header, the connection ends.
                let Ok(Some((header, length))) =
                    FrameHeader::parse(&mut io::Cursor::new(&self.header))
                else {
                    continue;
                };
                self.header.clear();
                self.missing = length;
                self.ends_message = header.is_final && matches!(header.opcode, OpCode::Data(_));
            } else {
                let missing = usize::try_from(self.missing).unwrap_or(usize::MAX);
                let arrived = missing.min(bytes.len());
                self.missing -= arrived as u64;
                bytes = &bytes[arrived..];
            }
            if self.missing == 0 && self.ends_message {
                behind = behind.or(Some(bytes));
            }
        }
        behind.unwrap_or_default()
    }
}

/// A stream that counts the bytes of an unfinished message.
#[derive(Debug)]
pub(super) struct Counted<S> {
    stream: S,
    pub(super) message: Unfinished,
    frames: Frames,
    /// The bytes received after the end of a counted message. A new reader of the stream must start with them.
    pub(super) behind: Vec<u8>,
}

impl<S> Counted<S> {
    pub(super) fn new(stream: S, incoming: &Incoming) -> Self {
        Self {
            stream,
            message: incoming.message(),
            frames: Frames::default(),
            behind: Vec::new(),
        }
    }

    /// Releases the memory of the unfinished message, and stops counting.
    pub(super) fn into_inner(self) -> S {
        self.stream
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Counted<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let before = buffer.filled().len();
        let polled = Pin::new(&mut this.stream).poll_read(context, buffer);
        let more = &buffer.filled()[before..];
        if more.is_empty() {
            return polled;
        }
        if let Err(end) = this.message.add(more.len()) {
            return Poll::Ready(Err(io::Error::other(end)));
        }
        let behind = this.frames.follow(more);
        if this.message.counted.is_some() {
            this.behind = behind.to_vec();
        }
        polled
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Counted<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::future::join_all;

    #[tokio::test]
    async fn announced_bytes_take_no_memory() {
        let incoming = Incoming::new(1_000_000);
        let mut slow: Vec<_> = (0..100).map(|_| incoming.body(900_000)).collect();
        for body in &mut slow {
            body.add(b"[").await.unwrap();
        }
        incoming.body(900_000).add(&vec![0; 900_000]).await.unwrap();
        assert_eq!(incoming.refusals(), 0);
    }

    /// Reads a body of 900,000 bytes, and returns its size.
    async fn read(incoming: &Incoming) -> usize {
        let mut body = incoming.body(900_000);
        for _ in 0..90 {
            body.add(&[0; 10_000]).await.unwrap();
            tokio::task::yield_now().await;
        }
        body.finish().0.len()
    }

    #[tokio::test(start_paused = true)]
    async fn unfinished_bodies_do_not_wait_for_each_other() {
        let incoming = Incoming::new(1_000_000);
        let all = join_all((0..20).map(|_| read(&incoming)));
        assert_eq!(all.await, [900_000; 20]);
        assert!(incoming.refusals() > 0);
        assert!(incoming.budget.reserve(1_000_000).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_body_is_dropped_within_seconds_if_others_wait() {
        let incoming = Incoming::new(10_000_000);
        let (mut slow, mut fast) = (incoming.body(5_000_000), incoming.body(5_000_000));
        let part = vec![0; SPEED_BYTES];
        slow.add(&part).await.unwrap();
        fast.add(&part[..100_000]).await.unwrap();
        for is_wanted in [false, true] {
            sleep(SPEED_INTERVAL).await;
            slow.add(b" ").await.unwrap();
            fast.add(&part).await.unwrap();
            if is_wanted {
                assert!(incoming.budget.reserve(10_000_000).is_none());
            }
            assert_eq!(slow.is_overdue(), is_wanted);
            assert!(!fast.is_overdue());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_body_with_little_memory_has_half_a_minute() {
        let incoming = Incoming::new(1_000_000);
        let mut slow = incoming.body(100_000);
        slow.add(&vec![0; 50_000]).await.unwrap();
        assert!(incoming.budget.reserve(1_000_000).is_none());
        for is_over in [false, true] {
            sleep(TIME_MAX / 2).await;
            assert_eq!(slow.is_overdue(), is_over);
        }
    }

    #[test]
    fn a_message_is_counted_while_it_grows() {
        let incoming = Incoming::new(1_000_000);
        let mut message = incoming.message();
        assert!(message.add(UNCOUNTED).is_ok() && message.counted.is_none());
        assert!(message.add(900_000).is_ok());
        assert!(message.add(900_000).is_err());
        assert!(incoming.budget.reserve(100_000).is_none());
        drop(message.finish());
        assert!(incoming.budget.reserve(1_000_000).is_some());
    }

    #[test]
    fn the_bytes_behind_a_message_are_found_however_they_come() {
        // "ab", a ping, the end "c", and the start of the next message.
        let bytes = [1, 2, b'a', b'b', 0x89, 0, 0x80, 1, b'c', 0x81, 5, b'd'];
        let end = 9;
        for split in 0..=bytes.len() {
            let (first, second) = bytes.split_at(split);
            let mut frames = Frames::default();
            let behind = [frames.follow(first), frames.follow(second)];
            let expected: [&[u8]; 2] = if split < end {
                [&[], &bytes[end..]]
            } else {
                [&bytes[end..split], &[]]
            };
            assert_eq!(behind, expected, "{split}");
        }
    }
}
