// Moves between blocks of the fork of `UPSTREAM`, whose block N gives an address N wei.

const assert = require('node:assert/strict');
const connect = require('./connect.cjs');

it('forks at other blocks, and leaves the fork', async () => {
  const first = await connect();
  async function forkAt(blockNumber, enabled = true) {
    const { UPSTREAM: url } = process.env;
    if (first.hre.network.create) return connect({ override: { forking: { url, blockNumber, enabled } } });
    await first.call('hardhat_reset', ...(enabled ? [{ forking: { jsonRpcUrl: url, blockNumber } }] : []));
    return first;
  }
  const seen = [];
  for (const at of [[2], [1], [undefined], [2], [undefined, false]]) {
    const { call } = await forkAt(...at);
    seen.push([await call('eth_blockNumber'), await call('eth_getBalance', `0x${'12'.repeat(20)}`, 'latest')].map(Number));
  }
  assert.deepEqual(seen, [2, 1, 3, 2, 0].map((number) => [number, number]));
});
