// Starts one private node for each config, which ends with this process. Tests get branches of it.
// `hardhat node` gets the main chain of a node of its own. That one needs no secret path, because
// Hardhat's port gives local programs the same rights, and its clients must reach the URLs of branches.
//
// While a run is measured, the process of its task starts the nodes of the workers, too, so that the counts outlive them.

'use strict';

const { writeFileSync } = require('node:fs');
const { join, resolve } = require('node:path');
const { createInterface } = require('node:readline');
const { PORT_FLAGS, SAVING, among, branchWarnings, portFlags, storageFlags, withoutExclusive } = require('../branch-flags.cjs');
const { bridge } = require('../bridge.cjs');
const { post } = require('../network.cjs');
const { NodeProcess, makeFolder, removeFolder } = require('../node-process.cjs');
const { Provider } = require('../provider.cjs');
const { chosenPath, makeOwner, privatePath } = require('../secrets.cjs');
const { warn, withoutOwnSettings } = require('./settings.cjs');

/** The variable with the URL at which workers ask for a node. */
const OWNER = 'PRALINE_HARDHAT_OWNER';

/**
 * @typedef {object} Order
 * @property {string} name the network's name
 * @property {string} config
 * @property {string[]} flags
 * @property {string} root the project's directory
 * @property {string} [block] the block of a fork
 *
 * @typedef {{name: string, address: string, block?: string, headers: Record<string, string>, process: InstanceType<typeof NodeProcess>, provider: InstanceType<typeof Provider>}} Node
 * @typedef {{nodes: Map<string, Promise<Node>>, flags: string[]}} Group nodes by their order, and the flags that they share
 */

/** @type {Group} */
const plain = { nodes: new Map(), flags: [] };
/** @type {Group | undefined} */
let measured;

/** @type {Set<object>} The chains with `loggingEnabled`. Without any, no node's output is shown. */
const logged = new Set();

/** The mark of requests that a node does not print. */
const QUIET = { 'sec-praline-quiet': '1' };

/**
 * Returns a provider of a node or a branch that runs.
 * @type {(address: string, headers?: Record<string, string>) => InstanceType<typeof Provider>}
 */
function providerAt(address, headers) {
  return new Provider({ start: async () => address, stop() {}, options() {}, initialAccounts() {}, delaysEvents: false, headers });
}

/** @type {(order: Order, flags: string[], path: string) => Promise<Node>} */
async function start({ name, config, flags, root, block }, shared, path) {
  const folder = makeFolder();
  try {
    const file = join(folder, 'config.toml');
    writeFileSync(file, config, { mode: 0o600 });
    const args = ['--config', file, '--nodes', '1', ...portFlags(flags), ...storageFlags(flags), '--disable-console-log', ...shared, ...flags];
    if (block !== undefined) args.push('--fork-block-number', block);
    const onLine = (/** @type {string} */ line) => {
      const shown = logged.size > 0 ? withoutOwnSettings(line, flags) : undefined;
      if (shown !== undefined) console.log(shown);
    };
    const owner = makeOwner();
    // With an endpoint, `--keep-wallets` ignores the node's port, which differs in each run.
    const endpoint = among(flags, PORT_FLAGS).length === 0 && { PRALINE_RPC_ENDPOINT: '/' };
    const env = { ...owner.env, ...endpoint, PRALINE_CONFIG_KEYS: 'hidden' };
    const child = new NodeProcess(args, { cwd: root, env, onLine, path });
    createInterface(child.child.stderr).on('line', (line) => {
      const shown = withoutOwnSettings(line, flags);
      if (!shown?.startsWith('Warning: ')) return;
      const isAdvice = /^Warning: refused .*`--allow/.test(shown);
      warn(shown.replace('Warning: ', '') + (isAdvice ? ". The flag belongs in `praline.flags` of Hardhat's config" : ''));
    });
    const address = await child.started;
    child.hold(false);
    const provider = providerAt(address, { ...owner.headers, ...QUIET });
    if (among(flags, ['--log-file']).length === 0) await provider.send('hardhat_setLoggingEnabled', [false]);
    return { name, address, block, headers: owner.headers, process: child, provider };
  } finally {
    removeFolder(folder);
  }
}

/**
 * Starts the node of `hardhat node`. A signal ends Hardhat only once the node has saved its chain.
 * @param {Order} order
 */
async function ownNodeFor(order) {
  const node = await start(order, measured?.flags ?? [], chosenPath(order.flags));
  measured?.nodes.set(node.address, Promise.resolve(node));
  for (const signal of among(order.flags, SAVING).length > 0 ? ['SIGINT', 'SIGTERM'] : []) {
    const stop = async () => {
      const { code, errors } = await node.process.stop();
      if (code) console.error(errors);
      process.off(signal, stop);
      if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
    };
    process.on(signal, stop);
  }
  return node;
}

/**
 * Returns the flags of a node for tests, which share their config with `hardhat node`.
 * @type {(flags: string[], root: string) => string[]}
 */
function flagsForTests(flags, root) {
  for (const name of among(flags, SAVING)) {
    warn(`only \`hardhat node\` saves anything with \`${name}\`, because tests and scripts run on a temporary chain`);
  }
  for (const name of among(flags, PORT_FLAGS)) {
    warn(`only \`hardhat node\` uses \`${name}\`, because tests and scripts run on a private node`);
  }

  const kept = withoutExclusive(flags, (path) => resolve(root, path));
  branchWarnings(kept).forEach(warn);
  return kept;
}

/**
 * Makes a branch of the node for an order.
 * @param {Order} order
 * @returns {Promise<{name: string, address: string, block?: string, isFirst: boolean}>} `address` and `block` are the node's
 */
async function branchFor(order) {
  const owner = !measured && process.env[OWNER];
  if (owner) {
    const { text } = await post(owner, JSON.stringify({ method: 'branch', params: order }));
    const { result, error } = JSON.parse(text);
    if (error) throw new Error(error.message);
    return result;
  }
  const { nodes, flags } = measured ?? plain;
  const key = JSON.stringify([order.config, order.flags, order.root]);
  const known = nodes.get(key);
  const node = known ?? start(order, flags, privatePath(order.flags));
  nodes.set(key, node);
  // A failed start is tried again, because the upstream node of a fork may be back.
  node.catch(() => nodes.delete(key));
  const { address, block, provider } = await node;
  const { name } = await provider.request({ method: 'branch_create' });
  return { name, address, block, isFirst: !known };
}

/**
 * Runs an action, for which new nodes get these flags. Returns its result and these nodes.
 * @template T
 * @param {string[]} flags
 * @param {() => Promise<T>} action
 * @returns {Promise<[T, Node[]]>}
 */
async function withNodes(flags, action) {
  const owner = await bridge({ request: ({ params }) => branchFor(/** @type {Order} */ (params)) });
  const group = (measured = { nodes: new Map(), flags });
  process.env[OWNER] = owner.url;
  try {
    return [await action(), await Promise.all(group.nodes.values())];
  } finally {
    measured = undefined;
    delete process.env[OWNER];
    owner.stop();
  }
}

module.exports = { QUIET, branchFor, flagsForTests, logged, ownNodeFor, providerAt, withNodes };
