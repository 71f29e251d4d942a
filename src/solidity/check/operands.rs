//! Splits the condition of a jump into the values that a reader would call its operands.

use super::{
    Site,
    branches::Decision,
    condition::{Comparison, literal, on_one_line},
    names::environment,
    terms::{Kind, Term, Terms},
};
use crate::{storage::number, syntax::tokens};
use praline_chain::evm::trace::operations::opcode as op;
use std::rc::Rc;

/// The codes of panics.
const OVERFLOW: u8 = 0x11;
const DIVISION: u8 = 0x12;
const ENUM: u8 = 0x21;
const INDEX: u8 = 0x32;

/// How a value is listed if it has no name of its own.
#[derive(Clone)]
pub(super) enum Label {
    /// Under its text in the source.
    Source(String),
    /// Under its formula, or else under these words.
    Role(&'static str),
    /// Not at all, because it is a part of the compiler's check or stands in the statement. Its
    /// inputs are listed.
    Hidden,
}

const COMPARED: Label = Label::Role("a compared value");

/// Values that are compared or combined, and so have one type.
pub(super) struct Operands {
    pub(super) terms: Vec<(Rc<Term>, Label)>,
    /// Whether the instruction takes them as signed numbers, if it tells.
    pub(super) is_signed: Option<bool>,
}

impl Operands {
    fn of(terms: &[&Rc<Term>], label: &Label, is_signed: Option<bool>) -> Self {
        let terms = terms
            .iter()
            .map(|term| (Rc::clone(term), label.clone()))
            .collect();
        Self { terms, is_signed }
    }
}

/// Returns the operands of all jumps that have decided a failure.
pub(super) fn of<'a>(
    site: &Site<'a>,
    decision: &Decision<'a>,
    terms: &mut Terms<'_>,
) -> Vec<Operands> {
    let (last, mut all) = (terms.condition(decision.jump), Vec::new());
    match site.panic() {
        Some(OVERFLOW) => all.extend([
            overflowed(&last),
            Operands::of(&[&last], &Label::Hidden, None),
        ]),
        Some(ENUM) => all.push(Operands::of(&[&last], &Label::Hidden, None)),
        Some(DIVISION) => all.push(Operands::of(&[&last], &Label::Role("the divisor"), None)),
        Some(INDEX) if let Some(([index, length], is_signed)) = ordered(&last) => {
            let terms = [(index, "the index"), (length, "the length")];
            let terms = terms
                .map(|(term, role)| (Rc::clone(term), Label::Role(role)))
                .into();
            all.push(Operands {
                terms,
                is_signed: Some(is_signed),
            });
        }
        _ => {
            // A function that returns `false` has decided that with an `if`.
            let is_literal = last.is_constant && matches!(last.bare().kind, Kind::Plain);
            let parts = site.earlier_parts(decision, is_literal);
            let mut roots: Vec<_> = parts
                .into_iter()
                .map(|jump| terms.condition(jump))
                .collect();
            roots.push(Rc::clone(&last));
            // A part that ends `&&` or `||` early is tested again as the whole condition.
            roots.dedup_by_key(|root| root.index);
            for root in roots {
                let text = decision.condition.as_ref().and_then(|condition| {
                    let whole = Comparison::of(condition.text());
                    let own = site.span_of(root.index).filter(|span| {
                        condition.contains(span) && matches!(root.operation().0, op::LT..=op::EQ)
                    });
                    match whole {
                        Some(whole) => Rc::ptr_eq(&root, &last).then_some(whole),
                        None => Comparison::of(own?.text()),
                    }
                });
                compared(site, &root, text.as_ref(), 0, &mut all);
            }
        }
    }
    let statement = decision.statement.as_deref();
    for (term, label) in all.iter_mut().flat_map(|operands| &mut operands.terms) {
        let is_spelled = || {
            let mut words = statement.into_iter().flat_map(tokens);
            words.any(|(_, word)| number(word).or_else(|| literal(word)) == Some(term.value))
        };
        if matches!(label, Label::Role(role) if !role.starts_with("the "))
            && term.is_constant
            && is_spelled()
        {
            *label = Label::Hidden;
        }
    }
    all
}

