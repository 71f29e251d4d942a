//! Maps instructions to spans of Solidity, and an execution path to a call stack.
//!
//! The optimizer merges equal blocks of code, and the source map keeps the span of only one of them. So a span is used
//! only if the control flow that reaches it is plausible:
//!
//! - A jump target belongs to the statement that pushed its address, or begins the function that this names. Other targets are
//!   merged blocks, whose spans are skipped.
//! - A function is entered only from a function that mentions its name. This also finds modifiers and inlined
//!   functions, which are entered without a jump.
//!
//! Recursive calls and calls through a variable give fewer frames.

use crate::{
    Compiled,
    outline::{Function, Source},
    syntax::{CONSTRUCTOR, FALLBACK, RECEIVE},
};
use alloy::primitives::map::HashMap;
use std::{
    collections::BTreeMap,
    ops::{Range, RangeInclusive},
    ptr,
    sync::Arc,
};

const SLT: u8 = 0x12;
const SHL: u8 = 0x1b;
const PUSH1: u8 = 0x60;
const PUSH4: u8 = 0x63;
const PUSH32: u8 = 0x7f;

/// The instructions of a code, in order.
#[derive(Debug)]
pub(crate) struct CodeMap<'a> {
    instructions: Vec<Instruction<'a>>,
    sources: &'a BTreeMap<u32, Arc<Source>>,
    /// Whether solc's IR pipeline made the code. Without metadata the map tells: that pipeline maps
    /// its helpers to a whole contract, which otherwise has no jump into a function, no signed
    /// comparison, and no shift to the left.
    pub(crate) is_from_ir: bool,
}

#[derive(Debug)]
struct Instruction<'a> {
    pc: u32,
    opcode: u8,
    /// The number that it pushes, if that may be a jump's target.
    pushed: Option<u32>,
    /// Whether it jumps out of a function.
    is_return: bool,
    /// `None` outside of functions, as for code that the compiler added.
    span: Option<Span<'a>>,
}

/// A byte range in the source of a function.
#[derive(Clone, Debug)]
pub(crate) struct Span<'a> {
    pub(crate) source: &'a Source,
    pub(crate) function: &'a Function,
    pub(crate) bytes: Range<usize>,
}

impl<'a> Span<'a> {
    /// Returns the name of the contract or library that declares its function.
    pub(crate) fn contract(&self) -> Option<&'a str> {
        let (name, _) = self
            .source
            .contracts
            .iter()
            .rfind(|(_, at)| *at < self.function.range.start)?;
        (self.function.owner != crate::outline::Owner::File).then_some(name)
    }

    /// Returns whether it covers the whole function instead of a statement.
    pub(crate) fn is_whole(&self) -> bool {
        self.bytes == self.function.range
    }

    /// Makes it cover the whole function.
    pub(crate) fn widen(&mut self) {
        self.bytes = self.function.range.clone();
    }

    pub(crate) fn is_in(&self, function: &Function) -> bool {
        ptr::eq(self.function, function)
    }

    pub(crate) fn contains(&self, inner: &Span<'_>) -> bool {
        inner.is_in(self.function)
            && self.bytes.start <= inner.bytes.start
            && inner.bytes.end <= self.bytes.end
    }

    pub(crate) fn text(&self) -> &'a str {
        self.source.text.get(self.bytes.clone()).unwrap_or_default()
    }

    pub(crate) fn names(&self, function: &Function) -> bool {
        let mut words =
            (self.text()).split(|c: char| !(c.is_alphanumeric() || c == '_' || c == '$'));
        function.name == CONSTRUCTOR || words.any(|word| word == function.name)
    }

    /// Returns whether a span that runs after this one belongs to another statement.
    fn is_left_for(&self, next: &Self) -> bool {
        let between = self.bytes.end.min(next.bytes.end)..self.bytes.start.max(next.bytes.start);
        !next.is_in(self.function)
            || (self.text().ends_with('}') && self.bytes != next.bytes)
            || (self.source.text.get(between)).is_some_and(|text| text.contains([';', '}']))
    }

    fn overlaps(&self, other: &Self) -> bool {
        ptr::eq(self.source, other.source)
            && self.bytes.start < other.bytes.end
            && other.bytes.start < self.bytes.end
    }
}

/// An instruction with its entry in the source map.
#[derive(Debug)]
pub(crate) struct Mapped {
    pub(crate) pc: u32,
    pub(crate) opcode: u8,
    /// The number that it pushes, if that may be a jump's target.
    pub(crate) pushed: Option<u32>,
    /// The number of a source, and bytes in it.
    pub(crate) span: Option<(u32, Range<usize>)>,
    /// `i` for a jump into a function, and `o` for one out of it.
    pub(crate) jump: u8,
}

