//! `praline browser`: a cluster whose members run in browser tabs, alone or beside native ones.
//!
//! ```text
//! pages     port 8080: the page, the node as WebAssembly, the cluster's config
//! built     the files of the node for tabs
//! stores    which store each member uses, in a browser or on disk
//! refusals  the terminal's lines about refused pages
//! sockets   port 3000: the relay's connections      relay   its table of members and circuits
//! ```
//!
//! *Invariant.* This module does not use the chain or the consensus. Members communicate through the relay, which can
//! neither read nor change their messages.

mod built;
mod pages;
mod refusals;
mod relay;
mod sockets;
mod stores;

pub(crate) use built::BuiltError;

use crate::{
    cli::foreground::{MemberRun, run_member},
    config::{Config, ConfigError, MemberConfig},
    node::{Mnemonic, NodeError, signals::Signals},
    telemetry::Printer,
};
use alloy::primitives::{B256, Keccak256, hex};
use futures::future::select_all;
use pages::{ClusterConfigs, Pages};
use praline_net::tcp::RELAY_PREFIX;
use praline_types::MemberId;
use refusals::Refusals;
use relay::Relay;
use serde_json::json;
use sockets::RelayPort;
use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::Arc,
};
use stores::{StoreError, Stores};
use tokio::net::TcpListener;

/// The length of the token in the printed addresses.
const TOKEN_BYTES: usize = 16;
/// The domain of the token's digest.
const TOKEN_DOMAIN: &[u8] = b"praline browser token\n";

/// The arguments of `praline browser`.
#[derive(Debug)]
pub(crate) struct RunBrowser {
    /// The cluster.
    pub(crate) config: Config,
    /// The address at which page and relay listen.
    pub(crate) host: IpAddr,
    /// The port of the page.
    pub(crate) port: u16,
    /// Whether the secret keys of the config are published.
    pub(crate) keys_are_public: bool,
    /// The members that `--native` has taken out of their tabs.
    pub(crate) native_by_flag: Vec<MemberId>,
    /// The directory for the data of native members.
    pub(crate) data_root: PathBuf,
}

/// The reason for which the page or the relay cannot be served.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BrowserError {
    /// A port cannot be bound.
    #[error(
        "port {port} cannot be used for the {what}: {source}; choose another one with `{flag}`"
    )]
    Port {
        /// The port.
        port: u16,
        /// The purpose of the port.
        what: &'static str,
        /// The flag that sets it.
        flag: &'static str,
        /// The system's error.
        source: io::Error,
    },
    /// No member of the config runs in a tab.
    #[error(
        "no member of {0} runs in a browser tab: give one `peer = \"relay\"`, as chain-config/browser.toml does"
    )]
    NoTabs(String),
    /// The node for tabs.
    #[error(transparent)]
    Built(#[from] BuiltError),
    /// The config.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A member cannot move to a tab.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A native member.
    #[error(transparent)]
    Node(#[from] NodeError),
}

async fn bind(
    address: SocketAddr,
    what: &'static str,
    flag: &'static str,
) -> Result<TcpListener, BrowserError> {
    let port = address.port();
    let failed = |source| BrowserError::Port {
        port,
        what,
        flag,
        source,
    };
    // Browsers try this address of `localhost` first, and would find another program there.
    if let Err(error) = TcpListener::bind((Ipv6Addr::LOCALHOST, port)).await
        && error.kind() == io::ErrorKind::AddrInUse
    {
        return Err(failed(error));
    }
    TcpListener::bind(address).await.map_err(failed)
}

/// Returns the members that this process runs. A native member of the config whose address is in
/// use runs already, or on another machine. Nobody else can run a member of `--native`.
async fn native_members<'a>(
    run: &'a RunBrowser,
    printer: &Printer,
) -> Result<Vec<&'a MemberConfig>, BrowserError> {
    let config = &run.config;
    let mut own = Vec::new();
    for member in config.members.iter().filter(|member| !member.is_tab()) {
        let address = config.rpc_bind(member);
        if run.native_by_flag.contains(&member.id) {
            bind(address, "native member's clients", "--native-port").await?;
            let peers = config.peer_bind(member);
            bind(peers, "native member's peers", "--native-peer-port").await?;
            own.push(member);
            continue;
        }
        match TcpListener::bind(address).await {
            Ok(_) => own.push(member),
            Err(error) => printer.text(format!(
                "{} is not started here: {address} cannot be used ({error}). Unless that member \
                 already runs, give it another `rpc` address in the config.",
                member.member.name
            )),
        }
    }
    Ok(own)
}

/// Prints the address of each tab.
fn print_addresses(config: &Config, port: u16, query: &str, printer: &Printer) {
    let tabs = config.members.iter().filter(|member| member.is_tab());
    let links: Vec<String> = tabs
        .enumerate()
        .map(|(slot, tab)| {
            format!(
                "  {}  http://localhost:{port}/{query}#{slot}",
                tab.member.name
            )
        })
        .collect();
    printer.text(format!(
        "\nOpen each address in a tab of its own. The cluster starts with all tabs, and then goes on with a majority.\n\n{}\n",
        links.join("\n")
    ));
}

/// Names the directories that hold the chain, besides the browser.
fn print_directories(native: &[&MemberConfig], root: &Path, printer: &Printer) {
    if native.is_empty() {
        return;
    }
    let paths: Vec<String> = native
        .iter()
        .map(|member| format!("`{}`", root.join(&member.member.name).display()))
        .collect();
    printer.text(format!(
        "To start over, close the tabs, stop this command, delete {}, and clear the site's data in \
         your browser.",
        paths.join(" and ")
    ));
}

