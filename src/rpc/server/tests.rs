//! Measures the server's cost per request, in counts that do not depend on the machine.
#![allow(clippy::unwrap_used)]

use super::{http::client, *};
use crate::{Limits, testing::urls};
use allocation_counter::measure;
use futures::StreamExt as _;
use praline_replica::testing::TestCluster;
use std::{
    pin::Pin,
    sync::atomic::{AtomicUsize, Ordering},
    task::{self, Poll, ready},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, ReadBuf, duplex},
    runtime::{Builder, Runtime},
};
use tokio_tungstenite::client_async;

const CALL: &[u8] =
    b"POST / HTTP/1.1\r\nHost: 127.0.0.1:8545\r\nContent-Type: application/json\r\n\
    Accept: */*\r\nContent-Length: 59\r\n\r\n\
    {\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"eth_chainId\",\"params\":[]}";
const ROUNDS: usize = 100;

/// A stream that counts the reads and writes that would be system calls on a socket.
struct Counted {
    stream: DuplexStream,
    reads: Arc<AtomicUsize>,
    writes: Arc<AtomicUsize>,
}

impl AsyncRead for Counted {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let result = ready!(Pin::new(&mut self.stream).poll_read(context, buffer));
        self.reads.fetch_add(1, Ordering::Relaxed);
        Poll::Ready(result)
    }
}

impl AsyncWrite for Counted {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.writes.fetch_add(1, Ordering::Relaxed);
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.writes.fetch_add(1, Ordering::Relaxed);
        Pin::new(&mut self.stream).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(
        mut self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(
        mut self: Pin<&mut Self>,
        context: &mut task::Context<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

async fn ask(client: &mut DuplexStream, times: usize) {
    let mut response = [0; 1024];
    for _ in 0..times {
        client.write_all(CALL).await.unwrap();
        let length = client.read(&mut response).await.unwrap();
        assert!(response[..length].ends_with(br#""result":"0x7a69"}"#));
    }
}

/// Serves a connection until the result is dropped.
fn serve_here<S>(runtime: &Runtime, stream: S) -> (TestCluster, watch::Sender<bool>)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (cluster, urls) = runtime.block_on(async { urls(Limits::default()) });
    let (stop, stopped) = watch::channel(false);
    let config = RpcConfig::new(Listen::Address(([127, 0, 0, 1], 0).into()));
    let shared = Shared::new(&config, &urls, client::is_local, stopped);
    let permit = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
    let link = Link::new(&shared, permit, None);
    runtime.spawn(serve_http(stream, shared, link));
    (cluster, stop)
}

/// The client and the server share a thread, and the client allocates nothing.
#[test]
fn a_short_call_is_one_read_one_write_and_few_allocations() {
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let (near, mut client) = duplex(64 * 1024);
    let (reads, writes) = (Arc::default(), Arc::default());
    let stream = Counted {
        stream: near,
        reads: Arc::clone(&reads),
        writes: Arc::clone(&writes),
    };
    let _served = serve_here(&runtime, stream);
    runtime.block_on(ask(&mut client, ROUNDS));
    let counts = || {
        (
            reads.load(Ordering::Relaxed),
            writes.load(Ordering::Relaxed),
        )
    };
    assert_eq!(counts(), (ROUNDS, ROUNDS));
    let mut used: Vec<_> = (0..ROUNDS)
        .map(|_| measure(|| runtime.block_on(ask(&mut client, 1))).count_total)
        .collect();
    assert_eq!(counts(), (2 * ROUNDS, 2 * ROUNDS));
    // The node's timers run on this thread too, and allocate during some calls.
    used.sort_unstable();
    assert!(used[ROUNDS / 2] <= 40, "allocations: {used:?}");
}

/// Returns a text frame of a client, masked with zeros.
fn frame(text: &str) -> Vec<u8> {
    let mut frame = vec![0x81, 0xff];
    frame.extend((text.len() as u64).to_be_bytes());
    frame.extend([0_u8; 4]);
    frame.extend(text.as_bytes());
    frame
}

/// Part of the next messages has already arrived when the buffer is released.
#[test]
fn an_open_websocket_keeps_no_memory_of_a_large_message() {
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let (near, client) = duplex(64 * 1024);
    let _served = serve_here(&runtime, near);
    let opening = client_async("ws://localhost/", client);
    let (mut socket, _) = runtime.block_on(opening).unwrap();
    let call = r#"{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"#;
    let large = frame(&format!("{call}{}", " ".repeat(10_000_000)));
    let sent = [large, frame(call).repeat(200)].concat();
    let used = measure(|| {
        runtime.block_on(async {
            socket.get_mut().write_all(&sent).await.unwrap();
            for _ in 0..=200 {
                let response = socket.next().await.unwrap().unwrap();
                assert!(response.to_text().unwrap().contains("0x7a69"));
            }
        });
    });
    assert!(used.bytes_current < 1_000_000, "{used:?}");
}

/// Programs that connect through a published Docker port also count as remote.
#[tokio::test]
async fn pages_of_other_sites_leave_memory_for_large_requests_to_other_machines() {
    let (_cluster, urls) = urls(Limits::default());
    let (_stop, stopped) = watch::channel(false);
    let config = RpcConfig::new(Listen::Address(([127, 0, 0, 1], 0).into()));
    let shared = Shared::new(&config, &urls, client::is_local, stopped);
    let permit = || Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
    let link = Link::new(&shared, permit(), Some(permit()));
    let of_page = hyper::Request::post("/").header("origin", "https://other.example");
    let of_page = of_page.body(()).unwrap();
    let message = |request: &hyper::Request<()>| {
        let sender = client::sender(request, &link, &shared);
        let caller = client::caller(request.headers(), sender, None, &link, &shared);
        shared.incoming(&caller).message()
    };
    let whole = urls.main.node().limits().incoming_bytes / 2;
    let mut first = message(&of_page);
    assert!(first.add(whole).is_ok());
    assert!(message(&of_page).add(whole).is_err());
    assert!(message(&hyper::Request::new(())).add(whole).is_ok());
}
