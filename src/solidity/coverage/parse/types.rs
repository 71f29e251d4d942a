//! Reads the types of variables, as far as they tell overloads apart.

use super::{Parser, is_name};
use crate::{
    coverage::flow::{Type, Variable, member_path},
    syntax::Tokens,
};
use std::collections::HashMap;

/// The words between a type and the name of a parameter.
const LOCATIONS: [&str; 4] = ["memory", "calldata", "storage", "payable"];
/// The limit on the tokens of a variable, or of its type, that are read backwards.
const PATH_MAX: usize = 64;

fn canonical(word: &str) -> &str {
    match word {
        "uint" => "uint256",
        "int" => "int256",
        other => other,
    }
}

impl<'a> Parser<'a> {
    /// Returns the paths and signs of a parameter's type, without its location.
    pub(super) fn type_of(&self, parameter: Tokens) -> Vec<String> {
        let mut parts = Vec::<String>::new();
        for word in parameter.map(|at| self.word(at)) {
            match parts.last_mut() {
                Some(path) if word == "." || path.ends_with('.') => path.push_str(word),
                _ if LOCATIONS.contains(&word) => {}
                _ => parts.push(canonical(word).to_owned()),
            }
        }
        if parts.len() > 1 && parts.last().is_some_and(|last| is_name(last)) {
            parts.pop();
        }
        parts
    }

    /// Returns the type with which a declaration begins.
    pub(super) fn outline(&self, mut tokens: Tokens) -> Type {
        let mut depth = 0;
        loop {
            depth += self
                .outer(tokens.clone())
                .filter(|at| self.word(*at) == "[")
                .count();
            if self.word(tokens.start) != "mapping" || tokens.is_empty() {
                break;
            }
            let inside = self.inside(tokens.start + 1);
            (depth, tokens) = (depth + 1, self.find(inside.clone(), &[">"]) + 1..inside.end);
        }
        let mut end = tokens.start + 1;
        while end < tokens.end && self.word(end) == "." {
            end += 2;
        }
        let path = canonical(&self.joined(tokens.start..end)).to_owned();
        Type { path, depth }
    }

    /// Reads the fields of a struct.
    pub(super) fn fields(&mut self, header: Tokens) {
        let (name, mut fields) = (self.word(header.start + 1), self.inside(header.end));
        while !fields.is_empty() {
            let end = self.find(fields.clone(), &[";"]);
            let key = member_path(self.contract_name(), Some(name), self.word(end - 1));
            self.flow
                .members
                .insert(key, self.outline(fields.start..end));
            fields.start = end + 1;
        }
    }

    /// Returns the names that follow a type in a function, each with that type.
    pub(super) fn declared(&self, tokens: Tokens) -> HashMap<&'a str, Option<Type>> {
        let mut declared = HashMap::new();
        for at in tokens {
            let (before, name) = (self.word(at - 1), self.word(at));
            let is_keyword = matches!(
                before,
                "return" | "else" | "delete" | "new" | "emit" | "revert" | "let" | "do"
            );
            let is_declared = (before == "]" || (is_name(before) && !is_keyword))
                && is_name(name)
                && matches!(self.word(at + 1), "," | ")" | ";" | "=");
            if is_declared {
                let end = at - usize::from(LOCATIONS.contains(&before));
                let found = self
                    .start_of_path(end)
                    .map(|start| self.outline(start..end));
                let known = declared.entry(name).or_insert_with(|| found.clone());
                known.take_if(|known| Some(&*known) != found.as_ref());
            }
        }
        declared
    }

    /// Returns the start of the names, dots and indexes that end before a token.
    pub(super) fn start_of_path(&self, end: usize) -> Option<usize> {
        let mut depth = 0_usize;
        for at in (end.saturating_sub(PATH_MAX).max(1)..end).rev() {
            match self.word(at) {
                "]" => depth += 1,
                "[" => depth = depth.checked_sub(1)?,
                _ if depth > 0 => {}
                "." => {}
                word if !is_name(word) => return None,
                _ if self.word(at - 1) != "." => return Some(at),
                _ => {}
            }
        }
        None
    }

    /// Returns the variable that some tokens are, unless they are another expression.
    pub(super) fn path(&self, tokens: Tokens) -> Option<Variable> {
        let mut path: Vec<(String, usize)> = Vec::new();
        for at in self.outer(tokens) {
            match self.word(at) {
                "[" if self.find(self.inside(at), &[":"]) == self.skip(at) - 1 => {
                    path.last_mut()?.1 += 1;
                }
                "." => {}
                word if is_name(word) => path.push((word.to_owned(), 0)),
                _ => return None,
            }
        }
        let local = match self.locals.get(path.first()?.0.as_str()) {
            Some(local) => Some(local.clone()?),
            None => None,
        };
        Some(Variable { local, path })
    }
}
