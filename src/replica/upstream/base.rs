//! Reads the block and the facts with which a fork begins.

use super::{ForkTarget, Upstream, UpstreamError};
use praline_chain::{
    Chain, ForkBase, ForkPoint,
    facts::{FactKey, Facts},
};
use std::sync::Arc;

/// The maximum number of dependent requests.
const ROUNDS_MAX: usize = 8;

/// Finds the block from which `chain` is to fork. Unless the user has chosen a chain id, a fork
/// that moves within its network keeps its id. Any other one gets an id that is not the network's,
/// so that neither a wallet nor a tool's cache takes it for that network.
pub async fn find_base(
    upstream: &dyn Upstream,
    target: ForkTarget,
    chain: &Chain,
) -> Result<ForkBase, UpstreamError> {
    let mut base = upstream.base(target).await?;
    let own = chain.configured_spec().chain_id;
    if let Some(default) = upstream.default_chain_id(own, base.network_chain_id()) {
        base.chain_id = match chain.fork() {
            Some(present) if present.base.has_network_of(&base) => present.base.chain_id,
            _ => default,
        };
    }
    Ok(base)
}

/// Adds the facts that `chain` needs to fork from `base` and mine an empty block. `read` fetches them. Nothing is
/// written to the log.
pub async fn with_first_facts<F: Future<Output = Result<Facts, UpstreamError>>>(
    chain: &Chain,
    mut base: ForkBase,
    read: impl Fn(ForkPoint, Vec<FactKey>) -> F,
) -> Result<Arc<ForkBase>, UpstreamError> {
    let mut keys = chain.first_facts();
    keys.extend(base.family().first_facts());
    for _ in 0..ROUNDS_MAX {
        let facts = read(base.point(), keys).await?;
        base.add_first_facts(facts);
        let found = Arc::new(base);
        keys = chain.missing_of(&found);
        if keys.is_empty() {
            return Ok(found);
        }
        base = Arc::unwrap_or_clone(found);
    }
    Err(UpstreamError::Failed(format!(
        "an empty block after {} would read more than a fork can begin with; choose an earlier block",
        base.header.number
    )))
}
