//! Finds the cause of a failure whose own check is only a symptom.
//!
//! *Invariant.* A failed inner call is the cause only if the error contains its error, or if the
//! decision to fail has depended on it. Having failed earlier is not enough.

use super::{
    Callers, Check, CheckedValue, Origin, Site,
    branches::Decision,
    condition::first_word,
    readable::ether,
    terms::{Kind, Term, Terms, is_call},
};
use crate::{
    Cause, Narrative, cause::OUT_OF_GAS, code_map::Span, coverage::runs::statements_around,
    syntax::tokens,
};
use alloy::primitives::{U256, hex};
use praline_chain::evm::trace::{
    failed_run::{End, Frame},
    operations::{Operation, opcode as op},
};
use std::collections::HashSet;

/// The gas that Solidity's `transfer` and `send` pass on.
const STIPEND: u64 = 2_300;
/// The place in memory at which Solidity keeps the length of all empty arrays.
const EMPTY_ARRAY: u8 = 0x60;

pub(crate) fn is_inside(inner: &Frame, outer: &Frame) -> bool {
    let numbers = &outer.invocation.numbers;
    (numbers.start + 1..numbers.end).contains(&inner.invocation.numbers.start)
}

/// Returns the failed inner frame that has made the site's frame fail.
pub(super) fn find<'a>(
    site: &Site<'a>,
    decision: Option<&Decision<'a>>,
    caught: &'a [Frame],
) -> Option<&'a Frame> {
    let frame = site.frame;
    let last = frame
        .last_call
        .as_ref()
        .map(|(_, inner)| &**inner)
        .filter(|inner| inner.end != End::Success);
    let mut failed = last
        .into_iter()
        .chain(caught.iter().rev().filter(|inner| is_inside(inner, frame)));
    failed.find(|inner| {
        let is_wrapped = (4..frame.output.len()).contains(&inner.output.len())
            && frame
                .output
                .windows(inner.output.len())
                .step_by(4)
                .take(1024)
                .any(|part| *part == inner.output[..]);
        let own_call = inner
            .invocation
            .caller
            .filter(|(caller, _)| *caller == frame.invocation.numbers.start);
        is_wrapped || own_call.is_some_and(|(_, call)| has_decided(site, decision, call))
    })
}

/// Returns whether the failure of the call with this index has decided that the frame fails.
fn has_decided<'a>(site: &Site<'a>, decision: Option<&Decision<'a>>, call: usize) -> bool {
    // A long run forgets operations, and then uses their indexes again.
    let list = &site.operations.list;
    if !list
        .get(call)
        .is_some_and(|made| begins_frame(made) && made.result.is_zero())
    {
        return false;
    }
    let mut terms = Terms::new(site);
    let mut tests_call = |jump: usize| {
        jump > call && depends_on(site, &terms.condition(jump), call, &mut HashSet::new())
    };

    // A `revert` may stand anywhere inside a `catch`, or inside an `if` that tests the call.
    let around: Vec<_> = site
        .stack
        .last()
        .into_iter()
        .flat_map(statements_around)
        .collect();
    if let [revert, guards @ ..] = &around[..]
        && first_word(revert.text()) == "revert"
    {
        let is_handler = |guard: &Span<'a>| match first_word(guard.text()) {
            "try" => {
                let before = &guard.source.text[guard.bytes.start..revert.bytes.start];
                tokens(before).any(|(_, word)| word == "catch")
                    && !list[call + 1..].iter().any(begins_frame)
            }
            "if" => site
                .jump_of_guard(guard, list.len())
                .is_some_and(&mut tests_call),
            _ => false,
        };
        if guards.iter().any(is_handler) {
            return true;
        }

        // With viaIR, a `try` looks like the check of a `revert` that follows it in any case.
        if guards.is_empty() && always_follows_try(&revert.source.text[..revert.bytes.start]) {
            return false;
        }
    }

    let Some(decision) = decision else {
        // Without sources, a jump that fails on both sides has only chosen the error.
        let mut jumps = site.jumps_before(list.len()).take(8);
        return site.frame.end == End::Revert
            && jumps
                .find(|jump| !site.fails_either_way(*jump))
                .is_some_and(tests_call);
    };

    // Each part of `require(a || b)` and of `if (!a && !b) revert` could have avoided the failure.
    let is_guard = decision
        .statement
        .as_deref()
        .is_some_and(|text| first_word(text) == "if");
    let has_alternatives = decision.condition.as_ref().is_some_and(|condition| {
        !has_doubled_sign(condition.text(), if is_guard { "|" } else { "&" })
    });
    tests_call(decision.jump)
        || (has_alternatives
            && site
                .earlier_parts(decision, false)
                .into_iter()
                .any(&mut tests_call))
        || site
            .jumps_before(decision.jump)
            .take(8)
            .any(|jump| skips_to(site, jump, decision.jump) && tests_call(jump))
}

