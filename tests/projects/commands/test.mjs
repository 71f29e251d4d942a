// Starts the real tools and Praline with generated command lines, and compares their chains.
// PRALINE_COMMAND_LINES=all runs all seeds instead of the first few.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { rpc } from '../../clients/lib/nodes.mjs';
import { root } from '../../clients/lib/serve.mjs';
import { program } from '../like/nodes.mjs';
import { RULES, isBroken, unexplained } from './differences.mjs';
import { GROUPS, NOT_GENERATED } from './flags.mjs';
import { drawLine } from './lines.mjs';
import { ORIGINALS, chainOf, flagsOf, likenessOf } from './tools.mjs';

/** The number of compared lines for each tool: a few, and all. */
const COUNTS = { anvil: [8, 130], ganache: [2, 90], 'ganache-6': [2, 70], hardhat: [1, 10] };

const upstream = await program(ORIGINALS.anvil[0], [
  '--chain-id=777',
  '--hardfork=shanghai',
  '--timestamp=1700000000',
  '--mnemonic-seed-unsafe=1',
]);
after(upstream.stop);
await rpc(upstream.url, 'anvil_mine', [10, 1]);

for (const [tool, [few, all]] of Object.entries(COUNTS)) {
  test(`what starts on ${tool} gives the same chain on Praline`, async () => {
    const spellings = flagsOf(tool);
    const known = [...GROUPS[tool], NOT_GENERATED]
      .flatMap(Object.keys)
      .flatMap((key) => key.split(' '));
    assert.ok(spellings.length > 10);
    assert.deepEqual(
      spellings.filter((names) => !names.some((name) => known.includes(name))),
      [],
    );

    const [wanted, found] = [process.env.PRALINE_COMMAND_LINES === 'all' ? all : few, []];
    for (let seed = 0, compared = 0; compared < wanted; seed++) {
      assert.ok(seed < 10 + 3 * wanted, 'the original refuses most lines');
      const line = drawLine(tool, spellings, seed);
      const typed = {
        ...line,
        words: line.words.map((word) => word.replace('UPSTREAM', upstream.url)),
      };
      const theirs = await chainOf(tool, ORIGINALS[tool], typed);
      if (isBroken(tool, line, theirs)) continue;
      compared++;
      const ours = await chainOf(tool, likenessOf(tool), typed);
      for (const difference of unexplained(tool, line, ours, theirs)) {
        found.push(`seed ${seed}, ${line.words.join(' ')}: ${difference}`);
      }
    }
    assert.equal(found.length, 0, found.join('\n'));
  });
}

test('the manual explains each difference', () => {
  const page = readFileSync(join(root, 'docs/differences.md'), 'utf8');
  for (const [row] of RULES) assert.ok(page.includes(`| ${row}`), row);
});
