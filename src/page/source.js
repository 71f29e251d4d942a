/**
 * Asks the node for lines of Solidity, which it finds by the source maps of its artifacts (`--artifacts`).
 */

import { printable } from './format.js';
import { call } from './rpc.js';

/** @type {{ address?: string, file?: string, line?: number }} the line to which a frame of a stack trace leads */
export const wanted = {};

/** Adds to each inner call of a trace its place in the caller. */
async function placeCalls(frame) {
  const calls = (frame.calls ?? []).filter(({ calledAt }) => calledAt !== undefined);
  if (!calls.length) return;
  const creates = frame.type.startsWith('CREATE');
  const code = creates ? frame.input : await call('eth_getCode', frame.to, 'latest');
  const places = await call('cluster_sourceLines', code, creates, calls.map(({ calledAt }) => calledAt));
  calls.forEach((inner, at) => (inner.place = places[at]));
  for (const inner of calls) await placeCalls(inner);
}

/**
 * Adds the places of calls (`place`) to a trace, and the stack trace (`stack`) to a failed one. `run` is the hash or the
 * call. Both stay away if the node keeps its artifacts from this browser.
 */
export async function findPlaces(root, run, block) {
  const hasFailure = (frame) => frame.error || frame.calls?.some(hasFailure);
  const stack = hasFailure(root) && (await call('debug_stackTrace', run, block, { items: true }).catch(() => null));
  // A call inside a block may have met another state.
  if (stack?.data === ((root.error && root.output) || '0x')) root.stack = stack;
  await placeCalls(root).catch(() => {});
  return root;
}

/** Returns whether a source is of a dependency, not the project's own. */
export const isLibrary = (path) => /^(lib|npm|dependencies|\.\.)\/|^@|(^|\/)node_modules\//.test(path ?? '');

/** A library's directories are long, and say little. */
export const fileName = (path) => printable(isLibrary(path) ? path.split('/').at(-1) : path);
