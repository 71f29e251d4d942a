// What suites expect of Hardhat's network. It runs there too, which checks the expectations.

const assert = require('node:assert/strict');
const { once } = require('node:events');
const connect = require('./connect.cjs');

// Hardhat 3's hooks fill the first ten frames.
Error.stackTraceLimit = 30;

describe('habits', () => {
  let chain, call, till;
  before(async () => {
    ({ call } = chain = await connect());
    console.log(`client: ${(await call('hardhat_metadata')).clientVersion}`);
  });
  beforeEach(async () => void (till = await chain.ethers.deployContract('Till')));
  const failureOf = (promise) => promise.then(() => assert.fail('it has succeeded'), (error) => error);
  const request = (name, ...values) => ({ to: till.target, data: till.interface.encodeFunctionData(name, values) });

  it("a failed call has its data, Solidity's frames and those of the test", async () => {
    const error = await till.quote(3).catch((failure) => failure);
    assert.equal(error.message, "VM Exception while processing transaction: reverted with custom error 'TooSmall(3, 10)'");
    assert.deepEqual([error.name, error.code], chain.hre.network.create ? ['SolidityError', 3] : ['Error', undefined]);
    assert.equal(till.interface.parseError(error.data).name, 'TooSmall');
    assert.match(error.stack, /\n {4}at Till.check \(.*contracts\/Till.sol:13\)\n {4}at Till.quote \(.*contracts\/Till.sol:25\)\n/);
    assert.match(error.stack, /habits.cjs/);
  });

  it('a failed transaction with gas is mined, and its error names it', async () => {
    const error = await failureOf(call('eth_sendTransaction', { ...request('pay', 4), gas: '0x30000' }));
    assert.match(error.stack, /at Till.check .*\n.*at Till.pay /);
    assert.equal((await call('eth_getTransactionReceipt', error.transactionHash)).status, '0x0');
  });

  it('a failed estimate has frames', async () => {
    assert.match((await failureOf(call('eth_estimateGas', request('pay', 5)))).stack, /at Till.check .*\n.*at Till.pay /);
  });

  it('console.log is printed before the response, also of a later block', async () => {
    const [lines, { log }] = [[], console];
    const { write } = process.stdout;
    process.stdout.write = (text) => lines.push(String(text).trim());
    try {
      await till.pay(11);
      await till.quote(12);
      await call('evm_setAutomine', false);
      await call('eth_sendTransaction', { ...request('pay', 13), gas: '0x30000' });
      log('mining');
      await call('evm_mine');
    } finally {
      process.stdout.write = write;
      await call('evm_setAutomine', true);
    }
    assert.deepEqual(lines, ['paying 11 of tea', 'quote 12 true', 'mining', 'paying 13 of tea']);
  });

  it('console.log of a pending call and of an interval block needs no further request', async () => {
    const [lines, { write }, printed] = [[], process.stdout, Promise.withResolvers()];
    await call('evm_setAutomine', false);
    const { data } = await (await chain.ethers.getContractFactory('Till')).getDeployTransaction();
    const to = chain.ethers.getCreateAddress(await call('eth_getTransactionByHash', await call('eth_sendTransaction', { data, gas: '0x200000' })));
    process.stdout.write = (text) => lines.push(String(text).trim()) && /paying/.test(text) && printed.resolve();
    try {
      await call('eth_call', { ...request('quote', 14), to }, 'pending');
      await call('eth_sendTransaction', { ...request('pay', 15), gas: '0x30000' });
      await call('evm_setIntervalMining', 100);
      await printed.promise;
    } finally {
      process.stdout.write = write;
      await call('evm_setIntervalMining', 0);
      await call('evm_setAutomine', true);
    }
    assert.deepEqual(lines, ['quote 14 true', 'paying 15 of tea']);
  });

  it("a transaction without gas may pay the next block's base fee", async () => {
    await call('hardhat_setNextBlockBaseFeePerGas', '0x1');
    await call('eth_sendTransaction', { ...request('pay', 16), gasPrice: '0x1' });
    assert.equal(await till.total(), 16n);
  });

  it('an estimate sees the funds of a waiting transaction', async () => {
    const from = `0x${'56'.repeat(20)}`;
    await call('evm_setAutomine', false);
    try {
      await call('eth_sendTransaction', { to: from, value: '0xde0b6b3a7640000' });
      assert.ok((await call('eth_estimateGas', { from, to: from, value: '0x1', data: '0x01' })) > 21_000);
    } finally {
      await call('evm_mine');
      await call('evm_setAutomine', true);
    }
  });

  it('a call may send more than its sender owns', async () => {
    assert.equal(await call('eth_call', { from: `0x${'78'.repeat(20)}`, to: `0x${'79'.repeat(20)}`, value: '0x1' }, 'latest'), '0x');
  });

  it("a call without gas gets osaka's cap", async () => {
    const returnsGasLeft = '0x5a60005260206000f3';
    assert.equal(Number(await call('eth_call', { data: returnsGasLeft }, 'latest')), 2 ** 24 - 53_124);
  });

  it('an inner call whose failure would be caught gets its gas', async () => {
    await till.tryFill();
    assert.equal(await till.total(), 1n);
  });

  it('subscriptions have events', async () => {
    const [id, message] = [await call('eth_subscribe', 'logs', { address: till.target }), once(chain.provider, 'message')];
    const alive = setInterval(() => {}, 1000);
    await till.pay(20);
    const [{ data }] = await message.finally(() => clearInterval(alive));
    assert.deepEqual([data.subscription, BigInt(data.result.data)], [id, 20n]);
  });

  it('a refusal is an error of the provider', async () => {
    const error = await failureOf(call('eth_nothing'));
    assert.deepEqual([error.name, error.code, error._isProviderError], ['ProviderError', -32004, true]);
  });

  it('the chain has no CREATE2 deployer', async () => {
    assert.equal(await call('eth_getCode', '0x4e59b44847b379578588920ca78fbf26c0b4956c', 'latest'), '0x');
  });

  it('a reset (2) or a new connection (3) begins anew', async () => {
    const isThree = Boolean(chain.hre.network.create);
    const next = isThree ? await connect() : ((await call('hardhat_reset')) && chain);
    assert.equal(await next.call('eth_blockNumber'), '0x0');
    assert.equal((await call('eth_getCode', till.target, 'latest')) !== '0x', isThree);
  });
});
