//! Recognizes the contracts that run calls for others, and succeed even if such an *item* fails:
//! Multicall3, the entry point of ERC-4337, and Safe.

use alloy::{
    primitives::{Log, U256, hex},
    sol,
    sol_types::SolEvent as _,
};

sol! {
    event UserOperationEvent(
        bytes32 indexed hash, address indexed sender, address indexed paymaster,
        uint256 nonce, bool success, uint256 cost, uint256 gas
    );
    event ExecutionFailure(bytes32 indexed hash, uint256 payment);
}

/// Multicall3's `aggregate3`, `aggregate3Value`, `tryAggregate` and `tryBlockAndAggregate`, each
/// with the place in its output that points to the list of results.
const MULTICALLS: [([u8; 4], usize); 4] = [
    (hex!("82ad56cb"), 0),
    (hex!("174dea71"), 0),
    (hex!("bce38bd7"), 0),
    (hex!("399542e9"), 64),
];
/// `innerHandleOp` in version 0.6 of the entry point, and in the later ones.
const USER_OPERATIONS: [[u8; 4]; 2] = [hex!("1d732756"), hex!("0042dc53")];
/// Safe's `execTransaction`.
const SAFE: [u8; 4] = hex!("6a761202");

fn results_pointer(input: &[u8]) -> Option<usize> {
    let selector = input.first_chunk()?;
    MULTICALLS
        .iter()
        .find(|(known, _)| known == selector)
        .map(|(_, pointer)| *pointer)
}

/// Returns whether a call is an item, by its own input and that of its caller.
pub(super) fn is_item(input: &[u8], caller_input: &[u8]) -> bool {
    let is_operation = |input: &[u8]| {
        USER_OPERATIONS
            .iter()
            .any(|selector| input.starts_with(selector))
    };
    is_operation(input)
        || is_operation(caller_input)
        || caller_input.starts_with(&SAFE)
        || results_pointer(caller_input).is_some()
}

/// Returns whether the output of a successful call reports a failed item.
pub fn call_has_failed_item(input: &[u8], output: &[u8]) -> bool {
    let word = |at: usize| {
        U256::from_be_bytes::<32>(*output.get(at..)?.first_chunk()?)
            .try_into()
            .ok()
    };
    let search = || {
        let list: usize = word(results_pointer(input)?)?;
        for index in 0..word(list)? {
            let result = word(list + 32 * (index + 1))?.checked_add(list + 32)?;
            if word(result)? == 0 {
                return Some(());
            }
        }
        None
    };
    search().is_some()
}

/// Returns whether a successful transaction is worth executing again. Multicall3 logs nothing.
pub fn may_have_failed_item(input: &[u8], logs: &[Log]) -> bool {
    let reports_failure = |log: &Log| match log.topics().first() {
        Some(&UserOperationEvent::SIGNATURE_HASH) => log.data.data.get(63) == Some(&0),
        topic => topic == Some(&ExecutionFailure::SIGNATURE_HASH),
    };
    results_pointer(input).is_some() || logs.iter().any(reports_failure)
}
