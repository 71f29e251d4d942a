// What suites replace in their process. Each function does so, and returns how to undo it.

const net = require('node:net');

const refuse = () => {
  throw new Error('the suite has blocked the network');
};

function replace(owner, name, value) {
  const original = owner[name];
  owner[name] = value;
  return () => (owner[name] = original);
}

module.exports = {
  /** Jest and vitest bring their own fakes. */
  timers(runner) {
    if (runner) {
      runner.useFakeTimers();
      return () => runner.useRealTimers();
    }

    // Bun's and Node's own runners stall without `process.nextTick`, whichever chain a suite uses.
    const clock = require('sinon').useFakeTimers(globalThis.it ? {} : { toNotFake: ['nextTick'] });
    return () => clock.restore();
  },

  nock() {
    const { default: nock } = require('nock');
    if (!nock.isActive()) nock.activate();
    nock.disableNetConnect();
    return () => nock.restore();
  },

  msw() {
    const server = require('msw/node').setupServer();
    server.listen({ onUnhandledRequest: 'error', onUnhandledFrame: 'error' });
    return () => server.close();
  },

  sockets: () => replace(net.Socket.prototype, 'connect', refuse),

  fetch: () => replace(globalThis, 'fetch', async () => refuse()),
};
