//! Reads the declarations of a source into its [`Flow`]; [`statements`] reads their bodies.
//!
//! The text has compiled, so keywords and brackets are enough. Any other text gives some flow, too.

mod statements;
mod types;

use super::flow::{Call, Contract, Flow, Function, Kind, Node, RETURN, Type, Visibility};
use crate::outline::{CONSTRUCTOR, FALLBACK, RECEIVE, Token, tokens};
use std::{collections::HashMap, mem, ops::Range};

/// The words in a function's header that invoke nothing.
const SPECIFIERS: [&str; 11] = [
    "constant", "external", "internal", "override", "payable", "private", "public", "pure",
    "returns", "view", "virtual",
];

/// A range of tokens.
type Tokens = Range<usize>;

#[derive(Default)]
struct Parser<'a> {
    tokens: Vec<Token<'a>>,
    /// For each token, the index after it, or after the bracket that closes it.
    after: Vec<usize>,
    flow: Flow,
    /// The nodes that the next one follows.
    open: Vec<usize>,
    /// The `continue` statements of the current loop.
    continued: Vec<usize>,
    unit: usize,
    contract: Option<usize>,
    /// The variables of the current function; without a type if two have one name.
    locals: HashMap<&'a str, Option<Type>>,
    /// The original of each name that an import has given.
    aliases: HashMap<&'a str, &'a str>,
    depth: usize,
}

impl Flow {
    pub(crate) fn new(text: &str) -> Self {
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
        let all = 0..tokens.len();
        let mut parser = Parser {
            tokens,
            after,
            ..Parser::default()
        };
        parser.declarations(all);
        parser.flow
    }
}

fn is_name(token: &str) -> bool {
    token.starts_with(|first: char| first.is_ascii_alphabetic() || matches!(first, '_' | '$'))
}

