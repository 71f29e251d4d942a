// Measures which events real clients lose behind chaos URLs, and prints the table of docs/accuracy.md:
//
//   npm ci --prefix tests/clients && npm ci --prefix tests/clients/chaos     the second one has Ponder
//   node tests/clients/chaos/losses.mjs [CLIENT…]                            CLIENT: a part of a row's name
//
// Each client listens as its manual shows, and drops a log that comes back as `removed`. Standard error gets each run's losses
// and faults. PRALINE: the program.

import { Console } from 'node:console';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Contract, JsonRpcProvider, WebSocketProvider } from 'ethers';
import { createPublicClient, encodeFunctionData, http, webSocket } from 'viem';
import { Counter } from '../lib/contracts.mjs';
import { accounts, rpc } from '../lib/nodes.mjs';
import { freePorts, serve, start } from '../lib/serve.mjs';

const BLOCK_MS = 500;
const POLL_MS = 500;
/** Whether each block has an event. The pause is longer than a free tier's search; at the end, clients may catch up. */
const BLOCKS = [[20, true], [12, false], [20, true], [30, false]].flatMap(([count, hasEvent]) => Array(count).fill(hasEvent));
const EVENTS = BLOCKS.filter(Boolean).length;
const PROFILES = ['geth', 'infura', 'alchemy', 'free-tier', 'load-balanced', 'hostile'];
const FAULTS = {
  none: {},
  ...Object.fromEntries(PROFILES.map((profile) => [`\`${profile}\``, { profile }])),
  reorgs: { reorg: { rate: 0.1, depth: 3 } },
};

const print = new Console(process.stdout, process.stderr);
const here = (path) => fileURLToPath(new URL(path, import.meta.url));

/** Returns the logs of an app, and the function that adds or removes one. */
function store() {
  const logs = [];
  const add = ({ blockHash, logIndex, index = logIndex, removed }) => {
    if (!removed) return logs.push({ blockHash, index });
    const at = logs.findIndex((log) => log.blockHash === blockHash && log.index === index);
    return at >= 0 && logs.splice(at, 1);
  };
  return { logs, add };
}

function viem(transport, address) {
  const { logs, add } = store();
  const client = createPublicClient({ transport, pollingInterval: POLL_MS });
  const unwatch = client.watchContractEvent({ address, abi: Counter.abi, onLogs: (some) => some.forEach(add), onError: () => {} });
  return async () => (unwatch(), logs);
}

function ethers(provider, address) {
  const { logs, add } = store();
  const contract = new Contract(address, Counter.abi, provider);
  contract.on('Changed', (_by, _value, { log }) => add(log));
  return async () => (await provider.destroy(), logs);
}

/** Ponder's start keeps a core busy, so the starts take turns. */
let lastPonder = Promise.resolve();

async function ponder(url, address) {
  const [port, folder] = [await freePorts(1), mkdtempSync(join(tmpdir(), 'praline-ponder-'))];
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  const env = { ...process.env, CHAOS_URL: url, CONTRACT: address, DATABASE: folder, PONDER_TELEMETRY_DISABLED: '1' };
  const args = [here('node_modules/.bin/ponder'), 'start', '--schema', 'chaos', '--hostname', '127.0.0.1', '--port', `${port}`];
  lastPonder = lastPonder.then(async () => {
    const started = start(process.execPath, args, { cwd: here('ponder'), env });
    await started.until(/Started live indexing/g, 1, 180_000);
    return started;
  });
  const program = await lastPonder;
  return async () => {
    const logs = await (await fetch(`http://127.0.0.1:${port}/logs`)).json();
    await program.stop();
    return logs;
  };
}

const overHttp = ({ url }, options) => new JsonRpcProvider(url, 31337, { pollingInterval: POLL_MS, ...options });

