//! Searches an account's transactions and changes on both sides of the fork: upstream up to the fork block, and locally
//! after it.

use super::network::{fork_of, hex, is_before, pass, values, with_facts};
use crate::{
    context::call::{Call, RpcResult},
    methods::table::Method,
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument as _, Number, Params},
        response::count_unfinished,
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::{Address, B256, Bytes, KECCAK256_EMPTY, U64, keccak256},
};
use jsonrpsee::types::error::METHOD_NOT_FOUND_CODE;
use praline_chain::{
    ForkPoint,
    state::{AccountInfo, StateRead},
    view::View,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json, value::RawValue};
use std::collections::BTreeMap;

/// A page of Otterscan: the newest transaction first.
#[derive(Default, Deserialize, Serialize)]
struct Page {
    txs: Vec<Box<RawValue>>,
    receipts: Vec<Box<RawValue>>,
    /// Whether no newer transactions follow.
    #[serde(rename = "firstPage")]
    is_first: bool,
    /// Whether no older transactions follow.
    #[serde(rename = "lastPage")]
    is_last: bool,
}

impl Page {
    fn read(response: Json) -> Result<Self, RpcError> {
        serde_json::from_slice(&response.into_bytes()).map_err(|error| {
            RpcError::server(format!("a page of transactions is invalid: {error}"))
        })
    }

    /// Adds older transactions.
    fn extend(&mut self, older: Self) {
        self.txs.extend(older.txs);
        self.receipts.extend(older.receipts);
        self.is_last = older.is_last;
    }

    /// Removes the transactions of blocks after `last`; returns whether there were any.
    fn remove_after(&mut self, last: u64) -> bool {
        let is_later = |tx: &RawValue| {
            #[derive(Deserialize)]
            #[serde(rename_all = "camelCase")]
            struct Mined {
                block_number: U64,
            }
            let mined = serde_json::from_str(tx.get());
            mined.is_ok_and(|mined: Mined| mined.block_number.to::<u64>() > last)
        };
        let later = self.txs.iter().take_while(|tx| is_later(tx)).count();
        self.txs.drain(..later);
        self.receipts.drain(..later.min(self.receipts.len()));
        later > 0
    }

    fn to_json(&self) -> RpcResult {
        let json = serde_json::to_string(self);
        let json = json.map_err(|error| RpcError::internal(error.to_string()))?;
        Ok(Json::raw(json))
    }
}

/// Handles the searches that span the fork. Returns `None` if the request must be served locally.
pub(super) async fn search(
    method: &Method,
    call: &Call,
    params: &Params<'_>,
) -> Result<Option<Json>, RpcError> {
    let view = call.view().await?;
    let Some(fork) = fork_of(&view) else {
        return Ok(None);
    };
    let search = Search {
        method,
        call,
        fork,
        params: values(params),
    };
    match method.names[0] {
        "ots_searchTransactionsBefore" | "ots_searchTransactionsAfter" => {
            let (Some(Ok(Number(from))), Some(Ok(Number(size)))) = (
                params.input(1).map(Number::<u64>::read),
                params.input(2).map(Number::<u64>::read),
            ) else {
                return Ok(None);
            };
            if method.names[0].ends_with("Before") {
                search.before(from, size).await
            } else {
                search.after(from, size).await
            }
        }
        "ots_getContractCreator" => {
            let Some(Ok(address)) = params.input(0).map(Address::read) else {
                return Ok(None);
            };
            search.creator(address).await
        }
        "ots_getTransactionBySenderAndNonce" | "eth_getTransactionBySenderAndNonce" => {
            let (Some(Ok(sender)), Some(Ok(Number(nonce)))) = (
                params.input(0).map(Address::read),
                params.input(1).map(Number::<u64>::read),
            ) else {
                return Ok(None);
            };
            search.by_nonce(sender, nonce).await
        }
        _ => search.modified(&view).await,
    }
}

struct Search<'a> {
    method: &'a Method,
    call: &'a Call,
    fork: ForkPoint,
    params: Vec<Value>,
}

