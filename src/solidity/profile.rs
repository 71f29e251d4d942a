//! Splits the gas of a transaction by calls, internal functions and modifiers.
//!
//! ```text
//! program  a contract's code → the function that a jump enters    walk  a frame's instructions → nodes
//! tree     nodes, merged and limited
//! ```
//!
//! *Invariants.* Each instruction counts for one node, and a node's gas includes that of its children. Gas that is given
//! back counts where it was charged, and again in the refund. Code whose function is in doubt counts for its caller.

pub(crate) mod program;
pub(crate) mod tree;
pub(crate) mod walk;

use crate::artifacts::{Compiled, Project};
use alloy::primitives::{Address, Selector};
use praline_chain::evm::trace::{
    costs::Costs,
    paths::{Frame, Position},
    tree::precompile_name,
};
use program::Program;
use std::{collections::HashMap, ptr};
use tree::{Label, Place, Tree};
use walk::Walk;

/// The gas of a transaction: `gas_used` is `intrinsic`, the first node's gas and `floor`, less `refund`.
#[derive(Clone, Debug)]
pub struct Profile {
    /// The gas of the receipt.
    pub gas_used: u64,
    /// The gas that was charged outside of the execution.
    pub intrinsic: u64,
    /// The gas that was added to reach the least price of the input (EIP-7623).
    pub floor: u64,
    /// The refund, and the state gas that was given back (EIP-8037).
    pub refund: u64,
    /// Whether a limit has left out nodes. Their gas counts for their parents.
    pub is_truncated: bool,
    /// The tree: each node is followed by its descendants.
    pub nodes: Vec<ProfileNode>,
}

/// The equal calls of one caller.
#[derive(Clone, Debug)]
pub struct ProfileNode {
    /// The number of its ancestors.
    pub depth: usize,
    /// `call`, `delegatecall`, `create`, `function` or `modifier`.
    pub kind: &'static str,
    /// The called contract, or the one that declares an internal function.
    pub contract: Option<String>,
    /// The function, modifier or precompile.
    pub function: Option<String>,
    /// The address of a call's code.
    pub address: Option<Address>,
    /// The first bytes of a call's input.
    pub selector: Option<Selector>,
    /// The path and the line of the declaration of an internal function or a modifier.
    pub declaration: Option<(String, usize)>,
    /// Whether these calls or creations have failed.
    pub has_failed: bool,
    /// The number of calls.
    pub count: u64,
    /// The gas, with that of the children.
    pub gas: u64,
    /// The gas without that of the children.
    pub own_gas: u64,
}

/// Returns the profile of an execution.
pub fn profile(costs: &Costs, project: &Project) -> Profile {
    let mut profiler = Profiler::new(costs, project);
    for index in 0..costs.frames.len() {
        profiler.walk(index);
    }
    let is_truncated = profiler.tree.is_truncated;
    let nodes = profiler.tree.into_nodes();
    let execution = nodes.first().map_or(0, |node| node.gas);
    let charged = (costs.intrinsic + costs.floor).saturating_add(execution);
    Profile {
        gas_used: costs.gas_used,
        intrinsic: costs.intrinsic,
        floor: costs.floor,
        refund: charged.saturating_sub(costs.gas_used),
        is_truncated,
        nodes,
    }
}

struct Profiler<'a> {
    costs: &'a Costs,
    /// For each frame its contract, its inner frames, and its node once its parent has been walked.
    contracts: Vec<Option<&'a Compiled>>,
    inner: Vec<Vec<(Position, usize)>>,
    places: Vec<Place>,
    /// By the contract, and whether it is its init code.
    programs: HashMap<(*const Compiled, bool), Option<Program<'a>>>,
    tree: Tree<'a>,
}

impl<'a> Profiler<'a> {
    fn new(costs: &'a Costs, project: &'a Project) -> Self {
        let frames = &costs.frames;
        let (mut contracts, mut inner) = (Vec::new(), vec![Vec::new(); frames.len()]);
        // A search hashes the code. The frames of an account share its bytes.
        let mut known = HashMap::new();
        for (index, frame) in frames.iter().enumerate() {
            let key = (frame.address, frame.code.as_ptr(), frame.code.len());
            let search = || project.contract_at(&frame.code, frame.address);
            contracts.push(*known.entry(key).or_insert_with(search));
            if let Some((parent, position)) = frame.parent {
                inner[parent].push((position, index));
            }
        }
        let (mut tree, mut places) = (Tree::new(), vec![Place::TOP; frames.len()]);
        if let Some(first) = frames.first() {
            places[0] = tree.enter(Place::TOP, label(first, contracts[0]));
        }
        Self {
            costs,
            contracts,
            inner,
            places,
            programs: HashMap::new(),
            tree,
        }
    }

    /// Adds the gas of a frame's own instructions, and the nodes of its inner frames.
    fn walk(&mut self, index: usize) {
        let (costs, contract) = (self.costs, self.contracts[index]);
        let (frame, mut place) = (&costs.frames[index], self.places[index]);
        let is_creation = frame.address.is_none();
        let programs = &mut self.programs;
        let program = contract.and_then(|contract| {
            let known = programs.entry((ptr::from_ref(contract), is_creation));
            let read = || Program::new(contract, &frame.code, is_creation);
            known.or_insert_with(read).as_ref()
        });
        let mut walk = program.map(|program| Walk::new(program, entry(frame, contract), place));
        let mut inner = self.inner[index].iter().peekable();
        let mut rest = frame.gas;
        for step in costs.steps(index) {
            if let Some(walk) = &mut walk {
                place = walk.advance(&step, &mut self.tree);
            }
            self.tree.charge(place, step.gas);
            rest = rest.saturating_sub(step.gas);
            if let Some(&(_, child)) = inner.next_if(|(position, _)| *position == step.position) {
                let called = &costs.frames[child];
                self.places[child] = self.tree.enter(place, label(called, self.contracts[child]));
                rest = rest.saturating_sub(called.gas);
            }
        }
        // No instruction pays for a precompile, for the code of a new contract, or for the gas that a halt destroys.
        if frame.has_succeeded {
            place = self.places[index];
        }
        self.tree.charge(place, rest);
    }
}

/// Returns the name of the function that a frame's input selects.
pub(crate) fn entry<'a>(frame: &Frame, contract: Option<&'a Compiled>) -> Option<&'a str> {
    match frame.address {
        Some(_) => Some(contract?.abi.called(&frame.input)?.name()),
        None => Some(crate::syntax::CONSTRUCTOR),
    }
}

fn label<'a>(frame: &Frame, contract: Option<&'a Compiled>) -> Label<'a> {
    let has_code = !frame.code.is_empty();
    let selector = frame.input.first_chunk().copied().map(Selector::new);
    // Before its hardfork, the address of a precompile is an account that costs nothing.
    let precompile = frame.address.filter(|_| !has_code && frame.gas > 0);
    Label {
        kind: match frame.address {
            None => "create",
            Some(_) if frame.is_delegated => "delegatecall",
            Some(_) => "call",
        },
        contract: contract.map(|contract| contract.name.as_str()),
        function: entry(frame, contract).or(precompile.and_then(precompile_name)),
        address: frame.address,
        selector: selector.filter(|_| has_code),
        has_failed: !frame.has_succeeded,
        declaration: None,
    }
}
