//! Defines which clients may call a method: each method needs an authority, and each request has one by its origin.
//!
//! | method | a program on the node's machine | another machine | a web page |
//! |---|---|---|---|
//! | [`Access::Read`], [`Access::Send`] | yes | yes | yes |
//! | [`Access::Cheat`] | unless the node runs with `--no-cheats` | the same | the same |
//! | [`Access::Admin`] | yes | with `--allow-remote-admin` | no |
//! | [`Access::Secret`] | yes | no | no |
//!
//! A dev chain is as open as anvil: all clients of the port can use its accounts. Members, leadership, faults, backups
//! and private keys belong to programs that could also start the node. A web page is not such a program, because any
//! site can send requests to a loopback address. `server/client.rs` determines the origin of a request.

use super::error::RpcError;

/// The authority that a method needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// Changes nothing that others see. Filters and subscriptions belong to their client.
    Read,
    /// Sends a transaction, or signs with an unlocked account.
    Send,
    /// Changes the chain by other means than a transaction of its sender.
    Cheat,
    /// Changes the cluster, or takes a private key.
    Admin,
    /// Returns private keys.
    Secret,
}

/// The origin of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Client {
    /// A program on the node's machine.
    Local,
    /// A program on another machine, or in a container.
    Remote,
    /// A web page that this node has not served.
    Page,
}

/// The authorities that a node's flags grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Policy {
    /// Whether cheats are allowed.
    pub(crate) cheats: bool,
    /// Whether other machines have [`Access::Admin`].
    pub(crate) remote_admin: bool,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            cheats: true,
            remote_admin: false,
        }
    }
}

impl Policy {
    /// Returns whether this client may change the cluster.
    pub(crate) fn lets_administer(self, client: Client) -> bool {
        match client {
            Client::Local => true,
            Client::Remote => self.remote_admin,
            Client::Page => false,
        }
    }

    /// Refuses a call without the necessary authority.
    pub(crate) fn check(
        self,
        method: &str,
        access: Access,
        client: Client,
    ) -> Result<(), RpcError> {
        match access {
            Access::Read | Access::Send => Ok(()),
            Access::Cheat if self.cheats => Ok(()),
            Access::Cheat => Err(RpcError::method_not_found(method)),
            Access::Secret if client == Client::Local => Ok(()),
            Access::Secret => Err(RpcError::unauthorized(format!(
                "{method} is for programs on the node's own machine; call it there"
            ))),
            Access::Admin if self.lets_administer(client) => Ok(()),
            Access::Admin => Err(RpcError::unauthorized(format!(
                "{method} is for programs on the node's own machine; {}",
                match client {
                    Client::Page => "web pages may not call it",
                    Client::Local | Client::Remote =>
                        "call it there, or start the node with `--allow-remote-admin`",
                }
            ))),
        }
    }
}
