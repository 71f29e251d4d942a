//! Applies a network's rules to the EVM, to transactions and to the base fee.
//!
//! *Invariant.* A chain without [`Details`] executes exactly as in version 0.2.0, so its log replays to the same
//! hashes.

use super::{
    ArbitrumFees, Family, InputLimits, L2Receipt, OpHardfork, OpUpgrade, TransactResult, arbitrum,
    optimism,
};
use crate::transaction::SignedTransaction;
use alloy::{
    consensus::{Header, Transaction},
    primitives::{Address, map::AddressSet},
};
use alloy_evm::{
    Database, Evm as _,
    eth::{EthEvm, EthEvmContext},
    precompiles::{DynPrecompile, PrecompileInput, PrecompilesMap},
};
use revm::{
    Inspector,
    context::{JournalTr as _, TxEnv},
    precompile::secp256r1::P256VERIFY,
};
use serde::{Deserialize, Serialize};

/// The rules that chains have from version 0.3.0 on, in addition to those of their [`Family`]. A chain stores them
/// when it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Details {
    /// Precompiles have these limits, system deposits fail, and receipts have the DA footprint. A fork's coinbase is
    /// the sequencer's fee vault.
    Optimism(InputLimits),
    /// These fees apply, BLOBBASEFEE halts, the precompiles are warm, and `ArbSys` has `arbOSVersion`. A fork's
    /// coinbase is the sequencer's address.
    Arbitrum(ArbitrumFees),
}

impl Details {
    /// Returns the details of a new chain that is no fork.
    pub(crate) fn of_dev_chain(family: Family) -> Option<Self> {
        match family {
            Family::Ethereum => None,
            Family::Optimism(_) => Some(Self::Optimism(InputLimits::of(OpHardfork::Isthmus))),
            Family::Arbitrum(rules) => {
                Some(Self::Arbitrum(ArbitrumFees::of_version(rules.version)))
            }
        }
    }

    /// Returns the details of an upstream block.
    pub(crate) fn of_upstream(family: Family, chain_id: u64, header: &Header) -> Option<Self> {
        match family {
            Family::Ethereum => None,
            Family::Optimism(_) => Some(Self::Optimism(InputLimits::of(OpHardfork::at(
                chain_id, header,
            )))),
            Family::Arbitrum(_) => Some(Self::Arbitrum(ArbitrumFees::of(header))),
        }
    }

    /// Returns the beneficiary of the network's blocks.
    pub(crate) fn coinbase(self) -> Address {
        match self {
            Self::Optimism(_) => optimism::SEQUENCER_FEE_VAULT,
            Self::Arbitrum(_) => arbitrum::SEQUENCER,
        }
    }
}

impl Family {
    /// Returns whether the network has a precompile at this address whatever its hardfork is.
    pub fn adds_precompile(self, address: Address) -> bool {
        let has_p256 = match self {
            Self::Ethereum => false,
            Self::Optimism(rules) => rules.upgrade >= OpUpgrade::Fjord,
            Self::Arbitrum(rules) => rules.has_p256(),
        };
        has_p256 && address == *P256VERIFY.address()
    }
}

/// All rules of a chain that apply on top of its hardfork. The default has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct L2Rules {
    pub(crate) family: Family,
    pub(crate) details: Option<Details>,
}

impl L2Rules {
    /// Returns the base fee of the block after `parent`; `None` if `parent` has no base fee.
    pub fn next_base_fee(self, parent: &Header) -> Option<u64> {
        let next = self.family.next_base_fee(parent)?;
        let Some(Details::Arbitrum(fees)) = self.details else {
            return Some(next);
        };
        // A fee that a flag or a cheat has set below the floor does not jump back.
        Some(next.max(fees.min_base_fee.min(parent.base_fee_per_gas?)))
    }

    /// Returns the price per gas that a transaction pays in a block with this base fee, wei.
    pub fn gas_price(self, transaction: &impl Transaction, base_fee: Option<u64>) -> u128 {
        let offered = transaction.effective_gas_price(base_fee);
        let charged = base_fee.filter(|_| self.drops_tips());
        charged.map_or(offered, |base_fee| offered.min(base_fee.into()))
    }

