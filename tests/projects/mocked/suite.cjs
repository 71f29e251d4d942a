// A suite for any runner, which uses the chain of the package SUBJECT while the things in REPLACED
// are replaced. The package is loaded only then, unless it is Hardhat. With FAIL, one test fails.
// With LATE, the things are replaced only after a test's first request.

const assert = require('node:assert');
const { promisify } = require('node:util');
const replacements = require('./replacements.cjs');

const { SUBJECT, REPLACED, FAIL, LATE } = process.env;
const PAID = `0x${'12'.repeat(20)}`;

async function connect() {
  if (SUBJECT === 'hardhat') {
    const { network } = await require('./hardhat.cjs');
    const { provider } = network.create ? await network.create() : network;
    const close = () => network.create || provider.send('hardhat_reset');
    return { provider, close, call: (method, ...params) => provider.request({ method, params }) };
  }

  const provider = require(SUBJECT).provider({ logger: { log() {} } });
  const send = promisify(provider.send.bind(provider));
  const call = async (method, ...params) => (await send({ id: 1, method, params })).result;
  const close = () => provider.disconnect?.() ?? promisify(provider.close.bind(provider))();
  return { provider, close, call };
}

async function pay(call) {
  const [from] = await call('eth_accounts');
  await call('eth_sendTransaction', { from, to: PAID, value: '0x1' });
  return call('eth_getBalance', PAID, 'latest');
}

module.exports = ({ describe, it, beforeEach, afterEach }, runner) =>
  describe('a chain', () => {
    const undo = [];
    function replace() {
      for (const name of REPLACED.split(',')) undo.unshift(replacements[name](runner));
    }

    async function begin() {
      const chain = await connect();
      await chain.call('eth_subscribe', 'newHeads');
      if (LATE) replace();
      return chain;
    }

    beforeEach(async () => {
      if (SUBJECT === 'hardhat') await require('./hardhat.cjs');
      if (!LATE) replace();
    });
    afterEach(() => undo.splice(0).forEach((restore) => restore()));

    it('pays, sends an event and ends', async () => {
      const { provider, call, close } = await begin();
      const name = SUBJECT === 'ganache-cli' ? 'data' : 'message';
      const head = new Promise((resolve) => provider.on(name, resolve));
      assert.strictEqual(await pay(call), '0x1');
      await head;
      await close();
    });

    it('leaves a listener and a request behind', async () => {
      const { provider, call } = await begin();
      provider.on('message', () => {});
      assert.strictEqual(await pay(call), FAIL ? 'what the failing test expects' : '0x1');
      call('eth_blockNumber');
    });
  });
