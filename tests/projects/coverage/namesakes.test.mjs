// A project with namesakes and its copy with unique names must give the same reports and the same
// explanations.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Interface } from 'ethers';
import { startNode, temporary } from '../node.mjs';
import { compile, publicationOf } from './build.mjs';
import { REMAPPINGS, shared, sourcesWith } from './namesakes.mjs';

const SET = {
  file: join(import.meta.dirname, 'Main.sol'),
  solc: 'solc',
  created: ['src/Main.sol'],
};
const OPTIMIZED = { optimizer: { enabled: true } };
const BUILDS = { plain: {}, optimizer: OPTIMIZED, viaIR: { ...OPTIMIZED, viaIR: true } };

/** Each round has a report of its own, and calls only one of two namesakes. */
const ROUNDS = [
  { firstClamp: [1] },
  { secondClamp: [30] },
  { firstTouch: [1, 2, 3], firstSum: [2], weighs: [1] },
  { secondTouch: [1, 21, 20, 2], weighsFirst: [1] },
  { firstRefuse: [1, 10, 5000], firstClosed: [0] },
  { secondRefuse: [1, 20, 5000] },
  { both: [1, 0, 5, 6] },
  { stored: [1, 2, 3, 4, 5] },
];

const summaryOf = ({ path, lines, functions, branches }) => ({
  path,
  lines,
  functions: functions.map(({ line, hits, undecided }) => ({ line, hits, undecided })),
  branches,
});

async function outcomesOf(t, sources, settings) {
  const output = await compile(SET, sources, { ...settings, remappings: REMAPPINGS });
  const publication = publicationOf(output, sources);
  const [{ abi, bytecode }] = publication.contracts;
  const flags = ['--nodes', '1', '--no-artifacts', '--coverage='];
  const { call } = await startNode(t, flags, { cwd: temporary(t) });
  await call('cluster_publish', publication);
  const [from] = await call('eth_accounts');
  const { contractAddress: to } = await call('eth_sendTransactionSync', { from, data: bytecode });

  const outcomes = [];
  for (const round of ROUNDS) {
    const explanations = [];
    for (const [name, values] of Object.entries(round)) {
      for (const value of values) {
        const data = new Interface(abi).encodeFunctionData(name, [value]);
        const receipt = await call('eth_sendTransactionSync', { from, to, data, gas: '0xfffff' });
        const trace = await call('debug_stackTrace', receipt.transactionHash);
        if (trace) explanations.push(shared(trace.explanation).replaceAll(/ +/g, ' '));
      }
    }
    const { files } = await call('cluster_coverage', { include: ['dependencies'], reset: true });
    outcomes.push({ explanations, files: files.map(summaryOf) });
  }
  return outcomes;
}

for (const [build, settings] of Object.entries(BUILDS)) {
  test(`namesakes change no report and no explanation: ${build}`, async (t) => {
    const expected = await outcomesOf(t, sourcesWith(String), settings);
    const actual = await outcomesOf(t, sourcesWith(shared), settings);
    for (const [index, round] of ROUNDS.entries())
      assert.deepEqual(actual[index], expected[index], JSON.stringify(round));

    // Both copies have the aliases, so a comparison cannot show that those are followed.
    const texts = actual.flatMap(({ explanations }) => explanations).join('\n');
    if (process.env.PRALINE_COVERAGE_SHOW) t.diagnostic(texts);
    assert.match(texts, /at refuse \(lib\/b\/src\/Lib\.sol:31\)\n[^]*?at Vault\.secondRefuse/);
    assert.match(texts, /Bad\(value: Account 0\)\n at Vault\.both \(src\/Main\.sol:29\)/);
    assert.match(texts, /bState State\.Draft|bState Draft/);

    // The first round calls nothing of `b`. Its operator, before line 18, could run anywhere.
    const { lines } = actual[0].files.find(({ path }) => path === 'lib/b/src/Lib.sol');
    const notMissed = lines.filter(
      ({ line, hits, undecided }) => line >= 18 && (hits || undecided),
    );
    assert.deepEqual([lines.length, notMissed], [27, []]);
  });
}
