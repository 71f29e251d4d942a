//! Creates the chain spec from the sections `[chain]`, `[mining]`, `[accounts]` and `[[account]]`.

use super::{
    GenesisSource, GenesisTime, SEPARATE_GENESIS_TIMESTAMP, Wallet,
    accounts::{self, Accounts},
    document::Key,
    error::ConfigError,
    file::{ChainSection, Clock, File, MiningSection},
    genesis::{self as genesis_file, ANVIL_CHAIN_ID, Origin, Reading},
    settings::Provenance,
    values::{AccountAddress, Gas, GenesisTimestamp, Increment, SizeLimit, number},
};
use alloy::primitives::{Address, B64, B256, Bytes, U256};
use praline_chain::accounts::DevAccount;
use praline_chain::l2::Family;
use praline_chain::spec::{
    AnvilGenesis, ChainSpec, DevOptions, EvmLimits, ForkSchedule, GenesisAccount, GenesisFile,
    GenesisSpec, Hardfork, LocalOptions, MiningMode, PRICE_BUMP_PERCENT,
};
use std::{collections::BTreeMap, sync::Arc};

pub(super) const DEFAULT_CHAIN_ID: u64 = 31_337;
pub(super) const DEFAULT_BASE_FEE: u64 = 1_000_000_000;

/// The chain spec, the source of the genesis time, and the mnemonic.
pub(super) struct Resolved {
    pub(super) spec: ChainSpec,
    pub(super) genesis_time: GenesisTime,
    pub(super) wallet: Option<Wallet>,
    pub(super) genesis_source: Option<Arc<GenesisSource>>,
    /// The dev accounts whose keys are in the genesis file.
    pub(super) genesis_signers: Vec<DevAccount>,
    /// The addresses without keys that the config funds.
    pub(super) funded: Vec<Address>,
}

/// Checks all settings that the members share.
pub(super) fn resolve(file: &File, origins: &Provenance<'_>) -> Result<Resolved, ConfigError> {
    let accounts = accounts::resolve(file.accounts.as_ref(), &file.account, origins)?;
    let Some(reading) = genesis_file::read(file, origins)? else {
        return resolve_from(Origin::Dev, file, &accounts, origins);
    };
    let Reading {
        origin,
        mut source,
        earlier,
    } = reading;
    let section = &file.chain;
    if let Some(earlier) = earlier {
        let spec = resolve_from(Origin::Geth(Box::new(earlier)), file, &accounts, origins)?.spec;
        let own = GenesisSource {
            name: source.name.clone(),
            has_hardforks: section.hardfork.is_none(),
            ..GenesisSource::default()
        };
        source.earlier = Some((spec, Arc::new(own)));
    }
    source.has_hardforks = matches!(origin, Origin::Geth(_)) && section.hardfork.is_none();
    if matches!(&origin, Origin::Anvil(genesis, _) if genesis.chain_id.is_none())
        && section.chain_id.is_none()
    {
        source.warnings.push(format!(
            "`{}` has no `config.chainId`, so the chain id is {ANVIL_CHAIN_ID}, as in anvil; `--chain-id` sets another",
            source.name
        ));
    }
    let signers = match &origin {
        Origin::Anvil(_, signers) => signers.clone(),
        _ => Vec::new(),
    };
    let mut resolved = resolve_from(origin, file, &accounts, origins)?;
    resolved.genesis_signers = signers;
    resolved.genesis_source = Some(Arc::new(source));
    Ok(resolved)
}

fn resolve_from(
    origin: Origin,
    file: &File,
    accounts: &Accounts,
    origins: &Provenance<'_>,
) -> Result<Resolved, ConfigError> {
    let (anvil, more_signers) = match origin {
        Origin::Dev => return resolve_with(None, file, accounts, origins),
        Origin::Geth(chain) => return resolve_with(Some(*chain), file, accounts, origins),
        Origin::Anvil(anvil, signers) => (*anvil, signers),
    };
    let funded = accounts.alloc.keys().copied();
    let added = funded.filter(|address| !anvil.alloc.contains_key(address));
    let added = added.collect();
    let fork = file.chain.hardfork.unwrap_or(Hardfork::LATEST);
    let chain = dev_chain_of(anvil, fork, accounts.alloc.clone());
    let mut resolved = resolve_with(Some(chain), file, accounts, origins)?;
    let spec = &mut resolved.spec;
    spec.set_added_accounts(added);
    spec.dev.clock_from_genesis = file.chain.clock != Some(Clock::Real);
    for signer in more_signers {
        if !spec.accounts.contains(&signer) {
            spec.accounts.push(signer);
        }
    }
    Ok(resolved)
}

