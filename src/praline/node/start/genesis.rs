//! Decides whether a genesis block has the consolidation contract (EIP-7251) exactly, or with two bytes of padding.
//!
//! *Invariant.* A config that determines its genesis block gives the same one in every version: the padded one. Empty
//! members of a running cluster and exported blocks depend on that. A chain whose genesis time is that of its start has
//! a new hash anyway, and gets the exact code. Its stored chain spec records this.

use crate::{
    config::{Config, GenesisTime},
    node::{dir::survey::DirSurvey, offline::chain_file::first_header},
};
use praline_chain::{Chain, spec::ChainSpec};
use std::sync::Arc;

/// Decides for a new chain whose members all run in this process.
pub(super) fn settle_new(config: &mut Config) {
    if config.genesis_time == GenesisTime::Start {
        config.chain = exact(config);
    }
}

/// Decides by the digest in a directory that has lost its chain spec.
pub(in crate::node) fn settle_by_digest(config: &mut Config, survey: &DirSurvey) {
    let digest = survey.identity.and_then(|identity| identity.config_id());
    let mut with_real_clock = config.chain.clone();
    with_real_clock.dev.clock_from_genesis = false;
    let mut others = other_specs(config).into_iter().chain([with_real_clock]);
    if let Some(spec) = others.find(|spec| digest == Some(config.digest_with(spec))) {
        config.read_as(spec);
    }
}

/// Decides for a new chain by the blocks of `--import-chain`, which name their genesis block.
pub(super) fn settle_by_import(config: &mut Config) {
    let path = config.files.import_chain.as_deref();
    // The import itself reports a file that cannot be read.
    let Some(first) = path.and_then(first_header) else {
        return;
    };
    let is_named = |spec: &ChainSpec| {
        let genesis = Chain::genesis(Arc::new(spec.clone())).0.genesis_hash();
        [first.parent_hash, first.hash_slow()].contains(&genesis)
    };
    if let Some(spec) = other_specs(config).into_iter().find(is_named) {
        config.read_as(spec);
    }
}

/// Returns the other chain specs with which a chain of this config may have begun.
fn other_specs(config: &Config) -> Vec<ChainSpec> {
    let earlier = config.earlier_reading().cloned();
    [exact(config)].into_iter().chain(earlier).collect()
}

fn exact(config: &Config) -> ChainSpec {
    let mut spec = config.chain.clone();
    spec.forks.use_exact_consolidation_code();
    spec
}
