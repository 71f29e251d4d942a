// Chooses the defaults of `provider` and `server`. They are ganache's, and apply only where no flag of the user's replaces them.

'use strict';

/** ganache's defaults, each with the flags that replace it. */
const GANACHE_DEFAULTS = [
  { option: 'chain.chainId', value: 1337, flags: ['--chain-id', '--chain.chainId', '--init', '--genesis'] },
  { option: 'chain.errors', value: 'ganache', flags: ['--errors'] },
  { option: 'wallet.defaultBalance', value: 1000, flags: [] },
];

/**
 * Returns the value of a flag with one of these names.
 * @param {string[]} flags
 * @param {string[]} names
 * @returns {string | undefined}
 */
function flagValue(flags, names) {
  const words = flags.flatMap((word) => (word.startsWith('-') ? word.split('=', 2) : word));
  const index = words.findIndex((word) => names.includes(word));
  return index < 0 ? undefined : words[index + 1];
}

/**
 * Returns whether the node is to behave as ganache. `--like` with another name brings that node's defaults.
 * @param {string[]} flags
 */
const isGanache = (flags) => flagValue(flags, ['--like']) === undefined || isLikeGanache(flags);

/**
 * Returns whether the flags ask for all the habits of ganache 6 or 7.
 * @param {string[]} flags
 */
const isLikeGanache = (flags) => /^ganache(-6)?$/.test(flagValue(flags, ['--like']) ?? '');

/** The options and the flags with which a chain continues an earlier one. */
const WITH_HISTORY = /^(database\.dbPath|fork\.(url|provider)|state\.(file|load)|chain\.genesis|-f$|--(fork|rpc-url|state|load-state|init|genesis|import|restore|data-dir|db))/;
const hasHistory = (/** @type {string[]} */ words) => words.some((word) => WITH_HISTORY.test(word));

/**
 * Returns the default options beside these flags and options.
 * @param {string[]} flags
 * @param {Map<string, unknown>} options
 * @returns {Record<string, string | number>}
 */
function defaultsBeside(flags, options) {
  // The node has ganache 6's defaults, but `getInitialAccounts` needs the balance too.
  const isSix = flagValue(flags, ['--like']) === 'ganache-6';
  const left = GANACHE_DEFAULTS.filter((entry) => isGanache(flags) && flagValue(flags, entry.flags) === undefined);
  const defaults = isSix ? { 'wallet.defaultBalance': 100 } : Object.fromEntries(left.map(({ option, value }) => [option, value]));
  // The command adds these two by itself, but not beside a config file.
  const isNew = isLikeGanache(flags) && !hasHistory([...flags, ...options.keys()]);
  return isNew ? { ...defaults, 'chain.networkId': Date.now(), 'miner.difficulty': 1 } : defaults;
}

module.exports = { defaultsBeside, flagValue, hasHistory, isGanache, isLikeGanache };
