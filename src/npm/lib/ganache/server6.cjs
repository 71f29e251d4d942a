// Wraps a server as that of ganache 6, which has the callbacks and events of Node's HTTP server.

'use strict';

const { EventEmitter } = require('node:events');
const { nextTick } = require('../timers.cjs');
const { Provider6 } = require('./provider6.cjs');

/**
 * Returns what the callback of `listen` learns about the accounts.
 * @param {import('./provider6.cjs').Provider} provider
 */
function stateOf(provider) {
  const initial = provider.getInitialAccounts();
  const { wallet, chain } = provider.getOptions();
  const isUnlocked = (/** @type {string} */ address) =>
    initial[address.toLowerCase()]?.unlocked ?? false;
  const entries = Object.entries(initial).map(([address, { secretKey, balance }]) => {
    const digits = balance.toString(16);
    const account = { balance: Buffer.from(digits.length % 2 ? `0${digits}` : digits, 'hex') };
    return /** @type {const} */ ([
      address,
      { address, secretKey: Buffer.from(secretKey.slice(2), 'hex'), account },
    ]);
  });
  return {
    accounts: Object.fromEntries(entries),
    unlocked_accounts: Object.fromEntries(entries.filter(([address]) => isUnlocked(address))),
    isUnlocked,
    mnemonic: wallet.mnemonic,
    net_version: chain.networkId,
    wallet_hdpath: Array.isArray(wallet.hdPath) ? `${wallet.hdPath.join('/')}/` : wallet.hdPath,
  };
}

class Server6 extends EventEmitter {
  /**
   * @param {InstanceType<typeof import('../server.cjs').Server>} inner
   * @param {object} [options]
   */
  constructor(inner, options) {
    super();
    this.provider = new Provider6(inner.provider, options);
    this.ganacheProvider = this.provider;
    /** @type {(act: (forwarder: any) => unknown) => this} */
    const withPort = (act) => {
      inner._forwarder().then(act);
      return this;
    };
    this.ref = () => withPort((port) => port?.server.ref());
    this.unref = () => withPort((port) => port?.server.unref());
    /** @param {(error: null, count: number) => void} callback */
    this.getConnections = (callback) => withPort((port) => callback(null, port?.clients.size ?? 0));
    this.closeAllConnections = () =>
      void withPort((port) => {
        for (const client of port?.clients ?? []) client.destroy();
      });
    this.address = () => inner.address();
    inner.on('open', () => nextTick(() => this.emit('listening')));
    inner.on('close', () => nextTick(() => this.emit('close')));

    // Programs promisify these methods without their object.
    /** @param {any[]} args a port and a host, or an object with both, and then a callback */
    this.listen = (...args) => {
      const callback = typeof args.at(-1) === 'function' ? args.pop() : undefined;
      const { port, host } =
        args[0] && typeof args[0] === 'object' ? args[0] : { port: args[0], host: args[1] };
      inner.listen(port ?? 0, host, (/** @type {NodeJS.ErrnoException | null} */ error) => {
        // Only the errors of the chain reach the callback, and those of the port do not.
        if (error && (error.syscall || !callback))
          nextTick(() => this.emit('error', error));
        else if (callback)
          nextTick(callback, error, error ? undefined : stateOf(inner.provider));
      });
    };
    /** @param {(error: Error | null) => void} [callback] */
    this.close = (callback) => inner.close(callback);
  }

  get listening() {
    return this.address() !== null;
  }
}

module.exports = { Server6 };
