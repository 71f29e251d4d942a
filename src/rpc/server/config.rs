//! Defines the settings of a server, and the config section `[server]`. Each setting is a field.

use super::http::{client::host_name, origins::Origins, owner::Owner};
use crate::{
    context::{
        access::Anonymous,
        node::{ClusterIdentity, Restart},
        own_keys::GivenKeys,
        report::{request_log::OnRequest, usage::DiskUsage},
        rules::SharedConfig,
        settings::RpcSettings,
        wallets::ClientMemory,
    },
    debugger::{
        meter::Measures,
        printer::{Print, Traces},
    },
    protocol::{
        error::{ErrorProfile, Failures},
        like::Like,
        limits::{Amount, CallGas, Limits, table},
    },
};
use praline_replica::faults::Control;
use prometheus_client::collector::Collector;
use reqwest::Url;
use serde::{Deserialize, Deserializer, de};
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    num::{NonZeroU32, NonZeroU64},
    path::PathBuf,
    sync::Arc,
};
use tokio::sync::watch;

/// Host names by which this machine and its containers reach it.
const LOCAL_NAMES: [&str; 3] = [
    "localhost",
    "host.docker.internal",
    "host.containers.internal",
];

/// The address of the server.
#[derive(Debug)]
pub enum Listen {
    /// An address; port 0 selects a free one.
    Address(SocketAddr),
    /// A bound socket.
    Bound(std::net::TcpListener),
}

/// The host names at which clients may reach a server, as protection against DNS rebinding. IP
/// addresses are always allowed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hosts {
    /// The names that can only mean this server.
    pub own: Vec<String>,
    /// Whether other names are accepted, too. Pages at those names are still foreign.
    pub accepts_others: bool,
    /// Whether the user has listed the names.
    pub is_chosen: bool,
}

impl Default for Hosts {
    fn default() -> Self {
        Self {
            own: LOCAL_NAMES.map(str::to_owned).into(),
            accepts_others: true,
            is_chosen: false,
        }
    }
}

impl Hosts {
    /// Returns whether a `Host` header can only mean this server.
    pub(crate) fn is_own(&self, host: &str) -> bool {
        let name = host_name(host);
        self.own.iter().any(|own| own.eq_ignore_ascii_case(name)) || name.parse::<IpAddr>().is_ok()
    }

    /// Returns whether a `Host` header is accepted. Simple scripts send none.
    pub fn accept(&self, host: &str) -> bool {
        self.accepts_others || host.is_empty() || self.is_own(host)
    }
}

/// The settings of a server, with the sockets, files and printers of its member.
#[derive(derive_more::Debug)]
pub struct RpcConfig {
    /// The settings that need no server.
    pub settings: RpcSettings,
    /// The main address.
    pub listen: Listen,
    /// Additional bound sockets.
    pub more_listeners: Vec<std::net::TcpListener>,
    /// The web pages that may use the server.
    pub origins: Origins,
    /// The accepted values of `Host`.
    pub hosts: Hosts,
    /// A project, or a directory of a compiler's artifacts. An empty path means none, whatever `like` is.
    pub artifacts: Option<PathBuf>,
    /// Restarts killed members of this process.
    pub restart: Option<Restart>,
    /// The path of the IPC socket.
    pub ipc: Option<PathBuf>,
    /// The owner's secret.
    pub owner: Option<Owner>,
    /// The kinds of the keys, or `None` if all are test keys.
    pub keys: Option<GivenKeys>,
    /// Additional metrics for `GET /metrics`.
    pub collectors: Vec<Box<dyn Collector>>,
    /// The identity of the cluster, or `None` if it is not published.
    pub identity: Option<ClusterIdentity>,
    /// Fault injection, or `None` if it is not allowed.
    pub faults: Option<Arc<Control>>,
    /// The receiver of contracts' `console.log`. With `None`, the output is not collected at all.
    pub console: Option<Print>,
    /// The settings for printed traces. With `None`, no traces are collected.
    pub traces: Option<Traces>,
    /// The receiver of Solidity stack traces, which need known contracts.
    pub stack_traces: Option<Print>,
    /// The log of calls.
    #[debug(skip)]
    pub on_request: OnRequest,
    /// What the server measures; see [`RpcServer::reports`](super::RpcServer::reports).
    pub measures: Measures,
    /// Restores the filters of the previous run, and records what clients see of this one.
    pub client_memory: Option<Arc<ClientMemory>>,
    /// The values of the config that concern other members.
    pub shared: SharedConfig,
    /// The node's directory, or `None` if the data is in memory.
    pub dir: Option<PathBuf>,
    /// The figures of the data directory, or `None` if the data is in memory.
    pub disk: Option<watch::Receiver<DiskUsage>>,
    /// The port of the gateway that runs in the same process.
    pub gateway_port: Option<u16>,
}

