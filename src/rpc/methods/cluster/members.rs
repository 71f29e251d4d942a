//! `cluster_addMember` and related methods: change the members.
//!
//! Any node accepts the methods, and the leader decides. A member is given by name or id. These are not Ethereum
//! methods, so numbers are JSON numbers.

use super::status::{leader_of, member_fields};
use crate::{
    context::access::Access,
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, List, Object},
        jsonrpc::string,
        params::{Argument, Fields, Input},
    },
};
use alloy::primitives::hex;
use ed25519_dalek::VerifyingKey;
use praline_replica::{
    api::{ClusterStatus, MemberChange, MembershipError},
    backup::public_rules,
};
use praline_types::{Member, MemberId, PublicKey};
use serde_json::json;

pub(super) const METHODS: &[Method] = methods![
    read "cluster_members" => members;
    read "cluster_identity" => identity;
    admin "cluster_addMember" => add_member;
    admin "cluster_promoteMember" => promote_member;
    admin "cluster_removeMember" => remove_member;
    admin "cluster_transferLeader" => transfer_leadership_to;
];

const OBJECT: &str = "a member is `{name, publicKey, peer, rpc}` or `enode://KEY@host:port?raftport=PORT`, KEY being 64 hex \
                      digits of ed25519";

impl From<MembershipError> for RpcError {
    fn from(error: MembershipError) -> Self {
        let message = error.to_string();
        match error {
            MembershipError::NotLeader { .. } | MembershipError::NoMajority { .. } => {
                Self::limit_exceeded(message)
            }
            MembershipError::Uncertain | MembershipError::Stopped(_) => Self::uncertain(message),
            MembershipError::Unknown { .. }
            | MembershipError::Taken { .. }
            | MembershipError::Name(_)
            | MembershipError::Unreachable { .. } => Self::invalid_argument(0, message),
            _ => Self::server(message),
        }
    }
}

/// Lists all members in this node's log.
async fn members(status: ClusterStatus) -> RpcResult {
    Ok(Json::build(|out| {
        List::write(out, |list| {
            for member in &status.members {
                Object::write(list.next(), |o| member_fields(o, member));
            }
        });
    }))
}

/// Returns the digests that a new machine's config must match. They are not secret. With `true`, also returns the
/// chain's initial spec and accounts.
async fn identity(call: Call, with_rules: Option<bool>) -> RpcResult {
    let Some(identity) = call.node.identity else {
        return Err(RpcError::server("this server belongs to no cluster"));
    };
    let chain = call.backend.local();
    let is_admin = call.check_access_for(call.method, Access::Admin).is_ok();
    let first = with_rules.unwrap_or_default().then(|| {
        let spec = chain.configured_spec();
        let accounts: Vec<_> = spec
            .accounts
            .iter()
            .map(|account| account.address)
            .collect();
        json!({"digest": identity.cluster_id, "accounts": accounts, "rules": public_rules(spec)})
    });
    Ok(Json::object(|o| {
        if let Some(first) = &first {
            o.text("firstRules", &first.to_string());
        }
        o.data("clusterId", identity.cluster_id);
        o.data("founders", identity.founders);
        o.number("genesisTimestamp", identity.genesis_timestamp);
        if is_admin {
            let (rules, kept) = (&call.node.rules, call.backend.kept_history());
            let mut config = json!(rules.values);
            let mut copied = json!(rules.config.copied);
            for values in [&mut config, &mut copied] {
                if let Some(endpoint) = values.get_mut("server.rpc_endpoint") {
                    *endpoint = json!(call.shown_endpoint());
                }
            }
            config["storage.keep_history"] = json!(kept.blocks.map(|window| window.to_string()));
            config["storage.prune_wait_seconds"] = json!(kept.wait_seconds);
            let is_logged =
                chain.adopted().is_some() && chain.policy().knows(call.backend.status().node);
            let settings = is_logged.then(|| chain.policy().values());
            for (key, value) in [
                ("config", config),
                ("memberConfig", copied),
                ("settings", json!(settings)),
            ] {
                o.key(key).extend(value.to_string().bytes());
            }
        }
    }))
}

