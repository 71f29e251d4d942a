//! Implements openraft's channels and mutex with `tokio::sync`, which needs no runtime: for browser tabs and the
//! simulator.
//!
//! openraft's own tokio binding has the same wrappers, but pulls in a multi-threaded runtime, which a browser lacks.

use openraft_rt::{
    Mpsc, MpscReceiver, MpscSender, MpscWeakSender, Mutex, Oneshot, OneshotSender, OptionalSend,
    OptionalSync, SendError, TryRecvError, Watch, WatchReceiver, WatchSender, watch,
};
use tokio::sync::{mpsc, oneshot, watch as tokio_watch};

/// A bounded channel with many senders.
#[derive(Debug)]
pub struct SyncMpsc;

/// The sender of a [`SyncMpsc`].
#[derive(Debug)]
pub struct SyncSender<T>(mpsc::Sender<T>);

/// The receiver of a [`SyncMpsc`].
#[derive(Debug)]
pub struct SyncReceiver<T>(mpsc::Receiver<T>);

/// A sender that does not keep the channel open.
#[derive(Debug)]
pub struct SyncWeakSender<T>(mpsc::WeakSender<T>);

impl<T> Clone for SyncSender<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T> Clone for SyncWeakSender<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl Mpsc for SyncMpsc {
    type Sender<T: OptionalSend> = SyncSender<T>;
    type Receiver<T: OptionalSend> = SyncReceiver<T>;
    type WeakSender<T: OptionalSend> = SyncWeakSender<T>;

    fn channel<T: OptionalSend>(buffer: usize) -> (SyncSender<T>, SyncReceiver<T>) {
        let (sender, receiver) = mpsc::channel(buffer);
        (SyncSender(sender), SyncReceiver(receiver))
    }
}

impl<T: OptionalSend> MpscSender<SyncMpsc, T> for SyncSender<T> {
    async fn send(&self, message: T) -> Result<(), SendError<T>> {
        let sent = self.0.send(message).await;
        sent.map_err(|error| SendError(error.0))
    }

    fn downgrade(&self) -> SyncWeakSender<T> {
        SyncWeakSender(self.0.downgrade())
    }
}

impl<T: OptionalSend> MpscReceiver<T> for SyncReceiver<T> {
    async fn recv(&mut self) -> Option<T> {
        self.0.recv().await
    }

    fn try_recv(&mut self) -> Result<T, TryRecvError> {
        self.0.try_recv().map_err(|error| match error {
            mpsc::error::TryRecvError::Empty => TryRecvError::Empty,
            mpsc::error::TryRecvError::Disconnected => TryRecvError::Disconnected,
        })
    }
}

impl<T: OptionalSend> MpscWeakSender<SyncMpsc, T> for SyncWeakSender<T> {
    fn upgrade(&self) -> Option<SyncSender<T>> {
        self.0.upgrade().map(SyncSender)
    }
}

/// A channel for one message.
#[derive(Debug)]
pub struct SyncOneshot;

/// The sender of a [`SyncOneshot`].
#[derive(Debug)]
pub struct SyncOneshotSender<T>(oneshot::Sender<T>);

impl Oneshot for SyncOneshot {
    type Sender<T: OptionalSend> = SyncOneshotSender<T>;
    type Receiver<T: OptionalSend> = oneshot::Receiver<T>;
    type ReceiverError = oneshot::error::RecvError;

    fn channel<T: OptionalSend>() -> (SyncOneshotSender<T>, oneshot::Receiver<T>) {
        let (sender, receiver) = oneshot::channel();
        (SyncOneshotSender(sender), receiver)
    }
}

impl<T: OptionalSend> OneshotSender<T> for SyncOneshotSender<T> {
    fn send(self, message: T) -> Result<(), T> {
        self.0.send(message)
    }
}

/// A lock that is held across awaits.
#[derive(Debug)]
pub struct SyncMutex<T>(tokio::sync::Mutex<T>);

impl<T: OptionalSend + 'static> Mutex<T> for SyncMutex<T> {
    type Guard<'a> = tokio::sync::MutexGuard<'a, T>;

    fn new(value: T) -> Self {
        Self(tokio::sync::Mutex::new(value))
    }

    async fn lock(&self) -> Self::Guard<'_> {
        self.0.lock().await
    }
}

/// A value whose changes can be awaited.
#[derive(Debug)]
pub struct SyncWatch;

/// The sender of a [`SyncWatch`].
#[derive(Debug)]
pub struct SyncWatchSender<T>(tokio_watch::Sender<T>);

/// The receiver of a [`SyncWatch`].
#[derive(Debug)]
pub struct SyncWatchReceiver<T>(tokio_watch::Receiver<T>);

impl<T> Clone for SyncWatchSender<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T> Clone for SyncWatchReceiver<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl Watch for SyncWatch {
    type Sender<T: OptionalSend + OptionalSync> = SyncWatchSender<T>;
    type Receiver<T: OptionalSend + OptionalSync> = SyncWatchReceiver<T>;
    type Ref<'a, T: OptionalSend + 'a> = tokio_watch::Ref<'a, T>;

    fn channel<T: OptionalSend + OptionalSync>(
        value: T,
    ) -> (SyncWatchSender<T>, SyncWatchReceiver<T>) {
        let (sender, receiver) = tokio_watch::channel(value);
        (SyncWatchSender(sender), SyncWatchReceiver(receiver))
    }
}

impl<T: OptionalSend + OptionalSync> WatchSender<SyncWatch, T> for SyncWatchSender<T> {
    fn send(&self, value: T) -> Result<(), watch::SendError<T>> {
        let sent = self.0.send(value);
        sent.map_err(|error| watch::SendError(error.0))
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        self.0.send_if_modified(modify)
    }

    fn borrow_watched(&self) -> tokio_watch::Ref<'_, T> {
        self.0.borrow()
    }

    fn subscribe(&self) -> SyncWatchReceiver<T> {
        SyncWatchReceiver(self.0.subscribe())
    }
}

impl<T: OptionalSend + OptionalSync> WatchReceiver<SyncWatch, T> for SyncWatchReceiver<T> {
    async fn changed(&mut self) -> Result<(), watch::RecvError> {
        self.0.changed().await.map_err(|_| watch::RecvError(()))
    }

    fn borrow_watched(&self) -> tokio_watch::Ref<'_, T> {
        self.0.borrow()
    }

    fn borrow_and_update(&mut self) -> tokio_watch::Ref<'_, T> {
        self.0.borrow_and_update()
    }
}
