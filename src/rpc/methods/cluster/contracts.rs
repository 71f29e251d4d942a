//! `cluster_contracts`: all contracts, including those created by contracts.

use crate::{
    context::{
        call::{Call, RpcResult},
        old_states::creations,
    },
    debugger::traces::run_traced,
    methods::table::{Method, methods},
    protocol::format::{Json, Object},
};
use alloy::{
    primitives::{Address, B256, KECCAK256_EMPTY},
    rpc::types::trace::otterscan::ContractCreator,
};
use praline_chain::{mocks::is_holder, view::View};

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
        let addresses = found.iter().map(|contract| contract.address);
        let mut created = creations(view, addresses, limits)?;
        for contract in &mut found {
            contract.created = created.remove(&contract.address);
        }
        Ok(json(&found, next))
    })
    .await
}

fn page(view: &View, after: Option<Address>, count: usize) -> Vec<Contract> {
    let accounts = view.chain().state().accounts();
    accounts
        .skip_while(|(address, _)| after.is_some_and(|after| after != *address))
        .skip(usize::from(after.is_some()))
        .filter(|(address, account)| account.code_hash != KECCAK256_EMPTY && !is_holder(*address))
        .take(count)
        .map(|(address, account)| Contract {
            address,
            code_hash: account.code_hash,
            created: None,
        })
        .collect()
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
