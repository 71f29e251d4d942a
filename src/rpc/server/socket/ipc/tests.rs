#![allow(clippy::unwrap_used)]

use super::*;
use crate::server::incoming::Incoming;

fn cut(pieces: &[&str]) -> Vec<String> {
    let incoming = Incoming::new(1 << 20);
    let mut values = Values::new(1_000, incoming.message());
    let mut found = Vec::new();
    for piece in pieces {
        values.buffer.extend_from_slice(piece.as_bytes());
        while let Some(value) = values.next() {
            found.push(String::from_utf8(value).unwrap());
        }
    }
    found
}

#[test]
fn values_end_with_their_last_bracket_however_the_bytes_come() {
    assert_eq!(
        cut(&[r#"{"a":1}{"b":[2]}"#]),
        [r#"{"a":1}"#, r#"{"b":[2]}"#]
    );
    assert_eq!(
        cut(&[r#"{"a""#, ":", "1}", "\n  ", "[1,", "2]"]),
        [r#"{"a":1}"#, "[1,2]"]
    );
    let tricky = r#"{"a":"}\"]{","b":"\\"}"#;
    for split in 0..tricky.len() {
        assert_eq!(cut(&[&tricky[..split], &tricky[split..]]), [tricky]);
    }
    assert_eq!(
        cut(&["nonsense\n", r#"{"a":1}"#]),
        ["nonsense\n", r#"{"a":1}"#]
    );
    assert_eq!(cut(&["}", "{}"]), ["}", "{}"]);
    assert!(cut(&[r#"{"a": [1, 2"#]).is_empty());
}

#[tokio::test]
async fn a_file_left_by_a_crash_is_replaced_and_no_other() {
    let dir = praline_test_features::socket_dir().unwrap();
    let path = dir.path().join("one.ipc");
    // As in a crash, the listener is closed and the file stays.
    drop(std::os::unix::net::UnixListener::bind(&path).unwrap());
    assert!(path.exists());
    let (listener, file) = bind(&path).unwrap();
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o600
    );
    assert_eq!(bind(&path).unwrap_err().kind(), io::ErrorKind::AddrInUse);
    drop((listener, file));
    assert!(!path.exists());
    fs::write(&path, "precious").unwrap();
    assert_eq!(
        bind(&path).unwrap_err().kind(),
        io::ErrorKind::AlreadyExists
    );
    assert_eq!(fs::read_to_string(&path).unwrap(), "precious");
}

#[tokio::test]
async fn the_socket_takes_no_connection_before_its_file_is_private() {
    let dir = praline_test_features::socket_dir().unwrap();
    let path = dir.path().join("one.ipc");
    let _bound = bind_private(&path).unwrap();
    let mode = fs::metadata(&path).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let refused = UnixStream::connect(&path).await.unwrap_err();
    assert_eq!(refused.kind(), io::ErrorKind::ConnectionRefused);
}

fn small_memory() -> Incoming {
    Incoming::new(4 * READ_BYTES)
}

#[tokio::test]
async fn white_space_between_values_keeps_no_memory() {
    let mut values = Values::new(usize::MAX, small_memory().message());
    let mut blank = tokio::io::repeat(b' ');
    for _ in 0..10 {
        assert!(values.read(&mut blank).await.is_ok());
        assert_eq!(values.buffer.len(), READ_BYTES);
        assert!(values.next().is_none());
    }
}

#[tokio::test(start_paused = true)]
async fn an_unfinished_value_is_dropped_if_others_wait() {
    let incoming = small_memory();
    let mut values = Values::new(usize::MAX, incoming.message());
    for _ in 0..2 {
        assert!(values.read(&mut tokio::io::repeat(b'[')).await.is_ok());
    }
    let (_client, mut silent) = tokio::io::duplex(1);
    let patience = 4 * CHECK_INTERVAL;
    assert!(timeout(patience, values.read(&mut silent)).await.is_err());
    assert!(incoming.message().add(3 * READ_BYTES).is_err());
    let read = timeout(patience, values.read(&mut silent)).await;
    assert!(matches!(read, Ok(Err(End::Busy))));
}
