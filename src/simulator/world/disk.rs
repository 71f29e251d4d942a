//! Simulates a disk that may lose everything that was not synced.
//!
//! *Invariants.* Synced data survives a power loss. Each unsynced sector and each unsynced file name survives or not,
//! independently. A batch of the chain's store is atomic, as with redb. The power may fail during an operation, which
//! kills the process at that point.

use super::{
    executor::{self, Owner},
    network::Network,
    random::Random,
};
use parking_lot::Mutex;
use praline_consensus::{
    ClusterId, ClusterRecord, RecoveryMarker,
    disk::{Folder, LogFile},
};
use std::{
    collections::BTreeMap,
    fmt, io,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

/// The size of an atomic write, in bytes.
const SECTOR_BYTES: usize = 512;

#[derive(Clone, Debug, Default)]
struct Inode {
    current: Vec<u8>,
    durable: Vec<u8>,
    dirty: Vec<Range<usize>>,
}

/// The faults of a disk.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DiskFaults {
    /// The number of operations until the power fails.
    pub(crate) power_fails_in: Option<u64>,
    /// The same, counted in writes of the chain's store.
    pub(crate) power_fails_in_store_writes: Option<u64>,
    /// Whether writes fail for lack of space.
    pub(crate) full: bool,
    /// The share of reads that fail, in thousandths.
    pub(crate) bad_reads: u64,
    /// The longest delay of a write, in microseconds.
    pub(crate) delay_us: u64,
}

/// The errors of injected faults.
pub(crate) const BAD_READ: &str = "a sector cannot be read";
pub(crate) const POWER_LOSS: &str = "the power fails";

#[derive(Debug, Default)]
struct Inner {
    names: BTreeMap<String, u64>,
    durable_names: BTreeMap<String, u64>,
    inodes: BTreeMap<u64, Inode>,
    next_inode: u64,
    faults: DiskFaults,
    /// The process that uses the disk; operations of other processes fail.
    owner: Owner,
    powerless: bool,
}

/// The disk of a node. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disk(Arc<Mutex<Inner>>);

/// The kind of an operation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Read,
    Write,
}

impl Disk {
    /// Attaches the disk to a new process.
    pub(crate) fn attach(&self, owner: Owner) {
        let mut inner = self.0.lock();
        inner.owner = owner;
        inner.powerless = false;
    }

    /// Changes the disk's faults.
    pub(crate) fn set_faults(&self, change: impl FnOnce(&mut DiskFaults)) {
        change(&mut self.0.lock().faults);
    }

    /// Simulates a power loss, or with `kept` only the exit of the process. In that case unsynced writes stay in the
    /// page cache, where the next process reads them and a later power loss may drop them.
    pub(crate) fn crash(&self, kept: bool) {
        let mut inner = self.0.lock();
        inner.powerless = true;
        inner.faults.power_fails_in = None;
        if !kept {
            executor::random(|random| inner.lose_unsynced(random));
        }
    }

    /// Flips a bit of the stored data; returns whether there was any.
    pub(crate) fn flip(&self) -> bool {
        let mut inner = self.0.lock();
        inner.keep_all();
        let mut files = Vec::new();
        for (inode, file) in &inner.inodes {
            let used = file.durable.iter().rposition(|byte| *byte != 0);
            if let Some(end) = used {
                files.push((*inode, end as u64 + 1));
            }
        }
        let flipped = executor::random(|random| {
            let (inode, end) = *random.one_of(&files)?;
            Some((inode, random.below(end), random.below(8)))
        });
        let Some((inode, at, bit)) = flipped else {
            return false;
        };
        let Some(file) = inner.inodes.get_mut(&inode) else {
            return false;
        };
        let at = usize::try_from(at).unwrap_or_default();
        file.durable[at] ^= 1 << bit;
        file.current.clone_from(&file.durable);
        true
    }

    /// Erases the disk.
    pub(crate) fn wipe(&self) {
        let owner = self.0.lock().owner;
        *self.0.lock() = Inner {
            owner,
            powerless: true,
            ..Inner::default()
        };
    }

    /// Removes the log's directory and keeps the files next to it.
    pub(crate) fn lose_log(&self) {
        let mut inner = self.0.lock();
        inner.names.retain(|name, _| !is_of_log(name));
        let names = inner.names.clone();
        inner.durable_names = names;
    }

    /// Returns a disk with the same content, like a snapshot of a file system.
    pub(crate) fn copy(&self) -> Self {
        let inner = self.0.lock();
        let mut copy = Inner {
            names: inner.names.clone(),
            inodes: inner.inodes.clone(),
            next_inode: inner.next_inode,
            ..Inner::default()
        };
        copy.keep_all();
        Self(Arc::new(Mutex::new(copy)))
    }

