//! Orders the bases of a contract, for its storage layout and for the functions that it overrides.

use super::{Definition, NameScope, NamedTypes};
use std::ptr;

/// The limit on the depth of inheritance.
const DEPTH_MAX: usize = 64;

impl<'a> NamedTypes<'a> {
    /// Returns the words of a contract's header that follow `keyword`, up to `other`.
    pub(crate) fn clause(
        &self,
        contract: NameScope<'a>,
        keyword: &str,
        other: &str,
    ) -> Option<&[&'a str]> {
        let header = self
            .named(contract.contract?)
            .find_map(|declared| match declared {
                (scope, Definition::Contract(header)) if ptr::eq(scope.source, contract.source) => {
                    Some(header)
                }
                _ => None,
            })?;
        let rest = header
            .split(|word| *word == keyword)
            .nth(1)
            .unwrap_or_default();
        rest.split(|word| *word == other).next()
    }

    /// Returns a contract with its bases, the most derived first, unless a base is unknown.
    pub(crate) fn lineage(&self, contract: NameScope<'a>) -> Option<Vec<NameScope<'a>>> {
        let key = (ptr::from_ref(contract.source), contract.contract);
        if let Some(known) = self.lineages.borrow().get(&key) {
            return known.clone();
        }
        self.lineages.borrow_mut().insert(key, None);

        let depth = self.open_lineages.get();
        self.open_lineages.set(depth + 1);
        let lineage = (depth < DEPTH_MAX)
            .then(|| self.linearized(contract))
            .flatten();
        self.open_lineages.set(depth);
        self.lineages.borrow_mut().insert(key, lineage.clone());
        lineage
    }

    fn linearized(&self, contract: NameScope<'a>) -> Option<Vec<NameScope<'a>>> {
        let bases = self.clause(contract, "is", "layout")?;
        let mut lists = Vec::new();
        for path in bases
            .rsplit(|word| *word == ",")
            .filter(|path| !path.is_empty())
        {
            let path = path.strip_suffix(&["("]).unwrap_or(path);
            let (name, (file, _)) = self.find(
                path,
                NameScope {
                    contract: None,
                    ..contract
                },
            )?;
            lists.push(self.lineage(NameScope {
                contract: Some(name),
                ..*file
            })?);
        }
        lists.push(lists.iter().map(|list| list[0]).collect());
        // This is the merge of C3 linearization.
        let mut lineage = vec![contract];
        while lists.iter().any(|list| !list.is_empty()) {
            let is_next = |head: &&NameScope<'a>| {
                lists
                    .iter()
                    .all(|list| list.iter().skip(1).all(|later| later != *head))
            };
            let next = *lists.iter().filter_map(|list| list.first()).find(is_next)?;
            lineage.push(next);
            for list in &mut lists {
                list.retain(|other| *other != next);
            }
        }
        Some(lineage)
    }
}
