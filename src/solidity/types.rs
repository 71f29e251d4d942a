//! Resolves the types in a source to those of the ABI, through all files that a contract imports.

mod errors;
mod imports;
mod lineage;
mod lookup;

pub(crate) use imports::Remapping;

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
    collections::{BTreeMap, HashMap},
    ptr,
};

/// The limits on the nesting and on the parts of a type. A struct may contain itself.
const DEPTH_MAX: usize = 12;
const PARTS_MAX: usize = 2_000;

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
    /// The words of each parameter of an error.
    Error(Vec<Vec<&'a str>>),
    /// A function outside of any contract.
    Function,
}

type Lineages<'a> = HashMap<(*const Source, Option<&'a str>), Option<Vec<NameScope<'a>>>>;
type Declared<'a> = (NameScope<'a>, Definition<'a>);
/// A declaration with its own name, which an import may have replaced.
pub(crate) type Meaning<'t, 'a> = (&'a str, &'t Declared<'a>);

/// The declarations of a contract's sources, by name.
#[derive(Default)]
pub(crate) struct NamedTypes<'a> {
    declared: BTreeMap<&'a str, Vec<Declared<'a>>>,
    sources: Vec<&'a Source>,
    remappings: &'a [Remapping],
    /// For each file, those that it imports with all their names. `None` is one that was not found.
    included: HashMap<*const Source, Vec<Option<&'a Source>>>,
    parts: Cell<usize>,
    lineages: RefCell<Lineages<'a>>,
    /// The number of lineages that wait for those of their bases.
    open_lineages: Cell<usize>,
}

impl<'a> NamedTypes<'a> {
    pub(crate) fn of(contract: &'a Compiled) -> Self {
        contract.derived().types()
    }

    pub(crate) fn new(sources: Vec<&'a Source>, remappings: &'a [Remapping]) -> Self {
        let mut types = Self {
            sources: sources.clone(),
            remappings,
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
                "error" if syntax.word(at + 2) == "(" => {
                    let parameters = syntax.items(syntax.inside(at + 2));
                    Definition::Error(parameters.into_iter().map(words).collect())
                }
                "function" if scope.contract.is_none() && name != "(" => Definition::Function,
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

    /// Returns each enum's members, by its name in an ABI and by that in a resolved type.
    pub(crate) fn enums(&self) -> Vec<(String, &[&'a str])> {
        let mut enums = Vec::new();
        for (name, all) in &self.declared {
            for (scope, definition) in all {
                if let Definition::Enum(members) = definition {
                    let qualifiers = [
                        scope.contract.map(str::to_owned),
                        self.qualifier(name, scope),
                    ];
                    enums.extend(qualifiers.map(|qualifier| match qualifier {
                        Some(qualifier) => (format!("{qualifier}.{name}"), &members[..]),
                        None => ((*name).to_owned(), &members[..]),
                    }));
                }
            }
        }
        enums
    }

    /// Returns an enum's contract, behind its file if only that tells it from a namesake.
    fn qualifier(&self, name: &str, scope: &NameScope<'a>) -> Option<String> {
        let mut namesakes = self.named(name).filter(|(other, definition)| {
            other.contract == scope.contract && matches!(definition, Definition::Enum(_))
        });
        let file = namesakes.nth(1).map(|_| scope.source.path.as_str());
        let parts: Vec<_> = file.into_iter().chain(scope.contract).collect();
        (!parts.is_empty()).then(|| parts.join(":"))
    }

    pub(crate) fn sources(&self) -> impl Iterator<Item = &'a Source> {
        self.sources.iter().copied()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (&'a str, &Declared<'a>)> {
        self.declared
            .iter()
            .flat_map(|(name, all)| all.iter().map(|declared| (*name, declared)))
    }

    pub(crate) fn named(&self, name: &str) -> impl Iterator<Item = &Declared<'a>> + use<'_, 'a> {
        self.declared.get(name).into_iter().flatten()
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
            [ref item @ .., "[", length, "]"] => match self.meanings(&[length], scope)[..] {
                [(_, (_, Definition::Constant(value)))] => array(item, &value.concat()),
                _ => array(item, length),
            },
            [name] | [name, "payable"] => {
                elementary(name).or_else(|| self.declared_type(&[name], scope, depth))
            }
            _ => self.declared_type(words, scope, depth),
        }
    }

    fn declared_type(&self, path: &[&'a str], user: NameScope<'a>, depth: usize) -> Option<Param> {
        self.parts.set(self.parts.get() + 1);
        if depth > DEPTH_MAX || self.parts.get() > PARTS_MAX {
            return None;
        }
        let meanings = self.meanings(path, user).into_iter();
        let mut params = meanings.map(|(name, (scope, definition))| match definition {
            Definition::Contract(_) => elementary("address"),
            Definition::Elementary(kind) => elementary(kind),
            Definition::Enum(_) => Some(Param {
                internal_type: Some(InternalType::Enum {
                    contract: self.qualifier(name, scope),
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
            _ => None,
        });
        let first = params.next()?;
        params.all(|other| other == first).then_some(first)?
    }
}

pub(crate) fn elementary(name: &str) -> Option<Param> {
    let ty = DynSolType::parse(name).ok()?.sol_type_name().into_owned();
    Some(Param {
        ty,
        ..Param::default()
    })
}
