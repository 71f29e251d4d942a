#![allow(clippy::unwrap_used)]

mod ancestors;
mod completeness;
mod failover;
mod headers;
mod limits;
mod providers;
mod sharing;
pub(crate) mod simulated;
mod transport;
mod urls;

use super::{BadUrl, CacheUse, Client, Options, UpstreamUrl};
use alloy::primitives::{Address, B256, U256};
use praline_chain::{ForkPoint, facts::FactKey};
use praline_replica::upstream::{Upstream as _, UpstreamError};
use serde_json::{Value, json};
use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
};

/// Maps a request's number and JSON to the status and body of its response.
type Script = dyn Fn(usize, &Value) -> (u16, String) + Send + Sync;

/// Starts a server, and returns a client of it with the requests that the server has seen.
async fn server(script: Arc<Script>) -> (Client, Arc<Mutex<Vec<Value>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/canary", listener.local_addr().unwrap());
    let seen: Arc<Mutex<Vec<Value>>> = Arc::default();
    let requests = Arc::clone(&seen);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, Arc::clone(&script), Arc::clone(&requests)));
        }
    });
    let options = Options {
        retries: 3,
        backoff: Duration::from_millis(1),
        timeout: Duration::from_secs(5),
        compute_units: None,
        ..Options::default()
    };
    (Client::new(vec![url.parse().unwrap()], options), seen)
}

async fn serve(stream: TcpStream, script: Arc<Script>, seen: Arc<Mutex<Vec<Value>>>) {
    let mut stream = BufReader::new(stream);
    loop {
        let mut length = 0;
        loop {
            let mut line = String::new();
            if stream.read_line(&mut line).await.unwrap_or(0) == 0 {
                return;
            }
            let line = line.trim().to_lowercase();
            if line.is_empty() {
                break;
            }
            if let Some(value) = line.strip_prefix("content-length:") {
                length = value.trim().parse().unwrap();
            }
        }
        let mut body = vec![0; length];
        stream.read_exact(&mut body).await.unwrap();
        let request: Value = serde_json::from_slice(&body).unwrap();
        let number = {
            let mut seen = seen.lock().unwrap();
            seen.push(request.clone());
            seen.len()
        };
        let (status, response) = script(number, &request);
        let length = response.len();
        let response = format!("HTTP/1.1 {status} x\r\ncontent-length: {length}\r\n\r\n{response}");
        stream.write_all(response.as_bytes()).await.unwrap();
    }
}

fn calls(request: &Value) -> Vec<Value> {
    match request {
        Value::Array(calls) => calls.clone(),
        call => vec![call.clone()],
    }
}

/// Responds to a call, or to each call of a batch.
fn respond(request: &Value, response: impl Fn(&Value) -> Value) -> String {
    let responses: Vec<Value> = calls(request).iter().map(response).collect();
    match request {
        Value::Array(_) => json!(responses).to_string(),
        _ => responses[0].to_string(),
    }
}

/// Responds to each call with the slot's own number or the block, or with the errors that `refuse` gives.
fn slots(request: &Value, refuse: impl Fn(&Value) -> Option<Value>) -> String {
    respond(request, |call| match refuse(call) {
        Some(error) => json!({"jsonrpc": "2.0", "id": call["id"], "error": error}),
        None if call["method"] == "eth_getBlockByNumber" => {
            json!({"jsonrpc": "2.0", "id": call["id"], "result": {"hash": AT.hash}})
        }
        None => json!({"jsonrpc": "2.0", "id": call["id"], "result": call["params"][1]}),
    })
}

const AT: ForkPoint = ForkPoint {
    number: 17,
    hash: B256::repeat_byte(7),
};

async fn read(client: &Client, count: u64) -> Result<Vec<u64>, UpstreamError> {
    let keys = (1..=count).map(|slot| FactKey::Slot(Address::ZERO, U256::from(slot)));
    let facts = client.facts(AT, keys.collect()).await?;
    let values = facts.slots.iter().map(|(_, _, value)| value.to());
    Ok(values.collect())
}

#[tokio::test]
async fn only_refused_calls_are_repeated() {
    let limit = json!({"code": 429, "message": "Your app has exceeded its compute units per second capacity"});
    let (client, seen) = server(Arc::new(move |number, request: &Value| match number {
        1 => (429, "slow down".to_owned()),
        2 => {
            let is_late = |call: &Value| call["id"].as_u64() > Some(0);
            (
                200,
                slots(request, |call| is_late(call).then(|| limit.clone())),
            )
        }
        _ => (200, slots(request, |_| None)),
    }))
    .await;
    assert_eq!(read(&client, 5).await.unwrap(), [1, 2, 3, 4, 5]);
    let seen = seen.lock().unwrap();
    let counts: Vec<usize> = seen.iter().map(|request| calls(request).len()).collect();
    assert_eq!(counts, [5, 2, 2, 2]);
}

