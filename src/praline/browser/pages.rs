//! Serves the files of a tab, and the cluster's config for it.
//!
//! *Invariants.* Each file's path contains a digest of all files, so browsers may cache them forever. Only programs and
//! pages on this machine get the config. It has the keys of the tabs if they are published, or for a request with the
//! token of the printed addresses.

use super::{
    refusals::{RULE, Refusals},
    stores::Stores,
};
use flate2::{Compression, write::GzEncoder};
use http_body_util::Full;
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderName, HeaderValue},
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::{TokioIo, TokioTimer};
use praline_types::MemberId;
use std::{
    collections::{BTreeMap, HashMap},
    convert::Infallible,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    io::Write as _,
    path::Path,
    sync::Arc,
    time::Duration,
};
use tokio::net::TcpListener;

const INDEX: &str = "index.html";
const LOCAL_HOST: &str = "localhost";
const NUMERIC_HOST: &str = "127.0.0.1";
/// The extensions of compressed files, with their encodings, in order of preference.
const ENCODINGS: [(&str, &str); 2] = [("br", "br"), ("gz", "gzip")];

/// Allows the same as the page of a node, and WebAssembly, workers and the relay.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; style-src 'self'; \
                      img-src data:; connect-src 'self' http: ws:; base-uri 'none'; form-action 'none'; \
                      frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types praline praline-worker";

const HEADER_LIMIT: Duration = Duration::from_secs(10);

/// A file with its encodings.
#[derive(Debug)]
struct Asset {
    kind: &'static str,
    /// The bodies by encoding, in order of preference. The plain body has no encoding.
    bodies: Vec<(Option<&'static str>, Bytes)>,
}

/// The cluster's config, as JSON.
#[derive(Debug)]
pub(super) struct ClusterConfigs {
    /// The config with the secret keys of the tabs.
    pub(super) with_secrets: String,
    /// The config without them.
    pub(super) public: String,
    /// The token of a request for the config with secret keys; `None`: these keys are published.
    pub(super) token: Option<String>,
}

impl ClusterConfigs {
    /// Returns the config for a request with this query.
    fn for_query(&self, query: &str) -> &str {
        let mut pairs = form_urlencoded::parse(query.as_bytes());
        let given = pairs.find_map(|(name, value)| (name == "token").then_some(value));
        match &self.token {
            Some(token) if given.as_deref() != Some(token) => &self.public,
            _ => &self.with_secrets,
        }
    }
}

/// The files of the page.
#[derive(derive_more::Debug)]
pub(super) struct Pages {
    /// The files by their paths after the digest.
    assets: HashMap<String, Asset>,
    digest: String,
    cluster: ClusterConfigs,
    stores: Arc<Stores>,
    refusals: Arc<Refusals>,
    #[debug(skip)]
    running: RunningTabs,
}

/// Returns the ids of the members that are registered at the relay.
pub(super) type RunningTabs = Box<dyn Fn() -> Vec<MemberId> + Send + Sync>;

fn kind_of(name: &str) -> &'static str {
    match name.rsplit_once('.') {
        Some((_, "html")) => "text/html; charset=utf-8",
        Some((_, "css")) => "text/css; charset=utf-8",
        Some((_, "js")) => "text/javascript; charset=utf-8",
        _ => "application/wasm",
    }
}

fn gzip(bytes: &[u8]) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    // Writing to a Vec cannot fail.
    let _ = encoder.write_all(bytes);
    encoder.finish().unwrap_or_default().into()
}

impl Asset {
    fn plain(name: &str, bytes: Bytes) -> Self {
        Self {
            kind: kind_of(name),
            bodies: vec![(Some("gzip"), gzip(&bytes)), (None, bytes)],
        }
    }

    /// Creates an asset from a built file and its compressed forms.
    fn built(name: &str, files: &BTreeMap<String, Bytes>) -> Self {
        let compressed = ENCODINGS.iter().filter_map(|(end, encoding)| {
            let bytes = files.get(&format!("{name}.{end}"))?;
            Some((Some(*encoding), bytes.clone()))
        });
        let plain = files.get(name).map(|bytes| (None, bytes.clone()));
        Self {
            kind: kind_of(name),
            bodies: compressed.chain(plain).collect(),
        }
    }

    fn body(&self, headers: &HeaderMap) -> (Option<&'static str>, Bytes) {
        let accepted = headers.get(header::ACCEPT_ENCODING);
        let accepted = accepted
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default();
        let takes = |encoding: &str| {
            accepted
                .split(',')
                .any(|name| name.trim().starts_with(encoding))
        };
        let mut bodies = self.bodies.iter();
        let best = bodies.find(|(encoding, _)| encoding.is_none_or(takes));
        // A file without a plain form is sent with gzip, which all browsers accept.
        best.or(self.bodies.last()).cloned().unwrap_or_default()
    }
}

impl Pages {
    /// Creates the pages. `built`: the node for tabs.
    pub(super) fn new(
        built: &BTreeMap<String, Bytes>,
        cluster: ClusterConfigs,
        stores: Arc<Stores>,
        refusals: Arc<Refusals>,
        running: RunningTabs,
    ) -> Self {
        let mut assets = BTreeMap::new();
        for file in praline_rpc::page_files() {
            let asset = Asset::plain(file.name(), file.text().into());
            assets.insert(file.name().to_owned(), asset);
        }
        for file in built.keys() {
            let compressed = ENCODINGS
                .iter()
                .find_map(|(end, _)| file.strip_suffix(end)?.strip_suffix('.'));
            let name = compressed.unwrap_or(file);
            let asset = match built.get(name) {
                Some(text) if Path::new(name).extension() != Some("wasm".as_ref()) => {
                    Asset::plain(name, text.clone())
                }
                _ => Asset::built(name, built),
            };
            assets.insert(format!("tab/{name}"), asset);
        }
        let mut hasher = DefaultHasher::new();
        for (name, asset) in &assets {
            (name, &asset.bodies).hash(&mut hasher);
        }
        let digest = format!("{:016x}", hasher.finish());
        if let Some(index) = assets.get_mut("tab/index.html") {
            let (_, text) = index.body(&HeaderMap::new());
            let text = String::from_utf8_lossy(&text);
            let text = text.replace("\"page/", &format!("\"page/{digest}/"));
            *index = Asset::plain(INDEX, text.into());
        }
        Self {
            assets: assets.into_iter().collect(),
            digest,
            cluster,
            stores,
            refusals,
            running,
        }
    }