    /// Begins an operation. `Err` means that it fails. `Ok(false)` means that it takes effect, but the power fails
    /// before its caller gets the result.
    fn begin(&self, owner: Owner, kind: Kind) -> io::Result<bool> {
        let mut inner = self.0.lock();
        if inner.powerless || inner.owner != owner {
            return Err(io::Error::other(POWER_LOSS));
        }
        if kind == Kind::Read {
            let bad_reads = inner.faults.bad_reads;
            if bad_reads > 0 && executor::random(|random| random.chance(bad_reads)) {
                return Err(io::Error::other(BAD_READ));
            }
            return Ok(true);
        }
        if inner.faults.full {
            return Err(io::ErrorKind::StorageFull.into());
        }
        match &mut inner.faults.power_fails_in {
            Some(0) => {
                inner.powerless = true;
                drop(inner);
                executor::fail(owner, "power".to_owned());
                Ok(false)
            }
            Some(left) => {
                *left -= 1;
                Ok(true)
            }
            None => Ok(true),
        }
    }

    /// Begins a write of the chain's store; returns whether its caller gets a result.
    pub(crate) fn write_allowed(&self, owner: Owner) -> io::Result<bool> {
        self.set_faults(|faults| match faults.power_fails_in_store_writes.take() {
            Some(0) => faults.power_fails_in = Some(0),
            left => faults.power_fails_in_store_writes = left.map(|left| left - 1),
        });
        self.begin(owner, Kind::Write)
    }

    /// Begins a read of the chain's store.
    pub(crate) fn read_allowed(&self, owner: Owner) -> io::Result<()> {
        self.begin(owner, Kind::Read).map(|_| ())
    }
}

/// Converts the result of [`Disk::begin`].
fn completed(is_reported: bool) -> io::Result<()> {
    if is_reported {
        Ok(())
    } else {
        Err(io::Error::other(POWER_LOSS))
    }
}

impl Inner {
    fn keep_all(&mut self) {
        for file in self.inodes.values_mut() {
            file.durable.clone_from(&file.current);
            file.dirty.clear();
        }
        self.durable_names.clone_from(&self.names);
    }

    fn lose_unsynced(&mut self, random: &mut Random) {
        let kept = *random.one_of(&[0, 200, 500, 800, 1000]).unwrap_or(&0);
        for file in self.inodes.values_mut() {
            let Inode {
                current,
                durable,
                dirty,
            } = file;
            for range in dirty.drain(..) {
                let mut start = range.start;
                while start < range.end {
                    let end = (start / SECTOR_BYTES + 1) * SECTOR_BYTES;
                    let end = end.min(range.end).min(current.len());
                    if end <= start {
                        break;
                    }
                    if random.chance(kept) {
                        if durable.len() < end {
                            durable.resize(end, 0);
                        }
                        durable[start..end].copy_from_slice(&current[start..end]);
                    }
                    start = end;
                }
            }
            current.clone_from(durable);
        }
        let all: Vec<String> = self
            .names
            .keys()
            .chain(self.durable_names.keys())
            .cloned()
            .collect();
        for name in all {
            let (new, old) = (self.names.get(&name), self.durable_names.get(&name));
            if new != old && random.chance(kept) {
                match new.copied() {
                    Some(inode) => self.durable_names.insert(name, inode),
                    None => self.durable_names.remove(&name),
                };
            }
        }
        self.names.clone_from(&self.durable_names);
    }

    fn file(&mut self, inode: u64) -> &mut Inode {
        self.inodes.entry(inode).or_default()
    }
}

/// The log's directory, as seen by one process of the node.
#[derive(Debug)]
pub(crate) struct SimDir {
    disk: Disk,
    owner: Owner,
    path: PathBuf,
}

#[derive(Debug)]
struct SimFile {
    disk: Disk,
    owner: Owner,
    inode: u64,
}

impl SimDir {
    pub(crate) fn new(disk: Disk, owner: Owner) -> Self {
        let path = PathBuf::from(format!("node{}", owner.node));
        Self { disk, owner, path }
    }

    fn handle(&self, inode: u64) -> Arc<dyn LogFile> {
        Arc::new(SimFile {
            disk: self.disk.clone(),
            owner: self.owner,
            inode,
        })
    }
}

impl Folder for SimDir {
    fn path(&self) -> &Path {
        &self.path
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.disk.begin(self.owner, Kind::Read)?;
        Ok(self.disk.0.lock().names.keys().cloned().collect())
    }

