//! Asks a Sourcify about the contracts of a fork's upstream network (`--fork-sources`).
//!
//! What is found is also remembered by the cluster, so other members and later starts need no
//! request.

mod response;

use super::{
    answers::{Answer, Answers, Patience},
    remembered::Additions,
};
use crate::context::host::{Host, blocking};
use alloy::primitives::{Address, Bytes};
use parking_lot::Mutex;
use praline_chain::archive::REMEMBERED_BYTES_MAX;
use praline_replica::{api::Backend, upstream::Upstream};
use praline_solidity::{Bundle, Compiled, Publication};
use response::{FIELDS, ResponseError, Subject};
use std::{
    collections::HashSet,
    sync::{Arc, Weak},
    time::Duration,
};

/// The time that a request waits for Sourcify.
const WAIT: Duration = Duration::from_secs(5);

/// A network and an address.
type Key = (u64, Address);

/// The responses of a Sourcify.
#[derive(derive_more::Debug)]
#[debug("Live")]
pub(crate) struct Live {
    upstream: Arc<dyn Upstream>,
    host: Arc<dyn Host>,
    /// Held while a response is parsed, so that only one takes that memory.
    parsing: Mutex<()>,
    contracts: Arc<Answers<Key, Arc<Compiled>>>,
}

impl Live {
    /// Returns the reader, if the node's config names a Sourcify.
    pub(crate) fn of(main: &dyn Backend, host: &Arc<dyn Host>) -> Option<Arc<Self>> {
        Some(Arc::new(Self {
            upstream: main.upstream().filter(|upstream| upstream.has_sourcify())?,
            host: Arc::clone(host),
            parsing: Mutex::default(),
            contracts: Answers::new(host, WAIT),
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
        self.contracts.begin(key, || {
            let subject = (key.0, address, Bytes::copy_from_slice(code));
            Box::pin(Arc::clone(self).ask(Arc::downgrade(main), subject))
        });
        Some(key)
    }

    /// Returns the contract at an address, if Sourcify responds in time. This blocks.
    pub(super) fn wait(&self, key: Key, patience: &Patience) -> Option<Arc<Compiled>> {
        self.contracts.wait(key, patience)
    }

    async fn ask(
        self: Arc<Self>,
        main: Weak<dyn Backend>,
        subject: Subject,
    ) -> Answer<Arc<Compiled>> {
        let (network, address, _) = subject;
        let target = format!("/v2/contract/{network}/{address}?fields={FIELDS}");
        let (reason, answer) = match self.upstream.ask_sourcify(target).await {
            Ok(None) => return Answer::Nothing,
            Ok(Some(text)) => {
                let own = Arc::clone(&self);
                match blocking(&*self.host, move || own.read(&main, text, subject)).await {
                    Some(Ok(Some((contract, bytes)))) => return Answer::Found(contract, bytes),
                    Some(Ok(None)) | None => return Answer::Nothing,
                    Some(Err(error)) if error.is_of_server() => (error.to_string(), Answer::Failed),
                    Some(Err(error)) => (error.to_string(), Answer::Nothing),
                }
            }
            Err(error) => (error.to_string(), Answer::Failed),
        };
        tracing::warn!("cannot read {address} from `--fork-sources`: {reason}");
        answer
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
