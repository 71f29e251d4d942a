//! Runs a cluster of separate processes from a config in a temporary directory.

use super::{
    node::Node,
    ports::free_ports,
    process::{PATIENCE, Program, run},
};
use ed25519_dalek::SigningKey;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    time::Instant,
};
use tempfile::TempDir;

/// The options of a test's cluster; the default is a plain cluster of three nodes.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    /// The number of nodes.
    pub(crate) nodes: u8,
    /// Additional lines for `[cluster]`.
    pub(crate) cluster: &'static str,
    /// Additional lines for `[storage]`.
    pub(crate) storage: &'static str,
    /// Whether the cluster keeps the product's election timeouts.
    pub(crate) elects_quickly: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            nodes: 3,
            cluster: "",
            storage: "",
            elects_quickly: false,
        }
    }
}

impl Options {
    /// Returns the options for a test of elections.
    pub(crate) fn for_elections() -> Self {
        Self {
            elects_quickly: true,
            ..Self::default()
        }
    }
}

/// Nodes that share a config. Dropping it ends their processes.
#[derive(Debug)]
pub(crate) struct Cluster {
    /// The nodes, as in the config.
    pub(crate) nodes: Vec<Node>,
    dir: TempDir,
}

/// Returns the secret and the public key of a test's member, in the format of the config.
pub(crate) fn identity(number: u8) -> (String, String) {
    let secret = SigningKey::from_bytes(&[number + 1; 32]);
    let hex = |bytes: &[u8]| alloy::hex::encode(bytes);
    (
        hex(&secret.to_keypair_bytes()),
        hex(secret.verifying_key().as_bytes()),
    )
}

/// Returns the text of a config.
pub(crate) fn config(options: &Options, first_port: u16) -> String {
    // On a busy machine, the product's timeouts fail writes and depose leaders.
    let mut patient = String::new();
    if !options.cluster.contains("write_timeout_ms") {
        patient += "write_timeout_ms = 30000\n";
    }
    if options.nodes > 1 && !options.elects_quickly && !options.cluster.contains("election_timeout")
    {
        patient += "election_timeout_min_ms = 1500\nelection_timeout_max_ms = 2000\n";
    }
    let mut text = format!(
        "[cluster]\n{patient}{}\n[chain]\nchain_id = 31337\n[accounts]\ncount = 10\nbalance_ether = 10000\n[storage]\n{}\n",
        options.cluster, options.storage
    );
    for number in 0..options.nodes {
        let (secret, public) = identity(number);
        let rpc = first_port + u16::from(number);
        let peer = rpc + u16::from(options.nodes);
        let name = number + 1;
        write!(
            text,
            "\n[[member]]\nname = \"node{name}\"\npeer = \"127.0.0.1:{peer}\"\nrpc = \"127.0.0.1:{rpc}\"\n\
             public_key = \"{public}\"\nsecret_key = \"{secret}\"\n"
        )
        .expect("writing to a string");
    }
    text
}

impl Cluster {
    /// Writes the config of a cluster, without starting a process.
    pub(crate) fn planned(options: &Options) -> Self {
        let dir = tempfile::Builder::new()
            .prefix("praline-test-")
            .tempdir()
            .expect("a temporary directory");
        let first = free_ports(2 * u16::from(options.nodes));
        fs::write(dir.path().join("cluster.toml"), config(options, first))
            .expect("the config is written");
        let nodes = (0..options.nodes)
            .map(|number| {
                let rpc = SocketAddr::from(([127, 0, 0, 1], first + u16::from(number)));
                Node::new(format!("node{}", number + 1), rpc, dir.path())
            })
            .collect();
        Self { nodes, dir }
    }

    /// Unpacks a cluster's directory with its data, and moves it to free ports, without starting a process.
    pub(crate) fn unpacked(archive: &Path) -> Self {
        let dir = tempfile::Builder::new()
            .prefix("praline-test-")
            .tempdir()
            .expect("a temporary directory");
        unpack(archive, dir.path());
        let mut ports = BTreeMap::new();
        for entry in fs::read_dir(dir.path()).expect("the directory is there") {
            let path = entry.expect("the directory can be read").path();
            if path
                .extension()
                .is_some_and(|extension| extension == "toml")
            {
                let text = fs::read_to_string(&path).expect("a config");
                fs::write(&path, moved(&text, &mut ports)).expect("the config is written");
            }
        }
        let text = fs::read_to_string(dir.path().join("cluster.toml")).expect("a config");
        let config: toml::Table = text.parse().expect("the config is TOML");
        let members = config["member"].as_array().expect("members").iter();
        let text = |member: &toml::Value, key: &str| member[key].as_str().expect("text").to_owned();
        let nodes = members.map(|member| {
            let rpc = text(member, "rpc").parse().expect("an address");
            Node::new(text(member, "name"), rpc, dir.path())
        });
        Self {
            nodes: nodes.collect(),
            dir,
        }
    }

