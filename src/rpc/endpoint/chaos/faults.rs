//! Parses a provider's faults, and defines the profiles.

use super::{Dialect, PastHead, Profile};
use crate::{
    endpoint::registry,
    protocol::{
        format::{Object, write_text},
        params::{Argument, Budget, Fields, Input, Number},
    },
};
use praline_chain::chaos::Reorgs;
use std::ops::RangeInclusive;

/// The maximum lag of a backend and the maximum depth of a reorg, in blocks.
const BLOCKS_MAX: u64 = 128;
/// The maximum number of backends.
const BACKENDS_MAX: usize = 64;
/// The longest latency and jitter, in milliseconds.
const LATENCY_MS_MAX: u64 = 60_000;
/// The largest token bucket of a rate limit, in seconds.
const BURST_SECONDS_MAX: u64 = 3_600;

/// The keys, each with its nested keys.
const KEYS: &[(&str, &[&str])] = &[
    ("dialect", &[]),
    ("methods", &[]),
    ("backends", &[]),
    ("errors", &[]),
    ("latency", &["ms", "jitter"]),
    ("rateLimit", &["perSecond", "burstSeconds"]),
    ("batch", &["max"]),
    ("logs", &["maxRange", "maxResults", "pastHead"]),
    ("socket", &["mute", "close"]),
    ("send", &["lose", "delayBlocks", "failAfterAccept"]),
    ("reorg", &["rate", "depth"]),
];

/// Returns the faults of a profile. No profile changes the chain, so all of them work on any node.
fn json_of(profile: Profile) -> &'static str {
    match profile {
        Profile::LoadBalanced => {
            r#"{"backends": [0, 0, 1, 3], "errors": 0.01, "logs": {"pastHead": "empty"}}"#
        }
        Profile::FreeTier => {
            r#"{"errors": 0.01, "latency": {"ms": 20, "jitter": 60}, "rateLimit": {"perSecond": 10},
                "batch": {"max": 10}, "logs": {"maxRange": 10, "maxResults": 1000}}"#
        }
        Profile::Hostile => {
            r#"{"backends": [0, 1, 2, 5], "errors": 0.1, "latency": {"jitter": 10}, "batch": {"max": 10},
                "logs": {"maxRange": 10, "maxResults": 100, "pastHead": "empty"},
                "socket": {"mute": 0.02, "close": 0.05}, "send": {"lose": 0.05, "failAfterAccept": 0.05}}"#
        }
        Profile::Geth => r#"{"batch": {"max": 1000}}"#,
        Profile::Alchemy => {
            r#"{"dialect": "alchemy", "rateLimit": {"perSecond": 25, "burstSeconds": 10}, "batch": {"max": 1000},
                "logs": {"maxRange": 10, "maxResults": 10000}}"#
        }
        Profile::Infura => {
            r#"{"dialect": "infura", "rateLimit": {"perSecond": 10}, "logs": {"maxRange": 10000, "maxResults": 10000}}"#
        }
    }
}

/// The faults of a provider. Each `f64` is a probability; the default is a provider without faults.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Faults {
    /// The profile on which these settings are based.
    pub(super) profile: Option<Profile>,
    pub(super) dialect: Dialect,
    /// The methods to which faults apply; empty means all.
    pub(super) methods: Vec<&'static str>,
    /// The lag of each backend, in blocks.
    pub(super) backends: Vec<u64>,
    pub(super) errors: f64,
    pub(super) latency_ms: u64,
    pub(super) jitter_ms: u64,
    pub(super) calls_per_second: Option<u64>,
    /// The size of the rate limit's token bucket, in seconds of calls.
    pub(super) burst_seconds: Option<u64>,
    pub(super) batch_max: Option<u64>,
    pub(super) logs_range_max: Option<u64>,
    pub(super) logs_max: Option<u64>,
    pub(super) past_head: PastHead,
    pub(super) mute: f64,
    pub(super) close: f64,
    pub(super) lose: f64,
    pub(super) delay_blocks: u64,
    pub(super) fail_after_accept: f64,
    pub(super) reorg_rate: f64,
    reorg_depth: Option<u64>,
}

