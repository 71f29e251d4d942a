//! Prints each change of the main chain once, however many members this process runs.
//!
//! Only the first member wakes the task. The others keep the entries that have not been printed,
//! so the next one continues without a gap or a repetition when the first is killed.

use futures::future::BoxFuture;
use praline_replica::api::ChainEvent;
use praline_rpc::Narration;
use std::{future::pending, mem};
use tokio::{
    sync::{
        broadcast::{
            self,
            error::{RecvError, TryRecvError},
        },
        mpsc, oneshot,
    },
    task::coop::consume_budget,
};

/// Tells the task that prints the chain which members run. The task ends with the last handle.
#[derive(Clone, Debug)]
pub struct Following(mpsc::UnboundedSender<Request>);

enum Request {
    Add(Source),
    Remove(String),
    CatchUp(oneshot::Sender<()>),
    Finish(oneshot::Sender<()>),
}

impl Following {
    /// Returns the handle and its task. Events wait until the task runs.
    #[inline(never)] // This compiles the task here instead of in the caller.
    pub fn new() -> (Self, BoxFuture<'static, ()>) {
        let (sender, requests) = mpsc::unbounded_channel();
        (Self(sender), Box::pin(Sources::default().follow(requests)))
    }

    /// Adds a member that has started.
    pub fn add(&self, name: &str, narration: Narration, events: broadcast::Receiver<ChainEvent>) {
        self.send(Request::Add(Source {
            name: name.to_owned(),
            narration,
            events,
            entry_events: Vec::new(),
            has_missed: false,
        }));
    }

    /// Removes a member that is about to stop.
    pub fn remove(&self, name: &str) {
        self.send(Request::Remove(name.to_owned()));
    }

    /// Prints everything that any member has applied so far.
    pub async fn catch_up(&self) {
        let (done, finished) = oneshot::channel();
        self.send(Request::CatchUp(done));
        let _ = finished.await;
    }

    /// Prints everything that any member has applied, and ends the task.
    pub async fn finish(&self) {
        let (done, finished) = oneshot::channel();
        self.send(Request::Finish(done));
        // The task drops the sender when it ends.
        let _ = finished.await;
    }

    fn send(&self, request: Request) {
        // A process without output has no task.
        let _ = self.0.send(request);
    }
}

/// The events of one member.
struct Source {
    name: String,
    narration: Narration,
    events: broadcast::Receiver<ChainEvent>,
    /// The events of the next entry. Only the last of them tells which entry that is.
    entry_events: Vec<ChainEvent>,
    /// Whether events were lost since the last printed entry.
    has_missed: bool,
}

impl Source {
    fn miss_events(&mut self) {
        self.entry_events.clear();
        self.has_missed = true;
    }

    /// Discards the entries up to `printed`, and returns the next one's index if it is complete.
    fn entry_after(&mut self, printed: u64) -> Option<u64> {
        loop {
            if let Some(ChainEvent::Entry(entry)) = self.entry_events.last() {
                if entry.index > printed {
                    return Some(entry.index);
                }
                self.entry_events.clear();
            }
            match self.events.try_recv() {
                Ok(event) => self.entry_events.push(event),
                Err(TryRecvError::Lagged(_)) => self.miss_events(),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return None,
            }
        }
    }
}

#[derive(Default)]
struct Sources {
    members: Vec<Source>,
    /// The index of the last entry that was printed.
    printed: u64,
}

impl Sources {
    async fn follow(mut self, mut requests: mpsc::UnboundedReceiver<Request>) {
        loop {
            tokio::select! {
                biased;
                request = requests.recv() => match request {
                    Some(Request::Add(source)) => self.members.push(source),
                    Some(Request::Remove(name)) => self.remove(&name),
                    Some(Request::CatchUp(done)) => self.print_rest(&done).await,
                    Some(Request::Finish(done)) => return self.print_rest(&done).await,
                    None => return,
                },
                index = self.next_entry() => self.print_entry(0, index).await,
            }
        }
    }

    fn remove(&mut self, name: &str) {
        self.members.retain(|member| member.name != name);
        if self.members.is_empty() {
            // Members without a directory begin a new log when all of them restart.
            self.printed = 0;
        }
    }

    /// Waits for the first member's next entry. The future is cancel-safe.
    async fn next_entry(&mut self) -> u64 {
        while let Some(first) = self.members.first_mut() {
            if let Some(index) = first.entry_after(self.printed) {
                return index;
            }
            match first.events.recv().await {
                Ok(event) => first.entry_events.push(event),
                Err(RecvError::Lagged(_)) => first.miss_events(),
                Err(RecvError::Closed) => break,
            }
        }
        pending().await
    }

    async fn print_entry(&mut self, member: usize, index: u64) {
        let source = &mut self.members[member];
        if mem::take(&mut source.has_missed) {
            source.narration.missed();
        }
        if let Some(ChainEvent::Entry(entry)) = source.entry_events.last() {
            source.narration.begin_entry(entry.term);
        }
        for event in source.entry_events.drain(..) {
            source.narration.event(event).await;
            // An entry can have many blocks, and a single node writes in this task.
            consume_budget().await;
        }
        self.printed = index;
        for standby in &mut self.members[1..] {
            standby.entry_after(index);
            standby.has_missed = false;
        }
    }

    /// Prints the remaining entries of all members, unless the caller stops waiting.
    async fn print_rest(&mut self, done: &oneshot::Sender<()>) {
        for member in 0..self.members.len() {
            while !done.is_closed()
                && let Some(index) = self.members[member].entry_after(self.printed)
            {
                self.print_entry(member, index).await;
            }
        }
    }
}
