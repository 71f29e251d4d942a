//! Defines the flags that set config keys, one row each. A new flag needs no other change here;
//! `PRALINE_REWRITE=1 cargo test -p praline --lib reference` adds it to the manual.
//!
//! A row has three columns:
//!
//! - *Keys*: `table.key` gets the flag's value (`true` for a switch), `table.key=text` gets this text, `-table.key` is
//!   removed, and `~table.key` is removed from the config file alone.
//! - *Flag*: a short form, the names (the help shows the first one), and `<VALUE>`. `[VALUE=text]` is optional, and
//!   `...` marks a repeatable flag.
//! - *Help*: one line.
//!
//! The variable `PRALINE_CHAIN_ID` sets the same as `--chain-id`, and so on. Two flags that set the same key exclude
//! each other.

use super::values::{self, Given};
use crate::{
    cli::CliError,
    config::{Parent, Settings},
};
use clap::{Arg, ArgAction, ArgMatches, Command};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
};

/// Lists the variables in which the npm and Python packages pass their callers' options, to keep
/// them out of the process list. Keys in those variables count as given on the command line.
const OPTIONS_VARIABLE: &str = "PRALINE_OPTION_VARIABLES";

type Row = (&'static str, &'static str, &'static str);

/// The commands that have a flag.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Of {
    /// `praline`.
    Cluster,
    /// `praline node`.
    Node,
    /// Both.
    Nodes,
    /// Both. The other commands accept the flag, but their help leaves it out.
    NodesAndHidden,
    /// Every command.
    All,
}

