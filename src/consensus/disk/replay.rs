//! Opens a log: reads and checks all segments from the first frame to the last.
//!
//! *Invariant.* Either every acknowledged write is recovered, or opening fails. Only the last frame may be torn by a
//! crash (see `frame`). Such a frame was never acknowledged, and is truncated. Any other invalid data is corruption.
//!
//! *A gap between segments* is allowed if no entry before it is needed. Release 9bdc5ad did not make each removal
//! durable before the next one, so a power loss could bring an older segment back.

use super::{
    Sizes,
    codec::{self, CodecError, FORMAT},
    dir::Folder,
    error::LogError,
    frame::{self, Kind, Record, Scan},
    index::{Index, Location},
    segment::{self, Access, HEADER_BYTES, Segment},
};
use crate::{Entry, EntryWindow, LogId, Vote};
use praline_types::failpoint::{self, Failpoint};
use serde::de::DeserializeOwned;
use std::{
    ops::Range,
    path::{Path, PathBuf},
};

/// The persistent state other than entries, like etcd's `HardState`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct HardState {
    pub(super) vote: Option<Vote>,
    pub(super) purged: Option<LogId>,
    pub(super) committed: Option<LogId>,
}

/// The write position and the hard state at the end of a log.
#[derive(Debug)]
pub(super) struct End {
    pub(super) state: HardState,
    /// The segment for the next frame.
    pub(super) segment: Segment,
    /// The offset of the next frame.
    pub(super) at: u64,
    /// The sequence number of the next frame.
    pub(super) sequence: u64,
    /// A preallocated empty segment after the current one.
    pub(super) spare: Option<Segment>,
}

/// The content of an opened log.
#[derive(Debug)]
pub(super) struct Replayed {
    pub(super) last: Option<LogId>,
    pub(super) index: Index,
    pub(super) window: EntryWindow,
    pub(super) end: End,
}

/// Replays the segments of `dir`, or creates the first one.
pub(super) fn replay(dir: &dyn Folder, sizes: Sizes, access: Access) -> Result<Replayed, LogError> {
    let numbers = segment::list(dir, access).map_err(|error| LogError::io(dir.path(), error))?;
    let Some(first) = numbers.first().copied() else {
        if access == Access::Read {
            return Err(LogError::damaged(dir.path(), "it has no segment"));
        }
        let current = Segment::create(dir, 0, sizes.segment_bytes)?;
        let mut reader = Reader::new(sizes.window_bytes, access);
        reader.index.segments.insert(0, current.clone());
        return reader.finish(current, HEADER_BYTES as u64);
    };
    let mut reader = Reader::new(sizes.window_bytes, access);
    let mut current: Option<(Segment, u64)> = None;
    let mut due = first;
    for number in numbers {
        let (segment, bytes) = Segment::open(dir, number, access)?;
        if number != due {
            let reason = format!("segment {due} is missing, segment {number} follows");
            reader.begin_after_gap(LogError::damaged(dir.path(), reason));
        }
        due = number + 1;
        let begun = reader.sequence;
        let end = reader.segment(&segment, &bytes)?;
        reader.index.segments.insert(number, segment.clone());
        if reader.sequence != begun || current.is_none() {
            reader.spare = None;
            current = Some((segment, end));
        } else if reader.spare.replace(segment).is_some() {
            return Err(LogError::damaged(dir.path(), "several segments are empty"));
        }
    }
    let (segment, end) =
        current.ok_or_else(|| LogError::damaged(dir.path(), "it has no segment"))?;
    if access == Access::Write {
        // A killed process may have left its last frame in the page cache. Sync it, because openraft acknowledges
        // entries that are already in the log without writing them again.
        segment.sync()?;
        dir.sync()
            .map_err(|error| LogError::io(dir.path(), error))?;
    }
    reader.finish(segment, end)
}

