//! Reads the facts with which a fork begins.

use super::UpstreamError;
use praline_chain::{
    Chain, ForkBase, ForkPoint,
    facts::{FactKey, Facts},
};
use std::sync::Arc;

/// The maximum number of dependent requests.
const ROUNDS_MAX: usize = 8;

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
