//! Reads the text of a check: its condition, and the two sides of a comparison.

use crate::{
    storage::number,
    syntax::{Syntax, Tokens, tokens},
};
use alloy::primitives::U256;
use std::ops::Range;

/// The limit on the characters of a shown statement.
const TEXT_MAX: usize = 240;

/// An expression such as `a + 1 <= b`.
pub(super) struct Comparison<'a> {
    pub(super) sides: [&'a str; 2],
    pub(super) sign: &'a str,
}

/// Returns source text on one line, without its comments.
pub(super) fn on_one_line(text: &str) -> String {
    let (mut line, mut end) = (String::new(), None);
    for (start, word) in tokens(text) {
        if end.is_some_and(|end| end < start) && !line.ends_with('(') && word != ")" {
            line.push(' ');
        }
        line += word;
        end = Some(start + word.len());
    }
    if let Some((end, _)) = line.char_indices().nth(TEXT_MAX) {
        line.replace_range(end.., "…");
    }
    crate::printable(&line)
}

pub(super) fn first_word(text: &str) -> &str {
    tokens(text).next().map_or("", |(_, word)| word)
}

/// Returns a statement without its body.
pub(super) fn header(statement: &str) -> &str {
    let syntax = Syntax::new(statement);
    let end = match [0, 1].map(|at| syntax.word(at)) {
        ["if" | "for" | "while", "("] => syntax.skip(1),
        ["if" | "try" | "assembly", _] => syntax.find(syntax.all(), &["{"]),
        _ => return statement,
    };
    &statement[syntax.bytes(&(0..end))]
}

/// Returns the bytes of the condition in `require(…)`, `assert(…)` or Solidity's `if (…)`.
pub(super) fn condition_in(statement: &str) -> Option<Range<usize>> {
    let syntax = Syntax::new(statement);
    let first = syntax.items(syntax.inside(1)).into_iter().next();
    Some(syntax.bytes(&first.filter(|_| syntax.word(1) == "(")?))
}

/// Returns the tokens of an expression without the brackets and negations around all of it.
fn unwrapped(syntax: &Syntax<'_>) -> Tokens {
    let mut tokens = syntax.all();
    loop {
        let bracket = tokens.start + usize::from(syntax.word(tokens.start) == "!");
        if syntax.word(bracket) != "(" || syntax.skip(bracket) != tokens.end {
            return tokens;
        }
        tokens = syntax.inside(bracket);
    }
}

/// Returns the bytes of an expression, and those of its outermost comparisons and logical
/// operators.
fn operators(text: &str) -> (Range<usize>, Vec<Range<usize>>) {
    const SIGNS: [&str; 12] = [
        "<<", ">>", "&&", "||", "<=", ">=", "==", "!=", "<", ">", "=", "?",
    ];
    let syntax = Syntax::new(text);
    let (tokens, mut found) = (unwrapped(&syntax), Vec::<Range<usize>>::new());
    for start in syntax.outer(tokens.clone()).map(|at| syntax.tokens[at].0) {
        if found.last().is_none_or(|last| last.end <= start) {
            let sign = SIGNS.iter().find(|sign| text[start..].starts_with(**sign));
            found.extend(sign.map(|sign| start..start + sign.len()));
        }
    }
    found.retain(|sign| !["<<", ">>"].contains(&&text[sign.clone()]));
    (syntax.bytes(&tokens), found)
}

/// Returns whether an expression joins conditions with `&&`, `||` or `?`.
pub(super) fn is_logical(text: &str) -> bool {
    text.contains(['&', '|', '?'])
        && !text.ends_with('}')
        && operators(text)
            .1
            .into_iter()
            .any(|sign| ["&&", "||", "?"].contains(&&text[sign]))
}

impl<'a> Comparison<'a> {
    pub(super) fn of(text: &'a str) -> Option<Self> {
        let (whole, signs) = operators(text);
        let [sign] = &signs[..] else { return None };
        let sides = [whole.start..sign.start, sign.end..whole.end].map(|side| text[side].trim());
        let sign = &text[sign.clone()];
        (!["&&", "||", "=", "?"].contains(&sign)).then_some(Self { sides, sign })
    }
}

/// Returns the value of an expression that spells it out, such as `5` or `address(0)`.
pub(super) fn literal(text: &str) -> Option<U256> {
    match tokens(text)
        .map(|(_, word)| word)
        .take(5)
        .collect::<Vec<_>>()[..]
    {
        ["true"] => Some(U256::ONE),
        ["false"] => Some(U256::ZERO),
        ["-", word] => number(word).map(U256::wrapping_neg),
        [word] | ["address" | "bytes32" | "uint256", "(", word, ")"] => number(word),
        _ => None,
    }
}
