//! Checks cheats and applies them to the chain.

pub mod baseline;
mod earlier;
mod empty_blocks;
pub mod finality;
mod gas_limit;
pub mod pruning;
mod reorg;
pub(crate) mod rewind;
pub mod settings;
pub(crate) mod snapshot;
pub(crate) mod snapshot_ids;
pub(crate) mod time;

use crate::{
    ApplyError, Chain, Rejection,
    archive::StateChanges,
    block::EXTRA_DATA_BYTES_MAX,
    command::{Cheat, Outcome},
    history::History,
    state::{AccountInfo, StateError, StateOverlay, StateRead},
};
use alloy::primitives::{Address, KECCAK256_EMPTY};
use rewind::LaterCheats;

impl Chain {
    /// Checks that the cheat can be applied to this chain. The leader calls this before it proposes the cheat.
    pub fn check_cheat(&self, cheat: &Cheat) -> Result<(), Rejection> {
        match cheat {
            Cheat::SetNextBlockTimestamp { timestamp } => self.check_timestamp(*timestamp),
            Cheat::SetNonce { address, nonce } => {
                let current = self.account_or_empty(*address)?.nonce;
                if *nonce < current && self.pool.next_nonce(*address, current) > current {
                    return Err(Rejection::InvalidValue(format!(
                        "cannot set the nonce of {address} to {nonce} while transactions from it are pending"
                    )));
                }
                Ok(())
            }
            Cheat::AddBalance { address, amount } => self
                .account_or_empty(*address)?
                .balance
                .checked_add(*amount)
                .map(|_| ())
                .ok_or_else(|| {
                    Rejection::InvalidValue(format!("balance of {address} would overflow 256 bits"))
                }),
            Cheat::SetBalance { address, .. } | Cheat::SetCode { address, .. } => {
                self.account_or_empty(*address)?;
                Ok(())
            }
            Cheat::SetStorageAt {
                address,
                slot,
                value,
            } => {
                self.account_or_empty(*address)?;
                self.state.storage(*address, *slot)?;
                if value.is_zero() && self.state.fact_beside(*address, *slot).is_some() {
                    return Err(Rejection::InvalidValue(format!(
                        "on a fork, the live network's slots of the system contract {address} cannot be set to zero; \
                         use another value"
                    )));
                }
                Ok(())
            }
            Cheat::SetBlockGasLimit { gas_limit: 0 } => Err(Rejection::InvalidValue(
                "block gas limit cannot be 0".to_owned(),
            )),
            Cheat::SetExtraData { data } if data.len() > EXTRA_DATA_BYTES_MAX => {
                Err(Rejection::InvalidValue(format!(
                    "extra data of {} bytes, at most {EXTRA_DATA_BYTES_MAX} are allowed",
                    data.len()
                )))
            }
            Cheat::RemoveAccount {
                address,
                passphrase,
            } if self.has_account(*address) => self.check_passphrase(*address, *passphrase),
            Cheat::UnlockAccount {
                address,
                passphrase,
                ..
            } => self.check_passphrase(*address, *passphrase),
            Cheat::LockAccount { address } if !self.has_account(*address) => {
                Err(Rejection::UnknownAccount(*address))
            }
            Cheat::ImpersonateSignature { signature, .. }
            | Cheat::ImpersonateSigner { signature, .. } => Self::check_signature(signature),
            _ => Ok(()),
        }
    }

    /// Refuses a cheat with which the chain would exceed a leader's limits.
    pub fn check_room_for(
        &self,
        cheat: &Cheat,
        limits: &crate::limits::NodeLimits,
    ) -> Result<(), Rejection> {
        match cheat {
            Cheat::Snapshot | Cheat::FurtherSnapshot => {
                self.check_snapshot_room(limits.snapshot_pool_bytes)
            }
            Cheat::AddAccount { .. } => self.check_room_for_account(limits.added_accounts),
            Cheat::ImpersonateSignature { .. } | Cheat::ImpersonateSigner { .. } => {
                // A signature may have two entries.
                let count = self.settings.signatures.len() / 2 + 1;
                Ok(limits.signatures.check(count, "impersonated signatures")?)
            }
            _ => Ok(()),
        }
    }

