// The counterpart of `suite.cjs` for vitest's fixture. A test's own client needs the network, so
// the things in REPLACED are replaced while the fixture starts and ends.

import { createRequire } from 'node:module';
import { branchFixture } from 'praline-node/vitest';
import { afterAll, beforeAll, expect, test as base, vi } from 'vitest';

const replacements = createRequire(import.meta.filename)('./replacements.cjs');
const { REPLACED, FAIL } = process.env;

const undo = [];
const restore = () => undo.splice(0).forEach((it) => it());
function replace() {
  for (const name of REPLACED.split(',')) undo.unshift(replacements[name](vi));
}
beforeAll(replace);
afterAll(restore);

const connect = (url) => async (method) => {
  restore();
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method });
  const { result } = await (await fetch(url, { method: 'POST', body })).json();
  replace();
  return result;
};
const test = base.extend({ call: branchFixture(connect) });

test.for(['0x1', FAIL ? 'what the failing test expects' : '0x1'])(
  'mines',
  async (head, { call }) => {
    await call('evm_mine');
    expect(await call('eth_blockNumber')).toBe(head);
  },
);
