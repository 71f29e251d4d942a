//! Forwards requests for upstream blocks. The block parameter of a method is found by its type.

use super::{
    network::{fork_of, hex, is_before, pass, text},
    privacy,
};
use crate::{
    context::call::Call,
    methods::table::{Method, Parameter, Reach},
    protocol::{
        error::RpcError,
        format::Json,
        params::{Argument as _, BundleCall, Fields, Params, StateContext},
    },
};
use alloy::{
    eips::{BlockId, BlockNumberOrTag},
    primitives::B256,
};
use serde_json::{json, value::RawValue};
use std::collections::BTreeMap;

/// The position of the block id among a method's parameters.
#[derive(Clone, Copy)]
struct BlockParameter {
    index: usize,
    /// The field with the block id, if the parameter is an object.
    field: Option<&'static str>,
}

fn is_block(parameter: &Parameter) -> bool {
    parameter.is::<BlockId>() || parameter.is::<BlockNumberOrTag>()
}

/// Returns the field that holds the block id, if the parameter is an object with one.
fn block_field(parameter: &Parameter) -> Option<&'static str> {
    let context = parameter.is::<StateContext>().then_some("blockNumber");
    context.or(parameter.is::<BundleCall>().then_some("stateBlockNumber"))
}

impl BlockParameter {
    fn of(method: &Method) -> Option<Self> {
        let find = |is: fn(&Parameter) -> bool| method.parameters.iter().position(is);
        let index = find(|parameter| is_block(parameter) || block_field(parameter).is_some());
        // A hash is a block hash only if the method has no other block parameter.
        let index = index.or_else(|| find(Parameter::is::<B256>))?;
        let field = block_field(&method.parameters[index]);
        Some(Self { index, field })
    }

    fn read(self, params: &Params<'_>) -> Option<BlockId> {
        let json = params.input(self.index)?;
        match self.field {
            Some(field) => Fields::parse(json).ok()?.get(&[field]).ok()?,
            None => BlockId::read(json).ok(),
        }
    }

    /// Returns whether the request is for a state in the middle of the block, which needs the block's transactions.
    fn is_within(self, params: &Params<'_>) -> bool {
        let context = params.input(self.index).filter(|_| self.field.is_some());
        context.is_some_and(|json| {
            StateContext::read(json).is_ok_and(|state| state.transactions.is_some())
        })
    }

    /// Returns the parameters with the block id replaced by `number`.
    fn with_number(self, params: &Params<'_>, number: u64) -> Option<String> {
        let mut json = hex(number).to_string();
        if let Some(field) = self.field {
            let number = RawValue::from_string(json).ok()?;
            let object = params.raw(self.index)?;
            let mut fields: BTreeMap<&str, &RawValue> = serde_json::from_str(object).ok()?;
            fields.insert(field, &number);
            json = serde_json::to_string(&fields).ok()?;
        }
        Some(text(params, Some((self.index, &json))))
    }
}

/// Forwards a request about a block from before the fork. Returns `None` if it must be served locally.
pub(super) async fn earlier(
    method: &Method,
    call: &Call,
    params: &Params<'_>,
) -> Result<Option<Json>, RpcError> {
    let name = method.names[0];
    let Some((place, id)) =
        BlockParameter::of(method).and_then(|place| Some((place, place.read(params)?)))
    else {
        return Ok(None);
    };
    let view = call.view().await?;
    let Some(fork) = fork_of(&view) else {
        return Ok(None);
    };
    let number = match id {
        BlockId::Number(BlockNumberOrTag::Pending) => return Ok(None),
        BlockId::Number(BlockNumberOrTag::Earliest) => super::earliest(&view),
        BlockId::Number(tag) => view.number_of(tag),
        BlockId::Hash(hash) if hash.block_hash == fork.hash => fork.number,
        BlockId::Hash(_) if view.block(id)?.is_some() => return Ok(None),
        BlockId::Hash(hash) => {
            let block = json!([hash.block_hash, false]);
            if !is_before(call, &block, "eth_getBlockByHash", fork).await? {
                // The block is unknown upstream, or was mined there after the fork block.
                return Ok(None);
            }
            privacy::check(method, params)?;
            return pass(call, name, text(params, None)).await.map(Some);
        }
    };
    if number == fork.number && place.is_within(params) {
        return Err(privacy::refusal("a call in the forked block"));
    }
    if number > fork.number || (number == fork.number && method.reach == Some(Reach::State)) {
        return Ok(None);
    }
    privacy::check(method, params)?;
    let wants_bodies = params.raw(1) == Some("true");
    if number == fork.number && name.starts_with("eth_getBlockBy") && !wants_bodies {
        let fork = view.chain().fork().map(|fork| fork.base.block_json());
        return Ok(fork.map(Json::raw));
    }
    let list = match place.with_number(params, number) {
        Some(list) if !method.parameters[place.index].is::<B256>() => list,
        _ => text(params, None),
    };
    pass(call, name, list).await.map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{context::access::Access, methods};

    #[test]
    fn each_read_of_a_block_says_how_it_reaches_those_before_a_fork() {
        for method in methods::all().filter(|method| method.access == Access::Read) {
            let mut parameters = method.parameters.iter();
            if parameters.any(|parameter| is_block(parameter) || block_field(parameter).is_some()) {
                assert!(method.reach.is_some(), "{method:?}");
            }
            if matches!(method.reach, Some(Reach::State | Reach::Body)) {
                assert!(BlockParameter::of(method).is_some(), "{method:?}");
            }
        }
    }

    #[test]
    fn the_block_is_replaced_wherever_it_is() {
        for (name, asked, sent) in [
            ("trace_callMany", r#"[[],"earliest"]"#, r#"[[],"0x7"]"#),
            ("debug_codeByHash", r#"["0x1","safe"]"#, r#"["0x1","0x7"]"#),
            (
                "eth_callMany",
                r#"[[],{"blockNumber":"safe","transactionIndex":1}]"#,
                r#"[[],{"blockNumber":"0x7","transactionIndex":1}]"#,
            ),
        ] {
            let (place, params) = (
                BlockParameter::of(
                    methods::all()
                        .find(|method| method.names.contains(&name))
                        .unwrap(),
                )
                .unwrap(),
                Params::parse(Some(asked), crate::testing::input("").budget).unwrap(),
            );
            assert!(place.read(&params).is_some(), "{name}");
            assert_eq!(place.with_number(&params, 7).unwrap(), sent);
        }
    }
}
