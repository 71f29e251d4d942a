//! Tests nodes in network namespaces that are joined by a bridge and cut by blackhole routes.
//!
//! Without the rights to create namespaces, the tests count as skipped.

use crate::harness::{Cluster, Options, quantity};
use serde_json::json;
use std::{
    net::Ipv4Addr,
    process::{Command, id},
};

const RECIPIENT: &str = "0x00000000000000000000000000000000000ca5e5";

/// A network with a namespace for each node, removed when this is dropped.
struct Networks {
    name: String,
    count: u8,
}

/// Runs `ip`, and returns whether it succeeded.
fn ip(args: &str) -> bool {
    let output = Command::new("ip").args(args.split(' ')).output();
    output.is_ok_and(|output| output.status.success())
}

impl Networks {
    /// Creates a network; returns `None` without the rights or without `ip`.
    fn new(count: u8) -> Option<Self> {
        let networks = Self {
            name: format!("pr{}", id() % 1_000_000),
            count,
        };
        let name = &networks.name;
        let gateway = Self::address(254);
        let mut made = ip(&format!("link add {name} type bridge"))
            && ip(&format!("addr add {gateway}/24 dev {name}"))
            && ip(&format!("link set {name} up"));
        for number in 1..=count {
            let (space, address) = (networks.space(number), Self::address(number));
            made = made
                && ip(&format!("netns add {space}"))
                && ip(&format!(
                    "link add {name}v{number} type veth peer name eth0 netns {space}"
                ))
                && ip(&format!("link set {name}v{number} master {name} up"))
                && ip(&format!("-n {space} addr add {address}/24 dev eth0"))
                && ip(&format!("-n {space} link set eth0 up"))
                && ip(&format!("-n {space} link set lo up"));
        }
        made.then_some(networks)
    }

    fn space(&self, number: u8) -> String {
        format!("{}-{number}", self.name)
    }

    fn address(number: u8) -> Ipv4Addr {
        let id = id();
        Ipv4Addr::new(10, 200 + (id % 50) as u8, (id / 50 % 250) as u8, number)
    }

    /// Drops all packets from one node to another, or ends that.
    fn cut(&self, from: usize, to: usize, is_cut: bool) {
        let (from, to) = (from as u8 + 1, to as u8 + 1);
        let verb = if is_cut { "add" } else { "del" };
        let (space, address) = (self.space(from), Self::address(to));
        assert!(ip(&format!(
            "-n {space} route {verb} blackhole {address}/32"
        )));
    }

    fn isolate(&self, node: usize, is_cut: bool) {
        for other in (0..usize::from(self.count)).filter(|other| *other != node) {
            self.cut(node, other, is_cut);
            self.cut(other, node, is_cut);
        }
    }

    /// Starts a cluster with a node in each namespace.
    async fn cluster(&self) -> Cluster {
        let options = Options {
            nodes: self.count,
            cluster: "write_timeout_ms = 4000",
            ..Options::for_elections()
        };
        let places = (1..=self.count).map(|number| {
            let space = self.space(number);
            let through = ["ip", "netns", "exec", &space].map(str::to_owned);
            (Self::address(number), through.to_vec())
        });
        Cluster::start_at(&options, places.collect()).await
    }
}

impl Drop for Networks {
    fn drop(&mut self) {
        for number in 1..=self.count {
            ip(&format!("netns del {}", self.space(number)));
            ip(&format!("link del {}v{number}", self.name));
        }
        ip(&format!("link del {}", self.name));
    }
}

async fn send(cluster: &Cluster, node: usize) {
    let node = &cluster.nodes[node];
    let accounts = node.call_until_leader("eth_accounts", json!([])).await;
    let request = json!([{"from": accounts[0], "to": RECIPIENT, "value": "0x1"}]);
    node.ask("eth_sendTransaction", request).await;
}

#[tokio::test]
async fn a_real_network_is_cut_between_the_nodes() {
    let Some(networks) = Networks::new(3) else {
        crate::harness::skip("no rights to make network namespaces here");
        return;
    };
    let cluster = networks.cluster().await;
    // For the nodes the test is another machine, which may use the chain but not manage the cluster.
    for node in &cluster.nodes {
        let removed = node.call("cluster_removeMember", json!(["node1"])).await;
        assert_eq!(removed.unwrap_err().code(), Some(4100));
    }
    let balance = json!([RECIPIENT, "latest"]);
    // The leader is isolated: the others continue, and it refuses writes.
    let leader = cluster.leader().await;
    let others: Vec<usize> = (0..3).filter(|node| *node != leader).collect();
    networks.isolate(leader, true);
    send(&cluster, others[0]).await;
    send(&cluster, others[1]).await;
    let alone = &cluster.nodes[leader];
    let read = alone.call("eth_getBalance", balance.clone()).await;
    assert!(read.unwrap_err().finds_no_leader());
    networks.isolate(leader, false);
    let read = alone
        .call_until_leader("eth_getBalance", balance.clone())
        .await;
    assert_eq!(quantity(&read), 2);
    // Only one direction is cut: a follower receives messages, but cannot send any. It must not depose the leader.
    let leader = cluster.leader().await;
    let mute = (0..3).find(|node| *node != leader).unwrap();
    for other in (0..3).filter(|other| *other != mute) {
        networks.cut(mute, other, true);
    }
    for _ in 0..3 {
        send(&cluster, leader).await;
    }
    for other in (0..3).filter(|other| *other != mute) {
        networks.cut(mute, other, false);
    }
    let read = cluster.nodes[mute]
        .call_until_leader("eth_getBalance", balance)
        .await;
    assert_eq!(quantity(&read), 5);
    assert_eq!(cluster.leader().await, leader);
    cluster.agree().await;
}
