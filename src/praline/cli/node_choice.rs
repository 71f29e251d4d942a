//! Chooses the node to which a command talks.

use super::{
    CliError,
    flags::{
        BaselineAction, ChainAction, Command, ForkAction, OneNode, SnapshotAction, TokenAction,
    },
    start,
    status::{configured_members, request_status},
    target::{self, Target},
};

/// Gives a command the node that `--url` names, or else a member of the config.
pub(super) fn choose_node(command: &mut Command) -> Result<(), CliError> {
    let target = target_of(command);
    let Some(node) = node_of(command) else {
        return Ok(());
    };
    if let Some(url) = node.named.take() {
        node.url = url;
        return Ok(());
    }
    let members = configured_members(&node.config)?;
    start::block_on(async {
        node.url = first_working(members).await;
        match target {
            // Whoever names a config has chosen its cluster.
            Some(target) if node.config.path.is_none() => target::check(&node.url, target).await,
            _ => Ok(()),
        }
    })
}

/// Returns what a command's URL stands for, if the command removes blocks or a baseline.
fn target_of(command: &Command) -> Option<Target> {
    match command {
        Command::Baseline(
            BaselineAction::Restore { .. }
            | BaselineAction::Drop { .. }
            | BaselineAction::Save { replace: true, .. },
        ) => Some(Target::Chain),
        Command::Fork(ForkAction::Refresh(flags)) if !flags.dry_run => Some(Target::Chain),
        Command::Chain(ChainAction::Delete { .. }) => Some(Target::Cluster),
        _ => None,
    }
}

/// Returns the URL of the first member that works. Without one, the command reports the error of
/// the first member.
async fn first_working(members: Vec<(String, String)>) -> String {
    let mut urls = members.iter().map(|(_, url)| url);
    let first = urls.next().cloned().unwrap_or_default();
    for (name, url) in members {
        let is_first = url == first;
        let row = request_status(name.clone(), url.clone()).await;
        // Another chain may listen at the port of a later member, while the first address also
        // serves as the default for nodes that no config describes.
        let works = match row.response {
            Ok(status) => !status.isolated && (is_first || status.node == name),
            Err(_) => is_first && row.refuses,
        };
        if works {
            return url;
        }
    }
    first
}

fn node_of(command: &mut Command) -> Option<&mut OneNode> {
    Some(match command {
        Command::Backup(flags) => &mut flags.node,
        Command::Chain(ChainAction::Create(flags)) => &mut flags.node,
        Command::Coverage(flags) => &mut flags.node,
        Command::Export(flags) => &mut flags.transfer.node,
        Command::Fork(ForkAction::Export(flags)) => &mut flags.node,
        Command::Fork(ForkAction::Refresh(flags)) => &mut flags.node,
        Command::Gas(flags) => &mut flags.node,
        Command::Import(flags) => &mut flags.node,
        Command::Publish(flags) => &mut flags.node,
        Command::Trace(flags) => &mut flags.node,
        Command::Chain(ChainAction::List { node } | ChainAction::Delete { node, .. })
        | Command::Baseline(
            BaselineAction::Save { node, .. }
            | BaselineAction::Restore { node }
            | BaselineAction::Show { node }
            | BaselineAction::Drop { node },
        )
        | Command::Snapshot(SnapshotAction::List { node } | SnapshotAction::Drop { node, .. })
        | Command::Token(
            TokenAction::Create { node, .. }
            | TokenAction::List { node }
            | TokenAction::Resume { node, .. }
            | TokenAction::Revoke { node, .. },
        ) => node,
        Command::Node(_)
        | Command::Browser(_)
        | Command::Init(_)
        | Command::Keys(_)
        | Command::Status(_)
        | Command::Gateway(_)
        | Command::Health
        | Command::Member(_)
        | Command::Verify(_)
        | Command::Compact(_)
        | Command::Replay(_)
        | Command::Restore(_)
        | Command::Instances(_)
        | Command::Completions { .. }
        | Command::Sim(_) => return None,
    })
}
