//! Lists all methods: those of a chain, and those that create and delete endpoints.

use super::{baselines, branches, chains, chaos, relay};
use crate::{
    context::call::{Call, RpcResult},
    methods::{
        self,
        table::{Method, methods},
    },
    protocol::format::Json,
};
use std::collections::{BTreeSet, HashMap};

const METHODS: &[Method] = methods![
    read "rpc_modules" => modules;
];

static TABLES: &[&[Method]] = &[
    baselines::METHODS,
    branches::methods::METHODS,
    chains::METHODS,
    chaos::methods::METHODS,
    relay::METHODS,
    METHODS,
];

/// Returns all methods.
pub(crate) fn all() -> impl Iterator<Item = &'static Method> {
    methods::all().chain(TABLES.iter().copied().flatten())
}

/// Returns the names of all methods, with aliases.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    all().flat_map(|method| method.names.iter().copied())
}

/// Returns all methods by name, with aliases.
pub(crate) fn by_name() -> HashMap<&'static str, &'static Method> {
    let names = |method: &'static Method| method.names.iter().map(move |name| (*name, method));
    all().flat_map(names).collect()
}

/// Returns the namespaces, each with the version `1.0`, as geth does.
async fn modules(_: Call) -> RpcResult {
    let namespaces: BTreeSet<&str> = names().filter_map(|name| name.split('_').next()).collect();
    Ok(Json::object(|o| {
        for namespace in namespaces {
            o.text(namespace, "1.0");
        }
    }))
}

#[cfg(test)]
mod tests;
