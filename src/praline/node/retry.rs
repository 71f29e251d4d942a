//! Repeats a request to the log while the cluster is unavailable, as it is during a start.

use praline_replica::{
    api::{ReadError, WriteError},
    import::ImportError,
};
use std::time::Duration;

/// The pause before the next attempt to find a leader.
pub(super) const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The number of repetitions for a caller that does not wait for ever.
const RETRIES_MAX: usize = 600;

/// An error that may say that the cluster is unavailable.
pub(super) trait MaybeUnavailable {
    fn is_unavailable(&self) -> bool;
}

impl MaybeUnavailable for ReadError {
    fn is_unavailable(&self) -> bool {
        true
    }
}

impl MaybeUnavailable for WriteError {
    fn is_unavailable(&self) -> bool {
        matches!(self, Self::Unavailable(_))
    }
}

impl MaybeUnavailable for ImportError {
    fn is_unavailable(&self) -> bool {
        matches!(self, Self::Write(error) if error.is_unavailable())
    }
}

/// Repeats a request until the cluster is available. The request must be safe to repeat.
pub(super) async fn until_available<T, E: MaybeUnavailable, F: Future<Output = Result<T, E>>>(
    request: impl FnMut() -> F,
) -> Result<T, E> {
    retry(usize::MAX, request).await
}

/// Does the same, and gives up after [`RETRIES_MAX`] repetitions.
pub(super) async fn for_a_while<T, E: MaybeUnavailable, F: Future<Output = Result<T, E>>>(
    request: impl FnMut() -> F,
) -> Result<T, E> {
    retry(RETRIES_MAX, request).await
}

async fn retry<T, E: MaybeUnavailable, F: Future<Output = Result<T, E>>>(
    mut retries: usize,
    mut request: impl FnMut() -> F,
) -> Result<T, E> {
    loop {
        match request().await {
            Err(error) if retries > 0 && error.is_unavailable() => retries -= 1,
            result => return result,
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}
