// Compares `--like hardhat`, `anvil` and `ganache` with those nodes, in seeded sequences of cheats and transactions. Each
// difference must be in the table of edge-cases.md, and each row of it must still be a difference.
//
//   node tests/projects/alone.mjs like/test.mjs
//
// PRALINE_LIKE_SEEDS=FROM..TO runs other, longer sequences. Needs `scripts/npm_install.sh` for this directory and for tests/clients.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { root } from '../../clients/lib/serve.mjs';
import { OF_RESPONSE, compare, endsSequence, shrink } from './compare.mjs';
import { PEERS, methodsOf, send, withPair } from './nodes.mjs';
import { CHEATS, TRANSACTIONS, methodOf, sequenceOf, stories } from './steps.mjs';

const SEEDS = process.env.PRALINE_LIKE_SEEDS?.split('..').map(Number);
const page = (name) => readFileSync(join(root, 'docs', name), 'utf8');
const METHODS = [...page('rpc.md').matchAll(/^\| `((?:evm|hardhat)_\w+)`/gm)].map(([, method]) => method);

/** The rows of the table. In `steps`, a method without parameters stands for each of its steps. */
const KNOWN = [...page('../tests/projects/like/edge-cases.md').matchAll(/^\| (hardhat|anvil|ganache) \| (`.*?) \| (\w+) \|/gm)].flatMap(([, name, cell, aspect]) =>
  cell.split('; ').map((input) => ({ name, aspect, steps: [...input.matchAll(/`(.*?)`/g)].map(([, step]) => step) })),
);

/** anvil's first block has another base fee, which would part the balances. */
const PAUSES = { hardhat: 'evm_setAutomine(false)', anvil: 'evm_setAutomine(false) hardhat_setNextBlockBaseFeePerGas("0x100000")', ganache: 'miner_stop()' };

const fits = (pattern, step) => pattern === step || pattern === methodOf(step);

/** Returns whether a row's steps are among those of a difference, in order. A response belongs to the last step. */
function explains(row, { steps, aspect }) {
  const found = steps.reduce((count, step) => count + Number(fits(row.steps[count], step)), 0);
  const isOfLast = ![...OF_RESPONSE, 'accepted'].includes(aspect) || fits(row.steps.at(-1), steps.at(-1));
  return row.aspect === aspect && found === row.steps.length && isOfLast;
}

const describeDifference = ({ steps, aspect, peer, praline }) => `${steps.join(' ')}: ${aspect} is ${JSON.stringify(peer)}, in Praline ${JSON.stringify(praline)}`;

for (const name of Object.keys(PEERS)) {
  describe(`--like ${name}`, () => {
    const rows = KNOWN.filter((row) => row.name === name);
    const isNew = (difference) => !rows.some((row) => explains(row, difference));

    test('sequences differ only as the manual says', async (t) => {
      const methods = await methodsOf(name, [...new Set([...METHODS, ...CHEATS.map(methodOf)])]);
      const cheats = CHEATS.filter((step) => methods.includes(methodOf(step)));
      assert.deepEqual([...new Set(cheats.map(methodOf))].sort(), methods.sort(), 'each method has a step');
      assert.ok(methods.includes('evm_mine'));
      const [from, to] = SEEDS ?? [0, cheats.length];
      // A step that is known to part the chains would cut most sequences short.
      const further = cheats.filter((step) => !rows.some((row) => endsSequence(row.aspect) && explains(row, { ...row, steps: [step] })));
      const [found, reports] = [[], []];
      let compared = 0;
      for (let seed = from; seed < to; seed++) {
        const { differences, count } = await compare(name, sequenceOf(seed, cheats, further, SEEDS ? 30 : 10));
        compared += count;
        const isUnseen = (difference) => isNew(difference) && !found.some((row) => explains(row, difference));
        for (const difference of differences) {
          if (!isUnseen(difference)) continue;
          const least = await shrink(name, difference, isUnseen);
          found.push(least);
          reports.push(`seed ${seed}: ${describeDifference(least)}`);
        }
      }
      t.diagnostic(`${compared} steps of ${methods.length} methods`);
      assert.ok(reports.length === 0, reports.join('\n'));
    });

    test('filters, replacements, fees, receipts and calls differ only as the manual says', async () => {
      const reports = [];
      for (const story of stories(PAUSES[name])) {
        reports.push(...(await compare(name, story)).differences.filter(isNew).map(describeDifference));
      }
      assert.ok(reports.length === 0, reports.join('\n'));
    });

    test('each difference of the manual exists', async () => {
      const gone = [];
      for (const row of rows) {
        const steps = row.steps.map((pattern) => [...CHEATS, ...TRANSACTIONS].find((step) => fits(pattern, step)) ?? pattern);
        if (!(await compare(name, steps)).differences.some((difference) => explains(row, difference))) gone.push(row);
      }
      assert.deepEqual(gone, []);
    });
  });
}

// Hardhat cannot be asked for its interval, so the blocks of one that is short in milliseconds show the unit.
test('--like hardhat: the unit of an interval', (t) =>
  withPair('hardhat', async ([peer, ours]) => {
    await send(peer, ['evm_setIntervalMining', 100]);
    while (Number((await send(peer, ['eth_blockNumber']))[0].result) < 10) await setTimeout(50, null, { signal: t.signal });
    await send(peer, ['evm_setIntervalMining', 0]);
    await send(ours, ['evm_setIntervalMining', 600_000]);
    const [{ result: seconds }] = await send(ours, ['anvil_getIntervalMining']);
    assert.equal(seconds, 600);
  }));
