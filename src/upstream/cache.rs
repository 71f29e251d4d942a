//! Caches the values of upstream networks in files, one for each block. All runs of this user share them.
//!
//! A file has a line for each list of facts: its checksum, a space, and JSON. Lines are added in one piece and never
//! changed, so several programs can write at once. A line that a crash cut off is skipped. So are the hashes of
//! ancestors in lines of versions up to 0.2.0, which may be those of another chain.
//!
//! *Invariants.* Only responses of the network are written here, never values that a chain has changed. The files can
//! be deleted at any time.

use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use parking_lot::Mutex;
use praline_chain::{
    facts::{FactKey, Facts},
    state::AccountInfo,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::HashMap,
    fmt::Write as _,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

/// The size of the largest file, bytes. A file is read as a whole.
const FILE_BYTES_MAX: u64 = 64 << 20;
/// The size of all files, bytes. The oldest ones are removed beyond it.
const DIR_BYTES_MAX: u64 = 1 << 30;
const EXTENSION: &str = "facts";

/// The cache files in a directory.
#[derive(Clone, Debug)]
pub(crate) struct Cache {
    dir: PathBuf,
    /// The block that was read last.
    block: Arc<Mutex<Option<Block>>>,
}

/// The content of a file.
#[derive(Debug, Default)]
struct Block {
    hash: B256,
    bytes: u64,
    accounts: HashMap<Address, Option<AccountInfo>>,
    codes: HashMap<B256, Bytes>,
    slots: HashMap<(Address, U256), U256>,
    hashes: HashMap<u64, B256>,
}

impl Cache {
    pub(crate) fn new(dir: PathBuf) -> Self {
        Self {
            dir,
            block: Arc::default(),
        }
    }

    /// Returns the cached facts, and the keys of the others.
    pub(crate) async fn read_facts(&self, at: B256, keys: Vec<FactKey>) -> (Facts, Vec<FactKey>) {
        let cache = self.clone();
        let wanted = keys.clone();
        let found = tokio::task::spawn_blocking(move || cache.with(at, |block| block.find(wanted)));
        found.await.unwrap_or((Facts::default(), keys))
    }

    /// Adds facts from the network.
    pub(crate) async fn add(&self, facts: &Facts) {
        let (cache, facts) = (self.clone(), facts.clone());
        let path = self.path(facts.block);
        let written = tokio::task::spawn_blocking(move || {
            cache.with(facts.block, |block| block.append(&path, &facts))
        });
        if let Ok(Err(error)) = written.await {
            tracing::warn!(%error, dir = %self.dir.display(), "cannot cache values of the upstream network");
        }
    }

    fn path(&self, hash: B256) -> PathBuf {
        self.dir.join(format!("{hash}.{EXTENSION}"))
    }

    fn with<T>(&self, hash: B256, work: impl FnOnce(&mut Block) -> T) -> T {
        let mut block = self.block.lock();
        let is_open = block.as_ref().is_some_and(|block| block.hash == hash);
        if !is_open {
            make_room(&self.dir);
        }
        let found = block.take().filter(|_| is_open);
        let found = found.unwrap_or_else(|| Block::read(hash, &self.path(hash)));
        work(block.insert(found))
    }
}

impl Block {
    /// Reads a file. A missing file is an empty cache.
    fn read(hash: B256, path: &Path) -> Self {
        let mut block = Self {
            hash,
            ..Self::default()
        };
        let Ok(bytes) = fs::read(path) else {
            return block;
        };
        block.bytes = bytes.len() as u64;
        let lines = bytes.split(|byte| *byte == b'\n');
        for facts in lines
            .filter_map(decoded)
            .filter(|facts| facts.block == hash)
        {
            block.insert(&facts);
        }
        // `make_room` removes the files whose last use is oldest.
        let file = File::options().append(true).open(path);
        let _ = file.and_then(|file| file.set_modified(SystemTime::now()));
        block
    }

    fn insert(&mut self, facts: &Facts) {
        self.accounts.extend(facts.accounts.iter().copied());
        let codes = facts.codes.iter();
        self.codes
            .extend(codes.map(|code| (keccak256(code), code.clone())));
        let slots = facts.slots.iter();
        self.slots
            .extend(slots.map(|(address, slot, value)| ((*address, *slot), *value)));
        self.hashes.extend(facts.block_hashes.iter().copied());
    }

    fn find(&self, keys: Vec<FactKey>) -> (Facts, Vec<FactKey>) {
        let mut facts = Facts {
            block: self.hash,
            ..Facts::default()
        };
        let others = keys
            .into_iter()
            .filter(|key| !self.copy_fact(key, &mut facts));
        let others = others.collect();
        (facts, others)
    }

    /// Copies a fact into the list. Returns `false` if it is not cached.
    fn copy_fact(&self, key: &FactKey, facts: &mut Facts) -> bool {
        match key {
            FactKey::Account(address) => {
                let Some(info) = self.accounts.get(address) else {
                    return false;
                };
                let code = info.and_then(|info| self.codes.get(&info.code_hash));
                if let Some(code) = code.filter(|code| !facts.codes.contains(code)) {
                    facts.codes.push(code.clone());
                }
                facts.accounts.push((*address, *info));
            }
            FactKey::Slot(address, slot) => match self.slots.get(&(*address, *slot)) {
                Some(value) => facts.slots.push((*address, *slot, *value)),
                None => return false,
            },
            FactKey::BlockHash(number) => match self.hashes.get(number) {
                Some(hash) => facts.block_hashes.push((*number, *hash)),
                None => return false,
            },
        }
        true
    }

    fn append(&mut self, path: &Path, facts: &Facts) -> io::Result<()> {
        self.insert(facts);
        let line = encoded(facts)?;
        self.bytes += line.len() as u64;
        if self.bytes > FILE_BYTES_MAX {
            return Ok(());
        }
        if let Some(dir) = path.parent() {
            fs::create_dir_all(dir)?;
        }
        let mut file = File::options().create(true).append(true).open(path)?;
        file.write_all(line.as_bytes())
    }
}

/// What a line has beside its facts. Older versions ignore it.
#[derive(Deserialize)]
struct Marks {
    /// Whether the hashes of ancestors were read together with the hash of the file's block.
    #[serde(default)]
    bound: bool,
}

fn encoded(facts: &Facts) -> io::Result<String> {
    #[derive(Serialize)]
    struct Line<'a> {
        #[serde(flatten)]
        facts: &'a Facts,
        bound: bool,
    }
    let json = serde_json::to_string(&Line { facts, bound: true })?;
    let mut line = String::with_capacity(json.len() + 11);
    // A line of its own, also after one that was cut off. Writing into a string cannot fail.
    let _ = writeln!(line, "\n{:08x} {json}", crc32fast::hash(json.as_bytes()));
    Ok(line)
}

