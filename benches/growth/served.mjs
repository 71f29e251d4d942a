// Measures how long reads wait while a cluster mines many blocks.

import assert from 'node:assert/strict';
import { serve } from '../../tests/clients/lib/serve.mjs';
import { rpc } from './node.mjs';

/** Reads begin at this interval, whether or not earlier ones were answered: a stall counts with all its length. */
const INTERVAL_MS = 10;

/**
 * Returns the times of the node whose reads have waited longest, in milliseconds.
 * @param {'three-in-one' | 'three'} target
 * @param {number} blocks
 */
export async function readsWhileMining(target, blocks) {
  /** @type {{ urls: string[], stop: () => Promise<void> }} */
  const { urls, stop } = await serve(target);
  /** @type {Promise<number>[][]} */
  const reads = urls.map(() => []);
  const read = async (/** @type {string} */ url) => {
    const begin = performance.now();
    // A read that fails has waited for ever.
    return rpc(url, 'eth_blockNumber').then(() => performance.now() - begin, () => Infinity);
  };
  /** @type {NodeJS.Timeout | undefined} */
  let timer;
  try {
    await Promise.all(urls.map(read));
    timer = setInterval(() => urls.forEach((url, index) => reads[index].push(read(url))), INTERVAL_MS);
    await rpc(urls[0], 'anvil_mine', [blocks]);
    clearInterval(timer);
    assert.equal(Number(await rpc(urls[0], 'eth_blockNumber')), blocks);
    const nodes = await Promise.all(reads.map(async (list) => (await Promise.all(list)).sort((one, other) => one - other)));
    const worst = (/** @type {number} */ part) => Math.max(...nodes.map((times) => times[Math.ceil(times.length * part) - 1]));
    return { p50: worst(0.5), p99: worst(0.99), longest: worst(1) };
  } finally {
    clearInterval(timer);
    await stop();
  }
}