impl<'a> Parser<'a> {
    fn word(&self, at: usize) -> &'a str {
        self.tokens.get(at).map_or("", |(_, word)| word)
    }

    /// Returns a name as its declaration has it.
    fn original(&self, at: usize) -> &'a str {
        let word = self.word(at);
        self.aliases.get(word).copied().unwrap_or(word)
    }

    /// Returns the text of a string without escapes, if the tokens are just that.
    fn text(&self, tokens: &Tokens) -> Option<String> {
        let quoted = self.word(tokens.start).strip_prefix(['"', '\''])?;
        let text = quoted.strip_suffix(['"', '\''])?;
        (tokens.len() == 1 && !text.contains('\\')).then(|| text.to_owned())
    }

    /// Returns the index after a token, or after all that its bracket encloses.
    fn skip(&self, at: usize) -> usize {
        self.after.get(at).copied().unwrap_or(at + 1)
    }

    /// Returns the tokens that a bracket encloses.
    fn inside(&self, bracket: usize) -> Tokens {
        bracket + 1..self.skip(bracket) - 1
    }

    /// Returns the indexes of the tokens that are in no bracket.
    fn outer(&self, tokens: Tokens) -> impl Iterator<Item = usize> + use<'_, 'a> {
        let all = std::iter::successors(Some(tokens.start), |at| Some(self.skip(*at)));
        all.take_while(move |at| *at < tokens.end)
    }

    /// Returns the index of the first of some words that is in no bracket, or the end.
    fn find(&self, tokens: Tokens, words: &[&str]) -> usize {
        let end = tokens.end;
        let found = self
            .outer(tokens)
            .find(|at| words.contains(&self.word(*at)));
        found.unwrap_or(end)
    }

    /// Splits a list at its commas.
    fn items(&self, mut tokens: Tokens) -> Vec<Tokens> {
        let mut items = Vec::new();
        while !tokens.is_empty() {
            let comma = self.find(tokens.clone(), &[","]);
            items.push(tokens.start..comma);
            tokens.start = comma + 1;
        }
        items
    }

    /// Returns the bytes of some tokens; for none, the place after the token before them.
    fn bytes(&self, tokens: &Tokens) -> Range<usize> {
        let last = tokens.end.min(self.tokens.len()).checked_sub(1);
        let end = last.map_or(0, |last| self.tokens[last].0 + self.word(last).len());
        let first = self.tokens.get(tokens.start);
        first.map_or(end, |(start, _)| end.min(*start))..end
    }

    /// Adds a node that follows the open ones.
    fn add(&mut self, kind: Kind, tokens: &Tokens, parent: Option<usize>) -> usize {
        let index = self.flow.nodes.len();
        self.lead_to(index);
        self.flow.nodes.push(Node {
            kind,
            bytes: self.bytes(tokens),
            parent,
            unit: self.unit,
            contract: self.contract,
            next: Vec::new(),
            calls: Vec::new(),
            reason: None,
        });
        self.open.push(index);
        index
    }

    /// Adds the first node of a unit.
    fn begin(&mut self, kind: Kind, tokens: &Tokens, parent: Option<usize>) -> usize {
        self.open.clear();
        self.unit = self.flow.nodes.len();
        self.add(kind, tokens, parent)
    }

    /// Gives the open nodes an edge, after which none is open.
    fn lead_to(&mut self, target: usize) {
        for from in mem::take(&mut self.open) {
            self.flow.nodes[from].next.push(target);
        }
    }

    /// Sets the end of a node, which is known once its parts are read.
    fn end(&mut self, node: usize, end: usize) {
        let byte = self.bytes(&(end..end)).end;
        let bytes = &mut self.flow.nodes[node].bytes;
        bytes.end = byte.max(bytes.start);
    }

    /// Reads the declarations of a file or a contract.
    fn declarations(&mut self, mut tokens: Tokens) {
        while !tokens.is_empty() {
            let (start, first) = (tokens.start, self.word(tokens.start));
            let ends: &[&str] = match first {
                "import" | "using" => &[";"],
                _ => &[";", "{", "="],
            };
            let stop = self.find(tokens.clone(), ends);
            tokens.start = self.skip(stop);
            match (first, self.word(stop)) {
                ("import", _) => self.import(start..stop),
                ("using", _) => self.operators(start..stop),
                ("struct", "{") => self.fields(start..stop),
                ("abstract" | "contract" | "interface" | "library", "{") => {
                    self.contract(start..stop);
                }
                ("function" | "modifier" | CONSTRUCTOR | FALLBACK | RECEIVE, "{") => {
                    self.function(start..stop);
                }
                (_, "=") => {
                    tokens.start = self.find(stop..tokens.end, &[";"]) + 1;
                    self.variable(start..stop, stop + 1..tokens.start);
                }
                (_, ";")
                    if !matches!(first, "function" | "modifier" | "event" | "error" | "type") =>
                {
                    self.variable(start..stop, 0..0);
                }
                _ => {}
            }
        }
    }

    fn import(&mut self, tokens: Tokens) {
        let list = self.inside(self.find(tokens, &["{"]));
        for item in self.items(list).into_iter().filter(|item| item.len() == 3) {
            self.aliases
                .insert(self.word(item.end - 1), self.word(item.start));
        }
    }

    fn operators(&mut self, tokens: Tokens) {
        let bound = tokens.filter(|at| self.word(at + 1) == "as");
        let names: Vec<_> = bound.map(|at| self.word(at).to_owned()).collect();
        self.flow.operators.extend(names);
    }

    fn contract(&mut self, header: Tokens) {
        if self.contract.is_some() {
            return;
        }
        let keyword = header.start + usize::from(self.word(header.start) == "abstract");
        let list = self.find(header.clone(), &["is"]) + 1..header.end;
        let base = |item: Tokens| {
            self.original(self.find(item, &["(", "layout"]) - 1)
                .to_owned()
        };
        let bases = self.items(list.clone()).into_iter().map(base).collect();
        self.contract = Some(self.flow.contracts.len());
        self.flow.contracts.push(Contract {
            name: self.word(keyword + 1).to_owned(),
            is_library: self.word(keyword) == "library",
            bases,
            getters: Vec::new(),
        });
        if self.find(list.clone(), &["("]) < list.end {
            let node = self.begin(Kind::Bases, &list, None);
            self.expression(list, node, false);
            self.lead_to(RETURN);
        }
        self.declarations(self.inside(header.end));
        self.contract = None;
    }

    /// Reads a variable; `value` has its semicolon.
    fn variable(&mut self, header: Tokens, value: Tokens) {
        if header.is_empty() {
            return;
        }
        let name = self.word(header.end - 1).to_owned();
        let is_constant = self.find(header.clone(), &["constant"]) < header.end;
        if is_constant && let Some(text) = self.text(&(value.start..value.end.saturating_sub(1))) {
            self.flow.texts.push((name.clone(), text));
        }
        let Some(contract) = self.contract else {
            return;
        };
        let key = (self.flow.contracts[contract].name.clone(), name.clone());
        self.flow.members.insert(key, self.outline(header.clone()));
        if self.find(header.clone(), &["public"]) < header.end {
            self.flow.contracts[contract].getters.push(name);
        }
        if !value.is_empty() && !is_constant {
            let node = self.begin(Kind::Initializer, &(header.start..value.end), None);
            self.expression(value, node, false);
            self.lead_to(RETURN);
        }
    }

    fn function(&mut self, header: Tokens) {
        let (kind, name) = match (self.word(header.start), self.word(header.start + 1)) {
            // Before Solidity 0.6.
            ("function", "(") => (Kind::Function, FALLBACK),
            ("function", name) => (Kind::Function, name),
            ("modifier", name) => (Kind::Modifier, name),
            (keyword, _) => (Kind::Function, keyword),
        };
        let whole = header.start..self.skip(header.end);
        self.locals = self.declared(header.start + 2..whole.end);
        let unit = self.begin(kind, &whole, None);
        let list = self.find(header.clone(), &["("]);
        let has_list = list <= header.start + 2 && list < header.end;
        let parameters = self.items(if has_list { self.inside(list) } else { 0..0 });
        let has = |word| self.find(header.clone(), &[word]) < header.end;
        let visibility = [
            ("private", Visibility::Private),
            ("public", Visibility::Public),
            ("external", Visibility::External),
        ];
        let visibility = visibility.into_iter().find(|(word, _)| has(*word));
        let function = Function {
            name: name.to_owned(),
            first: parameters.first().map(|first| self.outline(first.clone())),
            parameters: parameters
                .into_iter()
                .map(|item| self.type_of(item))
                .collect(),
            visibility: visibility.map_or(Visibility::Internal, |(_, visibility)| visibility),
            unit,
        };
        self.flow.functions.push(function);
        if kind == Kind::Function && self.invocations(self.skip(list)..header.end, unit) {
            let before = self.open.clone();
            self.add(Kind::Skipped, &(header.end..header.end), Some(unit));
            self.lead_to(RETURN);
            self.open = before;
        }
        self.block(self.inside(header.end), unit);
        self.lead_to(RETURN);
        self.locals.clear();
    }

    /// Reads the modifiers and base constructors in a header. Returns whether there are any.
    fn invocations(&mut self, header: Tokens, function: usize) -> bool {
        let is_invoked = |at: &usize| {
            let word = self.word(*at);
            is_name(word) && !SPECIFIERS.contains(&word) && self.word(at + 1) != "."
        };
        let names: Vec<_> = self.outer(header).filter(is_invoked).collect();
        for &at in &names {
            let is_qualified = self.word(at - 1) == ".";
            let has_list = self.word(at + 1) == "(";
            let start = if is_qualified { at - 2 } else { at };
            let end = if has_list { self.skip(at + 1) } else { at + 1 };
            let node = self.add(Kind::Invocation, &(start..end), Some(function));
            let arguments = at + 2..end - 1;
            let call = Call {
                name: self.word(at).to_owned(),
                qualifier: is_qualified.then(|| self.original(start).to_owned()),
                arguments: Some(self.items(arguments.clone()).len()),
                receiver: None,
                first: None,
                is_optional: false,
            };
            self.flow.nodes[node].calls.push(call);
            self.expression(arguments, node, false);
        }
        !names.is_empty()
    }
}