/// The rows by heading of the help.
#[rustfmt::skip]
const GROUPS: &[(&str, Of, &[Row])] = &[
    ("Cluster", Of::Nodes, &[
        ("cluster.reads", "--reads <MODE>", "Consistency of reads of `latest`: linearizable (the state of the whole cluster) or local (this node's state, which may lag behind) [default: linearizable]"),
        ("cluster.write_timeout_ms", "--write-timeout <MS>", "How long a request waits while the cluster has no leader, in milliseconds [default: 5000]"),
    ]),
    ("Cluster", Of::Nodes, &[
        ("cluster.chains", "--chains <NAMES>...", "Serve more chains, each at /chain/NAME. Pass a network name such as base to fork it, base@30000000 to pin the block, or a chain id for an empty chain"),
        ("networks", "--networks <NAME=URL>...", "Networks that named chains may fork, in addition to the networks in foundry.toml. PRALINE_NETWORKS keeps API keys out of the process list"),
    ]),
    ("Cluster", Of::Cluster, &[
        ("server.like", "--like <NODE>", "Imitate anvil, ganache, ganache-6 or hardhat. Praline runs a single node with that tool's version, errors and defaults [default: from the program's file name]"),
    ]),
    ("Cluster", Of::Node, &[
        ("peers.host", "--peer-host <IP>", "IP address on which to listen for other members. Pass 0.0.0.0 to allow other machines [default: 127.0.0.1]"),
        ("cluster.bootstrap_majority", "--bootstrap-majority", "Start a new cluster with a majority of its members. This is safe only if the other members have never run"),
    ]),
    ("Coverage and gas", Of::Nodes, &[
        ("measure.coverage", "--coverage [FILE=lcov.info]", "Measure Solidity coverage. Praline writes an lcov report to FILE on exit, unless FILE is empty [default without a file: lcov.info]"),
        ("measure.coverage_include", "--coverage-include <KINDS>...", "Sources to measure in addition to your project's contracts: dependencies, tests, scripts"),
        ("measure.exclude", "--exclude <GLOB>...", "Sources that coverage and the gas report leave out, such as contracts/mocks"),
        ("measure.skip_undecided", "--skip-undecided", "Leave undecided lines out of coverage, instead of counting them as not run"),
        ("measure.gas_report", "--gas-report [FILE=gas-report.json]", "Measure the gas of each function. Praline writes a JSON report to FILE on exit, unless FILE is empty [default without a file: gas-report.json]"),
    ]),
    ("Fork", Of::Nodes, &[
        ("fork.url", "-f --fork-url --rpc-url <URL>...", "Fork a live network. Pass an HTTP or WebSocket URL, or a network name from foundry.toml. Append @BLOCK to pin the block. PRALINE_FORK_URL keeps an API key out of the process list"),
        ("fork.block", "--fork-block-number <BLOCK>", "Block to fork at: a number, -N for N blocks before the newest, a hash, safe or finalized [default: latest]"),
        ("fork.transaction", "--fork-transaction-hash <HASH>", "Fork before the block of this transaction, and execute the block up to the transaction"),
        ("fork.url_file", "--fork-url-file <FILE>", "File that contains the upstream URL"),
        ("files.fork_facts", "--fork-facts <FILE>", "File in which to save the state fetched from upstream. Praline reads the file at startup if it exists, and writes it on exit, so that the next run needs no network"),
        ("fork.sources", "--fork-sources [URL=https://sourcify.dev/server]", "Fetch the names, ABIs and sources of the network's contracts from a Sourcify server [default without a URL: https://sourcify.dev/server]"),
        ("fork.offline", "--fork-offline", "Send no requests upstream. Reading a value that is missing from the `--fork-facts` file or the dump fails"),
        ("fork.headers", "--fork-header --fork-headers <HEADER>...", "HTTP header for upstream requests, as `Name: value`"),
        ("fork.username", "--fork-username <NAME>", "User name for the upstream node"),
        ("fork.password", "--fork-password <PASSWORD>", "Password for the upstream node"),
        ("fork.chain_id", "--fork-chain-id <ID>", "Chain id of the upstream network, so that Praline does not have to request it"),
        ("fork.keep_chain_id", "--fork-keep-chain-id", "Give each fork the chain id of its network. A wallet may then send to the real network, and forge may cache the fork's values as real ones"),
        ("fork.keep_delegations", "--fork-keep-delegations", "Keep delegations (EIP-7702) of dev accounts on the upstream network"),
        ("fork.cache=false", "--no-storage-caching", "Do not cache upstream state for later runs"),
        ("fork.cache_path", "--fork-cache-path <DIR>", "Directory of the fork cache. With this flag, Praline also caches upstream nodes that are dev chains [default: praline/forks in the user's cache directory]"),
        ("fork.retries", "--retries <NUM>", "Number of retries of a failed upstream request [default: 5]"),
        ("fork.retry_backoff_ms", "--fork-retry-backoff <MS>", "Backoff before the first retry, in milliseconds. It doubles each time [default: 1000]"),
        ("fork.timeout_ms", "--timeout <MS>", "Timeout of an upstream request, in milliseconds [default: 45000]"),
        ("fork.compute_units_per_second", "--compute-units-per-second --cups <CUPS>", "Rate limit of the upstream provider. Praline uses it to decide how long to wait after hitting the limit [default: 330]"),
        ("fork.requests_per_second", "--fork-requests-per-second <NUM>", "Maximum number of upstream requests per second, or 0 for no limit [default: 0]"),
        ("fork.rate_limit=false", "--no-rate-limit --no-rpc-rate-limit", "Do not count compute units"),
    ]),
    ("Chain", Of::Cluster, &[
        ("chain.chain_id fork.own_chain_id", "--chain-id <ID>", "Chain id, or the name of a known chain such as sepolia [default: 31337]"),
        ("chain.network_id fork.own_network_id", "-i --network-id <ID>", "Result of net_version [default: the chain id]"),
        ("chain.hardfork fork.rules", "-k --hardfork <FORK>", "Hardfork, from frontier to amsterdam, for example cancun. Upgrade names such as pectra and fusaka work too, and so does a network's upgrade, such as optimism:isthmus. A stored chain keeps its hardfork [default: bpo2, which you can also call `latest`]"),
        ("chain.network", "--network <NAME>", "Network family: ethereum, optimism (L1 fee, deposits) or arbitrum. base means optimism, without the precompiles of Base [default: ethereum, or the forked network's family]"),
        ("chain.network=optimism", "--optimism", "The same as `--network optimism`"),
        ("chain.genesis_file chain.genesis_as=geth", "--genesis <FILE>", "Start from a geth genesis.json, which sets the chain id, the hardforks and the whole initial state"),
        ("chain.genesis_file chain.genesis_as=auto", "--init <FILE>", "Start a dev chain with the accounts and chain id of a genesis.json, as anvil does. If the file names hardforks, this flag acts like `--genesis`, unless you pass `--like anvil`"),
        ("chain.gas_limit fork.own_gas_limit", "-l --gas-limit --block-gas-limit <GAS>", "Gas limit of a block [default: 30000000; 200000000 from amsterdam on]"),
        ("chain.base_fee fork.own_base_fee", "--block-base-fee-per-gas --base-fee <WEI>", "Base fee of the genesis block, or of a fork's first block, in wei [default: 1000000000]"),
        ("chain.min_gas_price", "--gas-price <WEI>", "Minimum gas price of the transaction pool, in wei [default: 0]"),
        ("chain.default_gas_price", "-g --default-gas-price <WEI>", "Gas price of unsigned transactions that set no price, and the result of eth_gasPrice, in wei [default: from the base fee]"),
        ("chain.suggested_tip=0", "--disable-min-priority-fee --no-priority-fee", "Suggest a priority fee of 0 instead of 1 gwei"),
        ("chain.genesis_timestamp chain.clock=genesis", "-t --timestamp <TIME>", "Time of the genesis block: Unix seconds, or a date such as 2026-11-22T10:00:00Z [default: now]"),
        ("chain.genesis_number", "--number <NUMBER>", "Number of the genesis block [default: 0]"),
        ("chain.coinbase", "--coinbase <ADDRESS>", "Beneficiary of blocks: an address, or the index of a dev account [default: 0x0000000000000000000000000000000000000000]"),
        ("chain.extra_data", "--extra-data <HEX>", "extraData of every block, at most 32 bytes [default: 0x]"),
        ("chain.difficulty", "--difficulty <NUMBER>", "Difficulty of the genesis block, before the merge [default: 131072]"),
        ("chain.create2_deployer=false", "--disable-default-create2-deployer --no-create2", "Start without the CREATE2 deployer at 0x4e59b44847b379578588920ca78fbf26c0b4956c"),
        ("chain.code_size_limit", "--code-size-limit <BYTES>", "Maximum size of a contract (EIP-170), in bytes [default: the hardfork's limit]"),
        ("chain.code_size_limit=none", "--disable-code-size-limit", "Allow contracts of any size"),
        ("chain.initcode_size_limit=none", "--disable-initcode-size-limit", "Allow creation code of any size (EIP-3860)"),
        ("chain.memory_limit_bytes", "--memory-limit <BYTES>", "Maximum memory of an execution, in bytes [default: limited by gas]"),
        ("chain.enforce_block_gas_limit=false", "--disable-block-gas-limit --disable-gas-limit", "Accept transactions with more gas than the block's limit"),
        ("chain.enforce_transaction_gas_limit", "--enable-tx-gas-limit --tx-gas-limit", "Enforce the gas limit of a transaction (EIP-7825), from Osaka on"),
        ("chain.geth_limits", "--geth-limits", "Refuse the transactions that geth refuses by default, such as those without a chain id or a tip, and those above its limits for size, fee and gas"),
        ("chain.any_chain_id", "--any-chain-id", "Accept transactions that are signed for any chain, as py-evm does. This needs `--ephemeral`"),
        ("chain.pool_balance_checks=false", "--disable-pool-balance-checks", "Accept transactions whose sender lacks funds"),
    ]),
    ("Accounts", Of::Cluster, &[
        ("-accounts account", "--account <KEY,WEI>...", "Add a dev account by its private key and its balance in wei. These accounts replace the mnemonic's accounts"),
        ("accounts.count", "-a --accounts <NUM>", "Number of dev accounts [default: 10]"),
        ("accounts.balance_ether", "-e --balance <ETHER>", "Balance of each dev account, in ether [default: 10000]"),
        ("accounts.funded", "--fund-accounts <ADDRESS:ETHER>...", "Fund additional addresses, in ether"),
        ("accounts.mnemonic", "-m --mnemonic <PHRASE>", "BIP-39 mnemonic of the dev accounts [default: test test … junk]"),
        ("accounts.mnemonic", "--mnemonic-random [WORDS=12]", "Generate a mnemonic with this number of words, and store it with the chain [default: 12]"),
        ("accounts.mnemonic", "--mnemonic-seed-unsafe <SEED>", "Generate the mnemonic as anvil does with this seed"),
        ("accounts.mnemonic", "--seed <TEXT>", "Generate the mnemonic as ganache does with this seed"),
        ("accounts.mnemonic", "-d --deterministic", "Use the mnemonic of `ganache --deterministic`: myth like … collect"),
        ("accounts.derivation_path", "--derivation-path <PATH>", "BIP-32 path of the dev accounts [default: m/44'/60'/0'/0/]"),
        ("chain.unlocked", "-u --unlock <ADDRESS>...", "Allow eth_sendTransaction from these addresses without their keys"),
        ("chain.lock_accounts", "--lock", "Lock the dev accounts at each start, except those of `--unlock`. This needs `--like ganache`"),
        ("chain.auto_impersonate", "--auto-impersonate --auto-unlock", "Send from any address without its key. This applies to eth_sendTransaction"),
        ("files.account_keys", "--account-keys-path <FILE>", "Write addresses and private keys to a JSON file, in ganache's format"),
    ]),
    ("Accounts", Of::Node, &[
        ("accounts.mnemonic", "--mnemonic-random [WORDS=12]", "Agree with the other members on a new mnemonic with this number of words, and store it with the chain. All members need the flag [default: 12]"),
    ]),
    ("Mining", Of::Cluster, &[
        ("~mining.automine mining.interval_ms", "-b --block-time --blockTime <SECONDS>", "Mine a block at this interval. By default, Praline mines a block for each transaction"),
        ("mining.automine=false mining.interval_ms=0", "--no-mining --no-mine", "Mine only on request (evm_mine)"),
        ("mining.automine", "--mixed-mining", "Mine for each transaction and every `--block-time` seconds"),
        ("mining.trailing_blocks", "--trailing-blocks <BLOCKS>", "Mine this many empty blocks after the last transaction, one a second, for clients that wait for confirmations [default: 0]"),
        ("mining.order", "--order <ORDER>", "Order of transactions in a block: fees (highest first) or fifo (oldest first) [default: fees]"),
        ("mining.transactions_per_block", "--max-transactions <NUM>", "Maximum number of transactions in a block"),
        ("mining.instamine", "--instamine <MODE>", "Respond to eth_sendTransaction after mining (eager) or before it (strict) [default: eager]"),
        ("mining.timestamp_increment_seconds", "--timestamp-increment <SECONDS>", "Seconds between the timestamps of blocks, or `clock` to follow real time [default: clock]"),
        ("mining.share_timestamps", "--share-timestamps", "Give blocks of the same second the same timestamp, so that they do not run ahead of the clock"),
        ("mining.price_bump_percent", "--price-bump <PERCENT>", "Minimum price increase of a replacement transaction, in percent [default: 10]"),
        ("mining.slots_in_an_epoch", "--slots-in-an-epoch <BLOCKS>", "Number of blocks by which `safe` trails `latest`, and `finalized` trails `safe` [default: 0]"),
        ("chain.default_transaction_gas", "--default-transaction-gas-limit <GAS>", "Gas limit of unsigned transactions that set no limit, or `estimate` to use eth_estimateGas [default: estimate]"),
    ]),
    ("Server", Of::Nodes, &[
        ("server.host", "--host <IP>...", "IP address to listen on. Pass 0.0.0.0 to allow other machines [default: 127.0.0.1]"),
        ("server.cors=true server.allow_origin", "--allow-origin <ORIGIN>...", "Origins of web pages that may send requests, or `*` for all. Pages on localhost stay allowed, unless you name one of them [default: pages on localhost]"),
        ("server.cors=false", "--no-cors", "Refuse requests from web pages"),
        ("server.request_bytes_max=4294967295", "--no-request-size-limit", "Accept requests of more than 50 MiB"),
        ("server.cheats=false", "--no-cheats", "Refuse methods that change the chain without a transaction: evm_, anvil_, hardhat_, …"),
        ("server.allow_faults", "--allow-faults", "Allow fault injection: cluster_partition, cluster_delay, cluster_kill, …"),
        ("server.allow_remote_admin", "--allow-remote-admin", "Allow other machines to change members, inject faults, take backups and import keys"),
        ("server.anonymous", "--anonymous <ROLE>", "Role of clients without a token: none, read, send (signed transactions) or cheat. A role below cheat also applies to programs on this machine. Tokens need this flag [default: cheat]"),
        ("server.allowed_hosts", "--allowed-hosts <NAME>...", "Host names at which browsers may reach this server, in addition to localhost, IP addresses and the machine's name. `*` allows any name [default: `*` if `--host` allows other machines]"),
        ("server.rpc_endpoint", "--rpc-endpoint <PATH>", "Path of the RPC endpoint, for example /rpc [default: any path]"),
        ("server.branches", "--branches", "Serve a branch of the chain at each of the paths /1, /2, …, as prool expects. The first request creates the branch"),
        ("server.page=false", "--no-page", "Do not serve the block explorer"),
        ("files.artifacts", "--artifacts <DIR>", "Compiler output for Solidity stack traces and names: a project, Foundry's out/, Hardhat's artifacts/ or Truffle's build/contracts/ [default: the project that contains the working directory]"),
        ("files.artifacts=", "--no-artifacts", "Do not read the artifacts of the project that contains the working directory"),
        ("server.websockets=false", "--no-ws", "Refuse WebSocket connections"),
        ("server.ipc", "--ipc --ipcpath [PATH=/tmp/praline.ipc]", "Path of an IPC socket. The second node adds -2 to the name, and so on [default without a path: /tmp/praline.ipc]"),
        ("server.call_gas_limit", "--call-gas-limit <GAS>", "Gas limit of eth_call and eth_estimateGas [default: 50000000, or 200000000 on a fork and under amsterdam, or a higher block gas limit]"),
        ("server.errors", "--errors <STYLE>", "Style of error codes and texts: geth, anvil, ganache or hardhat [default: geth]"),
        ("server.vm_errors_on_rpc_response", "--vm-errors-on-rpc-response", "Return ganache's error for a failed transaction instead of its hash"),
        ("server.vm_errors_on_rpc_response=false", "--no-vm-errors", "Return the hash of a failed transaction, even with `--like ganache-6`"),
        ("server.throw_on_transaction_failures", "--throw-on-transaction-failures", "Return Hardhat's error (code 3) for a failed transaction instead of its hash"),
    ]),
    ("State", Of::Cluster, &[
        ("-storage.data_dir storage.ephemeral", "--ephemeral", "Keep all data in memory"),
    ]),
    ("State", Of::Nodes, &[
        ("storage.ephemeral=false storage.data_dir", "--data-dir --db <DIR>", "Persist the chain in this directory. The next start resumes the chain [default: a temporary directory; for `praline node`, .praline next to the config file]"),
        ("cluster.keep_wallets", "--keep-wallets", "Keep wallets and open pages working when you start over. A new chain continues above the previous block number, and accepts a nonce that is too high"),
        ("storage.keep_history", "--keep-history <BLOCKS|DURATION>", "History to keep, as a number of blocks or a duration such as 7d. Praline deletes older blocks, receipts and states [default: all]"),
        ("storage.prune_wait_seconds", "--prune-wait <SECONDS>", "How long to pause pruning by age after the chain's clock jumps [default: 86400]"),
        ("storage.prune_history", "--prune-history [STATES=0]", "Keep the newest state and this many earlier states, as anvil does [default: keep all]"),
        ("storage.transaction_block_keeper", "--transaction-block-keeper <BLOCKS>", "As in anvil, keep the transactions and receipts of this many blocks"),
        ("files.import_chain", "--import-chain <FILE>", "Import blocks at startup: RLP, as `geth export` and `praline export` write them"),
        ("files.config_out", "--config-out <FILE>", "Write accounts, keys and addresses to a JSON file, in anvil's format"),
        ("-files.load_state -files.dump_state files.state", "--state <FILE>", "Load the chain from this dump if it exists, and write it after each change and on exit"),
        ("files.load_state", "--load-state <FILE>", "Load a dump of anvil or praline at startup"),
        ("files.dump_state", "--dump-state <FILE>", "Write a dump on exit, in anvil's format"),
        ("files.state_interval_seconds", "-s --state-interval <SECONDS>", "Write the dump at this interval if the chain has changed"),
        ("files.preserve_historical_states", "--preserve-historical-states", "Include the state after every block in dumps"),
        ("files.drop_fork", "--drop-fork", "Load a fork's dump as a plain chain, in which the values that the fork never read are zero"),
    ]),
    ("Display", Of::All, &[
        ("display.quiet", "-q --quiet --silent", "Print nothing"),
        ("display.json", "--json", "Print a JSON object on each line"),
        ("display.color", "--color <WHEN>", "When to use colour: auto, always or never [default: auto, which checks the terminal and NO_COLOR]"),
        ("display.log_file", "--log-file <FILE>", "Append the output to a file with timestamps, even with `--quiet`"),
    ]),
    ("Display", Of::NodesAndHidden, &[
        ("display.verbosity", "-v --verbosity", "Print more. -v adds node events, -vv details, -vvv traces of failed transactions, -vvvv all traces, and -vvvvv storage changes. RUST_LOG filters the events"),
        ("display.print_traces", "--print-traces --enable-trace-printing", "Print traces of transactions and calls, as with -vvvv"),
        ("display.console_log=false", "--disable-console-log --no-console-log", "Do not print the console.log output of contracts"),
        ("display.log_bodies", "--log-bodies", "Print parameters and results of requests"),
        ("display.log_opcodes", "--log-opcodes", "Print every instruction of transactions"),
    ]),
    ("Process", Of::Nodes, &[
        ("process.threads", "-j --threads --jobs <NUM>", "Number of threads that serve requests, or 0 for one thread per core [default: two per core]"),
    ]),
];

