//! Converts code to and from revm's serialized `Bytecode`, as anvil's historical states contain it. Ordinary code has
//! padding and a table of jump destinations: one bit per byte of code, lowest bit first. A delegation (EIP-7702) has
//! its own form.

use super::DumpError;
use alloy::primitives::{Bytes, hex};
use serde::Deserialize;
use serde_json::{Value, json};

const STOP: u8 = 0x00;
const JUMPDEST: u8 = 0x5b;
const PUSH1: u8 = 0x60;
const PUSH32: u8 = 0x7f;
/// The marker and version of a delegation, before its address (EIP-7702).
const DELEGATION: [u8; 3] = [0xef, 0x01, 0x00];
const DELEGATION_BYTES: usize = 23;

/// Returns the code in anvil's form.
pub(super) fn to_json(code: &[u8]) -> Value {
    if code.len() == DELEGATION_BYTES && code.starts_with(&DELEGATION) {
        return json!({"Eip7702": {
            "delegated_address": hex::encode_prefixed(&code[3..]),
            "version": 0,
            "raw": hex::encode_prefixed(code),
        }});
    }
    let (table, padding) = analyse(code);
    let mut padded = code.to_vec();
    padded.resize(code.len() + padding, STOP);
    json!({"LegacyAnalyzed": {
        "bytecode": hex::encode_prefixed(padded),
        "original_len": code.len(),
        "jump_table": {
            "order": "bitvec::order::Lsb0",
            "head": {"width": 8, "index": 0},
            "bits": code.len(),
            "data": table,
        },
    }})
}

/// Returns the jump table, and the number of padding bytes that keep an interpreter from reading beyond the end.
fn analyse(code: &[u8]) -> (Vec<u8>, usize) {
    let mut table = vec![0_u8; code.len().div_ceil(8)];
    let (mut at, mut last) = (0, JUMPDEST);
    while let Some(&opcode) = code.get(at) {
        last = opcode;
        if opcode == JUMPDEST {
            table[at / 8] |= 1 << (at % 8);
        }
        at += match opcode {
            PUSH1..=PUSH32 => usize::from(opcode - PUSH1) + 2,
            _ => 1,
        };
    }
    (table, at - code.len() + usize::from(last != STOP))
}

/// The forms of a code.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Forms {
    #[serde(rename = "LegacyAnalyzed")]
    analysed: Option<Analysed>,
    #[serde(rename = "LegacyRaw")]
    raw: Option<Bytes>,
    #[serde(rename = "Eip7702")]
    delegation: Option<Delegation>,
}

#[derive(Deserialize)]
struct Analysed {
    bytecode: Bytes,
    original_len: usize,
}

#[derive(Deserialize)]
struct Delegation {
    raw: Bytes,
}

/// Parses a code in anvil's form.
pub(super) fn from_json(json: &str) -> Result<Bytes, DumpError> {
    let malformed =
        || DumpError::Malformed("a code of a historical state has an unknown form".into());
    if json.starts_with('"') {
        return serde_json::from_str(json).map_err(|_| malformed());
    }
    let forms: Forms = serde_json::from_str(json).map_err(|_| malformed())?;
    if let Some(Analysed {
        bytecode,
        original_len,
    }) = forms.analysed
    {
        return (original_len <= bytecode.len())
            .then(|| bytecode.slice(..original_len))
            .ok_or_else(malformed);
    }
    let delegation = forms.delegation.map(|delegation| delegation.raw);
    forms.raw.or(delegation).ok_or_else(malformed)
}
