//! Resolves a path to its endpoint. HTTP and WebSocket use the same routing.
//!
//! *Invariant.* A path that looks like a branch path never resolves to the main chain.

use super::pool;
use crate::{
    context::{call::Call, caller::Caller},
    endpoint::{
        Endpoint,
        branches::{self, BranchesError},
        chaos,
    },
    server::shared::Shared,
};
use hyper::StatusCode;
use std::sync::Arc;

/// The end of the path that `praline backup` requests.
pub(super) const BACKUP: &str = "/backup";

/// The target of a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target<'a> {
    /// The main chain. Unless the config sets an endpoint path, any other path leads here.
    Main,
    /// A branch.
    Branch(&'a str),
    /// A chaos URL.
    Chaos(&'a str),
    /// An instance of prool's pool: a branch that is created on first use.
    Instance(&'a str),
    /// A command for such an instance, such as `/stop`.
    Command(&'a str, &'a str),
    /// The path that acquires or releases one of prool's leases.
    Lease(&'a str),
    /// Nothing.
    Unknown,
}

impl<'a> Target<'a> {
    /// Parses a path. Branch paths are relative to the configured endpoint path.
    pub(crate) fn of(path: &'a str, shared: &Shared) -> Self {
        let endpoint = shared.settings().endpoint.as_deref();
        let before = endpoint.unwrap_or_default().trim_end_matches('/');
        let Some(rest) = path.strip_prefix(before) else {
            return Self::Unknown;
        };
        let rest = rest.strip_suffix('/').unwrap_or(rest);
        if let Some(name) = rest.strip_prefix(branches::PREFIX) {
            return Self::Branch(name);
        }
        if let Some(name) = rest.strip_prefix(chaos::PREFIX) {
            return Self::Chaos(name);
        }
        let has_pool = shared.settings().numbered_branches;
        let instance = if has_pool {
            pool::instance_of(rest)
        } else {
            None
        };
        match instance {
            Some((name, "")) => Self::Instance(name),
            Some((name, command)) => Self::Command(name, command),
            None if has_pool && pool::is_of_lease(rest) => Self::Lease(rest),
            // A client has appended an empty name.
            None if [branches::PREFIX, chaos::PREFIX]
                .iter()
                .any(|prefix| prefix.strip_suffix('/') == Some(rest)) =>
            {
                Self::Unknown
            }
            // The page, and so every printed link, ends its path with a slash.
            None if endpoint.is_none() || rest.is_empty() => Self::Main,
            None => Self::Unknown,
        }
    }
}

/// Why a path has no endpoint, as an HTTP status and a message.
#[derive(Debug)]
pub(super) struct RouteError {
    pub(super) status: StatusCode,
    pub(super) message: String,
}

impl RouteError {
    pub(super) fn no_backup() -> Self {
        Self {
            status: StatusCode::NOT_FOUND,
            message: "only the main chain has backups, at the node's plain URL, and they include the named chains; `anvil_dumpState` saves a branch"
                .to_owned(),
        }
    }

    pub(super) fn no_resource() -> Self {
        Self {
            status: StatusCode::NOT_FOUND,
            message: "There is no resource at this path.".to_owned(),
        }
    }
}

impl From<BranchesError> for RouteError {
    fn from(error: BranchesError) -> Self {
        let status = match error {
            BranchesError::Unknown(_) | BranchesError::NoServer => StatusCode::NOT_FOUND,
            BranchesError::TooMany(_) => StatusCode::CONFLICT,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        let message = error.to_string();
        Self { status, message }
    }
}

/// Returns the endpoint of a target. `is_page`: the node's own page asks, which watches a chaos URL without suffering
/// its faults or using up its random numbers.
pub(super) async fn endpoint(
    target: Target<'_>,
    caller: &Caller,
    is_page: bool,
    shared: &Shared,
) -> Result<Arc<Endpoint>, RouteError> {
    let urls = &shared.urls;
    match target {
        Target::Main => Ok(Arc::clone(&urls.main)),
        Target::Branch(path) | Target::Chaos(path) if path.ends_with(BACKUP) => {
            Err(RouteError::no_backup())
        }
        Target::Branch(name) => Ok(urls.branches.get(name)?),
        Target::Chaos(name) => {
            let provider = urls.providers.get(name).map_err(|error| RouteError {
                status: StatusCode::NOT_FOUND,
                message: error.message().to_owned(),
            })?;
            if is_page {
                return Ok(urls.chain(provider.branch.as_deref())?);
            }
            Ok(urls.chaos(provider)?)
        }
        Target::Instance(name) => {
            let (main, _cancel) = Call::new(shared.main(), "", caller);
            pool::started(&main, &urls.branches, name).await
        }
        Target::Command(..) | Target::Lease(_) | Target::Unknown => Err(RouteError::no_resource()),
    }
}
