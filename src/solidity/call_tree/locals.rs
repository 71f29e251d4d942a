//! Finds what statements assign to local variables, in code that was built without the optimizer.
//!
//! There, each variable keeps one place on the stack. A declaration leaves exactly its variables on
//! top of the stack, and only an assignment swaps a word into such a place.

use super::{
    Slot,
    known_code::KnownCode,
    memory::Memory,
    signature::{FunctionText, Location, Variable, slots, width},
    stack::{SWAP1, SWAP16, Word},
};
use crate::{
    code_map::Span,
    outline::Function,
    syntax::{Tokens, tokens},
    types::elementary,
};
use std::{ops::Range, rc::Rc};

const MSTORE: u8 = 0x52;
const MSTORE8: u8 = 0x53;
/// The words with which a statement can look like a type and a name.
const KEYWORDS: [&str; 6] = ["return", "delete", "else", "do", "new", "emit"];

/// A statement that declares variables.
#[derive(Debug)]
pub(super) struct Declaration<'a> {
    bytes: Range<usize>,
    variables: Vec<Variable<'a>>,
}

/// The declarations of a function, in order, and the offset of its body.
#[derive(Debug)]
pub(super) struct Body<'a> {
    start: usize,
    declarations: Vec<Rc<Declaration<'a>>>,
    /// The bytes of its blocks of assembly.
    assembly: Vec<Range<usize>>,
}

impl<'a> Body<'a> {
    pub(super) fn of(text: &FunctionText<'_, 'a>) -> Self {
        let (syntax, offset) = (&text.syntax, text.function.function.range.start);
        let declarations = (text.body + 1..syntax.all().end).filter_map(|at| {
            let (end, variables) = match [2, 1, 0].map(|back| syntax.word(at.saturating_sub(back)))
            {
                [.., "let"] => in_assembly(text, at),
                [_, ";" | "{" | "}", _] | ["for", "(", _] => in_solidity(text, at)?,
                _ => return None,
            };
            let bytes = syntax.bytes(&(at..end));
            Some(Rc::new(Declaration {
                bytes: offset + bytes.start..offset + bytes.end,
                variables,
            }))
        });
        let assembly = syntax
            .all()
            .filter(|at| syntax.word(*at) == "assembly")
            .map(|at| {
                let bytes =
                    syntax.bytes(&(at..syntax.skip(syntax.find(at..syntax.all().end, &["{"]))));
                offset + bytes.start..offset + bytes.end
            });
        Self {
            assembly: assembly.collect(),
            start: offset + syntax.bytes(&(0..text.body)).end,
            declarations: declarations.collect(),
        }
    }

    fn is_in_assembly(&self, bytes: &Range<usize>) -> bool {
        self.assembly
            .iter()
            .any(|block| block.contains(&bytes.start))
    }

    fn declaration_at(&self, bytes: &Range<usize>) -> Option<&Rc<Declaration<'a>>> {
        let after = self
            .declarations
            .partition_point(|declaration| declaration.bytes.start <= bytes.start);
        self.declarations[..after]
            .last()
            .filter(|declaration| bytes.end <= declaration.bytes.end)
    }
}

/// Reads `T a = …;` or `(T a, , U b) = …;`, and returns the index after it.
fn in_solidity<'a>(
    text: &FunctionText<'_, 'a>,
    start: usize,
) -> Option<(usize, Vec<Variable<'a>>)> {
    let (syntax, rest) = (&text.syntax, start..text.syntax.all().end);
    let is_name = |word: &str| {
        word.starts_with(|c: char| c.is_ascii_alphabetic() || "_$".contains(c))
            && !KEYWORDS.contains(&word)
    };
    let declares = |tokens: &Tokens| {
        let words: Vec<_> = syntax
            .outer(tokens.clone())
            .map(|at| syntax.word(at))
            .collect();
        matches!(words[..], [.., before, name] if before != "." && is_name(name))
            && words
                .iter()
                .all(|word| is_name(word) || [".", "["].contains(word))
    };
    let stop = syntax.find(rest.clone(), &["=", ";", "{", "}", ")"]);
    let is_tuple = syntax.word(start) == "(" && syntax.skip(start) == stop;
    let mut items = if is_tuple {
        syntax.items(syntax.inside(start))
    } else {
        Vec::from_iter(Some(start..stop))
    };
    items.retain(|tokens| !tokens.is_empty());
    let is_declaration =
        ["=", ";"].contains(&syntax.word(stop)) && !items.is_empty() && items.iter().all(declares);
    is_declaration.then(|| {
        (
            syntax.find(rest, &[";"]) + 1,
            items
                .into_iter()
                .map(|tokens| text.variable(tokens))
                .collect(),
        )
    })
}

