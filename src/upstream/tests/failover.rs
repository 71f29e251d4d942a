//! Tests the choice among several servers of one network.

use super::*;

#[tokio::test]
async fn a_server_that_hangs_loses_its_place_before_its_request_times_out() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (good, _) = server(Arc::new(|_, request: &Value| {
        (200, slots(request, |_| None))
    }))
    .await;
    let urls = vec![
        format!("http://{}", silent.local_addr().unwrap())
            .parse()
            .unwrap(),
        good.endpoints().unwrap()[0].url.clone(),
    ];
    let client = Client::new(
        urls,
        Options {
            timeout: Duration::from_hours(1),
            ..good.options.clone()
        },
    );
    let values = tokio::time::timeout(Duration::from_mins(1), read(&client, 2)).await;
    assert_eq!(values.unwrap().unwrap(), [1, 2]);
    assert_eq!(client.host(), good.host());
}

#[tokio::test]
async fn a_second_server_replaces_one_that_fails() {
    let (bad, _) = server(Arc::new(|_, _: &Value| (500, String::new()))).await;
    let (good, seen) = server(Arc::new(|_, request: &Value| {
        (200, slots(request, |_| None))
    }))
    .await;
    let urls = [&bad, &good].map(|client| client.endpoints().unwrap()[0].url.clone());
    let client = Client::new(urls.to_vec(), bad.options.clone());
    assert_eq!(read(&client, 3).await.unwrap(), [1, 2, 3]);
    assert_eq!(read(&client, 1).await.unwrap(), [1]);
    // The block was looked at once.
    assert_eq!(seen.lock().unwrap().len(), 3);
}

/// The first server is of another chain, or on another branch of it. None of its values may be mixed with the others.
#[tokio::test]
async fn servers_that_disagree_are_not_mixed() {
    let (other, asked) = server(Arc::new(|_, request: &Value| {
        let response = |call: &Value| {
            let result = if call["method"] == "eth_getBlockByNumber" {
                json!({ "hash": B256::repeat_byte(8) })
            } else {
                json!("0x63")
            };
            json!({"id": call["id"], "result": result})
        };
        (200, respond(request, response))
    }))
    .await;
    let (right, _) = server(Arc::new(|_, request: &Value| {
        (200, slots(request, |_| None))
    }))
    .await;
    let urls = [&other, &right].map(|client| client.endpoints().unwrap()[0].url.clone());
    let client = Client::new(urls.to_vec(), right.options.clone());
    assert_eq!(read(&client, 3).await.unwrap(), [1, 2, 3]);
    let asked = asked.lock().unwrap();
    let is_block = |request: &Value| calls(request)[0]["method"] == "eth_getBlockByNumber";
    assert!(asked.iter().all(is_block), "{asked:?}");
}
