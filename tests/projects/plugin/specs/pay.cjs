// With `clear.cjs`, two files for two workers. Each needs a chain of its own.

const assert = require('node:assert/strict');
const connect = require('./connect.cjs');

it('pays', async () => {
  const till = await (await connect()).ethers.deployContract('Till');
  await till.pay(10);
  await till.pay(20);
  assert.equal(await till.total(), 30n);
});
