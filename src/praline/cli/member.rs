//! `praline member`: lists and changes the members of a running cluster.
//!
//! *Invariants.* The cluster decides; any of its nodes forwards the change. The config for a new machine combines the
//! local config with the cluster's identity and the asked node's access rules. It must be one for the cluster's chain, so that a wrong file is
//! detected here and not on the other machine.

mod base;

use super::{
    CliError,
    client::{self, CallError, Node},
    flags::{
        AddFlags, ClusterArgs, ConfigFlags, MachineFlags, MemberCommand, MemberFlags, NameFlags,
    },
    start,
};
use crate::{
    api::{ClusterApiClient as _, Identity, Member, NewMember},
    config::{Config, Settings, open_private, public_key_of, read_key_file},
    telemetry::{Format, Printer, Target},
};
use base::Base;
use jsonrpsee::core::ClientError;
use praline_rpc::UNAUTHORIZED;
use serde_json::{Value, json};
use std::{
    io,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum MemberError {
    #[error("no node responds: {0}; start one, or choose one with `--url`")]
    NoNode(String),
    #[error("{0}")]
    Refused(String),
    #[error(
        "{name} is a member, but {url} has not applied the change within {} s; print its config with `praline member config \
         {name}`",
        LAG_LIMIT.as_secs()
    )]
    Behind { url: String, name: String },
    #[error("the cluster has no member `{0}`; `praline member list` shows all")]
    Unknown(String),
    #[error(
        "name the new member's key: `--public-key HEX`, or `--key-file FILE` if the key file is on this machine"
    )]
    NoKey,
    #[error("the key file `{}`: {problem}", path.display())]
    KeyFile {
        path: PathBuf,
        problem: crate::config::Problem,
    },
    #[error(
        "the cluster at {url} does not run on {config}, but on another chain spec, other accounts or other initial \
         members; name the config that its nodes were started with (`--config FILE`)"
    )]
    OtherConfig { url: String, config: String },
    #[error("the config `{}` is not TOML: {source}", path.display())]
    Toml {
        path: PathBuf,
        source: toml::de::Error,
    },
    #[error("the config cannot be written: {0}")]
    Render(#[from] toml::ser::Error),
    #[error("cannot read the config `{}`: {source}", path.display())]
    Read { path: PathBuf, source: io::Error },
}

/// The time limit for a node that lags behind the leader.
const LAG_LIMIT: Duration = Duration::from_secs(10);
/// The pause between two requests to this node.
const LAG_PAUSE: Duration = Duration::from_millis(20);

impl MachineFlags {
    fn key_file(&self, name: &str) -> PathBuf {
        let default = || PathBuf::from(format!("{name}.key"));
        self.key_file.clone().unwrap_or_else(default)
    }

    /// Prints the config or writes a new file.
    fn output(&self, name: &str, text: String, printer: &Printer) -> Result<(), CliError> {
        let Some(path) = &self.out else {
            printer.print(Target::Stdout, text);
            return Ok(());
        };
        write_private(path, &text).map_err(|source| CliError::Write {
            path: path.clone(),
            source,
        })?;
        let said = match printer.format() {
            Format::Json => json!({ "name": name, "config": path }).to_string(),
            Format::Text | Format::Quiet => format!(
                "{name} is a member; start it with: praline node --config {} --node {name}",
                path.display(),
            ),
        };
        printer.print(Target::Stdout, said);
        Ok(())
    }
}

pub(super) fn run(flags: MemberFlags, printer: &Printer) -> Result<(), CliError> {
    match flags.command {
        MemberCommand::Add(flags) => add(&flags, printer),
        MemberCommand::Config(flags) => config(&flags, printer),
        MemberCommand::Promote(flags) => {
            let promote = async |node: &Node| node.promote_member(&flags.name).await;
            change(&flags, promote, "votes from now on", printer)
        }
        MemberCommand::Remove(flags) => {
            let remove = async |node: &Node| node.remove_member(&flags.name).await;
            let done = "was removed from the cluster: shut it down";
            change(&flags, remove, done, printer)
        }
        MemberCommand::List(flags) => start::block_on(async move {
            let cluster = Cluster::find(&flags.cluster).await?;
            let members = cluster.members().await?;
            printer.print(Target::Stdout, list(&members, printer.format()));
            Ok::<(), CliError>(())
        }),
    }
}

