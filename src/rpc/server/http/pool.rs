//! Serves the paths of prool's pool of instances, with `--branches`: `/N` is the branch `N` of the main chain.
//!
//! As in prool, an instance is created on first use, and lives until it is stopped. A lease is a branch with a random
//! name.

use super::route::{BACKUP, RouteError};
use crate::{
    context::{access::Access, call::Call, host::random},
    endpoint::{
        Endpoint,
        branches::{self, Branches, BranchesError, Origin},
    },
};
use alloy::primitives::hex;
use hyper::{StatusCode, Uri};
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};

/// The path of prool's health check.
pub(super) const HEALTH: &str = "/healthcheck";
/// The maximum number of digits in an instance's number.
const DIGITS_MAX: usize = 20;
const ACQUIRE: &str = "/acquire";
const RELEASE: &str = "/release/";

/// Splits a path such as `/7/start` into an instance and the rest. As in prool, leading zeros are ignored.
pub(super) fn instance_of(path: &str) -> Option<(&str, &str)> {
    let path = path.strip_prefix('/')?;
    let (number, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
    let is_number = number.bytes().all(|byte| byte.is_ascii_digit());
    let name = Some(number.trim_start_matches('0')).filter(|name| !name.is_empty());
    (is_number && (1..=DIGITS_MAX).contains(&number.len())).then_some((name.unwrap_or("0"), rest))
}

/// Returns whether a path acquires or releases a lease.
pub(super) fn is_of_lease(path: &str) -> bool {
    path == ACQUIRE || path.starts_with(RELEASE)
}

/// Returns an instance, and creates it if needed. `main` is the client's call on the main chain.
pub(super) async fn started(
    main: &Call,
    branches: &Branches,
    name: &str,
) -> Result<Arc<Endpoint>, RouteError> {
    if let Ok(endpoint) = branches.get(name) {
        return Ok(endpoint);
    }
    check_right(main)?;
    match create(main, branches, name, None).await {
        // A concurrent request may have created it first.
        Ok(()) | Err(BranchesError::Exists(_)) => Ok(branches.get(name)?),
        Err(error) => Err(error.into()),
    }
}

/// Creates a branch at the head of the main chain.
async fn create(
    main: &Call,
    branches: &Branches,
    name: &str,
    ttl: Option<Duration>,
) -> Result<(), BranchesError> {
    let origin = Origin {
        point: main.backend.branch_point().await?,
        parent: None,
        ttl,
        set: None,
    };
    branches.create(main, name, origin)
}

/// Runs a command such as `/restart`, and returns the body of its response.
pub(super) async fn command(
    main: &Call,
    branches: &Branches,
    name: &str,
    command: &str,
) -> Result<Value, RouteError> {
    let (stops, starts) = match command {
        "/start" => (false, true),
        "/stop" | "/destroy" => (true, false),
        "/restart" => (true, true),
        // A branch is not a process, so it has no output.
        "/messages" => return Ok(json!([])),
        BACKUP => return Err(RouteError::no_backup()),
        _ => return Err(RouteError::no_resource()),
    };
    check_right(main)?;
    if stops {
        branches.delete(name);
    }
    if !starts {
        return Ok(json!({}));
    }
    started(main, branches, name).await?;
    Ok(descriptor(&main.url_of(&format!("/{name}"))))
}

fn name_of(token: &str) -> String {
    format!("lease-{token}")
}

/// Returns the branch of the lease that a path releases.
pub(super) fn released(path: &str) -> Option<String> {
    path.strip_prefix(RELEASE).map(name_of)
}

/// Acquires or releases a lease. Returns the body of the response, which a release does not have.
pub(super) async fn lease(
    main: &Call,
    branches: &Branches,
    path: &str,
) -> Result<Option<Value>, RouteError> {
    check_right(main)?;
    if let Some(name) = released(path) {
        let existed = branches.delete(&name);
        return existed.then_some(None).ok_or_else(RouteError::no_resource);
    }
    let token = random::<16>(&*main.node.host).map_err(|error| RouteError {
        status: StatusCode::SERVICE_UNAVAILABLE,
        message: error.message().to_owned(),
    })?;
    let token = hex::encode(token);
    let name = name_of(&token);
    // A test that crashes never releases its lease.
    let ttl = Some(main.node.limits().branch_idle).filter(|ttl| !ttl.is_zero());
    create(main, branches, &name, ttl).await?;
    let mut body = descriptor(&main.url_of(&format!("{}{name}", branches::PREFIX)));
    body["token"] = token.into();
    Ok(Some(body))
}

/// Describes an instance as prool does. All instances share the node's host and port, so only `url` selects one.
fn descriptor(url: &str) -> Value {
    let uri: Uri = url.parse().unwrap_or_default();
    let protocol = uri.scheme_str().unwrap_or("http");
    let default_port = if protocol == "https" { 443 } else { 80 };
    let (host, port) = (uri.host(), uri.port_u16().unwrap_or(default_port));
    let endpoint = json!({ "host": host, "port": port, "protocol": protocol });
    json!({ "url": url, "host": host, "port": port, "endpoints": { "default": endpoint } })
}

fn check_right(main: &Call) -> Result<(), RouteError> {
    main.check_access_for("branch_create", Access::Cheat)
        .map_err(|_| RouteError {
            status: StatusCode::FORBIDDEN,
            message: "starting and stopping a branch needs the right to cheat".to_owned(),
        })
}
