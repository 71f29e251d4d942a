//! Caches the values of upstream networks in files, one for each block. All runs of this user share them.
//!
//! A file has a line for each list of facts, and for each forwarded response: its checksum, a space, and JSON.
//! Lines are added in one piece and never changed, so several programs can write at once. A line that a crash cut off
//! is skipped. So is what earlier versions stored without today's checks: the hashes of ancestors up to 0.2.0, and the
//! responses and the nonces of 0 up to 0.5.0.
//!
//! *Invariants.* Only responses of the network are written here, never values that a chain has changed. The files can
//! be deleted at any time.

mod earlier;

use alloy::primitives::{Address, B256, Bytes, U256, keccak256};
use earlier::EarlierRuns;
use parking_lot::Mutex;
use praline_chain::{
    facts::{FactKey, Facts},
    state::AccountInfo,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{HashMap, HashSet},
    fmt::Write as _,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::SystemTime,
};

/// The size of the largest file, bytes. A file is read as a whole.
const FILE_BYTES_MAX: u64 = 64 << 20;
/// The size of all files, bytes. The oldest ones are removed beyond it.
const DIR_BYTES_MAX: u64 = 1 << 30;
/// The size of the responses in a file, bytes. The rest is for facts, which save more round trips.
const RESPONSES_BYTES_MAX: usize = 24 << 20;
/// The size of the files whose content stays in memory, bytes. Each counts with a mebibyte at least.
const OPEN_BYTES_MAX: u64 = 3 * FILE_BYTES_MAX;
const EXTENSION: &str = "facts";

/// The cache files in a directory.
#[derive(Clone, Debug)]
pub(crate) struct Cache {
    dir: PathBuf,
    /// The blocks in memory, with the most recently used one last.
    open: Arc<Mutex<Vec<Arc<OpenBlock>>>>,
}

/// A block with its own lock, so that reading its file delays no other fork.
#[derive(Debug, Default)]
struct OpenBlock {
    hash: B256,
    bytes: AtomicU64,
    content: Mutex<Option<Block>>,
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
    /// Forwarded responses, by the hash of their provider, method and parameters.
    responses: HashMap<B256, String>,
    responses_bytes: usize,
    /// The facts that are fetched, but not asked for yet. They are not in the file, so that no later run learns them.
    unused: HashSet<FactKey>,
    /// What runs at other blocks have read, from the first miss on.
    earlier: Option<EarlierRuns>,
    has_warned: bool,
}

impl Cache {
    pub(crate) fn new(dir: PathBuf) -> Self {
        Self {
            dir,
            open: Arc::default(),
        }
    }

    /// Returns the cached facts, and the keys of the others.
    pub(crate) async fn read_facts(&self, at: B256, keys: Vec<FactKey>) -> (Facts, Vec<FactKey>) {
        let wanted = keys.clone();
        let found = self.on_block(at, move |block, path| block.take(wanted, path));
        found.await.unwrap_or((Facts::default(), keys))
    }

    /// Returns keys to fetch together with the `missed` ones, because earlier runs have read them from this host.
    pub(crate) async fn likely_keys(
        &self,
        at: B256,
        host: String,
        missed: Vec<FactKey>,
    ) -> Vec<FactKey> {
        let likely = self.on_block(at, move |block, path| {
            let host = keccak256(host);
            block.earlier.take_if(|earlier| earlier.host != host);
            let earlier = block
                .earlier
                .get_or_insert_with(|| EarlierRuns::read(host, path));
            earlier.likely_keys(&missed, |address, slot| {
                block.slots.contains_key(&(address, slot))
            })
        });
        likely.await.unwrap_or_default()
    }

    /// Adds facts from the network. Only the `wanted` ones go to the file at once.
    pub(crate) async fn add(&self, facts: Facts, wanted: Vec<FactKey>) {
        self.on_block(facts.block, move |block, path| {
            block.insert(&facts);
            block.unused.extend(wanted.iter().copied());
            block
                .unused
                .extend(facts.slots.iter().map(|slot| FactKey::Slot(slot.0, slot.1)));
            block.take(wanted, path);
        })
        .await;
    }

    /// Returns the stored response to a forwarded call.
    pub(crate) async fn response(&self, at: B256, request: B256) -> Option<String> {
        self.on_block(at, move |block, _| block.responses.get(&request).cloned())
            .await?
    }

    /// Adds the response to a forwarded call, if there is room.
    pub(crate) async fn add_response(&self, at: B256, request: B256, response: String) {
        let line = ResponseLine { request, response };
        self.on_block(at, move |block, path| {
            if block.responses_bytes + line.bytes() <= RESPONSES_BYTES_MAX {
                block.append(path, &line);
                block.insert_response(line);
            }
        })
        .await;
    }

