//! Replaces the chain with a fork of an upstream network, in several writes.

use super::{Attempts, Router, nothing_done};
use crate::{
    api::WriteError,
    upstream::{ForkTarget, UpstreamError},
};
use futures::channel::oneshot;
use praline_chain::{
    Rejection,
    command::{Command, Extension, Write},
    facts::Facts,
    genesis_parts,
    refresh::{Refresh, RefreshReport},
};
use praline_types::{RequestId, task::block_in_place};
use std::sync::Arc;

/// The suffix of a replay's error message.
const FORKED: &str = "the chain has forked before the transaction's block, so fork again";
/// The suffix of the error message if the accounts of a genesis file were not loaded.
const WITHOUT_GENESIS: &str =
    "the chain has forked without all accounts of the genesis file, so fork again";

/// The suffix of the error message if an offline fork has not got its values back.
const WITHOUT_FACTS: &str =
    "the chain has forked without its facts, so restart with the facts file";

/// The number of attempts to fetch the facts of a refresh. Clients may change further values meanwhile.
const REFRESH_ROUNDS_MAX: usize = 16;

/// Gives ids to the writes that follow a fork, so that a repeated request only makes the missing ones.
#[derive(Debug, Default)]
pub(crate) struct Steps {
    request: Option<RequestId>,
    count: usize,
}

impl Steps {
    fn next_id(&mut self) -> Option<RequestId> {
        self.count += 1;
        Some(praline_chain::memo::part_of(self.request?, self.count))
    }
}

impl Router {
    fn attempts_of(&self, request: Option<RequestId>) -> Attempts {
        Attempts::new(request.unwrap_or_else(|| self.environment.request_id()))
    }

    /// Moves a fork to a newer block with its changes; see [`crate::api::Backend::refresh`].
    pub(crate) async fn refresh(
        &self,
        block: Option<String>,
        is_dry: bool,
        request: Option<RequestId>,
    ) -> Result<RefreshReport, WriteError> {
        let unchanged = |error: UpstreamError| nothing_done(error.into(), "nothing was changed");
        self.caught_up().await?;
        if request.is_some_and(|request| self.has_begun(&request)) {
            let reason = "an earlier attempt of this request has already moved the fork, but its report is lost";
            return Err(Rejection::InvalidValue(reason.to_owned()).into());
        }
        if self.fetcher.fork_point().is_none() {
            return Err(Rejection::InvalidValue(
                "this chain is not a fork, so it cannot move to a newer block".to_owned(),
            )
            .into());
        }
        let base = self
            .fetcher
            .base(ForkTarget {
                block,
                ..ForkTarget::default()
            })
            .await
            .map_err(unchanged)?;
        let mut facts = Facts {
            block: base.hash,
            ..Facts::default()
        };
        let attempts = self.attempts_of(request);
        for _ in 0..REFRESH_ROUNDS_MAX {
            let refresh = Arc::new(Refresh {
                base: Arc::clone(&base),
                facts: Arc::new(facts.clone()),
            });
            let moved = async {
                let report = block_in_place(|| self.shared.head().try_refresh(&refresh))?;
                let command = Command::from(Extension::RefreshOnward(Arc::clone(&refresh)));
                if !is_dry {
                    self.attempt(&attempts, &command).await?;
                }
                Ok(report)
            };
            match moved.await {
                Err(WriteError::Rejected(Rejection::MissingFacts(keys))) => {
                    match self.fetcher.facts(base.point(), keys).await {
                        Ok(more) => facts.extend(more),
                        Err(_) if attempts.may_happen() => return Err(self.unknown_outcome()),
                        Err(error) => return Err(unchanged(error)),
                    }
                }
                result => return result,
            }
        }
        Err(Rejection::InvalidValue("clients change the fork faster than its values can be read; nothing was changed, so pause them and try again".to_owned()).into())
    }

