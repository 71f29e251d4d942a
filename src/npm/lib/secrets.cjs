// Keeps the secrets of a node from other programs: those in its flags, and the access to its accounts.

'use strict';

const { randomBytes } = require('node:crypto');
const { PORT_FLAGS } = require('./branch-flags.cjs');
const { flagValue } = require('./defaults.cjs');

/**
 * The flags whose values may be secret, with their variables.
 * @type {{variable: string, names: string[], prefix?: string, isList?: boolean}[]}
 */
const SECRET_FLAGS = [
  { variable: 'PRALINE_ACCOUNT', names: ['--account', '--wallet.accounts'], isList: true },
  { variable: 'PRALINE_MNEMONIC', names: ['--mnemonic', '-m', '--wallet.mnemonic'] },
  { variable: 'PRALINE_MNEMONIC_SEED_UNSAFE', names: ['--mnemonic-seed-unsafe'] },
  { variable: 'PRALINE_SEED', names: ['--seed', '--wallet.seed'] },
  { variable: 'PRALINE_FORK_URL', names: ['--fork-url', '-f', '--rpc-url', '--fork', '--fork.url'], isList: true },
  { variable: 'PRALINE_FORK_HEADER', names: ['--fork-header', '--fork-headers', '--fork.headers'], isList: true },
  { variable: 'PRALINE_FORK_HEADER', names: ['--fork.jwt'], prefix: 'Authorization: Bearer ', isList: true },
  // These two are no secrets, but as flags they would replace the headers of the variable.
  { variable: 'PRALINE_FORK_HEADER', names: ['--fork.userAgent'], prefix: 'User-Agent: ', isList: true },
  { variable: 'PRALINE_FORK_HEADER', names: ['--fork.origin'], prefix: 'Origin: ', isList: true },
  { variable: 'PRALINE_FORK_USERNAME', names: ['--fork-username', '--fork.username'] },
  { variable: 'PRALINE_FORK_PASSWORD', names: ['--fork-password', '--fork.password'] },
  { variable: 'PRALINE_NETWORKS', names: ['--networks'], isList: true },
];

/** The flags whose values go to a fork's provider. */
const FORK_SECRET_FLAGS = SECRET_FLAGS.filter(({ variable }) => /^PRALINE_FORK_(?!URL)/.test(variable)).flatMap(({ names }) => names);

/** The flags that choose the mnemonic. The node refuses two of them, but only as flags. */
const MNEMONIC_FLAG = /^(-[md]|--(wallet\.)?(mnemonic[a-z-]*|seed|deterministic))$/;
const PATH_FLAGS = ['--rpc-endpoint', '--server.rpcEndpoint'];
/** The flags by which a user tells other programs where to find the node. */
const ADDRESS_FLAGS = [...PORT_FLAGS, ...PATH_FLAGS];

/**
 * Moves secrets from arguments, which the process list shows to all users, to environment variables.
 * @param {string[]} given
 * @returns {{args: string[], variables: Record<string, string>}}
 */
function splitSecrets(given) {
  // `-s` is ganache's seed, unless a number follows as in anvil.
  const words = given.map((word, index) => (word === '-s' && Number.isNaN(Number(given[index + 1])) ? '--seed' : word));
  const [first, second] = words.map((word) => word.split('=')[0]).filter((name) => MNEMONIC_FLAG.test(name));
  if (second) throw new Error(`praline cannot start: ${first} cannot be used with ${second}`);
  const args = [];
  /** @type {Record<string, string>} */
  const variables = {};
  for (let index = 0; index < words.length; index++) {
    const [name, attached] = words[index].split(/=(.*)/s);
    const flag = SECRET_FLAGS.find(({ names }) => names.includes(name));
    // The node reports a missing value.
    if (!flag || (attached === undefined && (words[index + 1] ?? '-').startsWith('-'))) {
      args.push(words[index]);
      continue;
    }
    const earlier = flag.isList && flag.variable in variables ? `${variables[flag.variable]},` : '';
    variables[flag.variable] = earlier + (flag.prefix ?? '') + (attached ?? words[++index]);
  }
  return { args, variables };
}

/**
 * Returns the only path that a private node serves: a random one, unless the user's flags choose the node's address.
 * @param {string[]} flags
 */
function privatePath(flags) {
  return flagValue(flags, ADDRESS_FLAGS) === undefined ? `/secret/${randomBytes(16).toString('hex')}` : chosenPath(flags);
}

/** Returns the path that the user's flags choose for the node, if any. */
const chosenPath = (/** @type {string[]} */ flags) => flagValue(flags, PATH_FLAGS)?.replace(/\/$/, '') ?? '';

/** Makes a secret with which this program proves to be the owner: the variable for its nodes, and the header for its requests. */
function makeOwner() {
  const secret = randomBytes(32).toString('hex');
  return { env: { PRALINE_OWNER_SECRET: secret }, headers: { 'sec-praline-owner': secret } };
}

module.exports = { FORK_SECRET_FLAGS, chosenPath, makeOwner, privatePath, splitSecrets };