/// The parsed spelling of a flag.
#[derive(Clone, Copy)]
struct Flag {
    keys: &'static str,
    help: &'static str,
    heading: &'static str,
    short: Option<char>,
    /// The first name with its dashes, for messages.
    shown: &'static str,
    written: &'static str,
    is_hidden: bool,
}

impl Flag {
    fn new(heading: &'static str, (keys, written, help): Row, is_hidden: bool) -> Self {
        let mut words = written.split(' ');
        let short = words.clone().next().filter(|word| word.len() == 2);
        Self {
            keys,
            help,
            heading,
            short: short.and_then(|word| word.chars().nth(1)),
            shown: words
                .find(|word| word.starts_with("--"))
                .unwrap_or_default(),
            written,
            is_hidden,
        }
    }

    fn name(&self) -> &'static str {
        self.shown.trim_start_matches('-')
    }

    fn aliases(&self) -> impl Iterator<Item = &'static str> {
        let names = self.written.split(' ');
        let names = names.filter_map(|word| word.strip_prefix("--"));
        names.skip(1)
    }

    /// Returns the keys that get a value.
    fn sets(&self) -> impl Iterator<Item = &'static str> {
        let keys = self.keys.split(' ').filter(|key| key.contains('.'));
        let keys = keys.filter(|key| !key.starts_with(['-', '~']));
        keys.map(|key| key.split('=').next().unwrap_or(key))
    }

    fn arg(&self) -> Arg {
        let arg = Arg::new(self.name())
            .long(self.name())
            .visible_aliases(self.aliases().collect::<Vec<_>>())
            .short(self.short)
            .help(self.help)
            .hide(self.is_hidden)
            .help_heading(self.heading);
        let repeats = self.written.ends_with("...");
        let value = self.written.trim_end_matches("...").split(' ').next_back();
        let value = value.unwrap_or_default();
        let arg = if let Some(name) = value.strip_prefix('<') {
            let most = if self.name() == "fund-accounts" {
                usize::MAX
            } else {
                1
            };
            arg.value_name(name.trim_end_matches('>'))
                .num_args(1..=most)
                .allow_negative_numbers(self.name() == "fork-block-number")
        } else if let Some(value) = value.strip_prefix('[') {
            let (name, missing) = value.split_once('=').unwrap_or((value, ""));
            arg.value_name(name)
                .num_args(0..=1)
                .default_missing_value(missing.trim_end_matches(']'))
        } else if self.name() == "verbosity" {
            return arg.action(ArgAction::Count);
        } else {
            return arg.action(ArgAction::SetTrue);
        };
        arg.action(if repeats {
            ArgAction::Append
        } else {
            ArgAction::Set
        })
    }

    /// Returns the value on the command line; `true` for a switch.
    fn typed(&self, matches: &ArgMatches) -> Option<String> {
        if self.takes_value() {
            let values = matches.get_many::<String>(self.name())?;
            return Some(values.cloned().collect::<Vec<_>>().join(","));
        }
        match self.name() {
            name @ "verbosity" => {
                let count = matches.get_count(name);
                (count > 0).then(|| count.to_string())
            }
            name => matches.get_flag(name).then(|| "true".to_owned()),
        }
    }

    fn takes_value(&self) -> bool {
        self.written.contains(['<', '['])
    }

    fn variable_name(&self) -> String {
        format!("PRALINE_{}", self.name().to_uppercase().replace('-', "_"))
    }

    /// Returns the name and the value of the variable that sets this flag.
    fn set_variable(&self) -> Option<(String, String)> {
        // anvil's only variable; Dockerfiles and compose files set it.
        let anvils = (self.name() == "host").then(|| "ANVIL_IP_ADDR".to_owned());
        let names = std::iter::once(self.variable_name()).chain(anvils);
        let mut names = names.filter(|name| !super::is_service_link(name.as_ref()));
        names.find_map(|name| env::var(&name).ok().map(|text| (name, text)))
    }

    /// Returns the value of the flag's variable. That of a switch is `true` or `false`.
    fn variable(&self) -> Result<Option<String>, CliError> {
        let Some((_, text)) = self.set_variable() else {
            return Ok(None);
        };
        if self.takes_value() || self.name() == "verbosity" {
            return Ok(Some(text));
        }
        match text.to_lowercase().as_str() {
            "true" | "t" | "1" | "yes" | "y" | "on" => Ok(Some("true".to_owned())),
            "" | "false" | "f" | "0" | "no" | "n" | "off" => Ok(None),
            _ => Err(CliError::Flag {
                flag: self.shown,
                reason: format!(
                    "{} is `{text}`; write `true` or `false`",
                    self.variable_name()
                ),
            }),
        }
    }

    /// Sets the keys.
    fn apply(&self, text: &str, settings: &mut Settings) -> Result<(), CliError> {
        let given = values::given(self.name(), text).map_err(|reason| CliError::Flag {
            flag: self.shown,
            reason,
        })?;
        for key in self.keys.split(' ') {
            if let Some(key) = key.strip_prefix('-') {
                settings.set(key, None, self.shown);
            } else if let Some(key) = key.strip_prefix('~') {
                settings.remove_from_file(key, self.shown);
            } else if let Some((key, constant)) = key.split_once('=') {
                settings.set_text(key, constant, self.shown);
            } else {
                match &given {
                    Given::Text(text) => settings.set_text(key, text, self.shown),
                    Given::Value(value) => settings.set(key, Some(value.clone()), self.shown),
                }
            }
        }
        Ok(())
    }
}

