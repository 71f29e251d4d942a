//! Tests that a process with three members prints each block once. A partition makes one lag.

use crate::harness::{Connection, Program, eventually, free_ports};
use serde_json::{Value, json};
use std::net::SocketAddr;
use tempfile::TempDir;

const SENDER: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
const BLOCK_LINE: &str = "    Block Number: ";

struct ThreeMembers {
    program: Program,
    first_port: u16,
    _dir: TempDir,
}

impl ThreeMembers {
    async fn with_isolated(name: &str) -> Self {
        let (dir, first_port) = (tempfile::tempdir().unwrap(), free_ports(3));
        let port = first_port.to_string();
        let args = ["--nodes", "3", "--allow-faults", "--port", &port];
        let mut program = Program::start(dir.path(), args);
        program.until_printed("Listening on ", 3).await;
        let members = Self {
            program,
            first_port,
            _dir: dir,
        };
        members.ask(3, "cluster_partition", json!([[[name]]])).await;
        members
    }

    fn address(&self, node: u16) -> SocketAddr {
        ([127, 0, 0, 1], self.first_port + node - 1).into()
    }

    async fn ask(&self, node: u16, method: &str, params: Value) {
        let mut connection = Connection::open(self.address(node)).await.unwrap();
        connection.call(method, params).await.unwrap();
    }

    async fn deploy(&self) {
        let params = json!([{ "from": SENDER, "data": "0x60006000f3" }]);
        self.ask(3, "eth_sendTransaction", params).await;
    }

    async fn kill(&self, node: u16) {
        let params = json!([format!("node{node}")]);
        self.ask(node, "cluster_kill", params).await;
        assert!(eventually(async || Connection::open(self.address(node)).await.is_err()).await);
    }

    /// Stops the process, and returns the numbers of the blocks in its output.
    async fn printed_blocks(self) -> Vec<u64> {
        self.program.signal("TERM");
        let ended = self.program.ended().await;
        assert!(ended.status.success(), "{}", ended.stderr);
        let lines = ended.stdout.lines();
        let numbers = lines.filter_map(|line| line.strip_prefix(BLOCK_LINE));
        numbers.map(|number| number.parse().unwrap()).collect()
    }
}

#[tokio::test]
async fn a_shutdown_prints_the_blocks_that_any_member_has_acknowledged() {
    let members = ThreeMembers::with_isolated("node1").await;
    members.deploy().await;
    members.deploy().await;
    assert_eq!(members.printed_blocks().await, [1, 2]);
}

#[tokio::test]
async fn the_next_member_prints_the_blocks_that_a_killed_one_lacked() {
    let mut members = ThreeMembers::with_isolated("node1").await;
    members.deploy().await;
    members.kill(1).await;
    members.deploy().await;
    members
        .program
        .until_printed("    Block Number: 2", 1)
        .await;
    assert_eq!(members.printed_blocks().await, [1, 2]);
}

#[tokio::test]
async fn a_member_that_catches_up_does_not_print_a_block_again() {
    let mut members = ThreeMembers::with_isolated("node2").await;
    members.deploy().await;
    members.program.until_printed(BLOCK_LINE, 1).await;
    members.kill(1).await;
    members.ask(3, "cluster_heal", json!([])).await;
    members.deploy().await;
    members
        .program
        .until_printed("    Block Number: 2", 1)
        .await;
    assert_eq!(members.printed_blocks().await, [1, 2]);
}
