//! The limits of the network.

use std::time::Duration;

/// The maximum size of a message in bytes.
pub const MESSAGE_LIMIT_BYTES: usize = 64 << 20;
/// The size of a peer's send queue above which messages are rejected, in bytes.
pub(super) const QUEUE_BYTES_LIMIT: usize = 128 << 20;
/// The maximum number of in-flight requests to one peer.
pub(super) const PENDING_REQUEST_LIMIT: usize = 8_192;
/// The maximum number of requests from one peer that are served concurrently.
pub(super) const INBOUND_REQUEST_LIMIT: usize = 8_192;
/// The maximum number of requests that are queued for the worker threads.
pub(super) const WORKER_QUEUE_LIMIT: usize = 256;
/// Application requests above this size go to the worker threads.
pub(super) const SMALL_REQUEST_BYTES: usize = 16 << 10;
/// The maximum number of pending handshakes; one more evicts the oldest.
pub(super) const UNAUTHENTICATED_LIMIT: usize = 64;
/// The timeout for connecting and completing the handshake.
pub(super) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// The idle time after which a ping is sent.
pub(super) const PING_INTERVAL: Duration = Duration::from_secs(2);
/// The read and write timeout, after which a connection is closed.
pub(super) const IDLE_LIMIT: Duration = Duration::from_secs(8);
/// The initial reconnect backoff, which doubles with each attempt.
pub(super) const RECONNECT_MIN: Duration = Duration::from_millis(10);
/// The maximum reconnect backoff.
pub(super) const RECONNECT_MAX: Duration = Duration::from_secs(1);
/// How long a shutdown waits for all tasks.
pub(super) const STOP_LIMIT: Duration = Duration::from_secs(2);
