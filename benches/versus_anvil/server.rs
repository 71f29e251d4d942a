//! Starts and stops the compared programs, and measures their memory and processor time.

use crate::http::Connection;
use serde_json::{Value, json};
use std::{
    fs,
    net::{SocketAddr, TcpListener},
    path::{Path, PathBuf},
    process::Stdio,
    time::{Duration, Instant},
};
use tempfile::TempDir;
use tokio::process::{Child, Command};

/// The block gas limit of all targets, with which `state_size` can fill a state in few blocks.
pub(crate) const GAS_LIMIT: u64 = 1_000_000_000;

/// The config of the cluster of processes, before its ports are replaced.
const CONFIG: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../chain-config/cluster.toml"
);
/// The program of ganache, which the comparing tests install.
const GANACHE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../tests/projects/like/node_modules/ganache/dist/node/cli.js"
);
/// The clock ticks in a second of `/proc/PID/stat`: the same on all Linux machines.
const TICKS_PER_SECOND: f64 = 100.0;

/// Lets Praline finish a block of a billion gas on a slow machine, too.
const PATIENCE: [&str; 2] = ["--write-timeout", "60000"];
/// The time within which Praline starts to flush unwritten data.
const REST: Duration = Duration::from_millis(1300);

/// The paths of the compared programs.
#[derive(Clone, Debug)]
pub(crate) struct Programs {
    pub(crate) anvil: PathBuf,
    pub(crate) praline: PathBuf,
    /// The directory of a project with Hardhat 2.
    pub(crate) hardhat: PathBuf,
}

/// The compared targets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// anvil as it starts without options.
    Plain,
    /// anvil at its best: without the state's root, which it computes anew for each block, and without old states.
    Anvil,
    /// Hardhat's node, without its log.
    Hardhat,
    /// ganache, without its log.
    Ganache,
    Ephemeral,
    Single,
    /// `praline` without options: three nodes that do not sync their files.
    Default,
    Three,
    Processes,
}

impl Kind {
    pub(crate) const ALL: [Self; 9] = [
        Self::Plain,
        Self::Anvil,
        Self::Hardhat,
        Self::Ganache,
        Self::Ephemeral,
        Self::Single,
        Self::Default,
        Self::Three,
        Self::Processes,
    ];

    /// The targets that are compared by default.
    pub(crate) const DEFAULT_TARGETS: [Self; 8] = [
        Self::Anvil,
        Self::Hardhat,
        Self::Ganache,
        Self::Ephemeral,
        Self::Single,
        Self::Default,
        Self::Three,
        Self::Processes,
    ];

    /// Returns the name on the command line.
    pub(crate) fn flag(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Anvil => "anvil",
            Self::Hardhat => "hardhat",
            Self::Ganache => "ganache",
            Self::Ephemeral => "ephemeral",
            Self::Single => "single",
            Self::Default => "default",
            Self::Three => "three",
            Self::Processes => "processes",
        }
    }

    /// Returns the name in the table.
    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Plain => "anvil, default",
            Self::Anvil => "anvil, best",
            Self::Hardhat => "Hardhat's node",
            Self::Ganache => "ganache",
            Self::Ephemeral => "1 node, in memory",
            Self::Single => "1 node",
            Self::Default => "default command",
            Self::Three => "3 nodes",
            Self::Processes => "3 processes",
        }
    }

    /// Returns whether the target is another program than Praline.
    pub(crate) fn is_peer(self) -> bool {
        matches!(
            self,
            Self::Plain | Self::Anvil | Self::Hardhat | Self::Ganache
        )
    }

    /// Returns the method that mines many blocks. Hardhat's builds only the first and the last of them.
    pub(crate) fn mine(self) -> &'static str {
        if self == Self::Hardhat {
            "hardhat_mine"
        } else {
            "anvil_mine"
        }
    }

    /// Returns the cheat that sets a field of an account, such as `Balance`.
    pub(crate) fn setter(self, field: &str) -> String {
        let prefix = if self == Self::Ganache {
            "evm_setAccount"
        } else {
            "hardhat_set"
        };
        format!("{prefix}{field}")
    }

    /// Returns whether the target writes each change to a disk.
    pub(crate) fn is_durable(self) -> bool {
        matches!(self, Self::Single | Self::Three | Self::Processes)
    }

    fn nodes(self) -> u16 {
        if matches!(self, Self::Default | Self::Three | Self::Processes) {
            3
        } else {
            1
        }
    }
}