/// Providers report rate limits in these ways.
#[tokio::test]
async fn a_limit_is_noticed_in_all_its_forms() {
    let error = |code: i64, message: &str| json!({"code": code, "message": message});
    let forms = [
        ("a status", 429, Value::Null),
        ("a code", 200, error(429, "")),
        (
            "Infura",
            200,
            error(-32005, "daily request count exceeded, request rate limited"),
        ),
        (
            "QuickNode",
            200,
            error(-32007, "50/second request limit reached"),
        ),
        ("words", 200, error(-32000, "Too Many Requests, slow down")),
    ];
    for (name, status, error) in forms {
        // Of the whole request, and of each call.
        for is_whole in [true, false] {
            let error = error.clone();
            let (client, seen) = server(Arc::new(move |number, request: &Value| {
                if number > 2 {
                    return (200, slots(request, |_| None));
                }
                let whole = json!({"jsonrpc": "2.0", "id": null, "error": error});
                let text = if is_whole {
                    whole.to_string()
                } else {
                    slots(request, |_| Some(error.clone()))
                };
                (status, text)
            }))
            .await;
            assert_eq!(read(&client, 3).await.unwrap(), [1, 2, 3], "{name}");
            assert!(seen.lock().unwrap().len() <= 5, "{name}");
        }
    }
}

#[tokio::test]
async fn a_block_that_was_reorganised_is_not_read() {
    let other = B256::repeat_byte(8);
    // This server reads the state by number alone.
    let (client, _) = server(Arc::new(move |_, request: &Value| {
        let response = |call: &Value| {
            let is_block = call["method"] == "eth_getBlockByNumber";
            let result = match call["params"][2].is_object() {
                true => return json!({"id": call["id"], "error": {"code": -32602, "message": "no hash"}}),
                false if is_block => json!({ "hash": other }),
                false => json!("0x5"),
            };
            json!({"id": call["id"], "result": result})
        };
        (200, respond(request, response))
    }))
    .await;
    let error = read(&client, 2).await.unwrap_err().to_string();
    assert!(
        error.contains("reorganisation") && error.contains("anvil_reset"),
        "{error}"
    );
    *client.endpoints().unwrap()[0].checked.lock() = other;
    let error = read(&client, 2).await.unwrap_err().to_string();
    assert!(error.contains("serves another fork"), "{error}");
    // This one reads it by hash, and no longer has the block.
    let (client, _) = server(Arc::new(|_, request: &Value| {
        let error = json!({"code": -32000, "message": "unknown block"});
        (200, slots(request, |_| Some(error.clone())))
    }))
    .await;
    let error = read(&client, 2).await.unwrap_err().to_string();
    assert!(error.contains("left the live network's chain"), "{error}");
}

#[tokio::test]
async fn a_server_is_reached_through_a_websocket() {
    use futures::{SinkExt as _, StreamExt as _};
    use tokio_tungstenite::tungstenite::Message;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("ws://{}/canary", listener.local_addr().unwrap());
    let connections = Arc::new(Mutex::new(0));
    let count = Arc::clone(&connections);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            *count.lock().unwrap() += 1;
            let mut socket = tokio_tungstenite::accept_async(stream).await.unwrap();
            // It responds twice, and closes.
            for _ in 0..2 {
                let request = loop {
                    match socket.next().await.unwrap().unwrap() {
                        Message::Text(text) => break text,
                        // The response to a ping.
                        other => assert!(other.is_pong(), "{other:?}"),
                    }
                };
                let request: Value = serde_json::from_str(&request).unwrap();
                socket.send(Message::Ping(vec![1].into())).await.unwrap();
                let response = slots(&request, |_| None);
                socket.send(Message::text(response)).await.unwrap();
            }
        }
    });
    let client = Client::new(vec![url.parse().unwrap()], Options::default());
    for count in [3, 1, 2] {
        let wanted: Vec<u64> = (1..=count).collect();
        assert_eq!(read(&client, count).await.unwrap(), wanted);
    }
    assert_eq!(*connections.lock().unwrap(), 2);
}

