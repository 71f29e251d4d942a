//! Keeps the user's own keys, and their signatures, from the callers who may not have them.

use super::call::Call;
use crate::protocol::error::RpcError;
use alloy::{primitives::Address, rpc::types::TransactionRequest};
use praline_chain::{
    Chain,
    chaos::ChaosStep,
    command::{Action, Extension, ReorgTransaction, Write},
    policy::KeyKinds,
};
use praline_replica::api::Backend;
use std::sync::Arc;

/// What a start knows of the chain's keys.
#[derive(Clone, Debug, Default)]
pub struct GivenKeys {
    /// The kinds of the config's keys, and of the stored keys that are well known.
    pub kinds: Arc<KeyKinds>,
    /// Whether even the owner gets no own key.
    pub are_hidden: bool,
}

/// What a server needs to recognize an own key.
#[derive(derive_more::Debug)]
#[debug("OwnKeys")]
pub(crate) struct OwnKeys {
    pub(crate) given: GivenKeys,
    /// The main chain, whose log has the kinds for all chains.
    pub(crate) main: Arc<dyn Backend>,
}

impl OwnKeys {
    fn contains(&self, chain: &Chain, address: Address) -> bool {
        chain.is_own_key(address, &self.given.kinds, &self.main.local())
    }
}

impl Call {
    /// Returns whether the caller, who may read test keys, may read the key of this account.
    pub(crate) fn may_read_key(&self, chain: &Chain, address: Address) -> bool {
        let Some(own) = &self.node.own_keys else {
            return true;
        };
        (self.caller.is_owner && !own.given.are_hidden) || !own.contains(chain, address)
    }

    /// Returns the own keys, unless they sign for this caller.
    fn withheld_keys(&self) -> Option<&OwnKeys> {
        let has_role = self.caller.grant.is_some() || self.node.settings.anonymous.is_some();
        if has_role || !self.caller.is_remote {
            return None;
        }
        self.node.own_keys.as_ref()
    }

    /// Refuses to sign for another machine with an own key, unless `--anonymous` has decided that.
    pub(crate) fn check_signer(&self, chain: &Chain, address: Address) -> Result<(), RpcError> {
        let withheld = self.withheld_keys();
        if withheld.is_some_and(|own| own.contains(chain, address)) && chain.has_key(address) {
            return Err(RpcError::unauthorized(format!(
                "the key of {address} is the user's own, so this node does not sign with it for other \
                 machines or through a proxy; to let them sign, restart it with `--anonymous cheat`"
            )));
        }
        Ok(())
    }

    /// Does the same for each transaction that the leader would sign for an action.
    pub(super) fn check_signers(&self, action: &Action) -> Result<(), RpcError> {
        if self.withheld_keys().is_none() {
            return Ok(());
        }
        let chain = self.backend.local();
        for request in unsigned_transactions(action) {
            // Without a sender, the leader takes the account that is the first one by then.
            let senders = request
                .from
                .map_or_else(|| chain.accounts(), |from| vec![from]);
            for sender in senders {
                self.check_signer(&chain, sender)?;
            }
        }
        Ok(())
    }
}

fn unsigned_transactions(action: &Action) -> Vec<&TransactionRequest> {
    let write = match action {
        Action::Write(write) => write,
        Action::Extension(Extension::Chaos(ChaosStep::Send { write, .. })) => &**write,
        _ => return Vec::new(),
    };
    match write {
        Write::Unsigned(request) | Write::Permitted { request, .. } => vec![&**request],
        Write::Reorg { transactions, .. } => transactions
            .iter()
            .filter_map(|(transaction, _)| match transaction {
                ReorgTransaction::Unsigned(request) => Some(&**request),
                ReorgTransaction::Signed(_) => None,
            })
            .collect(),
        _ => Vec::new(),
    }
}
