//! Lays out a contract's variables by Solidity's rules. Most tools do not ask the compiler for its
//! layout, which also lacks namespaces and the members of enums.

use super::{
    Encoding, Layout, Type, Variable,
    constants::{evaluate, last_outer, number},
};
use crate::{
    outline::Source,
    syntax::{Syntax, tokens},
    types::{Definition, NameScope, NamedTypes, elementary},
};
use alloy::primitives::U256;
use serde::Deserialize as _;
use serde_json::Value;

/// The limit on the nesting of types.
const DEPTH_MAX: usize = 32;
const WORD: U256 = U256::from_limbs([32, 0, 0, 0]);

/// The words of a variable's type and name, and where they stand.
pub(super) type Field<'a> = (Vec<&'a str>, NameScope<'a>);

pub(super) struct Builder<'n, 'a> {
    pub(super) names: &'n NamedTypes<'a>,
    pub(super) layout: Layout,
}

impl Layout {
    /// `own` declares the contract, and `compiled` is the compiler's layout or `null`.
    pub(crate) fn new<'a>(
        name: &'a str,
        own: Option<&'a Source>,
        names: &NamedTypes<'a>,
        compiled: &Value,
    ) -> Self {
        let mut declared = Vec::<Variable>::deserialize(&compiled["storage"]).ok();
        let layout = Self {
            types: <_>::deserialize(&compiled["types"]).unwrap_or_default(),
            is_derived: declared.is_none(),
            is_complete: true,
            ..Self::default()
        };
        let mut builder = Builder { names, layout };
        let has_namesakes = builder.describe_compiled_types();
        let contract = own.map(|source| NameScope {
            source,
            contract: Some(name),
        });
        let lineage = contract.and_then(|contract| names.lineage(contract));
        // Only the sources tell which of two types with one name a variable has.
        if (declared.is_none() || has_namesakes)
            && let Some(derived) = lineage
                .as_deref()
                .and_then(|lineage| builder.variables(lineage))
        {
            let place = |variable: &Variable| (variable.slot, variable.offset);
            let agrees = |own: &Vec<Variable>| own.iter().map(place).eq(derived.iter().map(place));
            declared = declared.filter(|own| !agrees(own)).or(Some(derived));
        }
        builder.layout.is_complete &= declared.is_some();
        builder.layout.storage = declared.unwrap_or_default();
        builder.add_namespaces(lineage.as_deref());
        builder.add_constants();
        let variables = lineage.into_iter().flatten().flat_map(state_variables);
        let fixed =
            variables.filter(|(_, keyword)| matches!(keyword, Some("constant" | "immutable")));
        builder.layout.fixed_names = fixed
            .filter_map(|((mut words, _), _)| words.pop().map(str::to_owned))
            .collect();
        builder.layout.bounded()
    }
}