/// Returns the operands of a comparison whose result is returned instead of tested.
pub(super) fn of_result(site: &Site<'_>, result: &Rc<Term>) -> Vec<Operands> {
    let mut all = Vec::new();
    compared(site, result, None, 0, &mut all);
    all
}

/// Returns `a` and `b` of an instruction that computes `a < b`, and whether it is signed.
fn ordered(term: &Term) -> Option<([&Rc<Term>; 2], bool)> {
    match term.operation() {
        (opcode @ (op::LT | op::SLT), [low, high]) | (opcode @ (op::GT | op::SGT), [high, low]) => {
            Some(([low, high], matches!(opcode, op::SLT | op::SGT)))
        }
        _ => None,
    }
}

pub(super) fn is_condition(term: &Term) -> bool {
    matches!(term.operation().0, op::LT..=op::ISZERO)
}

/// Adds the operands of a condition whose text may be known.
fn compared(
    site: &Site<'_>,
    root: &Rc<Term>,
    text: Option<&Comparison<'_>>,
    depth: usize,
    all: &mut Vec<Operands>,
) {
    let zero = text.and_then(|text| {
        text.sides
            .iter()
            .position(|side| literal(side).is_some_and(|value| value.is_zero()))
    });
    let (pair, is_signed, is_in_order) = match (ordered(root), root.operation()) {
        // The compiler turns `a >= b` into `!(a < b)`, and `a <= b` into `!(b < a)`.
        (Some((pair, is_signed)), _) => {
            let text = text.filter(|text| !["==", "!="].contains(&text.sign));
            (
                pair,
                Some(is_signed),
                text.map(|text| ["<", ">="].contains(&text.sign)),
            )
        }
        (_, (op::EQ | op::XOR, [first, second])) if is_condition(first) && is_condition(second) => {
            return all.push(Operands::of(&[root], &Label::Hidden, None));
        }
        (_, (opcode @ (op::EQ | op::SUB | op::XOR), [first, second]))
            if opcode == op::EQ
                || zero.is_none()
                || is_zero_constant(first)
                || is_zero_constant(second) =>
        {
            (
                [first, second],
                None,
                text.and_then(|text| order_of_equality(site, text, [first, second])),
            )
        }
        (_, (op::AND | op::OR | op::ISZERO, parts))
            if depth < 4 && (parts.len() == 1 || parts.iter().any(|part| is_condition(part))) =>
        {
            return parts
                .iter()
                .for_each(|part| compared(site, part, None, depth + 1, all));
        }
        // The optimizer turns `a == 5` into `a + -5 == 0`.
        (_, (op::ADD, [first, second]))
            if zero.is_none() && (is_negative_constant(first) || is_negative_constant(second)) =>
        {
            let other = if is_negative_constant(second) {
                first
            } else {
                second
            };
            return all.push(Operands::of(&[other], &COMPARED, None));
        }
        _ => {
            let label = text
                .zip(zero)
                .map(|(text, zero)| source_label(text.sides[1 - zero]));
            // A value that is not zero may have been shifted or masked in another way.
            let label = label.filter(|_| root.value.is_zero() || root.bits.is_none());
            return all.push(Operands::of(&[root], &label.unwrap_or(Label::Hidden), None));
        }
    };
    let mut operands = Operands::of(&pair, &COMPARED, is_signed);
    if is_in_order == Some(false) {
        operands.terms.reverse();
    }
    if let Some(Comparison { sides, .. }) = text.filter(|_| is_in_order.is_some()) {
        // A literal with another value shows that the comparison was rewritten.
        let fits = |(side, (term, _)): (&&str, &(Rc<Term>, Label))| {
            literal(side).is_none_or(|value| term.is_constant && term.value == value)
        };
        if sides.iter().zip(&operands.terms).all(fits) {
            for (side, (_, label)) in sides.iter().zip(&mut operands.terms) {
                *label = source_label(side);
            }
        }
    }
    all.push(operands);
}

fn source_label(side: &str) -> Label {
    literal(side).map_or_else(|| Label::Source(on_one_line(side)), |_| Label::Hidden)
}

