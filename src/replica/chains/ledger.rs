//! Records what each named chain costs this member, also while the chain sleeps.

use parking_lot::Mutex;
use std::collections::BTreeMap;

/// A budget divided by this is the reserve above it, in which small chains go on.
pub(super) const RESERVE_SHARE: u64 = 4;

/// What a named chain costs a member. The counts begin with the member's start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChainCost {
    /// Its estimated memory; 0 while it sleeps.
    pub memory_bytes: u64,
    /// Its stored size.
    pub disk_bytes: u64,
    /// The calls that this member has served for it.
    pub requests: u64,
    /// The gas of its blocks.
    pub gas_used: u64,
    /// The values and responses that this member has asked its network for.
    pub upstream_calls: u64,
}

impl ChainCost {
    /// Replaces one part of this sum by another.
    fn replace(&mut self, old: Self, new: Self) {
        let follow = |sum: &mut u64, old, new| *sum = sum.saturating_sub(old).saturating_add(new);
        follow(&mut self.memory_bytes, old.memory_bytes, new.memory_bytes);
        follow(&mut self.disk_bytes, old.disk_bytes, new.disk_bytes);
        follow(&mut self.requests, old.requests, new.requests);
        follow(&mut self.gas_used, old.gas_used, new.gas_used);
        follow(
            &mut self.upstream_calls,
            old.upstream_calls,
            new.upstream_calls,
        );
    }
}

/// The record of one chain.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Account {
    pub(super) cost: ChainCost,
    /// The memory that it needs when it wakes; 0 if it has not been awake since the member's start.
    pub(super) waking_bytes: u64,
    /// Orders the chains by their last use.
    pub(super) used_at: u64,
}

/// The records of all chains, by their numbers.
#[derive(Debug, Default)]
pub(super) struct Ledger(Mutex<Accounts>);

#[derive(Debug, Default)]
struct Accounts {
    by_number: BTreeMap<u64, Account>,
    /// The counts include the chains that have ended.
    total: ChainCost,
    uses: u64,
}

impl Ledger {
    /// Begins the record of a chain, unless it has one.
    pub(super) fn open(&self, number: u64) {
        self.0.lock().by_number.entry(number).or_default();
    }

    /// Ends the records of the chains for which `stays` is false.
    pub(super) fn retain(&self, stays: impl Fn(u64) -> bool) {
        let Accounts {
            by_number, total, ..
        } = &mut *self.0.lock();
        for (_, Account { cost, .. }) in by_number.extract_if(.., |number, _| !stays(*number)) {
            total.replace(
                cost,
                ChainCost {
                    memory_bytes: 0,
                    disk_bytes: 0,
                    ..cost
                },
            );
        }
    }

    /// Changes the record of a chain, unless the chain has ended.
    pub(super) fn change(&self, number: u64, change: impl FnOnce(&mut Account)) {
        let Accounts {
            by_number, total, ..
        } = &mut *self.0.lock();
        if let Some(account) = by_number.get_mut(&number) {
            let old = account.cost;
            change(account);
            total.replace(old, account.cost);
        }
    }

    /// Makes a chain the most recently used one.
    pub(super) fn touch(&self, number: u64) {
        let Accounts {
            by_number, uses, ..
        } = &mut *self.0.lock();
        *uses += 1;
        by_number
            .entry(number)
            .and_modify(|account| account.used_at = *uses);
    }

    pub(super) fn get(&self, number: u64) -> Option<Account> {
        self.0.lock().by_number.get(&number).copied()
    }

    pub(super) fn total(&self) -> ChainCost {
        self.0.lock().total
    }

    /// Returns whether a chain of `own` bytes fits a budget, when it adds `added` bytes. Above the budget the large chains
    /// stop first, so that the chain which has filled it cannot stop the others.
    pub(super) fn fits(
        &self,
        size: fn(&ChainCost) -> u64,
        (own, added): (u64, u64),
        budget: u64,
    ) -> bool {
        let accounts = self.0.lock();
        let sum = size(&accounts.total) + added;
        if sum <= budget {
            return true;
        }
        let largest = accounts
            .by_number
            .values()
            .map(|account| size(&account.cost))
            .max()
            .unwrap_or(0);
        // The last write of the largest chain may have passed the budget by far, which must not cost the reserve.
        2 * own < largest && sum - budget.max(largest) <= budget / RESERVE_SHARE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ledger(sizes: &[u64]) -> Ledger {
        let ledger = Ledger::default();
        for (number, bytes) in (0..).zip(sizes) {
            ledger.open(number);
            ledger.change(number, |account| {
                (account.cost.disk_bytes, account.cost.requests) = (*bytes, 1);
            });
        }
        ledger
    }

    #[test]
    fn large_chains_stop_at_the_budget_and_small_ones_at_the_end_of_the_reserve() {
        let fitting = |sizes: [u64; 2]| {
            sizes.map(|own| ledger(&sizes).fits(|cost| cost.disk_bytes, (own, 0), 100))
        };
        assert_eq!(fitting([90, 10]), [true, true]);
        assert_eq!(fitting([95, 10]), [false, true]);
        assert_eq!(fitting([500, 10]), [false, true]);
        assert_eq!(fitting([95, 31]), [false, false]);
        assert_eq!(fitting([51, 50]), [false, false]);
    }

    #[test]
    fn an_ended_chain_frees_its_bytes_and_leaves_its_counts() {
        let ledger = ledger(&[5, 7]);
        ledger.retain(|number| number == 1);
        ledger.change(0, |account| account.cost.disk_bytes = 9);
        assert_eq!((ledger.total().disk_bytes, ledger.total().requests), (7, 2));
    }
}
