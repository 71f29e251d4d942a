//! Starts, calls and stops one node of a cluster of separate processes.

use super::{
    http::{CallError, Connection},
    process::{Ended, PATIENCE, Program},
    quantity,
};
use serde_json::{Value, json};
use std::{
    fmt::Display,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Mutex,
    time::Instant,
};

/// A node of the config, with or without a running process.
#[derive(Debug)]
pub(crate) struct Node {
    /// The name in the config.
    pub(crate) name: String,
    /// The address of its RPC server.
    pub(crate) rpc: SocketAddr,
    pub(super) dir: PathBuf,
    /// The name of its config file in the directory.
    pub(super) config: String,
    pub(super) program: Option<Program>,
    /// A program that starts the node's program, and additional flags for the node.
    pub(super) through: (Vec<String>, Vec<String>),
    pub(super) idle: Mutex<Vec<(Connection, Instant)>>,
    /// The header that proves ownership of a restricted node.
    pub(super) owner: Option<String>,
}

/// Returns a client of a node that the test has started by other means.
pub(crate) fn node_at(port: impl Display) -> Node {
    let rpc = format!("127.0.0.1:{port}").parse().expect("a port");
    Node::new("node1".to_owned(), rpc, Path::new(""))
}

impl Node {
    pub(super) fn new(name: String, rpc: SocketAddr, dir: &Path) -> Self {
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
