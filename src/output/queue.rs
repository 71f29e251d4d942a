//! A channel in which a sender can reserve a place for items that it will have only later.

use std::sync::mpsc::{self, TryRecvError};

enum Entry<T> {
    Item(T),
    /// The items of a reserved place. It ends when its last sender is dropped.
    Place(mpsc::Receiver<Self>),
}

pub(super) struct Sender<T>(mpsc::Sender<Entry<T>>);

/// The channels of the whole queue and of the places that are being read, the innermost last.
pub(super) struct Receiver<T>(Vec<mpsc::Receiver<Entry<T>>>);

pub(super) fn channel<T>() -> (Sender<T>, Receiver<T>) {
    let (sender, receiver) = mpsc::channel();
    (Sender(sender), Receiver(vec![receiver]))
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T> Sender<T> {
    /// Returns whether the receiver still exists.
    pub(super) fn send(&self, item: T) -> bool {
        self.0.send(Entry::Item(item)).is_ok()
    }

    /// Returns a sender whose items are received before all that this one sends from now on.
    pub(super) fn reserve(&self) -> Self {
        let (sender, receiver) = mpsc::channel();
        // Without a receiver, the place's items are dropped like all others.
        let _ = self.0.send(Entry::Place(receiver));
        Self(sender)
    }
}

impl<T> Receiver<T> {
    /// Waits for the next item, until all senders are dropped.
    pub(super) fn recv(&mut self) -> Option<T> {
        self.next(true)
    }

    /// Returns the next item if it is there.
    pub(super) fn try_recv(&mut self) -> Option<T> {
        self.next(false)
    }

    fn next(&mut self, may_wait: bool) -> Option<T> {
        loop {
            let channel = self.0.last()?;
            let entry = if may_wait {
                channel.recv().map_err(Into::into)
            } else {
                channel.try_recv()
            };
            match entry {
                Ok(Entry::Item(item)) => return Some(item),
                Ok(Entry::Place(place)) => self.0.push(place),
                Err(TryRecvError::Disconnected) => drop(self.0.pop()),
                Err(TryRecvError::Empty) => return None,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_items_wait_until_a_reserved_place_is_given_up() {
        let (sender, mut receiver) = channel();
        sender.send(1);
        let first = sender.reserve();
        let unused = sender.reserve();
        sender.send(3);
        assert_eq!([receiver.try_recv(), receiver.try_recv()], [Some(1), None]);

        drop(unused);
        first.send(2);
        assert_eq!([receiver.try_recv(), receiver.try_recv()], [Some(2), None]);

        drop((first, sender));
        assert_eq!([receiver.recv(), receiver.recv()], [Some(3), None]);
    }
}
