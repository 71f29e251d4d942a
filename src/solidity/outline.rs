//! Finds the contracts and functions in the text of a Solidity file.

use crate::{
    coverage::Flow,
    syntax::{Declaration, Syntax, Token, Tokens},
};
use std::{
    collections::{HashMap, HashSet},
    ops::Range,
    sync::OnceLock,
};

/// A compiled file.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) path: String,
    pub(crate) text: String,
    /// The names of contracts and libraries, with their byte offsets.
    pub(crate) contracts: Vec<(String, usize)>,
    /// The functions and modifiers that have a body, in order.
    pub(crate) functions: Vec<Function>,
    /// The original of each name that an import has replaced.
    aliases: HashMap<String, String>,
    flow: OnceLock<Flow>,
}

/// A function or a modifier.
#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) name: String,
    pub(crate) owner: Owner,
    /// Its bytes, from the keyword to the last brace.
    pub(crate) range: Range<usize>,
    /// The tokens after its name, and the originals of imported names among them. They include
    /// every function and modifier that it calls by name.
    pub(crate) mentions: HashSet<String>,
}

/// The scope that declares a function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    File,
    Contract,
    Library(String),
}

impl Source {
    pub(crate) fn new(path: &str, text: String) -> Self {
        let (mut contracts, mut functions) = (Vec::new(), Vec::new());
        let syntax = Syntax::new(&text);
        let declarations = syntax.declarations(syntax.all());
        let aliases = aliases(&syntax, &declarations);
        let mut add = |owner: &Owner, declaration| {
            if let Declaration::Function(header) = declaration {
                functions.push(function(&syntax, &header, owner, &aliases));
            }
        };
        for declaration in declarations {
            let Declaration::Contract(header, keyword) = declaration else {
                add(&Owner::File, declaration);
                continue;
            };
            let name = syntax.word(keyword + 1).to_owned();
            let owner = match syntax.word(keyword) {
                "interface" => continue,
                "library" => Owner::Library(name.clone()),
                _ => Owner::Contract,
            };
            contracts.push((name, syntax.bytes(&header).start));
            for member in syntax.declarations(syntax.inside(header.end)) {
                add(&owner, member);
            }
        }
        Self {
            path: crate::printable(without_project(path)),
            text,
            contracts,
            functions,
            aliases,
            flow: OnceLock::new(),
        }
    }

    /// Returns its rough size in memory, bytes.
    pub(crate) fn bytes(&self) -> usize {
        const OUTLINE_PER_BYTE: usize = 4;
        self.text.len() * OUTLINE_PER_BYTE + self.flow.get().map_or(0, Flow::bytes)
    }

    /// Returns its statements and branches, which are read at the first call.
    pub(crate) fn flow(&self) -> &Flow {
        self.flow.get_or_init(|| Flow::new(&self.text))
    }

    /// Returns a word as the imported file has it.
    pub(crate) fn original<'w>(&'w self, word: &'w str) -> &'w str {
        self.aliases.get(word).map_or(word, String::as_str)
    }

    /// Returns the name of the contract or library that declares one of its functions.
    pub(crate) fn contract_of(&self, function: &Function) -> Option<&str> {
        let (name, _) = self
            .contracts
            .iter()
            .rfind(|(_, at)| *at < function.range.start)?;
        (function.owner != Owner::File).then_some(name)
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
        let syntax = Syntax::new(text);
        let brace = syntax.find(syntax.all(), &["{"]);
        let body = syntax.tokens.iter().skip(brace + 1);
        body.map(|(at, token)| (start + at, *token)).collect()
    }

    /// Returns the line of a byte, from 1.
    pub(crate) fn line(&self, byte: usize) -> usize {
        let before = self.text.bytes().take(byte);
        1 + before.filter(|byte| *byte == b'\n').count()
    }
}

/// Removes the prefix that Hardhat and Truffle put before the paths of the project.
pub(crate) fn without_project(path: &str) -> &str {
    let own = ["project/", "project:/"].map(|prefix| path.strip_prefix(prefix));
    own.into_iter().flatten().next().unwrap_or(path)
}

fn aliases(syntax: &Syntax<'_>, declarations: &[Declaration]) -> HashMap<String, String> {
    let mut aliases = HashMap::new();
    for declaration in declarations {
        if let Declaration::Import(tokens) = declaration {
            let list = syntax.inside(syntax.find(tokens.clone(), &["{"]));
            for item in syntax
                .items(list)
                .into_iter()
                .filter(|item| item.len() == 3)
            {
                let [original, alias] = [item.start, item.end - 1].map(|at| syntax.word(at));
                aliases.insert(alias.to_owned(), original.to_owned());
            }
        }
    }
    aliases
}

fn function(
    syntax: &Syntax<'_>,
    header: &Tokens,
    owner: &Owner,
    aliases: &HashMap<String, String>,
) -> Function {
    let (name, rest) = syntax.function_name(header.start);
    let end = syntax.skip(header.end);
    let words = (rest..end).map(|at| syntax.word(at));
    let originals = words.clone().filter_map(|word| aliases.get(word).cloned());
    Function {
        name: name.to_owned(),
        owner: owner.clone(),
        range: syntax.bytes(&(header.start..end)),
        mentions: words.map(str::to_owned).chain(originals).collect(),
    }
}
