// Failures in hooks, in concurrent tests and under a mocked date. Each has its own amount.

const assert = require('node:assert/strict');
const connect = require('./connect.cjs');

const { after, afterEach, before, describe, it } = globalThis.it
  ? globalThis
  : require('node:test');

const deploy = async () => (await connect()).ethers.deployContract('Till');
const failAt = async (amount) => (await deploy()).quote(amount);

for (const [index, hook] of [before, afterEach, after].entries()) {
  describe(`hook ${index + 1}`, () => {
    hook(() => failAt(index + 1));
    it('passes', () => {});
  });
}

describe('the future', () => {
  const { now } = Date;
  before(() => void (Date.now = () => now() + 1e10));
  after(() => void (Date.now = now));
  it('fails', () => failAt(4));
});

if (globalThis.it) {
  it('skips late', async function () {
    await assert.rejects(failAt(9));
    this.skip();
  });
} else {
  describe('at once', { concurrency: true }, () => {
    let till;
    before(async () => (till = await deploy()));

    // No test ends before all have had their failure.
    let arrived = 0;
    const { promise: allArrived, resolve } = Promise.withResolvers();
    for (const amount of [5, 6, 7]) {
      it(`amount ${amount}`, async () => {
        await assert.rejects(till.quote(amount));
        if (++arrived === 3) resolve();
        await allArrived;
        assert.equal(amount, 6);
      });
    }
  });
}