struct Reader {
    access: Access,
    state: HardState,
    last: Option<LogId>,
    index: Index,
    window: EntryWindow,
    /// The sequence number of the next frame; `None` before the first one.
    sequence: Option<u64>,
    /// The segment in which a torn frame was found.
    torn: Option<PathBuf>,
    spare: Option<Segment>,
    gap: Option<Gap>,
}

/// Missing segments. They count as corruption unless the rest of the log shows that their entries were purged.
struct Gap {
    damage: LogError,
    /// The index of the first entry after the gap.
    next_entry: Option<u64>,
}

impl Reader {
    fn new(window_bytes: usize, access: Access) -> Self {
        Self {
            access,
            state: HardState::default(),
            last: None,
            index: Index::default(),
            window: EntryWindow::new(window_bytes),
            sequence: None,
            torn: None,
            spare: None,
            gap: None,
        }
    }

    /// Discards the state replayed so far. Each segment starts with a copy of the hard state, so replay can restart.
    fn begin_after_gap(&mut self, damage: LogError) {
        self.index.truncate_from(0);
        self.window.truncate_from(0);
        self.state = HardState::default();
        self.last = None;
        self.sequence = None;
        self.gap = Some(Gap {
            damage,
            next_entry: None,
        });
    }

    /// Replays a segment and returns the offset of the next frame.
    fn segment(&mut self, segment: &Segment, bytes: &[u8]) -> Result<u64, LogError> {
        let mut at = HEADER_BYTES;
        loop {
            match frame::find(bytes, at) {
                Scan::Frame {
                    sequence,
                    records,
                    next,
                } => {
                    self.check_sequence(&segment.path, sequence)?;
                    self.records(segment, bytes, records)?;
                    at = next;
                }
                Scan::End => break,
                Scan::Damaged if failpoint::is_enabled(Failpoint::CorruptionTruncated) => {
                    cut_off(segment, bytes, at)?;
                    break;
                }
                Scan::Torn => {
                    if let Some(later) = frame::find_later(bytes, at) {
                        let reason = format!("the bytes before frame {later} have changed");
                        return Err(LogError::damaged(&segment.path, reason));
                    }
                    if self.access == Access::Write {
                        cut_off(segment, bytes, at)?;
                    }
                    self.torn = Some(segment.path.clone());
                    break;
                }
                Scan::Damaged => {
                    let due = self.sequence.unwrap_or_default();
                    let reason = format!("frame {due} has changed");
                    return Err(LogError::damaged(&segment.path, reason));
                }
            }
        }
        Ok(at as u64)
    }

    fn check_sequence(&mut self, path: &Path, found: u64) -> Result<(), LogError> {
        if let Some(torn) = &self.torn {
            return Err(LogError::damaged(
                torn,
                "the last frame has changed, and others follow",
            ));
        }
        match self.sequence {
            Some(due) if due != found => {
                let reason = format!("frame {due} is missing, frame {found} follows");
                Err(LogError::damaged(path, reason))
            }
            _ => {
                self.sequence = Some(found + 1);
                Ok(())
            }
        }
    }

    fn records(
        &mut self,
        segment: &Segment,
        bytes: &[u8],
        range: Range<usize>,
    ) -> Result<(), LogError> {
        let records = frame::records(bytes, range)
            .ok_or_else(|| LogError::damaged(&segment.path, "a record cannot be read"))?;
        for record in records {
            self.record(segment, bytes, &record)?;
        }
        Ok(())
    }

    fn record(&mut self, segment: &Segment, bytes: &[u8], record: &Record) -> Result<(), LogError> {
        let sealed = &bytes[record.value.clone()];
        let path = &segment.path;
        match record.kind {
            Kind::Entry => self.entry(segment, decode_entry(path, record.key, sealed)?, record)?,
            Kind::Vote => self.state.vote = Some(decode(path, record.key, sealed)?),
            Kind::Committed => self.state.committed = Some(decode(path, record.key, sealed)?),
            Kind::Truncated => {
                self.index.truncate_from(record.key);
                self.window.truncate_from(record.key);
            }
            Kind::Purged => {
                let purged: LogId = decode(path, record.key, sealed)?;
                self.state.purged = self.state.purged.max(Some(purged));
                self.index.purge_through(purged.index);
                self.window.purge_through(purged.index);
            }
        }
        Ok(())
    }

