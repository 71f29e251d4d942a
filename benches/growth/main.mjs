// Measures how the cost of requests grows with the chain, prints Markdown tables, and fails if a floor is missed.
//
//   PRALINE=PROGRAM node benches/growth/main.mjs [--quick] [SCENE…]
//
// `--quick` takes a fifth of each size. The scenes are those of scenes.mjs, and `served`.
//
// Each scene fills two nodes, one with ten times as much as the other. Times are the CPU time of the node's process. A request
// for one item is repeated on both in turn, and its median counts; so the first one, which fills a cache, and the archive's
// write of each second do not. A miss is measured once more. Filling counts with all of that.

import { parseArgs } from 'node:util';
import { Node } from './node.mjs';
import { scenes } from './scenes.mjs';
import { readsWhileMining } from './served.mjs';

/** The floors: how many times as much an item and a walk may cost at ten times the size, and the p99 of a read. */
const [ITEM_MAX, WALK_MAX, READ_MS_MAX] = [2, 20, 300];
/** A request is timed in so many turns of so many calls. More would change the size of a small scene. */
const [TURNS, CALLS] = [9, 5];
const MINED_BLOCKS = 100_000;

const { values, positionals } = parseArgs({ options: { quick: { type: 'boolean' } }, allowPositionals: true });
const names = [...scenes.map((scene) => scene.name), 'served'];
if (positionals.some((name) => !names.includes(name))) {
  console.error(`the scenes are ${names.join(', ')}`);
  process.exit(2);
}
const chosen = positionals.length > 0 ? positionals : names;
const scaled = (/** @type {number} */ size) => (values.quick ? Math.ceil(size / 50) * 10 : size);
const count = (/** @type {number} */ number) => number.toLocaleString('en');
const time = (/** @type {number} */ ms) => (ms >= 100 ? count(Math.round(ms)) : ms.toPrecision(2));
/** @type {string[]} */
const missed = [];

/**
 * Returns the CPU time of some work.
 * @param {Node} node
 * @param {() => Promise<unknown>} work
 */
async function cost(node, work) {
  const before = node.cpuMs();
  await work();
  return node.cpuMs() - before;
}

/**
 * Returns the median cost of a request on each node.
 * @param {Node[]} nodes
 * @param {(() => Promise<unknown>)[]} requests One for each node.
 */
async function medians(nodes, requests) {
  /** @type {number[][]} */
  const samples = nodes.map(() => []);
  for (let turn = 0; turn < TURNS; turn += 1) {
    for (const [index, node] of nodes.entries()) {
      const all = await cost(node, async () => {
        for (let done = 0; done < CALLS; done += 1) await requests[index]();
      });
      samples[index].push(all / CALLS);
    }
  }
  return samples.map((list) => list.sort((one, other) => one - other)[Math.floor(TURNS / 2)]);
}

/** @param {import('./scenes.mjs').Scene} scene */
async function measure(scene) {
  const sizes = [scaled(scene.size), 10 * scaled(scene.size)];
  const title = `${sizes.map(count).join(' and ')} ${scene.unit}`;
  const row = (/** @type {string} */ name, /** @type {number[]} */ [usual, tenfold], /** @type {number} */ most) => {
    const holds = tenfold <= most * usual;
    if (!holds) missed.push(`${title}: ${name}`);
    console.log(`| ${name} | ${time(usual)} | ${time(tenfold)} | ${(tenfold / usual).toFixed(1)} | ${most}${holds ? '' : ', **missed**'} |`);
  };
  const network = scene.forks ? await Node.start() : undefined;
  const flags = [...(scene.flags ?? []), ...(network ? ['--fork-url', network.url, '--no-storage-caching'] : [])];
  const nodes = [await Node.start(flags), await Node.start(flags)];
  console.log(`| **${title}** | | | | |`);

  /** @type {import('./scenes.mjs').Requests[]} */
  const filled = [];
  const fill = (/** @type {number} */ index) =>
    cost(nodes[index], async () => {
      filled.push(await scene.fill(nodes[index], sizes[index]));
      await nodes[index].rest();
    });
  row('making them', [await fill(0), await fill(1)], WALK_MAX);
  for (const name of Object.keys(filled[0].items ?? {})) {
    const requests = filled.flatMap(({ items }) => items?.[name] ?? []);
    let times = await medians(nodes, requests);
    if (times[1] > ITEM_MAX * times[0]) {
      // One large write of the archive can outlast all turns.
      await nodes[1].rest();
      times = await medians(nodes, requests);
    }
    row(name, times, ITEM_MAX);
  }
  if (filled[0].walks) await Promise.all(nodes.map((node) => node.rest()));
  for (const name of Object.keys(filled[0].walks ?? {})) {
    const [usual, tenfold] = filled.flatMap(({ walks }) => walks?.[name] ?? []);
    row(name, [await cost(nodes[0], usual), await cost(nodes[1], tenfold)], WALK_MAX);
  }
  await Promise.all([...nodes, network].map((node) => node?.stop()));
}

const wanted = scenes.filter((scene) => chosen.includes(scene.name));
if (wanted.length > 0) console.log('| CPU, ms | usual | tenfold | ratio | at most |\n| --- | --: | --: | --: | --: |');
for (const scene of wanted) await measure(scene);

if (chosen.includes('served')) {
  const blocks = scaled(MINED_BLOCKS);
  console.log(`\n| a read during \`anvil_mine\` of ${count(blocks)} blocks, ms | p50 | p99 | longest | p99 at most |`);
  console.log('| --- | --: | --: | --: | --: |');
  for (const [name, target] of /** @type {const} */ ([['3 nodes', 'three-in-one'], ['3 processes', 'three']])) {
    const { p50, p99, longest } = await readsWhileMining(target, blocks);
    const holds = p99 <= READ_MS_MAX;
    if (!holds) missed.push(`reads while ${name} mine`);
    console.log(`| ${name} | ${[p50, p99, longest].map(time).join(' | ')} | ${READ_MS_MAX}${holds ? '' : ', **missed**'} |`);
  }
}

for (const name of missed) console.error(`missed: ${name}`);
process.exit(missed.length > 0 ? 1 : 0);
