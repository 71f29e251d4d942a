//! Finds the contracts and functions in the text of a Solidity file.
//!
//! Foundry's artifacts have no syntax tree by default, so this reads the text. The text has compiled, so keywords
//! and brackets are enough to parse it.

use crate::coverage::Flow;
use std::{collections::HashSet, ops::Range, sync::OnceLock};

/// The names of functions that have none in the source.
pub(crate) const CONSTRUCTOR: &str = "constructor";
pub(crate) const FALLBACK: &str = "fallback";
pub(crate) const RECEIVE: &str = "receive";

/// A compiled file.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) path: String,
    pub(crate) text: String,
    /// The names of contracts and libraries, with their byte offsets.
    pub(crate) contracts: Vec<(String, usize)>,
    /// The functions and modifiers that have a body, in order.
    pub(crate) functions: Vec<Function>,
    flow: OnceLock<Flow>,
}

/// A function or a modifier.
#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) name: String,
    pub(crate) owner: Owner,
    /// Its bytes, from the keyword to the last brace.
    pub(crate) range: Range<usize>,
    /// The tokens after its name. They include every function and modifier that it calls by name.
    pub(crate) mentions: HashSet<String>,
}

/// The scope that declares a function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    File,
    Contract,
    Library(String),
}

/// A word, a string or a punctuation character, with its byte offset.
pub(crate) type Token<'a> = (usize, &'a str);

impl Source {
    pub(crate) fn new(path: &str, text: String) -> Self {
        let (mut contracts, mut functions) = (Vec::new(), Vec::new());
        let tokens: Vec<_> = tokens(&text).collect();
        for declaration in declarations(&tokens) {
            let (owner, name) = match declaration {
                [(_, "abstract"), _, (_, name), ..] | [(_, "contract"), (_, name), ..] => {
                    (Owner::Contract, name)
                }
                [(_, "library"), (_, name), ..] => (Owner::Library((*name).to_owned()), name),
                _ => {
                    functions.extend(function(declaration, &Owner::File));
                    continue;
                }
            };
            contracts.push(((*name).to_owned(), declaration[0].0));
            let members = declarations(body(declaration));
            functions.extend(members.filter_map(|member| function(member, &owner)));
        }
        // Hardhat and Truffle put a prefix before the paths of the project.
        let own = ["project/", "project:/"].map(|prefix| path.strip_prefix(prefix));
        Self {
            path: own.into_iter().flatten().next().unwrap_or(path).to_owned(),
            text,
            contracts,
            functions,
            flow: OnceLock::new(),
        }
    }

    /// Returns its statements and branches, which are read at the first call.
    pub(crate) fn flow(&self) -> &Flow {
        self.flow.get_or_init(|| Flow::new(&self.text))
    }

    /// Returns the function that contains these bytes.
    pub(crate) fn function_at(&self, bytes: &Range<usize>) -> Option<&Function> {
        let after =
            (self.functions).partition_point(|function| function.range.start <= bytes.start);
        let function = self.functions.get(after.checked_sub(1)?)?;
        (bytes.end <= function.range.end).then_some(function)
    }

    /// Returns the tokens of a function's body.
    pub(crate) fn body_tokens(&self, function: &Function) -> Vec<Token<'_>> {
        let start = function.range.start;
        let text = self.text.get(function.range.clone()).unwrap_or_default();
        let all: Vec<_> = tokens(text)
            .map(|(at, token)| (start + at, token))
            .collect();
        body(&all).to_vec()
    }

    /// Returns the line of a byte, from 1.
    pub(crate) fn line(&self, byte: usize) -> usize {
        let before = self.text.bytes().take(byte);
        1 + before.filter(|byte| *byte == b'\n').count()
    }
}

fn function(declaration: &[Token<'_>], owner: &Owner) -> Option<Function> {
    let (name, rest) = match declaration {
        // Before Solidity 0.6.
        [(_, "function"), (_, "("), rest @ ..] => (FALLBACK, rest),
        [(_, "function" | "modifier"), (_, name), rest @ ..]
        | [(_, name @ (CONSTRUCTOR | FALLBACK | RECEIVE)), rest @ ..] => (*name, rest),
        _ => return None,
    };
    let (last, "}") = *rest.last()? else {
        return None;
    };
    Some(Function {
        name: name.to_owned(),
        owner: owner.clone(),
        range: declaration[0].0..last + 1,
        mentions: rest.iter().map(|(_, word)| (*word).to_owned()).collect(),
    })
}

/// Splits tokens after each `;` and `}` that is outside of all brackets.
fn declarations<'a>(tokens: &'a [Token<'a>]) -> impl Iterator<Item = &'a [Token<'a>]> {
    let mut depth = 0;
    tokens.split_inclusive(move |(_, token)| {
        depth += nesting(token);
        depth == 0 && matches!(*token, ";" | "}")
    })
}

/// Returns the tokens after the first brace that is in no other bracket.
fn body<'a, 'text>(declaration: &'a [Token<'text>]) -> &'a [Token<'text>] {
    let mut depth = 0;
    let brace = declaration.iter().position(|(_, token)| {
        depth += nesting(token);
        depth == 1 && *token == "{"
    });
    brace.map_or(&[], |brace| &declaration[brace + 1..])
}

fn nesting(token: &str) -> i32 {
    match token {
        "{" | "(" => 1,
        "}" | ")" => -1,
        _ => 0,
    }
}

/// Returns the tokens outside of comments.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = Token<'_>> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '$';
    let mut at = 0;
    std::iter::from_fn(move || {
        loop {
            let (start, rest) = (at, &text[at..]);
            let first = rest.chars().next()?;
            let (length, is_token) = match first {
                '/' if rest.starts_with("//") => (rest.find('\n'), false),
                '/' if rest.starts_with("/*") => (rest[2..].find("*/").map(|end| end + 4), false),
                '"' | '\'' => (string_length(rest, first), true),
                _ if is_word(first) => (rest.find(|c| !is_word(c)), true),
                _ => (Some(first.len_utf8()), !first.is_whitespace()),
            };
            at += length.unwrap_or(rest.len());
            if is_token {
                return Some((start, &text[start..at]));
            }
        }
    })
}

fn string_length(text: &str, quote: char) -> Option<usize> {
    let mut is_escaped = false;
    let end = text.char_indices().skip(1).find(|(_, c)| {
        let ends = *c == quote && !is_escaped;
        is_escaped = *c == '\\' && !is_escaped;
        ends
    });
    end.map(|(at, _)| at + 1)
}
