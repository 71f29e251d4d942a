//! The previous values of what one step changed.

use super::AccountInfo;
use alloy::primitives::{Address, B256, Bytes, U256};
use std::collections::BTreeMap;

/// The previous values of what one step changed, to undo it and to read old states.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateDiff {
    /// The accounts before the step; `None` for those that did not exist.
    pub accounts: BTreeMap<Address, Option<AccountInfo>>,
    /// The slots before the step, including those of destroyed accounts.
    pub storage: BTreeMap<(Address, U256), U256>,
    /// The codes that the step added.
    pub codes: BTreeMap<B256, Bytes>,
}
