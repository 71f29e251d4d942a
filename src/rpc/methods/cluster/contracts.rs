//! `cluster_contracts`: all contracts, including those created by contracts.

use crate::{
    context::{
        call::{Call, RpcResult},
        traces::{run_traced, with_block},
    },
    methods::{
        debug::ots::block_of_code,
        table::{Method, methods},
    },
    protocol::{
        error::RpcError,
        format::{Json, Object},
    },
};
use alloy::{
    primitives::{Address, B256, KECCAK256_EMPTY},
    rpc::types::trace::otterscan::ContractCreator,
};
use praline_chain::{
    block::BlockRecord,
    evm::trace::{TraceLimits, otterscan},
    view::View,
};
use std::{collections::BTreeMap, sync::Arc};

pub(super) const METHODS: &[Method] = methods![
    read "cluster_contracts" => contracts;
];

/// The default and maximum number of contracts per page. Each contract may require re-executing a block.
const PAGE: usize = 100;

/// A contract at the newest block.
#[derive(Debug)]
struct Contract {
    address: Address,
    code_hash: B256,
    /// The block and transaction that created the contract, or `None` if a cheat or the genesis block did.
    created: Option<(u64, ContractCreator)>,
}

/// Lists contracts as `{contracts: [{address, codeHash, block, transaction, creator}], next}`, in a stable order.
/// `next` is the value of `after` for the following page; `null` at the end.
async fn contracts(call: Call, after: Option<Address>, count: Option<u64>) -> RpcResult {
    let count = count.and_then(|count| usize::try_from(count).ok());
    let count = count.unwrap_or(PAGE).clamp(1, PAGE);
    run_traced(&call, None, move |view, limits, _| {
        let mut found = page(view, after, count + 1);
        let next = found.get(count).and(found.get(count - 1));
        let next = next.map(|contract| contract.address);
        found.truncate(count);
        find_creations(view, &mut found, limits)?;
        Ok(json(&found, next))
    })
    .await
}

fn page(view: &View, after: Option<Address>, count: usize) -> Vec<Contract> {
    let accounts = view.chain().state().accounts();
    accounts
        .skip_while(|(address, _)| after.is_some_and(|after| after != *address))
        .skip(usize::from(after.is_some()))
        .filter(|(_, account)| account.code_hash != KECCAK256_EMPTY)
        .take(count)
        .map(|(address, account)| Contract {
            address,
            code_hash: account.code_hash,
            created: None,
        })
        .collect()
}

/// Finds the transactions that created contracts. Receipts name most of them. For contracts created by contracts, the
/// block is executed again, once for all of them.
fn find_creations(
    view: &View,
    contracts: &mut [Contract],
    limits: TraceLimits<'_>,
) -> Result<(), RpcError> {
    let mut blocks: BTreeMap<u64, (Arc<BlockRecord>, Vec<&mut Contract>)> = BTreeMap::new();
    for contract in contracts {
        if let Some(block) = block_of_code(view, contract.address)? {
            let number = block.header.number;
            let known = blocks.entry(number).or_insert_with(|| (block, Vec::new()));
            known.1.push(contract);
        }
    }
    for (number, (block, contracts)) in blocks {
        let mut inner = Vec::new();
        for contract in contracts {
            match created_directly(&block, contract.address) {
                Some(creator) => contract.created = Some((number, creator)),
                None => inner.push(contract),
            }
        }
        if inner.is_empty() {
            continue;
        }
        let creations = with_block(view, &block, |traced| {
            Ok(otterscan::creations(traced, limits)?)
        })?;
        for contract in inner {
            let creator = creations.get(&contract.address).copied();
            contract.created = creator.map(|creator| (number, creator));
        }
    }
    Ok(())
}

fn created_directly(block: &BlockRecord, address: Address) -> Option<ContractCreator> {
    let mut receipts = block.receipts.iter();
    let is_its = |receipt: &praline_chain::block::ReceiptRecord| {
        receipt.contract_address == Some(address) && receipt.receipt.status()
    };
    let transaction = block.transactions.get(receipts.position(is_its)?)?;
    Some(ContractCreator {
        hash: *transaction.hash(),
        creator: transaction.sender,
    })
}

fn json(contracts: &[Contract], next: Option<Address>) -> Json {
    Json::object(|o| {
        o.list("contracts", |list| {
            for contract in contracts {
                Object::write(list.next(), |o| {
                    o.data("address", contract.address);
                    o.data("codeHash", contract.code_hash);
                    if let Some((block, creator)) = &contract.created {
                        o.number("block", block);
                        o.data("transaction", creator.hash);
                        o.data("creator", creator.creator);
                    } else {
                        o.null("block");
                        o.null("transaction");
                        o.null("creator");
                    }
                });
            }
        });
        o.data_or_null("next", next);
    })
}
