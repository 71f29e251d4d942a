//! Serves the paths of prool's pool of instances, with `--branches`: `/N` is the branch `N` of the main chain.
//!
//! As in prool, the first use makes it, and it stays until it is stopped.

use super::route::Refusal;
use crate::{
    context::{access::Access, call::Call},
    endpoint::{
        Endpoint,
        branches::{Branches, BranchesError, Origin},
    },
};
use hyper::StatusCode;
use serde_json::{Value, json};
use std::sync::Arc;

/// The path at which prool's server says that it runs.
pub(super) const HEALTH: &str = "/healthcheck";
/// The length of an instance's number, digits.
const DIGITS_MAX: usize = 20;

/// Splits a path such as `/7/start` into an instance and the rest.
pub(super) fn instance_of(path: &str) -> Option<(&str, &str)> {
    let path = path.strip_prefix('/')?;
    let (number, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
    let is_number = number.bytes().all(|byte| byte.is_ascii_digit());
    (is_number && (1..=DIGITS_MAX).contains(&number.len())).then_some((number, rest))
}

/// Returns an instance, which is made if there is none. `main`: the client's call at the main chain.
pub(super) async fn started(
    main: &Call,
    branches: &Branches,
    name: &str,
) -> Result<Arc<Endpoint>, Refusal> {
    if let Ok(endpoint) = branches.get(name) {
        return Ok(endpoint);
    }
    check_right(main)?;
    let point = main.backend.branch_point().await;
    let origin = Origin {
        point: point.map_err(BranchesError::from)?,
        parent: None,
        ttl: None,
    };
    match branches.create(main, name, origin) {
        // A client's first requests may arrive together.
        Ok(()) | Err(BranchesError::Exists(_)) => Ok(branches.get(name)?),
        Err(error) => Err(error.into()),
    }
}

/// Runs a command such as `/restart`, and returns the body of its response.
pub(super) async fn command(
    main: &Call,
    branches: &Branches,
    name: &str,
    command: &str,
) -> Result<Value, Refusal> {
    let (stops, starts) = match command {
        "/start" => (false, true),
        "/stop" | "/destroy" => (true, false),
        "/restart" => (true, true),
        // A branch has no process that prints.
        "/messages" => return Ok(json!([])),
        _ => return Err(Refusal::no_resource()),
    };
    check_right(main)?;
    if stops {
        branches.delete(name);
    }
    if !starts {
        return Ok(json!({}));
    }
    started(main, branches, name).await?;
    Ok(json!({ "url": main.url_of(&format!("/{name}")) }))
}

fn check_right(main: &Call) -> Result<(), Refusal> {
    main.check_access_for("branch_create", Access::Cheat)
        .map_err(|_| Refusal {
            status: StatusCode::FORBIDDEN,
            sentence: "starting and stopping a branch needs the right to cheat".to_owned(),
        })
}
