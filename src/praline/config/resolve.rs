//! Converts a file to a checked config. The checks here need more than one value.

use super::{
    BUILTIN_CONFIG, Config, ConfigError, MemberConfig, OwnKeys, Problem, Settings, StorageConfig,
    Timing, accounts, chain, chains,
    document::{Document, Key},
    file::{ClusterSection, File, MeasureSection, MemberSection, StorageSection},
    members,
    settings::Provenance,
    values::number,
};
use alloy::primitives::B256;
use praline_chain::{
    pruning::{HistoryOptions, KeepHistory, Window},
    spec::{LocalOptions, habits::Habits},
};
use praline_consensus::is_initial_member;
use praline_rpc::{Like, Measures, parse_host};
use praline_solidity::{Scope, check_included};
use std::{path::Path, sync::Arc};

const SNAPSHOT_INTERVAL_DEFAULT: u64 = 16_000;

/// Checks a file with its flags.
pub(super) fn resolve(
    document: &Document,
    mut file: File,
    path: Option<&Path>,
    settings: &Settings,
    written: toml::Table,
) -> Result<Config, ConfigError> {
    let origins = Provenance { document, settings };
    let dir = path.and_then(Path::parent).unwrap_or(Path::new(""));
    if file.member.is_empty() {
        file.member = builtin_members()?;
    }
    let relay = relay_address(file.peers.relay.as_deref(), &origins)?;
    let sections = std::mem::take(&mut file.member);
    let members = members::resolve(sections, dir, relay, &origins)?;
    let founders = founders(file.cluster.founders.as_deref(), &members, &origins)?;
    let resolved = chain::resolve(&file, &origins)?;
    let chains = chains::resolve(&file, &resolved.spec, &origins)?;
    let locked_accounts = accounts::locked(&file.chain, &resolved.spec);
    let own_keys = OwnKeys::of(&file, settings, &resolved);
    let local = LocalOptions {
        shares_seconds: Some(file.mining.share_timestamps),
        habits: habits(&file, &written, &origins)?,
        chosen_base_fee: chosen_base_fee(&file),
        ..LocalOptions::default()
    };
    let measures = measures(file.measure, &origins)?;
    let server = file.server;
    let persona = server.like.map(Like::persona);
    if persona.is_some_and(|persona| persona.starts_like_ganache) {
        // The block on top of a fork gets this time, so the fork must not report it as ignored.
        (file.chain.clock, file.chain.genesis_timestamp) = (None, None);
        // The same holds for the gas limit of ganache 6.
        if server.like == Some(Like::Ganache6) {
            file.chain.gas_limit = None;
        }
    } else if file.chain.lock_accounts {
        return Err(origins.invalid(Key::of("chain", "lock_accounts"), Problem::Lock));
    }
    if server.vm_errors_on_rpc_response && server.throw_on_transaction_failures {
        let key = Key::of("server", "throw_on_transaction_failures");
        return Err(origins.invalid(key, Problem::TwoFailureStyles));
    }
    let peer_host = parse_host(file.peers.host.as_deref().unwrap_or("localhost"));
    Ok(Config {
        file: path.map(Path::to_owned),
        members,
        founders,
        first_rules: file.cluster.first_rules.clone(),
        chain: resolved.spec,
        resumed: None,
        genesis_time: resolved.genesis_time,
        wallet: resolved.wallet,
        timing: timing(&file.cluster, &origins)?,
        cluster: file.cluster,
        fork: file.fork.resolve(&file.chain, founders.is_some(), settings),
        server,
        peer_host: peer_host
            .map_err(|message| origins.invalid(Key::of("peers", "host"), Problem::Type(message)))?,
        history: history(&file.storage),
        storage: storage(file.storage, &origins)?,
        files: file.files,
        display: file.display,
        process: file.process,
        genesis_source: resolved.genesis_source,
        measures,
        local,
        chains,
        trailing_blocks: number(file.mining.trailing_blocks).unwrap_or_default(),
        locked_accounts,
        funded: resolved.funded,
        own_keys,
        owner_secret: settings.parent.owner_secret.clone(),
        written: Arc::new(written),
        replaced_windows: Vec::new(),
        keeps_real_clock: false,
        has_dumped_rules: false,
        gateway: None,
    })
}

/// Returns the address of the relay, which is `configured` or else the default.
fn relay_address<'a>(
    configured: Option<&'a str>,
    origins: &Provenance<'_>,
) -> Result<&'a str, ConfigError> {
    let relay = configured.unwrap_or(members::RELAY_ADDRESS);
    if praline_types::split_address(relay).is_none() {
        let problem = Problem::Address(relay.to_owned());
        return Err(origins.invalid(Key::of("peers", "relay"), problem));
    }

    Ok(relay)
}

/// Returns the base fee, unless it is only the default that every generated config repeats. `--base-fee` sets both keys.
fn chosen_base_fee(file: &File) -> Option<u64> {
    let of_fork = super::values::number(file.fork.own_base_fee);
    super::values::number(file.chain.base_fee)
        .filter(|fee| *fee != super::chain::DEFAULT_BASE_FEE || Some(*fee) == of_fork)
}