/// Returns whether the text ends in a function that has a `try`, and no `return` after it.
fn always_follows_try(text: &str) -> bool {
    let mut has_try = false;
    let mut may_return = false;
    for (_, word) in tokens(text) {
        match word {
            "function" => {
                has_try = false;
                may_return = false;
            }
            "try" => has_try = true,
            "return" => may_return |= has_try,
            _ => {}
        }
    }
    has_try && !may_return
}

/// Returns whether an expression has an operator such as `&&`, each half of which is a token.
fn has_doubled_sign(expression: &str, sign: &str) -> bool {
    let mut pairs = tokens(expression).zip(tokens(expression).skip(1));
    pairs.any(|((_, first), (_, second))| first == sign && second == sign)
}

pub(super) fn begins_frame(operation: &Operation) -> bool {
    is_call(operation.opcode) || matches!(operation.opcode, op::CREATE | op::CREATE2)
}

/// Returns whether a term was computed from a call's success, or from what it has returned.
fn depends_on(site: &Site<'_>, term: &Term, call: usize, visited: &mut HashSet<usize>) -> bool {
    if term.index <= call || !visited.insert(term.index) {
        return term.index == call;
    }
    let made = &site.operations.list[term.index];
    let mut between = site.operations.list[call + 1..term.index].iter();
    match &term.kind {
        Kind::Returned(source, _) => *source == call,
        Kind::Read(op::RETURNDATASIZE) => !between.any(begins_frame),
        Kind::Computed(_, operands) => operands
            .iter()
            .any(|operand| depends_on(site, operand, call, visited)),
        // An empty error is not copied, so only its place and the lack of other work identify it.
        Kind::Plain if made.opcode == op::MLOAD => {
            site.operations.operand(made, 0) == U256::from(EMPTY_ARRAY)
                && between.all(|other| {
                    other.opcode < op::LOG0
                        && !matches!(other.opcode, op::SLOAD | op::SSTORE | op::CALLDATALOAD)
                })
        }
        _ => false,
    }
}

/// Returns whether a jump is that of `a || b`, which would have taken `a` to the deciding jump.
fn skips_to(site: &Site<'_>, jump: usize, deciding: usize) -> bool {
    let (list, code) = (&site.operations.list, &site.frame.code[..]);
    let mut pc = list[jump].pc as usize;
    while let Some([.., op::DUP1, op::PUSH2, high, low, op::JUMPI]) = code.get(..=pc) {
        let target = usize::from(u16::from_be_bytes([*high, *low]));
        pc = match code.get(target..).filter(|_| target > pc) {
            Some([op::JUMPDEST, op::DUP1, op::PUSH2, ..]) => target + 5,
            Some([op::JUMPDEST, op::PUSH2, ..]) => return target + 4 == list[deciding].pc as usize,
            _ => return false,
        };
    }
    false
}

