//! Resolves the types in a source to those of the ABI, through all files that a contract imports.

mod errors;
mod lineage;

use crate::{
    artifacts::Compiled,
    code_map::Span,
    outline::Source,
    syntax::{Syntax, Tokens},
};
use alloy::dyn_abi::DynSolType;
use alloy_json_abi::{InternalType, Param};
use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, HashMap, HashSet},
    ptr,
};

/// The limits on the nesting and on the parts of a type. A struct may contain itself.
const DEPTH_MAX: usize = 12;
const PARTS_MAX: usize = 2_000;

const QUOTES: [char; 2] = ['"', '\''];

/// Where a name is written or declared: a file, and maybe a contract in it.
#[derive(Clone, Copy)]
pub(crate) struct NameScope<'a> {
    pub(crate) source: &'a Source,
    pub(crate) contract: Option<&'a str>,
}

impl PartialEq for NameScope<'_> {
    fn eq(&self, other: &Self) -> bool {
        ptr::eq(self.source, other.source) && self.contract == other.contract
    }
}

impl<'a> From<&Span<'a>> for NameScope<'a> {
    fn from(span: &Span<'a>) -> Self {
        Self {
            source: span.source,
            contract: span.contract(),
        }
    }
}

pub(crate) enum Definition<'a> {
    /// A contract or an interface, with the words of its header, which name its bases.
    Contract(Vec<&'a str>),
    /// A user-defined value type.
    Elementary(&'a str),
    /// An imported name, with its original, and the file that has it.
    Alias(&'a str, Option<&'a Source>),
    /// The name that an import gives to a whole file.
    File(Option<&'a Source>),
    Enum(Vec<&'a str>),
    /// The words of each field, whose name is the last one.
    Struct(Vec<Vec<&'a str>>),
    /// The words of a constant's value, which may be the length of an array.
    Constant(Vec<&'a str>),
}

type Lineages<'a> = HashMap<(*const Source, Option<&'a str>), Option<Vec<NameScope<'a>>>>;
type Declared<'a> = (NameScope<'a>, Definition<'a>);

/// The declarations of a contract's sources, by name.
#[derive(Default)]
pub(crate) struct NamedTypes<'a> {
    declared: BTreeMap<&'a str, Vec<Declared<'a>>>,
    sources: Vec<&'a Source>,
    /// For each file, those that it imports with all their names.
    included: HashMap<*const Source, Vec<&'a Source>>,
    parts: Cell<usize>,
    lineages: RefCell<Lineages<'a>>,
}

impl<'a> NamedTypes<'a> {
    pub(crate) fn of(contract: &'a Compiled) -> Self {
        Self::new(contract.derived().sources().map(AsRef::as_ref).collect())
    }

    pub(crate) fn new(sources: Vec<&'a Source>) -> Self {
        let mut types = Self {
            sources: sources.clone(),
            ..Self::default()
        };
        for source in sources {
            let syntax = Syntax::new(&source.text);
            types.read(
                &syntax,
                syntax.all(),
                NameScope {
                    source,
                    contract: None,
                },
            );
        }
        types
    }

    fn read(&mut self, syntax: &Syntax<'a>, tokens: Tokens, scope: NameScope<'a>) {
        let words = |tokens: Tokens| tokens.map(|at| syntax.word(at)).collect::<Vec<_>>();
        for at in syntax.outer(tokens.clone()) {
            let (mut name, find) = (syntax.word(at + 1), |word| {
                syntax.find(at..tokens.end, &[word])
            });
            let definition = match syntax.word(at) {
                "contract" | "interface" | "library" if scope.contract.is_none() => {
                    self.read(
                        syntax,
                        syntax.inside(find("{")),
                        NameScope {
                            contract: Some(name),
                            ..scope
                        },
                    );
                    // The arguments of bases are left out, but the expression of a layout is whole.
                    let end = find("{");
                    let layout = syntax.find(at + 2..end, &["layout"]);
                    let rest = syntax.find(layout..end, &["is"]);
                    let header = syntax
                        .outer(at + 2..layout)
                        .chain(layout..rest)
                        .chain(syntax.outer(rest..end));
                    Definition::Contract(header.map(|at| syntax.word(at)).collect())
                }
                "type" if syntax.word(at + 2) == "is" => {
                    Definition::Elementary(syntax.word(at + 3))
                }
                "enum" => Definition::Enum(
                    words(syntax.inside(at + 2))
                        .into_iter()
                        .step_by(2)
                        .collect(),
                ),
                "struct" => {
                    let body = words(syntax.inside(at + 2));
                    let fields = body
                        .split(|word| *word == ";")
                        .filter(|field| !field.is_empty());
                    Definition::Struct(fields.map(<[_]>::to_vec).collect())
                }
                "constant" => {
                    let sign = find("=");
                    name = syntax.word(sign - 1);
                    Definition::Constant(words(sign + 1..find(";")))
                }
                "import" => {
                    self.read_import(syntax, at + 1..find(";"), scope);
                    continue;
                }
                _ => continue,
            };
            self.declared
                .entry(name)
                .or_default()
                .push((scope, definition));
        }
    }

    fn read_import(&mut self, syntax: &Syntax<'a>, tokens: Tokens, scope: NameScope<'a>) {
        let path = tokens
            .clone()
            .find_map(|at| syntax.word(at).strip_prefix(QUOTES)?.strip_suffix(QUOTES));
        let file = path.and_then(|path| imported_file(&self.sources, scope.source, path));
        let mut declare = |at, definition| {
            self.declared
                .entry(syntax.word(at))
                .or_default()
                .push((scope, definition));
        };
        let keyword = syntax.find(tokens.clone(), &["as"]);
        if syntax.word(tokens.start) == "{" {
            for item in syntax.items(syntax.inside(tokens.start)) {
                declare(
                    item.end - 1,
                    Definition::Alias(syntax.word(item.start), file),
                );
            }
        } else if keyword < tokens.end {
            declare(keyword + 1, Definition::File(file));
        } else {
            self.included
                .entry(ptr::from_ref(scope.source))
                .or_default()
                .extend(file);
        }
    }

    /// Returns each enum's members, by its name in an ABI and by that in a resolved type.
    pub(crate) fn enums(&self) -> Vec<(String, &[&'a str])> {
        let mut enums = Vec::new();
        for (name, all) in &self.declared {
            for (scope, definition) in all {
                if let Definition::Enum(members) = definition {
                    enums.extend(
                        [scope.contract, self.qualifier(name, scope)].map(|qualifier| {
                            (
                                qualifier.map_or_else(
                                    || (*name).to_owned(),
                                    |qualifier| format!("{qualifier}.{name}"),
                                ),
                                &members[..],
                            )
                        }),
                    );
                }
            }
        }
        enums
    }

    /// Returns an enum's contract, or its file if only that tells it from a namesake.
    fn qualifier(&self, name: &str, scope: &NameScope<'a>) -> Option<&'a str> {
        let mut namesakes = self.named(name).filter(|(scope, definition)| {
            scope.contract.is_none() && matches!(definition, Definition::Enum(_))
        });
        scope
            .contract
            .or(namesakes.nth(1).map(|_| scope.source.path.as_str()))
    }

    pub(crate) fn sources(&self) -> impl Iterator<Item = &'a Source> {
        self.sources.iter().copied()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (&'a str, &Declared<'a>)> {
        self.declared
            .iter()
            .flat_map(|(name, all)| all.iter().map(|declared| (*name, declared)))
    }

    /// Returns the only meaning of a path such as `Checkpoints.Trace`, with its original name.
    pub(crate) fn find(
        &self,
        path: &[&'a str],
        user: NameScope<'a>,
    ) -> Option<(&'a str, &Declared<'a>)> {
        let meanings = match *path {
            [name] => self.meanings(name, user.contract, Some(user.source)),
            [ref outer @ .., ".", name] if outer.len() <= 3 => match self.find(outer, user)? {
                (_, (_, Definition::File(file))) => self.meanings(name, None, *file),
                (contract, (file, _)) => {
                    let scope = NameScope {
                        contract: Some(contract),
                        ..*file
                    };
                    return self.find(&[name], scope);
                }
            },
            _ => return None,
        };
        // Another file may have a contract of the same name.
        let own = meanings
            .iter()
            .find(|(_, (scope, _))| scope.contract.is_some() && *scope == user);
        let only = meanings
            .first()
            .filter(|first| meanings.iter().all(|other| ptr::eq(other.1, first.1)));
        own.or(only).copied()
    }

    pub(crate) fn named(&self, name: &str) -> impl Iterator<Item = &Declared<'a>> + use<'_, 'a> {
        self.declared.get(name).into_iter().flatten()
    }

    /// Returns a contract's name with those of all its bases.
    fn with_bases(&self, contract: Option<&'a str>) -> Vec<&'a str> {
        let (mut waiting, mut found) = (Vec::from_iter(contract), Vec::new());
        while let Some(name) = waiting.pop() {
            if !found.contains(&name) {
                found.push(name);
                for (_, definition) in self.named(name) {
                    match definition {
                        Definition::Contract(bases) => waiting.extend(bases),
                        Definition::Alias(original, _) => waiting.push(original),
                        _ => {}
                    }
                }
            }
        }
        found
    }

    /// Returns what a name may mean, with its original: a member of the contract, or else what the
    /// file declares or imports. If an import cannot be followed, any file may have declared it.
    fn meanings(
        &self,
        name: &'a str,
        contract: Option<&'a str>,
        file: Option<&'a Source>,
    ) -> Vec<(&'a str, &Declared<'a>)> {
        let contracts = self.with_bases(contract);
        let members = self.named(name).filter(|(scope, _)| {
            scope
                .contract
                .is_some_and(|owner| contracts.contains(&owner))
        });
        let mut found: Vec<_> = members.map(|declared| (name, declared)).collect();
        let (mut waiting, mut visited) = (
            Vec::from_iter(found.is_empty().then_some((name, file))),
            HashSet::new(),
        );
        while let Some((name, file)) = waiting.pop() {
            let key = file.map(ptr::from_ref);
            if !visited.insert((name, key)) {
                continue;
            }
            let is_visible = |(scope, _): &&Declared<'a>| {
                scope.contract.is_none() && key.is_none_or(|key| ptr::eq(key, scope.source))
            };
            for declared in self.named(name).filter(is_visible) {
                match declared.1 {
                    Definition::Alias(original, file) => waiting.push((original, file)),
                    _ => found.push((name, declared)),
                }
            }
            let included = key
                .and_then(|key| self.included.get(&key))
                .into_iter()
                .flatten();
            waiting.extend(included.map(|file| (name, Some(*file))));
        }
        match file {
            Some(_) if found.is_empty() => self.meanings(name, None, None),
            _ => found,
        }
    }

    /// Returns the type with these words, unless it has none in the ABI, or may be one of several.
    pub(crate) fn resolve(&self, words: &[&'a str], scope: NameScope<'a>) -> Option<Param> {
        self.parts.set(0);
        self.part(words, scope, 0)
    }

    fn part(&self, words: &[&'a str], scope: NameScope<'a>, depth: usize) -> Option<Param> {
        let array = |item, length: &str| {
            let mut param = self.part(item, scope, depth + 1)?;
            param.ty = format!("{}[{length}]", param.ty);
            if let Some(InternalType::Enum { ty, .. }) = &mut param.internal_type {
                *ty = format!("{ty}[{length}]");
            }
            Some(param)
        };
        match *words {
            _ if depth > DEPTH_MAX => None,
            ["function" | "mapping", ..] => None,
            [ref item @ .., "[", "]"] => array(item, ""),
            [ref item @ .., "[", length, "]"] => {
                match self.meanings(length, scope.contract, Some(scope.source))[..] {
                    [(_, (_, Definition::Constant(value)))] => array(item, &value.concat()),
                    _ => array(item, length),
                }
            }
            [name] | [name, "payable"] => elementary(name)
                .or_else(|| self.declared_type(name, scope.contract, Some(scope.source), depth)),
            [.., qualifier, ".", name] => {
                match self.meanings(qualifier, None, Some(scope.source))[..] {
                    [(_, (_, Definition::File(file)))] => {
                        self.declared_type(name, None, *file, depth)
                    }
                    _ => self.declared_type(name, Some(qualifier), None, depth),
                }
            }
            _ => None,
        }
    }

    fn declared_type(
        &self,
        name: &'a str,
        contract: Option<&'a str>,
        file: Option<&'a Source>,
        depth: usize,
    ) -> Option<Param> {
        self.parts.set(self.parts.get() + 1);
        if depth > DEPTH_MAX || self.parts.get() > PARTS_MAX {
            return None;
        }
        let meanings = self.meanings(name, contract, file).into_iter();
        let mut params = meanings.map(|(name, (scope, definition))| match definition {
            Definition::Contract(_) => elementary("address"),
            Definition::Elementary(kind) => elementary(kind),
            Definition::Enum(_) => Some(Param {
                internal_type: Some(InternalType::Enum {
                    contract: self.qualifier(name, scope).map(str::to_owned),
                    ty: name.to_owned(),
                }),
                ..elementary("uint8")?
            }),
            Definition::Struct(fields) => {
                let components = fields.iter().map(|field| {
                    let (name, words) = field.split_last()?;
                    Some(Param {
                        name: (*name).to_owned(),
                        ..self.part(words, *scope, depth + 1)?
                    })
                });
                Some(Param {
                    ty: "tuple".to_owned(),
                    components: components.collect::<Option<_>>()?,
                    ..Param::default()
                })
            }
            Definition::Constant(_) | Definition::Alias(..) | Definition::File(_) => None,
        });
        let first = params.next()?;
        params.all(|other| other == first).then_some(first)?
    }
}

/// Returns the file that an import names. Remappings may change the start of its path, so that is
/// the only file with the longest common end.
fn imported_file<'a>(sources: &[&'a Source], importer: &Source, path: &str) -> Option<&'a Source> {
    let mut parts = Vec::new();
    if path.starts_with('.') {
        parts.extend(importer.path.split('/'));
        parts.pop();
    }
    for part in path.split('/').filter(|part| *part != ".") {
        if part == ".." {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    // The empty part makes a whole path beat a longer one that ends with it.
    let common = |source: &Source| {
        let pairs = source
            .path
            .rsplit('/')
            .chain([""])
            .zip(parts.iter().rev().chain([&""]));
        pairs.take_while(|(own, named)| own == *named).count()
    };
    let longest = sources
        .iter()
        .map(|source| common(source))
        .max()
        .filter(|count| *count > 0)?;
    let mut best = sources.iter().filter(|source| common(source) == longest);
    best.next().filter(|_| best.next().is_none()).copied()
}

pub(crate) fn elementary(name: &str) -> Option<Param> {
    let ty = DynSolType::parse(name).ok()?.sol_type_name().into_owned();
    Some(Param {
        ty,
        ..Param::default()
    })
}
