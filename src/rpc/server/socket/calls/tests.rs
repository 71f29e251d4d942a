use super::*;
use crate::protocol::response::Reply;
use std::{future::pending, sync::Arc};
use tokio::sync::Semaphore;

#[tokio::test]
async fn a_call_ends_and_keeps_its_permit_while_the_client_does_not_read() {
    let (mut calls, permits) = (Calls::default(), Arc::new(Semaphore::new(1)));
    let permit = Arc::clone(&permits).try_acquire_owned().ok();
    calls.push(async { Some(Reply::text(b"1".to_vec())) }, permit);
    assert!(calls.during(pending::<()>()).now_or_never().is_none());
    assert_eq!((calls.finished.len(), permits.available_permits()), (1, 0));
    assert_eq!(
        calls.next().await.map(Reply::into_text),
        Some(b"1".to_vec())
    );
    assert_eq!((calls.len(), permits.available_permits()), (0, 1));
}
