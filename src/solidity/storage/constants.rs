//! Evaluates the constant expressions that state an array's length, a namespace's slot or a key.

use crate::types::{Definition, NameScope, NamedTypes};
use alloy::primitives::{U256, keccak256};

/// The limit on the parts of an expression, with those of the constants that it names.
const PARTS_MAX: usize = 200;

/// Reads a literal such as `1_000`, `1e18` or `0xff`.
pub(crate) fn number(word: &str) -> Option<U256> {
    match word.split_once('e').filter(|_| !word.starts_with("0x")) {
        _ if !word.starts_with(|c: char| c.is_ascii_digit()) => None,
        Some((digits, zeros)) => U256::from(10)
            .checked_pow(zeros.parse().ok()?)?
            .checked_mul(digits.parse().ok()?),
        None => word.parse().ok(),
    }
}

/// Returns the slot of an ERC-7201 namespace.
pub(super) fn namespace_slot(id: &str) -> U256 {
    hash(&(hash(id.as_bytes()) - U256::ONE).to_be_bytes::<32>()) & !U256::from(0xff)
}

pub(super) fn hash(input: &[u8]) -> U256 {
    keccak256(input).into()
}

/// Returns the index of the last of some words that is in no bracket.
pub(super) fn last_outer(words: &[&str], wanted: &[&str]) -> Option<usize> {
    let mut depth = 0;
    words.iter().rposition(|word| {
        depth += i32::from([")", "]"].contains(word)) - i32::from(["(", "["].contains(word));
        depth == 0 && wanted.contains(word)
    })
}

/// Returns the value of an expression, unless it uses more than the common operations.
pub(super) fn evaluate<'a>(
    names: &NamedTypes<'a>,
    words: &[&'a str],
    scope: NameScope<'a>,
) -> Option<U256> {
    part(names, words, scope, &mut { PARTS_MAX })
}

fn part<'a>(
    names: &NamedTypes<'a>,
    words: &[&'a str],
    scope: NameScope<'a>,
    room: &mut usize,
) -> Option<U256> {
    *room = room.checked_sub(1)?;
    let mut value = |words: &[&'a str]| part(names, words, scope, room);
    // The words have one character of an operator each.
    let joined = |at: usize| at > 0 && words[at - 1] == words[at];
    let levels: [&[&str]; 3] = [&["&"], &["<", ">"], &["+", "-"]];
    let product = || {
        let mut sign = last_outer(words, &["*", "/"])?;
        while joined(sign)
            && let Some(earlier) = last_outer(&words[..sign - 1], &["*", "/"])
        {
            sign = earlier;
        }
        Some(sign)
    };
    if let Some(sign) = levels
        .iter()
        .find_map(|signs| last_outer(words, signs))
        .or_else(product)
    {
        let left = value(&words[..sign - usize::from(joined(sign))])?;
        let right = value(&words[sign + 1..])?;
        return match (words[sign], joined(sign)) {
            ("&", false) => Some(left & right),
            ("+", false) => left.checked_add(right),
            ("-", false) => left.checked_sub(right),
            ("*", false) => left.checked_mul(right),
            ("*", true) => left.checked_pow(right),
            // Solidity keeps the fraction of two literals, and drops that of typed constants.
            ("/", false) if left.checked_rem(right)?.is_zero() => Some(left / right),
            ("<", true) => left.checked_shl(right.try_into().ok()?),
            (">", true) => Some(left >> right),
            _ => None,
        };
    }
    let text = |word: &'a str| {
        let text = word.strip_prefix(['"', '\''])?.strip_suffix(['"', '\''])?;
        (!text.contains('\\')).then_some(text)
    };
    match words {
        [word] if let Some(number) = number(word) => Some(number),
        ["~", rest @ ..] if matches!(rest, ["bytes32" | "uint256", ..]) => Some(!value(rest)?),
        ["keccak256", "(", word, ")"] | ["keccak256", "(", "bytes", "(", word, ")", ")"] => {
            Some(hash(text(word)?.as_bytes()))
        }
        [
            "keccak256",
            "(",
            "abi",
            ".",
            "encode",
            "(",
            inner @ ..,
            ")",
            ")",
        ] => Some(hash(&value(inner)?.to_be_bytes::<32>())),
        ["erc7201", "(", word, ")"] => Some(namespace_slot(text(word)?)),
        ["(", inner @ .., ")"] | ["bytes32" | "uint256" | "uint", "(", inner @ .., ")"] => {
            value(inner)
        }
        _ => match names.find(words, scope)? {
            (_, (scope, Definition::Constant(words))) => part(names, words, *scope, room),
            _ => None,
        },
    }
}
