//! A response body in pieces, which are never copied into one.

use hyper::body::{Body, Bytes, Frame, SizeHint};
use praline_types::ByteBudget;
use std::{
    collections::VecDeque,
    io,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};
use tokio::time::Instant;

/// The size of a frame, in bytes. The client has a time limit for each.
const FRAME_BYTES: usize = 64 * 1024;

/// The remaining pieces.
#[derive(Debug, Default)]
pub(crate) struct Parts {
    pieces: VecDeque<Bytes>,
    speed: Option<Speed>,
}

/// The time limit for a client that reads slowly while other responses cannot get memory.
#[derive(Debug)]
struct Speed {
    limit: Duration,
    responses: ByteBudget,
    /// The time of the first frame, and the number of failed reservations at that time.
    since: Option<(Instant, usize)>,
}

impl Speed {
    fn is_too_slow(&mut self) -> bool {
        let refusals = self.responses.refusals();
        let (begun, before) = *self.since.get_or_insert((Instant::now(), refusals));
        refusals > before && begun.elapsed() > self.limit
    }
}

impl Parts {
    /// Aborts the response after `limit` if other responses need memory from this budget.
    pub(super) fn within(self, limit: Duration, responses: &ByteBudget) -> Self {
        let speed = Speed {
            limit,
            responses: responses.clone(),
            since: None,
        };
        Self {
            speed: Some(speed),
            ..self
        }
    }
}

impl From<Bytes> for Parts {
    fn from(bytes: Bytes) -> Self {
        std::iter::once(bytes).collect()
    }
}

impl FromIterator<Bytes> for Parts {
    fn from_iter<I: IntoIterator<Item = Bytes>>(parts: I) -> Self {
        let parts = parts.into_iter();
        Self {
            pieces: parts.filter(|part| !part.is_empty()).collect(),
            speed: None,
        }
    }
}

impl Body for Parts {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        let Some(first) = self.pieces.front_mut() else {
            return Poll::Ready(None);
        };
        let frame = first.split_to(first.len().min(FRAME_BYTES));
        if first.is_empty() {
            self.pieces.pop_front();
        }
        if self.speed.as_mut().is_some_and(Speed::is_too_slow) {
            return Poll::Ready(Some(Err(io::ErrorKind::TimedOut.into())));
        }
        Poll::Ready(Some(Ok(Frame::data(frame))))
    }

    fn is_end_stream(&self) -> bool {
        self.pieces.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.pieces.iter().map(|part| part.len() as u64).sum())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use http_body_util::BodyExt as _;

    const LIMIT: Duration = Duration::from_secs(30);

    #[tokio::test(start_paused = true)]
    async fn a_slow_client_is_served_while_there_is_memory() {
        for others in [false, true] {
            let budget = ByteBudget::new(0);
            let bytes = Bytes::from(vec![0; 10 * FRAME_BYTES]);
            let mut parts = Parts::from(bytes).within(LIMIT, &budget);
            let mut read = 0;
            while let Some(Ok(frame)) = parts.frame().await {
                read += frame.into_data().unwrap().len();
                tokio::time::sleep(LIMIT / 2).await;
                if others {
                    assert!(budget.reserve(1).is_none());
                }
            }
            let expected = if others { 3 } else { 10 };
            assert_eq!(read, expected * FRAME_BYTES);
        }
    }
}
