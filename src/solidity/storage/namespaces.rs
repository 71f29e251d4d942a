//! Adds the members of ERC-7201 namespaces and of diamond storage to a layout. A comment may
//! declare a namespace, but only the assembly that points its struct to a slot decides where it is.

use super::{
    constants::{evaluate, namespace_slot},
    derive::Builder,
};
use crate::{
    syntax::tokens,
    types::{Definition, NameScope, NamedTypes},
};
use alloy::primitives::U256;

const TAG: &str = "@custom:storage-location";

impl<'a> Builder<'_, 'a> {
    pub(super) fn add_namespaces(&mut self, lineage: Option<&[NameScope<'a>]>) {
        let names = self.names;
        for source in names
            .sources()
            .filter(|source| source.text.contains(TAG) || source.text.contains(".slot"))
        {
            let all: Vec<_> = tokens(&source.text).collect();
            for (index, pair) in all.windows(2).enumerate() {
                let [(start, "struct"), (_, name)] = *pair else {
                    continue;
                };
                let comments = &source.text[all[..index].last().map_or(0, |(at, _)| *at)..start];
                // The words of a definition point into the text, which tells namesakes apart.
                let first_word = all.get(index + 3).map(|(_, word)| word.as_ptr());
                let declared = names.named(name).find(|(_, definition)| match definition {
                    Definition::Struct(fields) => {
                        fields.first().map(|field| field[0].as_ptr()) == first_word
                    }
                    _ => false,
                });
                if let Some((scope, Definition::Struct(fields))) = declared
                    && lineage.is_none_or(|lineage| lineage.contains(scope) || is_shared(*scope))
                {
                    let used = slot_in_code(names, name, *scope, lineage);
                    self.add_namespace(name, namespace_id(comments), used, *scope, fields);
                }
            }
        }
    }

    fn add_namespace(
        &mut self,
        name: &str,
        id: Option<&str>,
        used: Option<U256>,
        scope: NameScope<'a>,
        fields: &[Vec<&'a str>],
    ) {
        // A struct at a small slot is another view of the declared variables.
        let is_apart = |slot: &U256| slot.bit_len() > 64 || self.layout.storage.is_empty();
        let Some(annotated) = id.map(namespace_slot).or(used.filter(is_apart)) else {
            return;
        };

        self.layout.warnings.extend(match used {
            None => Some(format!(
                "The values of {name} may be wrong: Praline could not confirm that the code uses \
                 the slot in its erc7201 comment."
            )),
            Some(used) => (used != annotated).then(|| {
                format!(
                    "The erc7201 comment of {name} names another slot than the code uses. The \
                     values are from the code’s slot, {used:#x}."
                )
            }),
        });
        let fields = fields.iter().map(|words| (words.clone(), scope)).collect();
        for mut member in self.pack(fields, used.unwrap_or(annotated), 0).0 {
            member.is_unsure = used.is_none();
            if self
                .layout
                .storage
                .iter()
                .any(|other| other.label == member.label)
            {
                member.label = format!("{name}.{}", member.label);
            }
            self.layout.storage.push(member);
        }
    }
}

fn namespace_id(comments: &str) -> Option<&str> {
    let rest = comments
        .rsplit_once(TAG)?
        .1
        .trim_start()
        .strip_prefix("erc7201:")?;
    rest.split(|c: char| c.is_whitespace() || c == '*').next()
}

/// Returns whether any contract can use a struct: one of a file, an interface or a library.
fn is_shared(scope: NameScope<'_>) -> bool {
    let mut contracts = scope.source.contracts.iter();
    let owner = contracts.find(|(name, _)| scope.contract == Some(name));
    owner.is_none_or(|(_, start)| scope.source.text[*start..].starts_with("library"))
}

/// Returns the slot to which a file points a struct, if all its assignments agree on one.
fn slot_in_code<'a>(
    names: &NamedTypes<'a>,
    name: &str,
    scope: NameScope<'a>,
    lineage: Option<&[NameScope<'a>]>,
) -> Option<U256> {
    let (source, mut slots) = (scope.source, Vec::new());
    for function in source
        .functions
        .iter()
        .filter(|function| function.mentions.contains(name))
    {
        let words: Vec<_> = tokens(&source.text[function.range.clone()])
            .map(|it| it.1)
            .collect();
        let contract = source.contract_of(function);
        let pointers = words
            .windows(3)
            .filter(|three| three[..2] == [name, "storage"]);
        let values =
            pointers.filter_map(|three| after(&words, &[three[2], ".", "slot", ":", "="], "}"));
        slots.extend(values.map(|value| {
            let local = after(&words, &[value.first()?, "="], ";").filter(|_| value.len() == 1);
            let scope = NameScope { source, contract };
            match local.unwrap_or(value) {
                [getter, "(", ")"] => {
                    let (value, scope) = returned_by(names, getter, scope, lineage)?;
                    evaluate(names, &value, scope)
                }
                value => evaluate(names, value, scope),
            }
        }));
    }
    slots.dedup();
    slots.pop().filter(|_| slots.is_empty())?
}

/// Returns the words between a sequence and the next `end`.
fn after<'w, 'a>(words: &'w [&'a str], start: &[&str], end: &str) -> Option<&'w [&'a str]> {
    let at = words
        .windows(start.len())
        .position(|window| window == start)?;
    words[at + start.len()..].split(|word| *word == end).next()
}

/// Returns the only expression of a function that nothing overrides, with the scope of its names.
fn returned_by<'a>(
    names: &NamedTypes<'a>,
    name: &'a str,
    user: NameScope<'a>,
    lineage: Option<&[NameScope<'a>]>,
) -> Option<(Vec<&'a str>, NameScope<'a>)> {
    let free = names.globals(name, Some(user.source));
    let is_visible = |scope: &NameScope<'a>| match scope.contract {
        None => free.iter().any(|(_, (own, _))| own == scope),
        Some(_) if is_shared(user) => *scope == user,
        Some(_) => lineage.is_none_or(|lineage| lineage.contains(scope)),
    };
    let named = names.sources().flat_map(|source| {
        let functions = source.functions.iter();
        functions
            .filter(|function| function.name == name)
            .map(move |function| {
                let contract = source.contract_of(function);
                (function, NameScope { source, contract })
            })
    });
    let mut visible = named.filter(|(_, scope)| is_visible(scope));

    let (function, scope) = visible.next()?;
    if visible.next().is_some() {
        return None;
    }
    match &scope.source.body_tokens(function)[..] {
        [(_, "return"), value @ .., (_, ";"), _] => {
            Some((value.iter().map(|it| it.1).collect(), scope))
        }
        _ => None,
    }
}
