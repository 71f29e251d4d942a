//! Collects commit certificates: signs this node's blocks, requests the peers' signatures, and caches the result.
//!
//! *Invariants.* A node signs only blocks of its own archive: a peer's request names a block, never the bytes to sign.
//! The secret key is hidden behind a function. The cache has a limit.

use super::{Certificate, CertifiedMember, MemberSignature, Statement};
use crate::{
    environment::Environment,
    log::ReplicatedLog,
    message::{self, Request, Response},
};
use alloy::primitives::{B256, B512};
use futures::{
    StreamExt as _,
    future::{Either, select},
    stream::FuturesUnordered,
};
use parking_lot::Mutex;
use praline_chain::{
    archive::{Archive, StoreError},
    block::BlockRecord,
};
use praline_types::{Member, MemberId, majority};
use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    sync::Arc,
    time::Duration,
};

/// The number of cached certificates. The oldest is dropped.
const CACHE_MAX: usize = 1024;
/// The timeout of a request to a peer.
const RESPONSE_MS: u64 = 1000;
/// The pause between two rounds. A peer may be about to apply the block.
const ROUND_PAUSE_MS: u64 = 20;

/// Signs bytes with the identity key of this node.
pub type Sign = Arc<dyn Fn(&[u8]) -> B512 + Send + Sync>;

/// The error of collecting a certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// The node was started without a key.
    #[error("this node has no identity key to sign with")]
    NoKey,
    /// Too many peers are unreachable or behind.
    #[error(
        "{signed} of the {quorum} signatures that a certificate of block {number} needs came within {limit_ms} ms: other \
         members are down, cut off or behind; ask again"
    )]
    TooFew {
        /// The number of the block.
        number: u64,
        /// The number of signatures so far.
        signed: usize,
        /// The number of required signatures.
        quorum: usize,
        /// The time limit.
        limit_ms: u64,
    },
    /// The block left the chain meanwhile, or an older version stored it without a log index.
    #[error(
        "this node has no log index for block {0}: the block was just reverted, or an older version stored it"
    )]
    NoIndex(u64),
    /// The archive.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Signs statements and caches certificates.
#[derive(derive_more::Debug)]
#[debug("Certifier")]
pub(crate) struct Certifier {
    key: Option<(B256, Sign)>,
    cache: Mutex<Cache>,
}

#[derive(Default)]
struct Cache {
    by_block: HashMap<B256, Arc<Certificate>>,
    by_age: VecDeque<B256>,
}

/// The parts of the replica that the collection uses.
pub(crate) struct CertifierContext<'a> {
    pub(crate) log: &'a dyn ReplicatedLog,
    pub(crate) environment: &'a dyn Environment,
    pub(crate) archive: &'a Archive,
    /// The members that may sign, by id.
    pub(crate) voters: BTreeMap<MemberId, Member>,
    pub(crate) limit_ms: u64,
}

impl Certifier {
    pub(crate) fn new(config_id: B256, sign: Option<Sign>) -> Self {
        Self {
            key: sign.map(|sign| (config_id, sign)),
            cache: Mutex::default(),
        }
    }

    /// Signs a block of this node's chain. Returns `None` without a key, or if the block is not applied here.
    pub(crate) fn sign(&self, archive: &Archive, number: u64, hash: B256) -> Option<B512> {
        let (cluster_id, sign) = self.key.as_ref()?;
        let block = archive.block_by_hash(hash).ok().flatten()?;
        if block.header.number != number {
            return None;
        }
        let statement = statement(*cluster_id, &block, archive).ok()?;
        Some(sign(&statement.to_bytes()))
    }

    /// Returns the certificate of a block of this node's chain.
    pub(crate) async fn certificate(
        &self,
        block: &BlockRecord,
        around: CertifierContext<'_>,
    ) -> Result<Arc<Certificate>, CertificateError> {
        let (cluster_id, sign) = self.key.as_ref().ok_or(CertificateError::NoKey)?;
        let statement = statement(*cluster_id, block, around.archive)?;
        let members = around.voters.values().map(|member| CertifiedMember {
            name: member.name.clone(),
            public_key: member.public_key,
        });
        let members: Vec<CertifiedMember> = members.collect();
        if let Some(known) = self.cached(&statement, &members) {
            return Ok(known);
        }
        let own = sign(&statement.to_bytes());
        let signatures = gather(statement, own, &around).await?;
        let certificate = Arc::new(Certificate {
            cluster_id: statement.cluster_id,
            index: statement.index,
            block_number: statement.block_number,
            block_hash: statement.block_hash,
            state_root: statement.state_root,
            members,
            signatures,
            quorum: majority(around.voters.len()),
        });
        self.keep(Arc::clone(&certificate));
        Ok(certificate)
    }

