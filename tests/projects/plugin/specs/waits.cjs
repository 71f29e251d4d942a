// Starts a chain, and waits to be killed.

const connect = require('./connect.cjs');

it('waits', async () => {
  const { url } = await (await connect()).call('branch_create');
  console.log(`the chain runs at ${url}`);
  await new Promise(() => {});
});
