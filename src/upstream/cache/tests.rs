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

#[tokio::test]
async fn what_version_5_stored_without_a_check_is_read_again() {
    let dir = tempfile::tempdir().unwrap();
    let (cache, block) = (Cache::new(dir.path().to_owned()), B256::repeat_byte(1));
    let account = |nonce: u8| {
        (
            Address::repeat_byte(nonce),
            Some(AccountInfo {
                nonce: nonce.into(),
                balance: U256::from(1),
                ..AccountInfo::default()
            }),
        )
    };
    let facts = Facts {
        block,
        accounts: vec![account(0), account(1)],
        ..Facts::default()
    };
    let response = serde_json::json!({"request": block, "response": "[]"});
    fs::write(
        cache.path(block),
        encoded(&facts).unwrap() + &encoded(&response).unwrap(),
    )
    .unwrap();
    let keys = [0, 1].map(|nonce| FactKey::Account(account(nonce).0));
    assert_eq!(cache.read_facts(block, keys.to_vec()).await.1, keys[..1]);
    assert_eq!(cache.response(block, block).await, None);
}

#[tokio::test]
async fn forks_that_take_turns_do_not_read_their_files_again() {
    let dir = tempfile::tempdir().unwrap();
    let (cache, blocks) = (
        Cache::new(dir.path().to_owned()),
        [1, 2].map(B256::repeat_byte),
    );
    for block in blocks {
        cache.add_response(block, block, "1".to_owned()).await;
        fs::remove_file(cache.path(block)).unwrap();
    }
    for block in blocks {
        assert_eq!(cache.response(block, block).await.as_deref(), Some("1"));
    }
}
