// Compares each `--like` with its real node, in seeded sequences. Each difference must be in the
// table of edge-cases.md, and each row of it must still be a difference.
//
//   node tests/projects/alone.mjs like/test.mjs
//
// PRALINE_LIKE_NODES=ganache,anvil  runs only these nodes.
// PRALINE_LIKE_SEEDS=FROM..TO       runs other seeds, without TO, and longer sequences of cheats.
// PRALINE_LIKE_STEPS='STEP STEP'    runs this in place of the mixed sequences.
// PRALINE_LIKE_CONTROL=1            compares each real node with itself, to find what is random.
//
// Put --test-name-pattern=mixed before the file to run only the mixed sequences. The test needs
// `scripts/npm_install.sh` for this directory and for tests/clients.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { root } from '../../clients/lib/serve.mjs';
import { OF_RESPONSE, compare, endsSequence, shrink } from './compare.mjs';
import { IS_CONTROL, PEERS, methodsOf, send, withPair } from './nodes.mjs';
import { CHEATS, MIXED, TRANSACTIONS, methodOf, mixOf, sequenceOf, stories } from './steps.mjs';

const SEEDS = process.env.PRALINE_LIKE_SEEDS?.split('..').map(Number);
const STEPS = process.env.PRALINE_LIKE_STEPS?.split(' ');
const NODES = process.env.PRALINE_LIKE_NODES?.split(',') ?? Object.keys(PEERS);
const page = (name) => readFileSync(join(root, 'docs', name), 'utf8');
const METHODS = [...page('rpc.md').matchAll(/^\| `((?:evm|hardhat)_\w+)`/gm)].map(([, method]) => method);