/// Names the ether or the gas of which an inner call has had too little.
pub(crate) fn shortage(
    callers: &Callers<'_>,
    cause: &Cause,
    names: &Narrative<'_>,
) -> Option<Check> {
    let (frame, _) = callers.last()?;
    let outermost = &callers[0].0.invocation;
    let wei = |name: &str, word: U256| CheckedValue {
        readable: ether(word),
        ..CheckedValue::fact(name, word, word.to_string(), "")
    };
    let gas = |gas: u64, note| {
        CheckedValue::fact(
            "the gas of the call",
            U256::from(gas),
            gas.to_string(),
            note,
        )
    };

    let lacks_gas = *cause == Cause::OutOfGas
        || matches!(cause, Cause::Halt(text) if text.starts_with(OUT_OF_GAS));
    let has_stipend = callers
        .iter()
        .any(|(frame, _)| frame.invocation.gas == STIPEND && frame.invocation.caller.is_some());
    let values = match frame.invocation.short_balance {
        Some((payer, balance)) => vec![
            CheckedValue {
                origin: Origin::Account,
                ..wei(&format!("{}.balance", names.address(payer)), balance)
            },
            wei("the ether to send", frame.value),
        ],
        None if lacks_gas && has_stipend => vec![gas(
            STIPEND,
            "the stipend of `transfer` and `send`, which no gas limit raises; use `call`",
        )],
        None if lacks_gas && outermost.caller.is_some() => vec![gas(outermost.gas, "")],
        None => return None,
    };
    Some(Check {
        values,
        ..Check::default()
    })
}

/// Recognizes the compiler's checks around a call in a code without an artifact: that the called
/// address has code, and that its result is long enough.
pub(crate) fn failed_call(site: &Site<'_>) -> Option<Cause> {
    if site.contract.is_some() || *site.cause != Cause::NoReason {
        return None;
    }

    let condition =
        Terms::new(site).condition(site.jumps_before(site.operations.list.len()).next()?);
    if let (Kind::Read(op::EXTCODESIZE), Some((_, address))) =
        (&condition.kind, site.frame.without_code)
    {
        return condition.value.is_zero().then_some(Cause::NoCode(address));
    }

    let (_, inner) = site.frame.last_call.as_ref()?;
    let is_size = |input: &&Term| matches!(input.kind, Kind::Read(op::RETURNDATASIZE));
    let compares_size = matches!(condition.operation().0, op::LT..=op::SGT)
        && condition.inputs().iter().any(is_size);
    (compares_size && inner.end == End::Success).then_some(Cause::InvalidReturnData {
        address: inner.address?,
        has_code: !inner.code.is_empty(),
        bytes: inner.output.len(),
    })
}

/// Explains a call that the dispatcher of an unknown code has compared with its functions in vain.
pub(super) fn missing_function(site: &Site<'_>) -> Option<Check> {
    let selector = site
        .frame
        .input
        .get(..4)
        .filter(|_| site.contract.is_none() && *site.cause == Cause::NoReason)?;
    let word = U256::from_be_slice(selector);
    let last = Terms::new(site).condition(site.jumps_before(site.operations.list.len()).next()?);
    let (op::EQ | op::SUB | op::XOR, [left, right]) = last.operation() else {
        return None;
    };
    let value = CheckedValue::fact(
        "the selector",
        word,
        hex::encode_prefixed(selector),
        "which no function of this contract has",
    );
    ((left.value == word) != (right.value == word) && !word.is_zero()).then(|| Check {
        values: vec![value],
        ..Check::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_code_decides_whether_a_revert_always_follows_a_try() {
        for (body, follows) in [
            ("try a.f() returns (uint x) {} catch {}", true),
            ("try a.f() {} catch {} // We do not return here.\n", true),
            ("try a.f() {} catch { emit E('return'); }", true),
            ("if (x) return; try a.f() {} catch {}", true),
            ("try a.f() { return; } catch {}", false),
            ("if (ok) return; // The registry has refused.\n", false),
            ("Entry entry = first;", false),
            ("try a.f() {} catch {} } function g() public {", false),
        ] {
            let text = format!("function f() public {{ {body} ");
            assert_eq!(always_follows_try(&text), follows, "{body}");
        }
    }

    #[test]
    fn a_comment_or_a_string_is_no_operator() {
        assert!(has_doubled_sign("a && b", "&"));
        assert!(!has_doubled_sign("a & 1 == f('&&') /* && b */", "&"));
    }
}
