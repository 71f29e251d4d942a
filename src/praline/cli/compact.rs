//! `praline compact`: returns the free space in the directories of stopped nodes to the file system.

use super::{CliError, start, verify::member_dirs};
use crate::{
    config::{Config, Settings},
    node::offline::{compact::compact, replay::StoppedNode},
    telemetry::{Format, Printer, Target},
};
use bytesize::ByteSize;
use clap::Args;
use serde_json::json;
use std::path::PathBuf;

#[derive(Debug, Args)]
pub(super) struct CompactFlags {
    /// The data directory of a stopped node, or the parent of such directories [default: the config's, or .praline beside it]
    #[arg(value_name = "DIR")]
    path: Option<PathBuf>,
    /// The same, as the nodes were given it
    #[arg(long, value_name = "DIR", env = "PRALINE_DATA_DIR")]
    data_dir: Option<PathBuf>,
    /// The config of the cluster, for data directories that do not store their chain spec
    #[arg(short, long, value_name = "FILE", env = "PRALINE_CONFIG")]
    config: Option<PathBuf>,
}

pub(super) fn run(flags: CompactFlags, printer: &Printer) -> Result<(), CliError> {
    let root = match flags.path.or(flags.data_dir) {
        Some(root) => root,
        None => start::data_root(&Config::find(
            flags.config.as_deref(),
            &Settings::default(),
        )?),
    };
    let mut nodes = Vec::new();
    // Nothing is changed while one of the nodes runs.
    for dir in member_dirs(&root) {
        let config = flags.config.as_deref();
        let config = config.map(|path| Config::find(Some(path), &Settings::default()));
        nodes.push((StoppedNode::open(&dir, config.transpose()?)?, dir));
    }
    for (node, dir) in nodes {
        let sizes = compact(&dir, node)?;
        let text = if printer.format() == Format::Json {
            let line = json!({"event": "compacted", "path": dir, "bytesBefore": sizes.before, "bytesAfter": sizes.after});
            line.to_string()
        } else {
            let before = ByteSize(sizes.before);
            let after = ByteSize(sizes.after);
            format!("Compacted `{}` from {before} to {after}", dir.display())
        };
        printer.print(Target::Stdout, text);
        if let Some(free) = sizes.low_room {
            printer.warning(&format!(
                "only {} of disk space are left at `{}`. A start first stores the log's newest entries in the chain; \
                 if it fails for lack of space, free some, or move the directory to a larger disk",
                ByteSize(free),
                dir.display()
            ));
        }
    }
    Ok(())
}
