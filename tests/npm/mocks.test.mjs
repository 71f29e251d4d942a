// `mockCall`, `mockCallRevert` and `clearMockedCalls`.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { api, quiet } from './project.mjs';

const FEED = '0x000000000000000000000000000000000000feed';
const OTHER = '0x000000000000000000000000000000000000beef';

/**
 * @param {import('../../src/npm/index.cjs').Provider} provider
 * @param {string} to
 * @param {string} data
 */
const call = (provider, to, data) => provider.send('eth_call', [{ to, data }, 'latest']);

test('a provider and its branch mock calls, and clear them by address or all at once', async (t) => {
  const node = api.provider({ ...quiet, chain: { errors: 'geth' } });
  t.after(() => node.disconnect());
  assert.equal(await node.mockCall(FEED, '0x01', '0x11'), undefined);
  await node.mockCallRevert(OTHER, '0x', '0xbad0');
  assert.equal(await call(node, FEED, '0x0102'), '0x11');
  await assert.rejects(call(node, OTHER, '0x02'), { code: 3, data: '0xbad0' });
  await assert.rejects(node.mockCall(FEED, 'decimals()', '0x'), { name: 'ProviderRpcError', code: -32602 });

  const chain = await node.branch();
  await chain.clearMockedCalls(OTHER);
  assert.deepEqual([await call(chain, FEED, '0x01'), await call(chain, OTHER, '0x01')], ['0x11', '0x']);
  await chain.clearMockedCalls();
  assert.deepEqual([await call(chain, FEED, '0x01'), await call(node, FEED, '0x01')], ['0x', '0x11']);
  await chain.close();
});