impl Faults {
    /// Returns the faults of a profile.
    pub(super) fn of_profile(profile: Profile, budget: &Budget<'_>) -> Result<Self, String> {
        let faults = Self {
            profile: Some(profile),
            ..Self::default()
        };
        faults.changed(&Fields::parse(budget.input(json_of(profile)))?, &[])
    }

    /// Applies the fields of a JSON object to these settings; `null` disables a fault. `others` lists additional
    /// allowed keys.
    pub(super) fn changed(mut self, fields: &Fields<'_>, others: &[&str]) -> Result<Self, String> {
        let keys = others.iter().copied().chain(KEYS.iter().map(|key| key.0));
        fields.only(&keys.collect::<Vec<_>>())?;
        for (key, json) in fields.iter() {
            let Some((_, inner)) = KEYS.iter().find(|known| known.0 == key) else {
                continue;
            };
            if inner.is_empty() {
                self.set(key, json)?;
            } else if json.text == "null" {
                for name in *inner {
                    self.set(&format!("{key}.{name}"), json)?;
                }
            } else {
                let object =
                    Fields::parse(json).and_then(|object| object.only(inner).map(|()| object));
                let object = object.map_err(|problem| format!("{key}: {problem}"))?;
                for (name, json) in object.iter() {
                    self.set(&format!("{key}.{name}"), json)?;
                }
            }
        }
        Ok(self)
    }

    fn set(&mut self, key: &str, json: Input<'_>) -> Result<(), String> {
        fn put<T: Default>(
            field: &mut T,
            json: Input<'_>,
            read: impl FnOnce(Input<'_>) -> Result<T, String>,
        ) -> Result<(), String> {
            *field = if json.text == "null" {
                T::default()
            } else {
                read(json)?
            };
            Ok(())
        }
        let limit = |json: Input<'_>| within(json, 1..=u64::MAX).map(Some);
        let milliseconds = |json: Input<'_>| within(json, 0..=LATENCY_MS_MAX);
        match key {
            "dialect" => put(&mut self.dialect, json, |json| word(json, Dialect::NAMES)),
            "methods" => put(&mut self.methods, json, method_names),
            "backends" => put(&mut self.backends, json, backends),
            "errors" => put(&mut self.errors, json, probability),
            "latency.ms" => put(&mut self.latency_ms, json, milliseconds),
            "latency.jitter" => put(&mut self.jitter_ms, json, milliseconds),
            "rateLimit.perSecond" => put(&mut self.calls_per_second, json, limit),
            "rateLimit.burstSeconds" => put(&mut self.burst_seconds, json, |json| {
                within(json, 1..=BURST_SECONDS_MAX).map(Some)
            }),
            "batch.max" => put(&mut self.batch_max, json, limit),
            "logs.maxRange" => put(&mut self.logs_range_max, json, limit),
            "logs.maxResults" => put(&mut self.logs_max, json, limit),
            "logs.pastHead" => put(&mut self.past_head, json, |json| {
                word(json, PastHead::NAMES)
            }),
            "socket.mute" => put(&mut self.mute, json, probability),
            "socket.close" => put(&mut self.close, json, probability),
            "send.lose" => put(&mut self.lose, json, probability),
            "send.delayBlocks" => put(&mut self.delay_blocks, json, |json| {
                within(json, 0..=BLOCKS_MAX)
            }),
            "send.failAfterAccept" => put(&mut self.fail_after_accept, json, probability),
            "reorg.rate" => put(&mut self.reorg_rate, json, probability),
            "reorg.depth" => put(&mut self.reorg_depth, json, |json| {
                within(json, 1..=BLOCKS_MAX).map(Some)
            }),
            _ => Err("unknown key".to_owned()),
        }
        .map_err(|problem| format!("{key}: {problem}"))
    }

    /// Returns whether faults apply to a method.
    pub(super) fn concern(&self, method: &str) -> bool {
        self.methods.is_empty() || self.methods.contains(&method)
    }

    /// Returns the depth of reorgs. The default is two, so that an app may already have seen one of the replaced
    /// blocks.
    pub(super) fn reorg_depth(&self) -> u64 {
        self.reorg_depth.unwrap_or(2)
    }

    /// Returns the reorg settings for the chain.
    pub(super) fn reorgs(&self, seed: u64) -> Reorgs {
        Reorgs::new(seed, self.reorg_rate, self.reorg_depth())
    }

    /// Writes all keys, as [`Self::changed`] reads them.
    pub(super) fn write(&self, o: &mut Object<'_>) {
        let limit = |o: &mut Object<'_>, name, limit: Option<u64>| match limit {
            Some(limit) => o.number(name, limit),
            None => o.null(name),
        };
        o.text("dialect", self.dialect.name());
        o.list("methods", |list| {
            for method in &self.methods {
                write_text(list.next(), method);
            }
        });
        o.list("backends", |list| {
            for behind in &self.backends {
                list.next().extend(behind.to_string().bytes());
            }
        });
        o.number("errors", self.errors);
        o.object("latency", |o| {
            o.number("ms", self.latency_ms);
            o.number("jitter", self.jitter_ms);
        });
        o.object("rateLimit", |o| {
            limit(o, "perSecond", self.calls_per_second);
            limit(o, "burstSeconds", self.burst_seconds);
        });
        o.object("batch", |o| limit(o, "max", self.batch_max));
        o.object("logs", |o| {
            limit(o, "maxRange", self.logs_range_max);
            limit(o, "maxResults", self.logs_max);
            o.text("pastHead", self.past_head.name());
        });
        o.object("socket", |o| {
            o.number("mute", self.mute);
            o.number("close", self.close);
        });
        o.object("send", |o| {
            o.number("lose", self.lose);
            o.number("delayBlocks", self.delay_blocks);
            o.number("failAfterAccept", self.fail_after_accept);
        });
        o.object("reorg", |o| {
            o.number("rate", self.reorg_rate);
            o.number("depth", self.reorg_depth());
        });
    }
}

