// Converts the settings of a built-in network of Hardhat 2 or 3 to the config of a node.

'use strict';

const { existsSync } = require('node:fs');
const { join } = require('node:path');
const { performance } = require('node:perf_hooks');
const { among } = require('../branch-flags.cjs');
const { configText } = require('../config.cjs');
const { now } = require('../timers.cjs');
const { deriveKeys } = require('./keys.cjs');

/** @typedef {Record<string, any>} Network a network's config as Hardhat has resolved it, with the values of its variables */
/** @typedef {{root: string, artifacts: string}} Paths */

/** The gas cap of EIP-7825. */
const GAS_CAP = 2 ** 24;
const MANY = 1 << 20;

/** Hardhat's names of hardforks that differ in more than their case. */
const HARDFORKS = new Map([
  ['chainstart', 'frontier'],
  ['dao', 'homestead'],
  ['tangerineWhistle', 'tangerine'],
  ['merge', 'paris'],
]);
const WITH_P256 = ['osaka', 'amsterdam'];
const WITH_TRANSIENT_STORAGE = ['cancun', 'prague', ...WITH_P256];

/** The settings that a node cannot follow: whether a network has it, and what happens instead. */
const UNPASSED = /** @satisfies {Record<string, [(network: Network) => unknown, string]>} */ ({
  'mining.interval': [({ mining }) => Array.isArray(mining.interval), 'blocks come at the mean of the range'],
  transactionGasCap: [({ transactionGasCap: cap }) => cap && Number(cap) !== GAS_CAP, 'the cap is that of the hardfork'],
  enableRip7212: [(it) => it.enableRip7212 && !WITH_P256.includes(it.hardfork), 'P256VERIFY needs the hardfork osaka'],
  enableTransientStorage: [
    (it) => it.enableTransientStorage && !WITH_TRANSIENT_STORAGE.includes(it.hardfork),
    'transient storage needs the hardfork cancun',
  ],
  gasEstimationMode: [(it) => it.gasEstimationMode === 'topLevelSuccess', 'estimates also cover inner calls whose failure is caught'],
  hardforkHistory: [(it) => it.hasHardforkHistory && it.forking?.enabled, 'the upstream node executes calls before the fork'],
});

const warned = new Set();

/** Prints a warning once. */
function warn(/** @type {string} */ text) {
  if (!warned.has(text)) console.warn(`praline: ${text}`);
  warned.add(text);
}

/** Returns the Unix seconds of the user's `initialDate`. Hardhat fills in the time at which it has read the config. */
function chosenDate(/** @type {Network} */ { initialDate }) {
  const ms = new Date(initialDate).getTime();
  return ms >= Math.floor(performance.timeOrigin) - 1000 && ms <= now() ? undefined : Math.floor(ms / 1000);
}

/** Returns the time between two blocks in milliseconds, or 0. */
function intervalOf(/** @type {Network} */ { mining }) {
  const [shortest, longest = shortest] = [mining.interval].flat();
  return Math.round((shortest + longest) / 2);
}

/** Keys by their mnemonic and path. A derivation takes longer than a branch. */
const derived = new Map();

function accountsOf(/** @type {Network} */ { accounts }) {
  if (Array.isArray(accounts)) {
    // Hardhat accepts a key twice, and its last balance counts.
    const balances = new Map(accounts.map(({ privateKey, balance }) => [privateKey.toLowerCase(), BigInt(balance)]));
    return Array.from(balances, ([secretKey, balance]) => ({ secretKey, balance }));
  }
  const { accountsBalance, ...source } = accounts;
  const key = JSON.stringify(source);
  if (!derived.has(key)) derived.set(key, deriveKeys(source));
  return derived.get(key).map((/** @type {string} */ secretKey) => ({ secretKey, balance: BigInt(accountsBalance) }));
}

/** Returns the directory of artifacts, unless the node's own search is better: it adds Foundry's, and advises to compile. */
function artifactsOf(/** @type {Paths} */ { root, artifacts }) {
  const prefersSearch = existsSync(join(root, 'foundry.toml')) || !existsSync(join(artifacts, 'build-info'));
  return artifacts === join(root, 'artifacts') && prefersSearch ? undefined : artifacts;
}

/** @param {Record<string, unknown>} entries */
const defined = (entries) => Object.fromEntries(Object.entries(entries).filter(([, value]) => value !== undefined));