impl RpcConfig {
    /// Creates the default settings, which accept all host names.
    pub fn new(listen: Listen) -> Self {
        Self {
            settings: RpcSettings::default(),
            listen,
            more_listeners: Vec::new(),
            origins: Origins::default(),
            hosts: Hosts::default(),
            artifacts: None,
            restart: None,
            ipc: None,
            faults: None,
            identity: None,
            collectors: Vec::new(),
            owner: None,
            keys: None,
            console: None,
            traces: None,
            stack_traces: None,
            on_request: Arc::new(|_: &str| {}),
            measures: Measures::default(),
            client_memory: None,
            shared: SharedConfig::default(),
            dir: None,
            disk: None,
            gateway_port: None,
        }
    }
}

/// Defines the section, with a key for each row of the table of limits.
macro_rules! server_config {
    ($($(#[doc = $doc:literal])+ $field:ident: $_type:ty, $key:ident: $key_type:ty = $default:expr, $_parts:expr;)*) => {
        /// The settings of the server. `chain-config/cluster.toml` explains the keys to users.
        #[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
        #[serde(deny_unknown_fields, default)]
        #[allow(clippy::struct_excessive_bools)] // independent switches
        pub struct ServerConfig {
            /// The addresses of this machine for listening, all with the same port.
            #[serde(deserialize_with = "hosts")]
            pub host: Vec<IpAddr>,
            /// Whether web pages may call.
            pub cors: bool,
            /// The origins that are allowed besides local ones: `*`, or a list with commas.
            #[serde(deserialize_with = "origins")]
            pub allow_origin: String,
            /// The host names that pages may use, in addition to IP addresses and the names of this machine.
            #[serde(deserialize_with = "names")]
            pub allowed_hosts: Option<Vec<String>>,
            /// The only path at which requests are served.
            #[serde(deserialize_with = "endpoint")]
            pub rpc_endpoint: Option<String>,
            /// Whether WebSocket connections are accepted.
            pub websockets: bool,
            /// Whether the cluster's web page is served to browsers.
            pub page: bool,
            /// The IPC socket path of the first member. The others have `-2`, `-3`, … before the extension.
            pub ipc: Option<PathBuf>,
            /// The dev node that this one emulates.
            pub like: Option<Like>,
            /// The style of errors.
            pub errors: ErrorProfile,
            /// Whether a failed transaction returns ganache's error.
            pub vm_errors_on_rpc_response: bool,
            /// Whether a failed transaction returns Hardhat's error.
            pub throw_on_transaction_failures: bool,
            /// The gas limit of calls; `None`: 50 million, or a larger block gas limit.
            pub call_gas_limit: Option<u64>,
            /// Whether paths such as `/1` are branches, as in prool's pool.
            pub branches: bool,
            /// Whether clients may change the chain other than through transactions.
            pub cheats: bool,
            /// Whether clients may inject faults (`cluster_partition` and related methods).
            pub allow_faults: bool,
            /// Whether other machines may change the cluster, take backups and import keys.
            pub allow_remote_admin: bool,
            /// The role of callers without a token, if the user has chosen one.
            pub anonymous: Option<Anonymous>,
            $($(#[doc = $doc])+ pub $key: $key_type,)*
        }

        impl Default for ServerConfig {
            fn default() -> Self {
                Self {
                    host: vec![Ipv4Addr::LOCALHOST.into()],
                    cors: true,
                    allow_origin: String::new(),
                    allowed_hosts: None,
                    rpc_endpoint: None,
                    websockets: true,
                    page: true,
                    ipc: None,
                    like: None,
                    errors: ErrorProfile::default(),
                    vm_errors_on_rpc_response: false,
                    throw_on_transaction_failures: false,
                    call_gas_limit: None,
                    branches: false,
                    cheats: true,
                    allow_faults: false,
                    allow_remote_admin: false,
                    anonymous: None,
                    $($key: Amount::of($default),)*
                }
            }
        }

        impl ServerConfig {
            fn limits(&self) -> Limits {
                let fixed = |least| CallGas { least, is_fixed: true, ..CallGas::default() };
                Limits {
                    $($field: Amount::of(self.$key.number()),)*
                    call_gas: self.call_gas_limit.map_or_else(CallGas::default, fixed),
                    ..Limits::default()
                }
            }
        }
    };
}
table!(server_config);

impl ServerConfig {
    /// Returns the limits for the node's replica.
    pub fn node_limits(&self) -> Arc<praline_chain::limits::NodeLimits> {
        Arc::new(self.limits().of_node())
    }

    /// Returns whether the server listens for other machines.
    pub fn is_open(&self) -> bool {
        self.host.iter().any(|host| !host.is_loopback())
    }

    /// Returns whether clients without a token have less than the role `cheat`.
    pub fn is_restricted(&self) -> bool {
        self.anonymous.unwrap_or_default().is_restricted()
    }

    /// Returns the host names that clients may use, like geth's `--http.vhosts`. A server that
    /// listens for other machines cannot know all its names, so it accepts any unless the config
    /// lists them.
    pub fn names(&self, own: impl IntoIterator<Item = String>) -> Hosts {
        let named = self.allowed_hosts.as_deref();
        let accepts_others = named.map_or(self.is_open(), |all| all.iter().any(|name| name == "*"));
        let is_chosen = named.is_some();
        let named = named.unwrap_or_default().iter();
        let named = named.filter_map(|name| allowed_name(name).ok());
        let usual = LOCAL_NAMES.map(str::to_owned).into_iter();
        Hosts {
            own: usual.chain(own).chain(named).collect(),
            accepts_others,
            is_chosen,
        }
    }

    /// Creates the config of a server. `own` has names of this machine.
    pub fn serve_on(&self, listen: Listen, own: impl IntoIterator<Item = String>) -> RpcConfig {
        RpcConfig {
            origins: if self.cors {
                Origins::parse(&self.allow_origin)
            } else {
                Origins::None
            },
            hosts: self.names(own),
            settings: self.settings(),
            ..RpcConfig::new(listen)
        }
    }

    /// Returns the settings that a node with or without a server follows.
    pub fn settings(&self) -> RpcSettings {
        RpcSettings {
            cheats: self.cheats,
            allows_faults: self.allow_faults,
            remote_admin: self.allow_remote_admin,
            anonymous: self.anonymous,
            endpoint: self.rpc_endpoint.clone(),
            websockets: self.websockets,
            page: self.page,
            numbered_branches: self.branches,
            like: self.like,
            errors: self.errors,
            failures: if self.vm_errors_on_rpc_response {
                Failures::AsGanache
            } else if self.throw_on_transaction_failures {
                Failures::AsHardhat
            } else {
                Failures::InReceipts
            },
            limits: self.limits(),
        }
    }
}

/// Parses the address of a network interface.
pub fn parse_host(text: &str) -> Result<IpAddr, String> {
    if text == "localhost" {
        return Ok(Ipv4Addr::LOCALHOST.into());
    }
    text.parse().map_err(|_| {
        format!("`{text}` is not an IP address; use for example `127.0.0.1`, or `0.0.0.0` to listen everywhere")
    })
}

fn hosts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<IpAddr>, D::Error> {
    let text = String::deserialize(deserializer)?;
    let hosts = text.split(',').map(|host| parse_host(host.trim()));
    hosts.collect::<Result<_, _>>().map_err(de::Error::custom)
}

fn names<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Vec<String>>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a list of names")]
    enum Names {
        List(Vec<String>),
        Text(String),
    }
    let names: Vec<String> = match Names::deserialize(deserializer)? {
        Names::List(names) => names,
        Names::Text(text) => text.split(',').map(|name| name.trim().to_owned()).collect(),
    };
    for name in &names {
        allowed_name(name).map_err(de::Error::custom)?;
    }
    Ok(Some(names))
}

/// Returns the name that an entry of `allowed_hosts` means, as `Host` has it.
fn allowed_name(text: &str) -> Result<String, String> {
    if text.is_empty() || text == "*" || text.parse::<IpAddr>().is_ok() {
        return Ok(text.to_owned());
    }
    // Users paste the URL of their proxy.
    let address = text.split_once("://").map_or(text, |(_, rest)| rest);
    let address = address.split('/').next().unwrap_or(address);
    if address.contains('*') || address.starts_with('.') {
        return Err(format!(
            "`{address}` is a pattern, which matches no host; name each host in full, as in \
             `app.example`"
        ));
    }
    let url = Url::parse(&format!("http://{address}")).ok();
    let name = url.as_ref().and_then(Url::host_str).map(host_name);
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.:".contains(c);
    match name {
        Some(name) if name.chars().all(is_plain) => Ok(name.to_owned()),
        _ => Err(format!(
            "`{address}` is not a host name; write it as `app.example`"
        )),
    }
}

fn origins<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let list = String::deserialize(deserializer)?;
    Origins::check(&list).map_err(de::Error::custom)?;
    Ok(list)
}

fn endpoint<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let path = String::deserialize(deserializer)?;
    match path.as_str() {
        // ganache's default is the root.
        "" | "/" => Ok(None),
        _ if path.starts_with('/') && !path.contains(['?', '#', ' ']) => Ok(Some(path)),
        _ => Err(de::Error::custom(format!(
            "`{path}` is not a path; write for example `/rpc`"
        ))),
    }
}
