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
const PORT_FLAGS = ['--port', '-p', '--server.port'];
/** The flags that prune the main chain, or that offer it to other programs. */
const OF_MAIN_CHAIN = [
  '--keep-history',
  '--prune-wait',
  '--prune-history',
  '--transaction-block-keeper',
  '--ipc',
  '--ipcpath',
  ...PORT_FLAGS,
];

/**
 * Returns those of these flags that a command line has.
 * @type {(flags: string[], names: string[]) => string[]}
 */
const among = (flags, names) =>
  names.filter((name) => flags.some((word) => word.split('=')[0] === name));

/**
 * Returns the flag with which a private node takes a free port, unless the user's flags name one.
 * @type {(flags: string[]) => string[]}
 */
const portFlags = (flags) => (among(flags, PORT_FLAGS).length > 0 ? [] : ['--port', '0']);

/**
 * Returns the flag with which a private node stores nothing, unless the user's flags replace it.
 * @type {(flags: string[]) => string[]}
 */
const storageFlags = (flags) =>
  among(flags, ['--data-dir', '--db', '--ephemeral', '--state']).length > 0 ? [] : ['--ephemeral'];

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
 * Removes the flags that save a chain or choose its port, because two nodes cannot share those. The
 * file of `--state` is still loaded.
 * @type {(flags: string[], resolve: (path: string) => string) => string[]}
 */
function withoutExclusive(flags, resolve) {
  const kept = [];
  for (let index = 0; index < flags.length; index++) {
    const [name, attached] = flags[index].split(/=(.*)/s);
    const isInterval = name === '-s' && Number.isFinite(Number(flags[index + 1]));
    if (![...SAVING, ...PORT_FLAGS].includes(name) && !isInterval) {
      kept.push(flags[index]);
      continue;
    }
    const value = attached ?? (/^[^-]/.test(flags[index + 1] ?? '') ? flags[++index] : '');
    if (name === '--state' && value && existsSync(resolve(value))) kept.push('--load-state', value);
  }
  return kept;
}

module.exports = {
  OF_MAIN_CHAIN,
  PORT_FLAGS,
  SAVING,
  among,
  branchWarnings,
  portFlags,
  storageFlags,
  withoutExclusive,
};
