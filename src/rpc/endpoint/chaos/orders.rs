//! Parses and applies a test's commands: create a provider, change its faults, or schedule a single fault.

use super::{
    Fault, Origin, Profile, Provider,
    dice::Dice,
    faults::{Faults, method_name, word},
    script::{Kind, Script},
};
use crate::{
    context::{Context, access::Access, call::Call, host::random},
    endpoint::{registry, urls::Urls},
    protocol::{
        error::RpcError,
        params::{Argument, Fields, Input, Number},
    },
};
use alloy::primitives::hex;
use praline_chain::catalogue::UrlName;
use std::{sync::Arc, time::Duration};

/// Changes of a provider: `{profile, seed, …faults}`.
#[derive(Debug)]
pub(crate) struct Change {
    /// A profile, which replaces the current faults before the other keys apply.
    profile: Option<Faults>,
    seed: Option<u64>,
    /// The whole JSON object, whose faults are already validated.
    json: String,
}

impl Change {
    const KEYS: [&str; 5] = ["profile", "seed", "name", "branch", "ttl"];

    fn read_with(json: Input<'_>, keys: &[&str]) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        Faults::default().changed(&fields, keys)?;
        let profile = match fields.input(&["profile"]) {
            Some(json) => {
                let profile = word(json, Profile::NAMES)
                    .and_then(|profile| Faults::of_profile(profile, json.budget));
                Some(profile.map_err(|problem| format!("profile: {problem}"))?)
            }
            None => fields
                .iter()
                .any(|field| field.0 == "profile")
                .then(Faults::default),
        };
        Ok(Self {
            profile,
            seed: fields.get::<Number<u64>>(&["seed"])?.map(|seed| seed.0),
            json: json.text.to_owned(),
        })
    }

    fn applied_to(&self, faults: Faults, call: &Call) -> Result<Faults, RpcError> {
        let base = self.profile.clone().unwrap_or(faults);
        let budget = call.budget();
        let changed = Fields::parse(budget.input(&self.json))
            .and_then(|fields| base.changed(&fields, &Self::KEYS));
        changed.map_err(RpcError::invalid_params)
    }
}

impl Argument for Change {
    fn read(json: Input<'_>) -> Result<Self, String> {
        Self::read_with(json, &Self::KEYS[..2])
    }
}

/// A new provider: `{name, branch, ttl, profile, seed, …faults}`.
#[derive(Debug)]
pub(crate) struct Creation {
    name: Option<String>,
    branch: Option<String>,
    /// The idle timeout in seconds; 0 disables it.
    ttl: Option<u64>,
    change: Change,
}

impl Default for Creation {
    fn default() -> Self {
        let change = Change {
            profile: None,
            seed: None,
            json: "{}".to_owned(),
        };
        Self {
            name: None,
            branch: None,
            ttl: None,
            change,
        }
    }
}

impl Argument for Creation {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let change = Change::read_with(json, &Change::KEYS)?;
        let fields = Fields::parse(json)?;
        let name = fields.get(&["name"])?.map(|name: UrlName| name.into());
        Ok(Self {
            name,
            branch: fields.get(&["branch"])?,
            ttl: fields.get::<Number<u64>>(&["ttl"])?.map(|ttl| ttl.0),
            change,
        })
    }
}

/// A fault to trigger once: `{fault, method}`.
#[derive(Debug)]
pub(crate) struct Order {
    fault: Fault,
    method: Option<&'static str>,
}

impl Argument for Order {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        fields.only(&["fault", "method"])?;
        let fault = word(
            fields.input(&["fault"]).ok_or("fault is missing")?,
            Fault::NAMES,
        );
        let fault = fault.map_err(|problem| format!("fault: {problem}"))?;
        let Some(name) = fields.get::<String>(&["method"])? else {
            return Ok(Self {
                fault,
                method: None,
            });
        };
        let name = method_name(&name).map_err(|problem| format!("method: {problem}"))?;
        let mut named = registry::all().filter(|method| method.names.contains(&name));
        if !named.any(|method| fault.fits(name, Kind::of(method))) {
            return Err(format!(
                "a call of {name} cannot have the fault \"{}\"",
                fault.name()
            ));
        }
        let method = Some(name);
        Ok(Self { fault, method })
    }
}

