//! Runs a cluster of separate processes from a config in a temporary directory.

use super::{
    http::{CallError, Connection},
    ports::free_ports,
    process::{Ended, PATIENCE, Program, run},
};
use ed25519_dalek::SigningKey;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    fmt::{Display, Write as _},
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::Mutex,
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

/// A node of the config, with or without a running process.
#[derive(Debug)]
pub(crate) struct Node {
    /// The name in the config.
    pub(crate) name: String,
    /// The address of its RPC server.
    pub(crate) rpc: SocketAddr,
    dir: PathBuf,
    /// The name of its config file in the directory.
    config: String,
    program: Option<Program>,
    /// A program that starts the node's program, and additional flags for the node.
    through: (Vec<String>, Vec<String>),
    idle: Mutex<Vec<(Connection, Instant)>>,
    /// The header that proves ownership of a restricted node.
    owner: Option<String>,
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

/// Returns a client of a node that the test has started by other means.
pub(crate) fn node_at(port: impl Display) -> Node {
    let rpc = format!("127.0.0.1:{port}").parse().expect("a port");
    Node::new("node1".to_owned(), rpc, Path::new(""))
}

impl Node {
    fn new(name: String, rpc: SocketAddr, dir: &Path) -> Self {
        Self {
            name,
            rpc,
            dir: dir.to_owned(),
            config: "cluster.toml".to_owned(),
            program: None,
            through: Default::default(),
            idle: Mutex::default(),
            owner: None,
        }
    }

    /// Sets a program that starts the node's program from now on.
    pub(crate) fn start_through(&mut self, program: &[&str]) {
        self.through.0 = program.iter().copied().map(str::to_owned).collect();
    }

    /// Sets another config file of the directory for later starts.
    pub(crate) fn configure(&mut self, file: &str) {
        file.clone_into(&mut self.config);
    }

    /// Starts the node's process, `praline node`.
    pub(crate) fn launch(&mut self) {
        self.launch_with(&[]);
    }

    /// Starts the node's process with additional flags.
    pub(crate) fn launch_with(&mut self, flags: &[&str]) {
        let args = ["node", "--config", &self.config, "--node", &self.name];
        let (through, more) = &self.through;
        let more = more.iter().map(String::as_str);
        let args = args.into_iter().chain(flags.iter().copied()).chain(more);
        let program = Program::start_through(through, &self.dir, args, &[]);
        self.program = Some(program);
        self.idle = Mutex::default();
    }

    /// Waits until the RPC server listens.
    pub(crate) async fn until_listening(&mut self) {
        self.program().until_printed("Listening on", 1).await;
    }

    /// Sends requests to another address from now on, for a process that a test starts itself.
    pub(crate) fn reach(&mut self, rpc: SocketAddr) {
        self.rpc = rpc;
        self.idle = Mutex::default();
    }

    /// Lets the calls to this running node have the owner's rights, even if it is restricted.
    pub(crate) async fn act_as_owner(&mut self) {
        self.owner = self.owner_header().await;
        self.idle = Mutex::default();
    }

    /// Returns the header with which Praline's commands act as the owner, if the node is
    /// restricted.
    pub(crate) async fn owner_header(&self) -> Option<String> {
        let hint = super::raw_request(self.rpc.port(), "GET /healthz?owner", "", "").await;
        let hint: Value = serde_json::from_str(&hint.body).ok()?;
        let file: Value = serde_json::from_slice(&fs::read(hint["file"].as_str()?).ok()?).ok()?;
        Some(format!(
            "Sec-Praline-Owner: {}",
            file["ownerSecret"].as_str()?
        ))
    }

    /// Starts the node again, and waits until the RPC server listens.
    pub(crate) async fn restart(&mut self) {
        self.launch();
        self.until_listening().await;
    }

    /// Returns the node's process.
    pub(crate) fn program(&mut self) -> &mut Program {
        self.program.as_mut().expect("the node runs")
    }

    /// Kills the process, as in a crash.
    pub(crate) async fn kill(&mut self) {
        let program = self.program.take().expect("the node runs");
        program.kill().await;
    }

    /// Waits until the process ends by itself.
    pub(crate) async fn ended(&mut self) -> Ended {
        self.program.take().expect("the node runs").ended().await
    }

    /// Stops the process with SIGTERM.
    pub(crate) async fn stop(&mut self) -> Ended {
        self.program().signal("TERM");
        self.ended().await
    }

    /// Waits until the node votes; a node without data must recover before.
    pub(crate) async fn until_it_votes(&self) {
        let start = Instant::now();
        while self.ask("cluster_votes", json!([])).await != Value::Bool(true) {
            assert!(start.elapsed() < PATIENCE, "{} does not vote", self.name);
        }
    }

    /// Returns the peak memory of the process, bytes.
    pub(crate) fn peak_memory(&self) -> u64 {
        let program = self.program.as_ref().expect("the node runs");
        program.peak_memory()
    }

    /// Returns whether the node has a running process.
    pub(crate) fn is_running(&self) -> bool {
        self.program.is_some()
    }

    /// Calls a method once.
    pub(crate) async fn call(&self, method: &str, params: Value) -> Result<Value, CallError> {
        let idle = self.idle.lock().expect("no panic while locked").pop();
        let mut connection = match idle {
            // A node closes a connection that has been idle for long.
            Some((connection, since)) if since.elapsed().as_secs() < 20 => connection,
            _ if let Some(owner) = &self.owner => {
                Connection::open(self.rpc).await?.with_header(owner)
            }
            _ => Connection::open(self.rpc).await?,
        };
        let response = connection.call(method, params).await;
        if !matches!(response, Err(CallError::Connection(_))) {
            self.idle
                .lock()
                .expect("no panic while locked")
                .push((connection, Instant::now()));
        }
        response
    }

    /// Calls a method that must succeed.
    pub(crate) async fn ask(&self, method: &str, params: Value) -> Value {
        match self.call(method, params.clone()).await {
            Ok(result) => result,
            Err(error) => panic!(
                "{} {method} {params}: {error}\n{}",
                self.name,
                self.printed()
            ),
        }
    }

    /// Calls a read method, and repeats the call while there is no leader.
    pub(crate) async fn call_until_leader(&self, method: &str, params: Value) -> Value {
        let start = Instant::now();
        loop {
            match self.call(method, params.clone()).await {
                Ok(result) => return result,
                Err(error) if error.finds_no_leader() && start.elapsed() < PATIENCE => {}
                Err(error) => panic!(
                    "{} {method} {params}: {error}\n{}",
                    self.name,
                    self.printed()
                ),
            }
        }
    }

    /// Returns the newest block.
    pub(crate) async fn head(&self) -> Value {
        self.call_until_leader("eth_getBlockByNumber", json!(["latest", false]))
            .await
    }

    /// Returns the balance of an account.
    pub(crate) async fn balance(&self, address: &str) -> u128 {
        quantity(
            &self
                .call_until_leader("eth_getBalance", json!([address, "latest"]))
                .await,
        )
    }

    fn printed(&self) -> String {
        self.program
            .as_ref()
            .map_or_else(String::new, Program::printed)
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