fn is_zero_constant(term: &Term) -> bool {
    term.is_constant && term.value.is_zero()
}

fn is_negative_constant(term: &Term) -> bool {
    term.is_constant && term.value.leading_ones() >= 64
}

/// Returns whether the operands of `==` are in the order of its sides, if one of them shows that.
fn order_of_equality(site: &Site<'_>, text: &Comparison<'_>, pair: [&Rc<Term>; 2]) -> Option<bool> {
    let is_side = |term: &Term, side: &str| match term.bare().kind {
        Kind::Read(opcode) => environment(opcode).is_some_and(|(name, ..)| name == side),
        _ if !term.is_constant => false,
        _ => {
            literal(side) == Some(term.value)
                || (pair.iter().any(|other| !other.is_constant) && site.is_fixed(side))
        }
    };
    let mut matches = [(0, 0), (1, 1), (0, 1), (1, 0)].into_iter();
    let found = matches.find(|(term, side)| is_side(pair[*term], text.sides[*side]));
    found
        .filter(|_| ["==", "!="].contains(&text.sign))
        .map(|(term, side)| term == side)
}

/// Returns the operands of the arithmetic that has overflowed. Newer compilers compute the result
/// and test it, and older ones compare the operands beforehand.
fn overflowed(root: &Rc<Term>) -> Operands {
    let (mut waiting, mut compared, mut is_signed) = (vec![(root, 0)], Vec::new(), false);
    while let Some((term, depth)) = waiting.pop() {
        match term.bare().operation() {
            (opcode @ (op::LT..=op::EQ | op::SUB), parts) if opcode != op::SUB || depth == 0 => {
                is_signed |= matches!(opcode, op::SLT | op::SGT);
                compared.extend(parts);
            }
            (op::ISZERO | op::AND | op::OR, parts) if depth < 4 => {
                waiting.extend(parts.iter().map(|part| (part, depth + 1)));
            }
            _ => {}
        }
    }
    let is_same = |one: &Term, other: &Term| one.bare().value == other.bare().value;
    let results = compared.iter().filter_map(|term| {
        let result = match term.bare().operation() {
            (op::DIV | op::SDIV, [product, _]) => product.bare(),
            _ => term.bare(),
        };
        let (op::ADD | op::SUB | op::MUL, [first, second]) = result.operation() else {
            return None;
        };
        // The result is tested against one of its operands, its type's bound, or its cleaned form.
        let is_tested = compared
            .iter()
            .filter(|other| !Rc::ptr_eq(other, term))
            .any(|other| {
                is_same(other, first)
                    || is_same(other, second)
                    || is_bound(other)
                    || other
                        .operation()
                        .1
                        .iter()
                        .any(|inner| inner.index == result.index)
            });
        (is_tested && !is_bound(result) && !is_bound(first))
            .then_some((result.index, [first, second]))
    });
    let (terms, label) = match (results.max_by_key(|(index, _)| *index), ordered(root)) {
        (Some((_, pair)), _) => (pair.to_vec(), Label::Role("an operand")),
        (None, Some((pair, _))) if pair.iter().all(|term| !has_bound(term)) => {
            (pair.to_vec(), COMPARED)
        }
        _ => (Vec::new(), COMPARED),
    };
    let terms: Vec<_> = terms
        .into_iter()
        .filter(|term| !is_negative_constant(term))
        .collect();
    Operands::of(&terms, &label, is_signed.then_some(true))
}

/// Returns whether a term is the highest or the lowest value of an integer type.
fn is_bound(term: &Term) -> bool {
    let value = if term.value.bit(0) {
        term.value
    } else {
        !term.value
    };
    let ones = value.trailing_ones();
    term.is_constant
        && !term.value.is_zero()
        && ones == value.bit_len()
        && matches!(ones % 8, 0 | 7)
}

fn has_bound(term: &Term) -> bool {
    let (opcode, parts) = term.bare().operation();
    let is_limit = |term: &Term| is_bound(term) || is_negative_constant(term);
    is_limit(term)
        || opcode == op::NOT
        || (opcode != op::AND && parts.iter().any(|part| is_limit(part)))
}
