// Fetches the explanations of a failed test's transactions and calls, for Hardhat and vitest.

'use strict';

/** @typedef {import('./call-trees.cjs').Execution} Execution */

const SHOWN_MAX = 5;

/** Returns the stack trace with its values and causes, or nothing if all has succeeded. */
async function fetchExplanation(/** @type {Execution} */ { call, kind, params: [subject], text }) {
  // The test's own error matters more than one of its explanation.
  const trace = await (
    kind === 'transaction'
      ? call('debug_stackTrace', subject, null, { items: true })
      : call('debug_callTree', subject).then((tree) => tree.stackTrace ?? tree.failedItems)
  ).catch(() => null);
  return trace?.explanation ?? trace?.text ?? text ?? '';
}

/**
 * Returns the texts of the last failures. The executions keep them, so a later call works without
 * their chain.
 * @param {Execution[]} executions oldest first
 */
async function explanations(executions) {
  // Clients repeat a failed request, so equal texts are shown once.
  const titles = new Map();
  for (const execution of executions.toReversed()) {
    if (titles.size === SHOWN_MAX || typeof execution.params[0] === 'object') continue;
    execution.explanation ??= await fetchExplanation(execution);
    if (execution.explanation) titles.set(execution.explanation, execution.title);
  }
  return [...titles].reverse().map(([text, title]) => `${title} ${text}`);
}

module.exports = { explanations };
