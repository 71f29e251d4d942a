//! Describes who sends a request: its rights, its quota and its subscriptions.
//!
//! `server/client.rs` makes the caller of an HTTP request or a WebSocket. A client of the socket file and the program
//! of a tab are local ones.

use super::{Context, access::Client, quota::Quota, session::Session};
use crate::protocol::limits::Group;
use praline_chain::tokens::{Role, Token};
use praline_replica::api::Backend;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// The sender of a request.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    /// Where the request comes from.
    pub(crate) client: Client,
    /// Its token, which replaces the rights of its origin.
    pub(crate) grant: Option<Arc<Grant>>,
    /// Whether its calls are not printed, as the frequent ones of a member's page.
    pub(crate) is_quiet: bool,
    /// What it has in common with the other callers of its group.
    pub(crate) quota: Arc<Quota>,
    /// The threads for long work that its connection may use.
    pub(crate) threads: Arc<Semaphore>,
    /// Its subscriptions, if its connection supports them.
    pub(crate) session: Option<Arc<Session>>,
    /// The URL at which it reaches this node, without a path; `None`: it uses none.
    pub(crate) server_url: Option<Arc<str>>,
}

impl Caller {
    /// Returns a program on this machine.
    pub(crate) fn local(context: &Context) -> Self {
        let quota = context.node.workers.quota(Group::Local);
        Self {
            client: Client::Local,
            grant: None,
            is_quiet: false,
            threads: Arc::clone(&quota.threads),
            quota: Arc::clone(quota),
            session: None,
            server_url: None,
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

/// A token that a caller has shown.
#[derive(derive_more::Debug)]
#[debug("Grant({})", token.name)]
pub(crate) struct Grant {
    token: Token,
    /// The member whose chain has the token. The caller may use another chain, such as a branch.
    issuer: Arc<dyn Backend>,
}

impl Grant {
    /// Finds the token with this secret in the chain that a member has applied.
    pub(crate) fn find(secret: &[u8], issuer: &Arc<dyn Backend>) -> Option<Self> {
        Some(Self {
            token: issuer.local().tokens().find(secret)?.clone(),
            issuer: Arc::clone(issuer),
        })
    }

    pub(crate) fn role(&self) -> Role {
        self.token.role
    }

    pub(crate) fn is_revoked(&self) -> bool {
        !self.issuer.local().tokens().contains(&self.token)
    }
}
