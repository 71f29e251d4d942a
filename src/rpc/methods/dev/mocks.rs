//! Mocks calls, and lists and clears the mocks.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        format::{Json, List, Object},
        response::{reserve_response, too_large},
    },
};
use alloy::primitives::{Address, Bytes};
use praline_chain::{
    command::{Command, Extension, Intent},
    mocks::{Mock, MockChange, mocks_at},
};
use praline_types::memory::BUDGET;

pub(super) const METHODS: &[Method] = methods![
    cheat "anvil_mockCall" | "hardhat_mockCall" => mock_call;
    cheat "anvil_mockCallRevert" | "hardhat_mockCallRevert" => mock_revert;
    cheat "anvil_clearMockedCalls" | "hardhat_clearMockedCalls" => clear;
    read "anvil_mockedCalls" | "hardhat_mockedCalls" => list;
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

/// Without an address, clears all mocks.
async fn clear(call: Call, address: Option<Address>) -> RpcResult {
    call.write(match address {
        Some(address) => Command::from(Extension::Mocks(MockChange::Clear(vec![address]))),
        None => Intent::ClearMocks.into(),
    })
    .await?;
    Ok(call.nothing())
}

/// Returns `[{address, dataPrefix, data, reverts}]`, of one address or of all.
async fn list(call: Call, address: Option<Address>) -> RpcResult {
    let chain = call.chain().await?;
    let limit = call.node.limits().response_bytes;
    call.run(move || {
        let (mut all, mut bytes) = (Vec::new(), 0);
        for address in address.map_or_else(|| chain.mocked_addresses(), |address| vec![address]) {
            // An account that a fork has not fetched has no mock of this chain.
            for mock in mocks_at(chain.state(), address).unwrap_or_default() {
                bytes += 2 * (mock.prefix.len() + mock.output.len());
                all.push((address, mock));
            }
            if bytes > limit {
                return Err(too_large(limit));
            }
            BUDGET.check_held(bytes)?;
        }

        let _memory = reserve_response(bytes, limit)?;
        let write = |list: &mut List<'_>| {
            for (address, mock) in &all {
                Object::write(list.next(), |o| {
                    o.data("address", address);
                    o.data("dataPrefix", &mock.prefix);
                    o.data("data", &mock.output);
                    o.bool("reverts", mock.reverts);
                });
            }
        };
        Ok(Json::build(|out| List::write(out, write)))
    })
    .await
}

async fn write(call: &Call, change: MockChange) -> RpcResult {
    let extension = Extension::Mocks(change);
    call.write(extension).await?;
    Ok(call.nothing())
}
