// Measures a vitest suite of 64 tests in eight workers, each test on a clean chain, and prints Markdown tables.
//
//   node tests/recipes/bench/run.mjs [ROUNDS]
//
// anvil runs behind prool, a process for each worker. A wait is the time from a test's wish for a clean chain to that chain's
// first answer, plus the time to give it back; "all waits" has the starts of the nodes too. Memory is that of all nodes, without
// vitest and prool. A figure is the median of the rounds. Linux only, for the memory. PRALINE: the program.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Instance, Server } from 'prool';
import { rpc } from '../../clients/lib/nodes.mjs';
import { foundry, freePorts, praline, root, start } from '../../clients/lib/serve.mjs';
import { fixture, network } from './chains.mjs';


const WORKERS = 8;
const rounds = Number(process.argv[2] ?? 3);
const folder = mkdtempSync(join(tmpdir(), 'praline-branches-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
// anvil keeps its cache of forks there.
process.env.HOME = folder;

const suite = join(folder, 'suite');
mkdirSync(suite);
for (let index = 0; index < WORKERS; index += 1) {
  const worker = JSON.stringify(join(root, 'tests/recipes/bench/worker.mjs'));
  writeFileSync(join(suite, `${index}.test.mjs`), `import { defineTests } from ${worker};\ndefineTests();\n`);
}

async function startPraline(options, port) {
  const flag = ([key, value]) => [`--${key.replace(/[A-Z]/g, (it) => `-${it.toLowerCase()}`)}`, ...(value === true ? [] : [`${value}`])];
  const cache = options.forkUrl ? ['--fork-cache-path', join(folder, 'cache')] : [];
  const args = ['--nodes', '1', '--ephemeral', '--branches', '--port', `${port}`, ...cache, ...Object.entries(options).flatMap(flag)];
  const node = start(praline, args, { cwd: folder });
  await node.until(/Listening on /g);
  return () => node.stop();
}

function startAnvils(options, port) {
  const instance = Instance.anvil({ binary: foundry('anvil'), host: '127.0.0.1', ...options });
  return Server.create({ instance, host: '127.0.0.1', port }).start();
}

const ARRANGEMENTS = [
  ['Praline, `branch_create`', startPraline, 'branch'],
  ['Praline, prool’s paths', startPraline, 'instance'],
  ['anvil, a process for each worker, snapshots', startAnvils, 'snapshot'],
];

function read(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // The process has ended.
    return '';
  }
}

const children = () => readdirSync('/proc/self/task').flatMap((task) => read(`/proc/self/task/${task}/children`).match(/\d+/g) ?? []);
/** Returns the memory of processes in MiB. Pages that they share, such as the program's, count once. */
const memory = (ids) => ids.reduce((sum, id) => sum + Number(/^Pss: +(\d+)/m.exec(read(`/proc/${id}/smaps_rollup`))?.[1] ?? 0), 0) / 1024;
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/** The title and the decimals of each figure of a run. */
const COLUMNS = [
  ['median wait, ms', 1],
  ['all waits, s', 2],
  ['suite, s', 1],
  ['peak memory, MiB', 0],
  ['requests to the network', 0],
];

/** Runs the suite once, from the start of its nodes. */
async function measure(chain, [name, startNodes, isolation]) {
  const [port, waits, loaded, others] = [await freePorts(1), join(folder, 'waits'), join(folder, 'loaded'), children()];
  for (const file of [waits, loaded]) writeFileSync(file, '');
  const [begun, asked] = [performance.now(), chain.requests?.()];
  const stop = await startNodes(chain.options, port);
  const startMs = performance.now() - begun;
  const bench = { url: `http://127.0.0.1:${port}`, isolation, waits, loaded, workers: WORKERS, ...chain.test };
  const env = { ...process.env, BENCH: JSON.stringify(bench) };
  const limits = ['--bail=1', '--testTimeout=60000', '--hookTimeout=60000', `--maxWorkers=${WORKERS}`];
  const vitest = start(process.execPath, [join(root, 'tests/recipes/node_modules/vitest/vitest.mjs'), 'run', ...limits], { cwd: suite, env });
  others.push(`${vitest.child.pid}`);
  let peak = 0;
  const sample = () => (peak = Math.max(peak, memory(children().filter((id) => !others.includes(id)))));
  const sampling = setInterval(sample, 250);
  const { code } = await vitest.ended;
  const seconds = (performance.now() - begun) / 1000;
  clearInterval(sampling);
  sample();
  await stop();
  assert.equal(code, 0, `${name}: ${vitest.output}`);
  console.error(`${name}: ${seconds.toFixed(1)} s`);
  const times = readFileSync(waits, 'utf8').trim().split('\n').map(Number);
  assert.equal(times.length, 64);
  const figures = [median(times), times.reduce((sum, ms) => sum + ms, startMs) / 1000, seconds, peak];
  return chain.requests ? [...figures, chain.requests() - asked] : figures;
}

/** Runs the arrangements in turns, and prints their medians. */
async function table(title, chain) {
  const runs = ARRANGEMENTS.map(() => []);
  for (let round = 0; round < rounds; round += 1) {
    for (const [index, arrangement] of ARRANGEMENTS.entries()) runs[index].push(await measure(chain, arrangement));
  }
  const columns = COLUMNS.slice(0, runs[0][0].length);
  const medians = runs.map((results) => columns.map((_, column) => median(results.map((result) => result[column]))));
  const line = (name, cell) => console.log(`| ${name} | ${columns.map(cell).join(' | ')} |`);
  console.log();
  line(title, ([name]) => name);
  line('---', () => '--:');
  for (const [index, [name]] of ARRANGEMENTS.entries()) line(name, ([, digits], column) => medians[index][column].toFixed(digits));
  const [own, anvil] = [medians[0], medians.at(-1)];
  line('anvil / `branch_create`', (_, column) => (own[column] > 0 ? `${(anvil[column] / own[column]).toFixed(1)} ×` : '-'));
}

/** Fills a program's cache of a fork. The suite cannot: anvil's `evm_revert` drops what it has fetched since the snapshot. */
async function warm({ options, test }, startNodes) {
  const port = await freePorts(1);
  const [stop, url] = [await startNodes(options, port), `http://127.0.0.1:${port}/1`];
  await rpc(url, 'eth_sendTransactionSync', [{ from: test.owner, to: test.router, gas: '0x100000' }]);
  await stop();
}

await table('20 contracts, 200 transactions', await fixture(folder));
const fork = await network();
for (const startNodes of [startPraline, startAnvils]) await warm(fork, startNodes);
await table('a fork 50 ms away, warm caches, a swap', fork);
await fork.stop();
