//! Passes calls about a branch or a chaos URL to the member that has it, and gathers lists from all members.
//!
//! *Invariants.* A node's own name comes first. A relayed call is not relayed again, and needs the rights of both members.

use super::{METHODS as ALL, branches, chains, urls::Urls};
use crate::{
    context::{
        access::Client,
        call::{Call, RpcResult},
        caller::{Caller, Grant},
        peers::{Message, Name, QUICK, RelayedCall, ask, ask_all},
    },
    methods::{
        forked, status_json,
        table::{Method, methods},
    },
    protocol::{error::RpcError, format::Json},
};
use alloy::primitives::Bytes;
use futures::StreamExt as _;
use praline_replica::peers::{Peer, Peers};
use serde_json::{Value, json, value::RawValue};
use std::{collections::HashMap, sync::Arc, time::Duration};

pub(super) const METHODS: &[Method] = methods![
    read "cluster_statuses" => statuses;
];

/// The time limit of a relayed call. `chaos_check` may search a long chain.
const CALL_LIMIT: Duration = Duration::from_mins(1);

/// The JSON of a result or of an error.
type Outcome = Result<Bytes, Bytes>;

impl Urls {
    /// Returns whether a name is one of this node's.
    pub(crate) fn has(&self, name: &Name) -> bool {
        match name {
            Name::Branch(name) => self.branches.get(name).is_ok(),
            Name::Chaos(name) => self.providers.get(name).is_ok(),
        }
    }

    /// Runs a call that another member has received.
    pub(crate) async fn serve_relayed(&self, relayed: RelayedCall) -> Outcome {
        let context = self.main.context();
        let run = async {
            let (name, method) = ALL
                .get_key_value(&*relayed.method)
                .ok_or_else(|| RpcError::method_not_found(&relayed.method))?;
            let mut grant = None;
            if let Some(token) = &relayed.token {
                // The token may be newer than this member's chain. Without a majority, it counts as it is known.
                let issuer = context
                    .node
                    .debugger
                    .contracts
                    .main()
                    .unwrap_or_else(|| Arc::clone(&context.backend));
                grant = Grant::named(token, &issuer);
                if grant.is_none() {
                    context.chain().await?;
                    grant = Some(
                        Grant::named(token, &issuer)
                            .ok_or_else(|| RpcError::unauthorized("the token was revoked"))?,
                    );
                }
            }
            let quota = context
                .node
                .workers
                .quota(relayed.group.with_token(grant.is_some()));
            let caller = Caller {
                client: relayed.client,
                is_owner: false,
                is_remote: relayed.client != Client::Local,
                grant: grant.map(Arc::new),
                threads: Arc::clone(&quota.threads),
                quota: Arc::clone(quota),
                server_url: relayed.server_url.as_deref().map(Arc::from),
                front: Some(relayed.front),
                ..Caller::local(context)
            };
            context.node.policy().check(name, method.access, &caller)?;
            let (mut call, _cancel) = Call::new(context, name, &caller);
            call.allowance = method.allowance();
            let result = forked::run(method, call, relayed.params.as_deref()).await;
            // The other member gets no cause with which it could choose the code itself.
            result.map_err(|error| {
                if method.writes() {
                    error.unretried()
                } else {
                    error
                }
            })
        };
        let result = run.await;
        result
            .map(|json| json.into_bytes().into())
            .map_err(|error| error.to_json().into())
    }
}

/// Returns the named chains that another member has in memory. Members of 0.4.0 understand this request, too.
#[cfg(feature = "server")]
pub(crate) async fn awake_chains(
    main: &Arc<crate::context::Context>,
    peers: &Peers,
) -> std::collections::BTreeSet<String> {
    let (call, _cancel) = Call::new(main, "", &Caller::local(main));
    let message = message(&call, "chain_list", None);
    let responses: Vec<_> = ask_all::<Outcome>(peers, &message, QUICK).collect().await;
    let lists = responses
        .into_iter()
        .filter_map(|(_, list)| serde_json::from_slice::<Vec<Value>>(&list?.ok()?).ok());
    let awake = lists.flatten().filter(|chain| chain["asleep"] == false);
    awake
        .filter_map(|chain| chain["name"].as_str().map(str::to_owned))
        .collect()
}

