// Measures a vitest suite of 64 tests in eight workers, each test on a clean chain, and prints Markdown tables.
//
//   node tests/recipes/bench/run.mjs [ROUNDS]
//
// anvil runs behind prool, a process for each worker. Every arrangement has a round that is not counted, which fills the
// caches of forks. A figure is the median of the rounds. Linux only, for the memory. PRALINE: the program.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { foundry, freePorts, praline, root, start } from '../../clients/lib/serve.mjs';
import { fixture, network } from './chains.mjs';

// prool 0.2 wants Node 22 for this one function.
Promise.withResolvers ??= () => {
  const made = {};
  made.promise = new Promise((resolve, reject) => Object.assign(made, { resolve, reject }));
  return made;
};
const { Instance, Server } = await import('prool');

const WORKERS = 8;
const rounds = Number(process.argv[2] ?? 5);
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
  ['anvil, a process for each test', startAnvils, 'instance'],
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

/** Runs the suite once, from the start of its nodes. */
async function measure(chain, startNodes, isolation) {
  const [port, waits, others] = [await freePorts(1), join(folder, 'waits'), children()];
  writeFileSync(waits, '');
  const begun = performance.now();
  const stop = await startNodes(chain.options, port);
  const startMs = performance.now() - begun;
  const env = { ...process.env, BENCH: JSON.stringify({ url: `http://127.0.0.1:${port}`, isolation, waits, ...chain.test }) };
  const limits = ['--testTimeout=120000', '--hookTimeout=120000', `--maxWorkers=${WORKERS}`];
  const vitest = start(process.execPath, [join(root, 'tests/recipes/node_modules/vitest/vitest.mjs'), 'run', ...limits], { cwd: suite, env });
  others.push(`${vitest.child.pid}`);
  let peak = 0;
  const sampling = setInterval(() => (peak = Math.max(peak, memory(children().filter((id) => !others.includes(id))))), 100);
  const { code } = await vitest.ended;
  const seconds = (performance.now() - begun) / 1000;
  clearInterval(sampling);
  await stop();
  assert.equal(code, 0, vitest.output);
  const times = readFileSync(waits, 'utf8').trim().split('\n').map(Number);
  assert.equal(times.length, 64);
  return [median(times), times.reduce((sum, ms) => sum + ms, startMs) / 1000, seconds, peak];
}

for (const [title, make] of [['20 contracts, 200 transactions', fixture], ['a fork 50 ms away, a swap', network]]) {
  const chain = await make(folder);
  const results = ARRANGEMENTS.map(() => []);
  for (let round = 0; round <= rounds; round += 1) {
    for (const [index, [, startNodes, isolation]] of ARRANGEMENTS.entries()) {
      const result = await measure(chain, startNodes, isolation);
      if (round > 0) results[index].push(result);
    }
  }
  await chain.stop();
  console.log(`\n| ${title} | median wait, ms | all waits, s | suite, s | peak memory, MiB |\n| --- | --: | --: | --: | --: |`);
  for (const [index, [name]] of ARRANGEMENTS.entries()) {
    const figures = [1, 2, 1, 0].map((digits, column) => median(results[index].map((result) => result[column])).toFixed(digits));
    console.log(`| ${name} | ${figures.join(' | ')} |`);
  }
}