impl<'a> Builder<'_, 'a> {
    /// Adds what the compiler omits about enums and user-defined value types. Returns whether the
    /// name of any has several such declarations.
    fn describe_compiled_types(&mut self) -> bool {
        let mut has_namesakes = false;
        for kind in self.layout.types.values_mut() {
            let mut path = kind.label.trim_start_matches("enum ").rsplit('.');
            let (name, owner) = (path.next().unwrap_or_default(), path.next());
            let mut found = self.names.named(name).filter(|(scope, definition)| {
                scope.contract == owner
                    && matches!(definition, Definition::Enum(_) | Definition::Elementary(_))
            });
            match (found.next(), found.next()) {
                (Some((_, Definition::Enum(members))), None) => {
                    kind.choices = members.iter().map(|&member| member.to_owned()).collect();
                }
                (Some((_, Definition::Elementary(word))), None) => {
                    kind.underlying = elementary(word).map(|param| param.ty);
                }
                (_, second) => has_namesakes |= second.is_some(),
            }
        }
        has_namesakes
    }

    fn add_constants(&mut self) {
        for (name, (scope, definition)) in self.names.all() {
            if let Definition::Constant(words) = definition
                && let Some(value) = evaluate(self.names, words, *scope)
            {
                self.layout.constants.insert(value, name.to_owned());
            }
        }
        for source in self.names.sources() {
            let words: Vec<_> = tokens(&source.text).map(|(_, word)| word).collect();
            let literals = words.windows(3).filter_map(|words| match *words {
                ["address", "(", word] | [_, "[", word] => number(word),
                _ => None,
            });
            self.layout.likely_keys.extend(literals);
        }
        self.layout.likely_keys.sort_unstable();
        self.layout.likely_keys.dedup();
    }

    fn variables(&mut self, lineage: &[NameScope<'a>]) -> Option<Vec<Variable>> {
        let root = match self.names.clause(lineage[0], "at", "is")? {
            [] => U256::ZERO,
            words => evaluate(self.names, words, lineage[0])?,
        };
        let all = lineage
            .iter()
            .rev()
            .flat_map(|contract| state_variables(*contract));
        let stored = all
            .filter(|(_, keyword)| keyword.is_none())
            .map(|(field, _)| field);
        Some(self.pack(stored.collect(), root, 0).0)
    }

    /// Assigns slots from `root` on, up to the first variable of unknown size. Returns the size of
    /// all, too, if there is no such variable.
    pub(super) fn pack(
        &mut self,
        fields: Vec<Field<'a>>,
        root: U256,
        depth: usize,
    ) -> (Vec<Variable>, Option<U256>) {
        let (mut members, mut end) = (Vec::new(), U256::ZERO);
        for (mut words, scope) in fields {
            let label = words.pop().unwrap_or_default().to_owned();
            let Some(kind) = self.type_id(&words, scope, depth) else {
                return (members, None);
            };
            let size = self.layout.types[&kind].number_of_bytes;
            if end % WORD + size > WORD {
                end = end.div_ceil(WORD) * WORD;
            }
            let (slot, offset) = (root + end / WORD, (end % WORD).to());
            members.push(Variable {
                label,
                slot,
                offset,
                kind,
                is_unsure: false,
            });
            end += size;
        }
        (members, Some(end.div_ceil(WORD) * WORD))
    }

    /// Adds a type to the layout, and returns its key there.
    fn type_id(&mut self, words: &[&'a str], scope: NameScope<'a>, depth: usize) -> Option<String> {
        let owner = scope.contract.unwrap_or_default();
        let id = format!("{} {owner} {}", scope.source.path, words.join(" "));
        if self.layout.types.contains_key(&id) {
            return Some(id);
        }
        // A struct may contain a collection of itself, whose size is known beforehand.
        if matches!(words, ["mapping", .., ")"] | [.., "[", "]"]) {
            self.layout.types.insert(id.clone(), Type::sized("", 32));
        }
        let kind = (depth < DEPTH_MAX)
            .then(|| self.new_type(words, scope, depth + 1))
            .flatten();
        self.layout.is_complete &= kind.is_some();
        self.layout.types.insert(id.clone(), kind?);
        Some(id)
    }

    fn new_type(&mut self, words: &[&'a str], scope: NameScope<'a>, depth: usize) -> Option<Type> {
        let collection = |encoding| Type {
            encoding,
            ..Type::sized(label_of(words), 32)
        };
        Some(match words {
            [item @ .., "[", "]"] => Type {
                base: self.type_id(item, scope, depth),
                ..collection(Encoding::DynamicArray)
            },
            [rest @ .., "]"] => {
                let bracket = last_outer(words, &["["])?;
                let count = evaluate(self.names, &rest[bracket + 1..], scope)?;
                let base = self.type_id(&rest[..bracket], scope, depth)?;
                let item = &self.layout.types[&base];
                let slots = count
                    .checked_mul(item.slots())?
                    .div_ceil(U256::from(item.per_slot()));
                Type {
                    label: format!("{}[{count}]", label_of(&rest[..bracket])),
                    number_of_bytes: Some(slots).filter(|slots| slots.bit_len() < 128)? * WORD,
                    base: Some(base),
                    ..Type::default()
                }
            }
            ["mapping", "(", inner @ .., ")"] => {
                let arrow = inner.iter().position(|word| *word == "=")?;
                Type {
                    key: self.type_id(unnamed(&inner[..arrow]), scope, depth),
                    value: self.type_id(unnamed(inner.get(arrow + 2..)?), scope, depth),
                    ..collection(Encoding::Mapping)
                }
            }
            ["string" | "bytes"] => collection(Encoding::Bytes),
            [word] | [word, "payable"] if let Some(kind) = value_type(word) => kind,
            _ => self.declared_type(words, scope, depth)?,
        })
    }

    fn declared_type(
        &mut self,
        path: &[&'a str],
        user: NameScope<'a>,
        depth: usize,
    ) -> Option<Type> {
        let (label, (_, (scope, definition))) = (path.concat(), self.names.find(path, user)?);
        Some(match definition {
            Definition::Contract(_) => Type::sized(format!("contract {label}"), 20),
            Definition::Enum(members) => Type {
                choices: members.iter().map(|&member| member.to_owned()).collect(),
                ..Type::sized(
                    format!("enum {label}"),
                    1 + usize::from(members.len() > 256),
                )
            },
            Definition::Elementary(word) => {
                let kind = value_type(word)?;
                Type {
                    label,
                    underlying: Some(kind.label),
                    ..kind
                }
            }
            Definition::Struct(fields) => {
                let fields = fields.iter().map(|words| (words.clone(), *scope)).collect();
                let (members, size) = self.pack(fields, U256::ZERO, depth);
                Type {
                    label: format!("struct {label}"),
                    number_of_bytes: size?,
                    members,
                    ..Type::default()
                }
            }
            _ => return None,
        })
    }
}

fn value_type(word: &str) -> Option<Type> {
    let label = elementary(if word == "byte" { "bytes1" } else { word })?.ty;
    let bytes = match label.split_once("int") {
        _ if label == "bool" => 1,
        _ if label == "address" => 20,
        Some((_, bits)) => bits.parse::<usize>().ok()? / 8,
        None => label.strip_prefix("bytes")?.parse().ok()?,
    };
    Some(Type::sized(label, bytes))
}

/// Removes the name that a mapping may give to its key or its value.
fn unnamed<'w, 'a>(words: &'w [&'a str]) -> &'w [&'a str] {
    match words {
        [] | [_] | [.., ".", _] | [.., ")" | "]"] => words,
        [rest @ .., _] => rest,
    }
}

fn label_of(words: &[&str]) -> String {
    let is_name = |word: &str| word.starts_with(|c: char| c.is_alphanumeric() || "_$".contains(c));
    let mut label = String::new();
    for (word, before) in words.iter().zip([""].iter().chain(words)) {
        if !(is_name(word) && (is_name(before) || [")", "]"].contains(before))) {
            label += word;
        }
    }
    label.replace("=>", " => ")
}

/// Returns the variables that a contract itself declares, each with the keyword that keeps it out
/// of storage.
fn state_variables(contract: NameScope<'_>) -> Vec<(Field<'_>, Option<&str>)> {
    let (source, mut fields) = (contract.source, Vec::new());
    let mut contracts = source.contracts.iter();
    // An interface is not listed there.
    let Some((_, start)) = contracts.find(|(name, _)| contract.contract == Some(name)) else {
        return fields;
    };
    let syntax = Syntax::new(&source.text[*start..]);
    let mut rest = syntax.inside(syntax.find(syntax.all(), &["{"]));
    while !rest.is_empty() {
        let stop = syntax.find(rest.clone(), &[";", "{", "="]);
        let mut words: Vec<_> = (rest.start..stop).map(|at| syntax.word(at)).collect();
        let has_body = syntax.word(stop) == "{" && words.first() != Some(&"using");
        rest.start = if has_body {
            syntax.skip(stop)
        } else {
            syntax.find(stop..rest.end, &[";"]) + 1
        };
        let attributes = &words[..words.len().saturating_sub(1)];
        let has = |all: &[&str]| attributes.iter().position(|word| all.contains(word));
        let is_variable = match words[..] {
            // This is a function type, unless it is an old fallback function without a body.
            ["function", "(", .., last] => !["external", "payable"].contains(&last),
            []
            | ["using" | "event" | "modifier" | "function" | "type", ..]
            | ["error", _, "(", ..]
            | ["fallback" | "receive" | "constructor", "(", ..] => false,
            _ => true,
        };
        if is_variable && !has_body {
            let keyword = has(&["constant", "immutable", "transient"]).map(|at| words[at]);
            let (name, first) = (
                attributes.len(),
                has(&["public", "private", "internal", "override"]),
            );
            words.drain(first.unwrap_or(name)..name);
            fields.push(((words, contract), keyword));
        }
    }
    fields
}
