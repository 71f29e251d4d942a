//! Follows a verdict to what decided it. A *verdict* is a constant that a function has returned,
//! such as a state or an error code, or a comparison that another contract has returned.
//!
//! *Invariant.* A jump has chosen a constant only if the side that it took pushes that constant,
//! and its other side can go on without ever reaching that instruction. A variable's initial zero
//! was chosen only by the last branch, if that has skipped an assignment because a call had failed.

use super::{
    Site,
    culprit::begins_frame,
    lookahead::{reachable_from, sides_differ, straight_from},
    operands::is_condition,
    terms::{Kind, Term, Terms},
};
use crate::decode::is_standard;
use praline_chain::evm::trace::operations::opcode as op;
use std::rc::Rc;

/// The limit on the jumps that are searched for a choice, from the use of the constant back.
const JUMPS_MAX: usize = 48;
/// The limit on the verdicts that are followed one behind the other in a frame.
const DEPTH_MAX: usize = 4;

/// Where the value of a term was decided.
pub(super) enum Source {
    /// By the jump with this index.
    Jump(usize),
    /// By a comparison, which is the term itself.
    Comparison(Rc<Term>),
    /// Inside the call with this index, which has returned it at this offset.
    Call(usize, usize),
    /// By the failure of the call or creation with this index, whose zero it is.
    Failure(usize),
}

/// Returns where the condition of a jump was decided, if that was not in the condition itself.
pub(super) fn behind_jump(site: &Site<'_>, terms: &mut Terms<'_>, jump: usize) -> Option<Source> {
    let condition = terms.condition(jump);
    if condition.is_constant {
        return choice(site, terms, &condition, jump, 0);
    }

    // A result that is compared with a variable is a quantity, such as a balance.
    let mut variables = condition
        .inputs()
        .into_iter()
        .filter(|input| !input.is_constant);
    match (variables.next()?, variables.next()) {
        (
            &Term {
                kind: Kind::Returned(call, offset),
                ..
            },
            None,
        ) => Some(Source::Call(call, offset)),
        _ => None,
    }
}

/// Returns where a frame has decided the word at an offset of its result.
pub(super) fn behind_result(
    site: &Site<'_>,
    terms: &mut Terms<'_>,
    offset: usize,
) -> Option<Source> {
    let mut result = terms.result(offset)?;
    while let Some(inner) = result.uncleaned() {
        result = Rc::clone(inner);
    }
    match result.kind {
        Kind::Returned(call, offset) => Some(Source::Call(call, offset)),
        // A mock's code only looks up the result that a test has chosen.
        _ if is_standard(&site.frame.code, site.frame.address) => None,
        _ if result.is_constant => choice(site, terms, &result, site.operations.list.len(), 0),
        _ if let Some(call) = failure_in(site, &result) => Some(Source::Failure(call)),
        _ if is_condition(&result) => Some(Source::Comparison(result)),
        _ => None,
    }
}

/// Returns the index of a failed call or creation, if a term is zero because that one's result is.
fn failure_in(site: &Site<'_>, term: &Term) -> Option<usize> {
    let factors = match term.operation() {
        (op::MUL | op::AND, operands) => operands.iter().map(|operand| operand.bare()).collect(),
        _ => vec![term.bare()],
    };
    let has_failed = |factor: &&Term| {
        factor.value.is_zero() && begins_frame(&site.operations.list[factor.index])
    };
    factors.into_iter().find(has_failed).map(|call| call.index)
}

/// Returns the last branch before an operation, if it has left a variable at zero because a call
/// had failed.
fn skipped_assignment(site: &Site<'_>, terms: &mut Terms<'_>, before: usize) -> Option<usize> {
    let mut jumps = site.jumps_before(before).take(JUMPS_MAX);
    let jump = jumps.find(|jump| !site.fails_either_way(*jump))?;
    let condition = terms.condition(jump);
    let mut variables = condition.inputs();
    variables.retain(|input| !input.is_constant);
    let tests_failure = matches!(variables[..], [only] if failure_in(site, only).is_some());
    (tests_failure && sides_differ(&site.frame.code, site.sides(jump))).then_some(jump)
}

/// Finds the last jump before an operation that has chosen one of a constant's parts. If that jump
/// has only tested another verdict, the search goes on behind it.
fn choice(
    site: &Site<'_>,
    terms: &mut Terms<'_>,
    constant: &Term,
    before: usize,
    depth: usize,
) -> Option<Source> {
    if constant.inputs().iter().any(|input| input.value.is_zero())
        && let Some(jump) = skipped_assignment(site, terms, before)
    {
        return Some(Source::Jump(jump));
    }

    let code = &site.frame.code[..];
    let inputs = constant
        .inputs()
        .into_iter()
        .map(|input| &site.operations.list[input.index]);
    let pushes: Vec<_> = inputs
        .filter(|made| made.opcode == op::PUSH0)
        .map(|made| made.pc as usize)
        .collect();
    let has_chosen = |jump: &usize| {
        let [taken, other] = site.sides(*jump);
        let mut own = straight_from(code, taken);
        own.retain(|passed| pushes.contains(&passed.pc));
        !own.is_empty()
            && reachable_from(code, other)
                .is_some_and(|reached| own.iter().any(|push| !reached.contains(push)))
    };
    let jump = site.jumps_before(before).take(JUMPS_MAX).find(has_chosen)?;

    let condition = terms.condition(jump);
    if condition.is_constant && depth < DEPTH_MAX {
        return choice(site, terms, &condition, jump, depth + 1);
    }
    (!condition.is_constant && !selects_function(site, &condition)).then_some(Source::Jump(jump))
}

/// Returns whether a condition is the dispatcher's, which only leads to the called function.
fn selects_function(site: &Site<'_>, condition: &Term) -> bool {
    condition.inputs().into_iter().any(|input| {
        let made = &site.operations.list[input.index];
        made.opcode == op::CALLDATASIZE
            || (made.opcode == op::CALLDATALOAD && site.operations.operand(made, 0).is_zero())
    })
}