    /// Replaces the chain with a fork.
    pub(crate) async fn fork(
        &self,
        target: ForkTarget,
        request: Option<RequestId>,
    ) -> Result<(), WriteError> {
        let target = self.allowed_target(target)?;
        let mut steps = Steps { request, count: 0 };
        if let Some(request) = request {
            self.caught_up().await?;
            if self.has_begun(&request) {
                self.load_genesis_file(&mut steps).await?;
                return self.write_after_reset(&mut steps).await;
            }
        }
        let (only_new, has_url) = (target.only_new, target.url.is_some());
        let (base, facts) = match self.fetcher.base(target.clone()).await {
            Err(UpstreamError::NoUrl) if let Some(known) = self.fetcher.offline_fork(&target) => {
                (Arc::new(known.base), known.added)
            }
            found => (found?, Vec::new()),
        };
        // The start of a node prints them with its banner.
        for warning in base.warnings().iter().filter(|_| !only_new) {
            tracing::warn!("{warning}");
        }
        let has_replay = base.replay.is_some();
        let (router, (sender, forked)) = (self.clone(), oneshot::channel());
        let (attempts, point) = (self.attempts_of(request), base.point());
        let write = Write::Fork { base, only_new };
        // A task of its own completes the fork even if the client disconnects, so that URL and chain stay consistent.
        self.environment.spawn(Box::pin(async move {
            let mut forked = router.fork_with(&attempts, write).await;
            if forked.is_err() && has_url && router.fetcher.fork_point() != Some(point) {
                router.fetcher.undo_base(point);
            }
            for write in crate::fetcher::writes(facts) {
                if forked.is_ok() {
                    forked = router.write_after_fork(write, None, WITHOUT_FACTS).await;
                }
            }
            if forked.is_ok() {
                forked = router.load_genesis_file(&mut steps).await;
            }
            if forked.is_ok() && has_replay {
                forked = router.write_after_fork(Write::Replay, None, FORKED).await;
            }
            // The start of a node applies its config by itself.
            if forked.is_ok() && !only_new {
                forked = router.write_after_reset(&mut steps).await;
            }
            let _ = sender.send(forked);
        }));
        let stopped = |_| Err(self.unknown_outcome());
        forked.await.unwrap_or_else(stopped)
    }

    /// Commits a fork. After an error, this node's chain shows whether it happened, unless there is no leader.
    async fn fork_with(&self, attempts: &Attempts, write: Write) -> Result<(), WriteError> {
        let forked = self.attempt(attempts, &write.into()).await.map(drop);
        if matches!(&forked, Err(WriteError::Unavailable(unavailable)) if unavailable.may_happen) {
            let _ = self.caught_up().await;
            let head = self.shared.head();
            if head.sessions().outcome(&attempts.request).is_some() {
                return Ok(());
            }
        }
        forked
    }

    /// Puts the accounts of the genesis file, if there is one, on a new fork.
    async fn load_genesis_file(&self, steps: &mut Steps) -> Result<(), WriteError> {
        let parts = genesis_parts(&self.shared.head(), None)?;
        for part in parts {
            self.write_after_fork(
                Write::Load(Arc::new(part)),
                steps.next_id(),
                WITHOUT_GENESIS,
            )
            .await?;
        }
        Ok(())
    }

    /// Commits a write that follows a fork. The fork has happened, so an error ends with `note` instead of saying that
    /// nothing was changed.
    async fn write_after_fork(
        &self,
        write: Write,
        id: Option<RequestId>,
        note: &str,
    ) -> Result<(), WriteError> {
        match self.write_with_note(write.into(), id, note).await {
            Ok(_) => Ok(()),
            Err(noted @ WriteError::Rejected(Rejection::Upstream { .. })) => Err(noted),
            Err(WriteError::Rejected(reason)) => {
                Err(Rejection::InvalidValue(format!("{reason}; {note}")).into())
            }
            Err(WriteError::Unavailable(_)) => Err(self.unknown_outcome()),
        }
    }

    /// Applies the cluster's settings, because a fork restores the first ones. The leader cannot do that
    /// as for a plain reset, because a balance needs facts.
    pub(crate) async fn write_after_reset(&self, steps: &mut Steps) -> Result<(), WriteError> {
        let cheats = self.shared.policy.after_reset(&self.shared.head());
        for cheat in cheats {
            // The fork has happened, so no error may say that nothing was changed.
            match self
                .write_with_note(
                    Write::Cheat(cheat).into(),
                    steps.next_id(),
                    "the setting was not changed",
                )
                .await
            {
                Ok(_) => {}
                Err(WriteError::Rejected(reason)) => {
                    tracing::warn!(%reason, "cannot apply a setting of the config to the fork");
                }
                Err(WriteError::Unavailable(_)) => return Err(self.unknown_outcome()),
            }
        }
        Ok(())
    }
}
