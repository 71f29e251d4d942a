// A helper contract turns a failed call into the zero address, which its caller refuses.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { concat, id, zeroPadBytes } from 'ethers';
import { compile, publicationOf, sourcesOf } from '../coverage/build.mjs';
import { startNode, temporary } from '../node.mjs';

const SET = { file: join(import.meta.dirname, 'why/Helpers.sol'), solc: 'solc', created: [] };
const OPTIMIZED = { optimizer: { enabled: true } };
const BUILDS = { plain: {}, optimizer: OPTIMIZED, viaIR: { ...OPTIMIZED, viaIR: true } };
const CAUSED = [
  'overwrites',
  'keeps',
  'multiplies',
  'returnsEarly',
  'chooses',
  'decodes',
  'catches',
  'creates',
];
const UNRELATED = ['ignores', 'decidesLater'];

const selectorOf = (signature) => id(signature).slice(0, 10);

for (const [build, settings] of Object.entries(BUILDS)) {
  test(`the failed call behind a zero address is named: ${build}`, async (t) => {
    const sources = sourcesOf(SET.file);
    const publication = publicationOf(await compile(SET, sources, settings), sources);
    const { call } = await startNode(t, ['--nodes', '1', '--no-artifacts'], { cwd: temporary(t) });
    const [from] = await call('eth_accounts');
    const { bytecode } = publication.contracts.find(({ name }) => name === 'Entry');
    const { contractAddress: to } = await call('eth_sendTransactionSync', { from, data: bytecode });

    const requests = { viaLibrary: selectorOf('viaLibrary()') };
    for (const name of [...CAUSED, ...UNRELATED]) {
      const argument = zeroPadBytes(selectorOf(`${name}(address)`), 32);
      requests[name] = concat([selectorOf('viaHelper(bytes4)'), argument]);
    }
    const withCause = async () => {
      const names = [];
      for (const [name, data] of Object.entries(requests)) {
        const { explanation } = await call('debug_stackTrace', { from, to, data });
        assert.match(explanation, /nothing was made/);
        if (/caused by .*the factory is closed/.test(explanation)) names.push(name);
      }
      return names;
    };

    assert.deepEqual(await withCause(), ['viaLibrary', ...CAUSED], 'without sources');
    await call('cluster_publish', publication);
    assert.deepEqual(await withCause(), ['viaLibrary', ...CAUSED], 'with sources');
  });
}