/// Returns the flags of a command.
fn flags_of(command: &str) -> impl Iterator<Item = Flag> {
    let own = match command {
        "praline" => Some(Of::Cluster),
        "node" => Some(Of::Node),
        _ => None,
    };
    let groups = GROUPS.iter().filter(move |(_, of, _)| match of {
        Of::Cluster | Of::Node => Some(*of) == own,
        Of::Nodes => own.is_some(),
        Of::NodesAndHidden | Of::All => true,
    });
    groups.flat_map(move |(heading, of, rows)| {
        let is_hidden = *of == Of::NodesAndHidden && own.is_none();
        rows.iter()
            .map(move |row| Flag::new(heading, *row, is_hidden))
    })
}

/// Adds its flags to a command.
pub(super) fn add(command: Command) -> Command {
    let flags: Vec<Flag> = flags_of(command.get_name()).collect();
    let mut setters = BTreeMap::<&str, Vec<&str>>::new();
    for flag in &flags {
        for key in flag.sets() {
            setters.entry(key).or_default().push(flag.name());
        }
    }
    let args = flags.iter().map(|flag| {
        let mut others: BTreeSet<_> = flag.sets().flat_map(|key| &setters[key]).copied().collect();
        others.remove(flag.name());
        flag.arg().conflicts_with_all(others)
    });
    command.args(args)
}

