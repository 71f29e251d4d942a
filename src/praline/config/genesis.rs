//! Decides what a genesis file means: the whole chain as for geth, or accounts on a dev chain as for anvil.

use super::{
    Config,
    document::Key,
    error::{ConfigError, Problem},
    file::{File, GenesisAs},
    settings::Provenance,
};
use praline_chain::{
    accounts::DevAccount,
    spec::{AnvilGenesis, ChainSpec, GenesisFile, GenesisFileError, GenesisJson},
};
use praline_rpc::Like;
use std::sync::Arc;

/// The chain id that anvil gives a file without one.
pub(super) const ANVIL_CHAIN_ID: u64 = 1;

/// The words of the warnings that also concern a fork, which takes only the file's accounts.
const ACCOUNTS_IGNORED: &str = "so its accounts are ignored";

/// What a config has made of its genesis file.
#[derive(Clone, Debug, Default)]
pub(crate) struct GenesisSource {
    /// The file's name, for messages.
    pub(crate) name: String,
    /// Whether the hardforks are the file's.
    pub(crate) has_hardforks: bool,
    /// What the user may not expect of this reading.
    pub(crate) warnings: Vec<String>,
    /// What version 0.2.0 made of the same config, if that is another chain.
    pub(crate) earlier: Option<(ChainSpec, Arc<Self>)>,
}

/// Keys that a reading may skip, and the flag that has their effect.
const FLAGS_FOR_KEYS: [(&str, &str); 8] = [
    ("gasLimit", "--gas-limit"),
    ("config.zeroBaseFee", "--base-fee 0"),
    ("config.contractSizeLimit", "--code-size-limit"),
    ("config.maxCodeSize", "--code-size-limit"),
    ("config.maxCodeSizeConfig", "--code-size-limit"),
    ("config.clique", "--block-time"),
    ("config.ibft2", "--block-time"),
    ("config.qbft", "--block-time"),
];

/// The origin of a chain's first state.
pub(super) enum Origin {
    /// The config alone.
    Dev,
    Geth(Box<GenesisFile>),
    /// The file's values, and the accounts of its private keys.
    Anvil(Box<AnvilGenesis>, Vec<DevAccount>),
}

/// A genesis file that was read.
pub(super) struct Reading {
    pub(super) origin: Origin,
    pub(super) source: GenesisSource,
    /// What version 0.2.0 read, if that differs.
    pub(super) earlier: Option<GenesisFile>,
}

/// Reads `genesis_file`, if the config has one.
pub(super) fn read(file: &File, origins: &Provenance<'_>) -> Result<Option<Reading>, ConfigError> {
    let Some(path) = &file.chain.genesis_file else {
        return Ok(None);
    };
    let meaning = match file.chain.genesis_as {
        GenesisAs::Auto if file.server.like == Some(Like::Anvil) => GenesisAs::Anvil,
        meaning => meaning,
    };
    let text = super::text::read(path).map_err(|error| error.to_string());
    let (name, has_family) = (path.display().to_string(), file.chain.network.is_some());
    let reading = text.and_then(|text| interpret(&text, meaning, name, has_family));
    reading.map(Some).map_err(|reason| {
        let path = path.clone();
        let key = Key::of("chain", "genesis_file");
        origins.invalid(key, Problem::GenesisFile { path, reason })
    })
}

