//! Maps instructions to spans of Solidity.

use crate::{
    Compiled,
    outline::{Function, Source},
    syntax::{CONSTRUCTOR, has_token, tokens},
};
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
pub(crate) struct Instruction<'a> {
    pub(crate) pc: u32,
    pub(crate) opcode: u8,
    /// The number that it pushes, if that may be a jump's target.
    pub(crate) pushed: Option<u32>,
    /// Whether it jumps out of a function.
    pub(crate) is_return: bool,
    /// Whether it jumps into a function, also one of the compiler.
    pub(crate) is_call: bool,
    /// `None` outside of functions, as for code that the compiler added.
    pub(crate) span: Option<Span<'a>>,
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
        self.source.contract_of(self.function)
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
        function.name == CONSTRUCTOR || self.has_name(&function.name)
    }

    /// Returns whether its text has a name, or what an import has put in its place.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        tokens(self.text()).any(|(_, word)| word == name || self.source.original(word) == name)
    }

    /// Returns whether a span that runs after this one belongs to another statement.
    pub(crate) fn is_left_for(&self, next: &Self) -> bool {
        let between = self.bytes.end.min(next.bytes.end)..self.bytes.start.max(next.bytes.start);
        !next.is_in(self.function)
            || (self.text().ends_with('}') && self.bytes != next.bytes)
            || (self.source.text.get(between)).is_some_and(|text| has_token(text, &[";", "}"]))
    }

    pub(crate) fn overlaps(&self, other: &Self) -> bool {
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
            if !entry.is_empty() {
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
            }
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
        let (mut instructions, mut is_from_ir) = (Vec::with_capacity(code.len() * 2 / 3), false);
        // Most instructions have the span of the one before them.
        let mut last = (None, None, false);
        for Mapped {
            pc,
            opcode,
            pushed,
            span,
            jump,
        } in mapped(code, map)
        {
            if span != last.0 {
                let place = span
                    .clone()
                    .and_then(|(number, bytes)| Some((sources.get(&number)?, bytes)));
                let is_contract = place.as_ref().is_some_and(|(source, bytes)| {
                    source.contracts.iter().any(|(_, at)| *at == bytes.start)
                });
                let found = place.and_then(|(source, bytes)| {
                    Some(Span {
                        source,
                        function: source.function_at(&bytes)?,
                        bytes,
                    })
                });
                last = (span, found, is_contract);
            }
            is_from_ir |= last.2 && (jump == b'i' || matches!(opcode, SLT | SHL));
            let span = last.1.clone();
            instructions.push(Instruction {
                pc,
                opcode,
                pushed,
                is_return: jump == b'o',
                is_call: jump == b'i',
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

    pub(crate) fn instructions(&self, pcs: &RangeInclusive<u32>) -> &[Instruction<'a>] {
        let first = self
            .instructions
            .partition_point(|instruction| instruction.pc < *pcs.start());
        let rest = &self.instructions[first..];

        // Most ranges are short, and none has more instructions than bytes.
        let bytes = pcs.end().saturating_sub(*pcs.start()).saturating_add(1);
        let rest = &rest[..rest.len().min(bytes as usize)];
        &rest[..rest.partition_point(|instruction| instruction.pc <= *pcs.end())]
    }

    /// Returns the span of an instruction.
    pub(crate) fn span(&self, pc: u32) -> Option<&Span<'a>> {
        self.instruction(pc)?.span.as_ref()
    }

    pub(crate) fn instruction(&self, pc: u32) -> Option<&Instruction<'a>> {
        let index = self
            .instructions
            .binary_search_by_key(&pc, |instruction| instruction.pc);
        self.instructions.get(index.ok()?)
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