    fn create(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        let is_reported = self.disk.begin(self.owner, Kind::Write)?;
        let mut inner = self.disk.0.lock();
        inner.next_inode += 1;
        let inode = inner.next_inode;
        inner.names.insert(name.to_owned(), inode);
        drop(inner);
        completed(is_reported)?;
        Ok(self.handle(inode))
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn LogFile>> {
        self.disk.begin(self.owner, Kind::Read)?;
        let inode = self.disk.0.lock().names.get(name).copied();
        let inode = inode.ok_or(io::ErrorKind::NotFound)?;
        Ok(self.handle(inode))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let is_reported = self.disk.begin(self.owner, Kind::Write)?;
        let mut inner = self.disk.0.lock();
        let inode = inner.names.remove(from).ok_or(io::ErrorKind::NotFound)?;
        inner.names.insert(to.to_owned(), inode);
        drop(inner);
        completed(is_reported)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let is_reported = self.disk.begin(self.owner, Kind::Write)?;
        self.disk.0.lock().names.remove(name);
        completed(is_reported)
    }

    fn sync(&self) -> io::Result<()> {
        let is_reported = self.disk.begin(self.owner, Kind::Write)?;
        completed(is_reported)?;
        let mut inner = self.disk.0.lock();
        let names = inner.names.clone();
        inner.durable_names = names;
        Ok(())
    }

    fn delay(&self) -> Duration {
        let most = self.disk.0.lock().faults.delay_us;
        Duration::from_micros(executor::random(|random| random.below(most + 1)))
    }

    fn has_threads(&self) -> bool {
        false
    }
}

impl LogFile for SimFile {
    fn length(&self) -> io::Result<u64> {
        Ok(self.disk.0.lock().file(self.inode).current.len() as u64)
    }

    fn read_at(&self, bytes: &mut [u8], at: u64) -> io::Result<()> {
        self.disk.begin(self.owner, Kind::Read)?;
        let start = usize::try_from(at).map_err(io::Error::other)?;
        let mut inner = self.disk.0.lock();
        let found = inner
            .file(self.inode)
            .current
            .get(start..start + bytes.len());
        bytes.copy_from_slice(found.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn write_at(&self, bytes: &[u8], at: u64) -> io::Result<()> {
        let is_reported = self.disk.begin(self.owner, Kind::Write)?;
        let start = usize::try_from(at).map_err(io::Error::other)?;
        let end = start + bytes.len();
        let mut inner = self.disk.0.lock();
        let file = inner.file(self.inode);
        if file.current.len() < end {
            file.current.resize(end, 0);
        }
        file.current[start..end].copy_from_slice(bytes);
        file.dirty.push(start..end);
        drop(inner);
        completed(is_reported)
    }

    fn sync(&self) -> io::Result<()> {
        let is_reported = self.disk.begin(self.owner, Kind::Write)?;
        completed(is_reported)?;
        let mut inner = self.disk.0.lock();
        let file = inner.file(self.inode);
        if file.durable.len() < file.current.len() {
            file.durable.resize(file.current.len(), 0);
        }
        for range in std::mem::take(&mut file.dirty) {
            file.durable[range.clone()].copy_from_slice(&file.current[range]);
        }
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync()
    }
}

/// Returns whether a file belongs to the log's directory.
fn is_of_log(name: &str) -> bool {
    name != MARK && !name.starts_with(CLUSTER)
}

/// The recovery marker of a member.
#[derive(Debug)]
pub(crate) struct SimMarker(pub(crate) SimDir);

/// Stores a member's cluster id as the name of an empty file, and passes it on to the network.
pub(crate) struct SimRecord {
    pub(crate) dir: SimDir,
    pub(crate) network: Network,
}

impl fmt::Debug for SimRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SimRecord").field(&self.cluster()).finish()
    }
}

const CLUSTER: &str = "cluster-";

impl SimDir {
    /// Returns the stored id of the member's cluster.
    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        let inner = self.disk.0.lock();
        let mut names = inner.names.keys();
        names.find_map(|name| name.strip_prefix(CLUSTER)?.parse().ok())
    }
}

impl SimRecord {
    fn store(&self, cluster: ClusterId) -> io::Result<()> {
        if let Some(old) = self.cluster() {
            self.dir.remove(&format!("{CLUSTER}{old}"))?;
        }
        self.dir.create(&format!("{CLUSTER}{cluster}"))?;
        self.dir.sync()
    }
}

impl ClusterRecord for SimRecord {
    fn cluster(&self) -> Option<ClusterId> {
        self.dir.cluster()
    }

    fn join(&self, cluster: ClusterId) -> io::Result<()> {
        if self.cluster() != Some(cluster) {
            self.store(cluster)?;
        }
        self.network.set_cluster(self.dir.owner, Some(cluster));
        Ok(())
    }

    fn leave(&self) {
        self.network.set_cluster(self.dir.owner, None);
    }

    fn draw(&self) -> ClusterId {
        ClusterId::new(executor::random(|random| {
            let mut id = [0; 32];
            id[..8].copy_from_slice(&random.below(u64::MAX).to_be_bytes());
            id
        }))
    }
}

/// The file name of the recovery marker, which no segment can have.
const MARK: &str = "rebuilding";

impl RecoveryMarker for SimMarker {
    fn is_set(&self) -> bool {
        self.0.disk.0.lock().names.contains_key(MARK)
    }

    fn set(&self, recovering: bool) -> io::Result<()> {
        if recovering {
            self.0.create(MARK)?;
        } else if self.is_set() {
            self.0.remove(MARK)?;
        }
        self.0.sync()
    }
}
