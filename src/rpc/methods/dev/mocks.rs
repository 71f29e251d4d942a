//! Mocks calls, and clears the mocks.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
};
use alloy::primitives::{Address, Bytes};
use praline_chain::{
    command::Extension,
    mocks::{Mock, MockChange},
};

pub(super) const METHODS: &[Method] = methods![
    cheat "anvil_mockCall" | "hardhat_mockCall" => mock_call;
    cheat "anvil_mockCallRevert" | "hardhat_mockCallRevert" => mock_revert;
    cheat "anvil_clearMockedCalls" | "hardhat_clearMockedCalls" => clear;
];

async fn mock_call(call: Call, address: Address, prefix: Bytes, output: Bytes) -> RpcResult {
    let mock = Mock {
        prefix,
        output,
        reverts: false,
    };
    write(&call, MockChange::Set(address, mock)).await
}

async fn mock_revert(call: Call, address: Address, prefix: Bytes, output: Bytes) -> RpcResult {
    let mock = Mock {
        prefix,
        output,
        reverts: true,
    };
    write(&call, MockChange::Set(address, mock)).await
}

/// Without an address, clears the mocks that the chain has when the call begins.
async fn clear(call: Call, address: Option<Address>) -> RpcResult {
    let addresses = if let Some(address) = address {
        vec![address]
    } else {
        let chain = call.backend.read().await?;
        call.run(move || Ok(chain.mocked_addresses())).await?
    };
    if addresses.is_empty() {
        return Ok(call.nothing());
    }
    write(&call, MockChange::Clear(addresses)).await
}

async fn write(call: &Call, change: MockChange) -> RpcResult {
    let extension = Extension::Mocks(change);
    call.backend.write_extension(extension).await?;
    Ok(call.nothing())
}