/// An entry of a source map.
#[derive(Debug, Default)]
pub(crate) struct Entry {
    pub(crate) span: Option<(u32, Range<usize>)>,
    pub(crate) jump: u8,
}

impl Entry {
    /// Returns whether it is that of a jump into a function, or out of one.
    pub(crate) fn is_marked(&self) -> bool {
        matches!(self.jump, b'i' | b'o')
    }
}

/// Reads solc's source map: `start:length:source:jump` for each instruction, where an empty field repeats.
pub(crate) fn entries(map: &str) -> impl Iterator<Item = Entry> {
    let (mut fields, mut jump) = ([None::<usize>; 3], b'-');
    // Each failure reads the map again, and splitting bytes is several times cheaper than text.
    let number = |digits: &[u8]| {
        digits.iter().try_fold(0_usize, |number, digit| {
            number
                .checked_mul(10)?
                .checked_add(char::from(*digit).to_digit(10)? as usize)
        })
    };
    map.as_bytes()
        .split(|byte| *byte == b';')
        .map(move |entry| {
            let mut texts = entry.split(|byte| *byte == b':');
            for (field, text) in fields.iter_mut().zip(texts.by_ref()) {
                if !text.is_empty() {
                    *field = number(text);
                }
            }
            jump = texts
                .next()
                .and_then(|text| text.first().copied())
                .unwrap_or(jump);
            let [start, length, number] = fields;
            let span = || {
                Some((
                    u32::try_from(number?).ok()?,
                    start?..start?.checked_add(length?)?,
                ))
            };
            Entry { span: span(), jump }
        })
}

/// Pairs the instructions of a code with the entries of its map.
pub(crate) fn mapped(code: &[u8], map: &str) -> impl Iterator<Item = Mapped> {
    let (mut entries, mut pc) = (entries(map), 0);
    std::iter::from_fn(move || {
        let opcode = *code.get(pc)?;
        let Entry { span, jump } = entries.next().unwrap_or_default();
        let length = match opcode {
            PUSH1..=PUSH32 => usize::from(opcode - PUSH1) + 1,
            _ => 0,
        };
        let data = code.get(pc + 1..pc + 1 + length);
        let data = data.filter(|_| (PUSH1..=PUSH4).contains(&opcode));
        let instruction = Mapped {
            pc: pc as u32,
            opcode,
            pushed: data.map(|data| data.iter().fold(0, |all, byte| all << 8 | u32::from(*byte))),
            span,
            jump,
        };
        pc += 1 + length;
        Some(instruction)
    })
}

impl<'a> CodeMap<'a> {
    pub(crate) fn new(code: &[u8], map: &str, sources: &'a BTreeMap<u32, Arc<Source>>) -> Self {
        let (mut instructions, mut is_from_ir) = (Vec::new(), false);
        for Mapped {
            pc,
            opcode,
            pushed,
            span,
            jump,
        } in mapped(code, map)
        {
            let span = span.and_then(|(number, bytes)| {
                let source = sources.get(&number)?;
                is_from_ir |= (jump == b'i' || matches!(opcode, SLT | SHL))
                    && source.contracts.iter().any(|(_, at)| *at == bytes.start);
                let function = source.function_at(&bytes)?;
                Some(Span {
                    source,
                    function,
                    bytes,
                })
            });
            instructions.push(Instruction {
                pc,
                opcode,
                pushed,
                is_return: jump == b'o',
                span,
            });
        }
        Self {
            instructions,
            sources,
            is_from_ir,
        }
    }

    /// Replaces the guess about the pipeline by what a contract's metadata states.
    pub(crate) fn built_as(mut self, contract: Option<&Compiled>) -> Self {
        self.is_from_ir = contract
            .and_then(Compiled::is_from_ir)
            .unwrap_or(self.is_from_ir);
        self
    }

    fn instructions(&self, pcs: &RangeInclusive<u32>) -> &[Instruction<'a>] {
        let first = self
            .instructions
            .partition_point(|instruction| instruction.pc < *pcs.start());
        let end = self
            .instructions
            .partition_point(|instruction| instruction.pc <= *pcs.end());
        self.instructions.get(first..end).unwrap_or_default()
    }

