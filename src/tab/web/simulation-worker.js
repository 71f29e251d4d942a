/** Runs the simulator in a worker. A message `{address?, fault?, until}` continues the run, and the answer has its state. */

import init, { simulate, simulateFault, simulateUntil } from './simulator.js';

let lastWords = '';
globalThis.pralineHost = { print: (_, text) => (lastWords = text) };
const ready = init({ module_or_path: new URL('./simulator_bg.wasm', import.meta.url) });

/**
 * A run that has ended has no state to show. So it advances in steps, and keeps that of the last
 * one.
 */
const STEP_MS = 50;
const LINES_MAX = 100;
let reached = 0;

function advance(until) {
  let seen = { lines: [] };
  do {
    reached = Math.min(until, (Math.floor(reached / STEP_MS) + 1) * STEP_MS);
    const next = JSON.parse(simulateUntil(reached));
    seen = { ...seen, ...next, lines: [...seen.lines, ...(next?.lines ?? [])].slice(-LINES_MAX) };
  } while (reached < until && seen.report === null);
  return seen;
}

onmessage = async ({ data: { address, fault, until } }) => {
  await ready;
  try {
    if (address) {
      reached = 0;
      simulate(address);
    }
    if (fault) simulateFault(fault);
    postMessage(advance(until));
  } catch (error) {
    postMessage({ problem: lastWords || error.message });
  }
};