/// A running target.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) kind: Kind,
    pub(crate) nodes: Vec<SocketAddr>,
    /// The time from the start of the process to the first response.
    pub(crate) first_response: Duration,
    /// The time from the start of the process to the first response that needs a leader.
    pub(crate) leader: Duration,
    processes: Vec<Child>,
    dir: TempDir,
}

impl Server {
    /// Starts a target in a new directory, on free ports, and waits until every node responds.
    pub(crate) async fn start(kind: Kind, programs: &Programs, data: &Path) -> Self {
        let dir = tempfile::Builder::new()
            .prefix("praline-bench-")
            .tempdir_in(data)
            .unwrap();
        Self::start_in(kind, programs, dir).await
    }

    /// Kills the target, and starts it again on its data.
    pub(crate) async fn restart(mut self, programs: &Programs) -> Self {
        self.kill().await;
        Self::start_in(self.kind, programs, self.dir).await
    }

    async fn start_in(kind: Kind, programs: &Programs, dir: TempDir) -> Self {
        let port = free_ports(2 * kind.nodes());
        let commands = commands(kind, programs, dir.path(), port);
        let start = Instant::now();
        let processes: Vec<_> = commands.into_iter().map(spawn).collect();
        let nodes: Vec<_> = (port..port + kind.nodes())
            .map(|port| SocketAddr::from(([127, 0, 0, 1], port)))
            .collect();
        first_response(nodes[0], start, "eth_chainId").await;
        let first = start.elapsed();
        for node in &nodes {
            first_response(*node, start, "eth_blockNumber").await;
        }
        let leader = start.elapsed();
        if kind == Kind::Hardhat {
            let mut connection = Connection::open(nodes[0]).await.unwrap();
            let silence = connection.call("hardhat_setLoggingEnabled", json!([false]));
            silence.await.unwrap();
        }
        Self {
            kind,
            nodes,
            first_response: first,
            leader,
            processes,
            dir,
        }
    }

    /// Opens a connection; the connections of a cluster go to its nodes in turn.
    pub(crate) async fn connect(&self, number: usize) -> Connection {
        Connection::open(self.nodes[number % self.nodes.len()])
            .await
            .unwrap()
    }

    /// Returns the ids of the target's processes.
    pub(crate) fn process_ids(&self) -> impl Iterator<Item = u32> + '_ {
        self.processes.iter().filter_map(Child::id)
    }

    /// Returns the resident memory of all processes, MiB.
    pub(crate) fn resident_mib(&self) -> f64 {
        let of = |id: u32| {
            let status = fs::read_to_string(format!("/proc/{id}/status")).ok()?;
            let line = status.lines().find(|line| line.starts_with("VmRSS:"))?;
            line.split_whitespace().nth(1)?.parse::<f64>().ok()
        };
        self.process_ids().filter_map(of).sum::<f64>() / 1024.0
    }

    /// Returns the processor time that all processes have used, in steps of 10 ms.
    pub(crate) fn processor_time(&self) -> Duration {
        let of = |id: u32| {
            let stat = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
            // The name, in parentheses, may have blanks. `utime` and `stime` are the fields 14 and 15.
            let (_, fields) = stat.rsplit_once(')')?;
            let ticks = fields.split_whitespace().skip(11).take(2);
            Some(
                ticks
                    .filter_map(|field| field.parse::<f64>().ok())
                    .sum::<f64>(),
            )
        };
        let ticks: f64 = self.process_ids().filter_map(of).sum();
        Duration::from_secs_f64(ticks / TICKS_PER_SECOND)
    }

    /// Waits until the target has finished its background work, such as the write of its archive.
    pub(crate) async fn rest(&self) {
        let mut before = self.processor_time();
        loop {
            tokio::time::sleep(REST).await;
            let now = self.processor_time();
            if now.saturating_sub(std::mem::replace(&mut before, now)) < REST / 4 {
                return;
            }
        }
    }

    /// Stops the target.
    pub(crate) async fn stop(mut self) {
        self.kill().await;
    }

    async fn kill(&mut self) {
        for process in &mut self.processes {
            process.kill().await.unwrap();
        }
    }
}