#[tokio::test]
async fn read_values_are_cached_for_later_runs() {
    let dir = tempfile::tempdir().unwrap();
    let (first, seen) = server(Arc::new(|_, request: &Value| {
        (200, slots(request, |_| None))
    }))
    .await;
    let url = first.endpoints().unwrap()[0].url.clone();
    let client_with = |cache: CacheUse| {
        let options = Options {
            cache,
            ..first.options.clone()
        };
        Client::new(vec![url.clone()], options)
    };
    let path = dir.path().to_owned();
    let client = client_with(CacheUse::OfAll(path.clone()));
    assert_eq!(read(&client, 3).await.unwrap(), [1, 2, 3]);
    // A crash in the middle of a line costs this line alone.
    let file = std::fs::read_dir(&path).unwrap().next().unwrap().unwrap();
    let whole = std::fs::read(file.path()).unwrap();
    std::fs::write(file.path(), &whole[..whole.len() - 9]).unwrap();
    let client = client_with(CacheUse::OfAll(path.clone()));
    assert_eq!(read(&client, 2).await.unwrap(), [1, 2]);
    assert_eq!(seen.lock().unwrap().len(), 2);
    let client = client_with(CacheUse::OfAll(path.clone()));
    assert_eq!(read(&client, 4).await.unwrap(), [1, 2, 3, 4]);
    let seen = seen.lock().unwrap();
    assert_eq!(seen.len(), 3);
    assert_eq!(calls(&seen[2]).len(), 2, "slots 3 and 4 alone");
}

#[tokio::test]
async fn requests_keep_the_pace_that_the_config_allows() {
    let (client, seen) = server(Arc::new(|_, request: &Value| {
        (200, slots(request, |_| None))
    }))
    .await;
    let url = client.endpoints().unwrap()[0].url.clone();
    let options = Options {
        request_interval: Some(Duration::from_millis(40)),
        ..client.options.clone()
    };
    let client = Client::new(vec![url], options);
    let start = std::time::Instant::now();
    for _ in 0..4 {
        read(&client, 1).await.unwrap();
    }
    assert!(start.elapsed() >= Duration::from_millis(120));
    assert_eq!(seen.lock().unwrap().len(), 4);
}

#[tokio::test]
async fn a_server_s_messages_have_no_keys() {
    let (client, _) = server(Arc::new(|_, request: &Value| {
        let error = json!({"code": -32000, "message": "key canary (header-canary) is\nunknown"});
        (200, slots(request, |_| Some(error.clone())))
    }))
    .await;
    let url = client.endpoints().unwrap()[0].url.clone();
    let options = Options {
        headers: vec!["X-Key: header-canary".to_owned()],
        ..client.options.clone()
    };
    let client = Client::new(vec![url], options);
    let error = read(&client, 1).await.unwrap_err().to_string();
    assert!(error.contains("key … (…) isunknown"), "{error}");
    assert!(!format!("{client:?}").contains("canary"), "{client:?}");
}

#[tokio::test]
async fn servers_without_batches_or_eip_1898_are_supported() {
    let (client, seen) = server(Arc::new(|_, request: &Value| {
        if request.is_array() {
            let error = json!({"code": -32600, "message": "batches are not supported"});
            let response = json!({"jsonrpc": "2.0", "id": null, "error": error});
            return (200, response.to_string());
        }
        let refuse = |call: &Value| {
            let error = json!({"code": -32602, "message": "invalid argument 2"});
            call["params"][2].is_object().then_some(error)
        };
        (200, slots(request, refuse))
    }))
    .await;
    assert_eq!(read(&client, 4).await.unwrap(), [1, 2, 3, 4]);
    let before = seen.lock().unwrap().len();
    assert_eq!(read(&client, 2).await.unwrap(), [1, 2]);
    let seen = seen.lock().unwrap();
    let single: Vec<_> = seen[before..]
        .iter()
        .filter(|request| !request.is_array())
        .collect();
    // Two slots, and the block, which may be another one by now.
    assert_eq!(single.len(), 3);
    let by_number = |request: &&&Value| request["params"][2] == "0x11";
    assert_eq!(single.iter().filter(by_number).count(), 2);
}

/// A server that takes no batches gets its calls side by side, and the smaller batches are no failed attempts.
#[tokio::test]
async fn calls_one_by_one_run_concurrently() {
    let (client, seen) = server(Arc::new(|_, request: &Value| match request {
        Value::Array(calls) if calls.len() > 3 => (413, "too many".to_owned()),
        _ => (200, slots(request, |_| None)),
    }))
    .await;
    let url = client.endpoints().unwrap()[0].url.clone();
    let options = Options {
        retries: 0,
        ..client.options.clone()
    };
    let client = Client::new(vec![url], options);
    let wanted: Vec<u64> = (1..=300).collect();
    assert_eq!(read(&client, 300).await.unwrap(), wanted);
    // Three batches of 100, twelve of 25, and the others of 6 and 1.
    assert!(seen.lock().unwrap().len() < 400);
}

