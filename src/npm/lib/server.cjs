// `server(options)`: implements ganache's server. `listen` starts the node. If `provider` has started it before, `listen`
// forwards connections from the requested port.

'use strict';

const net = require('node:net');
const { Chain } = require('./chain.cjs');
const { Emitter } = require('./emitter.cjs');
const { Provider } = require('./provider.cjs');
const { relay } = require('./relay.cjs');

/** ganache's values of `server.status`. */
const ServerStatus = Object.freeze({
  unknown: 0,
  ready: 1,
  opening: 2,
  open: 4,
  openingOrOpen: 6,
  closing: 8,
  closed: 16,
  closingOrClosed: 24,
});

function parsePort(port) {
  const number = typeof port === 'string' ? Number(port) : port;
  if (Number.isInteger(number) && number >= 0 && number < 65_536) return number;
  throw new Error(`praline: port ${JSON.stringify(port)} is not a number from 0 to 65535`);
}

class Server extends Emitter {
  #chain;
  #address;
  #relay;
  #closing;

  constructor(options) {
    super();
    this.#chain = new Chain(options);
    this.status = ServerStatus.ready;
    this.provider = new Provider({
      start: () => this.#chain.start(),
      stop: () => this.#chain.stop(),
      options: () => this.#chain.options(),
      initialAccounts: () => this.#chain.accounts(),
    });
  }

  /** `listen(port[, host][, callback])`: starts to listen; returns a promise without a callback. */
  listen(port, host, callback) {
    const done = typeof host === 'function' ? host : callback;
    const opened = this.#open(port, typeof host === 'string' ? host : undefined);
    if (typeof done !== 'function') return opened;
    opened.then(
      () => done(null),
      (error) => done(error),
    );
    return undefined;
  }

  async #open(port, host = '127.0.0.1') {
    if (this.status !== ServerStatus.ready)
      throw new Error('praline: this server listens already, or is closed; make another one');
    const number = parsePort(port);
    this.status = ServerStatus.opening;
    this.#chain.keepsRunning = true;
    try {
      if (this.#chain.ready) {
        this.#relay = await relay(await this.#chain.start(), number, host);
        this.#address = this.#relay.address;
      } else {
        const address = await this.#chain.start({ port: number, host });
        const split = address.lastIndexOf(':');
        const name = address.slice(0, split).replace(/^\[|\]$/g, '');
        this.#address = { address: name, family: net.isIPv6(name) ? 'IPv6' : 'IPv4', port: Number(address.slice(split + 1)) };
      }
    } catch (error) {
      this.status = ServerStatus.closed;
      await this.#chain.stop();
      throw error;
    }
    this.status = ServerStatus.open;
    this.emit('open');
  }

  /** Returns the address while the server listens, otherwise `undefined`. */
  address() {
    return this.status === ServerStatus.open ? this.#address : undefined;
  }

  /** Makes a branch: a copy of the chain with a provider of its own. */
  branch(options) {
    return this.provider.branch(options);
  }

  close() {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close() {
    this.status = ServerStatus.closing;
    await this.provider.disconnect();
    await this.#relay?.stop();
    await this.#chain.stop();
    this.status = ServerStatus.closed;
    this.emit('close');
  }
}

module.exports = { Server, ServerStatus };
