//! Resolves the types in a source to those of the ABI, through all files that a contract imports.

use crate::{
    artifacts::Compiled,
    code_map::Span,
    outline::Source,
    syntax::{Syntax, Tokens},
};
use alloy::dyn_abi::DynSolType;
use alloy_json_abi::{InternalType, Param};
use std::{cell::Cell, collections::HashMap, ptr};

/// The limits on the nesting and on the parts of a type. A struct may contain itself.
const DEPTH_MAX: usize = 12;
const PARTS_MAX: usize = 2_000;

/// Where a name is written or declared: a file, and maybe a contract in it.
#[derive(Clone, Copy)]
pub(super) struct NameScope<'a> {
    source: &'a Source,
    contract: Option<&'a str>,
}

impl<'a> From<&Span<'a>> for NameScope<'a> {
    fn from(span: &Span<'a>) -> Self {
        Self {
            source: span.source,
            contract: span.contract(),
        }
    }
}

enum Definition<'a> {
    /// A contract or an interface, with the words of its header, which name its bases.
    Contract(Vec<&'a str>),
    /// A user-defined value type.
    Elementary(&'a str),
    /// The name under which an import has found it.
    Alias(&'a str),
    Enum(Vec<&'a str>),
    /// The words of each field, whose name is the last one.
    Struct(Vec<Vec<&'a str>>),
    /// The only word of a constant's value, which may be the length of an array.
    Constant(Option<&'a str>),
}

type Declared<'a> = (NameScope<'a>, Definition<'a>);

/// The declarations of a contract's sources, by name.
#[derive(Default)]
pub(super) struct NamedTypes<'a> {
    declared: HashMap<&'a str, Vec<Declared<'a>>>,
    parts: Cell<usize>,
}

impl<'a> NamedTypes<'a> {
    pub(super) fn of(contract: &'a Compiled) -> Self {
        let mut types = Self::default();
        for source in contract.derived().sources() {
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
                    Definition::Contract(
                        syntax
                            .outer(at + 2..find("{"))
                            .map(|at| syntax.word(at))
                            .collect(),
                    )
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
                    Definition::Constant((find(";") == sign + 2).then(|| syntax.word(sign + 1)))
                }
                "import" => {
                    for alias in syntax.inside(at + 1).filter(|at| syntax.word(*at) == "as") {
                        let definition = Definition::Alias(syntax.word(alias - 1));
                        self.declared
                            .entry(syntax.word(alias + 1))
                            .or_default()
                            .push((scope, definition));
                    }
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

    /// Returns each enum's members, by the name that an ABI gives it.
    pub(super) fn enums(&self) -> impl Iterator<Item = (String, &[&'a str])> {
        self.declared.iter().flat_map(|(name, all)| {
            all.iter().filter_map(
                move |(scope, definition)| match (definition, scope.contract) {
                    (Definition::Enum(members), Some(contract)) => {
                        Some((format!("{contract}.{name}"), &members[..]))
                    }
                    (Definition::Enum(members), None) => Some(((*name).to_owned(), &members[..])),
                    _ => None,
                },
            )
        })
    }

    fn named(&self, name: &str) -> impl Iterator<Item = &Declared<'a>> + use<'_, 'a> {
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
                        Definition::Alias(original) => waiting.push(original),
                        _ => {}
                    }
                }
            }
        }
        found
    }

    /// Returns what a name may mean: a member of the contract, or else a declaration of the same
    /// file, or else one of any file, because imports are not followed.
    fn meanings(
        &self,
        name: &str,
        contract: Option<&'a str>,
        file: Option<&Source>,
    ) -> Vec<&Declared<'a>> {
        let contracts = self.with_bases(contract);
        let distance = |(scope, _): &Declared<'a>| match scope.contract {
            Some(owner) => contracts.contains(&owner).then_some(0),
            None if file.is_some_and(|file| ptr::eq(file, scope.source)) => Some(1),
            None => Some(2),
        };
        let nearest = self.named(name).filter_map(distance).min();
        self.named(name)
            .filter(|declared| nearest.is_some() && distance(declared) == nearest)
            .collect()
    }

    /// Returns the type with these words, unless it has none in the ABI, or may be one of several.
    pub(super) fn resolve(&self, words: &[&'a str], scope: NameScope<'a>) -> Option<Param> {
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
                    [(_, Definition::Constant(value))] => array(item, (*value)?),
                    _ => array(item, length),
                }
            }
            [name] | [name, "payable"] => elementary(name)
                .or_else(|| self.declared_type(name, scope.contract, Some(scope.source), depth)),
            [.., qualifier, ".", name] => self.declared_type(name, Some(qualifier), None, depth),
            _ => None,
        }
    }

    fn declared_type(
        &self,
        name: &'a str,
        contract: Option<&'a str>,
        file: Option<&Source>,
        depth: usize,
    ) -> Option<Param> {
        self.parts.set(self.parts.get() + 1);
        if depth > DEPTH_MAX || self.parts.get() > PARTS_MAX {
            return None;
        }
        let meanings = self.meanings(name, contract, file).into_iter();
        let mut params = meanings.map(|(scope, definition)| match definition {
            Definition::Contract(_) => elementary("address"),
            Definition::Elementary(kind) => elementary(kind),
            Definition::Alias(original) => self.declared_type(original, None, None, depth + 1),
            Definition::Enum(_) => Some(Param {
                internal_type: Some(InternalType::Enum {
                    contract: scope.contract.map(str::to_owned),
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
            Definition::Constant(_) => None,
        });
        let first = params.next()?;
        params.all(|other| other == first).then_some(first)?
    }
}

pub(super) fn elementary(name: &str) -> Option<Param> {
    let ty = DynSolType::parse(name).ok()?.sol_type_name().into_owned();
    Some(Param {
        ty,
        ..Param::default()
    })
}
