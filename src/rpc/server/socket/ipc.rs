//! Serves the IPC socket. As in geth, JSON values follow each other without framing, and subscriptions work as over a
//! WebSocket. Access is controlled by the file's permissions (0600).
//!
//! An object or array ends with its closing bracket, and whitespace between values is allowed. Each response ends with
//! a newline, for clients that read line by line.

use super::{
    connection::{self, End, Received, Transport},
    events::Unread,
};
use crate::{
    context::{caller::Caller, quota::threads_of_connection},
    protocol::{
        error::RpcError,
        response::{Reply, ResponsePayload},
    },
    server::{
        incoming::Unfinished,
        shared::{ACCEPT_PAUSE, IpcPath, Shared, admit, is_of_client, stopped},
    },
};
use praline_net::limiter::{ConnectionLimiter, IdleSlot};
use praline_types::Reservation;
use std::{
    fs, io,
    os::unix::fs::{FileTypeExt as _, PermissionsExt as _},
    path::Path,
    sync::Arc,
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _},
    net::{UnixListener, UnixSocket, UnixStream},
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

/// The size of a read, in bytes.
const READ_BYTES: usize = 16 * 1024;
/// The interval at which the unfinished value of a silent client is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// The number of connections that may wait to be accepted. The system may lower it.
const BACKLOG: u32 = 4_096;

/// Binds the socket. A stale socket left by a crashed process is replaced. A socket in use, or another kind of file, is
/// an error.
pub(crate) fn bind(path: &Path) -> io::Result<(UnixListener, IpcPath)> {
    if let Ok(metadata) = fs::symlink_metadata(path) {
        if !metadata.file_type().is_socket() {
            return Err(io::Error::new(
                io::ErrorKind::AlreadyExists,
                "a file with this name exists",
            ));
        }
        if std::os::unix::net::UnixStream::connect(path).is_ok() {
            return Err(io::Error::new(
                io::ErrorKind::AddrInUse,
                "another program uses it",
            ));
        }
        fs::remove_file(path)?;
    }
    let (socket, file) = bind_private(path)?;
    Ok((socket.listen(BACKLOG)?, file))
}

/// Binds the socket and sets its permissions. It is not listening yet, so no other user can connect before they apply.
fn bind_private(path: &Path) -> io::Result<(UnixSocket, IpcPath)> {
    let socket = UnixSocket::new_stream()?;
    socket.bind(path)?;
    let file = IpcPath(path.to_owned());
    fs::set_permissions(path, fs::Permissions::from_mode(0o600))?;
    Ok((socket, file))
}