/// Returns the habits of `--like`, with those that have keys of their own.
fn habits(
    file: &File,
    written: &toml::Table,
    origins: &Provenance<'_>,
) -> Result<Habits, ConfigError> {
    if file.chain.any_chain_id && !file.storage.ephemeral {
        let reason =
            "it needs `--ephemeral`, because a node without it could not execute the stored blocks";
        return Err(origins.invalid(
            Key::of("chain", "any_chain_id"),
            Problem::Type(reason.to_owned()),
        ));
    }
    let mut habits = file
        .server
        .like
        .map_or(Habits::NONE, |like| like.persona().habits);
    // A chain id that the user has chosen also applies to contracts.
    let is_chosen =
        |keys: &toml::Value| keys.get("chain_id").or(keys.get("genesis_file")).is_some();
    habits.logged.contracts_see_chain_one &= !written.get("chain").is_some_and(is_chosen);
    habits.accepts_any_chain_id = file.chain.any_chain_id;
    habits.has_geths_limits = file.chain.geth_limits;
    Ok(habits)
}

/// Returns the members of the built-in config, for a file without members.
fn builtin_members() -> Result<Vec<MemberSection>, ConfigError> {
    let file = Document::new(None, BUILTIN_CONFIG).read()?;
    Ok(file.member)
}

/// Returns the digest of the initial members, which only the config of a later member contains.
fn founders(
    text: Option<&str>,
    members: &[MemberConfig],
    origins: &Provenance<'_>,
) -> Result<Option<B256>, ConfigError> {
    let Some(text) = text else {
        let later = members
            .iter()
            .position(|member| !is_initial_member(member.id));
        return match later {
            None => Ok(None),
            Some(index) => {
                let key = Key::in_item("member", index, "id");
                Err(origins.invalid(key, Problem::NoFounders(members[index].id)))
            }
        };
    };
    let digest = text.parse().map_err(|_| {
        let key = Key::of("cluster", "founders");
        origins.invalid(key, Problem::Founders(text.to_owned()))
    })?;
    Ok(Some(digest))
}

fn timing(section: &ClusterSection, origins: &Provenance<'_>) -> Result<Timing, ConfigError> {
    let timing = Timing {
        heartbeat_interval_ms: number(section.heartbeat_interval_ms).unwrap_or(50),
        election_timeout_min_ms: number(section.election_timeout_min_ms).unwrap_or(300),
        election_timeout_max_ms: number(section.election_timeout_max_ms).unwrap_or(400),
        write_timeout_ms: number(section.write_timeout_ms).unwrap_or(5000),
    };
    if timing.election_timeout_min_ms <= timing.heartbeat_interval_ms {
        let key = Key::of("cluster", "election_timeout_min_ms");
        return Err(origins.invalid(key, Problem::ElectionTooShort(timing)));
    }
    if timing.election_timeout_max_ms <= timing.election_timeout_min_ms {
        let key = Key::of("cluster", "election_timeout_max_ms");
        return Err(origins.invalid(key, Problem::ElectionRange(timing)));
    }
    Ok(timing)
}

pub(super) fn history(section: &StorageSection) -> HistoryOptions {
    let blocks = number(section.transaction_block_keeper).map(|count| count.max(1));
    // anvil counts the states before the newest one.
    let states = number(section.prune_history).map(|count| count.saturating_add(1));
    HistoryOptions {
        keep: section.keep_history,
        wait_seconds: number(section.prune_wait_seconds),
        of_anvil: KeepHistory::new(blocks.map(Window::Blocks), states.map(Window::Blocks)),
        ..HistoryOptions::default()
    }
}

fn measures(section: MeasureSection, origins: &Provenance<'_>) -> Result<Measures, ConfigError> {
    let include = section.coverage_include.unwrap_or_default();
    check_included(&include).map_err(|message| {
        origins.invalid(
            Key::of("measure", "coverage_include"),
            Problem::Type(message),
        )
    })?;
    let exclude = section.exclude.unwrap_or_default();
    let scope = Scope::default().excluding(&exclude);
    scope.map_err(|message| {
        origins.invalid(Key::of("measure", "exclude"), Problem::Type(message))
    })?;
    let file = (section.coverage.as_ref()).filter(|path| !path.as_os_str().is_empty());
    if file.is_some() && file == section.gas_report.as_ref() {
        let problem = Problem::Type("the coverage is written to that file".to_owned());
        return Err(origins.invalid(Key::of("measure", "gas_report"), problem));
    }
    Ok(Measures {
        coverage: section.coverage,
        include,
        exclude,
        skip_undecided: section.skip_undecided,
        gas_report: section.gas_report,
    })
}

fn storage(
    section: StorageSection,
    origins: &Provenance<'_>,
) -> Result<StorageConfig, ConfigError> {
    if section.ephemeral && section.data_dir.is_some() {
        return Err(origins.invalid(Key::of("storage", "ephemeral"), Problem::TwoPlaces));
    }
    Ok(StorageConfig {
        data_dir: section.data_dir,
        ephemeral: section.ephemeral,
        snapshot_interval_entries: number(section.snapshot_interval_entries)
            .unwrap_or(SNAPSHOT_INTERVAL_DEFAULT),
    })
}
