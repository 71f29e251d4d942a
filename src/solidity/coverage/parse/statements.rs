//! Reads statements, and the calls and `?:` of their expressions.

use super::{Parser, is_name};
use crate::{
    coverage::flow::{AGAIN, Call, DONE, Kind, RETURN, Reason},
    syntax::Tokens,
};
use std::mem;

/// The limit on the nesting of statements and brackets. What is deeper counts as a part of its statement.
pub(super) const DEPTH_MAX: usize = 300;

impl Parser<'_> {
    pub(super) fn block(&mut self, mut tokens: Tokens, parent: usize) {
        while !tokens.is_empty() {
            tokens.start = self.statement(tokens.clone(), parent);
        }
    }

    /// Reads the first statement of some tokens, and returns the index after it.
    fn statement(&mut self, tokens: Tokens, parent: usize) -> usize {
        let start = tokens.start;
        if tokens.is_empty() || self.depth >= DEPTH_MAX {
            return tokens.end.max(start);
        }
        self.depth += 1;
        let end = match (self.word(start), self.word(start + 1)) {
            ("{", _) => {
                self.block(self.inside(start), parent);
                self.skip(start)
            }
            ("unchecked", "{") => self.statement(start + 1..tokens.end, parent),
            ("if", "(") => self.condition(tokens, parent),
            ("for" | "while", "(") | ("do", _) => self.repetition(tokens, parent),
            ("try", _) => self.attempt(tokens, parent),
            ("assembly", _) => self.assembly(tokens, parent),
            _ => self.simple(tokens, parent),
        };
        self.depth -= 1;
        end
    }

    /// Reads a statement that ends with its semicolon.
    fn simple(&mut self, tokens: Tokens, parent: usize) -> usize {
        let (start, end) = (tokens.start, self.find(tokens, &[";"]) + 1);
        let (first, second) = (self.word(start), self.word(start + 1));
        let kind = match (first, second) {
            ("require" | "assert", "(") => Kind::Check,
            ("_", ";") => Kind::Placeholder,
            ("revert", _) if second == "(" || is_name(second) => Kind::Revert,
            ("selfdestruct", "(") => Kind::Ending,
            _ => Kind::Plain,
        };
        let node = self.add(kind, &(start..end), Some(parent));
        self.expression(start..end, node, false);
        match (kind, first) {
            (Kind::Check, _) => {
                let before = self.open.clone();
                let failed = self.add(Kind::Failure, &(end..end), Some(node));
                self.flow.nodes[failed].reason = self.reason(start..end);
                self.open = before;
                let passed = self.add(Kind::Side, &(end..end), Some(node));
                self.flow.forks.push(vec![passed, failed]);
            }
            (Kind::Revert, _) => {
                self.flow.nodes[node].reason = self.reason(start..end);
                self.open.clear();
            }
            (_, "return") => self.lead_to(RETURN),
            (_, "break") => self.lead_to(DONE),
            (_, "continue") => self.continued.append(&mut self.open),
            _ => {}
        }
        end
    }

    /// Returns what a check or a `revert` reverts with, if that is a plain string, a name, or a custom error.
    fn reason(&self, statement: Tokens) -> Option<Reason> {
        let list = statement.start + 1;
        let given = match (self.word(statement.start), self.word(list)) {
            ("assert", _) => return Some(Reason::Assertion),
            ("require", _) => self
                .items(self.inside(list))
                .into_iter()
                .nth(1)
                .unwrap_or_default(),
            (_, "(") => self.inside(list),
            _ => list..statement.end,
        };
        if given.is_empty() {
            return Some(Reason::Silent);
        }
        if let Some(text) = self.text(&given) {
            return Some(Reason::Text(text));
        }
        if let Some(variable) = self.path(given.clone()) {
            let is_constant = variable.local.is_none();
            return is_constant.then(|| Reason::Constant(self.joined(given)));
        }
        let bracket = self.find(given.clone(), &["("]);
        // In a `require`, a function that returns a message looks like an error, whose name begins with a capital.
        let name = self.word(bracket - 1);
        let is_error =
            given.start == list || name.starts_with(|first: char| first.is_ascii_uppercase());
        let mut arguments = self.items(self.inside(bracket)).into_iter();
        (bracket < given.end && is_error).then(|| {
            let path = self.joined(given.start..bracket);
            match arguments.find_map(|argument| self.text(&argument)) {
                Some(text) => Reason::Labelled(path, text),
                None => Reason::Named(path),
            }
        })
    }

    /// Reads the statement that is a side of a fork, and returns the side with the index after it.
    fn side(&mut self, tokens: Tokens, parent: usize) -> (usize, usize) {
        let side = self.add(Kind::Side, &tokens, Some(parent));
        let end = self.statement(tokens, side);
        self.end(side, end);
        (side, end)
    }

    fn condition(&mut self, tokens: Tokens, parent: usize) -> usize {
        let node = self.add(Kind::Plain, &tokens, Some(parent));
        self.expression(self.inside(tokens.start + 1), node, false);
        let before = self.open.clone();
        let (then, end) = self.side(self.skip(tokens.start + 1)..tokens.end, node);
        let mut after = mem::replace(&mut self.open, before);
        let has_else = end < tokens.end && self.word(end) == "else";
        let rest = if has_else {
            end + 1..tokens.end
        } else {
            end..end
        };
        let (otherwise, end) = self.side(rest, node);
        self.open.append(&mut after);
        self.flow.nodes[if has_else { otherwise } else { then }].is_jumped_to = true;
        self.flow.forks.push(vec![then, otherwise]);
        self.end(node, end);
        end
    }

    fn attempt(&mut self, tokens: Tokens, parent: usize) -> usize {
        let node = self.add(Kind::Plain, &tokens, Some(parent));
        // The braces of a call's options have a colon after their first word.
        let block = |parser: &Self, from: usize| {
            let mut outer = parser.outer(from..tokens.end);
            let found = outer.find(|at| parser.word(*at) == "{" && parser.word(at + 2) != ":");
            found.unwrap_or(tokens.end)
        };
        let mut start = block(self, tokens.start);
        self.expression(tokens.start + 1..start, node, false);
        let (before, mut after, mut sides) = (self.open.clone(), Vec::new(), Vec::new());
        let end = loop {
            self.open.clone_from(&before);
            let (side, end) = self.side(start..tokens.end, node);
            sides.push(side);
            after.append(&mut self.open);
            if end >= tokens.end || self.word(end) != "catch" {
                break end;
            }
            start = block(self, end);
        };
        self.open = after;
        self.flow.nodes[node].clauses.clone_from(&sides);
        self.flow.forks.push(sides);
        self.end(node, end);
        end
    }

    fn repetition(&mut self, tokens: Tokens, parent: usize) -> usize {
        let node = self.add(Kind::Loop, &tokens, Some(parent));
        let (keyword, list) = (self.word(tokens.start), tokens.start + 1);
        let (mut test, mut step) = (self.inside(list), 0..0);
        if keyword == "for" {
            let first = self.find(test.clone(), &[";"]);
            let second = self.find(first + 1..test.end, &[";"]);
            self.expression(test.start..first, node, false);
            (test, step) = (first + 1..second, second + 1..test.end);
        }
        let start = if keyword == "do" { list } else { test.start };
        self.iterations(node, &(start..tokens.end), |parser, iteration| {
            if keyword == "do" {
                let end = parser.statement(list..tokens.end, iteration);
                parser.open.append(&mut parser.continued);
                parser.expression(parser.inside(end + 1), iteration, true);
                parser.may_lead_to(DONE);
                return parser.skip(end + 1) + 1;
            }
            let is_endless =
                test.is_empty() || (test.len() == 1 && parser.word(test.start) == "true");
            parser.expression(test, iteration, false);
            parser.expression(step, iteration, true);
            if !is_endless {
                parser.may_lead_to(DONE);
            }
            parser.statement(parser.skip(list)..tokens.end, iteration)
        })
    }

    /// Adds the unit of a loop's iterations, whose nodes `read` adds. Both return the index after the loop.
    pub(super) fn iterations(
        &mut self,
        node: usize,
        tokens: &Tokens,
        read: impl FnOnce(&mut Self, usize) -> usize,
    ) -> usize {
        let before = mem::take(&mut self.open);
        let outer = (self.unit, mem::take(&mut self.continued));
        let iteration = self.begin(Kind::Iteration, tokens, Some(node));
        let end = read(self, iteration);
        self.open.append(&mut self.continued);
        self.lead_to(AGAIN);
        self.end(iteration, end);
        self.end(node, end);
        (self.unit, self.continued) = outer;
        let inner = &self.flow.nodes[iteration..];
        if inner
            .iter()
            .any(|inner| inner.unit == iteration && inner.next.contains(&RETURN))
        {
            self.open.clone_from(&before);
            self.add(Kind::Returned, &(end..end), Some(node));
            self.lead_to(RETURN);
        }
        self.open = before;
        end
    }

    /// Gives the open nodes an edge, and leaves them open.
    pub(super) fn may_lead_to(&mut self, target: usize) {
        let open = self.open.clone();
        self.lead_to(target);
        self.open = open;
    }

    /// Reads the calls and the `?:` of expressions that belong to a node.
    pub(super) fn expression(&mut self, tokens: Tokens, node: usize, is_optional: bool) {
        if self.depth >= DEPTH_MAX {
            return;
        }
        self.depth += 1;
        let (mut at, mut is_short) = (tokens.start, false);
        while at < tokens.end {
            let mut next = self.skip(at);
            match self.word(at) {
                "(" | "[" | "{" => self.expression(self.inside(at), node, is_optional || is_short),
                word @ ("&" | "|") => is_short |= self.word(next) == word,
                "," => is_short = false,
                "?" => next = self.choice(next..tokens.end, node, is_optional),
                word if is_name(word) => self.mention(at, node, is_optional || is_short),
                _ => {}
            }
            at = next;
        }
        self.depth -= 1;
    }

    /// Reads the sides that follow a `?`, and returns the index after them.
    fn choice(&mut self, tokens: Tokens, parent: usize, is_optional: bool) -> usize {
        let (end, mut nested) = (self.find(tokens.clone(), &[",", ";"]), 1);
        let colon = self.outer(tokens.start..end).find(|at| {
            nested += i32::from(self.word(*at) == "?") - i32::from(self.word(*at) == ":");
            nested == 0
        });
        let Some(colon) = colon else {
            return end;
        };
        let before = self.open.clone();
        let mut after = if is_optional {
            before.clone()
        } else {
            Vec::new()
        };
        let sides = [tokens.start..colon, colon + 1..end].map(|tokens| {
            self.open.clone_from(&before);
            let side = self.add(Kind::Side, &tokens, Some(parent));
            self.flow.nodes[side].is_operand = true;
            self.expression(tokens, side, false);
            after.append(&mut self.open);
            side
        });
        self.open = after;
        self.flow.nodes[sides[1]].is_jumped_to = true;
        self.flow.forks.push(sides.into());
        end
    }

    /// Notes a name that is called, or that may be a function as a value.
    fn mention(&mut self, at: usize, node: usize, is_optional: bool) {
        let before = |count| at.checked_sub(count).map_or("", |at| self.word(at));
        let name = self.word(at);
        let arguments = match self.word(at + 1) {
            "(" if matches!(before(1), "emit" | "new" | "revert") => return,
            "(" if self.word(at + 2) == "{" => Some(self.items(self.inside(at + 2)).len()),
            "(" => Some(self.items(self.inside(at + 1)).len()),
            ":" if matches!(before(1), "{" | ",") => return,
            "," | ")" | "]" | "}" | ";" | ":" if !self.locals.contains_key(name) => None,
            _ => return,
        };
        let first = arguments.and_then(|_| self.items(self.inside(at + 1)).into_iter().next());
        let has_dot = before(1) == ".";
        let start = has_dot.then(|| self.start_of_path(at - 1)).flatten();
        let call = Call {
            receiver: start.and_then(|start| self.path(start..at - 1)),
            first: first.and_then(|first| self.path(first)),
            name: name.to_owned(),
            at: self.bytes(&(at..at + 1)).start,
            qualifier: has_dot.then(|| start.map_or_default(|start| self.joined(start..at - 1))),
            arguments,
            is_optional: is_optional || arguments.is_none(),
        };
        self.flow.nodes[node].calls.push(call);
    }
}
