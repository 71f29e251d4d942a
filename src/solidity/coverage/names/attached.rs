//! Finds the functions that `using` lets a file call on values, or binds to operators.

use super::{Declared, Id, Names};
use crate::coverage::flow::{Attachment, last_name, words_of};
use std::collections::HashMap;

/// The file in which a `using` applies; `None` if it is global.
type Place = Option<usize>;

#[derive(Default)]
pub(super) struct Attached<'a> {
    libraries: HashMap<Id, Vec<Place>>,
    /// Single functions, by the name that their `using` has for them.
    functions: HashMap<&'a str, Vec<(Declared<'a>, Place)>>,
    operators: Vec<usize>,
}

impl<'a> Names<'a> {
    pub(super) fn find_attached(&self) -> Attached<'a> {
        let mut attached = Attached::default();
        for (number, file) in self.files.iter().enumerate() {
            for attachment in &file.source.flow().attachments {
                self.attach(attachment, number, &mut attached);
            }
        }
        attached
    }

    fn attach(&self, attachment: &'a Attachment, file: usize, attached: &mut Attached<'a>) {
        let path = attachment.path.as_str();
        let place = (!attachment.is_global).then_some(file);
        let meanings = self
            .types
            .meanings(&words_of(path), self.scope_of(file, None));
        if attachment.is_library {
            for library in meanings
                .into_iter()
                .filter_map(|meaning| self.contract_of(meaning))
            {
                attached.libraries.entry(library).or_default().push(place);
            }
            return;
        }

        let functions = match path.rsplit_once('.') {
            Some((qualifier, name)) => self.qualified(qualifier, name, file, None),
            None => Some(self.free_functions(meanings)),
        };
        let functions = functions.into_iter().flatten();
        if attachment.is_operator {
            attached
                .operators
                .extend(functions.map(|declared| declared.unit));
        } else {
            let named = attached.functions.entry(last_name(path)).or_default();
            named.extend(functions.map(|declared| (declared, place)));
        }
    }

    /// Returns the functions that a name behind a value may mean.
    pub(super) fn attached_in(
        &self,
        name: &str,
        file: usize,
        caller: Option<Id>,
    ) -> Vec<Declared<'a>> {
        // Before Solidity 0.7, a contract inherits `using` from its bases, which may be unknown.
        let bases = caller.and_then(|caller| self.lines.get(&caller));
        let applies = |place: &Place| {
            place.is_none_or(|place| {
                place == file
                    || !self.is_whole
                    || bases.into_iter().flatten().any(|base| base.0 == place)
            })
        };

        let of_libraries = self.named(name).iter().filter(|declared| {
            let places = declared
                .owner
                .and_then(|owner| self.attached.libraries.get(&owner));
            places.is_some_and(|places| places.iter().any(applies))
        });
        let single = self.attached.functions.get(name).into_iter().flatten();
        let single = single.filter_map(|(declared, place)| applies(place).then_some(declared));
        let mut found: Vec<_> = of_libraries.chain(single).copied().collect();
        found.sort_by_key(|declared| declared.unit);
        found.dedup_by_key(|declared| declared.unit);
        found
    }

    /// Returns the functions that are bound to operators.
    pub(in crate::coverage) fn operators(&self) -> &[usize] {
        &self.attached.operators
    }
}
