// Converts ganache's options to Praline's config, by one table.
//
// `config` is the key in the config file, and `as` the conversion. `flag` is an argument instead; with `alone` it is only for a
// chain of one node, because a cluster takes all settings of the chain from the config. `local` marks options that JavaScript
// implements itself. `ignored` and `refused` are the reasons why an option has no effect, or is not supported. All other options
// are errors.

'use strict';

const { randomBytes } = require('node:crypto');
const { resolve } = require('node:path');

const DETERMINISTIC_MNEMONIC = 'myth like bonus scare over problem client lizard pioneer submit female collect';
const TEST_MNEMONIC = 'test test test test test test test test test test test junk';

class OptionError extends Error {
  constructor(option, reason) {
    super(`praline: option \`${option}\`: ${reason}`);
    this.name = 'OptionError';
    this.option = option;
  }
}

const show = (value) => (typeof value === 'bigint' ? `${value}n` : (JSON.stringify(value) ?? String(value)));

// --- conversions: (value, option) → what is written to the config, `undefined` for nothing ---

function integer(value, option) {
  const number = typeof value === 'bigint' ? value : typeof value === 'string' && value.trim() !== '' ? BigInt(value) : value;
  if (typeof number === 'bigint' ? number >= 0n : Number.isSafeInteger(number) && number >= 0) return BigInt(number);
  throw new OptionError(option, `${show(value)} is not a whole number`);
}

function text(value, option) {
  if (typeof value === 'string') return value;
  throw new OptionError(option, `${show(value)} is not a text`);
}

function boolean(value, option) {
  if (typeof value === 'boolean') return value;
  throw new OptionError(option, `${show(value)} is neither true nor false`);
}

/** Converts seconds, which may have decimals, to milliseconds. */
function secondsInMs(value, option) {
  const ms = Math.round(Number(value) * 1000);
  if (Number.isSafeInteger(ms) && ms >= 0) return BigInt(ms);
  throw new OptionError(option, `${show(value)} is not a number of seconds`);
}

/** Converts a Date, a text that Date can parse, or milliseconds to Unix seconds. */
function unixSeconds(value, option) {
  if (value === null) return undefined;
  const ms = new Date(value).getTime();
  if (Number.isNaN(ms) || ms < 0) throw new OptionError(option, `${show(value)} is not a time`);
  return BigInt(Math.floor(ms / 1000));
}

/** Converts ganache's derivation path, which can be a list, and has no account number at the end. */
function path(value) {
  const joined = (Array.isArray(value) ? value.join('/') : String(value)).replaceAll(',', '/');
  return joined.endsWith('/') ? joined : `${joined}/`;
}

/** Converts a whole number; ganache's word for no limit is left out. */
const integerOr = (word) => (value, option) => (value === word ? undefined : integer(value, option));

/** Accepts one of these words. */
const oneOf =
  (...words) =>
  (value, option) => {
    if (words.includes(value)) return value;
    throw new OptionError(option, `${show(value)} is none of ${words.map((word) => `"${word}"`).join(', ')}`);
  };

function texts(value, option) {
  if (Array.isArray(value)) return value.map(String);
  throw new OptionError(option, `${show(value)} is not a list`);
}

/**
 * Converts the URLs of networks by name to the entries of a config's table.
 * @type {(value: unknown, option: string) => Record<string, string>}
 */
function networks(value, option) {
  // The message omits the value, which may have a key.
  if (!value || typeof value !== 'object' || Array.isArray(value)) throw new OptionError(option, 'is not an object with a URL for each name');
  const entries = Object.entries(value).map(([name, url]) => {
    if (typeof url !== 'string' && !(url instanceof URL)) throw new OptionError(option, `\`${name}\` has no URL`);
    return [JSON.stringify(name), String(url)];
  });
  return Object.fromEntries(entries);
}

const ether = (value, option) => {
  if (!/^\d+(\.\d+)?$/.test(String(value))) throw new OptionError(option, `${show(value)} is not an amount of ether`);
  return String(value);
};
const unlimited = (value, option) => (boolean(value, option) ? 'none' : undefined);
/** Converts ganache's headers, `{name, value}` or `Name: value`. */
const headers = (value, option) => {
  if (!Array.isArray(value)) throw new OptionError(option, `${show(value)} is not a list`);
  return value.map((header) => (typeof header === 'string' ? header : `${header.name}: ${header.value}`));
};
const header = (start) => (value, option) => [start + text(value, option)];
/** Converts a path, which is relative to the working directory. */
const file = (value, option) => resolve(text(value, option));
/** Converts the path of a report. `true` is the empty path, with which the program writes no file. */
const report = (value, option) => (typeof value === 'string' ? value && file(value, option) : boolean(value, option) && '');
const isProvider = (value, option) => {
  if (typeof value?.request !== 'function') throw new OptionError(option, 'has no `request`; give an EIP-1193 provider');
};
const onlyIf = (wanted, reason) => (value, option) => {
  if (value !== wanted) throw new OptionError(option, reason);
};