/// Returns the member that has a name.
pub(crate) async fn owner(peers: &Peers, name: Name) -> Option<Peer> {
    let message = Message::Has(name);
    let mut responses = ask_all(peers, &message, QUICK);
    while let Some((peer, has)) = responses.next().await {
        if has == Some(true) {
            return Some(peer);
        }
    }
    None
}

/// Lists the members that do not respond, if there are any.
pub(crate) fn silent(peers: &Peers) -> Option<String> {
    let silent = peers.all().into_iter().filter(|peer| !peer.responds);
    let names: Vec<_> = silent.map(|peer| peer.name).collect();
    (!names.is_empty()).then(|| names.join(", "))
}

/// Returns whether a method may be about another member's URLs.
pub(super) fn concerns(method: &str) -> bool {
    method.starts_with("branch_") || method.starts_with("chaos_") || method == "chain_create"
}

/// Runs such a method here, as `local` does, or at the member that has the name in its parameters.
pub(super) async fn run(
    call: &Call,
    peers: &Peers,
    params: Option<&str>,
    local: impl Future<Output = RpcResult>,
) -> RpcResult {
    let message = || message(call, call.method, params);
    if matches!(call.method, "branch_list" | "chaos_list") {
        return joined(
            call,
            &local.await?,
            ask_all(peers, &message(), QUICK).collect().await,
        );
    }
    if call.method == "chain_create" {
        let source = copied_branch(call, params).await;
        let elsewhere = source.as_ref().filter(|(urls, name)| !urls.has(name));
        return match elsewhere.and_then(|(urls, name)| Some((urls.main.context().peers()?, name))) {
            Some((peers, name)) => at_owner(peers, name.clone(), &message(), local).await,
            None => local.await,
        };
    }
    let is_own = |name: &Name| Urls::of(&call.context).is_none_or(|urls| urls.has(name));
    let (named, new) = params
        .and_then(|params| names_in(call.method, params))
        .unwrap_or_default();
    // Behind a proxy, one URL would lead to two chains in turn.
    let is_of_gateway = call
        .caller
        .attempt
        .as_ref()
        .is_some_and(|attempt| attempt.is_of_gateway);
    if let Some(new) = new.filter(|_| call.caller.is_forwarded || is_of_gateway)
        && let Some(peer) = owner(peers, new).await
    {
        return Err(RpcError::server(format!(
            "this name exists at {}; reset or delete it, or choose another name",
            peer.name
        )));
    }
    match named.filter(|name| !is_own(name)) {
        Some(name) => at_owner(peers, name, &message(), local).await,
        None => local.await,
    }
}

/// Returns the chain and the branch that a `chain_create` copies. The method itself reports invalid parameters.
async fn copied_branch(call: &Call, params: Option<&str>) -> Option<(Arc<Urls>, Name)> {
    let (Some(Name::Branch(from)), _) = names_in("branch_create", params?)? else {
        return None;
    };
    let (chain, branch) = from.split_once(branches::PREFIX)?;
    call.caller.check_chain(Some(chain)).ok()?;
    let (urls, _) = chains::open(&chains::of(call).ok()?, call, chain)
        .await
        .ok()?;
    Some((urls, Name::Branch(branch.to_owned())))
}