/// Reads `let a, b := …`, and returns the index after it.
fn in_assembly<'a>(text: &FunctionText<'_, 'a>, start: usize) -> (usize, Vec<Variable<'a>>) {
    let (syntax, mut end, mut variables) = (&text.syntax, start, Vec::new());
    while end == start || syntax.word(end) == "," {
        variables.push(Variable::new(
            syntax.word(end + 1),
            "",
            Location::Stack,
            elementary("uint256"),
        ));
        end += 2;
    }
    if syntax.word(end) == ":" {
        end += 3;
        match syntax.word(end) {
            "(" => end = syntax.skip(end),
            "." => end += 2,
            _ => {}
        }
    }
    (end, variables)
}

/// A variable that is in scope.
struct LiveVariable<'a> {
    variable: Variable<'a>,
    function: &'a Function,
    /// The index of its first word in the stack.
    place: usize,
}

/// Values that an expression or a declaration has assigned, with its span.
pub(super) type Assigned<'a> = (Span<'a>, Vec<Slot<'a>>);

/// The variables of one call of a function, with those of its modifiers.
#[derive(Default)]
pub(super) struct Locals<'a> {
    live: Vec<LiveVariable<'a>>,
    /// The number of live variables that are from the header, and so stay until the end.
    in_header: usize,
    /// The declaration that runs, with the height of the stack before it.
    declaring: Option<(Span<'a>, Rc<Declaration<'a>>, usize)>,
    /// The expression that is changing items in memory, which takes many writes for a struct.
    changing: Option<Span<'a>>,
}

impl<'a> Locals<'a> {
    /// Begins a function. Its arguments are on top of the stack, and it pushes its results next.
    pub(super) fn enter(&mut self, code: &KnownCode<'a>, function: &Span<'a>, height: usize) {
        let signature = code.signature(function);
        if let Some(place) = height.checked_sub(width(&signature.parameters)) {
            self.declare(function, &signature.parameters, place);
            self.declare(function, &signature.results, height);
            self.in_header = self.live.len();
        }
    }