// --- the table ---

const TABLE = {
  chain: {
    chainId: { config: 'chain.chain_id', as: integer },
    networkId: { config: 'chain.network_id', as: integer },
    time: { config: 'chain.genesis_timestamp', as: unixSeconds },
    hardfork: { config: 'chain.hardfork', as: text },
    allowUnlimitedContractSize: { config: 'chain.code_size_limit', as: unlimited },
    allowUnlimitedInitCodeSize: { config: 'chain.initcode_size_limit', as: unlimited },
    asyncRequestProcessing: { ignored: 'requests are always worked on side by side, and writes one after the other' },
    vmErrorsOnRPCResponse: { config: 'server.vm_errors_on_rpc_response', as: boolean },
    /** Praline's own option: the program whose error codes and messages are used. */
    errors: { config: 'server.errors', as: oneOf('ganache', 'geth', 'anvil', 'hardhat') },
    /** Praline's own option: geth's genesis.json. */
    genesis: { config: 'chain.genesis_file', as: file },
  },
  fork: {
    url: { config: 'fork.url', as: String },
    provider: { local: true, check: isProvider },
    network: { refused: 'no provider is built in; give its URL in `fork.url`' },
    blockNumber: { config: 'fork.block', as: (value) => (value === 'latest' ? undefined : String(value)) },
    preLatestConfirmations: { local: true, check: integer },
    username: { config: 'fork.username', as: text },
    password: { config: 'fork.password', as: text },
    jwt: { config: 'fork.headers', as: header('Authorization: Bearer ') },
    userAgent: { config: 'fork.headers', as: header('User-Agent: ') },
    origin: { config: 'fork.headers', as: header('Origin: ') },
    headers: { config: 'fork.headers', as: headers },
    requestsPerSecond: { config: 'fork.requests_per_second', as: integer },
    disableCache: { config: 'fork.cache', as: (value, option) => !boolean(value, option) },
    deleteCache: { ignored: "cached values stay valid, because they belong to a block's hash" },
  },
  /** Praline's own options: dumps in anvil's format. */
  state: {
    file: { flag: '--state', as: file },
    load: { flag: '--load-state', as: file },
    dump: { flag: '--dump-state', as: file },
  },
  /** Praline's own options: the compiler's output, and what is measured with it. */
  contracts: {
    artifacts: { flag: '--artifacts', as: file },
    coverage: { flag: '--coverage', as: report },
    gasReport: { flag: '--gas-report', as: report },
  },
  /** Praline's own option: further arguments of the program. */
  process: {
    flags: { local: true, check: texts },
  },
  database: {
    dbPath: { local: true },
    db: { refused: 'a database object cannot be handed to another process; give `database.dbPath`, a folder' },
  },
  logging: {
    quiet: { local: true },
    logger: { local: true },
    verbose: { flag: '--log-bodies', as: boolean },
    debug: { flag: '--log-opcodes', as: boolean },
    file: { flag: '--log-file', as: text },
  },
  miner: {
    blockTime: { config: 'mining.interval_ms', as: secondsInMs },
    blockGasLimit: { config: 'chain.gas_limit', as: integer },
    defaultGasPrice: { config: 'chain.default_gas_price', as: integer },
    difficulty: { config: 'chain.difficulty', as: integer },
    defaultTransactionGasLimit: { config: 'chain.default_transaction_gas', as: integerOr('estimate') },
    callGasLimit: { config: 'server.call_gas_limit', as: integer },
    instamine: { config: 'mining.instamine', as: oneOf('eager', 'strict') },
    // A number is that of a dev account, whose address is known after the start.
    coinbase: { config: 'chain.coinbase', local: true, as: (value, option) => (Number.isInteger(value) ? undefined : text(value, option)) },
    extraData: { config: 'chain.extra_data', as: text },
    priceBump: { config: 'mining.price_bump_percent', as: integer },
    timestampIncrement: { config: 'mining.timestamp_increment_seconds', as: integerOr('clock') },
    legacyInstamine: { ignored: 'ganache has dropped it, too' },
  },
  wallet: {
    totalAccounts: { config: 'accounts.count', as: integer },
    mnemonic: { config: 'accounts.mnemonic', as: text },
    deterministic: {
      config: 'accounts.mnemonic',
      as: (value, option) => (boolean(value, option) ? DETERMINISTIC_MNEMONIC : undefined),
    },
    seed: { flag: '--seed', as: text, alone: true },
    hdPath: { config: 'accounts.derivation_path', as: path },
    defaultBalance: { config: 'accounts.balance_ether', as: ether },
    accounts: { local: true },
    unlockedAccounts: { config: 'chain.unlocked', as: texts },
    accountKeysPath: { local: true },
    lock: { local: true, check: boolean },
    passphrase: { ignored: 'every passphrase unlocks a dev account' },
  },
  server: {
    ws: { check: onlyIf(true, 'WebSocket and HTTP share the port, and neither can be turned off') },
    wsBinary: { ignored: 'a message is answered as text' },
    rpcEndpoint: { check: onlyIf('/', 'only "/" is there') },
    port: { ignored: '`listen` takes the port' },
    host: { ignored: '`listen` takes the host' },
    chunkSize: { ignored: 'answers are sent whole' },
  },
  /** Praline's own options. */
  cluster: {
    nodes: { local: true },
    chains: { config: 'cluster.chains', as: texts },
    networks: { config: 'networks', as: networks },
    reads: { config: 'cluster.reads', as: text },
    writeTimeoutMs: { config: 'cluster.write_timeout_ms', as: integer },
    heartbeatIntervalMs: { config: 'cluster.heartbeat_interval_ms', as: integer },
    electionTimeoutMinMs: { config: 'cluster.election_timeout_min_ms', as: integer },
    electionTimeoutMaxMs: { config: 'cluster.election_timeout_max_ms', as: integer },
  },
};

