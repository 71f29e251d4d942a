//! Checks the members of a cluster: names, addresses and keys must be unique.

use super::{
    Config, MEMBERS_MAX, MemberConfig,
    document::Key,
    error::{ConfigError, Place, Problem},
    file::MemberSection,
    identity::{self, SecretSource},
    settings::Provenance,
};
use ed25519_dalek::SigningKey;
use praline_consensus::is_member_name;
use praline_net::tcp::RELAY_PREFIX;
use praline_types::{Member, MemberId, PublicKey, split_address};
use std::{collections::HashMap, path::Path};

/// The default address of the relay, as in the original demo.
pub(super) const RELAY_ADDRESS: &str = "127.0.0.1:3000";
/// The address of a member that is reached through the relay.
const RELAY: &str = "relay";

/// Returns the port of a checked address.
pub(super) fn port_of(address: &str) -> u16 {
    split_address(address).map_or(0, |(_, port)| port)
}

impl Config {
    /// Assigns the ports `port`, `port` + 1, … to the members' servers; 0 lets the system choose. Peer ports are free
    /// ones, so that clusters never share them.
    pub(crate) fn listen_from(&mut self, port: u16) -> Result<(), ConfigError> {
        let members = self.members.len();
        for (index, member) in self.members.iter_mut().enumerate() {
            let step = if port == 0 { 0 } else { index as u16 };
            let own = port.checked_add(step).ok_or(ConfigError::Invalid {
                place: Place::Flag("--port"),
                problem: Problem::PortRange { port, members },
            })?;
            member.member.rpc_address = with_port(&member.member.rpc_address, own);
            member.member.peer_address = with_port(&member.member.peer_address, 0);
        }
        Ok(())
    }

    /// Turns the last `count` tab members into native ones, with consecutive local ports from the given ones.
    pub(crate) fn run_natively(&mut self, count: usize, peer_port: u16, rpc_port: u16) {
        let tabs = self
            .members
            .iter_mut()
            .rev()
            .filter(|member| member.is_tab());
        for (member, step) in tabs.take(count).zip(0..) {
            member.member.peer_address = format!("127.0.0.1:{}", peer_port + step);
            member.member.rpc_address = format!("127.0.0.1:{}", rpc_port + step);
        }
    }

    /// Sets the relay's port for tabs.
    pub(crate) fn set_relay_port(&mut self, port: u16) {
        for member in self.members.iter_mut().filter(|member| member.is_tab()) {
            member.member.peer_address = with_port(&member.member.peer_address, port);
        }
    }

    /// Replaces the members with `node1`, `node2`, … on this machine, with these ed25519 secret keys.
    pub(crate) fn set_members(&mut self, secrets: &[[u8; 32]]) {
        let members = secrets.iter().zip(1..).map(|(secret, id)| {
            let key = SigningKey::from_bytes(secret);
            MemberConfig {
                id,
                member: Member {
                    name: format!("node{id}"),
                    public_key: identity::public_key_of(&key),
                    peer_address: "127.0.0.1:0".to_owned(),
                    rpc_address: "127.0.0.1:0".to_owned(),
                },
                secret: SecretSource::Generated(key),
            }
        });
        self.members = members.collect();
        self.founders = None;
    }
}

impl MemberConfig {
    /// Returns whether the member runs in a browser tab, behind the relay.
    pub(crate) fn is_tab(&self) -> bool {
        self.member.peer_address.starts_with(RELAY_PREFIX)
    }
}

fn with_port(address: &str, port: u16) -> String {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    format!("{host}:{port}")
}

