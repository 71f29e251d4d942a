//! Describes who sends a request: its rights, its quota and its subscriptions.
//!
//! `server/http/client.rs` builds the caller of an HTTP request or a WebSocket. IPC clients and the program in a
//! browser tab are the node's owner.

use super::{
    Context,
    access::{Client, Policy},
    attempt::Attempt,
    gathered::GatheredCheats,
    node::Node,
    quota::Quota,
    session::Session,
};
use crate::protocol::{error::RpcError, limits::Group};
use praline_chain::{
    Chain,
    catalogue::{MAIN, Scope},
    tokens::{Role, Token},
};
use praline_replica::api::Backend;
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The sender of a request.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Caller {
    /// Where the request comes from.
    pub(crate) client: Client,
    /// Whether it has proved to be the node's owner, and has no token.
    pub(crate) is_owner: bool,
    /// Whether it is on another machine, or its request says that it was forwarded.
    pub(crate) is_remote: bool,
    /// Whether it uses a relay, and so does not know the node's secret path.
    pub(crate) is_relayed: bool,
    /// Its token, whose role overrides the rights of its origin.
    pub(crate) grant: Option<Arc<Grant>>,
    /// Whether its calls are left out of the log. The node's own web page calls frequently.
    pub(crate) is_quiet: bool,
    /// The quota that it shares with the other callers of its group.
    pub(crate) quota: Arc<Quota>,
    /// Its connection's permits for blocking threads.
    pub(crate) threads: Arc<Semaphore>,
    /// Its subscriptions, if its connection supports them.
    pub(crate) session: Option<Arc<Session>>,
    /// The base URL through which it reaches this node, or `None` if its transport has no URL.
    pub(crate) server_url: Option<Arc<str>>,
    /// Whether it has come through a proxy, which may take its next request to another member.
    pub(crate) is_forwarded: bool,
    /// The rights at the member that has relayed the request. They apply, too.
    pub(crate) front: Option<Policy>,
    /// Its message, if that is a batch, or a proxy may repeat it at another member.
    pub(crate) attempt: Option<Arc<Attempt>>,
    /// The cheats of its batch with which this call's cheat shares a commit.
    pub(crate) gathered: Option<Arc<GatheredCheats>>,
    /// Its place among the *guests*: the clients from outside that have no token, in a cluster that has tokens.
    pub(crate) guest: Option<Arc<OwnedSemaphorePermit>>,
}

impl Caller {
    /// Returns a caller with the rights of the node's owner.
    pub(crate) fn local(context: &Context) -> Self {
        let quota = context.node.workers.quota(Group::Local);
        Self {
            client: Client::Local,
            is_owner: true,
            is_remote: false,
            is_relayed: false,
            grant: None,
            is_quiet: false,
            threads: Arc::clone(&quota.threads),
            quota: Arc::clone(quota),
            session: None,
            server_url: None,
            is_forwarded: false,
            front: None,
            attempt: None,
            gathered: None,
            guest: None,
        }
    }

    /// Returns whether it can take its request to another member, and therefore does not wait for
    /// the end of a partition.
    pub(crate) fn can_move(&self) -> bool {
        self.is_forwarded || self.attempt.as_deref().is_some_and(Attempt::has_key)
    }

    /// Returns whether an earlier call of its batch has waited out the present outage. If each call
    /// did so, the client's own timeout would end first, and it would send the batch again.
    pub(crate) fn has_waited_in_vain(&self, node: &Node) -> bool {
        let attempt = self.attempt.as_deref();
        attempt.is_some_and(Attempt::has_met_outage) && node.isolation().is_some()
    }

    /// Returns whether its client would double an effect by sending its request again. A gateway's
    /// key does not count, because the client's next request gets another one.
    pub(crate) fn retries_without_key(&self) -> bool {
        let attempt = self.attempt.as_deref();
        attempt.is_none_or(|attempt| attempt.is_of_gateway || !attempt.has_key())
    }

