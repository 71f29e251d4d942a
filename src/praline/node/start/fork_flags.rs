//! Refuses flags that name another fork than a stored or dumped chain is.
//!
//! `anvil_reset` and a refresh move a fork away from the flags of its first start. A flag is
//! therefore accepted if it names either the present chain, or what an earlier start has named.

use super::settings::Difference;
use crate::{
    config::Config,
    node::{
        NodeError,
        dir::{
            data_dir::NodeDir,
            first_start::{FirstStart, Property},
            survey::DirSurvey,
        },
        dump::wait_for_chain,
        forking::{self, FactsFile},
    },
    telemetry::Printer,
};
use alloy::primitives::{U64, keccak256};
use praline_chain::{Chain, ForkBase, dump::Dump};
use praline_replica::{
    api::Backend,
    upstream::{ForkTarget, Upstream},
};
use std::time::Duration;

/// The time in which a new provider must name its network. A stored chain starts without it.
const PROVIDER_LIMIT: Duration = Duration::from_secs(3);

/// The length of a block's hash, which would also parse as a number if it began with zeros.
const HASH_CHARS: usize = 66;

type Value = (Property, String);

/// The fork flags of a start, with what earlier starts have recorded.
#[derive(Debug)]
pub(super) struct ForkFlags<'a> {
    config: &'a Config,
    surveys: &'a [DirSurvey],
    record: Option<FirstStart>,
    /// Whether this start has not learned which network its provider serves.
    has_unknown_provider: bool,
}

impl<'a> ForkFlags<'a> {
    /// Compares the flags with the stored chain, before they can change it.
    pub(super) async fn check(
        config: &'a Config,
        surveys: &'a [DirSurvey],
        backend: &dyn Backend,
    ) -> Result<Self, NodeError> {
        // A new directory has got its record since the survey.
        let records = surveys
            .iter()
            .filter_map(|survey| FirstStart::read(&survey.path));
        let mut flags = Self {
            config,
            surveys,
            record: records.max_by_key(|record| record.accepted.len()),
            has_unknown_provider: false,
        };
        if !flags.is_binding() {
            return Ok(flags);
        }

        let mut network = None;
        if let Some(provider) = provider(backend)
            && !flags.accepted().contains(&provider)
            && let Some(upstream) = backend.upstream()
        {
            network = network_of(&*upstream).await;
            flags.has_unknown_provider = network.is_none();
        }
        if flags.other_value(&backend.local(), network).is_none() {
            return Ok(flags);
        }

        // The log may hold a reset that this member has not applied yet.
        let chain = wait_for_chain(backend)
            .await
            .unwrap_or_else(|_| backend.local());
        let is_unused = chain.is_new() && chain.is_untouched();
        match (flags.other_value(&chain, network), surveys.first()) {
            (Some(value), Some(survey)) if !is_unused => Err(flags.refusal(value, &chain, survey)),
            _ => Ok(flags),
        }
    }

    /// Returns whether an earlier start has recorded its flags.
    fn is_binding(&self) -> bool {
        !self.accepted().is_empty()
    }

    /// Records the flags of a start that has succeeded.
    pub(super) fn accept(&self, backend: &dyn Backend, printer: &Printer) {
        let chain = backend.local();
        if !self.is_binding() && self.config.resumed.is_some() {
            self.warn(&chain, printer);
        }
        let Some(mut record) = self.record.clone() else {
            return;
        };

        let mut values = Vec::new();
        if !self
            .accepted()
            .iter()
            .any(|(property, _)| *property == Property::Network)
        {
            values = values_of(&chain);
        }
        values.extend(named(self.config, &chain, None));
        if !self.has_unknown_provider {
            values.extend(provider(backend));
        }
        for value in values {
            if !record.accepted.contains(&value) {
                record.accepted.push(value);
            }
        }
        for survey in self.surveys {
            if survey.first_start.as_ref() != Some(&record) {
                record.store(&survey.path);
            }
        }
    }

    fn accepted(&self) -> &[Value] {
        self.record.as_ref().map_or(&[], |record| &record.accepted)
    }

    /// Returns the first value of a flag that neither the chain nor an earlier start has.
    fn other_value(&self, chain: &Chain, network: Option<u64>) -> Option<Value> {
        let present = values_of(chain);
        let mut named = named(self.config, chain, network).into_iter();
        named.find(|value| !present.contains(value) && !self.accepted().contains(value))
    }

    fn refusal(&self, value: Value, chain: &Chain, survey: &DirSurvey) -> NodeError {
        let known = self.accepted().iter().cloned().chain(values_of(chain));
        let Difference { what, made, asked } = difference(value, known);
        NodeError::OtherChain {
            path: survey.path.clone(),
            config: self.config.asker_of_fork(),
            what,
            made,
            asked,
        }
    }

    /// Other warnings cover the chain id, and a chain that is no fork.
    fn warn(&self, chain: &Chain, printer: &Printer) {
        if let Some(fork) = chain.fork()
            && let Some((Property::Network | Property::Block | Property::Transaction, asked)) =
                self.other_value(chain, None)
        {
            printer.warning(&format!(
                "the flags name {asked}, but the stored chain forks block {} of the network {}, \
                 and continues; to start over, use another `--data-dir`",
                fork.point().number,
                fork.base.network_chain_id()
            ));
        }
    }
}