    /// Returns the part of [`Self::gas_price`] above the base fee, wei.
    pub fn tip(self, transaction: &impl Transaction, base_fee: u64) -> u128 {
        self.gas_price(transaction, Some(base_fee))
            .saturating_sub(base_fee.into())
    }

    /// Returns whether receipts have a DA footprint; see [`super::L1Fee::da_footprint`].
    pub fn has_da_footprint(self) -> bool {
        matches!(self.family, Family::Optimism(rules) if rules.upgrade >= OpUpgrade::Jovian)
            && self.details.is_some()
    }

    fn drops_tips(self) -> bool {
        matches!(self.details, Some(Details::Arbitrum(fees)) if !fees.collects_tips)
    }

    /// Returns a transaction or a call without its tip, if the network charges none.
    pub fn priced(self, mut run: TxEnv, base_fee: u64) -> TxEnv {
        if self.drops_tips() {
            match &mut run.gas_priority_fee {
                Some(tip) if *tip <= run.gas_price => *tip = 0,
                // revm rejects a tip above the fee cap.
                Some(_) => {}
                None => run.gas_price = run.gas_price.min(base_fee.into()),
            }
        }
        run
    }

    /// Installs the network's opcodes and precompiles in a new EVM. The caller must enable the inspector afterwards.
    pub fn prepare<D: Database, I>(
        self,
        mut evm: EthEvm<D, I, PrecompilesMap>,
    ) -> EthEvm<D, I, PrecompilesMap>
    where
        I: Inspector<EthEvmContext<D>>,
    {
        if self.family.is_ethereum() {
            return evm;
        }
        self.add_precompiles(evm.precompiles_mut());
        // revm keeps a warm set that is already there. So these addresses stay warm if a caller replaces the provider
        // of precompiles, and Arbitrum's are warm although they are contracts here.
        let mut warm: AddressSet = evm.precompiles().addresses().copied().collect();
        if let Family::Arbitrum(rules) = self.family {
            let has_details = self.details.is_some();
            warm.extend(rules.precompiles().filter(|_| has_details));
            evm = arbitrum::with_instructions(rules, has_details, evm);
        }
        evm.ctx_mut().journaled_state.warm_precompiles(&warm);
        evm
    }

    /// Adds P256VERIFY (RIP-7212), which both families activated before Ethereum did in Osaka, and the input limits.
    pub fn add_precompiles(self, precompiles: &mut PrecompilesMap) {
        let has_p256 = self.family.adds_precompile(*P256VERIFY.address());
        if has_p256 && precompiles.get(P256VERIFY.address()).is_none() {
            let verify = |input: PrecompileInput<'_>| {
                P256VERIFY.execute(input.data, input.gas, input.reservoir)
            };
            let verify = DynPrecompile::new(P256VERIFY.id().clone(), verify);
            precompiles.apply_precompile(P256VERIFY.address(), |_| Some(verify));
        }
        if let Some(Details::Optimism(limits)) = self.details {
            limits.apply(precompiles);
        }
    }

    /// Executes a signed transaction; `run` is its EVM environment. Calls pay no L1 fee, and use only [`Self::priced`].
    pub fn transact<D: Database, I>(
        self,
        evm: &mut EthEvm<D, I, PrecompilesMap>,
        signed: &SignedTransaction,
        run: TxEnv,
    ) -> TransactResult<D::Error>
    where
        I: Inspector<EthEvmContext<D>>,
    {
        if let Family::Optimism(rules) = self.family {
            return optimism::transact(rules, self.details.is_some(), evm, signed, run);
        }
        let l1_block = self.family.l1_block(evm.block().number.saturating_to());
        let run = self.priced(run, evm.block().basefee);
        Ok((
            praline_chain_hot::evm::transact(evm, run)?,
            l1_block.map(L2Receipt::Arbitrum),
        ))
    }
}
