//! Prints accounts, keys and ports once the sockets are open: on one screen in a terminal, and with all of anvil's
//! sections for a script.
//!
//! alloy's node bindings parse every line that starts with `(` after `Private Keys` as a key, the number after `Chain
//! ID:` as the chain id, and the first `Listening on` as the address. prool waits for the latter.

use super::artifacts::FoundArtifacts;
use crate::config::{Config, OwnKeys, is_well_known};
use alloy::primitives::{Address, U256, utils::format_ether};
use praline_chain::{Fork, l2::Family};
use praline_output::{Format, Mark, Printer, Style, Target};
use praline_replica::chains::ChainSummary;
use praline_rpc::Anonymous;
use serde_json::json;
use std::{fmt::Write as _, net::SocketAddr, path::PathBuf, sync::Arc};

const RULE: &str = "==================";
/// The line that a binary of the `dev` profile prints.
const SLOW_BUILD: &str = "This build is for trying Praline. For a fast one, run `cargo install --locked --path .` or `scripts/pack.sh --release` in its clone";

/// Where the data is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DataPlace {
    /// In memory.
    Memory,
    /// In a directory that is removed at exit.
    Temporary(PathBuf),
    /// In the directory beside the file of `--state`.
    BesideState(PathBuf),
    /// In a permanent directory.
    Kept(PathBuf),
}

impl DataPlace {
    /// Returns whether the directory was removed.
    pub(crate) fn is_removed(&self) -> bool {
        match self {
            Self::Memory => false,
            Self::Temporary(path) | Self::BesideState(path) | Self::Kept(path) => !path.exists(),
        }
    }
}

/// A node that this process runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeRow {
    /// Its name.
    pub(crate) name: String,
    /// The address of the RPC server.
    pub(crate) rpc: SocketAddr,
    /// The address for peers; a single node has none.
    pub(crate) peer: Option<SocketAddr>,
}

/// The content of the banner.
#[derive(Clone, Debug)]
pub(crate) struct Banner<'a> {
    /// The config, with its final genesis time.
    pub(crate) config: &'a Config,
    /// The keys that must not be printed.
    pub(crate) own_keys: &'a OwnKeys,
    /// The nodes of this process.
    pub(crate) nodes: &'a [NodeRow],
    /// Where the data is stored.
    pub(crate) data: &'a DataPlace,
    /// The fork, with the upstream host; `None`: the chain is not a fork.
    pub(crate) fork: Option<(Arc<Fork>, Option<String>)>,
    /// The chain id in force, which a dump or a cheat may have changed.
    pub(crate) chain_id: u64,
    /// The last block of an existing chain.
    pub(crate) continues_at: Option<u64>,
}

