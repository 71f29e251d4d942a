//! Remembers the highest block number that clients may have seen, for each forked network and for
//! all chains together.

use super::memory::warn_of_failure;
use parking_lot::Mutex;
use praline_chain::Chain;
use std::{
    collections::{BTreeMap, btree_map::Entry},
    fs::{self, File},
    io::{self, Read as _, Seek as _, Write as _},
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

/// A higher number is not remembered, so that a test of the last blocks cannot spoil later chains.
const BLOCK_MAX: u64 = 1 << 48;
/// The port in the name of a node that has no fixed one, because it stands behind another server.
const HIDDEN_PORT: &str = "0";

/// The chain id of a forked network; `None` stands for all chains together.
type Network = Option<u64>;

/// The highest block numbers at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Highest(BTreeMap<Network, u64>);

#[derive(Debug, Default)]
pub(super) struct Heights {
    highest: Mutex<Highest>,
    /// The version from which the chain has its height again after the last reset. The members of
    /// one process share it, so it must also tell a member that is behind the others to wait.
    settled_version: AtomicU64,
    /// The files in which they outlast the process, if there are any.
    store: Option<Mutex<Store>>,
}

#[derive(Debug)]
struct Store {
    dir: PathBuf,
    name: String,
    files: BTreeMap<Network, File>,
}

impl Highest {
    /// Returns the number above which a chain continues. Contracts on a fork count blocks, so a
    /// fork takes only the height of its own network.
    pub(super) fn for_chain(&self, chain: &Chain) -> Option<u64> {
        self.0.get(&network_of(chain)).copied()
    }

    pub(super) fn of_all(&self) -> Option<u64> {
        self.0.get(&None).copied()
    }

    /// Returns whether `number` is the new highest one.
    fn raise(&mut self, network: Network, number: u64) -> bool {
        let is_higher = Some(&number) > self.0.get(&network) && number <= BLOCK_MAX;
        if is_higher {
            self.0.insert(network, number);
        }
        is_higher
    }
}

impl Heights {
    /// Reads the numbers of the URL that `name` stands for, which is its port and its chain id. The
    /// server in front of a hidden node may have any port, so those share their numbers with all.
    pub(super) fn open(dir: &Path, name: &str) -> io::Result<Self> {
        let (port, chain_id) = name.split_once('-').unwrap_or((name, ""));
        let mut highest = Highest::default();
        for entry in fs::read_dir(dir)?.flatten() {
            let file_name = entry.file_name();
            let Some(stem) = file_name.to_str().and_then(|it| it.strip_suffix(".block")) else {
                continue;
            };
            let (url, network) = stem.split_once('.').unwrap_or((stem, ""));
            let (other_port, other_id) = url.split_once('-').unwrap_or((url, ""));
            let is_same_port = other_port == port || [port, other_port].contains(&HIDDEN_PORT);
            if is_same_port
                && other_id == chain_id
                && let Ok(text) = fs::read_to_string(entry.path())
                && let Ok(number) = text.trim().parse()
            {
                highest.raise(network.parse().ok(), number);
            }
        }

        let mut store = Store {
            dir: dir.to_owned(),
            name: name.to_owned(),
            files: BTreeMap::new(),
        };
        // A directory that cannot be written should fail the start.
        store.file(None)?;
        Ok(Self {
            highest: Mutex::new(highest),
            settled_version: AtomicU64::default(),
            store: Some(Mutex::new(store)),
        })
    }

    pub(super) fn highest(&self) -> Highest {
        self.highest.lock().clone()
    }

    pub(super) fn note_head(&self, chain: &Chain) {
        let number = chain.head().header.number;
        for network in [None, network_of(chain)] {
            let is_higher = self.highest.lock().raise(network, number);
            if is_higher && let Some(store) = &self.store {
                warn_of_failure(store.lock().raise(network, number));
            }
        }
        if !self.is_amid_reset(chain) {
            self.settle(chain);
        }
    }

    /// Returns whether a chain has been reset, and has not reached the highest block since.
    pub(super) fn is_amid_reset(&self, chain: &Chain) -> bool {
        let settled = self.settled_version.load(Relaxed);
        let is_unsettled = chain.startup().last_reset > settled || chain.version() < settled;
        is_unsettled && self.highest.lock().for_chain(chain) > Some(chain.head().header.number)
    }

    /// Lets reads see a chain at any height, from this version until its next reset.
    pub(super) fn settle(&self, chain: &Chain) {
        if chain.startup().last_reset > self.settled_version.load(Relaxed) {
            self.settled_version.fetch_max(chain.version(), Relaxed);
        }
    }
}

impl Store {
    fn file(&mut self, network: Network) -> io::Result<&mut File> {
        let missing = match self.files.entry(network) {
            Entry::Occupied(open) => return Ok(open.into_mut()),
            Entry::Vacant(missing) => missing,
        };
        let infix = network.map_or_default(|id| format!(".{id}"));
        let path = self.dir.join(format!("{}{infix}.block", self.name));
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);
        Ok(missing.insert(options.open(path)?))
    }

    /// Stores a number, unless another hidden node has stored a higher one in the same file.
    fn raise(&mut self, network: Network, number: u64) -> io::Result<()> {
        let file = self.file(network)?;
        let mut stored = Vec::new();
        file.rewind()?;
        file.read_to_end(&mut stored)?;
        let stored = String::from_utf8_lossy(&stored);
        match stored.trim().parse::<u64>() {
            Ok(stored) if (number..=BLOCK_MAX).contains(&stored) => return Ok(()),
            Ok(stored) if stored < number => {}
            _ => file.set_len(0)?,
        }
        // All numbers have the same length, so one write replaces any other.
        file.rewind()?;
        file.write_all(format!("{number:020}\n").as_bytes())
    }
}

