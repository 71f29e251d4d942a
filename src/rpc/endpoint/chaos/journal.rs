//! Records which faults a provider applied to which requests. Entries have no timestamps, so two runs can be compared.

use crate::protocol::format::{Json, List, Object};
use std::collections::VecDeque;

/// The maximum number of entries. Beyond it, the oldest are dropped.
const ENTRIES_MAX: usize = 1_000;
/// The length to which parameters are shortened, in characters.
const PARAMS_MAX: usize = 300;

/// The request to which an entry refers.
#[derive(Clone, Debug)]
pub(super) struct Subject {
    method: &'static str,
    params: String,
    repetition: u64,
}

impl Subject {
    pub(super) fn new(method: &'static str, params: &str, repetition: u64) -> Self {
        let params = match params.char_indices().nth(PARAMS_MAX) {
            Some((end, _)) => format!("{}…", &params[..end]),
            None => params.to_owned(),
        };
        Self {
            method,
            params,
            repetition,
        }
    }
}

#[derive(Debug)]
struct Entry {
    /// `None` if the fault is not tied to a request, such as a reorg.
    subject: Option<Subject>,
    fault: &'static str,
    detail: String,
}

/// The newest faults of a provider.
#[derive(Debug, Default)]
pub(super) struct Journal {
    entries: VecDeque<Entry>,
    /// The total number of entries, including dropped ones.
    count: usize,
}

impl Journal {
    pub(super) fn add(&mut self, subject: Option<&Subject>, fault: &'static str, detail: String) {
        if self.entries.len() == ENTRIES_MAX {
            self.entries.pop_front();
        }
        self.count += 1;
        self.entries.push_back(Entry {
            subject: subject.cloned(),
            fault,
            detail,
        });
    }

    /// Returns the request of the newest entry whose detail begins with a transaction's hash.
    pub(super) fn subject_of(&self, hash: &str) -> Option<Subject> {
        let mut entries = self.entries.iter().rev();
        let entry = entries.find(|entry| entry.detail.starts_with(hash))?;
        entry.subject.clone()
    }

    pub(super) fn count(&self) -> usize {
        self.count
    }

    /// Returns the entries, oldest first.
    pub(super) fn json(&self) -> Json {
        let numbered = (self.count - self.entries.len()..).zip(&self.entries);
        Json::build(|out| {
            List::write(out, |list| {
                for (index, entry) in numbered {
                    Object::write(list.next(), |o| {
                        o.number("index", index);
                        o.text("fault", entry.fault);
                        o.text("detail", &entry.detail);
                        if let Some(subject) = &entry.subject {
                            o.text("method", subject.method);
                            o.text("params", &subject.params);
                            o.number("repetition", subject.repetition);
                        }
                    });
                }
            });
        })
    }
}
