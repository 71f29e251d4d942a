/** Finds the code that an address ran during an execution, which an upgrade may have replaced. */

import { answers, ask } from './decoder.js';
import { redraw } from './draw.js';
import { call } from './rpc.js';

/**
 * @typedef {object} Moment a transaction, a kept failure, or a call after a block
 * @property {string} [id] of a kept failure
 * @property {string} [blockNumber]
 * @property {string} [hash]
 * @property {Record<string, string[]>} [enums] the members of enums, once its tree is loaded
 * @property {Map<string, any>} [contracts] by address
 */

/** @type {Moment} the execution that is being drawn */
export let moment = {};

/** @type {(execution: Moment, view: () => unknown) => unknown} */
export function asOf(execution, view) {
  const outer = moment;
  moment = execution;
  try {
    return view();
  } finally {
    moment = outer;
  }
}

/** @param {string} block */
export const blockBefore = (block) => `0x${(Number(block) - 1).toString(16)}`;

/** @type {(address: string, pastBlock?: string) => Promise<any>} what ran after a block */
export async function contractAtBlock(address, pastBlock) {
  const found = await ask({ address }, pastBlock);
  // Any other character could imitate another name.
  const isPlain = /^(?!account|console)[\w.$-]{1,11}$/i.test(found?.symbol ?? '');
  const { name, proxy, decimals, codeHash: runs } = found ?? {};
  const symbol = isPlain ? found.symbol : undefined;
  const hasCode = found === undefined ? undefined : Boolean(found);
  return { address, hasCode, name, proxy, decimals, symbol, runs, pastBlock };
}

/** @type {(frame: any, proxy: string) => string | undefined} */
const firstDelegate = (frame, proxy) =>
  frame.type === 'DELEGATECALL' && frame.from === proxy
    ? frame.to
    : frame.calls?.map((/** @type {any} */ inner) => firstDelegate(inner, proxy)).find(Boolean);

/** @type {(address: string, execution: Moment) => Promise<any>} */
export async function contractDuring(address, { id, blockNumber, hash }) {
  const after = await contractAtBlock(address, id ?? blockNumber);
  if (!after.proxy || after.proxy.kind === 'eip7702' || !hash || !blockNumber) return after;
  if ((await contractAtBlock(address, blockBefore(blockNumber))).runs === after.runs) return after;
  // The block has changed the proxy, so only the trace knows what this transaction met.
  const traced = call('debug_traceTransaction', hash, { tracer: 'callTracer' });
  const implementation = firstDelegate(await traced.catch(() => ({})), address);
  if (!implementation) return after;
  const { name, runs } = await contractAtBlock(implementation, blockNumber);
  const proxy = { ...after.proxy, implementation };
  return { ...after, address: implementation, name, runs, proxy };
}

/** @type {(address: string) => any} the same for the moment that is drawn, and empty until then */
export function contractThen(address) {
  const known = (moment.contracts ??= new Map()).get(address) ?? {};
  moment.contracts.set(address, known);
  // A later compilation may supply a missing name.
  if (!known.name && known.hasCode !== false && known.version !== answers.version) {
    known.version = answers.version;
    contractDuring(address, moment).then((found) => Object.assign(known, found) && redraw());
  }
  return known;
}
