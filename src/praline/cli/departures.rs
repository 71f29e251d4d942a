//! Counts the exported blocks that depart from Ethereum's rules, so that other clients refuse them.

use alloy::{consensus::Header, eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA};
use praline_chain::import::RawBlock;

const OTHERS_REFUSE: &str = "Praline imports such blocks, but geth and other clients refuse them";
const ALL_REFUSE: &str =
    "from Osaka on no client imports such blocks (EIP-7825), nor does Praline; a dump keeps them";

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

    fn warning(&self, departure: &str, effect: &str) -> Option<String> {
        let (first, count) = (self.first?, self.count);
        Some(format!(
            "block {first} {departure} ({count} in all); {effect}"
        ))
    }
}

/// The departures among consecutive blocks.
#[derive(Default)]
pub(super) struct Departures {
    parent: Option<Header>,
    shared_seconds: Kind,
    set_back: Kind,
    first_base_fee: Kind,
    zero_base_fees: Kind,
    above_gas_cap: Kind,
}

impl Departures {
    /// Compares the next block, in RLP, with the one before.
    pub(super) fn add(&mut self, mut block: &[u8]) {
        let block = RawBlock::decode(&mut block).ok();
        if let Some(block) = block.as_ref().filter(|block| is_above_gas_cap(block)) {
            self.above_gas_cap.add(block.header().number);
        }
        let header = block.map(|block| block.header().clone());
        if let Some((parent, header)) = self.parent.as_ref().zip(header.as_ref()) {
            if header.timestamp == parent.timestamp {
                self.shared_seconds.add(header.number);
            }
            if header.timestamp < parent.timestamp {
                self.set_back.add(header.number);
            }
            // After an empty block, EIP-1559 takes an eighth off, rounded down.
            if parent.number == 0
                && parent.base_fee_per_gas >= Some(8)
                && header.base_fee_per_gas == parent.base_fee_per_gas
            {
                self.first_base_fee.add(header.number);
            }
            let are_free = [parent, header].map(|header| header.base_fee_per_gas) == [Some(0); 2];
            if are_free && parent.gas_used > parent.gas_limit / 2 {
                self.zero_base_fees.add(header.number);
            }
        }
        self.parent = header;
    }

    /// Sets the block, in RLP, that precedes the exported ones.
    pub(super) fn follow(&mut self, mut block: &[u8]) {
        let block = RawBlock::decode(&mut block).ok();
        self.parent = block.map(|block| block.header().clone());
    }

    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let times = self
            .shared_seconds
            .warning("has its parent's timestamp", OTHERS_REFUSE);
        let fees = (self.zero_base_fees).warning(
            "keeps a base fee of 0 that EIP-1559 would raise",
            OTHERS_REFUSE,
        );
        let above = format!("has a transaction with more than {MAX_TX_GAS_LIMIT_OSAKA} gas");
        let gas = self.above_gas_cap.warning(&above, ALL_REFUSE);
        let set_back = self.set_back.warning(
            "is older than its parent",
            "no client imports such blocks, nor does Praline; a dump keeps them",
        );
        let first_fee = self.first_base_fee.warning(
            "keeps the genesis block's base fee, as in anvil",
            OTHERS_REFUSE,
        );
        [times, set_back, first_fee, fees, gas]
            .into_iter()
            .flatten()
    }
}

/// Returns whether a block may break Osaka's cap. Its header looks like one of Prague, and unlike one of Amsterdam.
fn is_above_gas_cap(block: &RawBlock) -> bool {
    let header = block.header();
    header.requests_hash.is_some()
        && header.block_access_list_hash.is_none()
        && block.highest_transaction_gas() > MAX_TX_GAS_LIMIT_OSAKA
}