    fn check_signature(signature: &[u8]) -> Result<(), Rejection> {
        if signature.len() != SIGNATURE_BYTES {
            return Err(Rejection::InvalidValue(format!(
                "a signature has {SIGNATURE_BYTES} bytes (r, s, v), not {}",
                signature.len()
            )));
        }
        Ok(())
    }

    fn account_or_empty(&self, address: Address) -> Result<AccountInfo, StateError> {
        Ok(self.state.account(address)?.unwrap_or_default())
    }

    /// Applies the cheat. `self.version` is already incremented.
    pub(super) fn apply_cheat(
        &mut self,
        cheat: &Cheat,
        history: &dyn History,
        changes: &mut StateChanges,
    ) -> Result<Outcome, ApplyError> {
        match cheat {
            Cheat::Rollback { depth } => {
                self.roll_back(*depth, LaterCheats::Removed, history, changes)?;
            }
            Cheat::Reset => self.reset(history, changes)?,
            Cheat::SetFinality {
                slots_in_an_epoch,
                halted,
            } => self.set_finality(*slots_in_an_epoch, *halted),
            Cheat::Snapshot => {
                self.make_room_for_snapshot();
                return Ok(self.take_clients_snapshot());
            }
            Cheat::FurtherSnapshot => return Ok(self.take_clients_snapshot()),
            Cheat::Revert { id } => return self.revert(*id, history, changes),
            Cheat::SetBalance { .. }
            | Cheat::AddBalance { .. }
            | Cheat::SetCode { .. }
            | Cheat::SetNonce { .. }
            | Cheat::SetStorageAt { .. } => return self.change_state(cheat, changes),
            Cheat::DropTransaction { .. }
            | Cheat::DropAllTransactions
            | Cheat::SetPriceBump { .. }
            | Cheat::DropTransactionsOf { .. } => return Ok(self.change_pool(cheat)),
            Cheat::AddAccount { .. }
            | Cheat::RemoveAccount { .. }
            | Cheat::LockAccount { .. }
            | Cheat::UnlockAccount { .. } => return Ok(self.change_accounts(cheat)),
            _ => return Ok(self.change_settings(cheat)),
        }
        Ok(Outcome::Done)
    }

    fn change_state(
        &mut self,
        cheat: &Cheat,
        changes: &mut StateChanges,
    ) -> Result<Outcome, ApplyError> {
        let mut overlay = StateOverlay::new(self.state.clone());
        let (Cheat::SetBalance { address, .. }
        | Cheat::AddBalance { address, .. }
        | Cheat::SetNonce { address, .. }
        | Cheat::SetStorageAt { address, .. }
        | Cheat::SetCode { address, .. }) = cheat
        else {
            return Ok(Outcome::Done);
        };
        let mut account = self.account_or_empty(*address)?;
        match cheat {
            Cheat::SetBalance { balance, .. } => account.balance = *balance,
            Cheat::AddBalance { amount, .. } => {
                account.balance = account.balance.saturating_add(*amount);
            }
            Cheat::SetNonce { nonce, .. } => account.nonce = *nonce,
            Cheat::SetCode { code, .. } if code.is_empty() => account.code_hash = KECCAK256_EMPTY,
            Cheat::SetCode { code, .. } => account.code_hash = overlay.add_code(code.clone()),
            _ => {}
        }
        overlay.set_account(*address, account);
        if let Cheat::SetStorageAt { slot, value, .. } = cheat {
            overlay.set_storage(*address, *slot, *value);
        }
        // EIP-161: an empty account is not in the trie, even if a cheat touched it.
        if account == AccountInfo::default()
            && overlay.state().storage_of(*address).next().is_none()
        {
            overlay.remove_account(*address);
        }
        let (state, diff) = overlay.finish();
        self.state = state;
        self.pool.follow(&self.state, &diff);
        changes.diffs.push((self.version, diff));
        if let Cheat::SetNonce { address, nonce } = cheat {
            self.pool.remove_stale(*address, *nonce);
        }
        Ok(Outcome::Done)
    }

