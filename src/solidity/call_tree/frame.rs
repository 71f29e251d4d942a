//! Turns the instructions of one frame into rows.

use super::{
    Subject,
    known_code::KnownCode,
    locals::Locals,
    memory::Memory,
    open_call::OpenCall,
    rows::Rows,
    stack::{Stack, Word},
};
use crate::{
    code_map::Span,
    coverage::{
        called_function,
        runs::{FrameRuns, moment},
    },
    outline::Function,
    profile::{entry, tree::Place, walk::Walk},
};
use alloy::primitives::{U256, keccak256};
use praline_chain::evm::trace::{
    costs::{Costs, Step},
    effects::FrameEffects,
    paths::Frame,
};
use std::{cell::Cell, collections::HashMap, ptr};

const KECCAK256: u8 = 0x20;
const JUMP: u8 = 0x56;
const LOG0: u8 = 0xa0;
/// The limits on the hashed inputs that are listed, and on the size of each.
const PREIMAGES_MAX: usize = 10_000;
const PREIMAGE_BYTES_MAX: usize = 160;

/// A jump into a function that has not returned. The function may be a helper of the compiler.
#[derive(Default)]
struct Activation<'a> {
    /// The number of pushes before it. A jump to one of these words ends it.
    pushes: usize,
    /// The row that has jumped, and the expression of its function that has led to this jump.
    site: Option<(usize, Span<'a>)>,
    locals: Locals<'a>,
}

type Twins<'a> = Vec<(Span<'a>, bool)>;