/// A new member. Without a name, it gets the first free `nodeN`.
#[derive(Debug)]
pub(super) struct NewMember {
    name: Option<String>,
    public_key: PublicKey,
    peer_address: String,
    rpc_address: String,
}

impl Argument for NewMember {
    fn read(json: Input<'_>) -> Result<Self, String> {
        match string(json.text) {
            Some(url) => from_enode(&url),
            None => from_object(json),
        }
    }
}

/// Returns this node's status once it has every change that another node may have acknowledged.
async fn current_status(call: &Call) -> Result<ClusterStatus, RpcError> {
    call.chain().await?;
    Ok(call.backend.status())
}

/// Adds a member, as a voter or as a learner.
pub(super) async fn add(
    call: &Call,
    new: NewMember,
    voter: bool,
) -> Result<(MemberId, Member), RpcError> {
    let name = match new.name {
        Some(name) => name,
        None => free_name(&current_status(call).await?),
    };
    let member = Member {
        name,
        public_key: new.public_key,
        peer_address: new.peer_address,
        rpc_address: new.rpc_address,
    };
    let change = MemberChange::Add {
        member: member.clone(),
        voter,
    };
    Ok((call.backend.change_members(change).await?, member))
}

/// Adds a learner (or a voter, with `true`), and returns the member with its id.
async fn add_member(call: Call, new: NewMember, voter: Option<bool>) -> RpcResult {
    let voter = voter.unwrap_or_default();
    let (id, member) = add(&call, new, voter).await?;
    Ok(Json::object(|o| {
        o.number("id", id);
        o.text("name", &member.name);
        o.text("publicKey", &member.public_key.to_string());
        o.text("role", if voter { "follower" } else { "learner" });
        o.text("peerAddress", &member.peer_address);
        o.text("rpcAddress", &member.rpc_address);
    }))
}

/// A member, by name or id.
pub(super) enum MemberKey {
    Name(String),
    Id(MemberId),
}

impl Argument for MemberKey {
    fn read(json: Input<'_>) -> Result<Self, String> {
        match string(json.text) {
            Some(name) => Ok(Self::Name(name.into_owned())),
            None => MemberId::read(json).map(Self::Id),
        }
    }
}

impl MemberKey {
    async fn name(self, call: &Call) -> Result<String, RpcError> {
        let id = match self {
            Self::Name(name) => return Ok(name),
            Self::Id(id) => id,
        };
        // In an older status, the id could be missing, or have a name that a new member has taken since.
        let status = current_status(call).await?;
        let member = status.members.iter().find(|member| member.id == id);
        member
            .map(|member| member.member.name.clone())
            .ok_or_else(|| {
                let problem = format!("there is no member with the id {id}");
                RpcError::invalid_argument(0, problem)
            })
    }
}

/// Promotes a learner that has caught up with the log.
pub(super) async fn promote_member(call: Call, member: MemberKey) -> RpcResult {
    let name = member.name(&call).await?;
    let change = MemberChange::Promote(name);
    call.backend.change_members(change).await?;
    Ok(Json::bool(true))
}

/// Removes a member, and revokes the access of its key.
pub(super) async fn remove_member(call: Call, member: MemberKey) -> RpcResult {
    let name = member.name(&call).await?;
    let change = MemberChange::Remove(name);
    call.backend.change_members(change).await?;
    Ok(Json::bool(true))
}

