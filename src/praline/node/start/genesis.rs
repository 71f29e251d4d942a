//! Decides whether a genesis block has the consolidation contract (EIP-7251) exactly, or with two bytes of padding.
//!
//! *Invariant.* A config that determines its genesis block gives the same one in every version: the padded one. Empty
//! members of a running cluster and exported blocks depend on that. A chain whose genesis time is that of its start has
//! a new hash anyway, and gets the exact code. Its stored chain spec records this.

use crate::{
    config::{ClusterConfig, GenesisTime},
    node::{dir::survey::DirSurvey, offline::chain_file::first_header},
};
use praline_chain::{Chain, spec::ChainSpec};
use std::sync::Arc;

/// Decides for a new chain whose members all run in this process.
pub(super) fn settle_new(config: &mut ClusterConfig) {
    if config.genesis_time == GenesisTime::Start {
        config.chain = exact(config);
    }
}

/// Decides by the digest in a directory that has lost its chain spec.
pub(in crate::node) fn settle_by_digest(config: &mut ClusterConfig, survey: &DirSurvey) {
    let exact = exact(config);
    let digest = survey.identity.and_then(|identity| identity.config_id());
    if digest == Some(config.digest_with(&exact)) {
        config.chain = exact;
    }
}

/// Decides for a new chain by the blocks of `--import-chain`, which name their genesis block.
pub(super) fn settle_by_import(config: &mut ClusterConfig) {
    let path = config.files.import_chain.as_deref();
    // The import itself reports a file that cannot be read.
    let Some(first) = path.and_then(first_header) else {
        return;
    };
    let exact = exact(config);
    let genesis = Chain::genesis(Arc::new(exact.clone())).0.genesis_hash();
    if [first.parent_hash, first.hash_slow()].contains(&genesis) {
        config.chain = exact;
    }
}

fn exact(config: &ClusterConfig) -> ChainSpec {
    let mut spec = config.chain.clone();
    spec.forks.use_exact_consolidation_code();
    spec
}
