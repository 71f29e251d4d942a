//! Faults of WebSockets.

use super::{Url, log, request, with_logs};
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::{WebSocketStream, client_async, tungstenite::Message};

struct Socket(WebSocketStream<TcpStream>);

impl Socket {
    async fn subscribed(url: &Url<'_>) -> Self {
        let address = format!("ws://localhost/chaos/{}", url.name);
        let mut socket = Self(
            client_async(address, url.servers.connect(1).await)
                .await
                .unwrap()
                .0,
        );
        socket.send("eth_subscribe", json!(["logs"])).await;
        assert!(socket.next().await.unwrap()["result"].is_string());
        socket
    }

    async fn send(&mut self, method: &str, params: Value) {
        let text = request(method, &params).to_string();
        self.0.send(Message::text(text)).await.unwrap();
    }

    /// Returns the next message; `None` at the end.
    async fn next(&mut self) -> Option<Value> {
        loop {
            match self.0.next().await?.ok()? {
                Message::Text(text) => return Some(serde_json::from_str(&text).unwrap()),
                Message::Close(_) => return None,
                _ => {}
            }
        }
    }

    /// Returns the number of the next log's block, and whether it is removed.
    async fn log(&mut self) -> Value {
        let log = self.next().await.unwrap()["params"]["result"].take();
        json!([log["blockNumber"], log["removed"]])
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mute_socket_serves_calls_and_a_closed_one_loses_its_event() {
    let servers = with_logs(0).await;
    let url = Url::new(&servers, json!({})).await;
    let mut socket = Socket::subscribed(&url).await;
    log(&servers).await;
    assert_eq!(socket.log().await, json!(["0x2", false]));

    url.steer("chaos_next", json!({"fault": "mute"})).await;
    log(&servers).await;
    while url.faults().await.is_empty() {
        tokio::task::yield_now().await;
    }
    socket.send("eth_subscribe", json!(["logs"])).await;
    assert!(socket.next().await.unwrap()["result"].is_string());
    log(&servers).await;
    assert_eq!(socket.log().await, json!(["0x4", false]));

    url.steer("chaos_set", json!({"socket": {"close": 1}}))
        .await;
    log(&servers).await;
    assert_eq!(socket.next().await, None);
    assert_eq!(url.faults().await, ["mute", "close"]);
    assert_eq!(url.losses(json!({})).await, [2, 0, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_subscriber_hears_of_a_reorg_and_so_keeps_nothing_removed() {
    let servers = with_logs(0).await;
    servers
        .call(1, "chaos_setFinality", json!([{"slotsInAnEpoch": 2}]))
        .await;
    let url = Url::new(&servers, json!({})).await;
    let mut socket = Socket::subscribed(&url).await;
    url.steer("chaos_next", json!({"fault": "reorg"})).await;
    log(&servers).await;
    for removed in [false, true, false] {
        assert_eq!(socket.log().await, json!(["0x2", removed]));
    }
    assert_eq!(url.losses(json!({})).await, [0, 0, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_that_hangs_delays_no_other_and_deleting_the_url_ends_its_sockets() {
    let servers = with_logs(0).await;
    let url = Url::new(&servers, json!({})).await;
    let mut socket = Socket::subscribed(&url).await;
    url.steer(
        "chaos_next",
        json!({"method": "eth_chainId", "fault": "hang"}),
    )
    .await;
    socket.send("eth_chainId", json!([])).await;
    socket.send("eth_blockNumber", json!([])).await;
    assert_eq!(socket.next().await.unwrap()["result"], "0x1");
    url.steer("chaos_delete", Value::Null).await;
    assert_eq!(socket.next().await, None);
}
