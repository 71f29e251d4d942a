//! Reads imports, and finds the files that they name.

use super::{Definition, NameScope, NamedTypes};
use crate::{
    outline::{Source, without_project},
    syntax::{Syntax, Tokens},
};
use std::ptr;

const QUOTES: [char; 2] = ['"', '\''];

/// A setting of the compiler, `context:prefix=target`, which changes the start of imported paths.
#[derive(Debug)]
pub(crate) struct Remapping {
    context: String,
    prefix: String,
    target: String,
}

impl Remapping {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (start, target) = text.split_once('=')?;
        let (context, prefix) = start.split_once(':').unwrap_or(("", start));
        Some(Self {
            context: without_project(context).to_owned(),
            prefix: prefix.to_owned(),
            target: without_project(target).to_owned(),
        })
    }
}

impl<'a> NamedTypes<'a> {
    pub(super) fn read_import(
        &mut self,
        syntax: &Syntax<'a>,
        tokens: Tokens,
        scope: NameScope<'a>,
    ) {
        let path = tokens
            .clone()
            .find_map(|at| syntax.word(at).strip_prefix(QUOTES)?.strip_suffix(QUOTES));
        let file = path.and_then(|path| self.imported_file(scope.source, path));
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
                .push(file);
        }
    }

    /// Applies the remapping with the longest context, and among those with the longest prefix.
    fn remapped(&self, importer: &Source, path: &str) -> String {
        let fitting = self.remappings.iter().filter(|remapping| {
            importer.path.starts_with(&remapping.context) && path.starts_with(&remapping.prefix)
        });
        match fitting.max_by_key(|remapping| (remapping.context.len(), remapping.prefix.len())) {
            Some(Remapping { prefix, target, .. }) => [target, &path[prefix.len()..]].concat(),
            None => path.to_owned(),
        }
    }

    /// Returns the file that an import names. Tools change the start of a path without a remapping,
    /// too, so that is the only file with the longest common end.
    fn imported_file(&self, importer: &Source, path: &str) -> Option<&'a Source> {
        let path = if path.starts_with('.') {
            format!("{}/../{path}", importer.path)
        } else {
            self.remapped(importer, path)
        };
        let mut parts = Vec::new();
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
        let longest = self
            .sources()
            .map(common)
            .max()
            .filter(|count| *count > 0)?;
        let mut best = self.sources().filter(|source| common(source) == longest);
        let only = best.next()?;
        best.next().is_none().then_some(only)
    }
}
