//! Finds the functions that a name may mean in a contract: by inheritance, the number of arguments, and the type of the
//! first one if that is a variable.
//!
//! Overloads that these do not tell apart all remain possible.

use super::{
    File,
    flow::{Call, Contract, Function, Kind, Type, Variable, Visibility},
    program::Target,
};
use crate::{
    syntax::{CONSTRUCTOR, FALLBACK, RECEIVE, Syntax},
    types::{NameScope, NamedTypes},
};
use std::{
    cell::OnceCell,
    collections::{HashMap, HashSet},
};

/// A contract, by the index of its file and its index there.
type Id = (usize, usize);

/// A function with the contract that declares it, and its unit in the program.
#[derive(Clone, Copy)]
struct Declared<'a> {
    function: &'a Function,
    owner: Option<Id>,
    unit: usize,
}

pub(super) struct Names<'a> {
    files: &'a [File],
    offsets: Vec<usize>,
    contracts: HashMap<&'a str, Vec<Id>>,
    types: NamedTypes<'a>,
    /// The libraries that `using` names, each with the file in which it applies, or `None` for all.
    attached: OnceCell<Vec<(Id, Option<usize>)>>,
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
        offsets: &[usize],
        name: &str,
        own: Option<usize>,
    ) -> Self {
        let mut names = Self {
            files,
            offsets: offsets.to_vec(),
            contracts: HashMap::new(),
            types: NamedTypes::new(files.iter().map(|file| &*file.source).collect()),
            attached: OnceCell::new(),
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
        names
    }

    fn contract(&self, (file, index): Id) -> &'a Contract {
        &self.files[file].source.flow().contracts[index]
    }

    fn scope_of(&self, id: Id) -> NameScope<'a> {
        NameScope {
            source: &self.files[id.0].source,
            contract: Some(&self.contract(id).name),
        }
    }

    fn id_of(&self, scope: NameScope<'a>) -> Option<Id> {
        let mut namesakes = self.contracts.get(scope.contract?)?.iter().copied();
        namesakes.find(|id| self.scope_of(*id) == scope)
    }

    /// Returns a contract with its bases, the most derived first.
    fn line_of(&self, id: Id) -> Option<Vec<Id>> {
        let lineage = self.types.lineage(self.scope_of(id), 0)?;
        lineage.into_iter().map(|base| self.id_of(base)).collect()
    }

    /// Returns the contracts or libraries that a name may mean in a file. That is one, unless the
    /// file's imports cannot be followed.
    fn contracts_named(&self, name: &'a str, file: usize) -> Option<Vec<Id>> {
        let user = NameScope {
            source: &self.files[file].source,
            contract: None,
        };
        let resolved = self
            .types
            .find(&[name], user)
            .and_then(|(original, (scope, _))| {
                self.id_of(NameScope {
                    contract: Some(original),
                    ..*scope
                })
            });
        resolved
            .map(|id| vec![id])
            .or_else(|| self.contracts.get(name).cloned())
    }

    /// Returns whether a library's functions may be called on values in a file. Only a library with
    /// a namesake needs the search. Before Solidity 0.7, contracts inherit `using`.
    fn may_be_attached(&self, library: Id, file: usize, caller: Option<Id>) -> bool {
        if self.contracts[self.contract(library).name.as_str()].len() == 1 {
            return true;
        }

        let bases = caller.and_then(|caller| self.lines.get(&caller));
        let applies = |place: usize| {
            place == file || bases.is_some_and(|bases| bases.iter().any(|base| base.0 == place))
        };
        let mut attached = self.attached.get_or_init(|| self.find_attached()).iter();
        attached.any(|(id, place)| *id == library && place.is_none_or(applies))
    }

    fn find_attached(&self) -> Vec<(Id, Option<usize>)> {
        let mut attached = Vec::new();
        for (number, file) in self.files.iter().enumerate() {
            let syntax = Syntax::new(&file.source.text);
            for start in syntax.all().filter(|at| syntax.word(*at) == "using") {
                let end = syntax.find(start..syntax.tokens.len(), &[";"]);
                let place = (syntax.word(end - 1) != "global").then_some(number);
                let names = start + 1..syntax.find(start..end, &["for"]);
                let named = names.filter_map(|at| self.contracts_named(syntax.word(at), number));
                attached.extend(named.flatten().map(|id| (id, place)));
            }
        }
        attached
    }

    fn named(&self, name: &str) -> &[Declared<'a>] {
        self.functions.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the functions of a name that no earlier contract of a line overrides.
    fn visible(&self, name: &str, line: &[Id], caller: Option<Id>) -> Vec<Declared<'a>> {
        let (mut visible, mut overridden) = (Vec::new(), HashSet::new());
        for &contract in line {
            for declared in self.named(name) {
                let is_hidden =
                    declared.function.visibility == Visibility::Private && declared.owner != caller;
                if declared.owner == Some(contract)
                    && !is_hidden
                    && (overridden.insert(&declared.function.parameters) || !self.is_whole)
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
            self.narrow(&mut found, call.first.as_ref(), caller);
            found
        } else {
            // The value before the dot is the first argument, or the call is external, or the name is an import's.
            let fits = |declared: &Declared<'_>| {
                let more = (call.arguments)
                    .and_then(|count| declared.function.parameters.len().checked_sub(count));
                match declared.owner {
                    Some(owner) => {
                        self.contract(owner).is_library
                            && more == Some(1)
                            && self.may_be_attached(owner, file, caller)
                    }
                    None => matches!(more, Some(0 | 1)),
                }
            };
            let mut found = self
                .named(&call.name)
                .iter()
                .copied()
                .filter(fits)
                .collect();
            is_certain &= self.narrow(&mut found, call.receiver.as_ref(), caller);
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
        let position = self.line.iter().position(|id| Some(*id) == caller);
        Some(match call.qualifier.as_deref() {
            _ if self.named(&call.name).is_empty() => Vec::new(),
            Some("this") => Vec::new(),
            Some("super") => {
                let after = position.filter(|_| self.is_whole).map_or(0, |at| at + 1);
                self.visible(&call.name, &self.line[after..], caller)
            }
            Some(name) => {
                let own = |id: Id| self.lines.get(&id).cloned().unwrap_or_else(|| vec![id]);
                let lines = self.contracts_named(name, file)?.into_iter().map(own);
                lines
                    .flat_map(|line| self.visible(&call.name, &line, caller))
                    .collect()
            }
            None => {
                let own = Vec::from_iter(caller);
                let line = if position.is_some() { &self.line } else { &own };
                let mut found = self.visible(&call.name, line, caller);
                if found.is_empty() {
                    found.extend(
                        self.named(&call.name)
                            .iter()
                            .filter(|declared| declared.owner.is_none()),
                    );
                }
                found
            }
        })
    }

    /// Keeps the functions that can take a variable as their first argument. Returns whether they have just its type.
    fn narrow(
        &self,
        found: &mut Vec<Declared<'a>>,
        first: Option<&Variable>,
        caller: Option<Id>,
    ) -> bool {
        let Some(given) = first
            .filter(|_| !found.is_empty())
            .and_then(|first| self.type_of(first, caller))
        else {
            return false;
        };
        let is_exact = |declared: &Declared<'_>| declared.function.first.as_ref() == Some(&given);
        if found.iter().any(is_exact) {
            found.retain(is_exact);
            return true;
        }
        // Numbers and contracts convert to other types, but to no struct and no array.
        let is_struct = |name: &String| {
            self.files
                .iter()
                .any(|file| file.source.flow().structs.contains(name))
        };
        let converts = |taken: &Type| {
            taken.depth == given.depth && is_struct(&taken.name) == is_struct(&given.name)
        };
        found.retain(|declared| declared.function.first.as_ref().is_none_or(converts));
        false
    }

    fn type_of(&self, variable: &Variable, caller: Option<Id>) -> Option<Type> {
        let member = |owner: &str, name: &str| {
            let key = (owner.to_owned(), name.to_owned());
            let mut types = self
                .files
                .iter()
                .filter_map(|file| file.source.flow().members.get(&key));
            let first = types.next()?;
            types.all(|other| other == first).then(|| first.clone())
        };
        let mut known: Option<Type> = None;
        for (name, indexes) in &variable.path {
            let mut next = match (known, &variable.local) {
                (Some(owner), _) => member(&owner.name, name).filter(|_| owner.depth == 0)?,
                (None, Some(local)) => local.clone(),
                (None, None) => {
                    let bases = self.lines.get(&caller?).into_iter().flatten();
                    caller
                        .iter()
                        .chain(bases)
                        .find_map(|id| member(&self.contract(*id).name, name))?
                }
            };
            next.depth = next.depth.checked_sub(*indexes)?;
            known = Some(next);
        }
        known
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

    /// Returns the functions that are bound to operators.
    pub(super) fn operators(&self) -> Vec<usize> {
        let names = self
            .files
            .iter()
            .flat_map(|file| &file.source.flow().operators);
        let declared = names.flat_map(|name| self.named(name));
        let free = declared.filter(|declared| declared.owner.is_none());
        free.map(|declared| declared.unit).collect()
    }
}
