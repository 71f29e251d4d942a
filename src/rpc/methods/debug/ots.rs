//! `ots_*`: the methods of the block explorer Otterscan (API level 8: `docs/custom-jsonrpc.md`).
//!
//! A search for an address executes the blocks that no earlier search has executed, at most
//! [`Limits::trace_filter_blocks`](crate::protocol::limits::Limits) in one request.

use crate::{
    context::{
        address_search::{AddressSearch, SearchEnd},
        call::{Call, RpcResult},
        old_states::{creations, transaction_of_nonce},
    },
    debugger::traces::{run_traced, trace_calls},
    methods::table::{Method, methods},
    protocol::{
        block_size::{block_bytes, json_bytes},
        error::RpcError,
        format::{self, Json, List, Object, TransactionPage, TransactionPosition},
        params::{Argument, Number},
        response::{reserve_response, too_large},
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{Address, B256, KECCAK256_EMPTY, U256},
};
use alloy_evm::block::calc;
use praline_chain::{
    archive::Order, block::BlockRecord, evm::trace::otterscan, state::StateRead, view::View,
};
use praline_types::memory::BUDGET;
use std::{ops::ControlFlow, sync::Arc};

pub(super) const METHODS: &[Method] = methods![
    read "ots_getApiLevel" => api_level;
    read state "ots_hasCode" => has_code;
    read body "ots_getBlockDetails" => block_details::<BlockNumberOrTag>;
    read body "ots_getBlockDetailsByHash" => block_details::<B256>;
    read body "ots_getBlockTransactions" => block_transactions;
    read accounts "ots_getTransactionBySenderAndNonce" => transaction_by_sender_and_nonce;
    read mined "ots_getTransactionError" => transaction_error;
    read mined "ots_getInternalOperations" => internal_operations;
    read mined "ots_traceTransaction" => trace_transaction;
    read accounts "ots_getContractCreator" => contract_creator;
    read accounts "ots_searchTransactionsBefore" => search_before;
    read accounts "ots_searchTransactionsAfter" => search_after;
];

/// The newest level of Otterscan's API.
const API_LEVEL: u64 = 8;

async fn api_level(_: Call) -> RpcResult {
    Ok(Json::number(API_LEVEL))
}

async fn has_code(call: Call, address: Address, block: Option<BlockId>) -> RpcResult {
    let read = move |state: &dyn StateRead| has_code_in(state, address);
    Ok(Json::bool(call.read_state(block, read).await?))
}

fn has_code_in(state: &dyn StateRead, address: Address) -> Result<bool, RpcError> {
    let account = state.account(address)?;
    Ok(account.is_some_and(|account| account.code_hash != KECCAK256_EMPTY))
}

/// Returns a block without its transactions, with its rewards and the total fees (including burnt ones).
async fn block_details<B: Argument + Into<BlockId>>(call: Call, block: B) -> RpcResult {
    let block = call.existing_block(block).await?;
    let (author, ommers) = rewards_of(&call, &block);
    let l2 = call.backend.local().spec().forks.l2();
    let fees = block.transactions.iter().zip(&block.receipts);
    let fees = fees.map(|(tx, receipt)| {
        let price = l2.gas_price(&tx.envelope, block.header.base_fee_per_gas);
        U256::from(price) * U256::from(receipt.gas_used)
    });
    let fees: U256 = fees.sum();
    Ok(Json::object(|o| {
        o.object("block", |o| format::slim_block_fields(o, &block, None));
        o.object("issuance", |o| {
            o.quantity("blockReward", author);
            o.quantity("uncleReward", ommers);
            o.quantity("issuance", author + ommers);
        });
        o.quantity("totalFees", fees);
    }))
}

/// Returns the rewards of the block's author and of its ommers (Yellow Paper 11.3); zero after the merge.
fn rewards_of(call: &Call, block: &BlockRecord) -> (U256, U256) {
    let header = &block.header;
    if header.difficulty.is_zero() || block.version == 0 {
        return (U256::ZERO, U256::ZERO);
    }
    let chain = call.backend.local();
    let base = calc::base_block_reward_pre_merge(chain.spec().rules(header), header.number);
    let ommers = block.ommers.iter();
    let ommers =
        ommers.map(|ommer| U256::from(calc::ommer_reward(base, header.number, ommer.number)));
    (
        U256::from(calc::block_reward(base, block.ommers.len())),
        ommers.sum(),
    )
}

/// Returns a page of a block's transactions, the last page first. Inside a page they keep their order.
async fn block_transactions(
    call: Call,
    block: BlockNumberOrTag,
    Number(page): Number<u64>,
    Number(size): Number<u64>,
) -> RpcResult {
    let block = call.existing_block(block).await?;
    let count = block.transactions.len() as u64;
    let end = count.saturating_sub(page.saturating_mul(size));
    let start = end.saturating_sub(size);
    let bound = |index: u64| usize::try_from(index).unwrap_or(usize::MAX);
    let page: TransactionPage = bound(start)..bound(end);
    let chain = call.backend.local();
    let pricing = format::Pricing::of(chain.spec(), &block);
    Ok(Json::object(|o| {
        o.object("fullblock", |o| {
            format::slim_block_fields(o, &block, Some(&page));
        });
        o.list("receipts", |list| {
            for index in page {
                format::slim_receipt(list.next(), &block, index, pricing);
            }
        });
    }))
}

/// Finds the hash of a mined transaction.
async fn transaction_by_sender_and_nonce(
    call: Call,
    sender: Address,
    Number(nonce): Number<u64>,
) -> RpcResult {
    call.run_on_view(move |view| {
        let found = transaction_of_nonce(view, sender, nonce)?;
        Ok(found.map_or_else(Json::null, |(block, index)| {
            Json::data(block.transactions[index].hash())
        }))
    })
    .await
}

async fn transaction_error(call: Call, hash: B256) -> RpcResult {
    let error = trace_calls(&call, hash, otterscan::error, |block, index, limits| {
        block.error(index, limits)
    })
    .await?;
    Ok(Json::data(error))
}

#[allow(clippy::redundant_closure_for_method_calls)] // the method's path names one lifetime, and all are needed
async fn internal_operations(call: Call, hash: B256) -> RpcResult {
    let operations = trace_calls(
        &call,
        hash,
        otterscan::internal_operations,
        |block, index, limits| block.internal_operations(index, limits),
    )
    .await?;
    Ok(Json::build(|out| {
        List::write(out, |list| {
            for operation in &operations {
                Object::write(list.next(), |o| {
                    o.number("type", operation.r#type as u8);
                    o.data("from", operation.from);
                    o.data("to", operation.to);
                    o.quantity("value", operation.value);
                });
            }
        });
    }))
}

async fn trace_transaction(call: Call, hash: B256) -> RpcResult {
    let frames = trace_calls(&call, hash, otterscan::frames, |block, index, limits| {
        block.frames(index, limits)
    })
    .await?;
    Ok(Json::raw(frames))
}

/// Returns the creator of an existing contract, with the transaction. `null` means that the account is not a contract,
/// or that a cheat or the genesis block created it.
async fn contract_creator(call: Call, address: Address) -> RpcResult {
    run_traced(&call, None, move |view, limits, _| {
        let created = creations(view, [address], limits)?.remove(&address);
        Ok(created.map_or_else(Json::null, |(_, creator)| {
            Json::object(|o| {
                o.data("hash", creator.hash);
                o.data("creator", creator.creator);
            })
        }))
    })
    .await
}

/// Collects whole blocks next to the block `from`, until the page has enough transactions.
async fn search(
    call: &Call,
    address: Address,
    from: u64,
    order: Order,
    page_size: usize,
) -> RpcResult {
    let kept = Arc::clone(&call.node.addresses);
    run_traced(call, None, move |view, limits, server| {
        let head = view.chain().head().header.number;
        let first = view.chain().spec().genesis.number + 1;
        let numbers = match order {
            Order::Descending => first..=from.checked_sub(1).map_or(head, |last| last.min(head)),
            Order::Ascending => first.max(from.saturating_add(1))..=head,
        };
        let search = AddressSearch {
            address,
            order,
            view,
            kept: &kept,
            limits,
            executions_left: server.trace_filter_blocks,
        };
        let mut found = Vec::new();
        let mut count = 0;
        let mut bytes = 0;
        let end = search.run(numbers, |block, indexes| {
            if count >= page_size {
                return Ok(ControlFlow::Break(()));
            }
            count += indexes.len();
            bytes += block_bytes(&block);
            if bytes > server.response_bytes {
                return Err(too_large(server.response_bytes));
            }
            BUDGET.check_held(bytes)?;
            found.push((block, indexes));
            Ok(ControlFlow::Continue(()))
        })?;
        // A client continues at the last transaction of a page, so an empty one would end its
        // search.
        if end == SearchEnd::Limit && found.is_empty() {
            return Err(RpcError::server(format!(
                "the search stopped after {} blocks with transactions (`server.trace_filter_blocks_max`); repeat it to search further",
                server.trace_filter_blocks
            )));
        }
        let is_complete = end == SearchEnd::Complete;
        match order {
            Order::Descending => page(view, found, from == 0, is_complete),
            Order::Ascending => page(view, found, is_complete, from == 0),
        }
    })
    .await
}

/// A block, with the indexes of its matching transactions.
type BlockMatches = (Arc<BlockRecord>, Vec<usize>);

/// Writes a page for Otterscan: the newest transaction first.
fn page(view: &View, mut found: Vec<BlockMatches>, is_first: bool, is_last: bool) -> RpcResult {
    let bytes = found.iter().map(|(block, _)| json_bytes(block)).sum();
    let _memory = reserve_response(bytes, usize::MAX)?;

    found.sort_by_key(|(block, _)| std::cmp::Reverse(block.header.number));
    let all = || {
        let blocks = found.iter();
        blocks.flat_map(|(block, indexes)| indexes.iter().rev().map(move |index| (block, *index)))
    };
    Ok(Json::object(|o| {
        o.list("txs", |list| {
            for (block, index) in all() {
                let place = TransactionPosition::of(block, index);
                let base_fee = block.header.base_fee_per_gas;
                let tx = &block.transactions[index];
                format::transaction(list.next(), tx, Some(&place), base_fee);
            }
        });
        o.list("receipts", |list| {
            for (block, index) in all() {
                let pricing = format::Pricing::of(view.chain().spec(), block);
                format::slim_receipt(list.next(), block, index, pricing);
            }
        });
        o.bool("firstPage", is_first);
        o.bool("lastPage", is_last);
    }))
}

/// Returns transactions before a block; with 0, the newest ones.
async fn search_before(
    call: Call,
    address: Address,
    Number(from): Number<u64>,
    Number(page_size): Number<usize>,
) -> RpcResult {
    search(&call, address, from, Order::Descending, page_size).await
}

/// Returns transactions after a block; with 0, the oldest ones.
async fn search_after(
    call: Call,
    address: Address,
    Number(from): Number<u64>,
    Number(page_size): Number<usize>,
) -> RpcResult {
    search(&call, address, from, Order::Ascending, page_size).await
}
