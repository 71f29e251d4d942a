//! `chaos_*`: manages the URLs of misbehaving providers (see [`crate::endpoint::chaos`]), and lagging finality.

use super::{Change, Creation, LogCheck, Order, Provider, unknown};
use crate::{
    context::{
        Context,
        call::{Call, RpcResult},
    },
    endpoint::{chaos, urls::Urls},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, List, Object},
        params::{Argument, Fields, Input, Number},
    },
};
use praline_chain::command::Cheat;
use std::sync::Arc;

pub(crate) const METHODS: &[Method] = methods![
    send alone unreplicated "chaos_create" => create;
    send alone unreplicated "chaos_set" => set;
    send alone unreplicated "chaos_next" => next;
    send alone unreplicated "chaos_delete" => delete;
    read "chaos_list" => list;
    read "chaos_journal" => journal;
    read "chaos_check" => check;
    cheat "chaos_setFinality" => set_finality;
];

fn describe(o: &mut Object<'_>, provider: &Provider, base: &str) {
    o.text("url", &format!("{base}{}", provider.name));
    provider.describe(o);
}

/// Finds a provider and its chain.
fn find(call: &Call, name: &str) -> Result<(Arc<Provider>, Arc<Context>), RpcError> {
    let urls = Urls::of(&call.context).ok_or_else(|| unknown(name))?;
    let provider = urls.providers.get(name)?;
    let chain = Arc::clone(urls.chain(provider.branch.as_deref())?.context());
    Ok((provider, chain))
}

async fn create(call: Call, creation: Option<Creation>) -> RpcResult {
    let provider = Provider::create(&call, creation.unwrap_or_default()).await?;
    let base = call.url_of(chaos::PREFIX);
    Ok(Json::object(|o| describe(o, &provider, &base)))
}

async fn set(call: Call, name: String, change: Change) -> RpcResult {
    let (provider, chain) = find(&call, &name)?;
    provider.change(&call, &chain, &change).await?;
    let base = call.url_of(chaos::PREFIX);
    Ok(Json::object(|o| describe(o, &provider, &base)))
}

async fn next(call: Call, name: String, order: Order) -> RpcResult {
    let (provider, chain) = find(&call, &name)?;
    provider.order(&call, &chain, order).await?;
    Ok(Json::bool(true))
}

async fn delete(call: Call, name: String) -> RpcResult {
    let removed = Urls::of(&call.context).and_then(|urls| urls.providers.remove(&name));
    if let Some(provider) = &removed {
        provider.leave().await;
    }
    Ok(Json::bool(removed.is_some()))
}

async fn list(call: Call) -> RpcResult {
    let base = call.url_of(chaos::PREFIX);
    let providers = Urls::of(&call.context).map(|urls| urls.providers.all());
    Ok(Json::build(|out| {
        List::write(out, |list| {
            for provider in providers.unwrap_or_default() {
                Object::write(list.next(), |o| describe(o, &provider, &base));
            }
        });
    }))
}

async fn journal(call: Call, name: String) -> RpcResult {
    let (provider, chain) = find(&call, &name)?;
    provider.read_steps(&chain).await;
    Ok(provider.journal())
}

async fn check(mut call: Call, name: String, logs: Option<LogCheck>) -> RpcResult {
    let (provider, chain) = find(&call, &name)?;
    call.context = chain;
    chaos::check(call, &provider, logs.unwrap_or_default()).await
}

/// `{slotsInAnEpoch, halted}`. Omitted fields keep their values.
struct FinalityChange(Cheat);

impl Argument for FinalityChange {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields.only(&["slotsInAnEpoch", "halted"])?;
        let slots: Option<Number<u64>> = fields.get(&["slotsInAnEpoch"])?;
        Ok(Self(Cheat::SetFinality {
            slots_in_an_epoch: slots.map(|number| number.0),
            halted: fields.get(&["halted"])?,
        }))
    }
}

async fn set_finality(call: Call, FinalityChange(cheat): FinalityChange) -> RpcResult {
    call.cheat(cheat).await?;
    let chain = call.chain().await?;
    let finality = chain.settings().finality;
    Ok(Json::object(|o| {
        o.number("slotsInAnEpoch", finality.slots_in_an_epoch);
        o.bool("halted", finality.is_halted);
        o.quantity("safe", chain.safe_number());
        o.quantity("finalized", chain.finalized_number());
    }))
}