/// Returns the keys that flags and variables set. A flag takes precedence over a variable.
pub(in crate::cli) fn settings(command: &str, matches: &ArgMatches) -> Result<Settings, CliError> {
    let options = env::var(OPTIONS_VARIABLE).unwrap_or_default();
    let mut settings = Settings::default();
    settings.parent = Parent::from_environment()?;
    for flag in flags_of(command) {
        if let Some(text) = flag.variable()? {
            flag.apply(&text, &mut settings)?;
            if !options.split(',').any(|name| name == flag.variable_name()) {
                settings.mark_environment(flag.shown);
            }
        }
    }
    for flag in flags_of(command) {
        if let Some(text) = flag.typed(matches) {
            flag.apply(&text, &mut settings)?;
        }
    }
    Ok(settings)
}

pub(super) fn variable_behind(command: &str, shown: &str, matches: &ArgMatches) -> Option<String> {
    let flag =
        flags_of(command).find(|flag| flag.shown == shown && flag.typed(matches).is_none())?;
    flag.set_variable().map(|(name, _)| name)
}

/// Returns the config key that a flag of the main command sets.
pub(in crate::cli) fn key_of(flag: &str) -> Option<&'static str> {
    let mut flags = flags_of("praline");
    flags
        .find(|known| known.written.split(' ').any(|word| word == flag))?
        .sets()
        .next()
}

