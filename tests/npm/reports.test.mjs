// `coverage` and `gasReport`, with the options of `contracts`.

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { api, project, quiet } from './project.mjs';

const compiled = fileURLToPath(new URL('../contracts/compiled', import.meta.url));
const { bytecode } = JSON.parse(readFileSync(join(compiled, 'out/Tally.sol/Tally.json'), 'utf8'));

/**
 * Deploys the contract through the first provider, and calls `add()` through each.
 * @param {import('../../src/npm/index.cjs').Provider[]} providers
 */
async function use(providers) {
  const [from] = await providers[0].send('eth_accounts');
  const hash = await providers[0].send('eth_sendTransaction', [{ from, data: bytecode.object }]);
  const { contractAddress: to } = await providers[0].send('eth_getTransactionReceipt', [hash]);
  for (const provider of providers) await provider.send('eth_sendTransaction', [{ from, to, data: '0x4f2be91f' }]);
}

/** @param {import('../../src/npm/index.cjs').FunctionGas[]} rows */
const callsOf = (rows) => Object.fromEntries(rows.map((row) => [`${row.contract}.${row.function}`, row.calls]));

test('a provider reports coverage and gas, and without a path writes no file', async (t) => {
  process.chdir(mkdtempSync(join(project, 'reports-')));
  const node = api.provider({ ...quiet, contracts: { artifacts: compiled, coverage: true, gasReport: true } });
  t.after(() => node.disconnect());
  await use([node, node]);
  assert.match(await node.coverage({ reset: true, include: ['tests'] }), /^DA:8,2$/m);
  assert.match(await node.coverage(), /^DA:8,0$/m);
  assert.deepEqual(callsOf(await node.gasReport({ reset: true })), { 'Tally.deployment': 1, 'Tally.add()': 2 });
  assert.deepEqual(await node.gasReport(), []);
  await node.disconnect();
  assert.deepEqual(['lcov.info', 'gas-report.json'].filter(existsSync), []);
});

test('a report needs its option', async (t) => {
  const node = api.provider({ ...quiet, contracts: { coverage: false } });
  t.after(() => node.disconnect());
  await assert.rejects(node.coverage(), /--coverage/);
  assert.throws(() => api.provider({ contracts: { gasReport: 1 } }), { option: 'contracts.gasReport' });
});

test("a cluster measures the project around the working directory, and writes all nodes' sums at its end", async () => {
  process.chdir(compiled);
  const [coverage, gasReport] = ['lcov.info', 'gas.json'].map((name) => join(project, 'cluster-reports', name));
  const cluster = await api.cluster({ contracts: { coverage, gasReport } });
  await use([...cluster.providers]).finally(() => cluster.close());
  assert.match(readFileSync(coverage, 'utf8'), /^DA:8,3$/m);
  assert.equal(callsOf(JSON.parse(readFileSync(gasReport, 'utf8')))['Tally.add()'], 3);
});
