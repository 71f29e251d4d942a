//! Lets a command act as the owner of a restricted node, if its user can read the node's secret.

use crate::node::{OwnerSecret, hinted_file};
use hyper::HeaderMap;
use hyper_util::client::legacy::connect::HttpInfo;
use praline_rpc::{Owner, OwnerHint};
use reqwest::{Client, Url};
use std::{fs, net::SocketAddr, path::Path};

/// The size above which neither a hint nor a secret's file is read.
const BYTES_MAX: u64 = 64 << 10;

/// What a command can show to a node, apart from a token.
#[derive(Debug, Default)]
pub(super) struct Standing {
    /// The headers of each request.
    pub(super) headers: HeaderMap,
    /// The end of a refusal's message, which says how to become the owner.
    pub(super) advice: String,
}

impl Standing {
    /// Asks the node at a URL for the place of its secret. Only a restricted node on this machine
    /// names one.
    pub(super) async fn at(http: &Client, url: &Url) -> Self {
        let Some((hint, server)) = ask_for_hint(http, url).await else {
            return Self::default();
        };
        let file = hinted_file(&hint);
        let advice = match read_secret(&file) {
            Some(secret) if secret.is_for(server) => {
                return Self {
                    headers: secret.headers(),
                    advice: String::new(),
                };
            }
            Some(_) => "use the node's own URL instead of a proxy's".to_owned(),
            None => match user_of(&file) {
                Some(user) => format!("run the command as the user `{}`", user.escape_debug()),
                None => "run the command as the user who runs the node".to_owned(),
            },
        };
        Self {
            headers: HeaderMap::new(),
            advice: format!("; to act as the node's owner, {advice}"),
        }
    }
}

/// Returns the hint of a server on this machine, and that server's address.
async fn ask_for_hint(http: &Client, url: &Url) -> Option<(OwnerHint, SocketAddr)> {
    // A token has its own role, and only a proxy speaks HTTPS.
    if url.scheme() != "http" || url.path().starts_with("/t/") {
        return None;
    }
    let health = url.join(&format!("/healthz?{}", Owner::QUERY)).ok()?;
    let response = http.get(health).send().await.ok()?;
    let connection = response.extensions().get::<HttpInfo>()?;
    let server = connection.remote_addr();
    let is_here = server.ip().is_loopback() || server.ip() == connection.local_addr().ip();
    if !is_here || response.content_length()? > BYTES_MAX {
        return None;
    }

    let hint = serde_json::from_slice(&response.bytes().await.ok()?).ok()?;
    Some((hint, server))
}

fn read_secret(file: &Path) -> Option<OwnerSecret> {
    // The server chooses the path, which may be that of a pipe or a device.
    let metadata = fs::metadata(file).ok()?;
    if !metadata.is_file() || metadata.len() > BYTES_MAX {
        return None;
    }
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}

/// Returns the name of the user to whom a file belongs.
#[cfg(unix)]
fn user_of(file: &Path) -> Option<String> {
    use std::os::unix::fs::MetadataExt as _;
    let id = fs::metadata(file).ok()?.uid().to_string();
    let users = fs::read_to_string("/etc/passwd").ok()?;
    users.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)? == id).then(|| name.to_owned())
    })
}

#[cfg(not(unix))]
fn user_of(_file: &Path) -> Option<String> {
    None
}
