//! Compares code on a chain with that of an artifact.

use alloy::primitives::hex;

/// The instructions that the compiler leaves with zeros, each with their number: `PUSH32` for an immutable, and `PUSH20` for
/// the address of a library. Any other zero it pushes with a shorter one.
const BLANKS: [(u8, usize); 2] = [(0x7f, 32), (0x73, 20)];
/// The key in the CBOR with which Vyper ends a code or an init code, and the bytes at the end that have it.
const VYPER: &[u8] = b"\x65vyper";
const TRAILER_BYTES: usize = 16;

/// The init code and the deployed code of a contract, with zeros for what differs between deployments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Templates {
    creation: Vec<u8>,
    deployed: Vec<u8>,
}

impl Templates {
    /// Reads the init code and the deployed code from hex.
    pub(super) fn new([creation, deployed]: [&str; 2]) -> Self {
        Self {
            creation: template(creation),
            deployed: template(deployed),
        }
    }

    /// Returns whether there is code, unlike for an interface or an abstract contract.
    pub(super) fn has_code(&self) -> bool {
        !self.creation.is_empty() || !self.deployed.is_empty()
    }

    /// Returns the code or the init code.
    pub(super) fn get(&self, is_creation: bool) -> &[u8] {
        if is_creation {
            &self.creation
        } else {
            &self.deployed
        }
    }

    pub(super) fn is_of_vyper(&self) -> bool {
        [&self.creation, &self.deployed].iter().any(|code| {
            let trailer = &code[code.len().saturating_sub(TRAILER_BYTES)..];
            trailer.windows(VYPER.len()).any(|bytes| bytes == VYPER)
        })
    }

    /// Returns whether this is the contract's code or init code. Arguments follow an init code, and immutables Vyper's code.
    pub(super) fn fit(&self, code: &[u8], is_creation: bool) -> bool {
        let template = self.get(is_creation);
        let Some((start, tail)) = code.split_at_checked(template.len()) else {
            return false;
        };
        let allows_tail = || is_creation || (tail.len() % 32 == 0 && self.is_of_vyper());
        !template.is_empty() && (tail.is_empty() || allows_tail()) && fits(start, template)
    }
}

/// Returns an artifact's code with zeros for library addresses. The compiler already writes zeros for immutables.
fn template(code: &str) -> Vec<u8> {
    /// The length of a library's placeholder, which begins with `__`.
    const PLACEHOLDER: usize = 40;
    let mut digits = code.as_bytes().to_vec();
    let mut end = 0;
    for (at, _) in code.match_indices('_') {
        if at >= end {
            end = code.len().min(at + PLACEHOLDER);
            digits[at..end].fill(b'0');
        }
    }
    hex::decode(digits).unwrap_or_default()
}

/// Compares code with a template of its length.
fn fits(code: &[u8], template: &[u8]) -> bool {
    let is_zero = |byte: &u8| *byte == 0;
    let is_blank = |at: usize| {
        let push = template[..=at].iter().rposition(|byte| !is_zero(byte));
        push.is_some_and(|push| {
            BLANKS.iter().any(|(opcode, length)| {
                let data = template.get(push + 1..=push + length);
                template[push] == *opcode
                    && (push + 1..=push + length).contains(&at)
                    && data.is_some_and(|data| data.iter().all(is_zero))
            })
        })
    };
    // Codes differ soonest at their ends, where the metadata's hash is.
    (0..code.len())
        .rev()
        .all(|at| code[at] == template[at] || is_blank(at))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fit(template: &str, code: &str) -> bool {
        let creation = hex::encode([b"\xa1", VYPER, b"\x83\x00\x04\x03\x00\x34"].concat());
        let creation = if template.starts_with("5f") {
            &creation
        } else {
            ""
        };
        Templates::new([creation, template]).fit(&hex::decode(code).unwrap_or_default(), false)
    }

    #[test]
    fn only_immutables_and_libraries_may_differ() {
        let (zeros, ones) = ("00".repeat(32), "01".repeat(32));
        assert!(fit(&format!("7f{zeros}00"), &format!("7f{ones}00")));
        assert!(!fit(&format!("7f{zeros}00"), &format!("7f{ones}01")));
        assert!(!fit("610100", "61012c"));
        assert!(!fit(&format!("7f{}01", &zeros[2..]), &format!("7f{ones}")));
        assert!(!fit("", ""));
    }

    #[test]
    fn only_vyper_appends_immutables() {
        let word = "07".repeat(32);
        assert!(fit("5f35", &format!("5f35{word}")));
        assert!(!fit("5f35", "5f3507"));
        assert!(!fit("6035", &format!("6035{word}")));
    }
}
