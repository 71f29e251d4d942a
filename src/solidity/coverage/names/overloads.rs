//! Compares the types of parameters and variables, which tell overloads from overrides and from
//! each other.

use super::{Declared, Id, Names};
use crate::{
    coverage::flow::{Type, Variable, last_name, member_path, words_of},
    types::{Definition, NameScope},
};

/// A type, whatever name its user has for it.
#[derive(Clone, Copy, PartialEq)]
struct Resolved<'a> {
    name: &'a str,
    /// Where it is declared, if it has one declaration.
    scope: Option<NameScope<'a>>,
    is_struct: bool,
    /// The number of arrays and mappings around it.
    depth: usize,
}

impl<'a> Names<'a> {
    fn resolve_path(&self, path: &'a str, user: NameScope<'a>) -> Resolved<'a> {
        let words = words_of(path);
        let only = self.types.find(&words, user);
        let name = only.map_or(last_name(path), |(name, _)| name);
        let is_struct = |(_, definition): &_| matches!(definition, Definition::Struct(_));
        Resolved {
            name,
            scope: only.map(|(_, (scope, _))| *scope),
            is_struct: match only {
                Some((_, declared)) => is_struct(declared),
                None => self.types.named(name).any(is_struct),
            },
            depth: 0,
        }
    }

    fn resolve(&self, written: &'a Type, user: NameScope<'a>) -> Resolved<'a> {
        Resolved {
            depth: written.depth,
            ..self.resolve_path(&written.path, user)
        }
    }

    /// Returns whether a function has the parameters of one in a later contract of its line.
    pub(super) fn overrides(&self, derived: &Declared<'a>, base: &Declared<'a>) -> bool {
        let parts = |declared: &Declared<'a>| {
            let scope = self.scope_of(declared.file, declared.owner);
            let parts = declared.function.parameters.iter().flatten();
            parts.map(move |part| self.resolve_path(part, scope))
        };
        derived.owner != base.owner && parts(derived).eq(parts(base))
    }

    /// Keeps the functions that can take a variable as their first argument. Returns whether they
    /// have just its type.
    pub(super) fn narrow(
        &self,
        found: &mut Vec<Declared<'a>>,
        first: Option<&'a Variable>,
        file: usize,
        caller: Option<Id>,
    ) -> bool {
        if found.is_empty() {
            return false;
        }
        let Some(given) = first.and_then(|first| self.type_of(first, file, caller)) else {
            return false;
        };
        let taken_by = |declared: &Declared<'a>| {
            let scope = self.scope_of(declared.file, declared.owner);
            Some(self.resolve(declared.function.first.as_ref()?, scope))
        };
        let is_exact = |declared: &Declared<'a>| taken_by(declared) == Some(given);
        if found.iter().any(is_exact) {
            found.retain(is_exact);
            return true;
        }

        // Numbers and contracts convert to other types, but to no struct and no array.
        let converts =
            |taken: Resolved<'a>| taken.depth == given.depth && taken.is_struct == given.is_struct;
        found.retain(|declared| taken_by(declared).is_none_or(converts));
        false
    }

    /// Returns the type of a state variable, or of a field of a struct.
    fn member(
        &self,
        scope: NameScope<'a>,
        structure: Option<&str>,
        name: &str,
    ) -> Option<Resolved<'a>> {
        let path = member_path(scope.contract, structure, name);
        Some(self.resolve(scope.source.flow().members.get(&path)?, scope))
    }

    fn type_of(
        &self,
        variable: &'a Variable,
        file: usize,
        caller: Option<Id>,
    ) -> Option<Resolved<'a>> {
        let mut known: Option<Resolved<'a>> = None;
        for (name, indexes) in &variable.path {
            let mut next = match (known, &variable.local) {
                (Some(owner), _) if owner.depth > 0 => return None,
                (Some(owner), _) => self.member(owner.scope?, Some(owner.name), name)?,
                (None, Some(local)) => self.resolve(local, self.scope_of(file, caller)),
                (None, None) => {
                    let bases = self.lines.get(&caller?).into_iter().flatten();
                    let mut line = caller.iter().chain(bases);
                    line.find_map(|id| self.member(self.scope_of(id.0, Some(*id)), None, name))?
                }
            };
            next.depth = next.depth.checked_sub(*indexes)?;
            known = Some(next);
        }
        known
    }
}