/// Changes a member and prints the result.
fn change(
    flags: &NameFlags,
    call: impl AsyncFn(&Node) -> Result<bool, ClientError>,
    done: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    start::block_on(async move {
        let cluster = Cluster::find(&flags.cluster).await?;
        cluster.work(call).await?;
        let text = match printer.format() {
            Format::Json => json!({ "name": flags.name }).to_string(),
            Format::Text | Format::Quiet => format!("{} {done}", flags.name),
        };
        printer.print(Target::Stdout, text);
        Ok::<(), CliError>(())
    })
}

fn add(flags: &AddFlags, printer: &Printer) -> Result<(), CliError> {
    let key_file = flags.machine.key_file(&flags.name);
    let public_key = match &flags.public_key {
        Some(key) => key.clone(),
        None if key_file.exists() => read_key_file(&key_file)
            .map(|key| public_key_of(&key).to_string())
            .map_err(|problem| MemberError::KeyFile {
                path: key_file.clone(),
                problem,
            })?,
        None => return Err(MemberError::NoKey.into()),
    };
    if let Some(path) = flags.machine.out.as_ref().filter(|path| path.exists()) {
        // The check precedes the change, so that a member is added only if its config can be written.
        return Err(CliError::Write {
            path: path.clone(),
            source: io::ErrorKind::AlreadyExists.into(),
        });
    }
    start::block_on(async move {
        let cluster = Cluster::find(&flags.cluster).await?;
        let base = Base::load(flags.cluster.config.as_deref())?;
        let identity = cluster.identity(&base).await?;
        let new = NewMember {
            name: flags.name.clone(),
            public_key,
            peer: flags.peer.clone(),
            rpc: flags.rpc.clone(),
        };
        cluster
            .work(async |node| node.add_member(&new).await)
            .await?;
        let members = cluster.members_with(&flags.name).await?;
        let text = base.render(&identity, &members, &flags.name, &key_file)?;
        flags.machine.output(&flags.name, text, printer)
    })
}

fn config(flags: &ConfigFlags, printer: &Printer) -> Result<(), CliError> {
    start::block_on(async move {
        let cluster = Cluster::find(&flags.cluster).await?;
        let base = Base::load(flags.cluster.config.as_deref())?;
        let identity = cluster.identity(&base).await?;
        let members = match cluster.members_with(&flags.name).await {
            Err(MemberError::Behind { name, .. }) => return Err(MemberError::Unknown(name).into()),
            members => members?,
        };
        let key_file = flags.machine.key_file(&flags.name);
        let text = base.render(&identity, &members, &flags.name, &key_file)?;
        flags.machine.output(&flags.name, text, printer)
    })
}

/// Writes a file with access for its owner only. The config may have mnemonics and keys of accounts.
fn write_private(path: &Path, text: &str) -> io::Result<()> {
    let mut options = std::fs::File::options();
    let mut file = open_private(options.write(true).create_new(true), path)?;
    io::Write::write_all(&mut file, text.as_bytes())
}

/// Calls a cluster through one of its nodes.
#[derive(Debug)]
struct Cluster {
    url: String,
    /// The nodes that have not been tried yet. One of them may be on this machine.
    others: Vec<String>,
}