/** The rows of the table. In `steps`, a method without parameters stands for each of its steps. */
const KNOWN = [...page('../tests/projects/like/edge-cases.md').matchAll(/^\| (hardhat|anvil|ganache|ganache-6) \| (`.*?) \| (\w+) \|/gm)].flatMap(([, name, cell, aspect]) =>
  cell.split('; ').map((input) => ({ name, aspect, steps: [...input.matchAll(/`(.*?)`/g)].map(([, step]) => step) })),
);

/** anvil's first block has another base fee, which would part the balances. */
const PAUSES = { hardhat: 'evm_setAutomine(false)', anvil: 'evm_setAutomine(false) hardhat_setNextBlockBaseFeePerGas("0x100000")', ganache: 'miner_stop()', 'ganache-6': 'miner_stop()' };

/** Shrinking is slow, and one fault often shows in many ways. */
const MOST_REPORTS = 6;

/** A row that parts the chains hides all later steps, so this share of the steps must remain. */
const LEAST_SHARE = 0.8;

/** Steps that run into a bug of the real node. edge-cases.md gives the reasons. */
const BROKEN = { 'ganache-6': /PendingTransaction|evm_increaseTime\("|evm_mine\(\{/ };
const isSound = (name, step) => !BROKEN[name]?.test(step);

const fits = (pattern, step) => pattern === step || pattern === methodOf(step);

/** Returns whether a row's steps are among those of a difference, in order. A response belongs to the last step. */
function explains(row, { steps, aspect }) {
  const found = steps.reduce((count, step) => count + Number(fits(row.steps[count], step)), 0);
  const isOfLast = ![...OF_RESPONSE, 'accepted'].includes(aspect) || fits(row.steps.at(-1), steps.at(-1));
  return row.aspect === aspect && found === row.steps.length && isOfLast;
}

const describeDifference = ({ steps, aspect, peer, praline }) => `${steps.join(' ')}: ${aspect} is ${JSON.stringify(peer)}, in Praline ${JSON.stringify(praline)}`;

const seedsOf = ([from, to]) => Array.from({ length: to - from }, (_, index) => from + index);

/** Compares the sequence of each seed, and fails with the shortest form of each new difference. */
async function check(t, name, isNew, seeds, stepsOf) {
  const [found, reports] = [[], []];
  const isUnseen = (difference) => isNew(difference) && !found.some((row) => explains(row, difference));
  let [compared, planned, cut] = [0, 0, 0];
  for (const seed of seeds) {
    const steps = stepsOf(seed);
    const { differences, count } = await compare(name, steps);
    compared += count;
    planned += steps.length + 1;
    cut += Number(count <= steps.length);
    for (const difference of differences) {
      if (reports.length === MOST_REPORTS || !isUnseen(difference)) continue;
      const least = await shrink(name, difference, isUnseen);
      found.push({ ...least, steps: least.steps.map(methodOf) });
      reports.push(`seed ${seed}: ${describeDifference(least)}`);
    }
    if (reports.length === MOST_REPORTS) break;
  }
  t.diagnostic(`${compared} of ${planned} steps compared, ${cut} of ${seeds.length} sequences cut short`);
  assert.ok(compared > 0, 'PRALINE_LIKE_SEEDS must be FROM..TO, with FROM below TO');
  assert.ok(reports.length === 0, reports.join('\n'));
  if (!SEEDS && !STEPS) assert.ok(compared >= LEAST_SHARE * planned, 'known differences cut too many sequences short');
}

for (const name of NODES) {
  assert.ok(name in PEERS, `PRALINE_LIKE_NODES: ${name} is not one of ${Object.keys(PEERS)}`);
  describe(`--like ${name}`, () => {
    const rows = KNOWN.filter((row) => row.name === name);
    const isNew = (difference) => !rows.some((row) => explains(row, difference));

    test('sequences differ only as the manual says', async (t) => {
      const methods = await methodsOf(name, [...new Set([...METHODS, ...CHEATS.map(methodOf)])]);
      const cheats = CHEATS.filter((step) => isSound(name, step) && methods.includes(methodOf(step)));
      assert.deepEqual([...new Set(cheats.map(methodOf))].sort(), methods.sort(), 'each method has a step');
      assert.ok(methods.includes('evm_mine'));
      // A step that is known to part the chains would cut most sequences short.
      const further = cheats.filter((step) => !rows.some((row) => endsSequence(row.aspect, step) && explains(row, { ...row, steps: [step] })));
      await check(t, name, isNew, seedsOf(SEEDS ?? [0, cheats.length]), (seed) => sequenceOf(seed, cheats, further, SEEDS ? 30 : 10));
    });

    test('mixed sequences give the same ids, results and events', async (t) => {
      const methods = await methodsOf(name, [...new Set(CHEATS.map(methodOf))]);
      const isPossible = (step) => isSound(name, step) && (step.startsWith('eth_') || methods.includes(methodOf(step)));
      await check(t, name, isNew, seedsOf(SEEDS ?? [0, STEPS ? 1 : 6]), (seed) => STEPS ?? mixOf(seed, isPossible, 40));
    });

    test('filters, replacements, fees, receipts and calls differ only as the manual says', async () => {
      const reports = [];
      for (const story of stories(PAUSES[name]).filter((steps) => steps.every((step) => isSound(name, step)))) {
        reports.push(...(await compare(name, story)).differences.filter(isNew).map(describeDifference));
      }
      assert.ok(reports.length === 0, reports.join('\n'));
    });

    test('each difference of the manual exists', { skip: IS_CONTROL }, async () => {
      const gone = [];
      for (const row of rows) {
        const steps = row.steps.map((pattern) => [...CHEATS, ...TRANSACTIONS, ...MIXED].find((step) => fits(pattern, step)) ?? pattern);
        if (!(await compare(name, steps)).differences.some((difference) => explains(row, difference))) gone.push(row);
      }
      assert.deepEqual(gone, []);
    });
  });
}

// Hardhat cannot be asked for its interval, so the blocks of one that is short in milliseconds show the unit.
test('--like hardhat: the unit of an interval', { skip: IS_CONTROL || !NODES.includes('hardhat') }, (t) =>
  withPair('hardhat', async ([peer, ours]) => {
    await send(peer, ['evm_setIntervalMining', 100]);
    while (Number((await send(peer, ['eth_blockNumber']))[0].result) < 10) await setTimeout(50, null, { signal: t.signal });
    await send(peer, ['evm_setIntervalMining', 0]);
    await send(ours, ['evm_setIntervalMining', 600_000]);
    const [{ result: seconds }] = await send(ours, ['anvil_getIntervalMining']);
    assert.equal(seconds, 600);
  }));