/// While a server is down, only the first client waits for the retries.
#[tokio::test]
async fn a_server_that_is_down_is_named_at_once() {
    let is_up = Arc::new(AtomicBool::new(false));
    let responds = Arc::clone(&is_up);
    let (client, seen) = server(Arc::new(move |_, request: &Value| {
        if responds.load(Ordering::Relaxed) {
            (200, slots(request, |_| None))
        } else {
            (500, String::new())
        }
    }))
    .await;
    // The client repeats a request three times.
    for (responds, requests) in [(false, 4), (false, 1), (true, 1), (false, 4)] {
        is_up.store(responds, Ordering::Relaxed);
        match read(&client, 1).await {
            Ok(values) => assert!(responds && values == [1]),
            Err(error) => assert!(
                !responds && error.to_string().contains("status 500"),
                "{error}"
            ),
        }
        assert_eq!(std::mem::take(&mut *seen.lock().unwrap()).len(), requests);
    }
}

#[tokio::test]
async fn a_wrong_key_is_refused_at_once() {
    let (client, seen) = server(Arc::new(|_, _: &Value| {
        let error = json!({"code": -32600, "message": "Must be authenticated! canary"});
        (401, json!({"id": null, "error": error}).to_string())
    }))
    .await;
    let error = read(&client, 5).await.unwrap_err().to_string();
    for part in [
        "http://127.0.0.1",
        "401 (Must be authenticated! …)",
        "check the key",
    ] {
        assert!(error.contains(part), "{part}: {error}");
    }
    assert_eq!(seen.lock().unwrap().len(), 1);
}

#[tokio::test]
async fn unreadable_values_are_explained_without_the_key() {
    let pruned = json!({"code": -32000, "message": "missing trie node 1f"});
    let (client, seen) = server(Arc::new(move |_, request: &Value| {
        (200, slots(request, |_| Some(pruned.clone())))
    }))
    .await;
    let error = read(&client, 1).await.unwrap_err().to_string();
    assert!(
        error.contains("missing trie node") && error.contains("archive node"),
        "{error}"
    );
    // By hash once, and then by number with all attempts: another server behind the URL may have the state.
    assert_eq!(seen.lock().unwrap().len(), 6);
    let (client, seen) = server(Arc::new(|_, _: &Value| {
        (502, "cannot reach /canary".to_owned())
    }))
    .await;
    let error = read(&client, 1).await.unwrap_err().to_string();
    assert!(
        error.contains("502 (4 tries)") && !error.contains("canary"),
        "{error}"
    );
    assert_eq!(seen.lock().unwrap().len(), 4);
    let (client, _) = server(Arc::new(|_, _: &Value| (404, "no /canary here".to_owned()))).await;
    let error = read(&client, 2).await.unwrap_err().to_string();
    assert!(
        error.contains("404") && !error.contains("canary"),
        "{error}"
    );
}

#[tokio::test]
async fn more_responses_than_calls_are_not_kept() {
    let (client, _) = server(Arc::new(|_, request: &Value| {
        let mut responses: Vec<Value> = serde_json::from_str(&slots(request, |_| None)).unwrap();
        responses.resize(200_000, json!({}));
        (200, serde_json::to_string(&responses).unwrap())
    }))
    .await;
    assert_eq!(read(&client, 3).await.unwrap(), [1, 2, 3]);
}

/// The headers may be a key for the configured host.
#[tokio::test]
async fn headers_stay_with_the_hosts_of_the_config() {
    let options = Options {
        headers: vec!["X-Key: canary".to_owned()],
        ..Options::default()
    };
    let configured: UpstreamUrl = "https://eth.example/v2/a".parse().unwrap();
    let client = Client::new(vec![configured], options);
    let headers = |url: &str| {
        client
            .endpoint_of(url.parse().unwrap())
            .options
            .headers
            .len()
    };
    assert_eq!(headers("https://eth.example/v2/other"), 1);
    assert_eq!(headers("http://eth.example/v2/a"), 0);
    assert_eq!(headers("https://other.example"), 0);
}

/// A few megabytes of JSON can take gigabytes as a tree of values.
#[tokio::test]
async fn a_response_of_very_many_values_is_refused() {
    let nothing = format!("[{}]", vec!["{}"; 1_200_000].join(","));
    let (client, seen) = server(Arc::new(move |_, _: &Value| {
        (
            200,
            format!(r#"{{"jsonrpc":"2.0","id":0,"result":{nothing}}}"#),
        )
    }))
    .await;
    let response = client.call(AT, "eth_getLogs".to_owned(), "[{}]".to_owned());
    let error = response.await.unwrap_err().to_string();
    assert!(error.contains("too many values"), "{error}");
    assert_eq!(seen.lock().unwrap().len(), 1);
}
