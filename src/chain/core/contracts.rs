//! Tells which codes of a chain may have a user's artifacts, or sources at a fork's network.

use crate::{Chain, spec::genesis::system_contracts};
use alloy::primitives::{Address, Bytes, keccak256};

impl Chain {
    /// Returns the codes of the state, without those of the system contracts, which no user has compiled.
    pub fn compiled_codes(&self) -> Vec<Bytes> {
        let spec = self.configured_spec();
        let system = system_contracts(spec, &spec.genesis_rules());
        let codes = self.state.codes().map(|(_, code)| code);
        codes
            .filter(|code| system.iter().all(|(_, own)| own != code))
            .collect()
    }

    /// Returns the id of the upstream network, if that network has this code at this address.
    pub fn network_of_code(&self, address: Address, code: &[u8]) -> Option<u64> {
        let base = &self.fork.as_ref()?.base;
        let account = self.state.network_account(address)?;
        (account.code_hash == keccak256(code)).then_some(base.network_chain_id())
    }
}