/// Follows a frame whose code is known.
struct Reader<'c, 'a> {
    code: &'c KnownCode<'a>,
    entry: Option<&'a str>,
    walk: Walk<'c, 'a>,
    stack: Stack<'c>,
    memory: Memory<'c>,
    /// What coverage has found, with the latest call first.
    judged: FrameRuns<'a>,
    twins: HashMap<(*const Function, Option<&'a str>), Twins<'a>>,
    mentions: HashMap<[*const Function; 2], Option<Span<'a>>>,
    open: Vec<(usize, OpenCall<'a>)>,
    activations: Vec<Activation<'a>>,
    /// The program counter and the target of the last instruction, if that was a jump.
    jump: Option<(u32, Word)>,
}

impl<'c, 'a> Reader<'c, 'a> {
    fn new(
        code: &'c KnownCode<'a>,
        (home, frame, recorded): (Place, &'a Frame, &'a FrameEffects),
        mut judged: FrameRuns<'a>,
        value_room: &'c Cell<usize>,
    ) -> Self {
        let entry = entry(frame, Some(code.contract));
        judged.runs.reverse();
        Self {
            code,
            entry,
            walk: Walk::new(&code.program, entry, home),
            stack: Stack::new(&frame.code, &recorded.words),
            memory: Memory::new(recorded, &frame.input, value_room),
            judged,
            twins: HashMap::new(),
            mentions: HashMap::new(),
            open: Vec::new(),
            activations: vec![Activation::default()],
            jump: None,
        }
    }

    /// Reads the instruction that makes `count` of them, and returns its row.
    fn advance(&mut self, step: &Step, count: usize, rows: &mut Rows<'a>) -> Place {
        let (code, now) = (self.code, moment(step.position));
        let (place, span) = (
            self.walk.advance(step, rows),
            code.program.map.span(step.position.pc),
        );
        let jump = self.jump.take();
        if let Some((from, target)) = jump {
            self.follow_jump(from, target, rows);
        }
        let has_own_row = |span: &Span<'_>| code.is_plain && code.program.is_base_constructor(span);
        if let Some(span) =
            span.filter(|span| self.entry == Some(&span.function.name) && !has_own_row(span))
        {
            rows.name_frame(place, span);
        }
        while let Some((_, function, run)) = self.judged.runs.pop_if(|(begun, ..)| *begun <= now) {
            if run.failed_statement.is_some() && !rows.is_in_function(place, &function) {
                rows.nodes[place.node].failed_inlined =
                    self.only_mention(rows, place.node, &function);
            }
            rows.add_run(place, &function, run);
        }
        let own = span.filter(|span| rows.is_in_function(place, span));
        let waiting = || {
            self.activations
                .last()?
                .site
                .as_ref()
                .filter(|(row, _)| *row == place.node)
                .map(|(_, span)| span)
        };
        rows.site = own.or_else(waiting).map(|span| (now, span.clone()));
        // Calls and events keep their spans in an inlined function, unlike writes.
        rows.inferred_site = span
            .filter(|span| step.opcode >= LOG0 && own.is_none() && span.text().ends_with(')'))
            .and_then(|span| self.only_mention(rows, place.node, span));
        let followed = span.filter(|_| code.no_locals.is_none());
        let is_listed = !self.judged.gap.contains(&now);
        if let Some((span, Activation { locals, .. })) = followed.zip(self.activations.last_mut()) {
            match jump {
                Some((from, _)) if code.program.is_call(from) && span.is_whole() => {
                    locals.enter(code, span, self.stack.words.len());
                }
                Some(_) => {}
                None => {
                    let (earlier, stack) = ((now.0, now.1.saturating_sub(1)), &self.stack.words);
                    rows.assign(
                        place,
                        earlier,
                        locals.ended_change(span, stack, &self.memory),
                    );
                    let memory = is_listed.then_some(&self.memory);
                    rows.assign(place, earlier, locals.before(code, span, stack, memory));
                }
            }
        }
        self.execute(step, count, place, rows);
        if step.opcode != JUMP
            && let Some((span, Activation { locals, .. })) =
                followed.zip(self.activations.last_mut())
        {
            let memory = is_listed.then_some(&self.memory);
            rows.assign(
                place,
                now,
                locals.after(code, (step.opcode, span), &self.stack.words, memory),
            );
        }
        place
    }

    /// Ends the calls that a jump has left, and begins the one that it has entered.
    fn follow_jump(&mut self, from: u32, target: Word, rows: &mut Rows<'a>) {
        while let Some((_, call)) = self.open.pop_if(|(depth, _)| *depth > self.walk.depth()) {
            self.end(call, Some((target, &self.stack.words)), rows);
        }
        if let Some((row, callee)) = rows.take_entered() {
            let caller = rows.caller_name(row);
            let twins = self.twins.entry((ptr::from_ref(callee.function), caller));
            rows.set_twins(
                row,
                twins.or_insert_with(|| self.code.twins(&callee, caller, &self.judged.possible)),
            );
            rows.nodes[row].inferred_site =
                self.only_mention(rows, rows.nodes[row].parent, &callee);
            let call = OpenCall::begin(
                self.code,
                (row, callee),
                from,
                &self.stack.words,
                &self.memory,
            );
            // Calls of one function may share their last instructions, but begin with their own.
            let map = &self.code.program.map;
            if !self.code.is_plain && !map.is_from_ir {
                let start = call.address.pushed_at.and_then(|pc| map.span(pc)).cloned();
                let site = &mut rows.nodes[row].site;
                *site = site.take().map(|(now, _)| now).zip(start);
            }
            self.open.push((self.walk.depth(), call));
        }
    }

    /// Returns the only word in a row's function that leads to another function.
    fn only_mention(&mut self, rows: &Rows<'a>, row: usize, callee: &Span<'a>) -> Option<Span<'a>> {
        let (caller, _) = rows.nodes[row]
            .function
            .as_ref()
            .filter(|_| !self.code.is_plain)?;
        let key = [caller.function, callee.function].map(ptr::from_ref);
        self.mentions
            .entry(key)
            .or_insert_with(|| self.code.only_mention(caller, callee))
            .clone()
    }

    fn end(&self, call: OpenCall<'a>, exit: Option<(Word, &[Word])>, rows: &mut Rows<'a>) {
        let node = &mut rows.nodes[call.row];
        if let Subject::Function(row) = &mut node.subject {
            call.end(self.code, exit, &self.memory, &node.twins, row);
        }
    }

    fn execute(&mut self, step: &Step, count: usize, place: Place, rows: &mut Rows<'a>) {
        if step.opcode == JUMP
            && let Some(target) = self.stack.words.last()
        {
            self.jump = Some((step.position.pc, *target));
            if self.code.program.is_call(step.position.pc) {
                let site = rows.site.clone().map(|(_, span)| (place.node, span));
                self.activations.push(Activation {
                    pushes: self.stack.pushes,
                    site,
                    locals: Locals::default(),
                });
            } else if let Some(push) = target.push {
                while self
                    .activations
                    .pop_if(|activation| activation.pushes >= push)
                    .is_some()
                {}
            }
        }
        note_hash(step, &self.stack, &self.memory, rows);
        self.stack.execute(step);
        self.memory.execute(count);
    }
}

/// Adds the rows inside a frame, whose own row its parent has added.
pub(super) fn add<'a>(
    rows: &mut Rows<'a>,
    costs: &'a Costs,
    index: usize,
    code: Option<&KnownCode<'a>>,
    value_room: &Cell<usize>,
) {
    let Some(begun @ (home, frame, recorded)) = rows.begin_frame(index, code) else {
        return;
    };
    let mut reader = code.map(|code| {
        if let Some(function) = frame
            .address
            .and_then(|_| called_function(code.contract, &frame.input))
        {
            rows.name_frame(home, &function);
        }
        let judged = FrameRuns::of(
            code.contract,
            frame,
            &rows.inner_frames(index),
            // Most of the room is left to the assignments in those rounds.
            rows.detail_room / 4,
        );
        rows.is_truncated |= !judged.gap.is_empty();
        Reader::new(code, begun, judged, value_room)
    });
    // Without sources, the stack and the memory are only followed for the keys of mappings.
    let mut stack = Stack::new(&frame.code, &recorded.words);
    let mut memory = Memory::new(recorded, &frame.input, value_room);
    let (mut place, mut effects) = (home, recorded.effects.iter().peekable());
    let mut reads = recorded.reads.iter().peekable();
    rows.is_truncated |= recorded.lacks_reads;
    for (step, count) in costs.steps(index).zip(1..) {
        if let Some(reader) = &mut reader {
            place = reader.advance(&step, count, rows);
        } else {
            note_hash(&step, &stack, &memory, rows);
            stack.execute(&step);
            memory.execute(count);
        }
        rows.charge(place, step.gas);
        while let Some((_, effect)) = effects.next_if(|(begun, _)| *begun <= count) {
            rows.add(place, Subject::Effect(effect, frame.address));
        }
        if let Some((_, slot, word)) = reads.next_if(|(begun, ..)| *begun <= count) {
            rows.add_read(place, (recorded.account, *slot, *word));
        }
        rows.add_frame_at(place, index, step.position);
    }
    for (_, effect) in effects {
        rows.add(place, Subject::Effect(effect, frame.address));
    }
    if let Some(mut reader) = reader {
        while let Some((_, call)) = reader.open.pop() {
            reader.end(call, None, rows);
        }
    }
    if !frame.has_succeeded {
        rows.mark_failed(place, home);
    }
}

/// Records the input of an instruction that is about to hash a short part of the memory.
fn note_hash(step: &Step, stack: &Stack<'_>, memory: &Memory<'_>, rows: &mut Rows<'_>) {
    if step.opcode == KECCAK256
        && rows.preimages.len() < PREIMAGES_MAX
        && let [.., length, start] = stack.words[..]
        && let Some((start, length)) = start.value.zip(length.value)
        && length <= U256::from(PREIMAGE_BYTES_MAX)
        && let Some(input) = memory.copy(start, length.to())
    {
        rows.preimages.insert(keccak256(&input), input);
    }
}