/// Refuses reorgs that the caller may not cause, or that could never happen on `chain`.
async fn allow_reorgs(call: &Call, chain: &Context) -> Result<(), RpcError> {
    if call.check_access_for("a reorg", Access::Cheat).is_err() {
        return Err(RpcError::unauthorized(
            "a reorg changes the chain for all clients, and needs the right to cheat",
        ));
    }
    let finality = chain.chain().await?.settings().finality;
    if finality.slots_in_an_epoch == 0 && !finality.is_halted {
        return Err(RpcError::server(
            "a reorg replaces no finalized block, and every block of this chain is final at once; start with \
             `--slots-in-an-epoch 4`, or call chaos_setFinality({slotsInAnEpoch: 4})",
        ));
    }
    Ok(())
}

impl Provider {
    /// Creates a provider for the chain whose URL received the call, unless `creation` names a branch.
    pub(crate) async fn create(call: &Call, creation: Creation) -> Result<Arc<Self>, RpcError> {
        let urls = Urls::of(&call.context)
            .ok_or_else(|| RpcError::server("this node has no server, and so no URLs"))?;
        let chain = &match &creation.branch {
            Some(name) => Arc::clone(urls.branches.get(name)?.context()),
            None => Arc::clone(&call.context),
        };
        let faults = creation.change.applied_to(Faults::default(), call)?;
        if faults.reorg_rate > 0.0 {
            allow_reorgs(call, chain).await?;
        }
        // Use 32 bits, which a JavaScript number holds exactly.
        let drawn = u32::from_be_bytes(random(&*call.node.host)?);
        let seed = creation.change.seed.unwrap_or(drawn.into());
        let name = match creation.name {
            Some(name) => name,
            None => hex::encode(random::<6>(&*call.node.host)?),
        };
        let ttl = creation.ttl.map(Duration::from_secs);
        let origin = Origin {
            host: Arc::clone(&call.node.host),
            grant: call.caller.grant.clone(),
            ttl: Some(ttl.unwrap_or(call.node.limits().branch_idle)).filter(|ttl| !ttl.is_zero()),
        };
        let script = Script::new(faults, seed);
        let provider = urls.providers.add(name, chain, origin, script)?;
        if let Err(error) = provider.resume().await {
            provider.is_deleted.send_replace(true);
            return Err(error);
        }
        Ok(provider)
    }

    /// Changes the faults. Setting a seed restarts the draws.
    pub(crate) async fn change(
        &self,
        call: &Call,
        chain: &Context,
        change: &Change,
    ) -> Result<(), RpcError> {
        let (before, old_seed) = {
            let script = self.script.lock();
            (script.faults.clone(), script.dice.seed())
        };
        let after = change.applied_to(before.clone(), call)?;
        let (seed, has_reorgs) = (change.seed.unwrap_or(old_seed), after.reorg_rate > 0.0);
        // Changing only the depth also affects the chain, so it needs the same permission as enabling reorgs.
        if has_reorgs && after.reorgs(seed) != before.reorgs(seed) {
            allow_reorgs(call, chain).await?;
        }
        if after.reorgs(seed) != before.reorgs(old_seed) && (has_reorgs || self.is_listed(chain)) {
            self.plan(after.reorgs(seed), false).await?;
        }
        let mut script = self.script.lock();
        script.faults = change.applied_to(script.faults.clone(), call)?;
        if let Some(seed) = change.seed {
            script.dice = Dice::new(seed);
        }
        Ok(())
    }

    /// Schedules a fault to trigger once.
    pub(crate) async fn order(
        &self,
        call: &Call,
        chain: &Context,
        order: Order,
    ) -> Result<(), RpcError> {
        if order.fault != Fault::Reorg {
            return self.script.lock().order(order.fault, order.method);
        }
        allow_reorgs(call, chain).await?;
        let reorgs = self.script.lock().reorgs();
        self.plan(reorgs, true).await
    }
}
