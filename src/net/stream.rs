//! Abstracts the byte stream of a connection: a TCP socket, or a circuit of a relay.

use futures::future::BoxFuture;
use praline_types::PublicKey;
use std::{
    fmt, io,
    pin::Pin,
    task::{Context, Poll, ready},
};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The write half of a stream.
pub trait StreamWriter: Send + Sync + 'static {
    /// Writes as much as possible without blocking; fails with [`io::ErrorKind::WouldBlock`] if nothing fits.
    fn try_write(&self, bytes: &[u8]) -> io::Result<usize>;
    /// Polls until the stream is writable.
    fn poll_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>>;
}

/// A byte stream to a peer.
#[derive(derive_more::Debug)]
#[debug("Stream")]
pub struct Stream {
    pub(super) reader: Box<dyn AsyncRead + Send + Unpin>,
    pub(super) writer: Box<dyn StreamWriter>,
}

impl Stream {
    /// Creates a stream from its two halves.
    pub fn new(reader: impl AsyncRead + Send + Unpin + 'static, writer: impl StreamWriter) -> Self {
        Self {
            reader: Box::new(reader),
            writer: Box::new(writer),
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.reader).poll_read(context, buffer)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        loop {
            match self.writer.try_write(bytes) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    ready!(self.writer.poll_ready(context))?;
                }
                written => return Poll::Ready(written),
            }
        }
    }

    fn poll_flush(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// Opens streams to other members.
pub trait Connector: Send + Sync + fmt::Debug + 'static {
    /// Connects to the member with this key. `address` is its address in the config or the log.
    fn connect(&self, key: PublicKey, address: &str) -> BoxFuture<'static, io::Result<Stream>>;
}