fn decoded(line: &[u8]) -> Option<Facts> {
    let (checksum, json) = std::str::from_utf8(line).ok()?.split_once(' ')?;
    let checksum = u32::from_str_radix(checksum, 16).ok()?;
    let is_whole = checksum == crc32fast::hash(json.as_bytes());
    let mut facts: Facts = serde_json::from_str(json).ok().filter(|_| is_whole)?;
    if !facts.block_hashes.is_empty() && !serde_json::from_str::<Marks>(json).ok()?.bound {
        facts.block_hashes.clear();
    }
    Some(facts)
}

/// Removes the oldest files until the others fit.
fn make_room(dir: &Path) {
    let Ok(entries) = fs::read_dir(dir) else {
        return;
    };
    let files = entries.filter_map(|entry| {
        let path = entry.ok()?.path();
        let about = path.metadata().ok()?;
        let is_ours = path
            .extension()
            .is_some_and(|extension| extension == EXTENSION);
        is_ours.then_some((about.modified().ok()?, about.len(), path))
    });
    let mut files: Vec<_> = files.collect();
    files.sort_unstable();
    let mut bytes: u64 = files.iter().map(|(_, length, _)| length).sum();
    for (_, length, path) in files {
        if bytes + FILE_BYTES_MAX <= DIR_BYTES_MAX {
            return;
        }
        // Another process may have removed it already.
        let _ = fs::remove_file(path);
        bytes -= length;
    }
}

#[cfg(test)]
mod tests;
