//! Recognizes the data of other nodes, so that it is never taken for an empty directory.

use super::data_dir::LOCK_FILE;
use crate::node::NodeError;
use std::{fs, io, path::Path};

const FROM_GANACHE: &str = "choose an empty directory and deploy again, or run ganache on another port and continue its chain with `--fork-url`";
const FROM_CLIENT: &str =
    "choose an empty directory, and continue the chain with `--genesis` and `--import-chain`";

/// A path that marks a node's database, the node, and how its user can go on.
const DATABASES: [(&str, &str, &str); 5] = [
    (
        "CURRENT",
        "ganache 7 or another program with LevelDB",
        FROM_GANACHE,
    ),
    ("!blocks!length", "ganache 6", FROM_GANACHE),
    ("geth/chaindata", "geth", FROM_CLIENT),
    ("db/mdbx.dat", "reth", FROM_CLIENT),
    ("DATABASE_METADATA.json", "Besu", FROM_CLIENT),
];

/// Refuses to begin a chain beside another node's. A chain that is already there still opens.
pub(super) fn refuse_other_database(root: &Path) -> Result<(), NodeError> {
    let Some((_, node, advice)) = DATABASES.iter().find(|(mark, ..)| root.join(mark).exists())
    else {
        return Ok(());
    };
    let mut dirs = fs::read_dir(root)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    if dirs.any(|dir| dir.join(LOCK_FILE).exists() && dir.join("log").is_dir()) {
        return Ok(());
    }
    let reason = format!("it holds a database of {node}, which Praline cannot read; {advice}");
    Err(NodeError::io("use", root)(io::Error::other(reason)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::node::dir::data_dir::NodeDir;

    #[test]
    fn only_a_new_chain_is_refused_beside_another_database() {
        for (mark, node, _) in DATABASES {
            let [new, used] = [(); 2].map(|()| tempfile::tempdir().unwrap());
            drop(NodeDir::open(used.path(), "node1").unwrap());
            for path in [
                new.path().join(mark),
                used.path().join(mark),
                used.path().join("node1/log"),
            ] {
                fs::create_dir_all(path).unwrap();
            }
            let refusal = NodeDir::open(new.path(), "node1").unwrap_err().to_string();
            assert!(refusal.contains(node), "{refusal}");
            assert_eq!(fs::read_dir(&new).unwrap().count(), 1);
            NodeDir::open(used.path(), "node2").unwrap();
        }
    }
}
