//! Reads the statements of an `assembly` block.

use super::{Parser, is_name, statements::DEPTH_MAX};
use crate::{
    coverage::flow::{DONE, Kind, RETURN, Reason},
    syntax::Tokens,
};
use alloy::primitives::Selector;
use std::mem;

/// The instructions that end a frame with success.
const ENDINGS: [&str; 3] = ["return", "stop", "selfdestruct"];

/// The functions of a block, and the names that its nodes call.
#[derive(Default)]
pub(super) struct Assembly<'a> {
    functions: Vec<(&'a str, usize)>,
    calls: Vec<(usize, &'a str)>,
}

impl Parser<'_> {
    /// Reads a block, which is a statement itself, and returns the index after it.
    pub(super) fn assembly(&mut self, tokens: Tokens, parent: usize) -> usize {
        let brace = self.find(tokens.clone(), &["{"]);
        let whole = tokens.start..self.skip(brace);
        let can_end = whole.clone().any(|at| ENDINGS.contains(&self.word(at)));
        let node = self.add(
            if can_end { Kind::Ending } else { Kind::Plain },
            &whole,
            Some(parent),
        );
        self.flow.has_assembly = true;
        self.yul_block(brace, node);
        let Assembly { functions, calls } = mem::take(&mut self.assembly);
        for (caller, name) in calls {
            let units: Vec<_> = functions
                .iter()
                .filter(|(own, _)| *own == name)
                .map(|(_, unit)| *unit)
                .collect();
            self.flow.nodes[caller]
                .local_calls
                .extend((!units.is_empty()).then_some(units));
        }
        whole.end
    }

    /// Reads the block that a brace opens, and returns the index after it.
    fn yul_block(&mut self, brace: usize, parent: usize) -> usize {
        let (mut tokens, mut before) = (self.inside(brace), 0..0);
        self.depth += 1;
        while !tokens.is_empty() && self.depth < DEPTH_MAX {
            let end = self.yul_statement(tokens.clone(), &before, parent);
            before = mem::replace(&mut tokens.start, end)..end;
        }
        self.depth -= 1;
        self.skip(brace)
    }

    /// Reads the first statement of some tokens, which follows `before`, and returns the index after it.
    fn yul_statement(&mut self, tokens: Tokens, before: &Tokens, parent: usize) -> usize {
        let (start, first) = (tokens.start, self.word(tokens.start));
        match first {
            "{" => return self.yul_block(start, parent),
            "function" => return self.yul_function(tokens, parent),
            "if" | "switch" => return self.yul_fork(tokens, parent),
            "for" => return self.yul_loop(tokens, parent),
            _ if !is_name(first) => return start + 1,
            _ => {}
        }
        let mut end = self.yul_value(start + usize::from(first == "let"));
        while self.word(end) == "," {
            end = self.yul_value(end + 1);
        }
        if (self.word(end), self.word(end + 1)) == (":", "=") {
            end = self.yul_value(end + 2);
        }
        let kind = match first {
            "revert" | "invalid" => Kind::Revert,
            _ if ENDINGS.contains(&first) => Kind::Ending,
            _ => Kind::Plain,
        };
        let node = self.add(kind, &(start..end), Some(parent));
        self.yul_calls(start..end, node);
        match first {
            "leave" => self.lead_to(RETURN),
            "break" => self.lead_to(DONE),
            "continue" => self.continued.append(&mut self.open),
            "revert" => {
                self.flow.nodes[node].reason = self.stored_selector(before).map(Reason::Selector);
            }
            _ => {}
        }
        if kind != Kind::Plain {
            self.open.clear();
        }
        end
    }

    /// Returns the selector that a statement such as `mstore(0, 0x82b42900)` writes.
    fn stored_selector(&self, statement: &Tokens) -> Option<Selector> {
        let digits = self
            .word(statement.end.checked_sub(2)?)
            .strip_prefix("0x")?;
        let is_stored = self.word(statement.start) == "mstore"
            && self.word(statement.end.saturating_sub(3)) == ",";
        let (selector, rest) = digits.split_at_checked(8)?;
        let is_whole = matches!(rest.len(), 0 | 56) && rest.bytes().all(|digit| digit == b'0');
        selector.parse().ok().filter(|_| is_stored && is_whole)
    }

    /// Returns the index after a literal, a variable such as `data.offset`, or a call.
    fn yul_value(&self, start: usize) -> usize {
        let mut end = start
            + 1
            + usize::from(
                self.word(start) == "hex" && self.word(start + 1).starts_with(['"', '\'']),
            );
        while self.word(end) == "." {
            end += 2;
        }
        if self.word(end) == "(" {
            self.skip(end)
        } else {
            end
        }
    }

    fn yul_calls(&mut self, tokens: Tokens, node: usize) {
        let called = tokens.filter(|at| self.word(at + 1) == "(");
        let calls: Vec<_> = called.map(|at| (node, self.word(at))).collect();
        self.assembly.calls.extend(calls);
    }

    fn yul_function(&mut self, tokens: Tokens, parent: usize) -> usize {
        let brace = self.find(tokens.clone(), &["{"]);
        let outer = (
            self.unit,
            mem::take(&mut self.open),
            mem::take(&mut self.continued),
        );
        let unit = self.begin(
            Kind::Function,
            &(tokens.start..self.skip(brace)),
            Some(parent),
        );
        let name = self.word(tokens.start + 1);
        self.assembly.functions.push((name, unit));
        let end = self.yul_block(brace, unit);
        self.lead_to(RETURN);
        (self.unit, self.open, self.continued) = outer;
        end
    }

    /// Reads an `if` or a `switch`. Unless it has a `default`, its last side has no text.
    fn yul_fork(&mut self, tokens: Tokens, parent: usize) -> usize {
        let node = self.add(Kind::Plain, &tokens, Some(parent));
        let mut end = self.yul_value(tokens.start + 1);
        self.yul_calls(tokens.start + 1..end, node);
        let (before, mut after, mut sides) = (self.open.clone(), Vec::new(), Vec::new());
        loop {
            let keyword = self.word(end);
            let has_text = match self.word(tokens.start) {
                "if" => sides.is_empty(),
                _ => end < tokens.end && matches!(keyword, "case" | "default"),
            };
            let brace = self.find(end..tokens.end, &["{"]);
            self.open.clone_from(&before);
            let side = self.add(
                Kind::Side,
                &if has_text {
                    brace..self.skip(brace)
                } else {
                    end..end
                },
                Some(node),
            );
            if has_text {
                self.flow.nodes[side].is_jumped_to = self.word(tokens.start) == "if";
                end = self.yul_block(brace, side);
            }
            sides.push(side);
            after.append(&mut self.open);
            if !has_text || keyword == "default" {
                break;
            }
        }
        self.open = after;
        self.flow.forks.push(sides);
        self.end(node, end);
        end
    }

    /// Reads a `for`. As in Solidity, its first and its last part are no statements.
    fn yul_loop(&mut self, tokens: Tokens, parent: usize) -> usize {
        let node = self.add(Kind::Loop, &tokens, Some(parent));
        let test = self.skip(tokens.start + 1);
        let step = self.yul_value(test);
        self.yul_calls(tokens.start + 1..test, node);
        self.iterations(node, &(test..tokens.end), |parser, iteration| {
            parser.yul_calls(test..parser.skip(step), iteration);
            if !matches!(parser.word(test), "1" | "true" | "0x1" | "0x01") {
                parser.may_lead_to(DONE);
            }
            parser.yul_block(parser.skip(step), iteration)
        })
    }
}