    /// Returns the cached certificate for a statement and its voters.
    fn cached(
        &self,
        statement: &Statement,
        members: &[CertifiedMember],
    ) -> Option<Arc<Certificate>> {
        let cache = self.cache.lock();
        let known = cache.by_block.get(&statement.block_hash)?;
        // After a revert, another entry may have created the same block again.
        (known.statement() == *statement && known.members == members).then(|| Arc::clone(known))
    }

    fn keep(&self, certificate: Arc<Certificate>) {
        let mut cache = self.cache.lock();
        let hash = certificate.block_hash;
        if cache.by_block.insert(hash, certificate).is_none() {
            cache.by_age.push_back(hash);
        }
        if cache.by_age.len() > CACHE_MAX
            && let Some(oldest) = cache.by_age.pop_front()
        {
            cache.by_block.remove(&oldest);
        }
    }
}

/// Returns this node's statement for a block.
fn statement(
    cluster_id: B256,
    block: &BlockRecord,
    archive: &Archive,
) -> Result<Statement, CertificateError> {
    let number = block.header.number;
    let index = archive.log_index(number)?;
    // A revert between the two reads would mix two blocks.
    let is_there = archive
        .block_by_number(number)?
        .is_some_and(|now| now.hash == block.hash);
    Ok(Statement {
        cluster_id,
        index: index
            .filter(|_| is_there)
            .ok_or(CertificateError::NoIndex(number))?,
        block_number: number,
        block_hash: block.hash,
        state_root: block.header.state_root,
    })
}

/// Requests signatures until a quorum has signed or the time is over.
async fn gather(
    statement: Statement,
    own: B512,
    around: &CertifierContext<'_>,
) -> Result<Vec<MemberSignature>, CertificateError> {
    let me = around.log.id();
    let quorum = majority(around.voters.len());
    let mut signed: BTreeMap<MemberId, B512> = BTreeMap::new();
    if around.voters.contains_key(&me) {
        signed.insert(me, own);
    }
    let deadline = around
        .environment
        .monotonic_ms()
        .saturating_add(around.limit_ms);
    while signed.len() < quorum {
        let left = deadline.saturating_sub(around.environment.monotonic_ms());
        if left == 0 {
            return Err(CertificateError::TooFew {
                number: statement.block_number,
                signed: signed.len(),
                quorum,
                limit_ms: around.limit_ms,
            });
        }
        let limit = Duration::from_millis(left.min(RESPONSE_MS));
        let mut calls: FuturesUnordered<_> = around
            .voters
            .iter()
            .filter(|(id, _)| !signed.contains_key(id))
            .map(|(id, member)| request_signature(around.log, *id, member, statement, limit))
            .collect();
        while signed.len() < quorum
            && let Some((id, signature)) = calls.next().await
        {
            signed.extend(signature.map(|signature| (id, signature)));
        }
        drop(calls);
        if signed.len() < quorum {
            let pause = Duration::from_millis(ROUND_PAUSE_MS.min(left));
            let changed = around.log.changed();
            match select(around.environment.sleep(pause), changed).await {
                // A leader change may mean that a peer is back, so it ends the pause.
                Either::Left(_) | Either::Right(_) => {}
            }
        }
    }
    let of = |(id, signature): (MemberId, B512)| {
        around.voters.get(&id).map(|member| MemberSignature {
            public_key: member.public_key,
            signature,
        })
    };
    Ok(signed.into_iter().filter_map(of).collect())
}

async fn request_signature(
    log: &dyn ReplicatedLog,
    id: MemberId,
    member: &Member,
    statement: Statement,
    limit: Duration,
) -> (MemberId, Option<B512>) {
    let request = message::encode(&Request::Sign {
        number: statement.block_number,
        hash: statement.block_hash,
    });
    let Ok(request) = request else {
        return (id, None);
    };
    let Ok(response) = log.call(id, request, limit).await else {
        return (id, None);
    };
    let Ok(Response::Signed(Some(signature))) = message::decode(&response) else {
        return (id, None);
    };
    if statement.is_signed(&member.public_key, &signature) {
        return (id, Some(signature));
    }
    tracing::warn!(
        member = member.name,
        block = statement.block_number,
        "a member signed another block than this node has applied"
    );
    (id, None)
}
