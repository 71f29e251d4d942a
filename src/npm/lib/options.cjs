// Converts ganache's options to Praline's config. `ganache-options.json` lists them, for this file and for the command line.
//
// In a row, `type` selects the conversion, and `words` are further values that need none. `keys` are the config keys that get the value,
// or the constant behind their `=`. JavaScript itself implements the options without keys. `flat` has the names without a group, and
// `default` the value under `--like ganache`. `ignored` and `refused` say why an option has no effect, or is not supported.

'use strict';

const { randomBytes } = require('node:crypto');
const { resolve } = require('node:path');
const { fileURLToPath } = require('node:url');
const { isLikeGanache } = require('./defaults.cjs');
const GANACHE_OPTIONS = require('./ganache-options.json');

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
  if (Number.isInteger(value) && value >= 0) return value.toLocaleString('en', { useGrouping: false });
  if (!/^\d+(\.\d+)?$/.test(String(value))) throw new OptionError(option, `${show(value)} is not an amount of ether`);
  return String(value);
};
/** Converts ganache's headers, `{name, value}` or `Name: value`. */
const headers = (value, option) => {
  if (!Array.isArray(value)) throw new OptionError(option, `${show(value)} is not a list`);
  return value.map((header) => (typeof header === 'string' ? header : `${header.name}: ${header.value}`));
};
/** Converts a path, which is relative to the working directory. */
const file = (value, option) => (value instanceof URL ? fileURLToPath(value) : resolve(text(value, option)));
/** Converts the path of a report. `true` is the empty path, with which the program writes no file. */
const report = (value, option) => (typeof value === 'string' ? value && file(value, option) : boolean(value, option) && '');
const isProvider = (value) => ['request', 'sendAsync', 'send'].some((name) => typeof value?.[name] === 'function');

/** The conversion of each `type` in the table: (value, option, row). */
const CONVERSIONS = {
  block: (value) => (value === 'latest' ? undefined : String(value)),
  // The address of a dev account may be random, so `applyAfterStart` handles an index after the start.
  coinbase: (value, option) => (Number.isInteger(value) ? undefined : text(value, option)),
  depth: (value, option) => (integer(value, option) > 0n ? `-${integer(value, option)}` : undefined),
  ether,
  file,
  header: (value, option, { prefix }) => [prefix + text(value, option)],
  headers,
  integer,
  list: texts,
  networks,
  path,
  report,
  seconds: secondsInMs,
  string: (value) => String(value),
  switch: boolean,
  text,
  time: unixSeconds,
  word: (value, option, { words }) => oneOf(...words)(value, option),
};

// --- the table ---

/** Praline's own options. `argument` is a flag that gets the value, in place of config keys. */
const OWN_OPTIONS = [
  { name: 'chain.errors', type: 'word', keys: ['server.errors'], words: ['ganache', 'geth', 'anvil', 'hardhat'] },
  { name: 'chain.genesis', type: 'file', keys: ['chain.genesis_file'] },
  { name: 'state.file', type: 'file', argument: '--state' },
  { name: 'state.load', type: 'file', argument: '--load-state' },
  { name: 'state.dump', type: 'file', argument: '--dump-state' },
  { name: 'contracts.artifacts', type: 'file', argument: '--artifacts' },
  { name: 'contracts.coverage', type: 'report', argument: '--coverage' },
  { name: 'contracts.gasReport', type: 'report', argument: '--gas-report' },
  { name: 'process.flags', flat: ['flags'] },
  { name: 'cluster.nodes', flat: ['nodes'] },
  { name: 'cluster.gateway', flat: ['gateway'] },
  { name: 'cluster.chains', type: 'list', keys: ['cluster.chains'], flat: ['chains'] },
  { name: 'cluster.networks', type: 'networks', keys: ['networks'], flat: ['networks'] },
  { name: 'cluster.reads', type: 'text', keys: ['cluster.reads'] },
  { name: 'cluster.writeTimeoutMs', type: 'integer', keys: ['cluster.write_timeout_ms'] },
  { name: 'cluster.heartbeatIntervalMs', type: 'integer', keys: ['cluster.heartbeat_interval_ms'] },
  { name: 'cluster.electionTimeoutMinMs', type: 'integer', keys: ['cluster.election_timeout_min_ms'] },
  { name: 'cluster.electionTimeoutMaxMs', type: 'integer', keys: ['cluster.election_timeout_max_ms'] },
];

/** The options that have an effect only on the command line, or only here. */
const IGNORED_HERE = {
  'chain.asyncRequestProcessing': { ignored: undefined },
  'server.port': { ignored: '`listen` takes the port' },
  'server.host': { ignored: '`listen` takes the host' },
  'server.ws': { ignored: 'the provider needs WebSocket to reach the node', unless: 'true' },
};

/** The rows by group and name. */
const TABLE = {};
/** The flat names, each with its option. */
const LEGACY = {};
for (const row of [...GANACHE_OPTIONS, ...OWN_OPTIONS]) {
  const [group, name] = row.name.split('.');
  (TABLE[group] ??= {})[name] = { ...row, ...IGNORED_HERE[row.name] };
  for (const flatName of row.flat ?? []) LEGACY[flatName] = row.name;
}

