//! Defines the settings of a server, and the config section `[server]`. Each setting is a field.

use super::{CallGas, ClusterIdentity, ErrorProfile, Failures, Limits, Print, Restart, Traces};
use praline_replica::faults::Control;
use prometheus_client::collector::Collector;
use serde::{Deserialize, Deserializer, de};
use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    num::{NonZeroU32, NonZeroU64},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

/// Names of this machine for itself and its containers.
const LOCAL_NAMES: [&str; 2] = ["localhost", "host.docker.internal"];

/// The address of the server.
#[derive(Debug)]
pub enum Listen {
    /// An address; port 0 selects a free one.
    Address(SocketAddr),
    /// A bound socket.
    Bound(std::net::TcpListener),
}

/// The allowed values of a header.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Allowed {
    /// Any.
    #[default]
    Any,
    /// One of these.
    Only(Vec<String>),
}

/// The settings of a server.
#[derive(Debug)]
#[allow(clippy::struct_excessive_bools)] // switches that a config sets
pub struct RpcConfig {
    /// The main address.
    pub listen: Listen,
    /// Further bound sockets.
    pub more_listeners: Vec<std::net::TcpListener>,
    /// The web pages that may read answers (CORS): values of `Origin`.
    pub origins: Allowed,
    /// The host names of the server, without port: values of `Host`. They protect against DNS rebinding. IP addresses
    /// are always allowed.
    pub hosts: Allowed,
    /// The only path that answers requests; `None`: any.
    pub endpoint: Option<String>,
    /// Whether WebSocket connections are accepted.
    pub websockets: bool,
    /// Whether browsers get the page of the cluster.
    pub page: bool,
    /// Whether paths such as `/1` are branches, as in prool's pool.
    pub numbered_branches: bool,
    /// The folder of a compiler's artifacts.
    pub artifacts: Option<PathBuf>,
    /// Restarts killed members of this process.
    pub restart: Option<Restart>,
    /// The socket file for local clients.
    pub ipc: Option<PathBuf>,
    /// The style of errors.
    pub errors: ErrorProfile,
    /// The answer for a transaction that was mined and failed.
    pub failures: Failures,
    /// Limits.
    pub limits: Limits,
    /// Whether methods may change the chain by other means than transactions.
    pub cheats: bool,
    /// Whether other machines may change the cluster, take backups and import keys.
    pub remote_admin: bool,
    /// Further metrics for `GET /metrics`.
    pub collectors: Vec<Box<dyn Collector>>,
    /// The identity of the cluster; `None`: it is not published.
    pub identity: Option<ClusterIdentity>,
    /// Fault injection; `None`: it is not allowed.
    pub faults: Option<Arc<Control>>,
    /// The receiver of contracts' `console.log`; `None` also saves the work.
    pub console: Option<Print>,
    /// The printed executions; `None` also saves the work.
    pub traces: Option<Traces>,
}

impl RpcConfig {
    /// Creates settings that allow all pages and names, as dev nodes do, with the default limits.
    pub fn new(listen: Listen) -> Self {
        Self {
            listen,
            more_listeners: Vec::new(),
            origins: Allowed::Any,
            hosts: Allowed::Any,
            endpoint: None,
            websockets: true,
            page: true,
            numbered_branches: false,
            artifacts: None,
            restart: None,
            ipc: None,
            errors: ErrorProfile::default(),
            failures: Failures::default(),
            limits: Limits::default(),
            faults: None,
            identity: None,
            collectors: Vec::new(),
            cheats: true,
            remote_admin: false,
            console: None,
            traces: None,
        }
    }
}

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
    /// The allowed origins: `*`, or a list with commas.
    pub allow_origin: String,
    /// The host names that pages may use, beside IP addresses and the names of this machine.
    #[serde(deserialize_with = "names")]
    pub allowed_hosts: Option<Vec<String>>,
    /// The only path that answers requests.
    #[serde(deserialize_with = "endpoint")]
    pub rpc_endpoint: Option<String>,
    /// Whether WebSocket connections are accepted.
    pub websockets: bool,
    /// Whether browsers get the page of the cluster.
    pub page: bool,
    /// The socket file of the first member. The others have `-2`, `-3`, … before the extension.
    pub ipc: Option<PathBuf>,
    /// The style of errors.
    pub errors: ErrorProfile,
    /// Whether a failed transaction is answered with ganache's error.
    pub vm_errors_on_rpc_response: bool,
    /// Whether a failed transaction is answered with Hardhat's error.
    pub throw_on_transaction_failures: bool,
    /// The gas limit of calls; `None`: 50 million, or a larger block gas limit.
    pub call_gas_limit: Option<u64>,
    /// The largest request, bytes.
    pub request_bytes_max: NonZeroU32,
    /// The largest answer, bytes.
    pub response_bytes_max: NonZeroU32,
    /// The number of concurrent connections.
    pub connections_max: NonZeroU32,
    /// The number of calls in a batch.
    pub batch_calls_max: NonZeroU32,
    /// The number of concurrent calls of a connection.
    pub calls_per_connection_max: NonZeroU32,
    /// The number of subscriptions of a connection.
    pub subscriptions_per_connection_max: u32,
    /// The number of filters of a node.
    pub filters_max: u32,
    /// The number of changes that a filter collects.
    pub filter_changes_max: NonZeroU32,
    /// The time after which an unused filter is removed, seconds.
    pub filter_idle_seconds: NonZeroU64,
    /// Whether paths such as `/1` are branches, as in prool's pool.
    pub branches: bool,
    /// The number of branches of a node.
    pub branches_max: u32,
    /// The memory of the history that all branches add, bytes.
    pub branch_bytes_max: u64,
    /// The time after which an unused branch is deleted, seconds; 0: never.
    pub branch_idle_seconds: u64,
    /// Whether clients may change the chain by other means than transactions.
    pub cheats: bool,
    /// Whether clients may inject faults (`cluster_partition` and related methods).
    pub allow_faults: bool,
    /// Whether other machines may change the cluster, take backups and import keys.
    pub allow_remote_admin: bool,
}