/// Returns the variables of a command's flags.
#[cfg(test)]
pub(in crate::cli) fn variables(command: &str) -> impl Iterator<Item = String> {
    flags_of(command).map(|flag| flag.variable_name())
}

/// Returns the variable of a command's flag and the keys that it sets; nothing for a flag without a row.
#[cfg(test)]
pub(in crate::cli) fn variable_and_keys(command: &str, name: &str) -> Vec<String> {
    let Some(flag) = flags_of(command).find(|flag| flag.name() == name) else {
        return Vec::new();
    };
    let keys = flag.keys.split(' ');
    let keys = keys
        .filter(|key| !key.starts_with(['-', '~']))
        .map(str::to_owned);
    [flag.variable_name()].into_iter().chain(keys).collect()
}

/// Returns all flags with the keys that they set or remove.
#[cfg(test)]
pub(in crate::cli) fn keys() -> impl Iterator<Item = (&'static str, &'static str)> {
    let rows = GROUPS.iter().flat_map(|(_, _, rows)| rows.iter());
    rows.flat_map(|(keys, flag, _)| {
        let keys = keys
            .split([' ', '='])
            .filter(|word| word.contains('.') || word.starts_with("acc"));
        keys.map(move |key| (*flag, key.trim_start_matches(['-', '~'])))
    })
}
