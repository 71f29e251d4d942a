//! Multiplexes requests and responses over one encrypted connection.
//!
//! *Invariants.*
//! - Requests reach their service in the order of arrival; each is polled once before the next is read.
//! - The reader never waits for a service: a request that does not complete at once gets its own task, up to a limit.
//! - The sending task writes to the socket itself, under the lock that also orders the nonces. The writer task sends
//!   only what the socket does not accept at once.
//! - When the connection closes, all pending requests fail at once.

use super::{
    Services,
    executor::{Executor, timeout},
    frame::{FRAME_CONTENT_LIMIT, Message, PriorityQueues, Reassembly, Status, TAG_BYTES, kind},
    handshake::Session,
    large_messages::LargeMessages,
    limits::{
        IDLE_LIMIT, INBOUND_REQUEST_LIMIT, PENDING_REQUEST_LIMIT, PING_INTERVAL, QUEUE_BYTES_LIMIT,
        SMALL_REQUEST_BYTES,
    },
    local_peers::LocalPeer,
    metrics::{NetMetrics, Refusal},
    stream::{Stream, StreamWriter},
};
use alloy::primitives::Bytes;
use futures::{
    FutureExt,
    channel::oneshot,
    future::{BoxFuture, ready},
    task::noop_waker_ref,
};
use parking_lot::Mutex;
use praline_consensus::{MessageKind, PeerError};
use praline_types::{MemberId, task::yield_now};
use snow::StatelessTransportState;
use std::{
    collections::HashMap,
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Context, Poll},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt},
    sync::Notify,
};

/// The bytes that are encrypted ahead for one write to the socket.
const WRITE_GATHER_BYTES: usize = 256 << 10;
/// The bytes written before the lock is released, so that other tasks can queue more urgent messages.
const WRITE_TURN_BYTES: usize = 512 << 10;
/// The bytes read before the reader yields to other tasks, such as the heartbeats.
const READ_TURN_BYTES: usize = 256 << 10;
/// The buffer space for one read from the socket.
const READ_BYTES: usize = 64 << 10;

/// The reason why a connection closed.
#[derive(Debug, thiserror::Error)]
pub(super) enum CloseReason {
    #[error("{0}")]
    Refused(Refusal),
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("the peer closed it")]
    Closed,
}

