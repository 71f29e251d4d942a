//! Asks a Sourcify about the contracts of a fork's upstream network (`--fork-sources`).
//!
//! Each address is asked for once, by a task that outlives the request. What is found is also remembered by the cluster, so
//! other members and later starts need no request.
//!
//! *Invariant.* A request waits at most [`WAIT`] for all its addresses together.

mod response;

use super::remembered::Additions;
use crate::context::host::{Host, blocking};
use alloy::primitives::{Address, Bytes};
use parking_lot::{Condvar, Mutex};
use praline_chain::archive::REMEMBERED_BYTES_MAX;
use praline_replica::{api::Backend, upstream::Upstream};
use praline_solidity::{Bundle, Compiled, Publication};
use response::{FIELDS, ResponseError, Subject};
use std::{
    collections::{HashMap, HashSet, VecDeque},
    sync::{Arc, OnceLock, Weak},
    time::Duration,
};
use tokio::sync::Semaphore;

/// The time that a request waits for Sourcify, and for which an address is waited for.
const WAIT: Duration = Duration::from_secs(5);
/// The time after a failure in which nothing is asked.
const PAUSE: Duration = Duration::from_secs(30);
/// The limits on the addresses that are kept or asked for, and on those that are asked for at a time.
const ADDRESSES_MAX: usize = 1_024;
const REQUESTS_MAX: usize = 12;
/// The limit on the responses that are kept, bytes. With its parsed sources, one takes up to eight times as much.
const KEPT_BYTES_MAX: usize = 16 << 20;

/// A network and an address.
type Key = (u64, Address);

/// The uptime until which a request waits for Sourcify, from its first wait on.
pub(crate) type Patience = Arc<OnceLock<Duration>>;

/// The responses of a Sourcify.
#[derive(derive_more::Debug)]
#[debug("Live")]
pub(crate) struct Live {
    upstream: Arc<dyn Upstream>,
    host: Arc<dyn Host>,
    turns: Semaphore,
    /// Held while a response is parsed, so that only one takes that memory.
    parsing: Mutex<()>,
    state: Mutex<State>,
    responded: Condvar,
}

enum Asked {
    /// It is waited for until this uptime.
    Pending(Duration),
    Done(Option<Arc<Compiled>>),
}

#[derive(Default)]
struct State {
    asked: HashMap<Key, Asked>,
    /// Those that are done, the oldest first, with the sizes of their responses.
    done: VecDeque<(Key, usize)>,
    /// The uptime before which nothing is asked.
    paused_until: Duration,
}

impl State {
    /// Drops the oldest responses until there is room for another address.
    fn make_room(&mut self) {
        let mut bytes: usize = self.done.iter().map(|(_, bytes)| bytes).sum();
        while (bytes > KEPT_BYTES_MAX || self.asked.len() >= ADDRESSES_MAX)
            && let Some((key, size)) = self.done.pop_front()
        {
            self.asked.remove(&key);
            bytes -= size;
        }
    }
}

impl Live {
    /// Returns the reader, if the node's config names a Sourcify.
    pub(crate) fn of(main: &dyn Backend, host: &Arc<dyn Host>) -> Option<Arc<Self>> {
        Some(Arc::new(Self {
            upstream: main.upstream().filter(|upstream| upstream.has_sourcify())?,
            host: Arc::clone(host),
            turns: Semaphore::new(REQUESTS_MAX),
            parsing: Mutex::default(),
            state: Mutex::default(),
            responded: Condvar::new(),
        }))
    }

    /// Begins to ask for an address, if its code is that of the upstream network.
    pub(super) fn begin(
        self: &Arc<Self>,
        main: &Arc<dyn Backend>,
        address: Address,
        code: &[u8],
    ) -> Option<Key> {
        let key = (main.local().network_of_code(address, code)?, address);
        let (now, mut state) = (self.host.uptime(), self.state.lock());
        if !state.asked.contains_key(&key) {
            state.make_room();
            if now < state.paused_until || state.asked.len() >= ADDRESSES_MAX {
                return None;
            }
            state.asked.insert(key, Asked::Pending(now + WAIT));
            let subject = (key.0, address, Bytes::copy_from_slice(code));
            self.host.spawn(Box::pin(
                Arc::clone(self).ask(Arc::downgrade(main), subject),
            ));
        }
        Some(key)
    }

    /// Returns the contract at an address, if Sourcify responds in time. This blocks.
    pub(super) fn wait(&self, key: Key, patience: &Patience) -> Option<Arc<Compiled>> {
        let mut state = self.state.lock();
        loop {
            let until = match state.asked.get(&key)? {
                Asked::Done(contract) => return contract.clone(),
                Asked::Pending(until) => *until,
            };
            let now = self.host.uptime();
            let left = until
                .min(*patience.get_or_init(|| until))
                .checked_sub(now)?;
            self.responded.wait_for(&mut state, left);
        }
    }

    async fn ask(self: Arc<Self>, main: Weak<dyn Backend>, subject: Subject) {
        let key @ (network, address) = (subject.0, subject.1);
        let _turn = self.turns.acquire().await;
        let is_paused = self.host.uptime() < self.state.lock().paused_until;
        let found = if is_paused {
            None
        } else {
            match self
                .upstream
                .ask_sourcify(format!("/v2/contract/{network}/{address}?fields={FIELDS}"))
                .await
            {
                Ok(Some(text)) => {
                    let own = Arc::clone(&self);
                    let read = blocking(&*self.host, move || own.read(&main, text, subject)).await;
                    read.map(|read| read.map_err(|error| error.to_string()))
                }
                Ok(None) => Some(Ok(None)),
                Err(error) => Some(Err(error.to_string())),
            }
        };
        let mut state = self.state.lock();
        state.asked.remove(&key);
        match found {
            Some(Ok(found)) => {
                let (contract, bytes) = found.unzip();
                state.make_room();
                state.asked.insert(key, Asked::Done(contract));
                state.done.push_back((key, bytes.unwrap_or(0)));
            }
            Some(Err(reason)) => {
                tracing::warn!("cannot read {address} from `--fork-sources`: {reason}");
                state.paused_until = self.host.uptime() + PAUSE;
            }
            None => {}
        }
        self.responded.notify_all();
    }

    /// Returns the contract of a response, with the size of that.
    fn read(
        &self,
        main: &Weak<dyn Backend>,
        text: String,
        subject: Subject,
    ) -> Result<Option<(Arc<Compiled>, usize)>, ResponseError> {
        let _alone = self.parsing.lock();
        let Some(bundle) = response::bundle(&text, &subject)? else {
            return Ok(None);
        };
        let bytes = text.len();
        let contract = Compiled::of_record(&bundle.record, move || {
            response::bundle(&text, &subject).ok()?
        });
        if let Some(main) = main.upgrade() {
            self.remember(main, bundle);
        }
        Ok(Some((Arc::new(contract), bytes)))
    }

    /// Lets the cluster remember a contract. Any reader can cause this, so half of the limit is left to projects.
    fn remember(&self, main: Arc<dyn Backend>, bundle: Bundle) {
        let size = main.archive().remembered_size();
        if size.is_ok_and(|size| size.bytes < REMEMBERED_BYTES_MAX / 2) {
            let mut publication = Publication::default();
            publication.add(bundle, &mut HashSet::new());
            if let Ok(additions) = Additions::of(&publication, main.archive()) {
                self.host.spawn(Box::pin(async move {
                    if let Err(error) = additions.write(&*main).await {
                        tracing::debug!(%error, "cannot remember a live contract");
                    }
                }));
            }
        }
    }
}