    /// Returns the span of an instruction.
    pub(crate) fn span(&self, pc: u32) -> Option<&Span<'a>> {
        self.instructions(&(pc..=pc)).first()?.span.as_ref()
    }

    /// Returns the opcodes in a range of program counters.
    pub(crate) fn opcodes(
        &self,
        pcs: &RangeInclusive<u32>,
    ) -> impl DoubleEndedIterator<Item = u8> + use<'_, 'a> {
        self.instructions(pcs)
            .iter()
            .map(|instruction| instruction.opcode)
    }

    /// Returns the spans of the active functions at the end of a path, the outermost first. `entry` is the name of
    /// the called function, and `called` that function, if they are known. The flag tells that the path has left the
    /// last statement in merged code, so that any later one may be running.
    pub(crate) fn stack(
        &self,
        path: impl Iterator<Item = RangeInclusive<u32>>,
        entry: Option<&str>,
        called: Option<&Span<'a>>,
    ) -> (Vec<Span<'a>>, bool) {
        let mut stack = Vec::new();
        // For each number, the span of its last push, and whether that was in a merged block.
        let mut pushes: HashMap<u32, (Option<&Span<'a>>, bool)> = HashMap::default();
        let (mut has_returned, mut is_lost) = (false, false);
        for pcs in path {
            let instructions = self.instructions(&pcs);
            let target = instructions.first().and_then(|first| first.span.as_ref());
            let is_merged = match (pushes.get(pcs.start()), target) {
                (Some((_, true)), _) => true,
                (Some((Some(from), _)), Some(to)) if to.is_whole() => {
                    !(self.is_from_ir || from.is_in(to.function) || from.names(to.function))
                }
                (Some((from, _)), Some(to)) => {
                    !to.is_whole() && from.is_none_or(|from| !from.overlaps(to))
                }
                _ => false,
            };
            let mut twin = None;
            for instruction in instructions {
                let span = instruction.span.as_ref();
                if let Some(number) = instruction.pushed {
                    pushes.insert(number, (span, is_merged));
                }
                let Some(span) = span else { continue };
                if is_merged {
                    is_lost |= twin.get_or_insert(span).is_left_for(span);
                } else {
                    is_lost = false;
                    if stack.is_empty() {
                        // An inlined namesake may have the first instruction.
                        let called =
                            called.filter(|called| called.function.name == span.function.name);
                        stack.extend(called.cloned().or_else(|| self.unmapped_entry(entry, span)));
                    }
                    visit(&mut stack, span, entry);
                    has_returned = instruction.is_return
                        && stack.last().is_some_and(|top| top.is_in(span.function));
                }
            }
        }
        // A return into a merged block shows neither the caller nor its statement.
        if has_returned && let [.., caller, _] = &mut stack[..] {
            caller.widen();
            stack.pop();
        }
        (stack, is_lost)
    }

    /// Returns the fallback or receive function whose modifier has this span. No instruction of the dispatcher belongs
    /// to such a function.
    fn unmapped_entry(&self, entry: Option<&str>, span: &Span<'_>) -> Option<Span<'a>> {
        let name = entry.filter(|name| [FALLBACK, RECEIVE].contains(name))?;
        let mut callers = self.functions(name);
        callers.find(|caller| caller.function.mentions.contains(&span.function.name))
    }

    /// Returns the whole spans of the functions with this name.
    pub(crate) fn functions(&self, name: &str) -> impl Iterator<Item = Span<'a>> {
        self.sources.values().flat_map(move |source| {
            let functions = source.functions.iter();
            let named = functions.filter(move |function| function.name == name);
            named.map(move |function| Span {
                source,
                function,
                bytes: function.range.clone(),
            })
        })
    }
}

/// Updates the stack for an executed span, unless the control flow is implausible.
fn visit<'a>(stack: &mut Vec<Span<'a>>, span: &Span<'a>, entry: Option<&str>) {
    let function = span.function;
    if let Some(depth) = stack
        .iter()
        .rposition(|outer| ptr::eq(outer.function, function))
    {
        stack.truncate(depth + 1);
        if !span.is_whole() {
            stack[depth] = span.clone();
        }
        return;
    }
    let is_called = |caller: &Span<'_>| {
        let caller = caller.function;
        caller.mentions.contains(&function.name)
            || (caller.name == CONSTRUCTOR && function.name == CONSTRUCTOR)
    };
    // Modifiers and inlined functions follow each other without an instruction of their caller.
    if let Some(depth) = stack.iter().rposition(is_called) {
        stack.truncate(depth + 1);
        stack.push(span.clone());
    } else if stack.is_empty() && entry.is_none_or(|name| name == function.name) {
        stack.push(span.clone());
    }
}