fn interpret(
    text: &str,
    meaning: GenesisAs,
    name: String,
    has_family: bool,
) -> Result<Reading, String> {
    let json = GenesisJson::parse(text).map_err(|error| error.to_string())?;
    let mut earlier = json.to_geth_with_exact_keys().ok();
    let mut source = GenesisSource::default();
    let is_geths = match meaning {
        GenesisAs::Geth => true,
        GenesisAs::Anvil => false,
        GenesisAs::Auto => json.names_hardfork(),
    };
    let origin = match is_geths.then(|| json.to_geth()) {
        Some(Ok(chain)) => {
            earlier.take_if(|earlier| *earlier == chain);
            Origin::Geth(Box::new(chain))
        }
        Some(Err(error @ GenesisFileError::Consensus(_))) if meaning == GenesisAs::Geth => {
            return Err(format!("{error}; `--init` takes its accounts and chain id"));
        }
        Some(Err(error @ (GenesisFileError::Consensus(_) | GenesisFileError::Missing(_))))
            if meaning == GenesisAs::Auto =>
        {
            let reason = match error {
                GenesisFileError::Missing(key) => format!("it has no `{key}`"),
                other => other.to_string(),
            };
            let warning = format!("the hardforks of `{name}` are ignored, as by anvil: {reason}");
            source.warnings.push(warning);
            as_anvil(&json)?
        }
        Some(Err(error)) => return Err(error.to_string()),
        None => as_anvil(&json)?,
    };
    if !is_geths && json.names_hardfork() {
        source.warnings.push(format!(
            "the hardforks of `{name}` are ignored, as by anvil; use `--hardfork` or `--genesis`"
        ));
    }
    source
        .warnings
        .extend(unread_warning(&json, &origin, &name));
    if json.names_op_stack() && !has_family {
        source.warnings.push(format!(
            "`{name}` is a genesis file of the OP Stack, but the chain has Ethereum's rules; `--optimism` gives a new \
             chain deposits and the L1 fee"
        ));
    }
    source.name = name;
    Ok(Reading {
        origin,
        source,
        earlier,
    })
}

/// Returns one warning about everything in the file that the chain does not get.
fn unread_warning(json: &GenesisJson, origin: &Origin, name: &str) -> Option<String> {
    if json.has_bare_accounts() {
        return Some(format!(
            "`{name}` has no `alloc`, {ACCOUNTS_IGNORED}; to load them, wrap the file's content in `{{\"alloc\": …}}`"
        ));
    }
    let keys = json.unread_keys(matches!(origin, Origin::Geth(_)));
    if keys.contains("accounts") {
        return Some(format!(
            "`{name}` has `accounts` instead of `alloc`, {ACCOUNTS_IGNORED}; if it is a dump, pass it to `--load-state`"
        ));
    }
    let described = keys.iter().map(|key| {
        match FLAGS_FOR_KEYS
            .iter()
            .find(|(known, _)| known.eq_ignore_ascii_case(key))
        {
            Some((_, flag)) => format!("`{key}` (use `{flag}`)"),
            None => format!("`{key}`"),
        }
    });
    let list = described.collect::<Vec<_>>().join(", ");
    (!keys.is_empty()).then(|| format!("these keys of `{name}` are ignored: {list}"))
}

fn as_anvil(json: &GenesisJson) -> Result<Origin, String> {
    let genesis = json.to_anvil().map_err(|error| error.to_string())?;
    let signers = genesis.keys.iter().map(|key| DevAccount::from_key(*key));
    let signers = signers.collect::<Result<_, _>>();
    let signers = signers.map_err(|error| format!("`secretKey`: {error}"))?;
    Ok(Origin::Anvil(Box::new(genesis), signers))
}

/// Returns what the user may not expect of the genesis file.
pub(super) fn warnings(config: &Config) -> Vec<String> {
    let spec = &config.chain;
    // A fork takes only the file's accounts, and funds the dev accounts itself.
    let is_fork = !config.fork.urls.is_empty() || config.files.fork_facts.is_some();
    let Some(source) = config.genesis_source.as_ref() else {
        return Vec::new();
    };
    let mut warnings = source.warnings.clone();
    if is_fork {
        warnings.retain(|warning| warning.contains(ACCOUNTS_IGNORED));
        return warnings;
    }
    let has_ether = |account: &DevAccount| {
        let listed = spec.genesis.alloc.get(&account.address);
        listed.is_some_and(|listed| !listed.balance.is_zero())
    };
    let is_whole_state = !spec.genesis.system_contracts;
    if is_whole_state && !spec.accounts.is_empty() && !spec.accounts.iter().any(has_ether) {
        warnings.push(format!(
            "`{}` is the whole initial state, and gives the dev accounts no ether; list them in its `alloc`, call \
             `anvil_setBalance`, or start a new chain with `--like anvil --init`",
            source.name
        ));
    }
    warnings
}

#[cfg(test)]
mod tests;
