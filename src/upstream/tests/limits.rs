//! Limits of the work that one request causes.

use super::*;
use crate::{
    http::RESPONSE_BYTES_MAX,
    rpc::{LIST_REQUESTS_MAX, RpcCall},
};

fn call() -> RpcCall {
    RpcCall::new("eth_call", &json!([{}, "0x1"]))
}

#[tokio::test]
async fn a_revert_is_not_taken_for_a_rate_limit() {
    for (code, message) in [
        (3, "limit exceeded"),
        (-32000, "execution reverted: rate limit"),
    ] {
        let (client, seen) = server(Arc::new(move |_, request: &Value| {
            let error = json!({"code": code, "message": message});
            (200, slots(request, |_| Some(error.clone())))
        }))
        .await;
        let response = client.endpoints().unwrap()[0].call(call()).await;
        assert!(matches!(response, Err(UpstreamError::Refused { .. })));
        assert_eq!(seen.lock().unwrap().len(), 1);
    }
}

#[tokio::test]
async fn a_response_that_is_too_large_is_requested_once() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let client = Client::new(vec![url.parse().unwrap()], Options::default());
    let endpoint = Arc::clone(&client.endpoints().unwrap()[0]);
    let asked = tokio::spawn(async move { endpoint.call(call()).await });
    let (mut stream, _) = listener.accept().await.unwrap();
    drop(listener);
    stream.read_u8().await.unwrap();
    let length = RESPONSE_BYTES_MAX + 1;
    let head = format!("HTTP/1.1 200 x\r\ncontent-length: {length}\r\n\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
    let error = asked.await.unwrap().unwrap_err().to_string();
    assert!(error.ends_with("narrow the request"), "{error}");
}

#[tokio::test]
async fn a_long_list_of_calls_does_not_fill_the_queue() {
    let (client, _) = server(Arc::new(|_, request: &Value| {
        (200, slots(request, |_| None))
    }))
    .await;
    let endpoint = Arc::clone(&client.endpoints().unwrap()[0]);
    let calls = vec![call(); 2_000];
    let tasks = || {
        let runtime = tokio::runtime::Handle::current();
        runtime.metrics().num_alive_tasks()
    };
    let before = tasks();
    let mut long = std::pin::pin!(endpoint.call_all(&calls));
    assert!(futures::FutureExt::now_or_never(&mut long).is_none());
    // Each request in the queue is a task.
    assert_eq!(tasks() - before, LIST_REQUESTS_MAX);
    assert_eq!(long.await.unwrap().len(), calls.len());
}
