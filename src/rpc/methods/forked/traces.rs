//! `trace_filter` on both sides of the fork: upstream up to the fork block, and locally after it.

use super::network::{fork_of, hex, pass, values};
use crate::{
    context::call::{Call, RpcResult},
    methods::table::Method,
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument as _, Params},
        response::count_unfinished,
    },
};
use alloy::eips::BlockNumberOrTag;
use serde_json::{Value, json, value::RawValue};

/// Searches both sides of the fork. Returns `None` if the request must be served locally.
pub(super) async fn filter(
    method: &Method,
    call: &Call,
    params: &Params<'_>,
) -> Result<Option<Json>, RpcError> {
    let Some(Value::Object(mut criteria)) = values(params).into_iter().next() else {
        return Ok(None);
    };
    let view = call.view().await?;
    let Some(fork) = fork_of(&view) else {
        return Ok(None);
    };
    let number = |name: &str, or: BlockNumberOrTag| {
        let tag = criteria.get(name).filter(|tag| !tag.is_null());
        let tag = tag.map_or(Ok(or), |tag| serde_json::from_value(tag.clone()));
        tag.map(|tag| match tag {
            BlockNumberOrTag::Earliest => super::earliest(&view),
            tag => view.number_of(tag),
        })
    };
    let (Ok(from), Ok(to)) = (
        number("fromBlock", BlockNumberOrTag::Earliest),
        number("toBlock", BlockNumberOrTag::Latest),
    ) else {
        return Ok(None);
    };
    if from > fork.number || from > to {
        return Ok(None);
    }
    // `after` and `count` apply to the merged list, so remove them from both queries.
    let mut cut = |name: &str| {
        let value = criteria.remove(name).filter(|value| !value.is_null());
        value
            .map(|value| u64::read(call.budget().input(&value.to_string())))
            .transpose()
    };
    // The method itself reports invalid parameters.
    let (Ok(after), Ok(count)) = (cut("after"), cut("count")) else {
        return Ok(None);
    };
    criteria.insert("fromBlock".to_owned(), hex(from));
    criteria.insert("toBlock".to_owned(), hex(to.min(fork.number)));
    let earlier = pass(call, method.names[0], json!([criteria]).to_string()).await?;
    let bytes = earlier.as_bytes().len();
    let mut all = traces(earlier)?;
    if to > fork.number {
        let _counted = count_unfinished(&call.memory().responses, bytes)?;
        criteria.insert("fromBlock".to_owned(), hex(fork.number + 1));
        criteria.insert("toBlock".to_owned(), hex(to));
        let own = json!([criteria]).to_string();
        let later: RpcResult = method.call(call.clone(), Some(&own)).await;
        all.extend(traces(later?)?);
    }
    let found = all
        .into_iter()
        .skip(after.map_or(0, |after| usize::try_from(after).unwrap_or(usize::MAX)))
        .take(count.map_or(usize::MAX, |count| {
            usize::try_from(count).unwrap_or(usize::MAX)
        }));
    let found: Vec<Box<RawValue>> = found.collect();
    let json = serde_json::to_string(&found);
    let json = json.map_err(|error| RpcError::server(error.to_string()))?;
    Ok(Some(Json::raw(json)))
}

fn traces(list: Json) -> Result<Vec<Box<RawValue>>, RpcError> {
    serde_json::from_slice(&list.into_bytes())
        .map_err(|_| RpcError::server("the live network answered with something else than traces"))
}
