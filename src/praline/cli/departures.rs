//! Counts the exported blocks that depart from Ethereum's rules, so that other clients refuse them.

use alloy::consensus::Header;
use praline_chain::import::RawBlock;

/// The blocks with one kind of departure.
#[derive(Default)]
struct Kind {
    first: Option<u64>,
    count: u64,
}

impl Kind {
    fn add(&mut self, number: u64) {
        self.first.get_or_insert(number);
        self.count += 1;
    }

    fn warning(&self, departure: &str) -> Option<String> {
        let (first, count) = (self.first?, self.count);
        Some(format!(
            "block {first} {departure} ({count} in all); Praline imports such blocks, but geth and other clients \
             refuse them"
        ))
    }
}

/// The departures among consecutive blocks.
#[derive(Default)]
pub(super) struct Departures {
    parent: Option<Header>,
    shared_seconds: Kind,
    zero_base_fees: Kind,
}

impl Departures {
    /// Compares the next block, in RLP, with the one before.
    pub(super) fn add(&mut self, mut block: &[u8]) {
        let header = RawBlock::decode(&mut block).ok();
        let header = header.map(|block| block.header().clone());
        if let Some((parent, header)) = self.parent.as_ref().zip(header.as_ref()) {
            if header.timestamp == parent.timestamp {
                self.shared_seconds.add(header.number);
            }
            let are_free = [parent, header].map(|header| header.base_fee_per_gas) == [Some(0); 2];
            if are_free && parent.gas_used > parent.gas_limit / 2 {
                self.zero_base_fees.add(header.number);
            }
        }
        self.parent = header;
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let times = self.shared_seconds.warning("has its parent's timestamp");
        let fees = (self.zero_base_fees).warning("keeps a base fee of 0 that EIP-1559 would raise");
        times.into_iter().chain(fees)
    }
}
