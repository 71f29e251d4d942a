// A config for Hardhat 2 with other plugins before and after Praline's line. They wrap the provider, start it early as
// hardhat-tracer does, and use the chain before the tests as hardhat-deploy does.

const { extendEnvironment, extendProvider, task } = require('hardhat/config');
const construction = require('hardhat/internal/core/providers/construction');

function addPlugin(name) {
  extendProvider?.((inner) => {
    const { ProviderWrapper } = require('hardhat/plugins');
    const request = (call) => {
      if (call.method === 'eth_sendTransaction') console.log(`${name} wrapper sees a transaction`);
      return inner.request(call);
    };
    return Object.assign(new ProviderWrapper(inner), { request });
  });
  extendEnvironment(({ network }) => void network.provider.init?.());
  task('test').setAction(async (_, { network }, runSuper) => {
    console.log(`the ${name} override runs`);
    await network.provider.send('evm_mine');
    return runSuper();
  });
}

const { createProvider } = construction;
addPlugin('earlier');
const base = require('./hardhat.config.js');
addPlugin('later');
if (construction.createProvider === createProvider) console.log('nothing is patched');

module.exports = { ...base, networks: process.env.LIVE ? { live: { url: process.env.LIVE, timeout: 60_000 } } : {} };