impl Default for ServerConfig {
    fn default() -> Self {
        let limits = Limits::default();
        let count = |limit: usize| {
            let limit = u32::try_from(limit).ok().and_then(NonZeroU32::new);
            limit.unwrap_or(NonZeroU32::MAX)
        };
        Self {
            host: vec![Ipv4Addr::LOCALHOST.into()],
            cors: true,
            allow_origin: "*".to_owned(),
            allowed_hosts: None,
            rpc_endpoint: None,
            websockets: true,
            page: true,
            ipc: None,
            errors: ErrorProfile::default(),
            vm_errors_on_rpc_response: false,
            throw_on_transaction_failures: false,
            call_gas_limit: None,
            request_bytes_max: count(limits.request_bytes),
            response_bytes_max: count(limits.response_bytes),
            connections_max: count(limits.connections),
            batch_calls_max: count(limits.batch_calls),
            calls_per_connection_max: count(limits.calls_per_connection),
            subscriptions_per_connection_max: count(limits.subscriptions_per_connection).get(),
            filters_max: count(limits.filters).get(),
            filter_changes_max: count(limits.filter_changes),
            filter_idle_seconds: NonZeroU64::new(limits.filter_idle.as_secs())
                .unwrap_or(NonZeroU64::MIN),
            branches: false,
            branches_max: count(limits.branches).get(),
            branch_bytes_max: limits.branch_bytes as u64,
            branch_idle_seconds: limits.branch_idle.as_secs(),
            cheats: true,
            allow_faults: false,
            allow_remote_admin: false,
        }
    }
}

impl ServerConfig {
    /// Returns the host names that browsers may use. This protects against DNS rebinding, like geth's `--http.vhosts`.
    /// A server for other machines has unknown names, so it accepts all unless the config lists them.
    pub fn names(&self, own: impl IntoIterator<Item = String>) -> Allowed {
        let is_open = self.host.iter().any(|host| !host.is_loopback());
        let named = self.allowed_hosts.as_deref();
        if named.map_or(is_open, |named| named.iter().any(|name| name == "*")) {
            return Allowed::Any;
        }
        let usual = LOCAL_NAMES.map(str::to_owned).into_iter();
        let named = named.unwrap_or_default().iter().cloned();
        Allowed::Only(usual.chain(own).chain(named).collect())
    }

    /// Creates the config of a server. `own` has names of this machine.
    pub fn serve_on(&self, listen: Listen, own: impl IntoIterator<Item = String>) -> RpcConfig {
        let origins = self.allow_origin.split(',');
        RpcConfig {
            origins: match (self.cors, self.allow_origin.as_str()) {
                (false, _) => Allowed::Only(Vec::new()),
                (true, "*") => Allowed::Any,
                _ => Allowed::Only(origins.map(|origin| origin.trim().to_owned()).collect()),
            },
            hosts: self.names(own),
            cheats: self.cheats,
            remote_admin: self.allow_remote_admin,
            endpoint: self.rpc_endpoint.clone(),
            websockets: self.websockets,
            page: self.page,
            numbered_branches: self.branches,
            errors: self.errors,
            failures: if self.vm_errors_on_rpc_response {
                Failures::AsGanache
            } else if self.throw_on_transaction_failures {
                Failures::AsHardhat
            } else {
                Failures::InReceipts
            },
            limits: self.limits(),
            ..RpcConfig::new(listen)
        }
    }

    fn limits(&self) -> Limits {
        Limits {
            connections: self.connections_max.get() as usize,
            request_bytes: self.request_bytes_max.get() as usize,
            response_bytes: self.response_bytes_max.get() as usize,
            batch_calls: self.batch_calls_max.get() as usize,
            calls_per_connection: self.calls_per_connection_max.get() as usize,
            subscriptions_per_connection: self.subscriptions_per_connection_max as usize,
            branches: self.branches_max as usize,
            branch_bytes: usize::try_from(self.branch_bytes_max).unwrap_or(usize::MAX),
            branch_idle: Duration::from_secs(self.branch_idle_seconds),
            filters: self.filters_max as usize,
            filter_changes: self.filter_changes_max.get() as usize,
            filter_idle: Duration::from_secs(self.filter_idle_seconds.get()),
            call_gas: self
                .call_gas_limit
                .map_or_else(CallGas::default, |least| CallGas {
                    least,
                    is_fixed: true,
                    ..CallGas::default()
                }),
            ..Limits::default()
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
    let hosts = text.split(',').map(|one| parse_host(one.trim()));
    hosts.collect::<Result<_, _>>().map_err(de::Error::custom)
}

fn names<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Vec<String>>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a list of names")]
    enum Names {
        List(Vec<String>),
        Text(String),
    }
    Ok(Some(match Names::deserialize(deserializer)? {
        Names::List(names) => names,
        Names::Text(text) => text.split(',').map(|it| it.trim().to_owned()).collect(),
    }))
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