/** ganache's old flat names, each with its current name. */
const LEGACY = {
  allowUnlimitedContractSize: 'chain.allowUnlimitedContractSize',
  asyncRequestProcessing: 'chain.asyncRequestProcessing',
  chainId: 'chain.chainId',
  _chainId: 'chain.chainId',
  _chainIdRpc: 'chain.chainId',
  network_id: 'chain.networkId',
  networkId: 'chain.networkId',
  time: 'chain.time',
  hardfork: 'chain.hardfork',
  vmErrorsOnRPCResponse: 'chain.vmErrorsOnRPCResponse',
  db: 'database.db',
  db_path: 'database.dbPath',
  debug: 'logging.debug',
  logger: 'logging.logger',
  verbose: 'logging.verbose',
  quiet: 'logging.quiet',
  blockTime: 'miner.blockTime',
  gasPrice: 'miner.defaultGasPrice',
  gasLimit: 'miner.blockGasLimit',
  callGasLimit: 'miner.callGasLimit',
  instamine: 'miner.instamine',
  total_accounts: 'wallet.totalAccounts',
  accounts: 'wallet.accounts',
  seed: 'wallet.seed',
  mnemonic: 'wallet.mnemonic',
  unlocked_accounts: 'wallet.unlockedAccounts',
  secure: 'wallet.lock',
  account_keys_path: 'wallet.accountKeysPath',
  default_balance_ether: 'wallet.defaultBalance',
  hd_path: 'wallet.hdPath',
  ws: 'server.ws',
  port: 'server.port',
  host: 'server.host',
  fork_block_number: 'fork.blockNumber',
  flags: 'process.flags',
  nodes: 'cluster.nodes',
  chains: 'cluster.chains',
  networks: 'cluster.networks',
};

/** Returns the options as `group.name` → value, with current names. Unknown options are errors. */
function flatten(options) {
  const flat = new Map();
  const put = (option, value) => {
    if (value === undefined) return;
    if (flat.has(option)) throw new OptionError(option, 'is given twice, also by its old name');
    flat.set(option, value);
  };
  for (const [name, value] of Object.entries(options ?? {})) {
    if (name === 'fork' && (typeof value === 'string' || value instanceof URL)) {
      put('fork.url', value);
    } else if (name === 'fork' && typeof value?.request === 'function') {
      put('fork.provider', value);
    } else if (name === 'flavor' && (value === undefined || value === 'ethereum')) {
      continue;
    } else if (Object.hasOwn(TABLE, name) && value !== null && typeof value === 'object') {
      for (const [key, inner] of Object.entries(value)) put(`${name}.${key}`, inner);
    } else if (Object.hasOwn(LEGACY, name)) {
      put(LEGACY[name], value);
    } else if (value !== undefined) {
      throw new OptionError(name, `is not known. There are the groups ${Object.keys(TABLE).join(', ')}, as in ganache`);
    }
  }
  return flat;
}

