//! Fuzzes the bytes of a segment; see `praline::fuzzing`.

use super::{
    Sizes,
    frame::{self, Builder, Kind},
    replay,
    segment::{Access, Segment},
    system::SystemDir,
};

/// Small segments keep each run fast.
const SIZES: Sizes = Sizes {
    segment_bytes: 1 << 16,
    window_bytes: 1 << 16,
};

/// Parses the input as a raw frame, then replays it as a record inside a frame with valid checksums.
pub fn segment(data: &[u8]) {
    let _ = frame::find(data, 0);
    let _ = frame::find_later(data, 0);
    let _ = frame::records(data, 0..data.len());
    let Some(([kind, key], value)) = data.split_first_chunk::<2>() else {
        return;
    };
    let kinds = [
        Kind::Entry,
        Kind::Vote,
        Kind::Truncated,
        Kind::Purged,
        Kind::Committed,
    ];
    let mut builder = Builder::default();
    builder.clear();
    builder.push(
        kinds[usize::from(*kind) % kinds.len()],
        u64::from(*key),
        value,
    );
    let frame = builder.finish(0).to_vec();
    let Ok(dir) = tempfile::tempdir() else {
        return;
    };
    let written = Segment::create(&SystemDir(dir.path().to_owned()), 0, SIZES.segment_bytes)
        .and_then(|segment| segment.write(&frame, super::segment::HEADER_BYTES as u64));
    if written.is_ok() {
        // Any result is fine, as long as nothing panics.
        drop(replay::replay(
            &SystemDir(dir.path().to_owned()),
            SIZES,
            Access::Write,
        ));
    }
}