fn commands(kind: Kind, programs: &Programs, dir: &Path, port: u16) -> Vec<Command> {
    let (port_text, gas_limit) = (port.to_string(), GAS_LIMIT.to_string());
    let single = |program: &PathBuf, args: &[&str]| {
        let mut command = Command::new(program);
        command
            .current_dir(dir)
            .args(["--port", &port_text, "--gas-limit", &gas_limit])
            .args(args);
        vec![command]
    };
    let praline = |nodes: &str, storage: &[&str]| {
        let args = [&["--silent", "--nodes", nodes][..], &PATIENCE[..], storage].concat();
        single(&programs.praline, &args)
    };
    match kind {
        Kind::Plain => single(&programs.anvil, &["--silent", "--no-request-size-limit"]),
        Kind::Anvil => single(
            &programs.anvil,
            &[
                "--silent",
                "--hardfork",
                "cancun",
                "--prune-history",
                "--no-request-size-limit",
            ],
        ),
        Kind::Hardhat => {
            let mut command = Command::new("node");
            command
                .current_dir(&programs.hardhat)
                .arg("node_modules/hardhat/internal/cli/bootstrap.js")
                .args(["--config", "bench.config.js"])
                .args(["node", "--hostname", "127.0.0.1", "--port", &port_text]);
            vec![command]
        }
        Kind::Ganache => {
            let mut command = Command::new("node");
            command
                .env("TMPDIR", dir)
                .args([
                    GANACHE,
                    "--quiet",
                    "--host",
                    "127.0.0.1",
                    "--port",
                    &port_text,
                ])
                .args(["--chain.chainId", "31337", "--gasLimit", &gas_limit]);
            vec![command]
        }
        Kind::Ephemeral => praline("1", &["--ephemeral"]),
        Kind::Single => praline("1", &["--data-dir", "data"]),
        Kind::Default => praline("3", &[]),
        Kind::Three => praline("3", &["--data-dir", "data"]),
        Kind::Processes => {
            fs::write(dir.join("cluster.toml"), cluster_config(port)).unwrap();
            let node = |number: u16| {
                let mut command = Command::new(&programs.praline);
                command
                    .current_dir(dir)
                    .args(["node", "--config", "cluster.toml", "--silent", "--node"])
                    .arg(format!("node{number}"))
                    .args(PATIENCE);
                command
            };
            (1..=3).map(node).collect()
        }
    }
}

fn cluster_config(port: u16) -> String {
    let mut config = fs::read_to_string(CONFIG).unwrap();
    let default = "\n# gas_limit = 30_000_000";
    assert!(config.contains(default), "{CONFIG} has changed");
    config = config.replace(default, &format!("\ngas_limit = {GAS_LIMIT}"));
    for step in 0..3 {
        for (from, to) in [(8545, port), (30545, port + 3)] {
            let (from, to) = (from + step, to + step);
            config = config.replace(&format!("127.0.0.1:{from}\""), &format!("127.0.0.1:{to}\""));
        }
    }
    // A baseline may not know a section that has only comments.
    let mut config: toml::Table = config.parse().unwrap();
    config.retain(|_, section| section.as_table().is_none_or(|keys| !keys.is_empty()));
    config.to_string()
}

fn spawn(mut command: Command) -> Child {
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::inherit())
        .kill_on_drop(true);
    command
        .spawn()
        .unwrap_or_else(|error| panic!("{command:?}: {error}"))
}

async fn first_response(node: SocketAddr, start: Instant, method: &str) -> Value {
    loop {
        if let Ok(mut connection) = Connection::open(node).await
            && let Ok(response) = connection.call(method, json!([])).await
        {
            return response;
        }
        assert!(
            start.elapsed() < Duration::from_secs(30),
            "no response from {node}"
        );
        // This pause is needed, because nothing signals when the port will be open.
        tokio::time::sleep(Duration::from_micros(500)).await;
    }
}

fn free_ports(count: u16) -> u16 {
    let first = 12_000 + (std::process::id() % 10_000) as u16;
    let is_free = |port| TcpListener::bind(("127.0.0.1", port)).is_ok();
    (first..31_000)
        .find(|first| (*first..first + count).all(is_free))
        .expect("free ports")
}
