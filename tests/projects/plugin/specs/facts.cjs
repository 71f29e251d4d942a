// Prints what a network's settings do, for a comparison with Hardhat's own network.

const connect = require('./connect.cjs');

it('facts', async () => {
  const { call } = await connect();
  const outcome = (...request) => call(...request).then((result) => result, (error) => `error: ${error.message.slice(0, 12)}`);
  const accounts = await call('eth_accounts');
  const first = await call('eth_getBlockByNumber', 'latest', false);
  const automine = await call('hardhat_getAutomine');
  const hash = await call('eth_sendTransaction', { to: accounts[0], value: '0x1' });
  if (!automine) await call('evm_mine');
  const { from, gas, gasPrice, blockNumber } = await call('eth_getTransactionByHash', hash);
  const { miner, gasLimit, baseFeePerGas, timestamp, withdrawalsRoot } = await call('eth_getBlockByNumber', blockNumber, false);
  const facts = {
    ids: [await call('eth_chainId'), await call('net_version')],
    accounts,
    balance: await call('eth_getBalance', accounts.at(-1), first.number),
    marked: await call('eth_getBalance', `0x${'12'.repeat(20)}`, 'latest'),
    first: { number: first.number, year: new Date(first.timestamp * 1000).getUTCFullYear() },
    block: { miner, gasLimit, baseFeePerGas, withdrawalsRoot, year: new Date(timestamp * 1000).getUTCFullYear() },
    transaction: { from, gas: Math.round(gas / 10), gasPrice },
    automine,
    failedCall: await outcome('eth_call', { data: '0x60016000fd' }, 'latest'),
    failedSend: (await outcome('eth_sendTransaction', { data: '0x60016000fd', gas: '0x20000' })).startsWith('error'),
    largeCode: (await outcome('eth_call', { data: '0x6170006000f3' }, 'latest')).length > 0x7000,
  };
  // Hardhat 3 takes its tip from the last block.
  if (baseFeePerGas) await call('eth_sendTransaction', { to: accounts[0], maxPriorityFeePerGas: '0x7' });
  const { maxFeePerGas, maxPriorityFeePerGas } = await call('eth_getTransactionByHash', await call('eth_sendTransaction', { to: accounts[0] }));
  facts.fees = { maxFeePerGas, maxPriorityFeePerGas };
  console.log(`facts: ${JSON.stringify(facts)}`);
});