impl From<Refusal> for CloseReason {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

/// The socket's write half, with the encryption state.
struct SendHalf {
    stream: Box<dyn StreamWriter>,
    noise: Arc<StatelessTransportState>,
    nonce: u64,
}

impl SendHalf {
    /// Appends an encrypted frame to `wire`.
    fn encrypt(&mut self, content: &[u8], wire: &mut Vec<u8>) -> Result<(), CloseReason> {
        let length = content.len() + TAG_BYTES;
        wire.extend_from_slice(&(length as u16).to_be_bytes());
        let start = wire.len();
        wire.resize(start + length, 0);
        self.noise
            .write_message(self.nonce, content, &mut wire[start..])
            .map_err(|_| CloseReason::Refused(Refusal::BrokenFrame))?;
        self.nonce += 1;
        Ok(())
    }
}

/// Whether a flush wrote everything.
enum Flush {
    Complete,
    /// The socket would block, or [`WRITE_TURN_BYTES`] were written.
    Partial,
}

#[derive(Default)]
struct Outgoing {
    queues: PriorityQueues,
    closed: bool,
    /// `None` before the connection runs and after it closed.
    send_half: Option<SendHalf>,
    content: Vec<u8>,
    /// Encrypted frames, of which the first `written` bytes were sent.
    wire: Vec<u8>,
    written: usize,
    /// The bytes sent since the metrics were last updated.
    sent_bytes: usize,
    /// The error of a write by another task, for the writer task to report.
    failure: Option<CloseReason>,
}

impl Outgoing {
    /// Encrypts queued messages and writes as much as possible without blocking. With `ping`, an empty frame is sent if
    /// nothing is queued.
    fn flush(&mut self, mut ping: bool) -> Result<Flush, CloseReason> {
        let Some(send_half) = &mut self.send_half else {
            return Ok(Flush::Partial);
        };
        self.wire.drain(..std::mem::take(&mut self.written));
        let mut turn = 0;
        while turn < WRITE_TURN_BYTES {
            while self.wire.len() - self.written < WRITE_GATHER_BYTES
                && (ping || !self.queues.is_empty())
            {
                self.queues.fill(&mut self.content);
                send_half.encrypt(&self.content, &mut self.wire)?;
                ping = false;
            }
            if self.wire.is_empty() {
                return Ok(Flush::Complete);
            }
            match send_half.stream.try_write(&self.wire[self.written..]) {
                Ok(bytes) => {
                    self.sent_bytes += bytes;
                    self.written += bytes;
                    turn += bytes;
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    return Ok(Flush::Partial);
                }
                Err(error) => return Err(error.into()),
            }
            if self.written == self.wire.len() {
                self.wire.clear();
                self.written = 0;
            }
        }
        Ok(Flush::Partial)
    }
}

/// Messages to be sent.
#[derive(Default)]
struct Outbox {
    outgoing: Mutex<Outgoing>,
    /// Wakes the writer task.
    ready: Notify,
}

impl Outbox {
    /// Sends as much of a message as possible without blocking, and leaves the rest to the writer task. Returns `false`
    /// if the outbox is full or closed.
    fn push(&self, message: Message) -> bool {
        {
            let mut outgoing = self.outgoing.lock();
            if outgoing.closed || outgoing.queues.bytes() > QUEUE_BYTES_LIMIT {
                return false;
            }
            outgoing.queues.push(message);
            // If earlier frames still wait for the socket, the writer task sends this message after them.
            if outgoing.wire.is_empty() {
                match outgoing.flush(false) {
                    Ok(Flush::Complete) => return true,
                    Ok(Flush::Partial) => {}
                    Err(reason) => outgoing.failure = Some(reason),
                }
            }
        }
        self.ready.notify_one();
        true
    }
}

type Response = Result<Bytes, PeerError>;

#[derive(Default)]
struct PendingRequests {
    next_id: u64,
    responses: HashMap<u64, oneshot::Sender<Response>>,
    closed: bool,
}

/// A connection to a member, for sending requests.
pub(super) struct Link {
    member: MemberId,
    outbox: Outbox,
    pending: Mutex<PendingRequests>,
    /// The number of the peer's requests in progress.
    inbound: AtomicUsize,
    /// The other end, if it is in this process.
    local: Option<LocalPeer>,
    executor: Arc<dyn Executor>,
}

/// Resolves to the response of a request. Dropping it cancels the wait.
pub(super) struct PendingResponse {
    link: Arc<Link>,
    id: u64,
    response: oneshot::Receiver<Response>,
    /// The future of an in-process service, which this future drives.
    local_call: Option<BoxFuture<'static, Bytes>>,
}

impl Future for PendingResponse {
    type Output = Response;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Response> {
        if let Some(call) = &mut self.local_call
            && let Poll::Ready(content) = call.poll_unpin(cx)
        {
            self.local_call = None;
            return Poll::Ready(Ok(content));
        }
        let member = self.link.member;
        self.response
            .poll_unpin(cx)
            .map(|response| response.unwrap_or(Err(PeerError::Lost(member))))
    }
}

impl Drop for PendingResponse {
    fn drop(&mut self) {
        self.link.pending.lock().responses.remove(&self.id);
    }
}

impl Link {
    /// Creates a link to `member`. `local` is its other end, if that is in this process.
    pub(super) fn new(
        member: MemberId,
        local: Option<LocalPeer>,
        executor: Arc<dyn Executor>,
    ) -> Arc<Self> {
        Arc::new(Self {
            member,
            outbox: Outbox::default(),
            pending: Mutex::default(),
            inbound: AtomicUsize::new(0),
            local,
            executor,
        })
    }

    /// Queues a request, or calls the service of a member in this process at once.
    pub(super) fn request(
        self: &Arc<Self>,
        priority: u8,
        content: Bytes,
    ) -> Result<PendingResponse, PeerError> {
        let (sender, response) = oneshot::channel();
        let id = {
            let mut pending = self.pending.lock();
            if pending.closed {
                return Err(PeerError::Unreachable(self.member));
            }
            if pending.responses.len() >= PENDING_REQUEST_LIMIT {
                return Err(PeerError::Overloaded(self.member));
            }
            pending.next_id += 1;
            let id = pending.next_id;
            pending.responses.insert(id, sender);
            id
        };
        let mut pending = PendingResponse {
            link: Arc::clone(self),
            id,
            response,
            local_call: None,
        };
        if let Some(local) = &self.local {
            let service = local.service(kind(priority), self.member)?;
            let mut call = service.handle(local.from, content);
            match first_poll(&mut call) {
                Poll::Ready(content) => pending.local_call = Some(ready(content).boxed()),
                // A consensus call may be cancelled with its caller. Other calls must finish, so they get a task.
                Poll::Pending if kind(priority) == MessageKind::Consensus => {
                    pending.local_call = Some(call);
                }
                Poll::Pending => {
                    let link = Arc::clone(self);
                    self.executor.spawn(Box::pin(async move {
                        let content = call.await;
                        link.complete(id, Ok(content));
                    }));
                }
            }
            return Ok(pending);
        }
        let queued = self.outbox.push(Message {
            priority,
            id,
            status: None,
            content,
        });
        if queued {
            Ok(pending)
        } else {
            Err(PeerError::Overloaded(self.member))
        }
    }

