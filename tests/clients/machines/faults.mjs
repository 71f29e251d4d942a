// The part of run.mjs that runs the clients and the faults, and judges the floors.

import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { JsonRpcProvider, Wallet } from 'ethers';
import { createPublicClient, createWalletClient, http, webSocket } from 'viem';
import { generatePrivateKey, privateKeyToAccount } from 'viem/accounts';
import { foundry } from 'viem/chains';
import { start } from '../lib/serve.mjs';
import { Machines, NAMES, block, until } from './setup.mjs';

const CONTRACT = '0x0000000000000000000000000000000000001065';
/** A watcher's wait is the time between two of its events, beyond that between two blocks. */
const [WAIT_MS_MAX, BLOCK_MS] = [5000, Number(block('toml').match(/interval_ms = (\d+)/)[1])];
const NOTICE_MS_MAX = 2000;
const isLong = process.argv.includes('--long');
const [downMs, cutMs] = isLong ? [5000, 15_000] : [2500, 4000];

const machines = await new Machines(process.argv[2], process.argv.includes('--namespaces')).start();
const { url } = machines;
const keys = [0, 1, 2].map(() => generatePrivateKey());
for (const key of keys) await machines.call('anvil_setBalance', [privateKeyToAccount(key).address, '0xffffffffffffffffff']);
await machines.call('anvil_setCode', [CONTRACT, '0x5f5fa0']);

const [sent, failed, watchers] = [[], [], {}];
let isSending = true;

/** Returns a function that notes what a watcher has got, and for how long it has waited. */
function watcher(name) {
  const own = (watchers[name] = { got: [], last: undefined, waited: 0 });
  return (item) => {
    own.got.push(item);
    own.waited = Math.max(own.waited, performance.now() - (own.last ?? performance.now()));
    own.last = performance.now();
  };
}

async function keepSending(name, send) {
  const goesOn = () => isSending;
  while (goesOn()) {
    await send().then((hash) => sent.push(hash), (error) => failed.push(`${name}: ${error.message}`));
    // ethers caches a nonce for 250 ms.
    await sleep(300);
  }
}

const [viemLog, ethersLog, pythonLog, viemHead] = ['viem', 'ethers', 'web3.py', 'viem over WebSocket'].map(watcher);
const reader = createPublicClient({ transport: http(url), pollingInterval: 250 });
reader.watchEvent({ address: CONTRACT, onLogs: (logs) => logs.forEach((log) => viemLog(log.transactionHash)) });
createPublicClient({ transport: webSocket(url.replace('http', 'ws')) }).watchBlockNumber({ onBlockNumber: viemHead });
const provider = new JsonRpcProvider(url, undefined, { pollingInterval: 250 });
provider.pollingInterval = 250;
await provider.on({ address: CONTRACT }, (log) => ethersLog(log.transactionHash));
const script = fileURLToPath(new URL('client.py', import.meta.url));
const python = start(process.env.PRALINE_PYTHON ?? 'python3', [script, url, keys[2], CONTRACT], { stdio: 'pipe' });
createInterface(python.child.stdout).on('line', (line) => {
  const [kind, value] = line.split(/ (.*)/);
  ({ sent: () => sent.push(value), failed: () => failed.push(`web3.py: ${value}`), log: () => pythonLog(value) })[kind]?.();
});
await python.until(/ready/g);
// viem and ethers make their filters in the background.
const madeFilters = async () => {
  const pages = await Promise.all(NAMES.map(async (name) => (await fetch(`${machines.direct(name)}/metrics`)).text()));
  const counts = [...pages.join('').matchAll(/requests_total\{method="eth_newFilter",outcome="success"\} (\d+)/g)];
  return counts.reduce((sum, [, count]) => sum + Number(count), 0);
};
await until('all filters are made', async () => (await madeFilters()) === 3);

const viem = createWalletClient({ account: privateKeyToAccount(keys[0]), chain: foundry, transport: http(url) });
const ethers = new Wallet(keys[1], provider);
python.child.stdin.write('\n');
// A library needs several requests for a send. These need one, so that each block has logs; a repetition must not double them.
const unsigned = (await machines.call('eth_accounts')).slice(0, 2).map((from) => ({ from, to: CONTRACT, gas: '0x10000' }));
const senders = [
  ...unsigned.map((request) => keepSending('eth_sendTransaction', () => machines.call('eth_sendTransaction', [request]))),
  keepSending('viem', () => viem.sendTransaction({ to: CONTRACT })),
  keepSending('ethers', async () => (await ethers.sendTransaction({ to: CONTRACT })).hash),
];

const branch = await machines.call('branch_create');
for (const _ of NAMES) assert.equal(await machines.call('eth_chainId', [], branch.url), '0x7a69');
assert.deepEqual(machines.status().map(({ node }) => node).toSorted(), NAMES);
const metrics = await (await fetch(`${machines.direct('a')}/metrics`)).text();
for (const [name] of block('yaml').matchAll(/praline_\w+/g)) assert.match(metrics, new RegExp(`^${name}\\b`, 'm'));

await sleep(1500);
for (const [name, signal] of [...NAMES.map((one) => [one, 'SIGKILL']), [NAMES[0], 'SIGTERM']]) {
  await machines.kill(name, signal);
  await sleep(downMs);
  await machines.restart(name);
  await sleep(1000);
}
let noticeMs = 0;
for (const name of NAMES) {
  await machines.cut(name, true);
  const began = performance.now();
  await until(`${name} is not ready`, async () => !(await machines.isReady(name)));
  noticeMs = Math.max(noticeMs, performance.now() - began);
  await sleep(began + cutMs - performance.now());
  await machines.cut(name, false);
  await machines.untilReady(name);
  await sleep(1500);
}
const waits = Object.entries(watchers).map(([name, own]) => [name, Math.max(own.waited, performance.now() - own.last) - BLOCK_MS]);
isSending = false;
python.child.stdin.write('\n');
await Promise.all([...senders, python.until(/done/g)]);

const filters = ['viem', 'ethers', 'web3.py'].map((name) => [name, watchers[name].got]);
const isComplete = () => filters.every(([, got]) => sent.every((hash) => got.includes(hash)));
for (let waited = 0; waited < 100 && !isComplete(); waited += 1) await sleep(100);
const mined = new Set((await reader.getLogs({ address: CONTRACT, fromBlock: 0n })).map((log) => log.transactionHash));
const lost = sent.filter((hash) => !mined.has(hash)).length;
const wrong = filters.map(([name, got]) => [name, sent.filter((hash) => got.filter((one) => one === hash).length !== 1).length]);
await machines.stop();

console.log(`cut by ${machines.hasNamespaces ? 'the network' : 'injected faults'}, delayed by ${machines.isDelayed ? 'the network' : 'injected faults'}`);
console.log(`${failed.length} of ${failed.length + sent.length} sends failed, and ${lost} acknowledged ones were lost`);
console.log(`logs missed or doubled: ${wrong.map(([name, count]) => `${name} ${count}`).join(', ')}`);
console.log(`longest wait, ms: ${waits.map(([name, ms]) => `${name} ${Math.round(ms)}`).join(', ')}`);
console.log(`a member that was cut off said so after at most ${Math.round(noticeMs)} ms`);
assert.deepEqual(failed, []);
assert.equal(mined.size, sent.length);
assert.ok(sent.length > 30 && lost === 0 && wrong.every(([, count]) => count === 0));
assert.ok(noticeMs <= NOTICE_MS_MAX);
assert.ok(waits.every(([, ms]) => ms <= WAIT_MS_MAX));
process.exit(0);