impl Banner<'_> {
    /// Returns whether the lines that tools parse have exactly anvil's form.
    fn is_like_anvil(&self) -> bool {
        self.config
            .server
            .like
            .is_some_and(|like| like.persona().starts_like_anvil)
    }

    /// Prints all of it in the printer's format.
    pub(crate) fn print(&self, chains: &[(&str, Option<ChainSummary>)], printer: &Printer) {
        let gateway = self.config.gateway.map(|address| self.url(address));
        let mut text = self.text(printer.style());
        let failover = self.failover_line(gateway.as_deref(), printer.style());
        // Scripts get every line of earlier versions, while a terminal has room for only one.
        if failover.is_none() || !printer.style().is_compact() {
            text.push_str("Connect your wallet, your tests or cast to any node.\n");
        }
        text.extend(failover);
        printer.text(text);

        let mut started = self.started();
        if let Some(url) = gateway {
            started["gateway"] = url.into();
        }
        printer.json(&started);

        let width = chains.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
        for (name, summary) in chains {
            self.print_chain(name, summary.as_ref(), width, printer);
        }
        if self.has_public_keys_behind_roles() {
            printer.warning(
                "the keys of the dev accounts are public, so roles do not protect them: any client that may send \
                 transactions can spend their ether; start a new chain with `--mnemonic-random` and `--data-dir`",
            );
        }
        if let Some((fork, _)) = &self.fork {
            let unmet = self.config.fork.options.choices.unmet_by(&fork.base);
            for warning in fork.base.warnings().iter().chain(&unmet) {
                printer.warning(warning);
            }
        }
        if let Some(warning) = FoundArtifacts::of(self.config).and_then(|found| found.warning()) {
            printer.warning(&warning);
        }
        if env!("PRALINE_BUILD_PROFILE") == "debug" {
            printer.text(SLOW_BUILD.to_owned());
        }
        for node in self.nodes {
            printer.text(format!("Listening on {}", node.rpc));
            printer.json(&json!({
                "event": "listening", "node": node.name, "address": node.rpc.to_string(),
            }));
        }
        let like = self.config.server.like;
        if let Some(node) = self.nodes.first()
            && like.is_some_and(|like| like.persona().starts_like_ganache)
        {
            if like != Some(praline_rpc::Like::Ganache6) {
                printer.text(format!("RPC Listening on {}", node.rpc));
            } else if printer.format() == Format::Quiet {
                // ganache 6 prints this line in any case, so scripts wait for it.
                printer.print(Target::Stdout, format!("Listening on {}", node.rpc));
            }
        }
    }

    /// Names the gateway's URL, or says how to get one.
    fn failover_line(&self, gateway: Option<&str>, style: Style) -> Option<String> {
        let command = match gateway {
            Some(url) => {
                let url = style.mark(Mark::Address, url);
                return Some(format!(
                    "Connect to any node, or to {url}, which survives a lost node.\n"
                ));
            }
            None if self.config.members.len() < 3 => return None,
            None if self.nodes.len() == self.config.members.len() => "add `--gateway`".to_owned(),
            None => {
                let command = self.config.node_command().replacen("node", "gateway", 1);
                format!("run `{command}`")
            }
        };
        Some(format!(
            "Connect to any node, or {command} for one URL that survives a lost node.\n"
        ))
    }

    /// Prints the URL of a named chain at the first node.
    fn print_chain(
        &self,
        name: &str,
        summary: Option<&ChainSummary>,
        width: usize,
        printer: &Printer,
    ) {
        let base = self.nodes.first().map_or_default(|node| self.url(node.rpc));
        let url = format!("{}/chain/{name}", base.trim_end_matches('/'));
        let details = match summary.map(|chain| {
            (
                chain.chain_id,
                chain.listing.recipe.network.as_ref().zip(chain.fork_block),
            )
        }) {
            Some((id, Some((network, block)))) => {
                format!("id {id}, a fork of {network} at block {block}")
            }
            Some((id, None)) => format!("id {id}"),
            None => "as soon as a majority runs".to_owned(),
        };
        printer.text(format!(
            "Chain at {}{:gap$}  {details}",
            printer.style().mark(Mark::Address, &url),
            "",
            gap = width - name.len()
        ));
        printer.json(&json!({"event": "chain", "name": name, "url": url, "chainId": summary.map(|chain| chain.chain_id)}));
    }

    /// Returns whether the node restricts roles, has a well-known mnemonic, and is reachable remotely or by a proxy.
    fn has_public_keys_behind_roles(&self) -> bool {
        let (server, wallet) = (&self.config.server, self.config.wallet.as_ref());
        let is_reachable = server.allowed_hosts.is_some() || server.is_open();
        let is_public = wallet.is_some_and(|wallet| is_well_known(&wallet.mnemonic));
        is_reachable && is_public && server.is_restricted()
    }

    /// Returns everything before the advice on connecting.
    pub(super) fn text(&self, style: Style) -> String {
        let mut out = format!("praline {}\n", env!("CARGO_PKG_VERSION"));
        if style.is_watched() {
            out.push('\n');
            self.addresses(&mut out, style);
        }
        self.accounts(&mut out, style);
        let mut fields = Vec::new();
        if let Some(wallet) = &self.config.wallet {
            if !self.own_keys.has_phrase {
                fields.push(("Mnemonic", wallet.mnemonic.clone()));
            }
            fields.push(("Derivation path", wallet.derivation_path.clone()));
        }
        if style.is_piped() {
            if !fields.is_empty() {
                section(&mut out, style, "Wallet");
                let width = if self.is_like_anvil() { 18 } else { 16 };
                write_fields(&mut out, std::mem::take(&mut fields), width);
            }
            self.sections_for_scripts(&mut out, style);
        }
        fields.push(("Chain ID", self.chain_id.to_string()));
        if let Some((fork, host)) = &self.fork {
            fields.extend(self.fork_fields(fork, host.as_deref()));
        } else {
            fields.extend(rules_with_file(self.config).map(|rules| ("Rules", rules)));
        }
        if self.config.members.len() > 1 && !style.is_watched() {
            let nodes = self.nodes.iter();
            let nodes = nodes.map(|node| format!("{} at port {}", node.name, node.rpc.port()));
            fields.push(("Nodes", nodes.collect::<Vec<_>>().join(", ")));
        }
        fields.push(("Data", self.data()));
        fields.extend(self.artifacts().map(|line| ("Artifacts", line)));
        let measures = &self.config.measures;
        for (name, path) in [
            ("Coverage", &measures.coverage),
            ("Gas report", &measures.gas_report),
        ] {
            fields.extend(path.as_ref().map(|path| match path.to_string_lossy() {
                path if path.is_empty() => (name, "measured".to_owned()),
                path => (name, format!("written to {path} at the end")),
            }));
        }
        if let Some(file) = &self.config.file {
            fields.push(("Config", file.display().to_string()));
        }
        out.push('\n');
        write_fields(&mut out, fields, 16);
        out.push('\n');
        if let (true, Some(node)) = (self.config.server.page, self.nodes.first()) {
            let needs_token = self.config.server.anonymous == Some(Anonymous::None)
                && self.config.server.rpc_endpoint.is_none();
            let _ = writeln!(
                out,
                "To look inside, open {}{} in a browser.",
                style.mark(Mark::Address, self.url(node.rpc)),
                if needs_token { "/t/TOKEN" } else { "" },
            );
        }
        out
    }

    fn fork_fields(&self, fork: &Fork, host: Option<&str>) -> Vec<(&'static str, String)> {
        let mut fields = Vec::new();
        let network = fork.base.network_chain_id();
        if network != self.chain_id {
            let advice = "`--fork-keep-chain-id` gives a new fork this id";
            fields.push(("Network's ID", format!("{network}; {advice}")));
        }
        let host = host.unwrap_or("an upstream network");
        let point = fork.point();
        fields.push((
            "Fork",
            format!("of {host} at block {}, {}", point.number, point.hash),
        ));
        fields.push(("Rules", chain_spec(fork)));
        fields.extend(dev_accounts(fork));
        fields
    }

    /// Names the projects, or says how to add one.
    fn artifacts(&self) -> Option<String> {
        if self.config.files.artifacts.is_some() {
            return FoundArtifacts::of(self.config).map(|found| found.line());
        }
        let on_fork = self.fork.as_ref().map_or("", |_| " or `--fork-sources`");
        Some(format!(
            "no project found; for names and lines, pass `--artifacts DIR`{on_fork}"
        ))
    }

    /// Writes the URLs of each node.
    fn addresses(&self, out: &mut String, style: Style) {
        let width = self
            .nodes
            .iter()
            .map(|node| node.name.len())
            .max()
            .unwrap_or(0);
        for node in self.nodes {
            let url = self.url(node.rpc);
            let socket = url.replacen("http", "ws", 1);
            let _ = writeln!(
                out,
                "  {:width$}  {}  {socket}",
                node.name,
                style.mark(Mark::Address, url)
            );
        }
    }

    /// Writes anvil's sections about the chain, and the addresses of the nodes.
    fn sections_for_scripts(&self, out: &mut String, style: Style) {
        let genesis = &self.config.chain.genesis;
        let mut values = vec![("Chain ID", self.chain_id)];
        // A fork has the genesis block of its upstream network.
        if self.fork.is_none() {
            values.extend([
                ("Base Fee", genesis.base_fee),
                ("Gas Limit", genesis.gas_limit),
                ("Genesis Timestamp", genesis.timestamp),
                ("Genesis Number", genesis.number),
            ]);
        }
        if let Some((fork, host)) = self.fork.as_ref().filter(|_| self.is_like_anvil()) {
            let (point, header) = (fork.point(), &fork.base.header);
            section(out, style, "Fork");
            let fields = vec![
                ("Endpoint", host.clone().unwrap_or_default()),
                ("Block number", point.number.to_string()),
                ("Block hash", point.hash.to_string()),
                ("Chain ID", self.chain_id.to_string()),
            ];
            write_fields(out, fields, 15);
            let chosen = &self.config.fork.options.choices;
            values.extend([
                (
                    "Base Fee",
                    chosen
                        .base_fee
                        .or(header.base_fee_per_gas)
                        .unwrap_or_default(),
                ),
                ("Gas Limit", chosen.gas_limit.unwrap_or(header.gas_limit)),
                ("Genesis Timestamp", header.timestamp),
                ("Genesis Number", point.number),
            ]);
        }
        for (title, value) in values {
            section(out, style, title);
            let _ = writeln!(out, "\n{value}");
        }
        section(out, style, "Nodes");
        out.push('\n');
        let width = self.nodes.iter().map(|node| node.name.len()).max();
        let width = width.unwrap_or(0);
        for NodeRow { name, rpc, peer } in self.nodes {
            let peers = peer.map(|peer| format!("  peers at {peer}"));
            let peers = peers.unwrap_or_default();
            let _ = writeln!(out, "{name:width$}  http://{rpc}  ws://{rpc}{peers}");
        }
    }

    /// Returns a server's URL for a browser on this machine.
    fn url(&self, address: SocketAddr) -> String {
        let port = address.port();
        let path = self.config.server.rpc_endpoint.as_deref();
        let path = path.unwrap_or_default();
        if address.ip().is_unspecified() {
            format!("http://127.0.0.1:{port}{path}")
        } else {
            format!("http://{address}{path}")
        }
    }

    fn accounts(&self, out: &mut String, style: Style) {
        let spec = &self.config.chain;
        section(out, style, "Available Accounts");
        for (index, account) in spec.accounts.iter().enumerate() {
            let funded = spec.genesis.alloc.get(&account.address);
            let on_fork = || self.fork.as_ref()?.0.default_dev_balance();
            let balance = funded.map(|account| account.balance).or_else(on_fork);
            let balance = format_ether(balance.unwrap_or(U256::ZERO));
            let balance = if self.is_like_anvil() {
                &balance
            } else {
                balance.trim_end_matches('0').trim_end_matches('.')
            };
            let balance = if balance.is_empty() { "0" } else { balance };
            let _ = writeln!(out, "({index}) {} ({balance} ETH)", account.address);
        }
        section(out, style, "Private Keys");
        for (index, account) in spec.accounts.iter().enumerate() {
            if !self.own_keys.contains(account) {
                let _ = writeln!(out, "({index}) {}", style.mark(Mark::Faint, account.key));
            }
        }
        if !self.own_keys.is_empty() {
            out.push_str("Keys from the environment, a file or the stored chain are not shown.\n");
        }
    }

    fn data(&self) -> String {
        match self.data {
            DataPlace::Memory => "in memory".to_owned(),
            DataPlace::Temporary(path) => format!(
                "{} (removed at exit; `--data-dir DIR` keeps the chain)",
                path.display()
            ),
            DataPlace::BesideState(path) => format!(
                "{} (removed at exit, once the state file has the chain)",
                path.display()
            ),
            DataPlace::Kept(path) => {
                let path = std::path::absolute(path).unwrap_or_else(|_| path.clone());
                let state = match self.continues_at {
                    Some(number) => format!("continues at block {number}"),
                    // Other members may have a chain.
                    None if self.nodes.len() < self.config.members.len() => {
                        "no data yet; a running cluster sends its chain".to_owned()
                    }
                    None => "new chain".to_owned(),
                };
                format!("{} ({state})", path.display())
            }
        }
    }

    fn started(&self) -> serde_json::Value {
        let spec = &self.config.chain;
        json!({
            "event": "started",
            "version": env!("CARGO_PKG_VERSION"),
            "chainId": self.chain_id,
            "forkBlock": self.fork.as_ref().map(|(fork, _)| fork.point().number),
            "clusterId": self.config.cluster_id(),
            "accounts": spec.accounts.iter().map(|account| account.address).collect::<Vec<_>>(),
            "genesisTimestamp": spec.genesis.timestamp,
            "members": self.config.members.iter().map(|m| &m.member.name).collect::<Vec<_>>(),
        })
    }
}

