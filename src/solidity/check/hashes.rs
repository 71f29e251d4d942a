//! Shows what a frame has hashed to get a compared hash, a signed digest or the root of a proof.

use super::CheckedValue;
use crate::Narrative;
use alloy::primitives::{Address, B256, U256, hex};
use praline_chain::evm::trace::operations::Operations;
use std::iter::successors;

/// The beginning of what EIP-712 signs. The domain's hash and the message's hash follow.
const TYPED_DATA: [u8; 2] = [0x19, 0x01];

/// Returns a value, followed by the hashes that have gone into it.
pub(super) fn with_inputs(
    mut value: CheckedValue,
    operations: &Operations,
    names: &Narrative<'_>,
) -> Vec<CheckedValue> {
    let preimage = |hash: &[u8]| {
        operations
            .preimages
            .get(&B256::try_from(hash).ok()?)
            .map(Vec::as_slice)
    };
    // OpenZeppelin hashes a leaf twice.
    let content = |hash: &[u8]| {
        let inputs: Vec<_> = successors(preimage(hash), |input| preimage(input)).collect();
        inputs
            .last()
            .map_or_default(|input| "the hash of ".repeat(inputs.len()) + &describe(input, names))
    };
    let input = |name, hash: &[u8], note: &str| CheckedValue {
        is_input: true,
        ..CheckedValue::fact(
            name,
            U256::from_be_slice(hash),
            hex::encode_prefixed(hash),
            note,
        )
    };

    let word = value.word.to_be_bytes::<32>();
    let mut inputs = Vec::new();
    if value.name == "keccak256(…)" {
        // Each step of a Merkle proof hashes the last result with a sibling.
        let step = |hash: &&[u8]| {
            let mut hashed = preimage(hash)
                .filter(|pair| pair.len() == 64)?
                .chunks(32)
                .filter(|half| preimage(half).is_some());
            hashed.next().filter(|_| hashed.next().is_none())
        };
        match successors(Some(&word[..]), step).skip(1).last() {
            Some(leaf) => inputs.push(input("the leaf", leaf, &content(leaf))),
            None => value.note = crate::printable(&content(&word)),
        }
    } else if value.name == "ecrecover(…)"
        && let Some(call) = operations
            .calls
            .iter()
            .rfind(|call| call.to == Address::with_last_byte(1) && call.output[..] == word)
        && let Some(digest) = call.input.get(..32)
    {
        let signed = preimage(digest).unwrap_or_default();
        let is_typed = signed.len() == 66 && signed.starts_with(&TYPED_DATA);
        let message = signed
            .last_chunk::<32>()
            .filter(|hash| is_typed || preimage(*hash).is_some());
        inputs.push(input(
            "the digest",
            digest,
            &if is_typed {
                "by EIP-712".to_owned()
            } else {
                content(digest)
            },
        ));
        inputs.extend(
            is_typed.then(|| input("the domain", &signed[2..34], &content(&signed[2..34]))),
        );
        inputs.extend(message.map(|hash| input("the message", hash, &content(hash))));
    }
    inputs.insert(0, value);
    inputs
}

/// Writes bytes as text or as words if they look like that, because their types are unknown.
fn describe(bytes: &[u8], names: &Narrative<'_>) -> String {
    let word_text = |word: &[u8]| {
        let word = U256::from_be_slice(word);
        let kind = match word.bit_len() {
            ..=128 => "uint256",
            129..=160 => "address",
            _ => "bytes32",
        };
        names.word_text(kind, word)
    };
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains(char::is_control) => format!("{text:?}"),
        _ if bytes.len().is_multiple_of(32) => format!(
            "({})",
            bytes
                .chunks(32)
                .map(word_text)
                .collect::<Vec<_>>()
                .join(", ")
        ),
        _ => hex::encode_prefixed(bytes),
    }
}
