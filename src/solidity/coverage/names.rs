//! Finds the functions that a name may mean in a contract: by imports, inheritance, the number of
//! arguments, and the type of the first one if that is a variable.
//!
//! Overloads that these do not tell apart all remain possible.

mod attached;
mod overloads;
mod reasons;

use super::{
    File,
    flow::{Call, Contract, Function, Kind, Visibility, words_of},
    program::Target,
};
use crate::{
    syntax::{CONSTRUCTOR, FALLBACK, RECEIVE},
    types::{Definition, Meaning, NameScope, NamedTypes},
};
use attached::Attached;
use std::{collections::HashMap, ptr};

/// A contract, by the index of its file and its index there.
type Id = (usize, usize);

/// A function with the contract that declares it, and its unit in the program.
#[derive(Clone, Copy)]
struct Declared<'a> {
    function: &'a Function,
    file: usize,
    owner: Option<Id>,
    unit: usize,
}

pub(super) struct Names<'a> {
    files: &'a [File],
    offsets: Vec<usize>,
    contracts: HashMap<&'a str, Vec<Id>>,
    types: NamedTypes<'a>,
    attached: Attached<'a>,
    functions: HashMap<&'a str, Vec<Declared<'a>>>,
    /// Each contract with its bases, the most derived first.
    lines: HashMap<Id, Vec<Id>>,
    /// The line of the compiled contract.
    line: Vec<Id>,
    /// Whether `line` is known. Otherwise it has all contracts.
    pub(super) is_whole: bool,
    pub(super) is_library: bool,
}

impl<'a> Names<'a> {
    pub(super) fn new(
        files: &'a [File],
        types: NamedTypes<'a>,
        offsets: &[usize],
        name: &str,
        own: Option<usize>,
    ) -> Self {
        let mut names = Self {
            files,
            offsets: offsets.to_vec(),
            contracts: HashMap::new(),
            types,
            attached: Attached::default(),
            functions: HashMap::new(),
            lines: HashMap::new(),
            line: Vec::new(),
            is_whole: false,
            is_library: false,
        };
        for (number, file) in files.iter().enumerate() {
            let flow = file.source.flow();
            for (index, contract) in flow.contracts.iter().enumerate() {
                let named = names.contracts.entry(&contract.name).or_default();
                named.push((number, index));
                names.line.push((number, index));
            }
            for function in &flow.functions {
                let named = names.functions.entry(&function.name).or_default();
                named.push(Declared {
                    function,
                    file: number,
                    owner: (flow.nodes[function.unit].contract).map(|index| (number, index)),
                    unit: offsets[number] + function.unit,
                });
            }
        }

        let mut namesakes = names.contracts.get(name).cloned().unwrap_or_default();
        namesakes.retain(|(file, _)| own.is_none_or(|own| own == *file));
        if let [compiled] = namesakes[..] {
            names.is_library = names.contract(compiled).is_library;
            if let Some(line) = names.line_of(compiled) {
                names.lines = line
                    .iter()
                    .filter_map(|id| Some((*id, names.line_of(*id)?)))
                    .collect();
                names.line = line;
                names.is_whole = true;
            }
        }
        names.attached = names.find_attached();
        names
    }

