//! Binds the sockets of a member before the member starts.
//!
//! A socket is bound once and never closed in between, so no other program can take its port.

use super::NodeError;
use crate::config::{Config, MemberConfig};
use std::{
    collections::HashSet,
    net::{SocketAddr, TcpListener},
};

const PEER_ADVICE: &str = "give this member another `peer` address in the config";

/// The setting with which a user chooses other ports for clients.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PortChoice {
    /// By a flag: one process runs all members.
    Flag,
    /// In the config.
    Config,
}

impl PortChoice {
    fn advice(self) -> &'static str {
        match self {
            Self::Flag => "choose another port with `--port`",
            Self::Config => "give this member another `rpc` address in the config",
        }
    }
}

/// The bound sockets of a member, non-blocking for tokio.
#[derive(Debug)]
pub(crate) struct Listeners {
    /// For clients.
    pub(crate) rpc: TcpListener,
    /// The address for clients, with the port that the system chose for 0.
    pub(crate) rpc_address: SocketAddr,
    /// Further sockets for clients.
    pub(crate) more_rpc: Vec<TcpListener>,
    /// For peers; `None` for a single node.
    pub(crate) peer: Option<TcpListener>,
    /// The address for peers.
    pub(crate) peer_address: Option<SocketAddr>,
}

impl Listeners {
    /// Binds the sockets of a member.
    pub(crate) fn bind(
        config: &Config,
        member: &MemberConfig,
        choice: PortChoice,
    ) -> Result<Self, NodeError> {
        let name = &member.member.name;
        let open = |address, purpose, advice| {
            listen(address).map_err(|source| NodeError::Listen {
                member: name.clone(),
                purpose,
                address,
                source,
                advice,
            })
        };
        let (rpc, rpc_address) = open(config.rpc_bind(member), "clients", choice.advice())?;
        // `localhost` and `127.0.0.1` are one address.
        let mut bound = HashSet::from([rpc_address.ip()]);
        let more_hosts = config
            .server
            .host
            .iter()
            .skip(1)
            .filter(|host| bound.insert(**host));
        let more_rpc = more_hosts.map(|host| {
            let address = SocketAddr::new(*host, rpc_address.port());
            Ok(open(address, "clients", choice.advice())?.0)
        });
        let more_rpc = more_rpc.collect::<Result<_, NodeError>>()?;
        let peer = (config.members.len() > 1)
            .then(|| open(config.peer_bind(member), "peers", PEER_ADVICE))
            .transpose()?;
        let (peer, peer_address) = peer.unzip();
        Ok(Self {
            rpc,
            rpc_address,
            more_rpc,
            peer,
            peer_address,
        })
    }

    /// Replaces ports 0 in the config with those that the system chose.
    pub(crate) fn settle(&self, config: &mut Config, index: usize) {
        let Some(member) = config.members.get_mut(index) else {
            return;
        };
        let settle = |address: &mut String, bound: SocketAddr| {
            if let Some(host) = address.strip_suffix(":0") {
                *address = format!("{host}:{}", bound.port());
            }
        };
        settle(&mut member.member.rpc_address, self.rpc_address);
        if let Some(bound) = self.peer_address {
            settle(&mut member.member.peer_address, bound);
        }
    }
}

fn listen(address: SocketAddr) -> std::io::Result<(TcpListener, SocketAddr)> {
    // macOS and Windows let 127.0.0.1 bind beside another program's 0.0.0.0, such as Docker's.
    if !cfg!(target_os = "linux") && is_served(address) {
        // Programs recognize a taken port by the system's own message for `EADDRINUSE`.
        let code = if cfg!(windows) { 10048 } else { 48 };
        return Err(std::io::Error::from_raw_os_error(code));
    }
    let listener = TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    let bound = listener.local_addr()?;
    Ok((listener, bound))
}

/// Returns whether a program on this machine accepts connections at a loopback address.
fn is_served(address: SocketAddr) -> bool {
    // Windows needs seconds to report a closed port.
    let patience = std::time::Duration::from_millis(20);
    address.port() != 0
        && address.ip().is_loopback()
        && std::net::TcpStream::connect_timeout(&address, patience).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_served_while_a_program_listens_there() {
        let (listener, address) = listen(([127, 0, 0, 1], 0).into()).expect("a port is free");
        assert!(is_served(address));
        drop(listener);
        assert!(!is_served(address));
    }
}