/// Binds the later starts of a restored directory to the fork of its chain.
pub(in crate::node) fn record_restored(chain: &Chain, dirs: &[&NodeDir]) {
    let record = FirstStart {
        accepted: values_of(chain),
        has_dumped_rules: false,
    };
    for dir in dirs {
        record.store(dir.path());
    }
}

/// Returns how the fork that the flags name differs from that of a dump which Praline has written.
pub(super) async fn difference_from_dump(
    config: &Config,
    facts: Option<&FactsFile>,
    dump: &Dump,
) -> Option<Difference> {
    let base = dump.fork().map(|record| &record.base);
    let mut network = None;
    if base.is_some_and(|base| base.network.is_some())
        && !config.fork.urls.is_empty()
        && dump.fork_provider() != forking::digest_of_provider(config)
    {
        network = network_of(&*forking::upstream(&config.fork)).await;
    }

    let mut named = Vec::new();
    if dump.fork_flags() == Some(forking::digest_of_flags(config)) {
        // The dump's own run had these flags, and a reset may have moved its fork since.
        named.extend(network.map(|id| (Property::Network, id.to_string())));
    } else {
        named = named_fork(config, network);
        named.extend(facts.map(|file| (Property::Block, file.block_number().to_string())));
        // A tag or a distance leaves the choice of the block to the dump.
        named.retain(|(property, text)| {
            *property != Property::Block || text.starts_with(|first: char| first.is_ascii_digit())
        });
    }
    let present = base.map_or_default(values_of_fork);
    let other = named.into_iter().find(|value| !present.contains(value))?;
    Some(difference(other, present))
}

/// Describes a flag's value, beside the first of the `known` values of its property.
fn difference((property, asked): Value, known: impl IntoIterator<Item = Value>) -> Difference {
    let made = known.into_iter().find(|(own, _)| *own == property);
    let made = made.map_or_else(|| "none".to_owned(), |(_, text)| text);
    let (what, made) = match property {
        Property::Fork => ("no", "fork".to_owned()),
        Property::Network | Property::Provider => ("the forked network", made),
        Property::Block => ("the fork block", made),
        Property::Transaction => ("the fork transaction", made),
        Property::ChainId => ("chain id", made),
    };
    Difference { what, made, asked }
}

fn is_fork() -> Value {
    (Property::Fork, "a fork".to_owned())
}

/// Returns the values that the flags name. `network` is the provider's answer.
fn named(config: &Config, chain: &Chain, network: Option<u64>) -> Vec<Value> {
    let mut values = named_fork(config, network);
    // The defaults of `--like` yield to a stored chain.
    let is_written = |key| config.is_written("fork", key);
    if let Some(fork) = chain.fork()
        && (is_written("own_chain_id") || is_written("keep_chain_id"))
        && let Some(id) = (config.fork.options.choices).chain_id_for(fork.base.network_chain_id())
    {
        values.push((Property::ChainId, id.to_string()));
    }
    values
}

/// Returns those of the values that say what is forked.
fn named_fork(config: &Config, network: Option<u64>) -> Vec<Value> {
    let target = &config.fork.target;
    let block = target.block.as_deref().filter(|block| *block != "latest");
    let block = block.map(|block| match block.parse::<U64>() {
        Ok(number) if block.len() < HASH_CHARS => number.to_string(),
        _ => block.to_lowercase(),
    });
    let values = [
        (
            Property::Network,
            target.network.or(network).map(|id| id.to_string()),
        ),
        (Property::Block, block),
        (
            Property::Transaction,
            target.transaction.map(|hash| hash.to_string()),
        ),
    ];
    let values = values
        .into_iter()
        .filter_map(|(property, text)| Some((property, text?)));
    config
        .asks_for_fork()
        .then(is_fork)
        .into_iter()
        .chain(values)
        .collect()
}

/// Returns the values that describe a chain.
fn values_of(chain: &Chain) -> Vec<Value> {
    let mut values = vec![(Property::ChainId, chain.settings().chain_id.to_string())];
    if let Some(fork) = chain.fork() {
        values.extend(values_of_fork(&fork.base));
    }
    values
}

fn values_of_fork(base: &ForkBase) -> Vec<Value> {
    let mut values = Vec::from([
        is_fork(),
        (Property::Network, base.network_chain_id().to_string()),
        (Property::Block, base.header.number.to_string()),
        (Property::Block, base.hash.to_string()),
        (Property::ChainId, base.chain_id.to_string()),
    ]);
    let replayed = base
        .replay
        .as_ref()
        .and_then(|block| block.transactions.last());
    values.extend(replayed.map(|last| (Property::Transaction, last.hash().to_string())));
    values
}

/// Returns a digest of the first provider's URL, which may hold a key.
fn provider(backend: &dyn Backend) -> Option<Value> {
    let url = backend.upstream()?.secret_url()?;
    Some((Property::Provider, keccak256(url).to_string()))
}

async fn network_of(upstream: &dyn Upstream) -> Option<u64> {
    let newest = tokio::time::timeout(PROVIDER_LIMIT, upstream.base(ForkTarget::default()));
    Some(newest.await.ok()?.ok()?.network_chain_id())
}