    fn find(&self, path: &str) -> Option<&Asset> {
        if path == "/" {
            return self.assets.get("tab/index.html");
        }
        let name = path.strip_prefix("/page/")?.strip_prefix(&self.digest)?;
        self.assets.get(name.strip_prefix('/')?)
    }

    fn respond(&self, request: &Request<Incoming>) -> Response<Full<Bytes>> {
        let mut response = Response::new(Full::default());
        let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
        // After DNS rebinding, a page of another site must not read the keys.
        let host = request.headers().get(header::HOST);
        let host = String::from_utf8_lossy(host.map_or(&[], |value| value.as_bytes()));
        let origin = request.headers().get(header::ORIGIN);
        let foreign = match origin.map(HeaderValue::as_bytes) {
            Some(origin) if !is_local_origin(origin) => Some(origin),
            _ if !is_this_machine(&host) => Some(host.as_bytes()),
            _ => None,
        };
        if let Some(name) = foreign {
            self.refusals.report(name);
            *response.body_mut() = Full::new(RULE.into());
        }
        if !is_read || foreign.is_some() {
            *response.status_mut() = StatusCode::FORBIDDEN;
            return response;
        }
        let headers = response.headers_mut();
        if let Some(origin) = origin {
            // A dapp's page on this machine may start a member of its own.
            headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
        }
        headers.insert(
            header::VARY,
            HeaderValue::from_static("accept-encoding, origin"),
        );
        let uri = request.uri();
        match (uri.path(), host.strip_prefix(NUMERIC_HOST)) {
            // Browser storage is per host name, so a member must always be opened under the same one.
            ("/", Some(port)) => redirect(response, &format!("http://{LOCAL_HOST}{port}{uri}")),
            ("/provider.js", _) => {
                let location = format!("/page/{}/tab/provider.js", self.digest);
                redirect(response, &location)
            }
            ("/cluster.json", _) => {
                let config = self.cluster.for_query(uri.query().unwrap_or_default());
                json(response, config.to_owned())
            }
            ("/stores.json", _) => json(response, self.stores.to_json().to_string()),
            ("/running.json", _) => json(response, format!("{:?}", (self.running)())),
            (path, _) => self.send_file(path, request.headers(), response),
        }
    }

    fn send_file(
        &self,
        path: &str,
        request: &HeaderMap,
        mut response: Response<Full<Bytes>>,
    ) -> Response<Full<Bytes>> {
        let Some(asset) = self.find(path) else {
            *response.status_mut() = StatusCode::NOT_FOUND;
            return response;
        };
        let (encoding, body) = asset.body(request);
        let headers = response.headers_mut();
        if let Some(encoding) = encoding {
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static(encoding));
        }
        let cache_control = if path == "/" {
            "no-cache"
        } else {
            "public, max-age=31536000, immutable"
        };
        let cross_origin = HeaderName::from_static("cross-origin-resource-policy");
        for (name, value) in [
            (header::CONTENT_TYPE, asset.kind),
            (header::CONTENT_SECURITY_POLICY, POLICY),
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (cross_origin, "cross-origin"),
            (header::CACHE_CONTROL, cache_control),
        ] {
            headers.insert(name, HeaderValue::from_static(value));
        }
        *response.body_mut() = Full::new(body);
        response
    }
}

fn json(mut response: Response<Full<Bytes>>, text: String) -> Response<Full<Bytes>> {
    let headers = response.headers_mut();
    let kind = HeaderValue::from_static("application/json");
    headers.insert(header::CONTENT_TYPE, kind);
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    *response.body_mut() = Full::new(text.into());
    response
}

fn redirect(mut response: Response<Full<Bytes>>, to: &str) -> Response<Full<Bytes>> {
    if let Ok(location) = HeaderValue::try_from(to) {
        response.headers_mut().insert(header::LOCATION, location);
    }
    *response.status_mut() = StatusCode::TEMPORARY_REDIRECT;
    response
}

/// Returns whether a host, with or without a port, is a local name of this machine.
fn is_this_machine(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    };
    matches!(name, LOCAL_HOST | NUMERIC_HOST | "[::1]")
}

/// Returns whether a page comes from this machine.
pub(super) fn is_local_origin(origin: &[u8]) -> bool {
    let origin = String::from_utf8_lossy(origin);
    let host = origin.strip_prefix("http://");
    host.or_else(|| origin.strip_prefix("https://"))
        .is_some_and(is_this_machine)
}

/// Serves the page until the process ends.
pub(super) async fn serve(listener: TcpListener, pages: Arc<Pages>) {
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let pages = Arc::clone(&pages);
        let service = service_fn(move |request| {
            let response = pages.respond(&request);
            async move { Ok::<_, Infallible>(response) }
        });
        tokio::spawn(async move {
            let connection = http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(HEADER_LIMIT)
                .serve_connection(TokioIo::new(stream), service);
            if let Err(error) = connection.await {
                tracing::debug!("a connection to the page ended: {error}");
            }
        });
    }
}
