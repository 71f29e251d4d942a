// Starts a chain, and waits to be killed.

const connect = require('./connect.cjs');

it('waits', async () => {
  await (await connect()).call('evm_mine');
  console.log('the chain runs');
  await new Promise(() => {});
});
