//! Closes connections whose clients do not read their responses.

use futures::{
    FutureExt as _,
    future::{BoxFuture, Fuse, FusedFuture as _},
};
use praline_net::memory_wanted;
use std::{
    io::{self, IoSlice},
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::timeout,
};

/// A stream that limits the time from a blocked write to the next flush. Responses are written in
/// pieces, with a flush after each. The time also ends when a peer's entry needs the memory.
#[derive(derive_more::Debug)]
pub(super) struct TimeLimitedWrites<S> {
    stream: S,
    limit: Duration,
    /// The deadline of the blocked write.
    #[debug(skip)]
    blocked: Option<Fuse<BoxFuture<'static, ()>>>,
}

impl<S> TimeLimitedWrites<S> {
    pub(super) fn new(stream: S, limit: Duration) -> Self {
        Self {
            stream,
            limit,
            blocked: None,
        }
    }

    /// Returns a write's result, or an error once the deadline has passed.
    fn in_time(
        &mut self,
        context: &mut Context<'_>,
        written: Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        if written.is_ready() {
            return written;
        }
        let limit = self.limit;
        let deadline = || timeout(limit, memory_wanted()).map(drop).boxed().fuse();
        let blocked = self.blocked.get_or_insert_with(deadline);
        if !blocked.is_terminated() {
            ready!(blocked.poll_unpin(context));
        }
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for TimeLimitedWrites<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for TimeLimitedWrites<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.in_time(context, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, parts);
        self.in_time(context, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.blocked = None;
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    const LIMIT: Duration = Duration::from_secs(30);

    /// Writes pieces of 2,000 bytes to a client that reads 1,000 at an interval.
    async fn write_pieces(interval: Duration) -> io::Result<()> {
        let (near, mut far) = duplex(1000);
        let reading = async {
            loop {
                tokio::time::sleep(interval).await;
                let mut part = [0; 1000];
                if far.read(&mut part).await.unwrap() == 0 {
                    break;
                }
            }
        };
        let sending = async move {
            let mut stream = TimeLimitedWrites::new(near, LIMIT);
            for _ in 0..10 {
                stream.write_all(&[0; 2000]).await?;
                stream.flush().await?;
            }
            Ok(())
        };
        tokio::join!(sending, reading).0
    }

    #[tokio::test(start_paused = true)]
    async fn each_piece_has_its_time() {
        write_pieces(LIMIT / 3).await.unwrap();
        let error = write_pieces(LIMIT * 2).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }
}
