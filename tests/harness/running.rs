//! Runs all nodes of a chain in one process, from flags alone.

use super::{Connection, Node, Program, free_ports, node_at};
use serde_json::Value;
use std::path::Path;
use tempfile::TempDir;

/// Starts `nodes` nodes at free ports, waits until all listen, and returns the first port. `through`: as in
/// [`Program::start_through`].
pub(crate) async fn listening(
    through: &[String],
    dir: &Path,
    nodes: u16,
    flags: &[&str],
    environment: &[(&str, &str)],
) -> (Program, u16) {
    let port = free_ports(nodes);
    let (count, first) = (nodes.to_string(), port.to_string());
    let args = ["--nodes", &count, "--port", &first];
    let mut program = Program::start_through(through, dir, args.iter().chain(flags), environment);
    program.until_printed("Listening on", nodes.into()).await;
    (program, port)
}

/// Starts an ephemeral node in a temporary directory, and returns its port.
pub(crate) async fn single(
    flags: &[&str],
    environment: &[(&str, &str)],
) -> (Program, TempDir, String) {
    let dir = tempfile::tempdir().unwrap();
    let flags = [&["--ephemeral"], flags].concat();
    let (program, port) = listening(&[], dir.path(), 1, &flags, environment).await;
    (program, dir, port.to_string())
}

/// Starts a single node with its data in `data`.
pub(crate) async fn alone(through: &[String], dir: &Path) -> (Program, Node) {
    alone_with(through, dir, &[]).await
}

/// Starts a single node with its data in `data`, and with additional flags.
pub(crate) async fn alone_with(through: &[String], dir: &Path, flags: &[&str]) -> (Program, Node) {
    let flags = [&["--data-dir", "data"], flags].concat();
    let (program, port) = listening(through, dir, 1, &flags, &[]).await;
    (program, node_at(port))
}

/// Returns the message of a single node that must refuse to start with these flags.
pub(crate) async fn refused_start(dir: &Path, flags: &[&str]) -> String {
    let flags = [&["--nodes=1", "--port=0"], flags].concat();
    let ended = Program::start(dir, flags).ended().await;
    assert!(!ended.status.success(), "{}", ended.stdout);
    ended.stderr
}

/// A process, with a connection to each of its nodes.
#[derive(Debug)]
pub(crate) struct Running {
    pub(crate) program: Program,
    pub(crate) nodes: Vec<Connection>,
    pub(crate) port: u16,
}

impl Running {
    pub(crate) async fn start(dir: &Path, nodes: u16, flags: &[&str]) -> Self {
        Self::start_through(&[], dir, nodes, flags).await
    }

    pub(crate) async fn start_through(
        through: &[String],
        dir: &Path,
        nodes: u16,
        flags: &[&str],
    ) -> Self {
        let (program, port) = listening(through, dir, nodes, flags, &[]).await;
        Self::connect(program, port, nodes).await
    }

    /// Connects to the `count` nodes of a started program, from `port` on.
    pub(crate) async fn connect(mut program: Program, port: u16, count: u16) -> Self {
        program.until_printed("Listening on", count.into()).await;
        let mut nodes = Vec::new();
        for port in port..port + count {
            let connection = Connection::open(([127, 0, 0, 1], port).into());
            nodes.push(connection.await.unwrap());
        }
        Self {
            program,
            nodes,
            port,
        }
    }

    /// Calls a method that must succeed, at the first node.
    pub(crate) async fn ask(&mut self, method: &str, params: Value) -> Value {
        self.nodes[0].ask(method, params).await
    }

    /// Stops the process with SIGTERM, and returns its output.
    pub(crate) async fn stop(self) -> String {
        self.program.signal("TERM");
        let ended = self.program.ended().await;
        assert!(ended.status.success(), "{}", ended.stderr);
        ended.stdout + &ended.stderr
    }

    pub(crate) async fn kill(self) {
        self.program.kill().await;
    }
}
