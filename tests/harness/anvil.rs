//! Runs the anvil that the client suites install, for comparisons.

use super::{Node, PATIENCE, eventually, free_ports, node_at, skip};
use serde_json::json;
use std::{path::Path, process::Stdio};
use tokio::process::{Child, Command};

/// A running anvil. Dropping it kills the process.
#[derive(Debug)]
pub(crate) struct Anvil {
    child: Child,
    pub(crate) node: Node,
}

impl Anvil {
    /// Starts anvil with `dir` as its working and home directory, and waits until it responds. If anvil is not
    /// installed, marks the test as skipped and returns `None`.
    pub(crate) async fn start(dir: &Path, flags: &[&str]) -> Option<Self> {
        let modules = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/clients/node_modules");
        let binary = modules.join(".bin/anvil");
        if !binary.exists() {
            skip("no anvil; `scripts/test.sh clients-install` installs it");
            return None;
        }
        let port = free_ports(1).to_string();
        let child = Command::new(binary)
            .args(["--silent", "--port", &port])
            .args(flags)
            .current_dir(dir)
            .env("HOME", dir)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .expect("anvil starts");
        let node = node_at(&port);
        let responds = eventually(async || node.call("eth_chainId", json!([])).await.is_ok());
        assert!(responds.await, "anvil does not listen at {port}");
        Some(Self { child, node })
    }

    /// Returns the port of its RPC server.
    pub(crate) fn port(&self) -> u16 {
        self.node.rpc.port()
    }

    /// Stops the process with SIGINT, at which it writes its dump and its cache.
    pub(crate) async fn stop(mut self) {
        let pid = self.child.id().expect("anvil runs").to_string();
        let signalled = Command::new("kill").args(["-INT", &pid]).status().await;
        assert!(signalled.expect("`kill` is there").success());
        let ended = tokio::time::timeout(PATIENCE, self.child.wait()).await;
        ended.expect("anvil ends").expect("a child can be awaited");
    }
}
