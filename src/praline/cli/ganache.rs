//! Translates ganache's spellings before the flags are parsed: dotted names, deprecated aliases, and yargs' booleans
//! (`--flag`, `--flag true`, `--flag=false`, `--no-flag`), also in kebab-case.
//!
//! All other words stay unchanged.

use std::{ffi::OsString, net::IpAddr};

/// The meaning of one of ganache's names.
#[derive(Clone, Copy)]
enum Ours {
    /// A flag with a value.
    Value(&'static str),
    /// A switch.
    Switch(&'static str),
    /// The opposite of a switch.
    Off(&'static str),
    /// A header of the requests to the upstream node, with the text before the value.
    Header(&'static str),
    /// A number of blocks before the newest one.
    Before(&'static str),
    /// A BIP-32 path, in which yargs also accepts commas.
    Path(&'static str),
    /// A host, which must be an IP address here.
    Host(&'static str),
}

use Ours::{Before, Header, Host, Off, Path, Switch, Value};

const NAMES: &[(&str, Ours)] = &[
    (
        "chain.allowUnlimitedContractSize",
        Switch("disable-code-size-limit"),
    ),
    (
        "allowUnlimitedContractSize",
        Switch("disable-code-size-limit"),
    ),
    (
        "chain.allowUnlimitedInitCodeSize",
        Switch("disable-initcode-size-limit"),
    ),
    (
        "chain.asyncRequestProcessing",
        Value("async-request-processing"),
    ),
    ("chain.chainId", Value("chain-id")),
    ("chain.networkId", Value("network-id")),
    ("networkId", Value("network-id")),
    ("chain.time", Value("timestamp")),
    ("time", Value("timestamp")),
    ("chain.hardfork", Value("hardfork")),
    (
        "chain.vmErrorsOnRPCResponse",
        Switch("vm-errors-on-rpc-response"),
    ),
    ("vmErrorsOnRPCResponse", Switch("vm-errors-on-rpc-response")),
    ("noVMErrorsOnRPCResponse", Off("vm-errors-on-rpc-response")),
    ("fork.url", Value("fork-url")),
    ("fork", Value("fork-url")),
    ("fork.blockNumber", Value("fork-block-number")),
    ("fork.headers", Value("fork-header")),
    ("fork.userAgent", Header("User-Agent: ")),
    ("fork.origin", Header("Origin: ")),
    ("fork.jwt", Header("Authorization: Bearer ")),
    ("fork.username", Value("fork-username")),
    ("fork.password", Value("fork-password")),
    ("fork.requestsPerSecond", Value("fork-requests-per-second")),
    ("fork.preLatestConfirmations", Before("fork-block-number")),
    ("fork.disableCache", Switch("no-storage-caching")),
    ("database.dbPath", Value("data-dir")),
    ("db_path", Value("data-dir")),
    ("logging.debug", Switch("log-opcodes")),
    ("debug", Switch("log-opcodes")),
    ("logging.quiet", Switch("quiet")),
    ("quiet", Switch("quiet")),
    ("logging.verbose", Switch("log-bodies")),
    ("verbose", Switch("log-bodies")),
    ("logging.file", Value("log-file")),
    ("miner.blockTime", Value("block-time")),
    ("miner.timestampIncrement", Value("timestamp-increment")),
    ("miner.defaultGasPrice", Value("default-gas-price")),
    ("gasPrice", Value("default-gas-price")),
    ("miner.blockGasLimit", Value("gas-limit")),
    ("gasLimit", Value("gas-limit")),
    (
        "miner.defaultTransactionGasLimit",
        Value("default-transaction-gas-limit"),
    ),
    ("miner.difficulty", Value("difficulty")),
    ("miner.callGasLimit", Value("call-gas-limit")),
    ("callGasLimit", Value("call-gas-limit")),
    ("miner.instamine", Value("instamine")),
    ("miner.coinbase", Value("coinbase")),
    ("miner.extraData", Value("extra-data")),
    ("miner.priceBump", Value("price-bump")),
    ("wallet.accounts", Value("account")),
    ("wallet.totalAccounts", Value("accounts")),
    ("wallet.deterministic", Switch("deterministic")),
    ("deterministic", Switch("deterministic")),
    ("wallet.seed", Value("seed")),
    ("wallet.mnemonic", Value("mnemonic")),
    ("wallet.unlockedAccounts", Value("unlock")),
    ("wallet.lock", Switch("lock")),
    ("lock", Switch("lock")),
    ("secure", Switch("lock")),
    ("wallet.passphrase", Value("passphrase")),
    ("wallet.accountKeysPath", Value("account-keys-path")),
    ("account_keys_path", Value("account-keys-path")),
    ("acctKeys", Value("account-keys-path")),
    ("wallet.defaultBalance", Value("balance")),
    ("defaultBalanceEther", Value("balance")),
    ("wallet.hdPath", Path("derivation-path")),
    ("hdPath", Path("derivation-path")),
    ("server.port", Value("port")),
    ("server.host", Host("host")),
    ("host", Host("host")),
    ("hostname", Host("host")),
    ("server.ws", Off("no-ws")),
    ("server.wsBinary", Value("ws-binary")),
    ("server.rpcEndpoint", Value("rpc-endpoint")),
    ("server.chunkSize", Value("chunk-size")),
    ("detach", Switch("detach")),
    ("😈", Switch("detach")),
];

/// Translates the words after the program's name.
pub(super) fn translate(words: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let words: Vec<OsString> = words.into_iter().collect();
    // After a subcommand such as `praline node`, short flags belong to the command.
    let is_plain = words
        .first()
        .is_none_or(|first| first.to_string_lossy().starts_with('-'));
    let mut out = Vec::with_capacity(words.len());
    let mut rest = words.into_iter().peekable();
    while let Some(word) = rest.next() {
        let Some(text) = word.to_str() else {
            out.push(word);
            continue;
        };
        // `praline chain create` has a `--fork` of its own.
        if text == "--" || (text == "create" && out.last().is_some_and(|last| last == "chain")) {
            out.push(word);
            out.extend(rest);
            return out;
        }
        let next = rest.peek().and_then(|next| next.to_str());
        let translated = match text.strip_prefix("--") {
            Some(name) => long(name, next),
            None if is_plain => short(text, next),
            None => None,
        };
        match translated {
            Some(Translated { words, uses_next }) => {
                if uses_next {
                    rest.next();
                }
                out.extend(words.into_iter().map(OsString::from));
            }
            None => out.push(word),
        }
    }
    out
}

/// The translation of one word, or of a word with its value.
struct Translated {
    words: Vec<String>,
    uses_next: bool,
}

fn long(word: &str, next: Option<&str>) -> Option<Translated> {
    let (name, value) = match word.split_once('=') {
        Some((name, value)) => (name, Some(value)),
        None => (word, None),
    };
    let (ours, is_negated) = match find(name) {
        Some(ours) => (ours, false),
        None => (find(name.strip_prefix("no-")?)?, true),
    };
    let uses_next = |value: Option<&str>| value.is_none() && next.is_some();
    Some(match ours {
        Switch(flag) | Off(flag) => {
            let given = value.or(next.filter(|next| matches!(*next, "true" | "false")));
            let is_on = (given != Some("false")) != is_negated;
            let wanted = matches!(ours, Switch(_));
            Translated {
                words: if is_on == wanted {
                    vec![format!("--{flag}")]
                } else {
                    Vec::new()
                },
                uses_next: value.is_none() && given.is_some(),
            }
        }
        Value(flag) => Translated {
            words: join(flag, value.or(next).map(str::to_owned)),
            uses_next: uses_next(value),
        },
        Header(name) => Translated {
            words: join(
                "fork-header",
                value.or(next).map(|value| format!("{name}{value}")),
            ),
            uses_next: uses_next(value),
        },
        Before(flag) => Translated {
            words: join(flag, value.or(next).map(|count| format!("-{count}"))),
            uses_next: uses_next(value),
        },
        Path(flag) => Translated {
            words: join(flag, value.or(next).map(|path| path.replace(',', "/"))),
            uses_next: uses_next(value),
        },
        Host(flag) => Translated {
            words: join(flag, value.or(next).map(address)),
            uses_next: uses_next(value),
        },
    })
}

fn join(flag: &str, value: Option<String>) -> Vec<String> {
    match value {
        // A single word keeps a value that begins with a dash.
        Some(value) => vec![format!("--{flag}={value}")],
        None => vec![format!("--{flag}")],
    }
}

fn address(host: &str) -> String {
    match host {
        "localhost" => "127.0.0.1".to_owned(),
        host => host.to_owned(),
    }
}

/// Translates short flags that differ from anvil's. The next word distinguishes them.
fn short(word: &str, next: Option<&str>) -> Option<Translated> {
    let with_next = |flag: &str, value: String| {
        Some(Translated {
            words: vec![format!("--{flag}={value}")],
            uses_next: true,
        })
    };
    match (word, next) {
        // `-h` without a host means help.
        ("-h", Some(host)) if host == "localhost" || host.parse::<IpAddr>().is_ok() => {
            with_next("host", address(host))
        }
        ("-?", _) => Some(Translated {
            words: vec!["--help".to_owned()],
            uses_next: false,
        }),
        // anvil's `-n` names a network, ganache's locks accounts.
        ("-n", Some(network @ ("ethereum" | "optimism" | "tempo"))) => {
            with_next("network", network.to_owned())
        }
        ("-n", _) => Some(Translated {
            words: vec!["--lock".to_owned()],
            uses_next: false,
        }),
        // anvil's `-s` is a number of seconds, ganache's a text.
        ("-s", Some(seed)) if seed.parse::<f64>().is_err() => with_next("seed", seed.to_owned()),
        _ => None,
    }
}

/// Finds a name, also in kebab-case, as yargs does.
fn find(name: &str) -> Option<Ours> {
    let exact = NAMES.iter().find(|(known, _)| *known == name);
    let kebab = || {
        let is_dotted = name.contains('.');
        NAMES
            .iter()
            .find(|(known, _)| is_dotted && known.contains('.') && plain(known) == plain(name))
    };
    exact.or_else(kebab).map(|(_, ours)| *ours)
}

fn plain(name: &str) -> String {
    name.replace(['-', '_'], "").to_ascii_lowercase()
}

/// Returns all of ganache's names.
#[cfg(test)]
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    NAMES.iter().map(|(name, _)| *name)
}

/// Returns ganache's names that differ from ours, each with its translation in Markdown.
#[cfg(test)]
pub(super) fn meanings() -> impl Iterator<Item = (&'static str, String)> {
    NAMES.iter().filter_map(|&(name, ours)| {
        let meaning = match ours {
            Value(flag) | Switch(flag) | Path(flag) | Host(flag) if flag == name => return None,
            Value(flag) | Switch(flag) | Path(flag) | Host(flag) => format!("`--{flag}`"),
            Off(flag) => format!("the opposite of `--{flag}`"),
            Header(start) => format!("`--fork-header '{start}VALUE'`"),
            Before(flag) => format!("`--{flag}=-VALUE`"),
        };
        Some((name, meaning))
    })
}