impl Cluster {
    /// Finds the first node that responds.
    async fn find(flags: &ClusterArgs) -> Result<Self, CliError> {
        let urls: Vec<String> = match &flags.url {
            Some(url) => vec![url.trim_end_matches('/').to_owned()],
            None => Config::find(flags.config.as_deref(), &Settings::default())?
                .members
                .iter()
                .map(|member| format!("http://{}", member.member.rpc_address))
                .collect(),
        };
        let mut reasons = Vec::new();
        let mut urls = urls.into_iter();
        while let Some(url) = urls.next() {
            match client::ask(&url, client::QUICK, async |node| node.leader().await).await {
                Ok(_) => {
                    let others = urls.collect();
                    return Ok(Self { url, others });
                }
                Err(error) => reasons.push(format!("{url}: {error}")),
            }
        }
        Err(MemberError::NoNode(reasons.join(", ")).into())
    }

    /// Calls a method at the first node that accepts it from this machine.
    async fn work<T>(
        &self,
        call: impl AsyncFn(&Node) -> Result<T, ClientError>,
    ) -> Result<T, MemberError> {
        let refused = match client::ask(&self.url, client::LONG, &call).await {
            Ok(response) => return Ok(response),
            Err(CallError::Rpc { code, message }) if code == UNAUTHORIZED => message,
            Err(error) => return Err(failure(&self.url, error)),
        };
        for url in &self.others {
            match client::ask(url, client::LONG, &call).await {
                Ok(response) => return Ok(response),
                Err(CallError::Rpc { code, .. }) if code == UNAUTHORIZED => {}
                // This node is down. The first node's error names the remedy.
                Err(CallError::Connect(_)) => {}
                Err(error) => return Err(failure(url, error)),
            }
        }
        Err(MemberError::Refused(refused))
    }

    /// Returns the cluster's identity, if it runs on this config. After a change of the config, it includes
    /// the initial chain spec.
    async fn identity(&self, base: &Base) -> Result<Identity, CliError> {
        let members = self.members().await?;
        let identity = self.work(async |node| node.identity(false).await).await?;
        let Err(refusal) = base.check(&identity, &members, &self.url) else {
            return Ok(identity);
        };
        let with_rules = self.work(async |node| node.identity(true).await).await;
        let identity = with_rules.map_err(|_| refusal)?;
        base.check(&identity, &members, &self.url)?;
        Ok(identity)
    }

    async fn members(&self) -> Result<Vec<Member>, MemberError> {
        self.work(async |node| node.members().await).await
    }

    /// Returns the members as soon as `name` is one of them, because the queried node may lag.
    async fn members_with(&self, name: &str) -> Result<Vec<Member>, MemberError> {
        let end = Instant::now() + LAG_LIMIT;
        loop {
            let members = self.members().await?;
            if members.iter().any(|member| member.name == name) {
                return Ok(members);
            }
            if Instant::now() >= end {
                return Err(MemberError::Behind {
                    url: self.url.clone(),
                    name: name.to_owned(),
                });
            }
            tokio::time::sleep(LAG_PAUSE).await;
        }
    }
}

fn failure(url: &str, error: CallError) -> MemberError {
    match error {
        CallError::Rpc { message, .. } => {
            let reason = message.strip_prefix("invalid argument 0: ");
            MemberError::Refused(reason.unwrap_or(&message).to_owned())
        }
        other => MemberError::NoNode(format!("{url}: {other}")),
    }
}

fn list(members: &[Member], format: Format) -> String {
    if format == Format::Json {
        let all = members.iter().map(|member| {
            json!({
                "id": member.id, "name": member.name, "publicKey": member.public_key, "role": member.role,
                "reachable": member.reachable, "peer": member.peer_address, "rpc": member.rpc_address,
            })
        });
        return all.collect::<Value>().to_string();
    }
    let mut rows =
        vec![["ID", "NAME", "ROLE", "REACHABLE", "PEER", "RPC", "KEY"].map(str::to_owned)];
    rows.extend(members.iter().map(|member| {
        [
            member.id.to_string(),
            member.name.clone(),
            member.role.clone().unwrap_or_else(|| "-".to_owned()),
            if member.reachable { "yes" } else { "no" }.to_owned(),
            member.peer_address.clone(),
            member.rpc_address.clone(),
            member.public_key.clone(),
        ]
    }));
    super::table::aligned(&rows)
}

#[cfg(test)]
mod tests;
