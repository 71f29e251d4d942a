//! Reads the arguments and the results of an internal call.
//!
//! A caller pushes its return address and then the arguments: the last one is on top, or with
//! `viaIR` the first one. The function leaves its results in their place. With `viaIR`, the
//! optimizer also drops constant and unused parameters, so the position of the return address must
//! confirm that none is missing.

use super::{
    Doubt, InternalCall, Slot,
    known_code::KnownCode,
    memory::Memory,
    signature::{Signature, doubt_all, slots, width},
    stack::Word,
};
use crate::{Value, code_map::Span};
use alloy::primitives::U256;

/// An internal call that has not returned.
pub(super) struct OpenCall<'a> {
    pub(super) row: usize,
    callee: Span<'a>,
    /// The height of the stack below the return address, the address itself, and the arguments.
    base: usize,
    pub(super) address: Word,
    words: Vec<Word>,
    /// These are read at the start, because the function may change what they refer to.
    arguments: Vec<Slot<'a>>,
    /// The instruction after the jump, to which most calls return.
    next: U256,
    doubt: Option<Doubt>,
}

impl<'a> OpenCall<'a> {
    pub(super) fn begin(
        code: &KnownCode<'a>,
        (row, callee): (usize, Span<'a>),
        from: u32,
        stack: &[Word],
        memory: &Memory<'_>,
    ) -> Self {
        let signature = code.signature(&callee);
        let base = stack.len().checked_sub(width(&signature.parameters) + 1);
        let mut words = base.map_or_else(Vec::new, |base| stack[base + 1..].to_vec());
        if code.program.map.is_from_ir {
            words.reverse();
        }
        Self {
            doubt: base.map_or(Some(Doubt::Reshaped), |_| {
                code.doubt(from, &callee, &signature)
            }),
            arguments: unambiguous(code, &callee, |signature| {
                slots(&signature.parameters, &words, memory)
            }),
            address: base.map_or_default(|base| stack[base]),
            base: base.unwrap_or_default(),
            next: U256::from(from + 1),
            words,
            row,
            callee,
        }
    }

    /// Fills in the row. `exit` has the target of the jump that ended the call, and the stack after
    /// it.
    pub(super) fn end(
        self,
        code: &KnownCode<'a>,
        exit: Option<(Word, &[Word])>,
        memory: &Memory<'_>,
        twins: &[(Span<'a>, bool)],
        call: &mut InternalCall<'a>,
    ) {
        let address = self.address;
        let is_confirmed = address.push.is_some()
            && match exit {
                Some((target, _)) => target == address && !self.words.contains(&address),
                None => {
                    !code.program.map.is_from_ir
                        || (address.value == Some(self.next)
                            && self.words.iter().all(|word| word.value != address.value))
                }
            };
        call.arguments = self.arguments;
        if let Some((_, stack)) = exit {
            let words = stack.get(self.base..).unwrap_or_default();
            call.results = unambiguous(code, &self.callee, |signature| {
                slots(&signature.results, words, memory)
            });
            if words.len() != width(&code.signature(&self.callee).results) {
                doubt_all(&mut call.results, Doubt::Reshaped);
            }
        }
        for (twin, _) in twins
            .iter()
            .filter(|(twin, _)| twin.function.name == call.name)
        {
            let signature = code.signature(twin);
            keep_common(
                &mut call.arguments,
                &slots(&signature.parameters, &[], memory),
            );
            keep_common(&mut call.results, &slots(&signature.results, &[], memory));
        }
        if let Some(doubt) = self.doubt.or((!is_confirmed).then_some(Doubt::Reshaped)) {
            doubt_all(&mut call.arguments, doubt);
            doubt_all(&mut call.results, doubt);
        }
    }
}

/// Removes the values that a twin declares with another name or type.
fn keep_common(own: &mut [Slot<'_>], of_twin: &[Slot<'_>]) {
    for (own, other) in own.iter_mut().zip(of_twin) {
        if own.value.is_ok() && (own.name, own.kind) != (other.name, other.kind) {
            own.value = Err(Doubt::Merged);
        }
    }
}

/// Returns the slots that `read` finds for the callee. They lose their values if these would read
/// otherwise for a namesake whose code the optimizer may have replaced by the callee's.
fn unambiguous<'a>(
    code: &KnownCode<'a>,
    callee: &Span<'a>,
    read: impl Fn(&Signature<'a>) -> Vec<Slot<'a>>,
) -> Vec<Slot<'a>> {
    let mut own = read(&code.signature(callee));
    let namesakes = code.program.named(&callee.function.name).iter();
    for other in namesakes.filter(|other| code.may_stand_for(callee, other)) {
        for (own, other) in own.iter_mut().zip(read(&code.signature(other))) {
            let enum_of = |slot: &Slot<'_>| slot.param.as_ref()?.internal_type.clone();
            let differs = match (&own.value, &other.value) {
                (Ok(Value::Number(_)), Ok(Value::Number(_))) => {
                    own.value != other.value || enum_of(own) != enum_of(&other)
                }
                (Ok(Value::List(_) | Value::Text(_)), _)
                | (Ok(Value::Bytes(_)), Ok(Value::Text(_) | Value::List(_))) => {
                    own.param != other.param
                }
                _ => false,
            };
            if differs {
                own.value = Err(Doubt::Merged);
            }
        }
    }
    own
}
