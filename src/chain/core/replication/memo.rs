//! Keeps a few bytes with a request, so that a repetition of it at any member finds what the first attempt decided.
//!
//! [`Outcome`] is a released format without a place for bytes. So a memo is a row of outcomes with one word each,
//! which checkpoints store and which end like all other outcomes.

use crate::{
    command::{Answer, Outcome},
    session::Sessions,
};
use alloy::primitives::{B256, keccak256};
use praline_types::RequestId;

/// The size of the largest memo. It displaces 512 other outcomes.
pub const MEMO_BYTES_MAX: usize = 16 << 10;

/// Returns the id of a part of a request.
pub fn part_of(request: RequestId, index: usize) -> RequestId {
    let hash = keccak256([&request.0[..], &(index as u64).to_be_bytes()].concat());
    RequestId(std::array::from_fn(|position| hash[position]))
}

/// Returns the outcomes that store a memo. The one with its length is first, so that it also ends first.
pub fn answers(request: RequestId, memo: &[u8]) -> Vec<Answer> {
    let answer = |request, outcome| Answer {
        request,
        outcome: Some(outcome),
        complete: true,
    };
    let words = memo
        .chunks(B256::len_bytes())
        .enumerate()
        .map(|(index, word)| {
            answer(
                part_of(request, index),
                Outcome::Transaction(B256::right_padding_from(word)),
            )
        });
    std::iter::once(answer(request, Outcome::Snapshot(memo.len() as u64)))
        .chain(words)
        .collect()
}

/// Returns the memo of a request.
pub fn read(sessions: &Sessions, request: RequestId) -> Option<Vec<u8>> {
    let &Outcome::Snapshot(length) = sessions.outcome(&request)? else {
        return None;
    };
    let (length, mut memo) = (usize::try_from(length).ok()?, Vec::new());
    for index in 0..length.div_ceil(B256::len_bytes()) {
        let Outcome::Transaction(word) = sessions.outcome(&part_of(request, index))? else {
            return None;
        };
        memo.extend_from_slice(word.as_slice());
    }
    memo.truncate(length);
    Some(memo)
}
