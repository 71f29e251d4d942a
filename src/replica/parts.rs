//! Defines the parts of a member that its host provides.

use crate::{
    certificate::collect::Sign, environment::Environment, siblings::Siblings, upstream::Upstream,
};
use std::{collections::BTreeMap, sync::Arc};

/// What a member gets from the program that runs it.
#[derive(Clone, derive_more::Debug)]
#[debug("MemberParts")]
pub struct MemberParts {
    /// The clock, randomness and tasks.
    pub environment: Arc<dyn Environment>,
    /// Signs certificates with the member's key, which the replica never holds.
    pub sign: Option<Sign>,
    /// The connection to the network that the main chain may fork.
    pub upstream: Option<Arc<dyn Upstream>>,
    /// The networks that named chains may fork, by name.
    pub networks: BTreeMap<String, Arc<dyn Upstream>>,
    /// The members of this process, which share equal states and read without a change of task.
    pub siblings: Option<Siblings>,
}

impl MemberParts {
    /// Returns the parts of a member without a key, networks or siblings.
    pub fn new(environment: Arc<dyn Environment>) -> Self {
        Self {
            environment,
            sign: None,
            upstream: None,
            networks: BTreeMap::new(),
            siblings: None,
        }
    }
}