/// Returns the dev chain that anvil makes of a file. Its accounts replace those of `alloc`.
fn dev_chain_of(
    anvil: AnvilGenesis,
    fork: Hardfork,
    mut alloc: BTreeMap<Address, GenesisAccount>,
) -> GenesisFile {
    alloc.extend(anvil.alloc);
    GenesisFile {
        chain_id: anvil.chain_id.unwrap_or(ANVIL_CHAIN_ID),
        forks: ForkSchedule::at_genesis(fork),
        genesis: GenesisSpec {
            number: anvil.number,
            timestamp: anvil.timestamp,
            base_fee: anvil.base_fee.unwrap_or(DEFAULT_BASE_FEE),
            coinbase: anvil.coinbase,
            excess_blob_gas: anvil.excess_blob_gas,
            ..dev_genesis(fork, alloc)
        },
    }
}

/// Creates the chain spec. A file has the whole initial state: dev accounts keep their keys, with its balances.
fn resolve_with(
    from_file: Option<GenesisFile>,
    file: &File,
    accounts: &Accounts,
    origins: &Provenance<'_>,
) -> Result<Resolved, ConfigError> {
    let section = &file.chain;
    let default_id = from_file
        .as_ref()
        .map_or(DEFAULT_CHAIN_ID, |file| file.chain_id);
    let chain_id = number(section.chain_id).unwrap_or(default_id);
    let genesis_time = match section.genesis_timestamp {
        Some(GenesisTimestamp::At(seconds)) => GenesisTime::Fixed(seconds),
        None if let Some(file) = &from_file => GenesisTime::Fixed(file.genesis.timestamp),
        Some(GenesisTimestamp::Start) | None => GenesisTime::Start,
    };
    let fork = section.hardfork.unwrap_or(Hardfork::LATEST);
    let mut base = match &from_file {
        Some(file) => file.genesis.clone(),
        None => dev_genesis(fork, accounts.alloc.clone()),
    };
    let mut forks = match from_file {
        Some(file) if section.hardfork.is_none() => file.forks,
        _ => ForkSchedule::at_genesis(fork),
    };
    forks.set_family(section.network.map_or_default(Family::from));
    if let Some((address, code)) = forks.family.predeploy() {
        let account = GenesisAccount {
            code,
            ..GenesisAccount::default()
        };
        base.alloc.entry(address).or_insert(account);
    }
    base.coinbase = accounts
        .coinbase(section, origins)?
        .unwrap_or(base.coinbase);
    let mining = &file.mining;
    let interval_ms = number(mining.interval_ms).unwrap_or(0);
    let spec = ChainSpec {
        chain_id,
        network_id: number(section.network_id).unwrap_or(chain_id),
        forks,
        genesis: genesis(section, base, genesis_time),
        accounts: accounts.signers.clone(),
        mining: MiningMode {
            automine: mining.automine.unwrap_or(interval_ms == 0),
            interval_ms,
            instamine: mining.instamine,
        },
        order: mining.order,
        min_gas_price: number(section.min_gas_price).unwrap_or(0).into(),
        auto_impersonate: section.auto_impersonate,
        limits: EvmLimits {
            code_size: section.code_size_limit.map(bytes),
            transaction_gas_limit: section.enforce_transaction_gas_limit,
            block_gas_limit: section.enforce_block_gas_limit.unwrap_or(true),
            transactions_per_block: number(mining.transactions_per_block)
                .map(|count| count as usize),
        },
        dev: dev_options(section, mining, origins)?,
        local: LocalOptions::default(),
    };
    Ok(Resolved {
        genesis_source: None,
        genesis_signers: Vec::new(),
        funded: accounts.without_keys(),
        spec,
        genesis_time,
        wallet: accounts.wallet.clone(),
    })
}

