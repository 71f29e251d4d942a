//! Proposes forks of upstream networks, and their facts.
//!
//! *Invariant.* No code here waits for the network. A write that needs unknown facts is refused with their keys. The
//! node that received the write fetches them and sends it again.

use super::{Producer, Submission, Submitted, refuse_unproposed};
use futures::{StreamExt as _, channel::mpsc};
use parking_lot::Mutex;
use praline_chain::{
    ForkBase, Rejection,
    command::{Answer, Body},
    evm::execute::ExecutionError,
    facts::{FactKey, Facts, Speculation},
};
use praline_types::task::block_in_place;
use std::{collections::BTreeSet, sync::Arc};

/// The number of lists that may wait. Newer ones replace older ones, whose facts are requested with a later block.
const MISSING_LISTS_MAX: usize = 16;

/// Lists of facts that pooled transactions lack and no client waits for. Each list is there once.
type Lists = Arc<Mutex<Vec<Vec<FactKey>>>>;

/// Adds lists of missing facts.
#[derive(Debug)]
pub(super) struct MissingSender {
    lists: Lists,
    added: mpsc::Sender<()>,
}

/// Receives lists of missing facts. A list stays until it is removed.
#[derive(Debug)]
pub(crate) struct MissingLists {
    lists: Lists,
    added: mpsc::Receiver<()>,
}

/// Creates an empty queue of missing facts.
pub(super) fn missing_lists() -> (MissingSender, MissingLists) {
    let (sender, receiver) = mpsc::channel(1);
    let lists = Lists::default();
    let missing = MissingSender {
        lists: lists.clone(),
        added: sender,
    };
    let added = receiver;
    (missing, MissingLists { lists, added })
}

impl MissingSender {
    fn add(&mut self, keys: Vec<FactKey>) {
        add_list(&mut self.lists.lock(), keys);
        // A full channel already holds a wakeup for the receiver.
        let _ = self.added.try_send(());
    }
}

impl MissingLists {
    /// Returns the first list, or waits for one. Returns `None` if no more lists can come.
    pub(crate) async fn first(&mut self) -> Option<Vec<FactKey>> {
        loop {
            if let Some(keys) = self.lists.lock().first() {
                return Some(keys.clone());
            }
            self.added.next().await?;
        }
    }

    /// Removes a list, because its facts are known.
    pub(crate) fn remove(&self, keys: &[FactKey]) {
        self.lists.lock().retain(|list| list != keys);
    }

    /// Moves a list behind the others, because its facts cannot be read.
    pub(crate) fn postpone(&self, keys: &[FactKey]) {
        self.lists.lock().sort_by_key(|list| list == keys);
    }

    /// Removes all lists, because no transaction needs them.
    pub(crate) fn clear(&self) {
        self.lists.lock().clear();
    }
}

/// Adds a list, unless it is queued already. A full queue drops its oldest list.
fn add_list(lists: &mut Vec<Vec<FactKey>>, keys: Vec<FactKey>) {
    if lists.contains(&keys) {
        return;
    }
    if lists.len() == MISSING_LISTS_MAX {
        lists.remove(0);
    }
    lists.push(keys);
}

impl Producer {
    /// Replaces the chain with a fork.
    pub(super) async fn fork(&mut self, submission: Submission, base: Arc<ForkBase>) {
        if !self.settle().await {
            return refuse_unproposed(vec![submission.reply]);
        }
        if !base.is_encodable() {
            let number = base.header.number;
            let reason =
                format!("block {number} of the network has a header that no Ethereum block has");
            let rejection = Rejection::InvalidValue(reason);
            submission.reply.send(Submitted::Rejected(rejection));
            return;
        }
        self.propose_one(submission, Body::Fork(base)).await;
        // Nodes fetch missing facts for their applied chain, so the fork must be applied before the next write.
        self.settle().await;
    }

    /// Adds facts to the chain.
    pub(super) async fn add_facts(&mut self, submission: Submission, facts: Arc<Facts>) {
        let checked = self.tip_chain().map(|chain| chain.check_facts(&facts));
        if let Some(Err(error)) = checked {
            let rejection = Rejection::InvalidValue(error.to_string());
            submission.reply.send(Submitted::Rejected(rejection));
            return;
        }
        self.propose_one(submission, Body::Facts(facts)).await;
        self.mine_with_facts().await;
    }

    /// Mines pooled transactions if the facts that they lacked are known.
    async fn mine_with_facts(&mut self) {
        let Some(chain) = self.tip_chain() else {
            return;
        };
        let lacks = |keys: &Vec<FactKey>| keys.iter().any(|key| chain.state().lacks(key));
        let still: Vec<_> = self
            .awaited
            .iter()
            .filter(|keys| lacks(keys))
            .cloned()
            .collect();
        if still.len() == self.awaited.len() {
            return;
        }
        self.awaited = still;
        // A transaction may lack other facts each time, for example those that depend on the time.
        if (self.fact_rounds as usize) < self.limits.fork_facts.value {
            self.fact_rounds += 1;
            self.mine_waiting().await;
        }
    }

    /// Executes the beginning of the upstream network's next block.
    pub(super) async fn replay(&mut self, submission: Submission) {
        let Some(chain) = self.tip_chain() else {
            return refuse_unproposed(vec![submission.reply]);
        };
        if !chain.lacks_replay() {
            let reason = "the chain has changed since it forked".to_owned();
            let rejected = Submitted::Rejected(Rejection::InvalidValue(reason));
            submission.reply.send(rejected);
            return;
        }
        let is_over = self.time_to_build();
        let limit = Some(self.block_limit(&is_over));
        match block_in_place(|| chain.replay_block(limit)) {
            Ok(built) => {
                let answer = Answer {
                    request: submission.request,
                    outcome: None,
                    complete: true,
                };
                let replies = vec![submission.reply];
                self.propose(vec![answer], Body::Replay, vec![built], replies)
                    .await;
            }
            Err(ExecutionError::MissingFacts(keys)) => self.request_facts(keys, Some(submission)),
            Err(error) => {
                submission
                    .reply
                    .send(Submitted::Rejected(Rejection::from(error)));
            }
        }
    }

    /// Requests unknown facts from the nodes whose clients wait for them, or from this node.
    pub(super) fn request_facts(
        &mut self,
        mut keys: Vec<FactKey>,
        askers: impl IntoIterator<Item = Submission>,
    ) {
        // The order stays, because later keys rest on more guesses.
        let mut seen = BTreeSet::new();
        keys.retain(|key| seen.insert(*key));
        if keys.is_empty() {
            return;
        }
        let mut is_requested = false;
        for asker in askers {
            is_requested = true;
            let rejection = Rejection::MissingFacts(keys.clone());
            asker.reply.send(Submitted::Rejected(rejection));
        }
        if !is_requested {
            keys.truncate(Speculation::FIRST_KEYS);
            self.missing.add(keys.clone());
            add_list(&mut self.awaited, keys);
        }
    }
}
