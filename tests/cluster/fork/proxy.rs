//! A proxy in front of an upstream network, which counts requests and handles each as a test determines.

use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
};

/// A part of the URL that must not appear anywhere.
pub(super) const CANARY: &str = "c4n4ry";

/// How the proxy handles a request.
#[derive(Clone, Debug)]
pub(super) enum Delivery {
    /// The proxy forwards it after a delay.
    Passed(Duration),
    /// The proxy responds with a status and a body.
    Response(u16, String),
    /// The connection is cut.
    Cut,
}

/// A request: its headers, and its calls.
#[derive(Clone, Debug)]
pub(super) struct Request {
    pub(super) headers: BTreeMap<String, String>,
    pub(super) calls: Vec<Value>,
    pub(super) is_batch: bool,
}

impl Request {
    /// Returns a delivery that responds to each call with the result of `of`.
    pub(super) fn respond(&self, of: impl Fn(&Value) -> Value) -> Delivery {
        let responses: Vec<Value> = self.calls.iter().map(of).collect();
        let body = if self.is_batch {
            json!(responses)
        } else {
            responses[0].clone()
        };
        Delivery::Response(200, body.to_string())
    }

    pub(super) fn has(&self, method: &str) -> bool {
        self.calls.iter().any(|call| call["method"] == method)
    }
}

type Rule = Arc<dyn Fn(&Request) -> Delivery + Send + Sync>;

/// Changes the responses to the calls of a request.
type Editor = Arc<dyn Fn(&[Value], &mut [Value]) + Send + Sync>;

/// The proxy.
pub(super) struct Proxy {
    address: SocketAddr,
    state: Arc<State>,
}

struct State {
    to: u16,
    rule: Mutex<Rule>,
    editor: Mutex<Option<Editor>>,
    requests: Mutex<Vec<Request>>,
    /// The requests in flight, and how often their number rose from zero.
    flying: Mutex<(usize, usize)>,
}

impl Proxy {
    /// Starts a proxy that forwards every request after `delay`.
    pub(super) async fn start(to: u16, delay: Duration) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let rule: Rule = Arc::new(move |_| Delivery::Passed(delay));
        let state = Arc::new(State {
            to,
            rule: Mutex::new(rule),
            editor: Mutex::default(),
            requests: Mutex::default(),
            flying: Mutex::default(),
        });
        let shared = Arc::clone(&state);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(serve(client, Arc::clone(&shared)));
            }
        });
        Self { address, state }
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}/v2/{CANARY}?key={CANARY}", self.address)
    }

    pub(super) fn host(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the number of requests so far.
    pub(super) fn requests(&self) -> usize {
        self.state.requests.lock().unwrap().len()
    }

    /// Returns the number of groups of requests that were in flight together.
    #[allow(dead_code, reason = "only the benchmark counts them")]
    pub(super) fn waves(&self) -> usize {
        self.state.flying.lock().unwrap().1
    }

    /// Removes and returns the requests since the last call.
    pub(super) fn seen(&self) -> Vec<Request> {
        std::mem::take(&mut *self.state.requests.lock().unwrap())
    }

    /// Sets the handling of requests from now on.
    pub(super) fn rule(&self, rule: impl Fn(&Request) -> Delivery + Send + Sync + 'static) {
        *self.state.rule.lock().unwrap() = Arc::new(rule);
    }

    /// Changes the responses that the proxy passes on from now on.
    #[allow(dead_code, reason = "the benchmark changes none")]
    pub(super) fn edit(&self, editor: impl Fn(&[Value], &mut [Value]) + Send + Sync + 'static) {
        *self.state.editor.lock().unwrap() = Some(Arc::new(editor));
    }

    /// Drops the connection of every later request.
    pub(super) fn cut(&self) {
        self.rule(|_| Delivery::Cut);
    }
}

/// A request in flight.
struct Flight<'a>(&'a State);

impl<'a> Flight<'a> {
    fn begin(state: &'a State) -> Self {
        let mut flying = state.flying.lock().unwrap();
        flying.1 += usize::from(flying.0 == 0);
        flying.0 += 1;
        Self(state)
    }
}

impl Drop for Flight<'_> {
    fn drop(&mut self) {
        self.0.flying.lock().unwrap().0 -= 1;
    }
}

fn edited(state: &State, request: &Request, body: Vec<u8>) -> Vec<u8> {
    let Some(editor) = state.editor.lock().unwrap().clone() else {
        return body;
    };
    let mut body: Value = serde_json::from_slice(&body).unwrap();
    match &mut body {
        Value::Array(responses) => editor(&request.calls, responses),
        response => editor(&request.calls, std::slice::from_mut(response)),
    }
    body.to_string().into_bytes()
}

async fn serve(client: TcpStream, state: Arc<State>) {
    let mut client = BufReader::new(client);
    let mut network = None;
    while let Some((request, body)) = read(&mut client).await {
        state.requests.lock().unwrap().push(request.clone());
        let _flight = Flight::begin(&state);
        let rule = Arc::clone(&state.rule.lock().unwrap());
        let (status, response) = match rule(&request) {
            Delivery::Cut => return,
            Delivery::Response(status, body) => (status, body.into_bytes()),
            Delivery::Passed(delay) => {
                tokio::time::sleep(delay).await;
                let address = SocketAddr::from(([127, 0, 0, 1], state.to));
                if network.is_none() {
                    network = crate::harness::Connection::open(address).await.ok();
                }
                let Some(connection) = &mut network else {
                    return;
                };
                match connection.post(&body).await {
                    Ok(response) => (200, edited(&state, &request, response)),
                    Err(_) => return,
                }
            }
        };
        let head = format!(
            "HTTP/1.1 {status} x\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n",
            response.len()
        );
        let response = [head.into_bytes(), response].concat();
        if client.get_mut().write_all(&response).await.is_err() {
            return;
        }
    }
}

/// Reads a request with its body; returns `None` if the client has disconnected.
async fn read(client: &mut BufReader<TcpStream>) -> Option<(Request, String)> {
    let mut headers = BTreeMap::new();
    loop {
        let mut line = String::new();
        if client.read_line(&mut line).await.ok()? == 0 {
            return None;
        }
        if line.trim().is_empty() {
            break;
        }
        if let Some((name, value)) = line.split_once(':') {
            headers.insert(name.to_lowercase(), value.trim().to_owned());
        }
    }
    let length: usize = headers.get("content-length")?.parse().ok()?;
    let mut body = vec![0; length];
    client.read_exact(&mut body).await.ok()?;
    let body = String::from_utf8(body).ok()?;
    let json: Value = serde_json::from_str(&body).ok()?;
    let is_batch = json.is_array();
    let calls = match json {
        Value::Array(calls) => calls,
        call => vec![call],
    };
    let request = Request {
        headers,
        calls,
        is_batch,
    };
    Some((request, body))
}
