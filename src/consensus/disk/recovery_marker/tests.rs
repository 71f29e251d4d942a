#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn the_marker_survives_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let mark = || FileMarker::new(dir.path());
    assert!(!mark().is_set());
    mark().set(false).unwrap();
    mark().set(true).unwrap();
    mark().set(true).unwrap();
    assert!(mark().is_set());
    mark().set(false).unwrap();
    assert!(!mark().is_set());
    assert!(
        FileMarker::new(&dir.path().join("nowhere"))
            .set(true)
            .is_err()
    );
}