    /// Closes the connection; all pending requests fail.
    pub(super) fn close(&self) {
        {
            let mut outgoing = self.outbox.outgoing.lock();
            outgoing.closed = true;
            outgoing.send_half = None;
            outgoing.wire = Vec::new();
            outgoing.written = 0;
        }
        let responses = {
            let mut pending = self.pending.lock();
            pending.closed = true;
            std::mem::take(&mut pending.responses)
        };
        drop(responses);
        self.outbox.ready.notify_one();
    }

    fn complete(&self, id: u64, response: Response) {
        let sender = self.pending.lock().responses.remove(&id);
        if let Some(sender) = sender {
            // The caller may have timed out.
            let _ = sender.send(response);
        }
    }

    fn respond(&self, priority: u8, id: u64, status: Status, content: Bytes) {
        // If the outbox is full or closed, the response is dropped, and the peer's request times out.
        self.outbox.push(Message {
            priority,
            id,
            status: Some(status),
            content,
        });
    }

    /// Serves a request inline, or queues it for the worker threads if it may take long.
    fn serve(self: &Arc<Self>, message: Message, services: &Services) {
        let is_short = match kind(message.priority) {
            MessageKind::Consensus => true,
            MessageKind::Bulk => false,
            MessageKind::Application | MessageKind::Fault => {
                message.content.len() <= SMALL_REQUEST_BYTES
            }
        };
        let Some(workers) = services.workers.as_ref().filter(|_| !is_short) else {
            return self.call_service(message, services);
        };
        let (priority, id) = (message.priority, message.id);
        if workers.try_send((Arc::clone(self), message)).is_err() {
            self.respond(priority, id, Status::Overloaded, Bytes::new());
        }
    }

    /// Calls the service of a request and sends its response.
    pub(super) fn call_service(self: &Arc<Self>, message: Message, services: &Services) {
        let Message {
            priority,
            id,
            content,
            ..
        } = message;
        let Some(service) = services.get(kind(priority)) else {
            return self.respond(priority, id, Status::Refused, Bytes::new());
        };
        if self.inbound.load(Ordering::Relaxed) >= INBOUND_REQUEST_LIMIT {
            return self.respond(priority, id, Status::Overloaded, Bytes::new());
        }
        let mut call = service.handle(self.member, content);
        if let Poll::Ready(content) = first_poll(&mut call) {
            return self.respond(priority, id, Status::Ok, content);
        }
        let link = Arc::clone(self);
        link.inbound.fetch_add(1, Ordering::Relaxed);
        self.executor.spawn(Box::pin(async move {
            let content = call.await;
            link.inbound.fetch_sub(1, Ordering::Relaxed);
            link.respond(priority, id, Status::Ok, content);
        }));
    }

    /// Writes the queued messages, and pings while idle, until the connection closes.
    async fn write(&self, metrics: &NetMetrics) -> Result<(), CloseReason> {
        loop {
            let woken = timeout(&*self.executor, PING_INTERVAL, self.outbox.ready.notified()).await;
            let mut ping = woken.is_none();
            while let Flush::Partial = self.flush(ping, metrics)? {
                ping = false;
                timeout(&*self.executor, IDLE_LIMIT, self.writable())
                    .await
                    .ok_or(Refusal::Silent)??;
                yield_now().await;
            }
        }
    }

    fn flush(&self, ping: bool, metrics: &NetMetrics) -> Result<Flush, CloseReason> {
        let mut outgoing = self.outbox.outgoing.lock();
        if let Some(reason) = outgoing.failure.take() {
            return Err(reason);
        }
        if outgoing.closed {
            return Err(CloseReason::Closed);
        }
        let flush = outgoing.flush(ping);
        NetMetrics::add(
            &metrics.sent_bytes,
            std::mem::take(&mut outgoing.sent_bytes),
        );
        flush
    }