    fn entry(&mut self, segment: &Segment, entry: Entry, record: &Record) -> Result<(), LogError> {
        let found = entry.log_id.index;
        if let Some(gap) = &mut self.gap {
            gap.next_entry.get_or_insert(found);
        }
        if let Some(due) = self.index.end()
            && found > due
        {
            let reason = format!("entry {due} is missing, entry {found} follows");
            return Err(LogError::damaged(&segment.path, reason));
        }
        let location = Location {
            segment: segment.number,
            at: record.value.start as u64,
            length: record.value.len() as u32,
        };
        self.index.push(found, location);
        self.window.truncate_from(found);
        self.last = Some(entry.log_id);
        self.window.push(entry);
        self.window.set_durable(found + 1);
        Ok(())
    }

    fn finish(mut self, segment: Segment, at: u64) -> Result<Replayed, LogError> {
        let due = self.state.purged.map_or(0, |purged| purged.index + 1);
        if let Some(gap) = self.gap.take()
            && (gap.next_entry.is_none_or(|next| next > due)
                || failpoint::is_enabled(Failpoint::GapOfRemovalsRefused))
        {
            return Err(gap.damage);
        }
        if let Some(first) = self.index.first()
            && first != due
        {
            let reason = format!("entry {due} is missing, entry {first} follows");
            return Err(LogError::damaged(&segment.path, reason));
        }
        let last = match self.index.end() {
            Some(end) => match self.last_before(end)? {
                Some(last) => Some(last),
                None => self.last,
            },
            None => None,
        };
        Ok(Replayed {
            last: last.or(self.state.purged),
            index: self.index,
            window: self.window,
            end: End {
                state: self.state,
                segment,
                at,
                sequence: self.sequence.unwrap_or(1),
                spare: self.spare,
            },
        })
    }

    /// Returns the log id of the last entry. A truncation may have removed the last one that was read.
    fn last_before(&self, end: u64) -> Result<Option<LogId>, LogError> {
        if let Some(last) = self.window.last()
            && last.log_id.index + 1 == end
        {
            return Ok(Some(last.log_id));
        }
        let Some((index, segment, location)) = self.index.locate(end - 1, end).pop() else {
            return Ok(None);
        };
        read_entry(index, &segment, location).map(|entry| Some(entry.log_id))
    }
}

/// Overwrites a torn frame with zeros, and syncs.
fn cut_off(segment: &Segment, bytes: &[u8], at: usize) -> Result<(), LogError> {
    tracing::info!(
        path = %segment.path.display(),
        "truncating an incomplete, unacknowledged record at the end of the log"
    );
    segment.write(&vec![0; bytes.len() - at], at as u64)?;
    segment.sync()
}

/// Reads and decodes an entry.
pub(super) fn read_entry(
    index: u64,
    segment: &Segment,
    location: Location,
) -> Result<Entry, LogError> {
    let sealed = segment.read(location.at, location.length as usize)?;
    decode_entry(&segment.path, index, &sealed)
}

fn decode_entry(path: &Path, index: u64, sealed: &[u8]) -> Result<Entry, LogError> {
    let entry: Entry = decode(path, index, sealed)?;
    if entry.log_id.index == index {
        Ok(entry)
    } else {
        let reason = format!(
            "found entry {} in place of entry {index}",
            entry.log_id.index
        );
        Err(LogError::damaged(path, reason))
    }
}

fn decode<T: DeserializeOwned>(path: &Path, key: u64, sealed: &[u8]) -> Result<T, LogError> {
    codec::decode(&key.to_le_bytes(), sealed).map_err(|error| match error {
        CodecError::Format(found) if found > FORMAT => LogError::Newer {
            path: path.to_owned(),
            found,
            known: FORMAT,
        },
        error => LogError::damaged(path, error.to_string()),
    })
}