/** Each client starts listening, and returns the function that ends it and gives its logs. */
const CLIENTS = {
  'viem, HTTP': { seeds: 5, listen: (faulty, address) => viem(http(faulty.url), address) },
  'viem, HTTP, no filters': { seeds: 5, listen: (faulty, address) => viem(http(faulty.url, { methods: { exclude: ['eth_newFilter'] } }), address) },
  'viem, WebSocket': { seeds: 5, listen: (faulty, address) => viem(webSocket(faulty.webSocketUrl), address) },
  'ethers, HTTP': { seeds: 5, listen: (faulty, address) => ethers(overHttp(faulty, {}), address) },
  'ethers, HTTP, no filters': { seeds: 5, listen: (faulty, address) => ethers(overHttp(faulty, { polling: true }), address) },
  'ethers, WebSocket': { seeds: 5, listen: (faulty, address) => ethers(new WebSocketProvider(faulty.webSocketUrl, 31337), address) },
  'Ponder, HTTP': { seeds: 1, listen: (faulty, address) => ponder(faulty.url, address) },
};

const server = await serve('one');

/** Runs one client under one seed on a branch of its own; returns the numbers of missing, doubled and removed logs. */
async function run(listen, faults, seed) {
  const { url: node } = await rpc(server.urls[0], 'branch_create');
  const from = accounts[0].address;
  const send = (transaction) => rpc(node, 'eth_sendTransaction', [{ from, gas: '0x100000', gasPrice: '0x77359400', ...transaction }]);
  await rpc(node, 'chaos_setFinality', [{ slotsInAnEpoch: 4 }]);
  const created = await send({ data: Counter.bytecode + '0'.repeat(64) });
  const { contractAddress: address } = await rpc(node, 'eth_getTransactionReceipt', [created]);
  await rpc(node, 'anvil_mine', [8]);
  const { name, url } = await rpc(node, 'chaos_create', [{ ...faults, seed }]);
  const faulty = { url, webSocketUrl: url.replace(/^http/, 'ws') };
  const finish = await listen(faulty, address);
  await sleep(4 * POLL_MS);
  const data = encodeFunctionData({ abi: Counter.abi, functionName: 'increment' });
  for (const hasEvent of BLOCKS) {
    await (hasEvent ? send({ to: address, data }) : rpc(node, 'evm_mine'));
    await sleep(BLOCK_MS);
  }
  const { missing, doubled, removed } = await rpc(node, 'chaos_check', [name, { filter: { address }, seen: await finish() }]);
  const counts = {};
  for (const { fault } of await rpc(node, 'chaos_journal', [name])) counts[fault] = (counts[fault] ?? 0) + 1;
  print.error(`${JSON.stringify({ ...faults, seed })}: ${missing.length} / ${doubled.length} / ${removed.length}`, JSON.stringify(counts));
  await rpc(node, 'chaos_delete', [name]);
  return [missing.length, doubled.length, removed.length];
}

// ethers reports failed polls in this way, which would end an app without such a handler.
process.on('unhandledRejection', () => {});
// Both libraries also print their failures.
console.log = console.error = () => {};

const wanted = process.argv.slice(2);
print.log(`| client | events | ${Object.keys(FAULTS).join(' | ')} |\n|${' --- |'.repeat(Object.keys(FAULTS).length + 2)}`);
for (const [name, { seeds, listen }] of Object.entries(CLIENTS)) {
  if (wanted.length > 0 && !wanted.some((part) => name.includes(part))) continue;
  const cell = async (faults) => {
    const runs = await Promise.all(Array.from({ length: seeds }, (_, seed) => run(listen, faults, seed + 1)));
    const sums = [0, 1, 2].map((kind) => runs.reduce((sum, losses) => sum + losses[kind], 0));
    return sums.some(Boolean) ? sums.join(' / ') : '0';
  };
  const cells = await Promise.all(Object.values(FAULTS).map(cell));
  print.log(`| ${name} | ${seeds * EVENTS} | ${cells.join(' | ')} |`);
}
await server.stop();
// The clients' sockets would try to reconnect for a while.
process.exit(0);