impl Search<'_> {
    /// Searches the blocks after the fork block.
    async fn own(&self, params: &Value) -> RpcResult {
        let params = params.to_string();
        let read = |call: Call| self.method.call(call, Some(&params));
        with_facts(self.call, read).await
    }

    /// Searches the blocks up to the fork block.
    async fn earlier(&self, params: &Value) -> RpcResult {
        let name = self.method.names[0];
        let response = pass(self.call, name, params.to_string()).await;
        response.map_err(|error| {
            if error.code() != METHOD_NOT_FOUND_CODE {
                return error;
            }
            RpcError::server(format!(
                "the live network's endpoint has no {name}, which searches the blocks up to the fork block {}; fork \
                 from an endpoint that has it",
                self.fork.number
            ))
        })
    }

    async fn before(&self, from: u64, size: u64) -> Result<Option<Json>, RpcError> {
        let fork = self.fork.number;
        let address = &self.params[0];
        if from != 0 && from <= fork + 1 {
            let earlier = self.earlier(&json!([address, from, size])).await;
            return earlier.map(Some);
        }
        let mut page = Page::read(self.own(&json!([address, from, size])).await?)?;
        if !page.is_last {
            return page.to_json().map(Some);
        }
        let found = page.txs.len() as u64;
        page.is_last = false;
        if found < size {
            match self
                .earlier(&json!([address, fork + 1, size - found]))
                .await
            {
                Ok(earlier) => page.extend(Page::read(earlier)?),
                // The next page reports the error.
                Err(_) if found > 0 => {}
                Err(error) => return Err(error),
            }
        }
        page.to_json().map(Some)
    }

    async fn after(&self, from: u64, size: u64) -> Result<Option<Json>, RpcError> {
        let fork = self.fork.number;
        let address = &self.params[0];
        if from >= fork {
            return Ok(None);
        }
        let earlier = self.earlier(&json!([address, from, size])).await?;
        let bytes = earlier.as_bytes().len();
        let mut earlier = Page::read(earlier)?;
        let is_end = earlier.remove_after(fork) || earlier.is_first;
        earlier.is_first = false;
        if !is_end {
            return earlier.to_json().map(Some);
        }
        let missing = size.saturating_sub(earlier.txs.len() as u64);
        let _counted = count_unfinished(&self.call.memory().responses, bytes)?;
        let own = self.own(&json!([address, fork, missing.max(1)])).await?;
        let mut page = Page::read(own)?;
        if missing == 0 {
            earlier.is_first = page.txs.is_empty();
            return earlier.to_json().map(Some);
        }
        page.extend(earlier);
        page.to_json().map(Some)
    }

    /// Reads an account at the fork block.
    async fn at_fork(&self, address: Address) -> Result<AccountInfo, RpcError> {
        let block = BlockId::from(self.fork.number);
        let known = self.call.block(block).await?;
        // A dump without historical states has replaced the block.
        if known.is_some_and(|known| !known.has_state()) {
            return self.upstream_account(address).await;
        }
        let read = |call: Call| async move {
            let read = move |state: &dyn StateRead| Ok(state.account(address)?);
            call.read_state(Some(block), read).await
        };
        Ok(with_facts(self.call, read).await?.unwrap_or_default())
    }

    /// Asks the upstream node for the nonce and the code of an account at the fork block.
    async fn upstream_account(&self, address: Address) -> Result<AccountInfo, RpcError> {
        let params = json!([address, hex(self.fork.number)]).to_string();
        let nonce = pass(self.call, "eth_getTransactionCount", params.clone()).await?;
        let code = pass(self.call, "eth_getCode", params).await?;
        let invalid = |error: serde_json::Error| {
            RpcError::server(format!("an upstream account is invalid: {error}"))
        };
        let nonce: U64 = serde_json::from_slice(nonce.as_bytes()).map_err(invalid)?;
        let code: Bytes = serde_json::from_slice(code.as_bytes()).map_err(invalid)?;
        Ok(AccountInfo {
            nonce: nonce.to(),
            code_hash: keccak256(code),
            ..AccountInfo::default()
        })
    }

    async fn creator(&self, address: Address) -> Result<Option<Json>, RpcError> {
        if self.at_fork(address).await?.code_hash == KECCAK256_EMPTY {
            return Ok(None);
        }
        let earlier = self.earlier(&json!([address])).await?.into_bytes();
        let creation: Value = serde_json::from_slice(&earlier).unwrap_or_default();
        // The upstream network may have recreated the contract after the fork block.
        let hash = json!([creation["hash"]]);
        let is_known = creation["hash"].is_string()
            && is_before(self.call, &hash, "eth_getTransactionByHash", self.fork).await?;
        Ok(Some(if is_known {
            Json::raw(earlier)
        } else {
            Json::null()
        }))
    }

    async fn by_nonce(&self, sender: Address, nonce: u64) -> Result<Option<Json>, RpcError> {
        if self.at_fork(sender).await?.nonce <= nonce {
            return Ok(None);
        }
        self.earlier(&json!([sender, hex(nonce)])).await.map(Some)
    }

    /// Lists the accounts that changed between two blocks.
    async fn modified(&self, view: &View) -> Result<Option<Json>, RpcError> {
        let fork = self.fork;
        let is_earlier = |block: &Value| {
            if let Ok(hash) = serde_json::from_value::<B256>(block.clone()) {
                return Ok(hash != fork.hash && view.block(BlockId::from(hash))?.is_none());
            }
            let tag = serde_json::from_value::<BlockNumberOrTag>(block.clone());
            Ok::<_, RpcError>(tag.is_ok_and(|tag| view.number_of(tag) < fork.number))
        };
        let is_fork = |block: &Value| *block == json!(fork.hash) || *block == hex(fork.number);
        let first = self.params.first().cloned().unwrap_or_default();
        let second = self.params.get(1).filter(|value| !value.is_null()).cloned();
        let Some(second) = second else {
            if is_earlier(&first)? || is_fork(&first) {
                return self.earlier(&json!([first])).await.map(Some);
            }
            return Ok(None);
        };
        if !is_earlier(&first)? {
            return Ok(None);
        }
        if is_earlier(&second)? || is_fork(&second) {
            return self.earlier(&json!([first, second])).await.map(Some);
        }
        let border = if self.method.names[0].ends_with("Hash") {
            json!(fork.hash)
        } else {
            hex(fork.number)
        };
        let earlier = self.earlier(&json!([first, border])).await?;
        let _counted = count_unfinished(&self.call.memory().responses, earlier.as_bytes().len())?;
        let later = self.own(&json!([border, second])).await?;
        let mut changed = BTreeMap::new();
        for list in [earlier, later] {
            let list: Vec<Address> = serde_json::from_slice(&list.into_bytes())
                .map_err(|error| RpcError::server(format!("a list of accounts: {error}")))?;
            changed.extend(
                list.into_iter()
                    .map(|address| (keccak256(address), address)),
            );
        }
        Ok(Some(Json::data_list(changed.into_values())))
    }
}
