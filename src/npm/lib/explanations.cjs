// Fetches the explanations of a failed test's transactions and calls, for Hardhat and vitest.

'use strict';

/** @typedef {import('./call-trees.cjs').Execution} Execution */
/** @typedef {{text: string, hint?: string, hasOnlyCaught: boolean}} Explanation */

/** The limits on the failures that are shown, and on the successes that have caught one. */
const SHOWN_MAX = 5;
const CAUGHT_MAX = 2;

/**
 * Returns the stack trace with its values and causes. Its text is empty if all has succeeded.
 * @type {(execution: Execution) => Promise<Explanation>}
 */
async function fetchExplanation({ call, kind, params: [subject], text }) {
  const options = { items: true, caught: true };
  // The test's own error matters more than one of its explanation.
  const trace = await (
    kind === 'transaction'
      ? call('debug_stackTrace', subject, null, options)
      : call('debug_callTree', subject, null, options).then(
          (tree) => tree.stackTrace ?? tree.failedItems,
        )
  ).catch(() => null);
  return {
    text: trace?.explanation ?? trace?.text ?? text ?? '',
    hint: trace?.hint,
    hasOnlyCaught: trace?.kind === 'failedItems' && trace.causedBy.length === 0,
  };
}

/**
 * Returns the texts of the last failures. The executions keep them, so a later call works without
 * their chain.
 * @param {Execution[]} executions oldest first
 */
async function explanations(executions) {
  // Clients repeat a failed request, so equal texts are shown once.
  const titles = new Map();
  const caught = new Set();
  let hint;
  for (const execution of executions.toReversed()) {
    if (titles.size - caught.size === SHOWN_MAX) break;
    if (typeof execution.params[0] === 'object') continue;

    const explanation = (execution.explanation ??= await fetchExplanation(execution));
    if (!explanation.text) continue;
    if (explanation.hasOnlyCaught) {
      if (caught.size === CAUGHT_MAX) continue;
      caught.add(explanation.text);
    }
    titles.set(explanation.text, execution.title);
    hint ??= explanation.hint;
  }

  const texts = [...titles].reverse().map(([text, title]) => `${title} ${text}`);
  return hint ? [...texts, hint] : texts;
}

module.exports = { explanations };
