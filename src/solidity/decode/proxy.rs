//! Follows proxies and delegations to the code that an address runs.

use super::Accounts;
use alloy::primitives::{Address, B256, Bytes, U256, b256, hex};

/// The limit on the steps from an address to its implementation.
const STEPS_MAX: usize = 4;

/// The slots that hold an implementation: that of EIP-1967, and its predecessor in OpenZeppelin's old proxies.
const IMPLEMENTATION_SLOTS: [B256; 2] = [
    b256!("0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc"),
    b256!("0x7050c9e0f4ca769c69bd3a8ef740bc37934f8e2c036e5a723fd8ee048ed3f8c3"),
];
const BEACON_SLOT: B256 =
    b256!("0xa3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50");
/// The selector of a beacon's `implementation()`.
const IMPLEMENTATION: [u8; 4] = hex!("5c60da1b");
/// The code before the address in an account of EIP-7702.
const DELEGATION: [u8; 3] = hex!("ef0100");

/// The code of a clone before and after its implementation: ERC-1167, ERC-7511, and Solady's two forms. Immutable
/// arguments may follow.
#[rustfmt::skip]
const CLONES: [(&[u8], &[u8]); 4] = [
    (&hex!("363d3d373d3d3d363d73"), &hex!("5af43d82803e903d91602b57fd5bf3")),
    (&hex!("365f5f375f5f365f73"), &hex!("5af43d5f5f3e5f3d91602a57fd5bf3")),
    (&hex!("3d3d3d3d363d3d37363d73"), &hex!("5af43d3d93803e602a57fd5bf3")),
    (&hex!("5f5f365f5f37365f73"), &hex!("5af43d5f5f3e6029573d5ffd5b3d5ff3")),
];

/// How an account names the code that it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxyKind {
    /// In the slot of EIP-1967: a transparent or a UUPS proxy.
    Slot,
    /// Through the beacon in the slot of EIP-1967.
    Beacon,
    /// In its own code, as in ERC-1167.
    Clone,
    /// By a delegation of EIP-7702.
    Delegation,
}

impl ProxyKind {
    /// Returns the machine-readable name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Slot => "eip1967",
            Self::Beacon => "beacon",
            Self::Clone => "clone",
            Self::Delegation => "eip7702",
        }
    }
}

/// A code that an address runs.
pub(super) struct Step {
    /// How the code before it leads here; `None` for the address's own code.
    pub(super) kind: Option<ProxyKind>,
    pub(super) address: Address,
    pub(super) code: Bytes,
}

/// Returns the address's own code, then the code to which each one delegates. The storage is always the address's.
pub(super) fn steps(accounts: &dyn Accounts, owner: Address) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    let mut next = Some((None, owner));
    while let Some((kind, address)) = next.filter(|_| steps.len() <= STEPS_MAX) {
        let code = accounts.code(address);
        // A UUPS implementation sees the slot that names itself.
        if code.is_empty() || steps.iter().any(|step| step.address == address) {
            break;
        }
        let found = in_code(&code).or_else(|| in_storage(accounts, owner));
        next = found.map(|(kind, address)| (Some(kind), address));
        steps.push(Step {
            kind,
            address,
            code,
        });
    }
    steps
}

pub(super) fn in_code(code: &[u8]) -> Option<(ProxyKind, Address)> {
    if let Some(address) = code.strip_prefix(&DELEGATION) {
        return Some((ProxyKind::Delegation, Address::try_from(address).ok()?));
    }
    CLONES.iter().find_map(|(before, after)| {
        let (address, rest) = code.strip_prefix(*before)?.split_first_chunk::<20>()?;
        (rest.starts_with(after)).then(|| (ProxyKind::Clone, Address::from(*address)))
    })
}

fn in_storage(accounts: &dyn Accounts, owner: Address) -> Option<(ProxyKind, Address)> {
    let read = |slot: B256| address_in(accounts.storage(owner, U256::from_be_bytes(slot.0)));
    if let Some(address) = IMPLEMENTATION_SLOTS.into_iter().find_map(read) {
        return Some((ProxyKind::Slot, address));
    }
    let output = accounts.call(read(BEACON_SLOT)?, &IMPLEMENTATION)?;
    let address = address_in(U256::from_be_slice(output.get(..32)?))?;
    Some((ProxyKind::Beacon, address))
}

fn address_in(word: U256) -> Option<Address> {
    (1..=160)
        .contains(&word.bit_len())
        .then(|| Address::from_word(word.into()))
}
