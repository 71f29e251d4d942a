// Compiles with the settings that `BUILD` names, and prints what Hardhat's node says of each failing call, as JSON.

import hre from 'hardhat';
import { failingCalls } from './cases.js';

await hre.tasks.getTask('build').run({ quiet: true });
const { provider } = await hre.network.create();
/** @type {Record<string, {message: string, frames: string[]}>} */
const failures = {};
for (const [name, call] of Object.entries(await failingCalls(provider, hre.config.paths.artifacts))) {
  const { message, stack } = await provider.request({ method: 'eth_call', params: [call] }).catch((/** @type {any} */ error) => error);
  const frames = [...stack.matchAll(/at (?:\w+\.)?<?([\w-]+)>? \(.*\.sol:(\d+)\)/g)];
  failures[name] = { message, frames: frames.map(([, method, line]) => `${method}:${line}`) };
}
console.log(JSON.stringify(failures));
