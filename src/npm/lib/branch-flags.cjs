// Finds the flags that concern only a node's main chain, for tools that give tests a branch of it.

'use strict';

const { existsSync } = require('node:fs');

/** The flags that keep something of a chain for a later start. */
const SAVING = [
  '--data-dir',
  '--db',
  '--state',
  '--dump-state',
  '--state-interval',
  '--preserve-historical-states',
  '--keep-wallets',
];
/** The flags that prune the main chain, or that offer it to other programs. */
const OF_MAIN_CHAIN = [
  '--keep-history',
  '--prune-wait',
  '--prune-history',
  '--transaction-block-keeper',
  '--ipc',
  '--ipcpath',
  '--port',
  '-p',
];

/**
 * Returns those of these flags that a command line has.
 * @type {(flags: string[], names: string[]) => string[]}
 */
const among = (flags, names) =>
  names.filter((name) => flags.some((word) => word.split('=')[0] === name));

/**
 * Returns the flags with which a private node starts, unless the user's flags replace them.
 * @type {(flags: string[]) => string[]}
 */
const storageFlags = (flags) =>
  among(flags, ['--data-dir', '--db', '--ephemeral']).length > 0 ? [] : ['--ephemeral'];

/**
 * Returns a warning for each flag that does not reach the branches.
 * @type {(flags: string[]) => string[]}
 */
const branchWarnings = (flags) =>
  among(flags, [...SAVING, ...OF_MAIN_CHAIN]).map(
    (name) =>
      `\`${name}\` applies to the node's main chain, and not to the temporary branches on which tests run`,
  );

/**
 * Removes the flags that save a chain. The file of `--state` is still loaded.
 * @type {(flags: string[], resolve: (path: string) => string) => string[]}
 */
function withoutSaving(flags, resolve) {
  const kept = [];
  for (let index = 0; index < flags.length; index++) {
    const [name, attached] = flags[index].split(/=(.*)/s);
    const isInterval = name === '-s' && Number.isFinite(Number(flags[index + 1]));
    if (!SAVING.includes(name) && !isInterval) {
      kept.push(flags[index]);
      continue;
    }
    const value = attached ?? (/^[^-]/.test(flags[index + 1] ?? '') ? flags[++index] : '');
    if (name === '--state' && value && existsSync(resolve(value))) kept.push('--load-state', value);
  }
  return kept;
}

module.exports = { OF_MAIN_CHAIN, SAVING, among, branchWarnings, storageFlags, withoutSaving };