    fn contract(&self, (file, index): Id) -> &'a Contract {
        &self.files[file].source.flow().contracts[index]
    }

    /// Returns the scope of the names in a contract, or at the top of a file.
    fn scope_of(&self, file: usize, contract: Option<Id>) -> NameScope<'a> {
        NameScope {
            source: &self.files[file].source,
            contract: contract.map(|id| self.contract(id).name.as_str()),
        }
    }

    fn id_of(&self, scope: NameScope<'a>) -> Option<Id> {
        let mut namesakes = self.contracts.get(scope.contract?)?.iter().copied();
        namesakes.find(|id| self.scope_of(id.0, Some(*id)) == scope)
    }

    /// Returns a contract with its bases, the most derived first.
    fn line_of(&self, id: Id) -> Option<Vec<Id>> {
        let lineage = self.types.lineage(self.scope_of(id.0, Some(id)))?;
        lineage.into_iter().map(|base| self.id_of(base)).collect()
    }

    /// Returns the contract or library that a declaration is.
    fn contract_of(&self, (name, (scope, definition)): Meaning<'_, 'a>) -> Option<Id> {
        let contract = matches!(definition, Definition::Contract(_)).then_some(name);
        self.id_of(NameScope { contract, ..*scope })
    }

    /// Returns the free functions among some declarations.
    fn free_functions(&self, mut meanings: Vec<Meaning<'_, 'a>>) -> Vec<Declared<'a>> {
        // Each overload is a declaration of its own.
        meanings.dedup_by_key(|(name, (scope, _))| (*name, ptr::from_ref(scope.source)));
        let functions = meanings.into_iter().flat_map(|(name, (scope, _))| {
            let named = self.named(name).iter().copied();
            named.filter(|declared| self.scope_of(declared.file, declared.owner) == *scope)
        });
        functions
            .filter(|declared| declared.owner.is_none())
            .collect()
    }

    /// Returns the functions that `qualifier.name` means, unless the qualifier is a value.
    fn qualified(
        &self,
        qualifier: &'a str,
        name: &'a str,
        file: usize,
        caller: Option<Id>,
    ) -> Option<Vec<Declared<'a>>> {
        let meanings = self
            .types
            .meanings(&words_of(qualifier), self.scope_of(file, None));
        let lists = meanings.into_iter().filter_map(|meaning| {
            if let (_, Definition::File(file)) = meaning.1 {
                return Some(self.free_functions(self.types.globals(name, *file)));
            }
            let own = [self.contract_of(meaning)?];
            let line = self.lines.get(&own[0]).map_or(&own[..], Vec::as_slice);
            Some(self.visible(name, line, caller))
        });
        lists.reduce(|all, more| [all, more].concat())
    }

    fn named(&self, name: &str) -> &[Declared<'a>] {
        self.functions.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the functions of a name that no earlier contract of a line overrides.
    fn visible(&self, name: &str, line: &[Id], caller: Option<Id>) -> Vec<Declared<'a>> {
        let mut visible = Vec::new();
        for &contract in line {
            for declared in self.named(name) {
                let is_hidden =
                    declared.function.visibility == Visibility::Private && declared.owner != caller;
                if declared.owner == Some(contract)
                    && !is_hidden
                    && !(self.is_whole && visible.iter().any(|own| self.overrides(own, declared)))
                {
                    visible.push(*declared);
                }
            }
        }
        visible
    }

    /// Returns what a call in a contract, or in a free function, may run.
    pub(super) fn target(&self, call: &'a Call, file: usize, caller: Option<Id>) -> Target {
        let mut is_certain = self.is_whole && !call.is_optional;
        let mut found = if let Some(mut found) = self.called_by_name(call, file, caller) {
            let fits = |count| call.arguments.is_none_or(|arguments| arguments == count);
            found.retain(|declared| fits(declared.function.parameters.len()));
            self.narrow(&mut found, call.first.as_ref(), file, caller);
            found
        } else {
            // The value before the dot is the first argument, or the call is external.
            let mut found = self.attached_in(&call.name, file, caller);
            let count = call.arguments.map(|arguments| arguments + 1);
            found.retain(|declared| Some(declared.function.parameters.len()) == count);
            is_certain &= self.narrow(&mut found, call.receiver.as_ref(), file, caller);
            found
        };
        found.retain(|declared| {
            let is_foreign = declared.owner != caller;
            match declared.function.visibility {
                Visibility::Private => !is_foreign,
                Visibility::Internal => true,
                // A library's public function runs in a frame of its own, unless the library calls it.
                Visibility::Public => {
                    !(is_foreign
                        && declared
                            .owner
                            .is_some_and(|owner| self.contract(owner).is_library))
                }
                Visibility::External => false,
            }
        });
        Target {
            is_certain: is_certain && found.len() == 1,
            is_value: call.arguments.is_none(),
            name_at: Some(call.at),
            units: found.iter().map(|declared| declared.unit).collect(),
        }
    }

    /// Returns the functions that a name means in its scope, unless a value stands before it.
    fn called_by_name(
        &self,
        call: &'a Call,
        file: usize,
        caller: Option<Id>,
    ) -> Option<Vec<Declared<'a>>> {
        // Most names are those of variables.
        if self.named(&call.name).is_empty() && self.types.named(&call.name).next().is_none() {
            return Some(Vec::new());
        }
        let position = self.line.iter().position(|id| Some(*id) == caller);
        Some(match call.qualifier.as_deref() {
            Some("this") => Vec::new(),
            Some("super") => {
                let after = position.filter(|_| self.is_whole).map_or(0, |at| at + 1);
                self.visible(&call.name, &self.line[after..], caller)
            }
            Some(qualifier) => self.qualified(qualifier, &call.name, file, caller)?,
            None => {
                let own = Vec::from_iter(caller);
                let line = if position.is_some() { &self.line } else { &own };
                let found = self.visible(&call.name, line, caller);
                if found.is_empty() {
                    let source = &*self.files[file].source;
                    self.free_functions(self.types.globals(&call.name, Some(source)))
                } else {
                    found
                }
            }
        })
    }

    /// Returns the functions that the dispatcher can select, one for each name and number of parameters.
    pub(super) fn dispatched(&self) -> Vec<(&'a Function, Target)> {
        let mut dispatched = Vec::new();
        for &name in self.functions.keys() {
            let has_getter = |id: &Id| {
                self.contract(*id)
                    .getters
                    .iter()
                    .any(|getter| getter == name)
            };
            let end = self
                .line
                .iter()
                .position(has_getter)
                .filter(|_| self.is_whole);
            let line = &self.line[..end.unwrap_or(self.line.len())];
            let mut visible = self.visible(name, line, None);
            let is_special = matches!(name, FALLBACK | RECEIVE);
            visible.retain(|declared| {
                is_special || declared.function.visibility != Visibility::Internal
            });
            for declared in &visible {
                let count = declared.function.parameters.len();
                let same = visible
                    .iter()
                    .filter(|other| other.function.parameters.len() == count);
                let units: Vec<_> = same.map(|other| other.unit).collect();
                let target = Target {
                    is_certain: self.is_whole && units.len() == 1,
                    units,
                    ..Target::default()
                };
                dispatched.push((declared.function, target));
            }
        }
        dispatched
    }

    /// Returns what a creation runs: the constructors, the initializers and the arguments of bases.
    pub(super) fn created(&self) -> Vec<Target> {
        let constructors = self.named(CONSTRUCTOR).iter();
        let mut units: Vec<_> = constructors
            .map(|declared| (declared.owner, declared.unit))
            .collect();
        for (number, file) in self.files.iter().enumerate() {
            for (index, node) in file.source.flow().nodes.iter().enumerate() {
                if matches!(node.kind, Kind::Initializer | Kind::Bases) {
                    let owner = node.contract.map(|contract| (number, contract));
                    units.push((owner, self.offsets[number] + index));
                }
            }
        }
        units.retain(|(owner, _)| owner.is_some_and(|owner| self.line.contains(&owner)));
        let target = |(_, unit)| Target {
            units: vec![unit],
            is_certain: self.is_whole,
            ..Target::default()
        };
        units.into_iter().map(target).collect()
    }
}
