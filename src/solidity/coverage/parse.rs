//! Reads the declarations of a source into its [`Flow`]; [`statements`] reads their bodies.

mod assembly;
mod statements;
mod types;

use super::flow::{
    Attachment, Call, Contract, Flow, Function, Kind, Node, RETURN, Type, Visibility, member_path,
};
use crate::syntax::{Declaration, Syntax, Tokens};
use std::{collections::HashMap, mem, ops::Deref};

/// The words in a function's header that invoke nothing.
const SPECIFIERS: [&str; 11] = [
    "constant", "external", "internal", "override", "payable", "private", "public", "pure",
    "returns", "view", "virtual",
];

#[derive(Default)]
struct Parser<'a> {
    syntax: Syntax<'a>,
    flow: Flow,
    /// The nodes that the next one follows.
    open: Vec<usize>,
    /// The `continue` statements of the current loop.
    continued: Vec<usize>,
    unit: usize,
    contract: Option<usize>,
    /// The variables of the current function; without a type if two have one name.
    locals: HashMap<&'a str, Option<Type>>,
    assembly: assembly::Assembly<'a>,
    depth: usize,
}

impl<'a> Deref for Parser<'a> {
    type Target = Syntax<'a>;

    fn deref(&self) -> &Syntax<'a> {
        &self.syntax
    }
}

impl Flow {
    pub(crate) fn new(text: &str) -> Self {
        let syntax = Syntax::new(text);
        let all = syntax.all();
        let mut parser = Parser {
            syntax,
            ..Parser::default()
        };
        parser.declare(all.clone());
        let mut types =
            all.filter(|at| parser.word(*at) == "function" && parser.word(at + 1) == "(");
        parser.flow.stores_functions = types.any(|at| {
            let around = parser.flow.node_at(&parser.bytes(&(at..at + 1)));
            around.is_none_or(|node| parser.flow.nodes[node].kind == Kind::Initializer)
        });
        parser.flow
    }
}

fn is_name(token: &str) -> bool {
    token.starts_with(|first: char| first.is_ascii_alphabetic() || matches!(first, '_' | '$'))
}

impl Parser<'_> {
    fn joined(&self, tokens: Tokens) -> String {
        tokens.map(|at| self.word(at)).collect()
    }

    fn contract_name(&self) -> Option<&str> {
        Some(&self.flow.contracts[self.contract?].name)
    }

    /// Returns the text of a string without escapes, if the tokens are just that.
    fn text(&self, tokens: &Tokens) -> Option<String> {
        let quoted = self.word(tokens.start).strip_prefix(['"', '\''])?;
        let text = quoted.strip_suffix(['"', '\''])?;
        (tokens.len() == 1 && !text.contains('\\')).then(|| text.to_owned())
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
            local_calls: Vec::new(),
            clauses: Vec::new(),
            is_operand: false,
            is_jumped_to: false,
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
    fn declare(&mut self, tokens: Tokens) {
        for declaration in self.declarations(tokens) {
            match declaration {
                Declaration::Import(_) => {}
                Declaration::Using(tokens) => self.attachments(tokens),
                Declaration::Struct(header) => self.fields(header),
                Declaration::Contract(header, keyword) => self.contract(header, keyword),
                Declaration::Function(header) => self.function(header),
                Declaration::Variable(header, value) => self.variable(header, value),
            }
        }
    }

    fn attachments(&mut self, tokens: Tokens) {
        let start = tokens.start + 1;
        let is_global = self.word(tokens.end - 1) == "global";
        let is_library = self.word(start) != "{";
        let list = if is_library {
            start..self.find(tokens, &["for"])
        } else {
            self.inside(start)
        };
        for item in self.items(list) {
            let end = self.find(item.clone(), &["as"]);
            self.flow.attachments.push(Attachment {
                path: self.joined(item.start..end),
                is_library,
                is_operator: end < item.end,
                is_global,
            });
        }
    }

    fn contract(&mut self, header: Tokens, keyword: usize) {
        if self.contract.is_some() {
            return;
        }
        let list = self.find(header.clone(), &["is"]) + 1..header.end;
        self.contract = Some(self.flow.contracts.len());
        self.flow.contracts.push(Contract {
            name: self.word(keyword + 1).to_owned(),
            is_library: self.word(keyword) == "library",
            getters: Vec::new(),
        });
        if self.find(list.clone(), &["("]) < list.end {
            let node = self.begin(Kind::Bases, &list, None);
            self.expression(list, node, false);
            self.lead_to(RETURN);
        }
        self.declare(self.inside(header.end));
        self.contract = None;
    }

    /// Reads a variable; `value` has its semicolon.
    fn variable(&mut self, header: Tokens, value: Tokens) {
        if header.is_empty() {
            return;
        }
        let name = self.word(header.end - 1).to_owned();
        let is_constant = self.find(header.clone(), &["constant"]) < header.end;
        let Some(contract) = self.contract else {
            return;
        };
        let key = member_path(self.contract_name(), None, &name);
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
        let (name, _) = self.function_name(header.start);
        let kind = match self.word(header.start) {
            "modifier" => Kind::Modifier,
            _ => Kind::Function,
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
            let start = self.start_of_path(at + 1).unwrap_or(at);
            let has_list = self.word(at + 1) == "(";
            let end = if has_list { self.skip(at + 1) } else { at + 1 };
            let node = self.add(Kind::Invocation, &(start..end), Some(function));
            let arguments = at + 2..end - 1;
            let call = Call {
                name: self.word(at).to_owned(),
                at: self.bytes(&(at..at + 1)).start,
                qualifier: (start < at).then(|| self.joined(start..at - 1)),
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
