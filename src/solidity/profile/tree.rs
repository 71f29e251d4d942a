//! Collects the nodes of a profile. Equal children of a node are one node.

use super::ProfileNode;
use crate::{code_map::Span, outline::Source};
use alloy::primitives::{Address, Selector};
use std::collections::HashMap;

/// The limits on the nodes of a profile, and on its levels. `docs/limits.md` states them.
const NODES_MAX: usize = 10_000;
const LEVELS_MAX: usize = 256;

/// What makes two calls equal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Label<'a> {
    pub(super) kind: &'static str,
    pub(super) contract: Option<&'a str>,
    pub(super) function: Option<&'a str>,
    pub(super) address: Option<Address>,
    pub(super) selector: Option<Selector>,
    pub(super) has_failed: bool,
    /// The path of the source, and the offset in it.
    pub(super) declaration: Option<(&'a str, usize)>,
}

/// The node that gets some gas.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Place {
    pub(crate) node: usize,
    /// Whether it stands for a descendant that a limit has left out.
    pub(crate) is_substitute: bool,
}

impl Place {
    /// The parent of the outermost call.
    pub(super) const TOP: Self = Self {
        node: 0,
        is_substitute: false,
    };
}

#[derive(Debug, Default)]
struct Node<'a> {
    label: Label<'a>,
    source: Option<&'a Source>,
    parent: usize,
    level: usize,
    children: Vec<usize>,
    count: u64,
    own_gas: u64,
}

#[derive(Debug)]
pub(super) struct Tree<'a> {
    /// A parent precedes its children.
    nodes: Vec<Node<'a>>,
    /// By the parent and the label.
    index: HashMap<(usize, Label<'a>), usize>,
    pub(super) is_truncated: bool,
}

impl<'a> super::walk::Functions<'a> for Tree<'a> {
    fn enter_function(&mut self, caller: Place, span: &Span<'a>) -> Place {
        let (source, function) = (span.source, span.function);
        let start = function.range.start;
        let is_modifier = super::program::is_modifier(span);
        let label = Label {
            kind: if is_modifier { "modifier" } else { "function" },
            contract: span.contract(),
            function: Some(&function.name),
            declaration: Some((&source.path, start)),
            ..Label::default()
        };
        let place = self.enter(caller, label);
        if !place.is_substitute {
            self.nodes[place.node].source = Some(source);
        }
        place
    }
}

impl<'a> Tree<'a> {
    pub(super) fn new() -> Self {
        Self {
            nodes: vec![Node::default()],
            index: HashMap::new(),
            is_truncated: false,
        }
    }

    /// Counts a call, and returns its place.
    pub(super) fn enter(&mut self, caller: Place, label: Label<'a>) -> Place {
        if caller.is_substitute {
            return caller;
        }
        let (parent, new) = (caller.node, self.nodes.len());
        let level = self.nodes[parent].level + 1;
        let node = match self.index.get(&(parent, label)).copied() {
            Some(known) => known,
            None if new > NODES_MAX || level > LEVELS_MAX => {
                self.is_truncated = true;
                return Place {
                    is_substitute: true,
                    ..caller
                };
            }
            None => {
                self.index.insert((parent, label), new);
                self.nodes[parent].children.push(new);
                self.nodes.push(Node {
                    label,
                    parent,
                    level,
                    ..Node::default()
                });
                new
            }
        };
        self.nodes[node].count += 1;
        Place { node, ..caller }
    }

    pub(super) fn charge(&mut self, place: Place, gas: u64) {
        let own = &mut self.nodes[place.node].own_gas;
        *own = own.saturating_add(gas);
    }

    /// Returns the nodes, each followed by its descendants.
    pub(super) fn into_nodes(self) -> Vec<ProfileNode> {
        let mut sums: Vec<_> = self.nodes.iter().map(|node| node.own_gas).collect();
        for (index, node) in self.nodes.iter().enumerate().skip(1).rev() {
            sums[node.parent] = sums[node.parent].saturating_add(sums[index]);
        }
        // Finding a line reads the text before it.
        let mut lines = HashMap::new();
        let (mut listed, mut waiting) = (Vec::new(), self.nodes[0].children.clone());
        while let Some(index) = waiting.pop() {
            let node = &self.nodes[index];
            let label = node.label;
            waiting.extend(node.children.iter().rev());
            let declared = node.source.zip(label.declaration);
            listed.push(ProfileNode {
                depth: node.level - 1,
                kind: label.kind,
                contract: label.contract.map(str::to_owned),
                function: label.function.map(str::to_owned),
                address: label.address,
                selector: label.selector,
                declaration: declared.map(|(source, (path, start))| {
                    let line = lines.entry((std::ptr::from_ref(source), start));
                    (path.to_owned(), *line.or_insert_with(|| source.line(start)))
                }),
                has_failed: label.has_failed,
                count: node.count,
                gas: sums[index],
                own_gas: node.own_gas,
            });
        }
        listed
    }
}
