/**
 * Loads what pages show. A view calls its loader at each drawing, and gets the newest result. So
 * only what is drawn costs the node anything.
 */

import { answers } from './decoder.js';
import { redraw } from './draw.js';
import { isOutage } from './rpc.js';

/**
 * @template T
 * @typedef {{ value?: T, error?: any, busy?: boolean, key?: string }} Cell the result for `key`
 */

const RETRY_MS = 2000;
/** An expensive load also rests this many times as long as it has taken. */
const REST_FACTOR = 10;

/** @type {(value: unknown) => string | undefined} */
const fingerprintOf = (value) =>
  JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? `${part}n` : part));

/**
 * @template T
 * @param {(key: string) => Promise<T>} load
 * @param {{ followsChain: boolean, periodMs?: number, restMs?: number }} options
 * @returns {(key?: string) => Cell<T>}
 */
function loader(load, { followsChain, periodMs, restMs }) {
  /** @type {Cell<T>} */
  const cell = {};
  let version = -1;
  let isDue = false;
  let isResting = false;
  /** @type {string | undefined} */
  let fingerprint;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;

  /** @param {T} value */
  function keep(value) {
    // Decoded names belong to the objects of a result, so an equal result must not replace them.
    const fresh = followsChain ? fingerprintOf(value) : undefined;
    if (fresh === undefined || fresh !== fingerprint || cell.value === undefined) {
      cell.value = value;
    }
    fingerprint = fresh;
    cell.error = undefined;
  }

  /** @param {string} key */
  async function reload(key) {
    clearTimeout(timer);
    version = answers.version;
    isDue = false;
    cell.busy = true;
    let repeatMs = periodMs;
    const began = performance.now();
    try {
      keep(await load(key));
    } catch (error) {
      cell.error = error;
      if (isOutage(error)) repeatMs = RETRY_MS;
      // An outage has its own notice, and must not take a form or the debugger's place away.
      if (!isOutage(error) || key !== cell.key) cell.value = undefined;
    }
    cell.key = key;
    cell.busy = false;
    if (repeatMs) {
      timer = setTimeout(wake, repeatMs, true);
    } else if (restMs) {
      isResting = true;
      timer = setTimeout(wake, Math.max(restMs, REST_FACTOR * (performance.now() - began)), false);
    }
    redraw();
  }

  /** @param {boolean} repeats */
  function wake(repeats) {
    isDue = repeats;
    isResting = false;
    redraw();
  }

  return (key = '') => {
    const mayDiffer = (followsChain || cell.error) && version !== answers.version && !isResting;
    if (!cell.busy && (isDue || mayDiffer || key !== cell.key)) reload(key);
    return cell;
  };
}

/**
 * Loads plain data, and again after each change of the chain or of the key. `periodMs` is for data
 * of which no event tells, and `restMs` spaces out expensive loads.
 *
 * @template T
 * @param {(key: string) => Promise<T>} load
 * @param {{ periodMs?: number, restMs?: number }} [options]
 */
export const live = (load, options) => loader(load, { ...options, followsChain: true });

/**
 * Loads what depends only on its key, such as the trace of a mined transaction. Only a failed load
 * is repeated.
 *
 * @template T
 * @param {(key: string) => Promise<T>} load
 */
export const fixed = (load) => loader(load, { followsChain: false });