/// Returns the hardforks of a chain with a genesis file, and whether they come from it.
fn rules_with_file(config: &Config) -> Option<String> {
    let spec = &config.chain;
    let source = config.genesis_source.as_ref()?;
    let (file, first) = (&source.name, spec.genesis_rules().fork);
    let has_merge = spec.forks.terminal_total_difficulty.is_some();
    let last = spec.forks.rules(u64::MAX, u64::MAX, has_merge).fork;
    Some(match (source.has_hardforks, first.name()) {
        (false, name) => format!("{name}, with the accounts of {file}"),
        (true, name) if last == first => format!("{name}, from {file}"),
        (true, name) => format!("{name}, later up to {}, from {file}", last.name()),
    })
}

/// Returns a fork's hardfork and network family, and how they were determined.
fn chain_spec(fork: &Fork) -> String {
    let family = match fork.base.family() {
        Family::Ethereum => "",
        Family::Optimism(_) => " on the OP Stack",
        Family::Arbitrum(_) => " on Arbitrum",
    };
    let source = fork
        .base
        .network
        .as_ref()
        .map(|network| format!(", {}", network.source));
    format!(
        "{}{family}{}",
        fork.base.hardfork.name(),
        source.unwrap_or_default()
    )
}

/// Returns notes about dev accounts that have code on the upstream network.
fn dev_accounts(fork: &Fork) -> Vec<(&'static str, String)> {
    let found = fork.dev_accounts();
    let list = |addresses: &[Address]| {
        let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
        addresses.join(", ")
    };
    let mut lines = Vec::new();
    if !found.undelegated.is_empty() {
        lines.push((
            "Delegations",
            format!(
                "removed from {} dev accounts, whose published keys others have used to delegate them; `--fork-keep-delegations` keeps them",
                found.undelegated.len()
            ),
        ));
    }
    if !found.contracts.is_empty() {
        lines.push((
            "Contracts",
            format!(
                "{}: cannot send transactions (EIP-3607)",
                list(&found.contracts)
            ),
        ));
    }
    lines
}

fn write_fields(out: &mut String, fields: Vec<(&str, String)>, width: usize) {
    for (title, value) in fields {
        let _ = writeln!(out, "{:width$} {value}", format!("{title}:"));
    }
}

fn section(out: &mut String, style: Style, title: &str) {
    let _ = write!(out, "\n{}\n{RULE}\n", style.green(title));
}
