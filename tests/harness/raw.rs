//! Sends single HTTP requests with any route and headers.

use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};

/// A response, whatever its status.
#[derive(Debug)]
pub(crate) struct RawResponse {
    pub(crate) status: u16,
    /// The status line and the headers, in lower case.
    pub(crate) head: String,
    pub(crate) body: String,
}

/// Sends a request to a port on loopback. `route` is a verb and a path, and each of the `headers`
/// ends with a line break. The host is `localhost`, unless they begin with another one.
pub(crate) async fn raw_request(port: u16, route: &str, headers: &str, body: &str) -> RawResponse {
    let stream = TcpStream::connect(("127.0.0.1", port)).await;
    let mut stream = BufReader::new(stream.expect("the server listens"));
    let length = body.len();
    let host = if headers.starts_with("Host: ") {
        ""
    } else {
        "Host: localhost\r\n"
    };
    let request = format!(
        "{route} HTTP/1.1\r\n{host}{headers}Connection: close\r\n\
         Content-Length: {length}\r\n\r\n{body}"
    );
    let sent = stream.write_all(request.as_bytes()).await;
    sent.expect("the server reads");

    let mut head = String::new();
    while stream.read_line(&mut head).await.expect("a response") > 2 {}
    let status = head.split(' ').nth(1).and_then(|code| code.parse().ok());
    let mut body = Vec::new();
    if status != Some(101) {
        // The server may reset a connection with unread bytes, after its response.
        let _ = stream.read_to_end(&mut body).await;
    }
    RawResponse {
        status: status.expect("a status"),
        head: head.to_ascii_lowercase(),
        body: String::from_utf8_lossy(&body).into_owned(),
    }
}
