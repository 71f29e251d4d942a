/** Runs the simulator in a worker. A message `{address?, fault?, until}` continues the run, and the answer has its state. */

import init, { simulate, simulateFault, simulateUntil } from './simulator.js';

let lastWords = '';
globalThis.pralineHost = { print: (_, text) => (lastWords = text) };
const ready = init({ module_or_path: new URL('./simulator_bg.wasm', import.meta.url) });

onmessage = async ({ data: { address, fault, until } }) => {
  await ready;
  try {
    if (address) simulate(JSON.stringify(address));
    if (fault) simulateFault(fault);
    postMessage(JSON.parse(simulateUntil(until)));
  } catch (error) {
    postMessage({ problem: lastWords || error.message });
  }
};
