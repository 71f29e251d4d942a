//! Queues executions until they are measured. Blocks have a lane, and so have the calls of each group of clients, so
//! that no one waits for another's work.

use tokio::sync::{mpsc, watch};

/// The number of blocks that may wait, and the cost of the calls that may; see [`Lane::admit`].
const WAITING_MAX: u64 = 512;

#[derive(Debug)]
pub(super) struct Lane<Job> {
    queue: mpsc::UnboundedSender<(Job, u64)>,
    progress: watch::Sender<Progress>,
}

/// The cost of the jobs since the start.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    queued: u64,
    done: u64,
}

impl Progress {
    fn has_room(&self) -> bool {
        self.queued - self.done < WAITING_MAX
    }
}

impl<Job> Lane<Job> {
    /// Returns an empty lane, and the end from which its jobs are taken with their costs.
    pub(super) fn new() -> (Self, mpsc::UnboundedReceiver<(Job, u64)>) {
        let (queue, jobs) = mpsc::unbounded_channel();
        let progress = watch::Sender::default();
        (Self { queue, progress }, jobs)
    }

    /// Adds a job, also without room.
    pub(super) fn push(&self, job: Job) {
        self.progress
            .send_modify(|progress| self.send(progress, job, 1));
    }

    /// Adds a job as soon as there is room. It costs one for each millisecond of its first run, and for each 64 KiB.
    pub(super) async fn admit(&self, job: Job, cost: u64) {
        let mut waiting = Some(job);
        while waiting.is_some() {
            self.room().await;
            // Others may have woken for the same room. No waiter needs to learn of a longer queue.
            self.progress.send_if_modified(|progress| {
                if let Some(job) = waiting.take_if(|_| progress.has_room()) {
                    self.send(progress, job, cost.max(1));
                }
                false
            });
        }
    }

    /// The caller holds the lock of `progress`, so that the count and the queue have one order.
    fn send(&self, progress: &mut Progress, job: Job, cost: u64) {
        if self.queue.send((job, cost)).is_ok() {
            progress.queued += cost;
        }
    }

    /// Frees the room of measured jobs.
    pub(super) fn finish(&self, cost: u64) {
        self.progress.send_modify(|progress| progress.done += cost);
    }

    /// Waits until a further job may wait.
    pub(super) async fn room(&self) {
        self.wait_until(Progress::has_room).await;
    }

    /// Returns a future that ends when all jobs so far are measured.
    pub(super) fn caught_up(&self) -> impl Future<Output = ()> + '_ {
        let queued = self.progress.borrow().queued;
        self.wait_until(move |progress| progress.done >= queued)
    }

    async fn wait_until(&self, holds: impl FnMut(&Progress) -> bool) {
        // The sender lives as long as `self`.
        let _ = self.progress.subscribe().wait_for(holds).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;

    #[test]
    fn a_job_enters_only_with_room_so_an_abandoned_request_leaves_nothing() {
        let (lane, jobs) = Lane::new();
        assert!(lane.admit("long", WAITING_MAX).now_or_never().is_some());
        assert!(lane.admit("abandoned", 1).now_or_never().is_none());
        let mut waiting = [lane.admit("first", WAITING_MAX), lane.admit("second", 1)].map(Box::pin);
        let mut caught_up = Box::pin(lane.caught_up());
        assert!((&mut caught_up).now_or_never().is_none());
        lane.finish(WAITING_MAX);
        let entered = waiting
            .each_mut()
            .map(|admit| admit.now_or_never().is_some());
        assert_eq!((entered, jobs.len()), ([true, false], 2));
        assert!(caught_up.now_or_never().is_some());
    }
}