    fn declare(&mut self, span: &Span<'a>, variables: &[Variable<'a>], mut place: usize) {
        for variable in variables {
            self.live.push(LiveVariable {
                variable: variable.clone(),
                function: span.function,
                place,
            });
            place += variable.words;
        }
    }

    /// Looks at an instruction before it runs, and returns the declaration that has just ended.
    /// Without `memory`, this and [`Self::after`] only keep track of the variables.
    pub(super) fn before(
        &mut self,
        code: &KnownCode<'a>,
        span: &Span<'a>,
        stack: &[Word],
        memory: Option<&Memory<'_>>,
    ) -> Option<Assigned<'a>> {
        let body = code.body(span);
        // Optimized assembly reuses the places of its variables.
        let running = body
            .declaration_at(&span.bytes)
            .filter(|_| !(code.has_optimized_assembly && body.is_in_assembly(&span.bytes)));
        let ended = self.declaring.take_if(|(_, declaration, _)| {
            running.is_none_or(|running| !Rc::ptr_eq(running, declaration))
        });
        if let (None, Some(running)) = (&self.declaring, running) {
            self.declaring = Some((
                Span {
                    bytes: running.bytes.clone(),
                    ..*span
                },
                Rc::clone(running),
                stack.len(),
            ));
        }
        let (span, declaration, place) = ended?;
        let words = stack
            .get(place..)
            .filter(|words| words.len() == width(&declaration.variables))?;
        self.declare(&span, &declaration.variables, place);
        Some((span, slots(&declaration.variables, words, memory?)))
    }

    /// Returns the variables whose items an expression has changed, once an instruction has left
    /// it.
    pub(super) fn ended_change(
        &mut self,
        span: &Span<'a>,
        stack: &[Word],
        memory: &Memory<'_>,
    ) -> Option<Assigned<'a>> {
        let change = self.changing.take_if(|change| !change.contains(span))?;
        let slots = changed_names(change.text()).into_iter().filter_map(|name| {
            let live = self
                .live
                .iter()
                .rfind(|live| change.is_in(live.function) && live.variable.name == name)?;
            let words = stack
                .get(live.place..)
                .filter(|_| live.variable.location() == Some(Location::Memory));
            Some(live.variable.slot(words?, memory))
        });
        let slots = slots.collect();
        Some((change, slots))
    }

    /// Looks at an instruction after it has run, and returns what it has assigned.
    pub(super) fn after(
        &mut self,
        code: &KnownCode<'a>,
        (opcode, span): (u8, &Span<'a>),
        stack: &[Word],
        memory: Option<&Memory<'_>>,
    ) -> Option<Assigned<'a>> {
        while self.live.len() > self.in_header
            && self.live.pop_if(|live| live.place >= stack.len()).is_some()
        {}
        let memory = memory?;
        let mut live = self
            .live
            .iter()
            .rev()
            .filter(|live| span.is_in(live.function));
        let (text, words) = (span.text(), || tokens(span.text()).map(|(_, word)| word));
        let target = match opcode {
            // The end of a function or a block moves words without assigning them.
            _ if text.ends_with('}') => return None,
            _ if code.has_optimized_assembly && code.body(span).is_in_assembly(&span.bytes) => {
                return None;
            }
            SWAP1..=SWAP16 => {
                let place = stack.len().checked_sub(usize::from(opcode - SWAP1) + 2)?;
                let target = live.find(|live| live.place == place)?;
                // Assembly sets a pointer before it writes the value there.
                let is_complete =
                    target.variable.location() == Some(Location::Stack) || !text.contains(":=");
                let is_named = words()
                    .take_while(|word| *word != "return")
                    .any(|word| word == target.variable.name);
                (is_complete && is_named).then_some(target)?
            }
            MSTORE | MSTORE8
                if span.bytes.start >= code.body(span).start && !changed_names(text).is_empty() =>
            {
                self.changing = Some(span.clone());
                return None;
            }
            _ => return None,
        };
        let words = stack
            .get(target.place..)
            .filter(|_| span.bytes.start >= code.body(span).start)?;
        Some((span.clone(), vec![target.variable.slot(words, memory)]))
    }
}

/// Returns the variables whose fields or items an expression changes, also as parts of a tuple.
fn changed_names(text: &str) -> Vec<&str> {
    let syntax = crate::syntax::Syntax::new(text);
    let sign = syntax.skip(0);
    if syntax.word(0) == "(" && syntax.word(sign) == "=" && syntax.word(sign + 1) != "=" {
        let items = syntax.items(syntax.inside(0)).into_iter();
        let parts = items.filter(|item| [".", "["].contains(&syntax.word(item.start + 1)));
        let mut names: Vec<_> = parts.map(|item| syntax.word(item.start)).collect();
        names.dedup();
        return names;
    }
    let first = tokens(text)
        .map(|(_, word)| word)
        .find(|word| !["delete", "+", "-"].contains(word));
    Vec::from_iter(first.filter(|_| changes_first_name(text)))
}

/// Returns whether an expression changes a field or an item of the variable with which it begins.
fn changes_first_name(text: &str) -> bool {
    let syntax = crate::syntax::Syntax::new(text);
    let words: Vec<_> = syntax
        .outer(syntax.all())
        .map(|at| syntax.word(at))
        .collect();
    match words[..] {
        ["delete", _, "." | "[", ..]
        | ["+", "+", ..]
        | ["-", "-", ..]
        | [.., "+", "+"]
        | [.., "-", "-"] => true,
        [_, "." | "[", ..] => words
            .iter()
            .position(|word| *word == "=")
            .is_some_and(|sign| {
                let is_comparison = matches!(words[sign - 1], "!" | "<" | ">")
                    && words[sign - 2] != words[sign - 1];
                !is_comparison && words.get(sign + 1) != Some(&"=")
            }),
        _ => false,
    }
}
