#![allow(clippy::unwrap_used)]
use super::*;
use crate::{
    Chain,
    block::BlockRecord,
    command::Cheat,
    evm::{
        environment::ValidationMode,
        execute::{BlockInput, execute_recording},
        given_transactions::GivenTransactions,
        overlay_database::AccessRecord,
    },
    spec::Hardfork,
    state::{State, StateOverlay, Touched},
    testing::{NOW_MS, TestNode, spec, transaction},
    work::{self, Work},
};
use alloy::primitives::{Bytes, TxKind, bytes};
use proptest::prelude::*;
use std::collections::BTreeSet;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// Time passes. After a whole round the rings are overwritten.
    Time(u64),
    Transfer,
    /// A request of EIP-7002 (0) or EIP-7251 (1), or one of EIP-8282 (2, 3).
    Request(usize),
    /// Another code for a contract, or a slot.
    SetCode(usize),
    SetSlot(usize, u64),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        3 => prop_oneof![Just(1), Just(8191), Just(3 * 8191), 1..50_000_u64].prop_map(Step::Time),
        4 => Just(Step::Transfer),
        2 => (0..4_usize).prop_map(Step::Request),
        1 => (0..6_usize).prop_map(Step::SetCode),
        1 => (0..6_usize, 0..6_u64).prop_map(|(contract, slot)| Step::SetSlot(contract, slot)),
    ];
    prop::collection::vec(step, 1..24)
}

/// Executes a block again, with all its system calls in the EVM, and compares what the header commits to.
fn check(chain: &Chain, before: &State, block: &BlockRecord) {
    let input = BlockInput {
        spec: chain.spec(),
        chain_id: chain.settings().chain_id,
        header: &block.header,
        ommers: &[],
        withdrawals: block.withdrawals.as_ref(),
        block_hash: &|number| chain.ancestor_hash(number),
        signatures: &chain.settings().signatures,
        validation: ValidationMode::DevChain,
        limit: None,
    };
    let mut accesses = AccessRecord {
        touched: Touched::default(),
        codes: BTreeSet::new(),
        oldest_block: block.header.number,
    };
    let calls = work::done(Work::SystemCall);
    let mut overlay = StateOverlay::new(before.clone());
    let mut source = GivenTransactions(block.transactions.iter());
    let executed =
        execute_recording(&input, &mut overlay, &mut source, Some(&mut accesses)).unwrap();
    let contracts = if executed.access_list.is_some() { 6 } else { 4 };
    assert_eq!(work::done(Work::SystemCall), calls + contracts);
    let list = executed.access_list.as_ref().map(keccak256);
    assert_eq!(list, block.header.block_access_list_hash);
    assert_eq!(overlay.finish().0.root(), block.header.state_root);
    let requests = executed.requests.requests_hash();
    assert_eq!(Some(requests), block.header.requests_hash);
}

fn run(steps: &[Step], fork: Hardfork) {
    let mut node = TestNode::new(spec(fork));
    for step in steps {
        let contract = |number: usize| CONTRACTS[number].0;
        let sender = node.chain.spec().accounts[0].clone();
        let nonce = node.chain.nonce(sender.address).unwrap();
        let send = |to, input| vec![transaction(&sender, nonce, TxKind::Call(to), 1, input)];
        let sent = match *step {
            Step::Time(seconds) => {
                node.cheat(Cheat::IncreaseTime {
                    seconds: seconds.into(),
                });
                Vec::new()
            }
            Step::Transfer => send(Address::repeat_byte(9), Bytes::new()),
            Step::Request(number) => send(
                contract(2 + number),
                vec![7; [56, 96, 184, 48][number]].into(),
            ),
            Step::SetCode(number) => {
                let code = bytes!("5f355f5500");
                let address = contract(number);
                node.cheat(Cheat::SetCode { address, code });
                Vec::new()
            }
            Step::SetSlot(number, slot) => {
                node.cheat(Cheat::SetStorageAt {
                    address: contract(number),
                    slot: U256::from(slot),
                    value: U256::from(1),
                });
                Vec::new()
            }
        };
        let before = node.chain.clone();
        node.mine(&sent);
        let number = node.chain.head().header.number;
        let block = node.archive.block_by_number(number).unwrap().unwrap();
        check(&before, before.state(), &block);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]
    #[test]
    fn blocks_are_those_of_the_evm(steps in steps(), is_new: bool) {
        run(&steps, if is_new { Hardfork::Amsterdam } else { Hardfork::Prague });
    }
}

#[test]
fn without_requests_the_evm_executes_no_system_call() {
    let chain = Chain::genesis(spec(Hardfork::Amsterdam)).0;
    let calls = work::done(Work::SystemCall);
    let built = chain.build_block(chain.pool(), NOW_MS / 1000).unwrap();
    assert_eq!(work::done(Work::SystemCall), calls);
    // The parent's hash and the beacon root with its time were stored all the same.
    assert_eq!(built.state.storage_of(HISTORY_STORAGE_ADDRESS).count(), 1);
    assert!(built.state.storage_of(BEACON_ROOTS_ADDRESS).count() > 0);
}