    fn change_pool(&mut self, cheat: &Cheat) -> Outcome {
        match cheat {
            Cheat::DropTransaction { hash } => Outcome::Removed(
                self.pool
                    .remove(hash)
                    .map(|transaction| *transaction.hash()),
            ),
            Cheat::DropTransactionsOf { address } => {
                self.pool.remove_sender(*address);
                Outcome::Done
            }
            Cheat::SetPriceBump { percent } => {
                self.pool.changed_price_bump = Some(*percent);
                Outcome::Done
            }
            _ => {
                self.pool.clear();
                Outcome::Done
            }
        }
    }

    fn change_accounts(&mut self, cheat: &Cheat) -> Outcome {
        Outcome::Flag(match cheat {
            Cheat::AddAccount {
                address,
                key,
                passphrase,
            } => self.add_account(*address, *key, *passphrase),
            Cheat::RemoveAccount { address, .. } => self.remove_account(*address),
            Cheat::LockAccount { address } => self.lock_account(*address),
            Cheat::UnlockAccount {
                address,
                passphrase,
                until_ms,
            } => self.unlock_account(*address, *passphrase, *until_ms),
            _ => false,
        })
    }

    fn change_settings(&mut self, cheat: &Cheat) -> Outcome {
        let settings = &mut self.settings;
        match cheat {
            Cheat::IncreaseTime { seconds } => return self.increase_time(*seconds),
            Cheat::SetTime { timestamp, now_ms } => return self.set_time(*timestamp, *now_ms),
            Cheat::SetNextBlockTimestamp { timestamp } => {
                settings.next_block_timestamp = Some(*timestamp);
            }
            Cheat::SetBlockTimestampInterval { seconds } => {
                let before = std::mem::replace(&mut settings.block_timestamp_interval, *seconds);
                return Outcome::Flag(before.is_some());
            }
            // As in anvil, enabling one of the two mining modes disables the other.
            Cheat::SetAutomine { enabled } => {
                settings.automine = *enabled;
                if *enabled {
                    settings.interval_mining_ms = 0;
                }
            }
            Cheat::SetIntervalMining { interval_ms } => {
                settings.interval_mining_ms = *interval_ms;
                if *interval_ms > 0 {
                    settings.automine = false;
                }
            }
            Cheat::SetMixedMining { interval_ms } => {
                (settings.automine, settings.interval_mining_ms) = (true, *interval_ms);
            }
            Cheat::Impersonate { address } => {
                settings.impersonated.insert(*address);
            }
            Cheat::ImpersonateListed { address } => {
                settings.impersonated.insert(*address);
                settings.listed.insert(*address);
            }
            Cheat::StopImpersonating { address } => {
                settings.listed.remove(address);
                settings.impersonated.remove(address);
            }
            Cheat::AutoImpersonate { enabled } => settings.auto_impersonate = *enabled,
            Cheat::SetCoinbase { address } => settings.coinbase = *address,
            Cheat::SetNextBlockBaseFee { base_fee } => settings.next_base_fee = Some(*base_fee),
            Cheat::SetNextPrevRandao { value } => settings.next_prev_randao = Some(*value),
            Cheat::SetBlockGasLimit { gas_limit } => self.set_block_gas_limit(*gas_limit),
            Cheat::SetMinGasPrice { price } => settings.min_gas_price = *price,
            Cheat::SetChainId { chain_id } => settings.chain_id = *chain_id,
            Cheat::SetExtraData { data } => settings.extra_data = data.clone(),
            Cheat::SetInstamine { mode } => settings.instamine = *mode,
            Cheat::ImpersonateSignature { signature, address } => {
                let signature = crate::evm::ecrecover::normalized(signature);
                settings.signatures.insert(signature, *address);
            }
            Cheat::ImpersonateSigner { signature, address } => {
                for signature in [
                    crate::evm::ecrecover::normalized(signature),
                    crate::evm::ecrecover::of_authorization(signature),
                ] {
                    settings.signatures.insert(signature, *address);
                }
            }
            _ => {}
        }
        Outcome::Done
    }
}

/// The length of a signature: r, s, v.
const SIGNATURE_BYTES: usize = 65;
