//! Provides the transactions of a given block to its execution.

use super::execute::{Exclusion, ExecutionError, TransactionSource};
use crate::transaction::SignedTransaction;
use praline_chain_hot::time_limit::TOO_SLOW;
use std::sync::Arc;

/// The transactions of a given block; if one cannot be included, the execution fails.
#[derive(Debug)]
pub struct GivenTransactions<'a>(pub std::slice::Iter<'a, Arc<SignedTransaction>>);

impl TransactionSource for GivenTransactions<'_> {
    fn next(&mut self) -> Option<Arc<SignedTransaction>> {
        self.0.next().cloned()
    }

    fn refused(
        &mut self,
        transaction: &Arc<SignedTransaction>,
        exclusion: Exclusion,
    ) -> Result<(), ExecutionError> {
        let reason = match exclusion {
            Exclusion::Invalid(reason)
            | Exclusion::Unfunded(reason)
            | Exclusion::Exceeds(reason)
            | Exclusion::Late(reason) => reason,
            Exclusion::DoesNotFit => "it exceeds the rest of the block's gas".to_owned(),
            Exclusion::MissingFacts(keys) => return Err(ExecutionError::MissingFacts(keys)),
            Exclusion::TooSlow => TOO_SLOW.to_owned(),
        };
        Err(ExecutionError::InvalidTransaction {
            hash: *transaction.hash(),
            reason,
        })
    }
}