/// Accepts connections until the server stops.
pub(crate) async fn accept(
    listener: UnixListener,
    shared: Arc<Shared>,
    connections: Arc<Semaphore>,
) {
    let mut stop = shared.stop.clone();
    let limiter = ConnectionLimiter::default();
    loop {
        let accepted = tokio::select! {
            () = stopped(&mut stop) => return,
            accepted = listener.accept() => accepted,
        };
        let stream = match accepted {
            Ok((stream, _)) => stream,
            Err(error) => {
                // TCP clients may have used up all file descriptors.
                let evicted = !is_of_client(&error) && shared.evict_oldest();
                tracing::warn!(%error, evicted, "cannot accept a connection to the IPC socket");
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let Some(permit) = admit(&connections, || limiter.evict_oldest()).await else {
            return;
        };
        let slot = limiter.register();
        tokio::spawn(serve(stream, Arc::clone(&shared), slot, permit));
    }
}

async fn serve(
    stream: UnixStream,
    shared: Arc<Shared>,
    slot: IdleSlot,
    _permit: OwnedSemaphorePermit,
) {
    let context = shared.main();
    // The file's permissions exclude other users.
    let caller = Caller {
        threads: threads_of_connection(context.node.limits()),
        ..Caller::local(context)
    };
    let values = Values::new(
        context.node.limits().request_bytes,
        shared.incoming(&caller).message(),
    );
    let mut stop = shared.stop.clone();
    let ended = async {
        stopped(&mut stop).await;
        End::Stopping
    };
    connection::serve(
        Socket { stream, values },
        &shared.urls.main,
        caller,
        None,
        &slot,
        ended,
    )
    .await;
}

struct Socket {
    stream: UnixStream,
    values: Values,
}

impl Transport for Socket {
    async fn receive(&mut self) -> Result<Option<Received>, End> {
        loop {
            if let Some(value) = self.values.next() {
                return Ok(Some((value.into(), self.values.take_room())));
            }
            self.values.read(&mut self.stream).await?;
        }
    }

    async fn send(&mut self, mut reply: Reply) -> Result<(), Unread> {
        reply.write(b"\n");
        for piece in reply.into_pieces() {
            self.stream
                .write_all(piece.as_ref())
                .await
                .or(Err(Unread))?;
        }
        Ok(())
    }

    /// A refused message gets an error without an id. The protocol has no words for other ends.
    async fn close(mut self, end: &End) -> impl AsyncRead + Send + Unpin {
        if end.refuses_message() {
            let refusal = ResponsePayload::from(Err(RpcError::invalid_request(end.to_string())));
            let _ = self.send(Reply::to_call("null", refusal)).await;
        }
        let _ = self.stream.shutdown().await;
        self.stream
    }
}

/// Splits a stream of bytes into JSON values.
#[derive(Debug)]
struct Values {
    buffer: Vec<u8>,
    /// A rejected message gets an error without an id. IPC cannot report other reasons for closing.
    seen: usize,
    depth: usize,
    in_string: bool,
    escaped: bool,
    limit: usize,
    counted: Unfinished,
}

impl Values {
    fn new(limit: usize, counted: Unfinished) -> Self {
        Self {
            buffer: Vec::new(),
            seen: 0,
            depth: 0,
            in_string: false,
            escaped: false,
            limit,
            counted,
        }
    }

    /// Returns the memory reservation of the last value, and starts counting the bytes after it.
    fn take_room(&mut self) -> Option<Reservation> {
        let room = self.counted.finish();
        // These bytes have arrived already, so only the next read can be refused.
        let _ = self.counted.add(self.buffer.len());
        room
    }

    /// Reads more bytes. Fails if a value is too large, or arrives slowly while others wait for its memory.
    async fn read(&mut self, from: &mut (impl AsyncRead + Unpin)) -> Result<(), End> {
        self.buffer.reserve(READ_BYTES);
        // Keep reads small, because the bytes after a value are copied when it ends.
        let mut from = from.take(READ_BYTES as u64);
        if self.buffer.len() > self.limit {
            return Err(End::TooLarge(self.limit));
        }
        while !self.counted.is_overdue() {
            match timeout(CHECK_INTERVAL, from.read_buf(&mut self.buffer)).await {
                Ok(Ok(0) | Err(_)) => return Err(End::Gone),
                Ok(Ok(read)) => return self.counted.add(read),
                Err(_) => {}
            }
        }
        Err(End::Busy)
    }

    /// Returns the next complete value. A value other than an object or array ends at a newline.
    fn next(&mut self) -> Option<Vec<u8>> {
        if self.seen == 0 {
            let blank = self.buffer.iter().take_while(|b| b.is_ascii_whitespace());
            let blank = blank.count();
            self.buffer.drain(..blank);
            // Whitespace between values is not charged, and does not start the next value's time limit.
            drop(self.take_room());
        }
        while let Some(byte) = self.buffer.get(self.seen).copied() {
            self.seen += 1;
            if self.ends_with(byte) {
                let rest = self.buffer.split_off(self.seen);
                self.seen = 0;
                return Some(std::mem::replace(&mut self.buffer, rest));
            }
        }
        None
    }

    /// Returns whether a value ends with this byte.
    fn ends_with(&mut self, byte: u8) -> bool {
        if self.in_string {
            match byte {
                _ if self.escaped => self.escaped = false,
                b'\\' => self.escaped = true,
                b'"' => self.in_string = false,
                _ => {}
            }
            return false;
        }
        match byte {
            b'"' => self.in_string = true,
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' => {
                self.depth = self.depth.saturating_sub(1);
                return self.depth == 0;
            }
            b'\n' => return self.depth == 0,
            _ => {}
        }
        false
    }
}

#[cfg(test)]
mod tests;