    /// Resolves when the socket is writable.
    async fn writable(&self) -> Result<(), CloseReason> {
        std::future::poll_fn(|cx| {
            let outgoing = self.outbox.outgoing.lock();
            match &outgoing.send_half {
                Some(half) => half.stream.poll_ready(cx),
                None => Poll::Ready(Ok(())),
            }
        })
        .await
        .map_err(CloseReason::from)
    }
}

/// Polls a call once, exempt from tokio's cooperative budget. The first poll submits the request, so it must not be
/// deferred, or requests could be reordered.
fn first_poll(call: &mut BoxFuture<'static, Bytes>) -> Poll<Bytes> {
    let mut context = Context::from_waker(noop_waker_ref());
    std::pin::pin!(tokio::task::unconstrained(call)).poll_unpin(&mut context)
}

/// Closes a link when its connection is dropped.
struct CloseOnDrop(Arc<Link>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// Runs a connection until it closes, and returns the reason.
pub(super) async fn run(
    stream: Stream,
    session: Session,
    link: Arc<Link>,
    services: &Services,
    metrics: &NetMetrics,
    message_limit_bytes: usize,
) -> CloseReason {
    let _close = CloseOnDrop(Arc::clone(&link));
    let noise = Arc::new(session.noise);
    let reader = Reader {
        stream: stream.reader,
        noise: Arc::clone(&noise),
        nonce: session.receive_nonce,
        reassembly: Reassembly::new(message_limit_bytes),
        large_messages: LargeMessages::default(),
        link: Arc::clone(&link),
    };
    link.outbox.outgoing.lock().send_half = Some(SendHalf {
        stream: stream.writer,
        noise,
        nonce: session.send_nonce,
    });
    let closed = tokio::select! {
        closed = reader.run(services, metrics) => closed,
        closed = link.write(metrics) => closed,
    };
    closed.err().unwrap_or(CloseReason::Closed)
}

struct Reader {
    stream: Box<dyn AsyncRead + Send + Unpin>,
    noise: Arc<StatelessTransportState>,
    nonce: u64,
    reassembly: Reassembly,
    large_messages: LargeMessages,
    link: Arc<Link>,
}

impl Reader {
    async fn run(mut self, services: &Services, metrics: &NetMetrics) -> Result<(), CloseReason> {
        let mut wire = Vec::with_capacity(READ_BYTES);
        let mut content = vec![0; FRAME_CONTENT_LIMIT];
        let mut turn = 0;
        loop {
            let used = self.read_frames(&wire, &mut content, services)?;
            wire.drain(..used);
            turn += used;
            if turn >= READ_TURN_BYTES {
                turn = 0;
                yield_now().await;
            }
            wire.reserve(READ_BYTES);
            let read = self.stream.read_buf(&mut wire);
            let read = timeout(&*self.link.executor, IDLE_LIMIT, read).await;
            let read = read.ok_or(Refusal::Silent)??;
            if read == 0 {
                return Err(CloseReason::Closed);
            }
            NetMetrics::add(&metrics.received_bytes, read);
        }
    }

    /// Processes all complete frames in `wire`, and returns the number of bytes consumed.
    fn read_frames(
        &mut self,
        wire: &[u8],
        content: &mut [u8],
        services: &Services,
    ) -> Result<usize, CloseReason> {
        let mut used = 0;
        while let Some((length, rest)) = wire[used..].split_first_chunk::<2>() {
            let length = usize::from(u16::from_be_bytes(*length));
            if length < TAG_BYTES {
                return Err(Refusal::BrokenFrame.into());
            }
            let Some(encrypted) = rest.get(..length) else {
                break;
            };
            let size = self
                .noise
                .read_message(self.nonce, encrypted, content)
                .map_err(|_| Refusal::BrokenFrame)?;
            self.nonce += 1;
            used += 2 + length;
            let link = &self.link;
            self.reassembly.push(&content[..size], |message| {
                let Some(status) = message.status else {
                    return link.serve(message, services);
                };
                let response = match status {
                    Status::Overloaded => Err(PeerError::Overloaded(link.member)),
                    Status::Refused => Err(PeerError::Refused(link.member)),
                    Status::Ok => Ok(message.content),
                };
                link.complete(message.id, response);
            })?;
            let unfinished = self.reassembly.longest_unfinished();
            self.large_messages.follow(unfinished, &*link.executor);
        }
        Ok(used)
    }
}
