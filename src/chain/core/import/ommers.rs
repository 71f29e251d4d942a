//! Checks the ommers of proof-of-work blocks (Yellow Paper 11.1). A block has at most two. Each must be a valid child
//! of a recent ancestor, not an ancestor itself, and not rewarded before.

use super::{
    fields::{bad, must_be},
    header,
};
use crate::{
    Chain,
    block::ImportedBlock,
    rejection::BadBlock,
    spec::{ForkRules, Hardfork},
};
use alloy::consensus::proofs;

/// The largest number of ommers in a block.
const OMMERS_MAX: usize = 2;

pub(super) fn check(
    chain: &Chain,
    rules: &ForkRules,
    block: &ImportedBlock,
) -> Result<(), BadBlock> {
    let (number, ommers) = (block.header.number, &block.ommers);
    let root = proofs::calculate_ommers_root(ommers);
    must_be(number, "sha3Uncles", &root, &block.header.ommers_hash)?;
    let max = if rules.is_active(Hardfork::Paris) {
        0
    } else {
        OMMERS_MAX
    };
    if ommers.len() > max {
        let wanted = format!("at most {max}");
        return Err(bad(number, "uncles", wanted, ommers.len().to_string()));
    }
    let ancestors = &chain.head.ancestors;
    for (place, ommer) in ommers.iter().enumerate() {
        let hash = ommer.hash_slow();
        let refuse = |wanted: &str| {
            let field = format!("uncle {hash}");
            let got = format!("of block {}", ommer.number);
            Err(bad(number, &field, wanted.to_owned(), got))
        };
        if ommers[..place].contains(ommer) || ancestors.has_ommer(hash) {
            return refuse("rewarded once");
        }
        if ancestors.header(hash).is_some() {
            return refuse("no ancestor");
        }
        let parent = ancestors.header(ommer.parent_hash);
        // A child of the parent would be a sibling of this block.
        let Some(parent) = parent.filter(|_| ommer.parent_hash != block.header.parent_hash) else {
            return refuse("a child of one of the last seven ancestors");
        };
        let forks = &chain.spec().forks;
        let rules = forks.rules(ommer.number, ommer.timestamp, false);
        header::descends(chain, &rules, parent, ommer).map_err(|wrong| {
            let field = format!("uncle {hash}: {}", wrong.field);
            bad(number, &field, wrong.wanted, wrong.got)
        })?;
    }
    Ok(())
}
