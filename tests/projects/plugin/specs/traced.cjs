// Tests for `--praline-trace`, in mocha and node:test. Each has its own amounts.

const assert = require('node:assert/strict');
const connect = require('./connect.cjs');

const { afterEach, before, beforeEach, describe, it } = globalThis.it
  ? globalThis
  : require('node:test');

describe('till', () => {
  let chain, till, snapshot;
  const GAS = { gasLimit: 99_000 };

  before(async () => {
    chain = await connect();
    till = await chain.ethers.deployContract('Till');
  });
  beforeEach(async () => (snapshot = await chain.call('evm_snapshot')));
  afterEach(() => chain.call('evm_revert', snapshot));

  it('expected', () => assert.rejects(till.pay(1, GAS)));
  it('idle', () => assert.fail());
  it('estimate', () => till.pay.estimateGas(2));
  it('mined', () => till.pay(3, GAS));
  it('reverted', async () => {
    await assert.rejects(till.pay(4, GAS));
    await chain.call('evm_revert', snapshot);
    await till.quote(5);
  });
  it('wrong', async () => {
    await till.pay(20);
    await till.pay(21);
    assert.equal(await till.quote(22), 0n);
  });
  it('stale', async () => {
    await till.quote(23);
    await till.pay(24);
    assert.fail();
  });
  it('many', async () => {
    for (const amount of [1, 2, 3, 4, 5, 6, 6]) await assert.rejects(till.quote(amount));
    assert.fail();
  });
  describe('with a fixture', () => {
    beforeEach(() => till.quote(8));
    it('hook', () => {});
  });
});

describe('another till', () => {
  it('gone', async () => {
    const { ethers, call, close } = await connect();
    const till = await ethers.deployContract('Till');
    await till.quote(9).finally(() => close?.() ?? call('hardhat_reset'));
  });
});