/**
 * Returns the text of a node's config. It lacks the block of a fork, so that forks of one network share a node.
 * @param {Network} network
 * @param {Paths} paths
 * @param {'parent' | 'both' | 'fork'} use a `parent` serves only branches, so its main chain must
 *   not move. With `both`, a reset can switch between a plain chain and a fork.
 */
function configOf(network, paths, use) {
  for (const [name, [isSet, instead]] of Object.entries(UNPASSED)) {
    if (isSet(network)) warn(`the setting \`${name}\` is not passed to the node: ${instead}`);
  }
  const { chainId, networkId, forking, mining, coinbase, initialBaseFeePerGas } = network;
  // The node knows an OP network's rules by its blocks.
  const isOp = network.chainType === 'op';
  const hardfork = isOp ? undefined : (HARDFORKS.get(network.hardfork) ?? network.hardfork.replace(/[A-Z]/g, '-$&').toLowerCase());
  const gasLimit = network.blockGasLimit || undefined;
  const size = network.allowUnlimitedContractSize ? 'none' : undefined;
  const date = chosenDate(network);
  const mayBePlain = !forking?.enabled || use === 'both';
  const mayFork = forking?.enabled || use === 'both';
  const plain = {
    chain_id: chainId,
    network_id: networkId,
    hardfork,
    gas_limit: gasLimit,
    base_fee: initialBaseFeePerGas,
    genesis_timestamp: date,
    clock: date === undefined ? undefined : 'genesis',
  };
  const forked = { own_chain_id: chainId, own_network_id: networkId, rules: hardfork, own_gas_limit: gasLimit, own_base_fee: initialBaseFeePerGas };
  const headers = Object.entries(forking?.httpHeaders ?? {}).map(([name, value]) => `${name}: ${value}`);
  const config = {
    chain: defined({
      ...(mayBePlain && plain),
      network: isOp ? 'optimism' : undefined,
      coinbase: coinbase instanceof Uint8Array ? `0x${Buffer.from(coinbase).toString('hex')}` : coinbase,
      min_gas_price: network.minGasPrice,
      code_size_limit: size,
      initcode_size_limit: size,
      enforce_block_gas_limit: network.blockGasLimit !== false && network.transactionGasCap !== false,
      create2_deployer: false,
    }),
    mining: {
      automine: mining.auto,
      interval_ms: use === 'parent' ? 0 : intervalOf(network),
      order: mining.mempool.order === 'fifo' ? 'fifo' : 'fees',
      share_timestamps: Boolean(network.allowBlocksWithSameTimestamp),
    },
    accounts: { count: 0 },
    files: defined({ artifacts: artifactsOf(paths) }),
    fork: defined({ ...(forking?.enabled && { url: forking.url, headers }), ...(mayFork && forked) }),
    server: {
      like: 'hardhat',
      // Hardhat signs for whoever reaches its `--hostname`.
      ...(network.isPublic && { anonymous: 'cheat' }),
      throw_on_transaction_failures: network.throwOnTransactionFailures,
      // Hardhat's chains have no such limits, and few suites close their connections.
      branches_max: MANY,
      connections_max: MANY,
      branch_bytes_max: MANY * MANY,
      branch_idle_seconds: 0,
    },
  };
  return configText({ config, accounts: accountsOf(network) }, []);
}

/** How a node names the keys of `configOf` that a fork ignores, by the flag that also sets each. */
const IGNORED_BY_FORKS = {
  '--timestamp': '`--timestamp` (`chain.clock`)',
  '--disable-default-create2-deployer': '`--disable-default-create2-deployer`',
};

/**
 * Removes the flags that the user never gave from a node's warning about a fork. Returns
 * `undefined` if none is left.
 * @type {(line: string, flags: string[]) => string | undefined}
 */
function withoutOwnSettings(line, flags) {
  const [, start, list] = /^(.*not applied, because a fork .*?: )(.*)/.exec(line) ?? [];
  if (!start) return line;

  const own = Object.entries(IGNORED_BY_FORKS).flatMap(([flag, name]) => (among(flags, [flag]).length > 0 ? [] : name));
  const left = list.split(', ').filter((name) => !own.includes(name));
  return left.length > 0 ? start + left.join(', ') : undefined;
}

module.exports = { chosenDate, configOf, intervalOf, warn, withoutOwnSettings };
