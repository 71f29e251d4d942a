//! Splits the text of a Solidity file into tokens and declarations.
//!
//! Foundry's artifacts have no syntax tree by default, so this reads the text. The text has compiled, so keywords and
//! brackets are enough to parse it. Any other text gives some result, too.

use std::ops::Range;

/// The names of functions that have none in the source.
pub(crate) const CONSTRUCTOR: &str = "constructor";
pub(crate) const FALLBACK: &str = "fallback";
pub(crate) const RECEIVE: &str = "receive";

/// A word, a string or a punctuation character, with its byte offset.
pub(crate) type Token<'a> = (usize, &'a str);

/// A range of tokens.
pub(crate) type Tokens = Range<usize>;

/// The tokens of a text.
#[derive(Default)]
pub(crate) struct Syntax<'a> {
    pub(crate) tokens: Vec<Token<'a>>,
    /// For each token, the index after it, or after the bracket that closes it.
    after: Vec<usize>,
}

/// A declaration in a file or a contract. A header ends before the brace of its body.
pub(crate) enum Declaration {
    Import(Tokens),
    Using(Tokens),
    Struct(Tokens),
    /// The header of a contract, an interface or a library, and the index of that keyword.
    Contract(Tokens, usize),
    /// The header of a function or a modifier that has a body.
    Function(Tokens),
    /// The type and name of a variable, and its value with the semicolon.
    Variable(Tokens, Tokens),
}

impl<'a> Syntax<'a> {
    pub(crate) fn new(text: &'a str) -> Self {
        let tokens: Vec<_> = tokens(text).collect();
        let (mut after, mut opened) = (Vec::with_capacity(tokens.len()), Vec::new());
        for (at, (_, token)) in tokens.iter().enumerate() {
            after.push(at + 1);
            match *token {
                "(" | "[" | "{" => opened.push(at),
                ")" | "]" | "}" => opened
                    .pop()
                    .into_iter()
                    .for_each(|open| after[open] = at + 1),
                _ => {}
            }
        }
        Self { tokens, after }
    }

    pub(crate) fn all(&self) -> Tokens {
        0..self.tokens.len()
    }

    pub(crate) fn word(&self, at: usize) -> &'a str {
        self.tokens.get(at).map_or("", |(_, word)| word)
    }

    /// Returns the index after a token, or after all that its bracket encloses.
    pub(crate) fn skip(&self, at: usize) -> usize {
        self.after.get(at).copied().unwrap_or(at + 1)
    }

    /// Returns the tokens that a bracket encloses.
    pub(crate) fn inside(&self, bracket: usize) -> Tokens {
        bracket + 1..self.skip(bracket) - 1
    }

    /// Returns the indexes of the tokens that are in no bracket.
    pub(crate) fn outer(&self, tokens: Tokens) -> impl Iterator<Item = usize> + use<'_, 'a> {
        let all = std::iter::successors(Some(tokens.start), |at| Some(self.skip(*at)));
        all.take_while(move |at| *at < tokens.end)
    }

    /// Returns the index of the first of some words that is in no bracket, or the end.
    pub(crate) fn find(&self, tokens: Tokens, words: &[&str]) -> usize {
        let end = tokens.end;
        let found = self
            .outer(tokens)
            .find(|at| words.contains(&self.word(*at)));
        found.unwrap_or(end)
    }

    /// Splits a list at its commas.
    pub(crate) fn items(&self, mut tokens: Tokens) -> Vec<Tokens> {
        let mut items = Vec::new();
        while !tokens.is_empty() {
            let comma = self.find(tokens.clone(), &[","]);
            items.push(tokens.start..comma);
            tokens.start = comma + 1;
        }
        items
    }

    /// Returns the bytes of some tokens; for none, the place after the token before them.
    pub(crate) fn bytes(&self, tokens: &Tokens) -> Range<usize> {
        let last = tokens.end.min(self.tokens.len()).checked_sub(1);
        let end = last.map_or(0, |last| self.tokens[last].0 + self.word(last).len());
        let first = self.tokens.get(tokens.start);
        first.map_or(end, |(start, _)| end.min(*start))..end
    }

    /// Returns the declarations of a file or of a contract's body.
    pub(crate) fn declarations(&self, mut tokens: Tokens) -> Vec<Declaration> {
        let mut found = Vec::new();
        while !tokens.is_empty() {
            let (start, first) = (tokens.start, self.word(tokens.start));
            let ends: &[&str] = match first {
                "import" | "using" => &[";"],
                _ => &[";", "{", "="],
            };
            let stop = self.find(tokens.clone(), ends);
            let header = start..stop;
            tokens.start = self.skip(stop);
            found.push(match (first, self.word(stop)) {
                ("import", _) => Declaration::Import(header),
                ("using", _) => Declaration::Using(header),
                ("struct", "{") => Declaration::Struct(header),
                ("abstract", "{") => Declaration::Contract(header, start + 1),
                ("contract" | "interface" | "library", "{") => Declaration::Contract(header, start),
                ("function" | "modifier" | CONSTRUCTOR | FALLBACK | RECEIVE, "{") => {
                    Declaration::Function(header)
                }
                (_, "=") => {
                    tokens.start = self.find(stop..tokens.end, &[";"]) + 1;
                    Declaration::Variable(header, stop + 1..tokens.start)
                }
                ("function" | "modifier" | "event" | "error" | "type", _) => continue,
                (_, ";") => Declaration::Variable(header, 0..0),
                _ => continue,
            });
        }
        found
    }

    /// Returns the name of the function or modifier that begins at a token, and the index after that name.
    pub(crate) fn function_name(&self, start: usize) -> (&'a str, usize) {
        match (self.word(start), self.word(start + 1)) {
            // Before Solidity 0.6.
            ("function", "(") => (FALLBACK, start + 2),
            ("function" | "modifier", name) => (name, start + 2),
            (keyword, _) => (keyword, start + 1),
        }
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
                '/' if rest.starts_with("//") => (rest.find(['\n', '\r']), false),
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

/// Returns whether a text has one of some tokens outside of its comments and strings.
pub(crate) fn has_token(text: &str, wanted: &[&str]) -> bool {
    tokens(text).any(|(_, token)| wanted.contains(&token))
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