/// Checks all members; relative key files are relative to `dir`.
pub(super) fn resolve(
    sections: Vec<MemberSection>,
    dir: &Path,
    relay: &str,
    origins: &Provenance<'_>,
) -> Result<Vec<MemberConfig>, ConfigError> {
    if sections.len() > MEMBERS_MAX {
        let key = Key::in_item("member", MEMBERS_MAX, "");
        return Err(origins.invalid(key, Problem::TooManyMembers(sections.len())));
    }
    let mut seen = Seen::default();
    let mut members = Vec::with_capacity(sections.len());
    for (index, section) in sections.into_iter().enumerate() {
        let at = |name| Key::in_item("member", index, name);
        seen.add(index, &section)
            .map_err(|(name, problem)| origins.invalid(at(name), problem))?;
        let public_key = identity::parse_public_key(&section.public_key)
            .map_err(|problem| origins.invalid(at("public_key"), problem))?;
        seen.add_key(public_key, &section.name)
            .map_err(|problem| origins.invalid(at("public_key"), problem))?;
        let secret = secret_of(&section, public_key, dir)
            .map_err(|(name, problem)| origins.invalid(at(name), problem))?;
        let member = Member {
            name: section.name,
            public_key,
            peer_address: match section.peer.as_str() {
                RELAY => format!("{RELAY_PREFIX}{relay}"),
                _ => section.peer,
            },
            rpc_address: section.rpc,
        };
        let id = section.id.unwrap_or(index as MemberId + 1);
        seen.add_id(id, &member.name)
            .map_err(|problem| origins.invalid(at("id"), problem))?;
        members.push(MemberConfig { id, member, secret });
    }
    Ok(members)
}

fn secret_of(
    section: &MemberSection,
    public_key: PublicKey,
    dir: &Path,
) -> Result<SecretSource, (&'static str, Problem)> {
    match (&section.secret_key, &section.key_file) {
        (Some(_), Some(_)) => Err(("key_file", Problem::TwoSecrets)),
        (Some(text), None) => identity::parse_secret_key(text)
            .and_then(|key| identity::check_pair(&key, public_key).map(|()| key))
            .map(SecretSource::InFile)
            .map_err(|problem| ("secret_key", problem)),
        (None, Some(path)) => Ok(SecretSource::KeyFile(dir.join(path))),
        (None, None) => Ok(SecretSource::Elsewhere),
    }
}

/// The names, addresses and keys of earlier members.
#[derive(Debug, Default)]
struct Seen {
    names: HashMap<String, usize>,
    addresses: HashMap<String, String>,
    keys: HashMap<PublicKey, String>,
    ids: HashMap<MemberId, String>,
}

impl Seen {
    fn add(
        &mut self,
        index: usize,
        section: &MemberSection,
    ) -> Result<(), (&'static str, Problem)> {
        let name = &section.name;
        if !is_member_name(name) {
            return Err(("name", Problem::Name(name.clone())));
        }
        if self.names.insert(name.clone(), index).is_some() {
            return Err(("name", Problem::DuplicateName(name.clone())));
        }
        if section.peer == RELAY && section.rpc.is_empty() {
            return Ok(());
        }
        for (key, address, what) in [
            ("peer", &section.peer, "peer address"),
            ("rpc", &section.rpc, "RPC address"),
        ] {
            let Some((_, port)) = split_address(address) else {
                return Err((key, Problem::Address(address.clone())));
            };
            let mine = format!("{what} of {name}");
            // Port 0 lets the system choose, so it never clashes.
            let other = (port != 0).then(|| self.addresses.insert(address.clone(), mine));
            if let Some(Some(other)) = other {
                return Err((
                    key,
                    Problem::DuplicateAddress {
                        address: address.clone(),
                        other,
                    },
                ));
            }
        }
        Ok(())
    }

    fn add_id(&mut self, id: MemberId, name: &str) -> Result<(), Problem> {
        match self.ids.insert(id, name.to_owned()) {
            Some(other) => Err(Problem::DuplicateId(id, other)),
            None => Ok(()),
        }
    }

    fn add_key(&mut self, key: PublicKey, name: &str) -> Result<(), Problem> {
        match self.keys.insert(key, name.to_owned()) {
            Some(other) => Err(Problem::DuplicateKey(other)),
            None => Ok(()),
        }
    }
}