/// Transfers leadership to the given member, or to any member if none is given. Returns the new leader.
async fn transfer_leadership_to(call: Call, to: Option<MemberKey>) -> RpcResult {
    let to = match to {
        Some(to) => Some(to.name(&call).await?),
        None => None,
    };
    let change = MemberChange::Transfer(to);
    let leader = call.backend.change_members(change).await?;
    let status = call.backend.status();
    let leader = status.members.iter().find(|member| member.id == leader);
    let leader = leader.or_else(|| leader_of(&status));
    Ok(leader.map_or_else(Json::null, |leader| Json::text(&leader.member.name)))
}

fn from_object(json: Input<'_>) -> Result<NewMember, String> {
    if !json.starts_with('{') {
        return Err(OBJECT.to_owned());
    }
    let fields = Fields::parse(json)?;
    let text = |names: &[&str]| -> Result<String, String> {
        fields
            .get(names)?
            .ok_or_else(|| format!("{} is missing: {OBJECT}", names[0]))
    };
    Ok(NewMember {
        name: Some(text(&["name"])?),
        public_key: public_key(&text(&["publicKey"])?)?,
        peer_address: address(&text(&["peer", "peerAddress"])?)?,
        rpc_address: address(&text(&["rpc", "rpcAddress"])?)?,
    })
}

/// Parses `enode://KEY@host:port?raftport=PORT&rpcport=PORT&name=NAME`. Peers use the Raft port, which defaults to the
/// first one. Without an RPC port it is 0, which means unknown.
fn from_enode(url: &str) -> Result<NewMember, String> {
    let rest = url.strip_prefix("enode://").ok_or(OBJECT)?;
    let (key, rest) = rest.split_once('@').ok_or(OBJECT)?;
    let (place, query) = rest.split_once('?').unwrap_or((rest, ""));
    let place = address(place.trim_end_matches('/'))?;
    let (host, _) = place.rsplit_once(':').ok_or(OBJECT)?;
    let (mut peer_address, mut rpc_address) = (place.clone(), format!("{host}:0"));
    let mut name = None;
    for (field, value) in form_urlencoded::parse(query.as_bytes()) {
        match &*field {
            "raftport" => peer_address = address(&format!("{host}:{value}"))?,
            "rpcport" => rpc_address = address(&format!("{host}:{value}"))?,
            "name" => name = Some(value.into_owned()),
            _ => {}
        }
    }
    Ok(NewMember {
        name,
        public_key: public_key(key)?,
        peer_address,
        rpc_address,
    })
}

fn free_name(status: &ClusterStatus) -> String {
    let is_taken = |name: &str| status.members.iter().any(|peer| peer.member.name == name);
    let mut number = status.members.len() + 1;
    while is_taken(&format!("node{number}")) {
        number += 1;
    }
    format!("node{number}")
}

pub(super) fn public_key(text: &str) -> Result<PublicKey, String> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    let mut bytes = [0; 32];
    let is_hex = hex::decode_to_slice(digits, &mut bytes).is_ok();
    if !is_hex || VerifyingKey::from_bytes(&bytes).is_err() {
        let shown: String = text.chars().take(140).collect();
        return Err(format!(
            "`{shown}` is not an ed25519 public key (64 hex digits); create a pair with `praline keys`"
        ));
    }
    Ok(PublicKey(bytes))
}

/// Parses `host:port`, with an IPv6 host in brackets.
fn address(text: &str) -> Result<String, String> {
    let shown: String = text.chars().take(140).collect();
    let invalid = || format!("`{shown}` is not an address; write it as `host:port`");
    let (host, port) = text.rsplit_once(':').ok_or_else(invalid)?;
    let bare = match host.strip_prefix('[') {
        Some(rest) => rest.strip_suffix(']').ok_or_else(invalid)?,
        None => host,
    };
    let is_host = !bare.is_empty()
        && bare.len() <= 253
        && !bare.contains(['/', ' ', '@', '[', ']'])
        && (host.starts_with('[') || !bare.contains(':'))
        && !bare.chars().any(char::is_control);
    if !is_host || port.parse::<u16>().is_err() {
        return Err(invalid());
    }
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests;
