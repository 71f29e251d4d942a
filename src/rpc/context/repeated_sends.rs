//! Makes the refusal of a gateway's repeated send final.
//!
//! The first member may have passed the transaction on before its links were cut. If the next
//! member then refuses it, because its estimate fails by now, the leader would learn nothing of
//! that, and would mine the first copy when it arrives.

use super::call::Call;
use crate::protocol::error::RpcError;
use alloy::primitives::Bytes;
use praline_chain::command::{Action, Outcome, Write};
use praline_replica::api::WriteError;

impl Call {
    /// Sends a transaction. If that is refused, no earlier attempt of the gateway can send it.
    pub(crate) async fn send_or_refuse_for_good(&self, write: Write) -> Result<Outcome, RpcError> {
        let attempt = self.caller.attempt.as_ref();
        let is_repeat = attempt.is_some_and(|attempt| attempt.is_repeat);
        let key = match &self.key {
            Some(key) if is_repeat => key,
            _ => return self.send(write).await,
        };

        let id = key.id_of_next_transaction();
        let refusal = match self.send(write).await {
            Err(error) if error.may_happen().is_none() => error,
            // This is the outcome of the empty memo below.
            Ok(Outcome::Snapshot(_)) => {
                return Err(RpcError::server(
                    "this transaction was refused, but the reason was lost with a node; send it again",
                ));
            }
            result => return result,
        };

        // Whichever write reaches the leader first takes the id.
        let placeholder = Action::Memo(Bytes::new()).into();
        match self.backend.submit(placeholder, Some(id)).await {
            Ok(sent @ Outcome::Transaction(_)) => Ok(sent),
            // A leader that has refused the id itself remembers that.
            Ok(_) | Err(WriteError::Rejected(_)) => Err(refusal),
            Err(unavailable) => Err(unavailable.into()),
        }
    }
}