    /// Starts a cluster, and waits until it has a leader and could replace it.
    pub(crate) async fn start(options: &Options) -> Self {
        Self::planned(options).started().await
    }

    /// Starts a cluster with an address and a starting program for each node.
    pub(crate) async fn start_at(options: &Options, places: Vec<(Ipv4Addr, Vec<String>)>) -> Self {
        let mut cluster = Self::planned(options);
        let file = cluster.dir().join("cluster.toml");
        let mut text = fs::read_to_string(&file).expect("the config is there");
        let count = u16::from(options.nodes);
        for (node, (address, program)) in cluster.nodes.iter_mut().zip(places) {
            for port in [node.rpc.port(), node.rpc.port() + count] {
                let theirs = format!("{address}:{port}");
                text = text.replace(&format!("127.0.0.1:{port}"), &theirs);
            }
            node.reach(SocketAddr::from((address, node.rpc.port())));
            let open = ["--host", "0.0.0.0", "--peer-host", "0.0.0.0"];
            node.through = (program, open.map(str::to_owned).to_vec());
        }
        fs::write(file, text).expect("the config is written");
        cluster.started().await
    }

    /// Starts all nodes of a plan.
    pub(crate) async fn started(mut self) -> Self {
        let cluster = &mut self;
        for node in &mut cluster.nodes {
            node.launch();
        }
        for node in &mut cluster.nodes {
            node.until_listening().await;
        }
        cluster.nodes[0].head().await;
        for node in &cluster.nodes {
            node.until_it_votes().await;
        }
        // A test that counts entries must not meet those of the start. An older version holds them back.
        if cluster.nodes.iter().all(|node| node.through.0.is_empty()) {
            cluster.until_settings_are_logged().await;
        }
        self
    }

    /// Waits until each running member has declared its config.
    pub(crate) async fn until_settings_are_logged(&self) {
        for node in self.running() {
            let is_logged = async || {
                node.ask("cluster_identity", json!([]))
                    .await
                    .get("settings")
                    != Some(&Value::Null)
            };
            assert!(
                self.nodes.len() == 1 || super::eventually(is_logged).await,
                "{}",
                self.printed()
            );
        }
    }

    /// Appends to the config of the initial members.
    pub(crate) fn extend_config(&self, text: &str) {
        self.edit_config(|config| format!("{config}\n{text}\n"));
    }

    /// Changes the config of the initial members.
    pub(crate) fn edit_config(&self, edit: impl FnOnce(String) -> String) {
        let path = self.dir().join("cluster.toml");
        let text = fs::read_to_string(&path).expect("the config is there");
        fs::write(path, edit(text)).expect("the config is written");
    }

    /// Adds and starts a voter whose config has only what it needs to join, and returns its index.
    pub(crate) async fn add_bare_voter(&mut self, name: &str) -> usize {
        let added = self.add_with(name, 0, &[]).await;
        // On its own machine, it would not find the directories of the others.
        self.nodes[added].through.1 = vec![format!("--data-dir=of-{name}")];
        self.nodes[added].restart().await;
        self.nodes[added].head().await;
        let promote = async || {
            self.nodes[0]
                .call("cluster_promoteMember", json!([name]))
                .await
                .is_ok()
        };
        assert!(super::eventually(promote).await, "{}", self.printed());
        self.nodes[added].until_it_votes().await;
        added
    }

    /// Makes a node the leader.
    pub(crate) async fn lead(&self, node: usize) {
        let node = &self.nodes[node];
        let transfer = async || {
            node.call("cluster_transferLeader", json!([node.name]))
                .await
                .is_ok()
        };
        assert!(super::eventually(transfer).await, "{}", self.printed());
    }

    /// Adds a member with a new key on the command line (`praline keys`, `praline member add`), through the node with
    /// index `asked`. Returns the new node's index, without starting its process.
    pub(crate) async fn add(&mut self, name: &str, asked: usize) -> usize {
        self.add_with(name, asked, &["--config", "cluster.toml"])
            .await
    }