/** Returns the options as `group.name` → value, with current names. Unknown ones keep theirs. */
function flatten(options) {
  const flat = new Map();
  const put = (option, value) => {
    if (value === undefined) return;
    if (flat.has(option) && flat.get(option) !== value) throw new OptionError(option, 'is given twice, with different values');
    flat.set(option, value);
  };
  for (const [name, value] of Object.entries(options ?? {})) {
    if (name === 'fork' && (typeof value === 'string' || value instanceof URL)) {
      put('fork.url', value);
    } else if (name === 'fork' && isProvider(value)) {
      put('fork.provider', value);
    } else if (name === 'flavor' && (value === undefined || value === 'ethereum')) {
      continue;
    } else if (Object.hasOwn(TABLE, name) && value !== null && typeof value === 'object') {
      for (const [key, inner] of Object.entries(value)) put(`${name}.${key}`, inner);
    } else if (Object.hasOwn(LEGACY, name)) {
      put(LEGACY[name], value);
    } else {
      put(name, value);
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

/** Reads ganache's `{secretKey, balance}`, with balances in wei. A missing key comes from the mnemonic, or is random without one. */
function accountEntries(list, hasMnemonic) {
  if (!Array.isArray(list)) throw new OptionError('wallet.accounts', `${show(list)} is not a list`);
  return list.map(({ secretKey = hasMnemonic ? undefined : randomBytes(32), balance }, index) => {
    if (secretKey === undefined) return { index, balance: BigInt(balance ?? 0) };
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

/** Gives a config key, such as `chain.gas_limit`, a value. Lists add up. */
function setKey(config, written, value) {
  const [, section, key, constant] = /^(\w+)\.?(\w*)=?(.*)$/.exec(written);
  const before = (config[section] ??= {})[key];
  if (!key) config[section] = value;
  else if (constant) config[section][key] = constant === 'false' ? false : constant;
  else config[section][key] = Array.isArray(before) ? [...before, ...value] : value;
}

/** Applies the options that decide on the dev accounts, and returns the listed accounts. */
function applyWallet({ config, flags, local, flat }, isCluster) {
  if (local.lock !== undefined) boolean(local.lock, 'wallet.lock');
  if (boolean(local.deterministic ?? false, 'wallet.deterministic')) (config.accounts ??= {}).mnemonic ??= DETERMINISTIC_MNEMONIC;
  // ganache takes any text.
  if (flat.has('wallet.mnemonic')) config.accounts.check_mnemonic = false;
  if (local.seed !== undefined) {
    if (isCluster) throw new OptionError('wallet.seed', 'is for `server` and `provider`; give a cluster `wallet.mnemonic`');
    flags.push('--seed', String(local.seed));
  }
  if (!local.accounts) return [];
  const accounts = accountEntries(local.accounts, (config.accounts?.mnemonic ?? local.seed) !== undefined);
  if (accounts.length > 0 && flat.has('wallet.totalAccounts')) throw new OptionError('wallet.totalAccounts', 'excludes `wallet.accounts`');
  (config.accounts ??= {}).count ??= 0n;
  return accounts;
}

/**
 * Reads and checks all options.
 *
 * @returns `config`: section → key → value, `flags`: arguments, `accounts`: the given accounts, `local`: the
 *   options by their names without the group, `flat`: all given options with the defaults.
 */
function readOptions(options, { defaults = () => ({}), isCluster = false } = {}) {
  const flat = flatten(options);
  const given = texts(flat.get('process.flags') ?? [], 'process.flags');
  for (const [option, value] of Object.entries(defaults(given, flat))) if (!flat.has(option)) flat.set(option, value);
  const config = {};
  const local = {};
  const flags = [];
  const isFork = flat.has('fork.url') || flat.has('fork.provider');
  if (!isFork) flat.delete('fork.preLatestConfirmations');
  for (const [option, value] of flat) {
    const [group, name] = option.split('.');
    const entry = Object.hasOwn(TABLE, group) && Object.hasOwn(TABLE[group], name) ? TABLE[group][name] : undefined;
    if (!entry) {
      const known = name ? `\`${group}\` has ${Object.keys(TABLE[group] ?? {}).join(', ')}` : `There are the groups ${Object.keys(TABLE).join(', ')}, as in ganache`;
      // ganache skips unknown options, so real projects have some. Another flavor would be another chain.
      if (!isLikeGanache(given) || option === 'flavor') throw new OptionError(option, `is not known. ${known}`);
      warnOnce(option, `it is not known. ${known}`);
      flat.delete(option);
      continue;
    }
    if (entry.refused && String(value) !== entry.unless) throw new OptionError(option, entry.refused);
    if (entry.ignored && String(value) !== entry.unless) warnOnce(option, entry.ignored);
    local[name] = value;
    if (!entry.keys && !entry.argument) continue;
    const converted = entry.words?.includes(value) ? value : CONVERSIONS[entry.type](value, option, entry);
    // ganache 6 has this switch on by default, so the node must also learn that it is off.
    const isUnset = converted === undefined || (converted === false && option !== 'chain.vmErrorsOnRPCResponse');
    // A named block decides over a number of confirmations.
    if (isUnset || (entry.type === 'depth' && config.fork?.block)) continue;
    if (entry.argument) flags.push(entry.argument, converted);
    for (const key of entry.keys ?? []) if (isFork || group === 'fork' || !key.startsWith('fork.')) setKey(config, key, converted);
  }
  if (local.gateway !== undefined) boolean(local.gateway, 'cluster.gateway');
  if (flat.has('fork.provider')) {
    if (flat.has('fork.url')) throw new OptionError('fork.provider', 'excludes `fork.url`');
    if (!isProvider(local.provider)) throw new OptionError('fork.provider', 'has no `request`; give an EIP-1193 provider');
  }
  if (config.mining?.interval_ms > 0n) config.mining.automine = false;
  const accounts = applyWallet({ config, flags, local, flat }, isCluster);
  flags.push(...given);
  return { config, flags, accounts, local, flat };
}

module.exports = { GANACHE_OPTIONS, LEGACY, TABLE, OptionError, readOptions, weiToEther, TEST_MNEMONIC };
