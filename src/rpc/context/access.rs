//! Defines which callers may call a method: each method needs a permission, and each caller has a role.
//!
//! A token determines the role. Without one, a local program is an admin, and all other callers
//! have the role set by `--anonymous`. By default a dev chain is as open as anvil: any program that
//! reaches the port can use its accounts. Membership, leadership, faults, backups and test keys are
//! reserved for local programs. The user's own keys and a provider's credentials are reserved for
//! the owner, who has to prove that. `docs/security.md` has the full table.

use super::caller::Caller;
use crate::protocol::error::RpcError;
use praline_chain::tokens::Role;

/// Ends the refusal of a client that has no token.
pub(crate) const GET_A_TOKEN: &str =
    "the user who runs the node creates one with `praline token create NAME --role ROLE`";

/// The beginning of an endpoint path that is a secret from local programs, too.
pub(crate) const SECRET_PATH: &str = "/secret/";

/// Ends the refusal of something that is only for the owner.
pub(crate) const FOR_THE_OWNER: &str = "is for the node's owner; call it through the IPC socket, \
     or send the node's `PRALINE_OWNER_SECRET` in the header `Sec-Praline-Owner`";

/// The permission that a method needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// Changes no shared state. Filters and subscriptions are private to their client.
    Read,
    /// Sends a transaction that its client has signed.
    Send,
    /// Signs with an unlocked account, and may also send the transaction.
    Sign,
    /// Changes the chain other than through a transaction signed by its sender.
    Cheat,
    /// Changes the cluster, or imports a private key.
    Admin,
    /// Reads the names, sources or stack traces of known contracts, which may be private.
    Names,
    /// Creates, lists or revokes tokens.
    Tokens,
    /// Returns private keys. Of these, only the owner gets the user's own.
    Secret,
}

/// The origin of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum Client {
    /// A program on the node's machine, which on a restricted node has proved to be the owner's.
    Local,
    /// Any other program.
    Remote,
    /// A web page that this node has not served.
    Page,
}

/// The role of callers without a token, except for the node's owner.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Anonymous {
    /// They are refused.
    None,
    /// [`Role::Read`].
    Read,
    /// [`Role::Send`].
    Send,
    /// [`Role::Cheat`].
    #[default]
    Cheat,
}

impl Anonymous {
    /// Returns whether an address gives no rights under this role.
    pub(crate) fn is_restricted(self) -> bool {
        self != Self::Cheat
    }
}

/// The permissions that a node's flags grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct Policy {
    /// Whether cheats are allowed.
    pub(crate) cheats: bool,
    /// Whether other machines have [`Access::Admin`].
    pub(crate) remote_admin: bool,
    pub(crate) anonymous: Anonymous,
}

impl Policy {
    pub(crate) fn is_restricted(self) -> bool {
        self.anonymous.is_restricted()
    }

    /// Returns the role of a caller, or `None` if it has no access at all.
    pub(crate) fn role_of(self, caller: &Caller) -> Option<Role> {
        if let Some(grant) = &caller.grant {
            return Some(grant.role());
        }
        match (caller.client, self.anonymous) {
            (Client::Local, _) => Some(Role::Admin),
            (_, Anonymous::None) => None,
            (_, Anonymous::Read) => Some(Role::Read),
            (_, Anonymous::Send) => Some(Role::Send),
            (Client::Remote, Anonymous::Cheat) if self.remote_admin => Some(Role::Admin),
            (_, Anonymous::Cheat) => Some(Role::Cheat),
        }
    }

    /// Refuses a caller without the permission for `what`.
    pub(crate) fn check(self, what: &str, access: Access, caller: &Caller) -> Result<(), RpcError> {
        if let Some(front) = caller.front.filter(|front| *front != self) {
            front.check(what, access, caller)?;
        }
        let has_token = caller.grant.is_some();
        let is_local = caller.client == Client::Local && !has_token;
        let needed = match access {
            Access::Cheat if !self.cheats => return Err(RpcError::method_not_found(what)),
            Access::Read => Role::Read,
            Access::Names if has_token => Role::Read,
            Access::Send => Role::Send,
            Access::Sign | Access::Cheat => Role::Cheat,
            Access::Names | Access::Admin | Access::Tokens | Access::Secret => Role::Admin,
        };
        let has_role = self.role_of(caller) >= Some(needed);
        let local = "is for programs on the node's own machine";
        let reason = match access {
            _ if is_local => return Ok(()),
            Access::Secret if self.is_restricted() => FOR_THE_OWNER.to_owned(),
            Access::Secret => format!("{local}; call it there, without a token"),
            // `--allow-remote-admin` must not allow this: a token would stay valid after the flag is removed.
            Access::Tokens if !has_token && !self.is_restricted() => {
                format!("{local}; call it there, or with a token of the role `admin`")
            }
            _ if has_role => return Ok(()),
            _ if has_token => format!("needs the role `{needed}`, which this token lacks"),
            Access::Names if self.is_restricted() => format!("needs a token; {GET_A_TOKEN}"),
            _ if self.is_restricted() => {
                format!("needs a token of the role `{needed}` on this node; {GET_A_TOKEN}")
            }
            _ if caller.client == Client::Page => {
                format!("{local}; web pages may not call it without a token")
            }
            _ => format!(
                "{local}; call it there or with a token, or start the node with `--allow-remote-admin`"
            ),
        };
        Err(RpcError::unauthorized(format!("{what} {reason}")))
    }
}
