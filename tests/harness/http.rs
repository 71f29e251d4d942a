//! Calls JSON-RPC methods over one kept-alive HTTP/1.1 connection.
//!
//! The client is minimal, because tests check the server's raw responses and benchmarks must not measure the client. It
//! never repeats a request.

use serde_json::{Value, json};
use std::{fmt, io, net::SocketAddr};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};

/// The error of a call.
#[derive(Debug)]
pub(crate) enum CallError {
    /// The connection failed before the response.
    Connection(io::Error),
    /// The HTTP status is not 200.
    Status(u16),
    /// The response is an error.
    Refused {
        code: i64,
        message: String,
        data: Value,
    },
}

impl CallError {
    /// Returns the code of an error response.
    pub(crate) fn code(&self) -> Option<i64> {
        match self {
            Self::Refused { code, .. } => Some(*code),
            Self::Connection(_) | Self::Status(_) => None,
        }
    }

    /// Returns whether the error means that there is no leader, during an election or for lack of a majority.
    pub(crate) fn finds_no_leader(&self) -> bool {
        matches!(self.code(), Some(-32005 | -32002))
    }
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connection(error) => write!(f, "connection: {error}"),
            Self::Status(status) => write!(f, "HTTP status {status}"),
            Self::Refused {
                code,
                message,
                data,
            } => write!(f, "{code} {message} {data}"),
        }
    }
}

impl std::error::Error for CallError {}

impl From<io::Error> for CallError {
    fn from(error: io::Error) -> Self {
        Self::Connection(error)
    }
}

/// A connection to a node.
#[derive(Debug)]
pub(crate) struct Connection {
    stream: BufReader<TcpStream>,
    host: SocketAddr,
    path: String,
    /// Further lines of each request.
    headers: String,
    last_id: u64,
    /// The HTTP status of the last response.
    status: u16,
    line: String,
}

impl Connection {
    /// Connects to a node.
    pub(crate) async fn open(host: SocketAddr) -> io::Result<Self> {
        let stream = TcpStream::connect(host).await?;
        stream.set_nodelay(true)?;
        Ok(Self {
            stream: BufReader::with_capacity(64 * 1024, stream),
            host,
            path: "/".to_owned(),
            headers: String::new(),
            last_id: 0,
            status: 0,
            line: String::new(),
        })
    }

    /// Returns the same connection for calls to another path.
    pub(crate) fn at(self, path: String) -> Self {
        Self { path, ..self }
    }

    /// Returns the same connection with one more header in its requests.
    #[allow(dead_code)] // the benchmarks share this file
    pub(crate) fn with_header(mut self, line: &str) -> Self {
        self.headers.extend([line, "\r\n"]);
        self
    }

    /// Calls a method.
    pub(crate) async fn call(&mut self, method: &str, params: Value) -> Result<Value, CallError> {
        self.last_id += 1;
        let body =
            json!({"jsonrpc": "2.0", "id": self.last_id, "method": method, "params": params})
                .to_string();
        let reply = self.post(&body).await?;
        if self.status != 200 {
            return Err(CallError::Status(self.status));
        }
        let mut reply: Value = serde_json::from_slice(&reply).map_err(io::Error::other)?;
        if let Some(error) = reply.get_mut("error").filter(|error| !error.is_null()) {
            return Err(CallError::Refused {
                code: error["code"].as_i64().unwrap_or_default(),
                message: error["message"].as_str().unwrap_or_default().to_owned(),
                data: error["data"].take(),
            });
        }
        Ok(reply["result"].take())
    }

    /// Calls a method that must succeed.
    pub(crate) async fn ask(&mut self, method: &str, params: Value) -> Value {
        let response = self.call(method, params.clone()).await;
        response.unwrap_or_else(|error| panic!("{method} {params}: {error}"))
    }

    /// Posts a body unchanged, and returns the body of the response, whatever its status.
    pub(crate) async fn post(&mut self, body: &str) -> io::Result<Vec<u8>> {
        let request = format!(
            "POST {} HTTP/1.1\r\nHost: {}\r\n{}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            self.path,
            self.host,
            self.headers,
            body.len()
        );
        self.stream.get_mut().write_all(request.as_bytes()).await?;
        self.read_line().await?;
        let status = self.line.split_ascii_whitespace().nth(1);
        self.status = status
            .and_then(|code| code.parse().ok())
            .unwrap_or_default();
        let (mut length, mut is_chunked) = (0, false);
        loop {
            self.read_line().await?;
            let Some((name, value)) = self.line.split_once(':') else {
                break;
            };
            if name.eq_ignore_ascii_case("content-length") {
                length = value.trim().parse().map_err(io::Error::other)?;
            } else if name.eq_ignore_ascii_case("transfer-encoding") {
                is_chunked = value.trim().eq_ignore_ascii_case("chunked");
            }
        }
        if is_chunked {
            self.read_chunks().await
        } else {
            self.read_bytes(length).await
        }
    }

    async fn read_line(&mut self) -> io::Result<()> {
        self.line.clear();
        if self.stream.read_line(&mut self.line).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(())
    }

    async fn read_bytes(&mut self, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.stream.read_exact(&mut bytes).await?;
        Ok(bytes)
    }

    async fn read_chunks(&mut self) -> io::Result<Vec<u8>> {
        let mut body = Vec::new();
        loop {
            self.read_line().await?;
            let length = usize::from_str_radix(self.line.trim(), 16).map_err(io::Error::other)?;
            let chunk = self.read_bytes(length).await?;
            self.read_line().await?;
            if length == 0 {
                return Ok(body);
            }
            body.extend(chunk);
        }
    }
}
