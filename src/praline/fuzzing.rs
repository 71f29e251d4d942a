//! Defines the fuzzing targets: one function for each place that reads bytes from outside.
//!
//! *Invariant.* No input causes a panic, an endless loop, or more memory than the limits allow. A decoded value can be
//! encoded and decoded again. The module is built for tests and for `tests/fuzz` only, with the feature `fuzzing`.

use crate::config::{Config, Settings};
use alloy::primitives::U256;
use praline_chain::{
    Chain,
    archive::{Archive, MemoryStore},
    import::RawBlock,
    spec::{ChainSpec, Hardfork},
    transaction::SignedTransaction,
};
use std::sync::Arc;

/// A target: its name, which is that of its corpus, and its function.
pub type Target = (&'static str, fn(&[u8]));

/// All targets.
pub const TARGETS: &[Target] = &[
    ("frames", praline_net::fuzz_frames),
    ("handshake", praline_net::fuzz_handshake),
    ("peer_messages", peer_messages),
    ("log_segment", praline_consensus::disk::fuzz_segment),
    ("checkpoint", checkpoint),
    ("config", config),
    ("rpc_body", praline_rpc::fuzz_body),
    ("raw_transaction", raw_transaction),
    ("rlp_blocks", rlp_blocks),
    ("solidity_source", praline_solidity::fuzz::source),
    ("artifact", praline_solidity::fuzz::artifact),
    ("command_line", crate::cli::fuzz_command_line),
    ("execution", |data| drop(praline_rpc::fuzz_execution(data))),
    ("dump", |data| drop(praline_rpc::fuzz_dump(data))),
    ("facts_file", |data| {
        drop(crate::node::fuzz_facts_file(data));
    }),
];

/// Runs the target with a name.
pub fn run(name: &str, data: &[u8]) {
    if let Some((_, target)) = TARGETS.iter().find(|(one, _)| *one == name) {
        target(data);
    }
}

/// Decodes messages between members: of the consensus, the replicas and fault injection.
fn peer_messages(data: &[u8]) {
    praline_consensus::fuzz_messages(data);
    praline_replica::fuzz_messages(data);
}

/// Restores the chain of a checkpoint or a peer's snapshot.
fn checkpoint(data: &[u8]) {
    let balance = U256::from(1_000_000);
    let spec = Arc::new(ChainSpec::dev(Hardfork::LATEST, 1, Vec::new(), balance));
    let archive = Archive::new(Arc::new(MemoryStore::default()));
    let state = Chain::genesis(Arc::clone(&spec)).0.state().clone();
    // The result may be an error or a chain.
    drop(Chain::restore(spec, data, state, &archive));
}

/// Parses the text of a config.
fn config(data: &[u8]) {
    if let Ok(text) = std::str::from_utf8(data)
        && let Err(error) = Config::parse(text, None, &Settings::default())
    {
        assert!(!error.to_string().is_empty(), "an error without a text");
    }
}

/// Decodes a transaction as `eth_sendRawTransaction` does.
fn raw_transaction(data: &[u8]) {
    if let Ok(transaction) = SignedTransaction::decode_network(data) {
        let again = transaction.network_encoding();
        let second = SignedTransaction::decode_network(&again).map(|decoded| *decoded.hash());
        assert_eq!(
            second.ok(),
            Some(*transaction.hash()),
            "it reads back as another"
        );
    }
}

/// Reads a file of blocks.
fn rlp_blocks(mut data: &[u8]) {
    while !data.is_empty() {
        let Ok(block) = RawBlock::decode(&mut data) else {
            return;
        };
        let Ok(block) = block.recover() else {
            return;
        };
        let written = block.to_rlp();
        let again = RawBlock::decode(&mut written.as_slice()).map(RawBlock::recover);
        let again = again.ok().and_then(Result::ok);
        assert_eq!(again.as_ref(), Some(&block), "it reads back as another");
    }
}

#[cfg(test)]
mod tests;
