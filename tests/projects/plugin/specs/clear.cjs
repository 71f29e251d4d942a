// Runs beside `pay.cjs`. In Hardhat 3 it has other settings, and so another node.

const assert = require('node:assert/strict');
const connect = require('./connect.cjs');

it('clears', async () => {
  const till = await (await connect({ override: { chainId: 5 } })).ethers.deployContract('Till');
  await till.clear();
  assert.equal(await till.total(), 0n);
});
