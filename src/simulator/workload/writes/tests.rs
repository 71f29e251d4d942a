use super::*;
use crate::plan::{CHEATS, RARE_WRITES, RESET};
use praline_chain::spec::Hardfork;
use std::collections::BTreeSet;

/// Returns the number of a cheat; a new one has to be added here, and to [`cheat`].
fn number(cheat: &Cheat) -> u64 {
    match cheat {
        Cheat::Snapshot | Cheat::FurtherSnapshot => SNAPSHOT,
        Cheat::Revert { .. } => REVERT,
        Cheat::AddBalance { .. } => ADD_BALANCE,
        Cheat::SetAutomine { .. } => SET_AUTOMINE,
        Cheat::SetIntervalMining { .. } => SET_INTERVAL_MINING,
        Cheat::SetTime { .. } => 5,
        Cheat::SetNextBlockTimestamp { .. } => 6,
        Cheat::SetBlockTimestampInterval { .. } => 7,
        Cheat::IncreaseTime { .. } => 8,
        Cheat::SetBalance { .. } => 9,
        Cheat::SetCode { .. } => SET_CODE,
        Cheat::SetNonce { .. } => 11,
        Cheat::SetStorageAt { .. } => 12,
        Cheat::Impersonate { .. } => 13,
        Cheat::StopImpersonating { .. } => 14,
        Cheat::AutoImpersonate { .. } => 15,
        Cheat::SetCoinbase { .. } => 16,
        Cheat::SetNextBlockBaseFee { .. } => 17,
        Cheat::SetNextPrevRandao { .. } => 18,
        Cheat::SetBlockGasLimit { .. } => 19,
        Cheat::SetMinGasPrice { .. } => 20,
        Cheat::SetChainId { .. } => 21,
        Cheat::DropTransaction { .. } => 22,
        Cheat::DropAllTransactions => 23,
        Cheat::DropTransactionsOf { .. } => 24,
        Cheat::Rollback { .. } => ROLLBACK,
        Cheat::SetExtraData { .. } => 26,
        Cheat::AddAccount { .. } => 27,
        Cheat::RemoveAccount { .. } => 28,
        Cheat::LockAccount { .. } => 29,
        Cheat::UnlockAccount { .. } => 30,
        Cheat::ImpersonateSignature { .. } => 31,
        Cheat::SetInstamine { .. } => 32,
        Cheat::ImpersonateSigner { .. } => 33,
        Cheat::Reset => RESET,
        // These are rare writes.
        Cheat::SetMixedMining { .. }
        | Cheat::SetPriceBump { .. }
        | Cheat::SetFinality { .. }
        | Cheat::ImpersonateListed { .. } => CHEATS,
    }
}

#[test]
fn every_cheat_is_reachable_by_clients() {
    let spec = ChainSpec::dev(Hardfork::Shanghai, 1_700_000_000, Vec::new(), U256::ZERO);
    let (chain, _) = Chain::genesis(Arc::new(spec));
    for due in 0..CHEATS {
        assert_eq!(number(&cheat(&chain, 1_700_000_000_000, due, due)), due);
    }
}

/// Returns the name of a rare write; a new kind of write has to be added here, and to an operation.
fn rare_name(write: &Write) -> Option<&'static str> {
    match write {
        Write::Permitted { .. } => Some("permitted"),
        Write::LoadFirst { .. } => Some("first load"),
        Write::Replay => Some("replay"),
        Write::Cheat(Cheat::SetMixedMining { .. }) => Some("mixed mining"),
        Write::Cheat(Cheat::SetPriceBump { .. }) => Some("price bump"),
        Write::Cheat(Cheat::SetFinality { .. }) => Some("finality"),
        // A node sends facts and start-up steps by itself. The other writes have their own operations.
        Write::Facts(_)
        | Write::Start(_)
        | Write::Token(_)
        | Write::Retired
        | Write::Transaction(_)
        | Write::Unsigned(_)
        | Write::Mine { .. }
        | Write::MineRange { .. }
        | Write::Import(_)
        | Write::Cheat(_)
        | Write::KvPut { .. }
        | Write::Reorg { .. }
        | Write::Load(_)
        | Write::Fork { .. } => None,
    }
}

#[test]
fn every_other_write_is_a_rare_one() {
    let (chain, _) = Chain::genesis(crate::scenario::spec());
    let writes = RARE_WRITES
        .iter()
        .filter_map(|which| rare::write(&chain, *which, 1));
    let names: BTreeSet<_> = writes.filter_map(|write| rare_name(&write)).collect();
    assert_eq!(names.len(), 6, "{names:?}");
}
