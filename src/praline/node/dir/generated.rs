//! Creates a cluster whose keys are generated at the first start and stored with its data.
//!
//! *Invariants.* Keys are stored when a chain is made, under the lock of its directory, so a start that fails leaves
//! none. Each member's directory has the keys of all, so a directory may be lost. Keys that are not those of the
//! directory's member are ignored.

use super::{
    atomic::{self, Access},
    data_dir::{Identity, NodeDir},
    survey::Content,
};
use crate::{
    config::{Config, ConfigError, SecretSource, public_key_of, read_key_file},
    node::{NodeError, clock},
};
use alloy::primitives::{B256, hex};
use ed25519_dalek::SigningKey;
use std::{collections::BTreeMap, fs, io, path::Path};

/// The file with the secret keys of all members, a line each.
const KEYS_FILE: &str = "node.keys";
/// The file in which release 9bdc5ad stored the key of the directory's member.
const OLD_KEY_FILE: &str = "node.key";

type Secret = [u8; 32];

/// The chain in a directory.
#[derive(Debug, Default)]
struct StoredChain {
    /// Whether there is one.
    exists: bool,
    /// The members' secret keys, if they were generated.
    secrets: Vec<Secret>,
}

/// Returns the number of nodes to generate, if any: `asked`, or that of the chain in the directory. A chain keeps its
/// members, so another number is refused, before anything is written.
pub(crate) fn generated_count(
    root: Option<&Path>,
    asked: Option<usize>,
) -> Result<Option<usize>, NodeError> {
    let Some(root) = root else {
        return Ok(asked);
    };
    let chain = StoredChain::read(root)?;
    if !chain.exists {
        return Ok(asked);
    }
    let made = Some(chain.secrets.len()).filter(|made| *made > 0);
    if asked.is_none() || asked == made {
        return Ok(made);
    }
    Err(NodeError::OtherCount {
        path: root.to_owned(),
        remedy: made.map_or_else(
            || "leave out `--nodes` and `--like`, or restore a backup with `praline restore --nodes N`".to_owned(),
            |made| format!("use `--nodes {made}`"),
        ),
    })
}

fn member(number: usize) -> String {
    format!("node{number}")
}

/// Replaces a config's members with `count` new ones, or with those of the chain in its directory.
pub(crate) fn generated(mut config: Config, count: usize) -> Result<Config, NodeError> {
    generate_members(&mut config, count)?;
    Ok(config)
}

/// Does the same in place.
pub(crate) fn generate_members(config: &mut Config, count: usize) -> Result<(), NodeError> {
    let root = config.storage.data_dir.as_deref();
    let stored = root.map(StoredChain::read).transpose()?.unwrap_or_default();
    if stored.secrets.len() == count {
        config.set_members(&stored.secrets);
        return Ok(());
    }
    let secrets: Result<Vec<Secret>, _> = (0..count).map(|_| clock::random_bytes()).collect();
    config.set_members(&secrets?);
    Ok(())
}

/// Stores the generated keys of a config in a member's directory, before a chain is made there.
pub(crate) fn store_keys(config: &Config, dir: &NodeDir) -> Result<(), NodeError> {
    let secrets = config
        .members
        .iter()
        .filter_map(|member| match &member.secret {
            SecretSource::Generated(key) => Some(key.to_bytes()),
            _ => None,
        });
    let secrets: Vec<Secret> = secrets.collect();
    let stored = read_keys(dir.path())?;
    if secrets.is_empty() || config.storage.data_dir.is_none() || stored == secrets {
        return Ok(());
    }
    if dir.is_used() && !stored.is_empty() {
        // Another process has made a chain here since this one generated its keys.
        return Err(NodeError::DataInUse(dir.path().to_owned()));
    }
    let path = dir.path().join(KEYS_FILE);
    let lines = secrets.iter().map(|secret| hex::encode(secret) + "\n");
    let text: String = lines.collect();
    atomic::write(&path, text.as_bytes(), Access::Private).map_err(NodeError::io("write", &path))
}

/// Reads the keys in a member's directory; none if there is no file.
fn read_keys(dir: &Path) -> Result<Vec<Secret>, NodeError> {
    let path = dir.join(KEYS_FILE);
    let text = match fs::read_to_string(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(NodeError::io("read", path)(error)),
    };
    let secrets: Result<_, _> = text.lines().map(hex::decode_to_array).collect();
    secrets.map_err(|error| NodeError::Identity {
        path,
        reason: format!("it has a line that is no key: {error}"),
    })
}

/// Reads the key that release 9bdc5ad stored in a member's directory.
fn read_old_key(dir: &Path, member: &str) -> Result<Option<Secret>, NodeError> {
    let path = dir.join(OLD_KEY_FILE);
    if !path.exists() {
        return Ok(None);
    }
    let key = read_key_file(&path).map_err(|problem| ConfigError::KeyFile {
        path,
        member: member.to_owned(),
        problem,
    })?;
    Ok(Some(key.to_bytes()))
}

impl StoredChain {
    fn read(root: &Path) -> Result<Self, NodeError> {
        let (mut chain, mut old) = (Self::default(), BTreeMap::new());
        for number in 1..=usize::from(u8::MAX) {
            let dir = root.join(member(number));
            let identity = Identity::read(&dir)?;
            if Content::of(&dir) != Content::Used {
                continue;
            }
            chain.exists = true;
            let known = identity.and_then(|identity| identity.member_key);
            let is_own = |secret: &Secret| {
                let key = public_key_of(&SigningKey::from_bytes(secret));
                known.is_none_or(|known| known == B256::new(key.0))
            };
            if chain.secrets.is_empty() {
                let secrets = read_keys(&dir)?;
                if secrets.get(number - 1).is_some_and(is_own) {
                    chain.secrets = secrets;
                }
            }
            let key = read_old_key(&dir, &member(number))?;
            old.extend(key.filter(is_own).map(|key| (number, key)));
        }
        if chain.secrets.is_empty() {
            let last = old.last_key_value().map_or(0, |(last, _)| *last);
            // A member whose directory was removed has lost its key. The others continue without it.
            let secret = |number: usize| match old.get(&number) {
                Some(secret) => Ok(*secret),
                None => match read_old_key(&root.join(member(number)), &member(number))? {
                    Some(secret) => Ok(secret),
                    None => clock::random_bytes(),
                },
            };
            let secrets: Result<_, NodeError> = (1..=last).map(secret).collect();
            chain.secrets = secrets?;
        }
        Ok(chain)
    }
}