/// Sends a call to the member that has a name. If none has it, `local` gives the result.
async fn at_owner(
    peers: &Peers,
    name: Name,
    message: &Message,
    local: impl Future<Output = RpcResult>,
) -> RpcResult {
    let Some(peer) = owner(peers, name).await else {
        return match peers.isolation().filter(|isolation| isolation.is_partition) {
            Some(isolation) => Err(RpcError::limit_exceeded(isolation.reason)),
            None => local.await.map_err(|error| match silent(peers) {
                Some(names) => error.noting(&format!(
                    "these members do not respond, and may have it: {names}"
                )),
                None => error,
            }),
        };
    };
    match ask::<Outcome>(peers, peer.id, message, CALL_LIMIT).await {
        Some(outcome) => outcome
            .map(|json| Json::raw(Vec::from(json)))
            .map_err(|json| RpcError::from_json(&json)),
        None => Err(RpcError::uncertain(format!(
            "{} has this name, and has stopped responding; the call may have happened",
            peer.name
        ))),
    }
}

fn message(call: &Call, method: &str, params: Option<&str>) -> Message {
    let caller = &call.caller;
    Message::Call(RelayedCall {
        method: method.to_owned(),
        params: params.map(str::to_owned),
        client: caller.client,
        group: call.group().place(),
        token: caller.grant.as_ref().map(|grant| grant.name().to_owned()),
        server_url: caller.server_url.as_deref().map(str::to_owned),
        front: caller.front.unwrap_or(call.node.policy()),
    })
}

/// Returns the existing URL that a call names, and the new one. The method itself reports invalid parameters.
fn names_in(method: &str, params: &str) -> Option<(Option<Name>, Option<Name>)> {
    #[derive(serde::Deserialize)]
    struct Options {
        name: Option<String>,
        from: Option<String>,
        branch: Option<String>,
    }
    let mut first = serde_json::Deserializer::from_str(params.trim_start().strip_prefix('[')?)
        .into_iter::<&RawValue>();
    let first = first.next()?.ok()?.get();
    let kind = if method.starts_with("branch_") {
        Name::Branch
    } else {
        Name::Chaos
    };
    if !method.ends_with("_create") {
        return Some((serde_json::from_str(first).ok().map(kind), None));
    }
    let Options { name, from, branch } = serde_json::from_str(first).ok()?;
    let parent = if method == "branch_create" {
        from
    } else {
        branch
    };
    Some((parent.map(Name::Branch), name.map(kind)))
}

/// Appends the other members' lists to this node's, and names the member of each item.
fn joined(call: &Call, own: &Json, mut others: Vec<(Peer, Option<Outcome>)>) -> RpcResult {
    others.sort_unstable_by_key(|(peer, _)| peer.id);
    let others = others
        .iter()
        .filter_map(|(peer, list)| Some((peer.name.clone(), &list.as_ref()?.as_ref().ok()?[..])));
    let mut all = Vec::<Value>::new();
    for (node, list) in [(call.backend.status().name, own.as_bytes())]
        .into_iter()
        .chain(others)
    {
        let list: Vec<Value> =
            serde_json::from_slice(list).map_err(|error| RpcError::internal(error.to_string()))?;
        let earlier = all.len();
        for mut item in list {
            if all[..earlier]
                .iter()
                .all(|known| known["name"] != item["name"])
            {
                item["node"] = node.as_str().into();
                all.push(item);
            }
        }
    }
    Ok(Json::raw(Value::from(all).to_string()))
}

/// Returns the status of each member, this node's first. That of a member that does not respond is `null`.
async fn statuses(call: Call) -> RpcResult {
    let parsed = |json: &[u8]| serde_json::from_slice::<Value>(json).ok();
    let mut all = vec![
        json!({"node": call.backend.status().name, "status": parsed(status_json(&call).as_bytes())}),
    ];
    if let Some(peers) = call.peers() {
        let message = message(&call, "cluster_status", None);
        let responses =
            ask_all::<Outcome>(peers, &message, QUICK).map(|(peer, status)| (peer.id, status));
        let mut responses: HashMap<_, _> = responses.collect().await;
        for peer in peers.all() {
            let status = responses
                .remove(&peer.id)
                .flatten()
                .and_then(|status| parsed(&status.ok()?));
            all.push(json!({"node": peer.name, "status": status}));
        }
    }
    Ok(Json::raw(Value::from(all).to_string()))
}
