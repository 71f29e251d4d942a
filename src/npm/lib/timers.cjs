// Keeps the real clock and timers, which tests replace in the globals and in Node's modules.

'use strict';

const timers = require('node:timers');
const { scheduler } = require('node:timers/promises');

/**
 * The fakes of sinon, Jest and vitest may be older than this module. Their clock has the originals.
 * @type {<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name) => Owner[Name]}
 */
const real = (owner, name) => /** @type {any} */ (owner[name]).clock?.[`_${name}`] ?? owner[name];

const setTimeout = real(timers, 'setTimeout');
const clearTimeout = real(timers, 'clearTimeout');
const nextTick = real(process, 'nextTick');
const { now } = real(globalThis, 'Date');

/** Waits for the next turn of the event loop. */
const nextTurn = () => scheduler.yield();

/** @type {(ms: number) => Promise<void>} */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

module.exports = { clearTimeout, nextTick, nextTurn, now, setTimeout, sleep };