fn network_of(chain: &Chain) -> Network {
    let base = &chain.fork()?.base;
    Some(base.network_chain_id())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;
    use praline_chain::{
        command::Cheat,
        spec::Hardfork,
        testing::{TestNode, spec},
    };

    #[test]
    fn a_member_stays_amid_a_reset_that_another_one_has_finished() {
        let heights = Heights::default();
        let mut leader = TestNode::new(spec(Hardfork::LATEST));
        let mine_and_note = |node: &mut TestNode| {
            node.mine(&[]);
            heights.note_head(&node.chain);
            node.chain.clone()
        };
        mine_and_note(&mut leader);
        mine_and_note(&mut leader);

        leader.cheat(Cheat::Reset);
        let [below, level, above] = [(); 3].map(|()| mine_and_note(&mut leader));
        assert!(heights.is_amid_reset(&below));
        assert!(!heights.is_amid_reset(&level));
        assert!(!heights.is_amid_reset(&above));
    }

    #[test]
    fn hidden_nodes_share_their_file_and_the_numbers_of_all_ports() {
        let dir = tempfile::tempdir().unwrap();
        let open = |name| Heights::open(dir.path(), name).unwrap();
        let store = |heights: &Heights, network, number| {
            let mut store = heights.store.as_ref().unwrap().lock();
            store.raise(network, number).unwrap();
        };

        fs::write(
            dir.path().join("0-1.block"),
            "a damaged text, longer than any number",
        )
        .unwrap();
        let first = open("0-1");
        let second = open("0-1");
        store(&first, None, 1_000);
        store(&second, None, 9);
        store(&open("8545-1"), Some(10), 70);

        let expected = BTreeMap::from([(None, 1_000), (Some(10), 70)]);
        assert_eq!(open("0-1").highest().0, expected);
        assert_eq!(open("8545-1").highest().0, expected);
        assert_eq!(open("8546-1").highest().0, BTreeMap::from([(None, 1_000)]));
        assert_eq!(open("8545-2").highest().0, BTreeMap::new());
    }
}