/// Returns the relay's address, which all tabs of a config share.
fn relay_address(config: &Config) -> Result<SocketAddr, BrowserError> {
    let mut tabs = config.members.iter().filter(|member| member.is_tab());
    let address = tabs.next().map(|tab| &tab.member.peer_address);
    address
        .and_then(|address| address.strip_prefix(RELAY_PREFIX)?.parse().ok())
        .ok_or_else(|| BrowserError::NoTabs(config.name()))
}

/// Returns the configs for tabs. The settings are texts, because JavaScript would round their
/// large numbers.
fn cluster_configs(run: &RunBrowser, relay: SocketAddr) -> Result<ClusterConfigs, BrowserError> {
    let config = &run.config;
    let mut tabs = Vec::new();
    let mut public_tabs = Vec::new();
    // The token is derived from the keys, so that open tabs can use it after a restart.
    let mut hasher = Keccak256::new();
    hasher.update(TOKEN_DOMAIN);
    for member in config.members.iter().filter(|member| member.is_tab()) {
        let key = config.secret_key(member)?.to_bytes();
        hasher.update(key);
        let tab = json!({ "member": member.id, "name": member.member.name });
        let mut with_secrets = tab.clone();
        with_secrets["secretKey"] = json!(B256::from(key));
        public_tabs.push(tab);
        tabs.push(with_secrets);
    }
    // Each tab puts in its own id.
    let settings = config.tab_settings(0);
    let mut public_settings = settings.clone();
    for account in &mut Arc::make_mut(&mut public_settings.spec).accounts {
        account.key = B256::ZERO;
    }
    let mut cluster = json!({
        "configId": settings.config_id,
        "settings": json!(public_settings).to_string(),
        "rpc": json!(config.tab_rpc_settings()).to_string(),
        "relay": format!("ws://localhost:{}", relay.port()),
        "tabs": public_tabs,
    });
    let public = cluster.to_string();
    cluster["tabs"] = json!(tabs);
    cluster["settings"] = json!(settings).to_string().into();
    let token = hex::encode(&hasher.finalize()[..TOKEN_BYTES]);
    Ok(ClusterConfigs {
        with_secrets: cluster.to_string(),
        public,
        token: (!run.keys_are_public).then_some(token),
    })
}

fn warn_of_ignored_keys(config: &Config, printer: &Printer) {
    let ignored = config.ignored_by_tabs().join(", ");
    if !ignored.is_empty() {
        printer.warning(&format!(
            "only native members follow these settings, and tabs do not: {ignored}"
        ));
    }
}

/// Serves page and relay, and runs the native members of the config, until a signal arrives.
pub(crate) async fn serve_tabs(
    run: RunBrowser,
    exit_with_stdin: bool,
    printer: &Printer,
) -> Result<(), BrowserError> {
    let address = relay_address(&run.config)?;
    let relay_listener = bind((run.host, address.port()).into(), "relay", "--relay-port").await?;
    let page_listener = bind((run.host, run.port).into(), "page", "--port").await?;
    let built = built::read()?;
    let native = native_members(&run, printer).await?;
    let stores = Arc::new(Stores::open(&run.config, &native, &run.data_root)?);
    let cluster = cluster_configs(&run, address)?;
    let query = cluster.token.as_ref();
    let query = query.map_or_else(String::new, |token| format!("?token={token}"));
    let relay = Relay::default();
    let registered = relay.clone();
    let tabs = run.config.members.iter().filter(|member| member.is_tab());
    let ids: BTreeMap<_, _> = tabs.map(|tab| (tab.member.public_key, tab.id)).collect();
    let running = move || {
        let keys = registered.keys().into_iter();
        keys.filter_map(|key| ids.get(&key).copied()).collect()
    };
    let refusals = Arc::new(Refusals::new(printer.clone()));
    let pages = Pages::new(
        &built,
        cluster,
        Arc::clone(&stores),
        Arc::clone(&refusals),
        Box::new(running),
    );
    let RunBrowser {
        config,
        port,
        data_root,
        ..
    } = &run;
    let members = config.members.iter().map(|member| {
        let native = (!member.is_tab()).then(|| member.member.peer_address.clone());
        (member.member.public_key, native)
    });
    let relay_port = RelayPort {
        relay,
        cluster: config.cluster_id().0,
        members: members.collect(),
        stores,
        refusals,
        printer: printer.clone(),
    };
    tokio::spawn(sockets::serve(relay_listener, Arc::new(relay_port)));
    tokio::spawn(pages::serve(page_listener, Arc::new(pages)));
    print_addresses(config, *port, &query, printer);
    print_directories(&native, data_root, printer);
    warn_of_ignored_keys(config, printer);
    let native = native.into_iter().map(|member| {
        let run = MemberRun {
            mnemonic: Mnemonic::Named,
            config: config.clone(),
            data_root: data_root.clone(),
            node: Some(member.member.name.clone()),
            outlives_kill: true,
            exit_with_stdin,
        };
        Box::pin(run_member(run, printer))
    });
    let native: Vec<_> = native.collect();
    if native.is_empty() {
        Signals::catch(exit_with_stdin)?.stop_requested().await;
        return Ok(());
    }
    let (ended, _, _) = select_all(native).await;
    Ok(ended?)
}
