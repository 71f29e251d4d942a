//! Calls that share a request, and slots that share a call.

use super::*;
use futures::future::{FutureExt as _, join_all};

/// Reads a hundred slots, each for a client of its own.
async fn read_apart(client: &Client) {
    let reads = (1..=100).map(U256::from).map(|slot| async move {
        let facts = client.facts(AT, vec![FactKey::Slot(Address::ZERO, slot)]);
        assert_eq!(facts.await.unwrap().slots, [(Address::ZERO, slot, slot)]);
    });
    let mut reads: Vec<_> = reads.map(Box::pin).collect();
    // All begin before the server can respond.
    for read in &mut reads {
        assert!(read.now_or_never().is_none());
    }
    join_all(reads).await;
}

#[tokio::test]
async fn calls_that_wait_for_a_connection_share_a_request() {
    let (client, seen) = server(Arc::new(|_, request: &Value| {
        (200, slots(request, |_| None))
    }))
    .await;
    read_apart(&client).await;
    assert_eq!(seen.lock().unwrap().len(), 9);
}

#[tokio::test]
async fn the_calls_of_a_refused_shared_request_are_sent_alone() {
    let (client, _) = server(Arc::new(|_, request: &Value| match request {
        Value::Array(_) => (400, "no batches".to_owned()),
        _ => (200, slots(request, |_| None)),
    }))
    .await;
    read_apart(&client).await;
}

#[tokio::test]
async fn many_slots_take_one_call_while_the_server_has_the_method() {
    let is_faulty = Arc::new(AtomicBool::new(false));
    let drops_a_value = Arc::clone(&is_faulty);
    let (client, seen) = server(Arc::new(move |_, request: &Value| {
        let response = |call: &Value| {
            let is_many = call["method"] == "eth_getStorageValues";
            let mut result = call["params"][usize::from(!is_many)].clone();
            if is_many && drops_a_value.load(Ordering::Relaxed) {
                result[Address::ZERO.to_string()]
                    .as_array_mut()
                    .unwrap()
                    .remove(0);
            }
            json!({"id": call["id"], "result": result})
        };
        (200, respond(request, response))
    }))
    .await;
    for (has_fault, count, expected) in [
        (false, 20, 21),
        (false, 1_500, 2),
        (true, 20, 21),
        (true, 20, 20),
    ] {
        is_faulty.store(has_fault, Ordering::Relaxed);
        assert_eq!(
            read(&client, count).await.unwrap(),
            (1..=count).collect::<Vec<_>>()
        );
        let requests = std::mem::take(&mut *seen.lock().unwrap());
        assert_eq!(requests.iter().flat_map(calls).count(), expected);
    }
}
