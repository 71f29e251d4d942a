//! Follows the internal functions and modifiers of a frame, one instruction after the other.
//!
//! A function ends with a jump to an address that was pushed before it began. Unlike the marks of the source map, that
//! stays true where the optimizer merges the ends of functions.
//!
//! A modifier is a child of its function, beside the calls of the body. Without `viaIR` no jump enters it, so the spans
//! of the instructions decide.

use super::{
    program::{Call, Program, is_modifier},
    tree::Place,
};
use crate::{
    code_map::{Instruction, Span},
    outline::Function,
    syntax::{CONSTRUCTOR, FALLBACK, RECEIVE},
};
use praline_chain::evm::trace::{
    costs::Step,
    operations::opcode::{DUP1, DUP16, JUMP, JUMPDEST, JUMPI, OPCODE_INFO, REVERT, SWAP1, SWAP16},
};
use std::{ptr, slice};

/// The EVM's stack has no room for more return addresses.
const ACTIVE_MAX: usize = 1024;

/// Receives the functions that a walk finds.
pub(crate) trait Functions<'a> {
    /// Adds a call of a function or a modifier, and returns its place.
    fn enter_function(&mut self, caller: Place, span: &Span<'a>) -> Place;

    /// Adds a base constructor, if it gets a place of its own from this instruction on.
    fn enter_base_constructor(&mut self, _home: Place, _span: &Span<'a>) -> Option<Place> {
        None
    }
}

