// Chooses and fetches the call trees that explain a failed test, for Hardhat and vitest.

'use strict';

/**
 * @typedef {object} Execution
 * @property {(method: string, ...params: unknown[]) => Promise<any>} call asks its chain
 * @property {'transaction' | 'call'} kind
 * @property {string} title
 * @property {[subject: unknown, block?: unknown, overrides?: object]} params of `debug_callTree`
 * @property {boolean} [hasFailed] missing until a transaction's receipt is read
 * @property {string} [tree]
 * @property {string} [text] its stack trace without values, in case the node has not kept it
 * @property {import('./explanations.cjs').Explanation} [explanation]
 */

const SHOWN_MAX = 5;
/** The columns by which reporters indent an error. */
const INDENT = 8;

/** Returns whether failed tests print their call trees. */
function isTracing() {
  const value = process.env.PRALINE_TRACE ?? '';
  if (['1', 'true'].includes(value)) return true;
  if (['', '0', 'false'].includes(value)) return false;
  throw new Error(`praline: PRALINE_TRACE must be 1 or 0, not \`${value}\``);
}

/** Turns the trees on. Workers inherit the environment, but have no terminal to measure. */
function startTracing() {
  process.env.PRALINE_TRACE = '1';
  if (process.stdout.columns) process.env.COLUMNS ??= `${process.stdout.columns}`;
}

/** Says why the tests on a network with its own node get no trees. */
function warnOfOtherNetwork(/** @type {string} */ name) {
  if (isTracing())
    console.warn(
      `praline: tests on the network \`${name}\` get no call trees, because the plugin does not run its node`,
    );
}

async function fetchTree(/** @type {Execution} */ { call, params: [subject, block, overrides] }) {
  if (!subject) return 'No call tree: the node has not kept this failure.';
  const width = Math.max(40, (parseInt(process.env.COLUMNS ?? '') || 100) - INDENT);
  // The test's own error matters more than one of its explanation.
  return call('debug_callTree', subject, block ?? null, { ...overrides, width })
    .then(({ text }) => text.trimEnd())
    .catch(({ message }) => `No call tree: ${message}`);
}

/**
 * Returns the text to append to a test's error. The executions keep their trees, so a later call
 * works without their chain.
 * @param {Execution[]} executions oldest first
 */
async function callTrees(executions) {
  for (const sent of executions.filter(({ hasFailed }) => hasFailed === undefined)) {
    const receipt = await sent.call('eth_getTransactionReceipt', sent.params[0]).catch(() => null);
    if (receipt) sent.hasFailed = receipt.status === '0x0';
  }
  const failed = executions.filter(({ hasFailed }) => hasFailed);
  const last = ['transaction', 'call'].flatMap(
    (kind) => executions.findLast((it) => it.kind === kind && it.hasFailed === false) ?? [],
  );
  // Clients repeat a failed request, so equal trees are shown once.
  const titles = new Map();
  for (const shown of failed.length > 0 ? failed.slice(-SHOWN_MAX) : last) {
    shown.tree ??= await fetchTree(shown);
    if (!titles.has(shown.tree)) titles.set(shown.tree, shown.title);
  }
  const word = failed.length > 0 ? 'Failed' : 'Last';
  const parts = [...titles].map(([tree, title]) => `${word} ${title}:\n${tree}`);
  const hidden = failed.length - SHOWN_MAX;
  if (hidden > 0) parts.unshift(`Earlier failures that are not shown: ${hidden}`);
  return parts.map((part) => `\n\n${part}`).join('');
}

module.exports = { callTrees, isTracing, startTracing, warnOfOtherNetwork };