const warned = new Set();
function warnOnce(option, reason) {
  if (warned.has(option)) return;
  warned.add(option);
  process.emitWarning(`option \`${option}\` has no effect: ${reason}`, 'PralineWarning');
}

/** Reads accounts with balances: ganache's `{secretKey, balance}`, balances in wei. A missing key is a random one. */
function accountEntries(list) {
  if (!Array.isArray(list)) throw new OptionError('wallet.accounts', `${show(list)} is not a list`);
  return list.map(({ secretKey = randomBytes(32), balance }, index) => {
    const key = typeof secretKey === 'string' ? secretKey : secretKey && `0x${Buffer.from(secretKey).toString('hex')}`;
    if (!/^0x[0-9a-fA-F]{64}$/.test(key ?? '')) {
      throw new OptionError('wallet.accounts', `number ${index} has no \`secretKey\` of 32 bytes`);
    }
    return { secretKey: key, balance: BigInt(balance ?? 0) };
  });
}

function weiToEther(wei) {
  const digits = wei.toString().padStart(19, '0');
  return `${digits.slice(0, -18)}.${digits.slice(-18)}`;
}

/**
 * Reads and checks all options.
 *
 * @returns `config`: section → key → value, `flags`: arguments, `accounts`: the given accounts, `local`: the
 *   options for JavaScript, `flat`: all given options with the defaults.
 */
function readOptions(options, { defaults = () => ({}), isCluster = false } = {}) {
  const flat = flatten(options);
  const given = texts(flat.get('process.flags') ?? [], 'process.flags');
  for (const [option, value] of Object.entries(defaults(given))) if (!flat.has(option)) flat.set(option, value);
  const config = {};
  const local = {};
  const flags = [];
  for (const [option, value] of flat) {
    const [group, name] = option.split('.');
    const entry = Object.hasOwn(TABLE, group) && Object.hasOwn(TABLE[group], name) ? TABLE[group][name] : undefined;
    if (!entry) throw new OptionError(option, `is not known. \`${group}\` has ${Object.keys(TABLE[group] ?? {}).join(', ')}`);
    if (entry.refused) throw new OptionError(option, entry.refused);
    if (entry.ignored) warnOnce(option, entry.ignored);
    if (entry.check) entry.check(value, option);
    if (entry.local) local[name] = value;
    if (!entry.as) continue;
    const converted = entry.as(value, option);
    if (converted === undefined) continue;
    if (entry.flag) {
      if (entry.alone && isCluster)
        throw new OptionError(option, 'is for `server` and `provider`; give a cluster `wallet.mnemonic`');
      if (converted !== false) flags.push(...(converted === true ? [entry.flag] : [entry.flag, String(converted)]));
      continue;
    }
    const [section, key] = entry.config.split('.');
    if (key === undefined) {
      config[section] = converted;
      continue;
    }
    const before = (config[section] ??= {})[key];
    config[section][key] = Array.isArray(before) ? [...before, ...converted] : converted;
  }
  flags.push(...given);
  if (flat.has('fork.url') && flat.has('fork.provider')) throw new OptionError('fork.provider', 'excludes `fork.url`');
  if (flat.has('fork.url') || flat.has('fork.provider')) {
    // A fork takes these from its network, unless its own keys have them.
    const { chain_id, hardfork, gas_limit } = config.chain ?? {};
    const block = config.fork?.block ?? (local.preLatestConfirmations > 0 ? `-${local.preLatestConfirmations}` : undefined);
    const own = Object.entries({ own_chain_id: chain_id, rules: hardfork, own_gas_limit: gas_limit, block });
    config.fork = { ...config.fork, ...Object.fromEntries(own.filter(([, value]) => value !== undefined)) };
  }
  // ganache takes any text.
  if (flat.has('wallet.mnemonic')) config.accounts.check_mnemonic = false;
  if (config.mining?.interval_ms > 0n) config.mining.automine = false;
  const accounts = local.accounts ? accountEntries(local.accounts) : [];
  if (accounts.length > 0) {
    if (flat.has('wallet.totalAccounts')) throw new OptionError('wallet.totalAccounts', 'excludes `wallet.accounts`');
    (config.accounts ??= {}).count = 0n;
  }
  return { config, flags, accounts, local, flat };
}

module.exports = { LEGACY, TABLE, OptionError, readOptions, weiToEther, TEST_MNEMONIC };
