//! The settings of a [`Cluster`].

use super::{Cluster, Error, Node, driver::Driver};
use crate::{
    config::{Config, Settings},
    node,
};
use std::{fmt::Display, path::Path};

/// The smallest cluster that tolerates the loss of one node.
const DEFAULT_NODES: usize = 3;

/// The settings of a [`Cluster`]. It reads neither `PRALINE_…` variables nor a default config file.
#[derive(Clone, Debug)]
#[must_use]
pub struct Builder {
    nodes: Option<usize>,
    port: u16,
    toml: String,
    settings: Settings,
}

impl Default for Builder {
    fn default() -> Self {
        let builder = Self {
            nodes: None,
            port: 0,
            toml: String::new(),
            settings: Settings::default(),
        };
        builder.set("server.allow_faults", true)
    }
}

impl Builder {
    /// Sets the number of nodes. The default is that of the chain in the data directory, or else 3.
    pub fn nodes(mut self, count: usize) -> Self {
        self.nodes = Some(count);
        self
    }

    /// Sets the first node's port, which the others follow. The default is 0: free ones.
    pub fn port(mut self, first: u16) -> Self {
        self.port = first;
        self
    }

    /// Keeps the chain in a directory, or continues the one that is there.
    pub fn data_dir(self, dir: impl AsRef<Path>) -> Self {
        self.set("storage.data_dir", dir.as_ref().display())
    }

    /// Keeps a number of blocks, or those of a time such as `"7d"`, and deletes older history.
    pub fn keep_history(self, length: impl Display) -> Self {
        self.set("storage.keep_history", length)
    }

    /// Forks an upstream network; `URL@BLOCK` pins the block.
    pub fn fork(self, url: impl Display) -> Self {
        self.set("fork.url", url)
    }

    /// Adds named chains, as `--chains` does: a fork for the name of a [network](Self::network), and an empty chain for a
    /// chain id.
    pub fn chains(self, names: impl IntoIterator<Item = impl Display>) -> Self {
        self.set(
            "cluster.chains",
            names
                .into_iter()
                .map(|name| name.to_string())
                .collect::<Vec<_>>()
                .join(","),
        )
    }

    /// Names a network that chains may fork.
    pub fn network(mut self, name: impl Into<String>, url: impl Display) -> Self {
        let earlier = self
            .settings
            .get("networks")
            .and_then(toml::Value::as_table);
        let mut networks = earlier.cloned().unwrap_or_default();
        networks.insert(name.into(), url.to_string().into());
        self.settings
            .set("networks", Some(networks.into()), "networks");
        self
    }

    /// Reads the compiler's artifacts of a project, or those in a directory, for names, stack traces and reports.
    pub fn artifacts(self, dir: impl AsRef<Path>) -> Self {
        self.set("files.artifacts", dir.as_ref().display())
    }

    /// Measures the coverage of the [`Builder::artifacts`], for [`CoverageApiClient`](crate::api::CoverageApiClient).
    pub fn coverage(self) -> Self {
        self.set("measure.coverage", "")
    }

    /// Measures the gas of their functions, for [`CoverageApiClient`](crate::api::CoverageApiClient).
    pub fn gas_report(self) -> Self {
        self.set("measure.gas_report", "")
    }

    /// Sets a key of the config, such as `chain.chain_id`. It takes precedence over [`Builder::config`].
    pub fn set(mut self, key: &'static str, value: impl Display) -> Self {
        self.settings.set_text(key, &value.to_string(), key);
        self
    }

    /// Takes the settings of a config file's text, except for its members.
    pub fn config(mut self, toml: impl Into<String>) -> Self {
        self.toml = toml.into();
        self
    }

    /// Starts the nodes, and returns when all of them serve clients and follow a leader.
    pub async fn spawn(self) -> Result<Cluster, Error> {
        let (driver, started) = Driver::start(self.checked()?).await?;
        let nodes = started.rows.into_iter().map(|row| {
            Ok(Node {
                client: started.connector.client(&format!("http://{}", row.rpc))?,
                connector: started.connector.clone(),
                name: row.name,
                address: row.rpc,
                config: started.config.clone(),
                running: started.running.clone(),
            })
        });
        let nodes = nodes.collect::<Result<_, Error>>()?;
        let cluster = Cluster { nodes, driver };
        cluster.leader().await?;
        Ok(cluster)
    }

    fn checked(&self) -> Result<Config, Error> {
        if self.nodes == Some(0) {
            return Err(Error::Refused("a cluster needs a node".to_owned()));
        }
        let mut config = Config::parse(&self.toml, None, &self.settings)?;
        let count = node::generated_count(config.storage.data_dir.as_deref(), self.nodes)?;
        node::dir::generated::generate_members(&mut config, count.unwrap_or(DEFAULT_NODES))?;
        config.listen_from(self.port)?;
        Ok(config)
    }
}