    /// Works on a block and its file, on a blocking thread.
    async fn on_block<T: Send + 'static>(
        &self,
        at: B256,
        work: impl FnOnce(&mut Block, &Path) -> T + Send + 'static,
    ) -> Option<T> {
        let (cache, path) = (self.clone(), self.path(at));
        tokio::task::spawn_blocking(move || cache.with(at, |block| work(block, &path)))
            .await
            .ok()
    }

    fn path(&self, hash: B256) -> PathBuf {
        self.dir.join(format!("{hash}.{EXTENSION}"))
    }

    fn with<T>(&self, hash: B256, work: impl FnOnce(&mut Block) -> T) -> T {
        let open = self.open(hash);
        let mut content = open.content.lock();
        let block = content.get_or_insert_with(|| {
            make_room(&self.dir);
            Block::read(hash, &self.path(hash))
        });
        let result = work(block);
        open.bytes.store(block.bytes, Relaxed);
        result
    }

    /// Returns a block's place in memory, and closes the least recently used blocks beyond the budget.
    fn open(&self, hash: B256) -> Arc<OpenBlock> {
        let mut all = self.open.lock();
        let known = all
            .iter()
            .position(|open| open.hash == hash)
            .map(|place| all.remove(place));
        let block = known.unwrap_or_else(|| {
            Arc::new(OpenBlock {
                hash,
                ..OpenBlock::default()
            })
        });
        all.push(Arc::clone(&block));
        let size = |open: &Arc<OpenBlock>| open.bytes.load(Relaxed).max(1 << 20);
        while all.len() > 1 && all.iter().map(size).sum::<u64>() > OPEN_BYTES_MAX {
            all.remove(0);
        }
        block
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
        for json in lines(&bytes) {
            if let Some((facts, _)) = decoded(json).filter(|(facts, _)| facts.block == hash) {
                block.insert(&facts);
            } else if let Ok(line) = serde_json::from_str(json) {
                block.insert_response(line);
            }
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

    fn insert_response(&mut self, line: ResponseLine) {
        self.responses_bytes += line.bytes();
        self.responses.insert(line.request, line.response);
    }

    /// Does what [`Self::find`] does, and writes the facts that are used for the first time to the file.
    fn take(&mut self, keys: Vec<FactKey>, path: &Path) -> (Facts, Vec<FactKey>) {
        let fresh: Vec<_> = keys
            .iter()
            .copied()
            .filter(|key| self.unused.remove(key))
            .collect();
        if !fresh.is_empty() {
            if let Some(earlier) = &mut self.earlier {
                earlier.reward(&fresh);
            }
            let marks = Marks {
                bound: true,
                nonces: true,
                host: self.earlier.as_ref().map(|earlier| earlier.host),
            };
            let (facts, _) = self.find(fresh);
            self.append(path, &FactsLine { facts, marks });
        }
        self.find(keys)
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

    fn append(&mut self, path: &Path, line: &impl Serialize) {
        if let Err(error) = encoded(line).and_then(|line| self.write(path, &line))
            && !std::mem::replace(&mut self.has_warned, true)
        {
            tracing::warn!(%error, file = %path.display(), "cannot cache values of the upstream network");
        }
    }

    fn write(&mut self, path: &Path, line: &str) -> io::Result<()> {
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
#[derive(Serialize, Deserialize)]
struct Marks {
    /// Whether the hashes of ancestors were read together with the hash of the file's block.
    #[serde(default)]
    bound: bool,
    /// Whether nonces of 0 are known to come from a server that has the state.
    #[serde(default)]
    nonces: bool,
    /// The hash of the server's scheme and host.
    host: Option<B256>,
}

#[derive(Serialize)]
struct FactsLine {
    #[serde(flatten)]
    facts: Facts,
    #[serde(flatten)]
    marks: Marks,
}

/// A line with a forwarded response. Older versions skip it.
#[derive(Serialize, Deserialize)]
struct ResponseLine {
    /// Version 0.5.0 has another name for its key, which lacks the provider.
    #[serde(rename = "asked")]
    request: B256,
    response: String,
}

impl ResponseLine {
    /// Returns about the size of the line.
    fn bytes(&self) -> usize {
        self.response.len() + 128
    }
}

fn encoded(line: &impl Serialize) -> io::Result<String> {
    let json = serde_json::to_string(line)?;
    let mut line = String::with_capacity(json.len() + 11);
    // A line of its own, also after one that was cut off. Writing into a string cannot fail.
    let _ = writeln!(line, "\n{:08x} {json}", crc32fast::hash(json.as_bytes()));
    Ok(line)
}

/// Returns the JSON of a file's complete lines.
fn lines(file: &[u8]) -> impl Iterator<Item = &str> {
    file.split(|byte| *byte == b'\n').filter_map(|line| {
        let (checksum, json) = std::str::from_utf8(line).ok()?.split_once(' ')?;
        let checksum = u32::from_str_radix(checksum, 16).ok()?;
        (checksum == crc32fast::hash(json.as_bytes())).then_some(json)
    })
}

fn decoded(json: &str) -> Option<(Facts, Marks)> {
    let mut facts: Facts = serde_json::from_str(json).ok()?;
    let marks: Marks = serde_json::from_str(json).ok()?;
    if !marks.bound {
        facts.block_hashes.clear();
    }
    if !marks.nonces {
        facts
            .accounts
            .retain(|(_, account)| account.is_some_and(|account| account.nonce > 0));
    }
    Some((facts, marks))
}

/// Returns the time of the last use, the size and the path of each file, oldest first.
fn files(dir: &Path) -> Vec<(SystemTime, u64, PathBuf)> {
    let entries = fs::read_dir(dir).into_iter().flatten();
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
    files
}

/// Removes the oldest files until the others fit.
fn make_room(dir: &Path) {
    let files = files(dir);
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
