//! Provides the transactions of a given block to its execution.

use super::execute::{ExecutionError, Refusal, TOO_SLOW, TransactionSource};
use crate::transaction::SignedTransaction;
use std::sync::Arc;

/// The transactions of a given block; if one cannot be included, the execution fails.
#[derive(Debug)]
pub(crate) struct GivenTransactions<'a>(pub(crate) std::slice::Iter<'a, Arc<SignedTransaction>>);

impl TransactionSource for GivenTransactions<'_> {
    fn next(&mut self) -> Option<Arc<SignedTransaction>> {
        self.0.next().cloned()
    }

    fn refused(
        &mut self,
        transaction: &Arc<SignedTransaction>,
        refusal: Refusal,
    ) -> Result<(), ExecutionError> {
        let reason = match refusal {
            Refusal::Invalid(reason)
            | Refusal::Unfunded(reason)
            | Refusal::Exceeds(reason)
            | Refusal::Late(reason) => reason,
            Refusal::DoesNotFit => "it exceeds the rest of the block's gas".to_owned(),
            Refusal::MissingFacts(keys) => return Err(ExecutionError::MissingFacts(keys)),
            Refusal::TooSlow => TOO_SLOW.to_owned(),
        };
        Err(ExecutionError::InvalidTransaction {
            hash: *transaction.hash(),
            reason,
        })
    }
}
