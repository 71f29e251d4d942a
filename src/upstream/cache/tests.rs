#![allow(clippy::unwrap_used)]

use super::*;
use std::time::Duration;

#[test]
fn the_files_that_were_used_last_stay() {
    let dir = tempfile::tempdir().unwrap();
    let path = |number: u8| dir.path().join(format!("{number}.{EXTENSION}"));
    let count = 20;
    for number in 0..count {
        // The files are sparse, and take no room.
        let file = File::create(path(number)).unwrap();
        file.set_len(FILE_BYTES_MAX).unwrap();
        let age = Duration::from_hours(u64::from(count - number));
        file.set_modified(SystemTime::now() - age).unwrap();
    }
    fs::write(dir.path().join("notes.txt"), "not ours").unwrap();
    make_room(dir.path());
    let left: Vec<u8> = (0..count).filter(|number| path(*number).exists()).collect();
    // The next file has room, too.
    assert_eq!(left, (5..count).collect::<Vec<_>>());
    assert!(dir.path().join("notes.txt").exists());
}