/// A function that has begun, and has not ended.
struct Active<'p, 'a> {
    /// The number of its first instruction.
    begun: u64,
    /// The name of the function; for a modifier, that of the modified one.
    name: Option<&'a str>,
    /// The code that a jump has entered, or the functions that may be a part of the dispatcher.
    code: &'p [Span<'a>],
    /// The node of the function.
    home: Place,
    /// The modifier that runs, and those that have run.
    modifier: Option<(&'a Function, Place)>,
    modifiers: Vec<(&'a Function, Place)>,
}

impl<'p, 'a> Active<'p, 'a> {
    fn new(begun: u64, name: Option<&'a str>, code: &'p [Span<'a>], home: Place) -> Self {
        Self {
            begun,
            name,
            code,
            home,
            modifier: None,
            modifiers: Vec::new(),
        }
    }

    fn place(&self) -> Place {
        self.modifier.map_or(self.home, |(_, place)| place)
    }
}

/// The origin of a word on the stack.
#[derive(Clone, Copy, Default)]
struct Origin<'a> {
    /// The number of the instruction that has pushed it.
    step: u64,
    /// The function that ran then.
    name: Option<&'a str>,
}

pub(crate) struct Walk<'p, 'a> {
    program: &'p Program<'a>,
    top: Active<'p, 'a>,
    callers: Vec<Active<'p, 'a>>,
    stack: Vec<Origin<'a>>,
    /// The number of instructions so far.
    steps: u64,
    /// The last instruction and the origin of its target, if it was a `JUMP`.
    jump: Option<(&'p Instruction<'a>, Origin<'a>)>,
    /// The number of jumps so far, and the function of the last one's target.
    stretch: (usize, Option<&'a Function>),
}

impl<'p, 'a> Walk<'p, 'a> {
    /// `entry` is the name of the called function, and `home` the node of the frame.
    pub(crate) fn new(program: &'p Program<'a>, entry: Option<&'a str>, home: Place) -> Self {
        let inline = entry.filter(|name| [CONSTRUCTOR, FALLBACK, RECEIVE].contains(name));
        let code = inline.map_or(&[][..], |name| program.named(name));
        Self {
            program,
            top: Active::new(0, entry, code, home),
            callers: Vec::new(),
            stack: Vec::new(),
            steps: 0,
            jump: None,
            stretch: (0, None),
        }
    }

    /// Returns the number of functions that wait for the running one.
    pub(crate) fn depth(&self) -> usize {
        self.callers.len()
    }

    /// Returns the number of words on the EVM's stack.
    pub(crate) fn height(&self) -> usize {
        self.stack.len()
    }

    /// Returns the place of the frame's next instruction.
    pub(crate) fn advance(&mut self, step: &Step, tree: &mut dyn Functions<'a>) -> Place {
        if let Some(instruction) = self.program.map.instruction(step.position.pc) {
            self.advance_to(instruction, step.position.jumps, tree);
        }
        self.top.place()
    }

    /// Follows the next instruction, which runs after this number of jumps.
    pub(crate) fn advance_to(
        &mut self,
        step: &'p Instruction<'a>,
        jumps: usize,
        tree: &mut dyn Functions<'a>,
    ) {
        let (program, pc) = (self.program, step.pc);
        let span = step.span.as_ref();
        self.steps += 1;
        if self.stretch.0 != jumps {
            self.stretch = (jumps, span.map(|span| span.function));
        }
        match self.jump.take() {
            Some((jump, target)) if jump.is_call => {
                let call = Call {
                    from: jump.pc,
                    to: pc,
                    caller: self.top.name,
                    supplier: target.name,
                };
                if let Some(callee) = span.filter(|span| span.is_whole()) {
                    self.enter(call, callee, tree);
                }
            }
            Some((_, target)) => {
                while self.top.begun > target.step
                    && let Some(caller) = self.callers.pop()
                {
                    self.top = caller;
                }
            }
            None if step.opcode == JUMPDEST && self.falls_into_function(span) => {
                self.enter_unnamed();
            }
            None => {}
        }
        if let Some(span) = span.filter(|_| !program.map.is_from_ir) {
            self.follow_modifiers(span, pc, tree);
        }
        self.execute(step);
    }

    /// Begins a function, unless its name is in doubt.
    fn enter(&mut self, call: Call<'a>, callee: &'p Span<'a>, tree: &mut dyn Functions<'a>) {
        if self.callers.len() == ACTIVE_MAX {
            return;
        }
        let (top, function) = (&self.top, callee.function);
        let name = function.name.as_str();
        let mut active = Active::new(self.steps, top.name, slice::from_ref(callee), top.home);
        // The dispatcher enters the called function, and with `viaIR` the last modifier enters the body.
        let may_enter_body = match top.modifier {
            Some((modifier, _)) => self.program.map.is_from_ir && !modifier.mentions.contains(name),
            None => self.callers.is_empty(),
        };
        if !(may_enter_body && top.name == Some(name)) {
            if !self.program.is_confirmed(call, callee) {
                return self.enter_unnamed();
            }
            if is_modifier(callee) {
                active.modifier = Some((function, tree.enter_function(top.home, callee)));
            } else {
                active.home = tree.enter_function(top.place(), callee);
                active.name = Some(name);
            }
        }
        self.callers.push(std::mem::replace(&mut self.top, active));
    }

    /// Returns whether another function begins right behind the running one's call of it, where the
    /// optimizer has removed the jump.
    fn falls_into_function(&self, span: Option<&Span<'a>>) -> bool {
        let Some(callee) = span.filter(|span| span.is_whole()) else {
            return false;
        };
        let calls_it = |own: &Span<'a>| {
            !own.is_in(callee.function) && own.function.mentions.contains(&callee.function.name)
        };
        let is_jumped_to = self.stretch.1.is_some_and(|target| callee.is_in(target));
        !is_modifier(callee) && !is_jumped_to && self.top.code.iter().any(calls_it)
    }

    /// Begins a function that gets no node, so that its modifiers do not pass for its caller's.
    fn enter_unnamed(&mut self) {
        if !self.program.map.is_from_ir && (1..ACTIVE_MAX).contains(&self.callers.len()) {
            let active = Active::new(self.steps, self.top.name, &[], self.top.place());
            self.callers.push(std::mem::replace(&mut self.top, active));
        }
    }

    /// Moves between a function and its modifiers.
    fn follow_modifiers(&mut self, span: &Span<'a>, pc: u32, tree: &mut dyn Functions<'a>) {
        let (top, function) = (&mut self.top, span.function);
        if top.code.iter().any(|own| own.is_in(function)) {
            top.modifier = None;
            // Like a modifier, a base constructor runs inside its caller's code.
            if self.program.is_base_constructor(span) {
                top.modifier = top
                    .modifiers
                    .iter()
                    .find(|(known, _)| ptr::eq(*known, function))
                    .copied();
                if top.modifier.is_none() {
                    top.modifier = Some(function).zip(tree.enter_base_constructor(top.home, span));
                    top.modifiers.extend(top.modifier);
                }
            }
            return;
        }
        let mut known = top.modifiers.iter();
        if let Some(known) = known.find(|(known, _)| ptr::eq(*known, function)) {
            top.modifier = Some(*known);
            return;
        }
        let names = |caller: &Function| caller.mentions.contains(&function.name);
        if !is_modifier(span) || !top.code.iter().any(|own| names(own.function)) {
            // A function that the modifier calls may be inlined.
            top.modifier = top.modifier.filter(|(modifier, _)| names(modifier));
            return;
        }
        // An earlier modifier may fail in code that it shares with this one: behind a jump, or in a copy of its end.
        let mut ahead = self.program.map.opcodes(&(pc..=u32::MAX));
        let is_shared = self
            .stretch
            .1
            .is_some_and(|target| ptr::eq(target, function))
            || ahead.find(|opcode| matches!(*opcode, JUMP | JUMPI | REVERT)) == Some(REVERT);
        if !is_shared {
            let begun = (function, tree.enter_function(top.home, span));
            top.modifiers.push(begun);
            top.modifier = Some(begun);
        }
    }

    /// Applies an instruction to the origins of the stack's words.
    fn execute(&mut self, step: &'p Instruction<'a>) {
        let new = Origin {
            step: self.steps,
            name: self.top.name,
        };
        let (height, stack) = (self.stack.len(), &mut self.stack);
        match step.opcode {
            JUMP => self.jump = stack.pop().map(|target| (step, target)),
            DUP1..=DUP16 => {
                let index = height.checked_sub(usize::from(step.opcode - DUP1) + 1);
                stack.push(index.map_or(new, |index| stack[index]));
            }
            SWAP1..=SWAP16 => {
                if let Some(index) = height.checked_sub(usize::from(step.opcode - SWAP1) + 2) {
                    stack.swap(index, height - 1);
                }
            }
            opcode => {
                let growth = OPCODE_INFO[usize::from(opcode)].map_or(0, |info| info.io_diff());
                stack.resize(height.saturating_add_signed(growth.into()), new);
            }
        }
    }
}
