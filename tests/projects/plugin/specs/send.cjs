// Sends one wei twice, on any network.

const connect = require('./connect.cjs');

it('sends', async () => {
  const { call } = await connect();
  for (const _ of [1, 2]) await call('eth_sendTransaction', { to: `0x${'12'.repeat(20)}`, value: '0x1' });
});
