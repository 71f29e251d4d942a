//! Reads the types of variables, as far as they tell overloads apart.

use super::{Parser, is_name};
use crate::{
    coverage::flow::{Type, Variable},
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
    /// Returns the type of a parameter, without its location and the contract that declares it.
    pub(super) fn type_of(&self, parameter: Tokens) -> String {
        let words = parameter.filter(|at| self.word(*at) != "." && self.word(at + 1) != ".");
        let mut words: Vec<_> = words.map(|at| self.original(at)).collect();
        words.retain(|word| !LOCATIONS.contains(word));
        if words.len() > 1 && words.last().is_some_and(|last| is_name(last)) {
            words.pop();
        }
        words.into_iter().map(canonical).collect()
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
        let dots = if self.word(tokens.start + 1) == "." {
            2
        } else {
            0
        };
        let name = canonical(self.original(tokens.start + dots)).to_owned();
        Type { name, depth }
    }

    /// Reads the fields of a struct.
    pub(super) fn fields(&mut self, header: Tokens) {
        let (name, mut fields) = (self.word(header.start + 1), self.inside(header.end));
        self.flow.structs.push(name.to_owned());
        while !fields.is_empty() {
            let end = self.find(fields.clone(), &[";"]);
            let key = (name.to_owned(), self.word(end - 1).to_owned());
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
    fn start_of_path(&self, end: usize) -> Option<usize> {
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

    /// Returns the variable before a dot.
    pub(super) fn receiver(&self, dot: usize) -> Option<Variable> {
        self.path(self.start_of_path(dot)?..dot)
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