/// Returns the genesis block: `base` with the values of the config.
fn genesis(section: &ChainSection, base: GenesisSpec, genesis_time: GenesisTime) -> GenesisSpec {
    GenesisSpec {
        number: number(section.genesis_number).unwrap_or(base.number),
        timestamp: match genesis_time {
            GenesisTime::Fixed(seconds) => seconds,
            GenesisTime::Start => SEPARATE_GENESIS_TIMESTAMP,
        },
        gas_limit: number(section.gas_limit).unwrap_or(base.gas_limit),
        base_fee: number(section.base_fee).unwrap_or(base.base_fee),
        extra_data: extra_data(section).unwrap_or(base.extra_data),
        difficulty: match number(section.difficulty) {
            Some(difficulty) if !base.difficulty.is_zero() => U256::from(difficulty),
            _ => base.difficulty,
        },
        ..base
    }
}

/// Returns the genesis block of a chain without a genesis file.
fn dev_genesis(fork: Hardfork, alloc: BTreeMap<Address, GenesisAccount>) -> GenesisSpec {
    GenesisSpec {
        number: 0,
        timestamp: 0,
        gas_limit: GenesisSpec::gas_limit_at(fork),
        base_fee: DEFAULT_BASE_FEE,
        coinbase: Address::ZERO,
        extra_data: Bytes::new(),
        difficulty: GenesisSpec::difficulty_at(fork),
        nonce: B64::ZERO,
        mix_hash: B256::ZERO,
        parent_hash: B256::ZERO,
        excess_blob_gas: 0,
        blob_gas_used: 0,
        alloc,
        system_contracts: true,
        slot_number: None,
    }
}

fn extra_data(section: &ChainSection) -> Option<Bytes> {
    section.extra_data.as_ref().map(|data| data.0.clone())
}

fn bytes(limit: SizeLimit) -> usize {
    match limit {
        SizeLimit::Unlimited => usize::MAX,
        SizeLimit::Number(bytes) => usize::try_from(bytes).unwrap_or(usize::MAX),
    }
}

fn dev_options(
    section: &ChainSection,
    mining: &MiningSection,
    origins: &Provenance<'_>,
) -> Result<DevOptions, ConfigError> {
    // ganache also accepts indexes of dev accounts, which are unlocked anyway.
    let unlocked = section.unlocked.iter().flatten();
    let unlocked = unlocked.filter(|text| text.parse::<u32>().is_err());
    let unlocked = unlocked.map(|text| text.parse::<AccountAddress>().map(|address| address.0));
    Ok(DevOptions {
        default_gas_price: number(section.default_gas_price).map(u128::from),
        default_transaction_gas: match section.default_transaction_gas {
            Some(Gas::Number(gas)) => Some(gas),
            Some(Gas::Estimate) | None => None,
        },
        // geth refuses a tip of 0, so a node with its limits must not suggest one.
        suggested_tip: number(section.suggested_tip)
            .map(|tip| tip.max(section.geth_limits.into()))
            .map_or(DevOptions::default().suggested_tip, u128::from),
        price_bump_percent: number(mining.price_bump_percent).unwrap_or(PRICE_BUMP_PERCENT),
        slots_in_an_epoch: number(mining.slots_in_an_epoch).unwrap_or_default(),
        pool_balance_checks: section.pool_balance_checks.unwrap_or(true),
        timestamp_increment: match mining.timestamp_increment_seconds {
            Some(Increment::Number(seconds)) => Some(seconds),
            Some(Increment::Clock) | None => None,
        },
        clock_from_genesis: section.clock == Some(Clock::Genesis),
        extra_data: extra_data(section).unwrap_or_default(),
        create2_deployer: section.create2_deployer.unwrap_or(true),
        initcode_size: section.initcode_size_limit.map(bytes),
        memory_bytes: number(section.memory_limit_bytes),
        unlocked: unlocked
            .collect::<Result<_, _>>()
            .map_err(|problem| origins.invalid(Key::of("chain", "unlocked"), problem))?,
    })
}