    async fn add_with(&mut self, name: &str, asked: usize, flags: &[&str]) -> usize {
        let first = free_ports(2);
        let (rpc, peer) = (
            SocketAddr::from(([127, 0, 0, 1], first)),
            format!("127.0.0.1:{}", first + 1),
        );
        let (key, config) = (format!("{name}.key"), format!("{name}.toml"));
        let made = run(self.dir(), ["keys", "--out", &key]).await;
        assert!(made.status.success(), "{}", made.stderr);
        let url = format!("http://{}", self.nodes[asked].rpc);
        let (rpc_text, args) = (rpc.to_string(), ["member", "add", "--name", name]);
        let more = ["--peer", &peer, "--rpc", &rpc_text, "--out", &config];
        let place = ["--url", &url];
        let args = args.iter().chain(&more).chain(&place).chain(flags);
        let added = run(self.dir(), args).await;
        assert!(added.status.success(), "{}", added.stderr);
        let node = Node::new(name.to_owned(), rpc, self.dir());
        self.nodes.push(Node { config, ..node });
        self.nodes.len() - 1
    }

    /// Plans three nodes that imitate another dev node.
    pub(crate) fn planned_like(node: &str) -> Self {
        let cluster = Self::planned(&Options::default());
        cluster.edit_config(|config| match config.split_once("[server]\n") {
            Some((before, after)) => format!("{before}[server]\nlike = \"{node}\"\n{after}"),
            None => format!("{config}\n[server]\nlike = \"{node}\"\n"),
        });
        cluster
    }

    /// Starts three nodes.
    pub(crate) async fn three() -> Self {
        Self::start(&Options::default()).await
    }

    /// Returns the directory of the config.
    pub(crate) fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the data directory of a node.
    pub(crate) fn data(&self, node: usize) -> PathBuf {
        self.dir().join(".praline").join(&self.nodes[node].name)
    }

    /// Returns the nodes with a running process.
    pub(crate) fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.program.is_some())
    }

    /// Waits until a running node reports a running leader, and returns the leader's index.
    pub(crate) async fn leader(&self) -> usize {
        let start = Instant::now();
        while start.elapsed() < PATIENCE {
            for node in self.running() {
                let Ok(status) = node.call("cluster_status", json!([])).await else {
                    continue;
                };
                let leader = status["leader"]
                    .as_str()
                    .and_then(|name| self.nodes.iter().position(|node| node.name == name));
                if let Some(leader) = leader.filter(|leader| self.nodes[*leader].program.is_some())
                {
                    return leader;
                }
            }
        }
        panic!("no leader:\n{}", self.printed());
    }

    /// Returns the index of a follower.
    pub(crate) async fn follower(&self) -> usize {
        (self.leader().await + 1) % self.nodes.len()
    }

    /// Asserts that all running nodes have the same head and the same pool, and returns the head.
    pub(crate) async fn agree(&self) -> Value {
        let mut first = None;
        for node in self.running() {
            let head = node
                .call_until_leader("eth_getBlockByNumber", json!(["latest", true]))
                .await;
            let pool = node.call_until_leader("txpool_content", json!([])).await;
            let (expected_head, expected_pool) =
                first.get_or_insert_with(|| (head.clone(), pool.clone()));
            assert_eq!(&head, expected_head, "{} has another head", node.name);
            assert_eq!(&pool, expected_pool, "{} has another pool", node.name);
        }
        first.expect("a node runs").0
    }

    /// Returns the output of all processes, for failure messages.
    pub(crate) fn printed(&self) -> String {
        let of = |node: &Node| {
            node.program
                .as_ref()
                .map_or_else(String::new, Program::printed)
        };
        let parts: Vec<_> = self
            .nodes
            .iter()
            .map(|node| format!("===== {}\n{}", node.name, of(node)))
            .collect();
        parts.concat()
    }
}

/// Unpacks an archive into a directory.
pub(crate) fn unpack(archive: &Path, dir: &Path) {
    let unpacked = std::process::Command::new("tar")
        .arg("-C")
        .arg(dir)
        .arg("-xzf")
        .arg(archive)
        .status();
    assert!(unpacked.expect("`tar` is there").success());
}

/// Replaces each port at 127.0.0.1 in a text by a free one, equal ports by the same one.
fn moved(text: &str, ports: &mut BTreeMap<String, u16>) -> String {
    let mut parts = text.split("127.0.0.1:");
    let mut moved = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find(|c: char| !c.is_ascii_digit());
        let (old, rest) = part.split_at(end.unwrap_or(part.len()));
        let new = ports.entry(old.to_owned()).or_insert_with(|| free_ports(1));
        write!(moved, "127.0.0.1:{new}{rest}").expect("writing to a string");
    }
    moved
}

/// Parses a JSON-RPC quantity.
pub(crate) fn quantity(value: &Value) -> u128 {
    let digits = value.as_str().and_then(|text| text.strip_prefix("0x"));
    digits
        .and_then(|digits| u128::from_str_radix(digits, 16).ok())
        .unwrap_or_else(|| panic!("{value} is no quantity"))
}