/// Reads a probability; `true` is 1.
fn probability(json: Input<'_>) -> Result<f64, String> {
    let value = bool::read(json)
        .map(f64::from)
        .or_else(|_| f64::read(json))?;
    if !(0.0..=1.0).contains(&value) {
        return Err(format!("{value} is no probability from 0 to 1"));
    }
    Ok(value)
}

fn within(json: Input<'_>, range: RangeInclusive<u64>) -> Result<u64, String> {
    match Number::<u64>::read(json)?.0 {
        value if value < *range.start() => Err(format!("{value} is less than {}", range.start())),
        value if value > *range.end() => Err(format!("{value} is more than {}", range.end())),
        value => Ok(value),
    }
}

fn backends(json: Input<'_>) -> Result<Vec<u64>, String> {
    let backends: Vec<Number<u64>> = Vec::read(json)?;
    if backends.len() > BACKENDS_MAX || backends.iter().any(|lag| lag.0 > BLOCKS_MAX) {
        return Err(format!(
            "at most {BACKENDS_MAX} backends may each be at most {BLOCKS_MAX} blocks behind"
        ));
    }
    Ok(backends.into_iter().map(|lag| lag.0).collect())
}

fn method_names(json: Input<'_>) -> Result<Vec<&'static str>, String> {
    let names: Vec<String> = Vec::read(json)?;
    let names = names.iter().map(|name| method_name(name));
    let mut names = names.collect::<Result<Vec<_>, _>>()?;
    names.sort_unstable();
    names.dedup();
    Ok(names)
}

/// Rejects an unknown or exempt method, because its fault would never happen.
pub(super) fn method_name(name: &str) -> Result<&'static str, String> {
    let found = registry::names().find(|known| *known == name && !super::is_exempt(known));
    found.ok_or_else(|| format!("\"{name:.80}\" is no method that can have faults"))
}

/// Parses one of the given names.
pub(super) fn word<T: Copy>(json: Input<'_>, words: &[(&str, T)]) -> Result<T, String> {
    let word = String::read(json)?;
    let found = words.iter().find(|known| known.0 == word);
    found.map(|known| known.1).ok_or_else(|| {
        let known: Vec<_> = words.iter().map(|known| known.0).collect();
        format!("\"{word:.80}\" is none of {}", known.join(", "))
    })
}
