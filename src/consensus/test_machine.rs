//! Implements an application for tests: a list of payloads with a checkpoint.

#![allow(clippy::unwrap_used)]

use super::{Application, ApplicationError, AppliedState, SnapshotSource};
use praline_types::{LogPosition, Payload};
use std::{
    io,
    sync::{Arc, Mutex},
};

/// The content of a list.
#[derive(Clone, Debug, Default)]
pub struct Content {
    /// The applied payloads, in order.
    pub items: Vec<Vec<u8>>,
    /// The position of the last checkpoint.
    pub stored: AppliedState,
}

/// A list that tests can read. `disk` holds its last checkpoint.
#[derive(Clone, Debug, Default)]
pub struct List {
    now: Arc<Mutex<Content>>,
    disk: Arc<Mutex<Content>>,
    /// The payload at which the application fails.
    pub poison: Option<Vec<u8>>,
}

impl List {
    /// Returns the applied payloads.
    pub fn items(&self) -> Vec<Vec<u8>> {
        self.now.lock().unwrap().items.clone()
    }

    /// Counts the applied payloads.
    pub fn len(&self) -> usize {
        self.now.lock().unwrap().items.len()
    }

    /// Returns the list as a new process would find it: at the last checkpoint.
    pub fn after_crash(&self) -> Self {
        let content = self.disk.lock().unwrap().clone();
        Self {
            now: Arc::new(Mutex::new(content.clone())),
            disk: Arc::new(Mutex::new(content)),
            poison: None,
        }
    }
}

#[derive(Debug)]
struct Copy(Vec<u8>);

impl SnapshotSource for Copy {
    fn chunks(&self) -> io::Result<Box<dyn Iterator<Item = io::Result<Vec<u8>>> + Send>> {
        let chunks: Vec<_> = self
            .0
            .chunks(1000)
            .map(|chunk| Ok(chunk.to_vec()))
            .collect();
        Ok(Box::new(chunks.into_iter()))
    }
}

impl Application for List {
    fn applied_state(&self) -> AppliedState {
        self.now.lock().unwrap().stored.clone()
    }

    fn apply(
        &mut self,
        position: LogPosition,
        record: Arc<Vec<u8>>,
        payload: Option<&Payload>,
    ) -> Result<(), ApplicationError> {
        let mut now = self.now.lock().unwrap();
        if let Some(payload) = payload {
            if self.poison.as_deref() == Some(payload.0.as_ref()) {
                return Err(ApplicationError(
                    "the test chose this payload to fail".to_owned(),
                ));
            }
            now.items.push(payload.0.to_vec());
        }
        now.stored = AppliedState {
            position: Some(position),
            record: record.to_vec(),
        };
        Ok(())
    }

    fn checkpoint(&self) -> Result<(AppliedState, Arc<dyn SnapshotSource>), ApplicationError> {
        let now = self.now.lock().unwrap().clone();
        *self.disk.lock().unwrap() = now.clone();
        let copy = postcard::to_vec(&now.items).unwrap();
        Ok((now.stored, Arc::new(Copy(copy))))
    }

    fn install(
        &mut self,
        stored: AppliedState,
        snapshot: Arc<dyn SnapshotSource>,
    ) -> Result<(), ApplicationError> {
        let bytes: Vec<u8> = snapshot
            .chunks()
            .unwrap()
            .flat_map(Result::unwrap)
            .collect();
        let content = Content {
            items: postcard::from_bytes(&bytes).unwrap(),
            stored,
        };
        *self.now.lock().unwrap() = content.clone();
        *self.disk.lock().unwrap() = content;
        Ok(())
    }
}