    /// Returns the chains that its token reaches; `None`: all.
    pub(crate) fn scope(&self) -> Option<&Scope> {
        self.grant.as_ref()?.scope.as_ref()
    }

    /// Refuses a chain that its token does not reach. `None` stands for the main chain.
    pub(crate) fn check_chain(&self, name: Option<&str>) -> Result<(), RpcError> {
        match self.scope() {
            Some(scope) if !scope.contains(name.unwrap_or(MAIN)) => {
                Err(RpcError::unauthorized(format!(
                    "this token reaches only the chains {}, at /chain/NAME",
                    scope.patterns().join(", ")
                )))
            }
            _ => Ok(()),
        }
    }

    /// Returns the same caller on a connection with subscriptions.
    pub(crate) fn with_session(self, session: &Arc<Session>) -> Self {
        Self {
            session: Some(Arc::clone(session)),
            ..self
        }
    }
}

/// Why a token that this member knows cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Doubt {
    #[error("this node cannot ask a majority of the cluster whether the token is valid; try again")]
    NoMajority,
    #[error("the token was revoked")]
    Revoked,
}

/// A token that a caller has presented.
#[derive(derive_more::Debug)]
#[debug("Grant({})", token.name)]
pub(crate) struct Grant {
    token: Token,
    scope: Option<Scope>,
    /// The backend whose chain stores the token. The caller may be using another chain, such as a branch.
    issuer: Arc<dyn Backend>,
    /// Whether this member has had the cluster's newest tokens since the caller presented this one.
    is_confirmed: AtomicBool,
}

impl Grant {
    /// Looks up a token by its secret in the member's locally applied chain.
    pub(crate) fn find(
        secret: &[u8],
        issuer: &Arc<dyn Backend>,
        is_confirmed: bool,
    ) -> Option<Self> {
        let chain = issuer.local();
        let token = chain.tokens().find(secret)?;
        Some(Self::new(token, &chain, issuer, is_confirmed))
    }

    /// Looks up a token that another member has checked.
    pub(crate) fn named(name: &str, issuer: &Arc<dyn Backend>) -> Option<Self> {
        let chain = issuer.local();
        let token = chain.tokens().iter().find(|token| token.name == name)?;
        Some(Self::new(token, &chain, issuer, true))
    }

    fn new(token: &Token, chain: &Chain, issuer: &Arc<dyn Backend>, is_confirmed: bool) -> Self {
        Self {
            token: token.clone(),
            scope: chain.catalogue().scope(&token.name).cloned(),
            issuer: Arc::clone(issuer),
            is_confirmed: is_confirmed.into(),
        }
    }

    /// Makes sure that this member has not missed a revocation. That waits for a majority, unless
    /// one has confirmed the token before and the member has not been cut off since.
    pub(crate) async fn confirm(&self, node: &Node, caller: &Caller) -> Result<(), Doubt> {
        if self.is_confirmed.load(Relaxed) && node.isolation().is_none() {
            return Ok(());
        }
        if caller.has_waited_in_vain(node) {
            return Err(Doubt::NoMajority);
        }
        // With `--reads local`, the read succeeds without a majority.
        let ask = async { self.issuer.read().await.is_ok() && node.regains_contact().await };
        let has_majority = if caller.can_move() {
            node.unless_partitioned(ask).await == Some(true)
        } else {
            ask.await
        };
        if !has_majority {
            return Err(Doubt::NoMajority);
        }
        if self.is_revoked() {
            return Err(Doubt::Revoked);
        }
        self.is_confirmed.store(true, Relaxed);
        Ok(())
    }

    pub(crate) fn name(&self) -> &str {
        &self.token.name
    }

    pub(crate) fn role(&self) -> Role {
        self.token.role
    }

    pub(crate) fn is_revoked(&self) -> bool {
        !self.issuer.local().tokens().contains(&self.token)
    }
}
