// Undecided lines count against a gate, unless a flag leaves them out.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { id } from 'ethers';
import { praline } from '../../clients/lib/serve.mjs';
import { startNode, temporary } from '../node.mjs';
import { compile, publicationOf } from './build.mjs';

const SET = { file: join(import.meta.dirname, 'Idle.sol'), solc: 'solc', created: [] };
/** The optimizer removes the condition with its body, so nothing shows whether line 5 has run. */
const SOURCES = {
  'Idle.sol': `contract Idle {
    uint256 total;
    function add() external {
      if (block.number > 100) {
        uint256 unused = 2;
      }
      total += 1;
    }
  }`,
};

async function measured(t, ...flags) {
  const output = await compile(SET, SOURCES, { optimizer: { enabled: true }, viaIR: true });
  const publication = publicationOf(output, SOURCES);
  const cwd = temporary(t);
  const node = await startNode(t, ['--nodes', '1', '--coverage=', ...flags], { cwd });
  await node.call('cluster_publish', publication);
  const [from] = await node.call('eth_accounts');
  const creation = { from, data: publication.contracts[0].bytecode };
  const { contractAddress: to } = await node.call('eth_sendTransactionSync', creation);
  await node.call('eth_sendTransactionSync', { from, to, data: id('add()').slice(0, 10) });
  const coverage = (...words) =>
    promisify(execFile)(praline, ['coverage', '--url', node.url, ...words], { cwd });
  return { ...node, coverage };
}

test('an undecided line counts as not run, and is told from a missed one', async (t) => {
  const { call, coverage } = await measured(t);
  const [{ lines }] = (await call('cluster_coverage')).files;
  assert.deepEqual(
    lines.find(({ line }) => line === 5),
    { line: 5, hits: 0, undecided: true },
  );
  assert.match(await call('debug_coverage'), /^DA:5,0$[^]*^LF:4$/m);
  await assert.rejects(coverage('--min', '90'), {
    code: 1,
    stdout: /UNDECIDED LINES\n[^]*Counted as not run/,
    stderr: /below the minimum of 90 %, because undecided lines count as not run/,
  });

  const { stdout } = await coverage('--min', '100', '--skip-undecided');
  assert.match(stdout, /BRANCHES\n[^]*Left out/);
});

test('the node’s flag leaves undecided lines out of all reports', async (t) => {
  const { call, coverage } = await measured(t, '--skip-undecided');
  assert.doesNotMatch(await call('debug_coverage'), /^DA:5,/m);
  assert.match(await call('debug_coverage', { skipUndecided: false }), /^DA:5,0$/m);
  assert.match((await coverage('--min', '100')).stdout, /total +100\.0 %/);
});
