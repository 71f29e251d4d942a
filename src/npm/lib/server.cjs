// `server(options)`: implements ganache's server. `listen` starts the node. If `provider` has started it before, or if the port
// must be open at once, `listen` forwards connections from the requested port.

'use strict';

const net = require('node:net');
const { Chain } = require('./chain.cjs');
const { isLikeGanache } = require('./defaults.cjs');
const { Emitter } = require('./emitter.cjs');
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
  const number = typeof port === 'string' && port.trim() !== '' ? Number(port) : port;
  if (Number.isInteger(number) && number >= 0 && number < 65_536) return number;
  throw new Error(`Port should be >= 0 and < 65536. Received ${port}.`);
}

class Server extends Emitter {
  #chain;
  #address;
  #relay;
  #closing;
  #bindsAtOnce;

  /** With `bindsAtOnce`, clients need not wait for `listen`, but get no answer while this program blocks, as in ganache. */
  constructor(options, { bindsAtOnce = false, habits = {} } = {}) {
    super();
    this.#bindsAtOnce = bindsAtOnce;
    this.#chain = new Chain(options, { habits });
    this.status = ServerStatus.ready;
    this.provider = this.#chain.makeProvider();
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
    const number = parsePort(port);
    if (this.status & ServerStatus.openingOrOpen) throw new Error(`Server is already open, or is opening, on port: ${number}.`);
    if (this.status === ServerStatus.closing) throw new Error('Cannot start server while it is closing.');
    if (this.status === ServerStatus.closed) throw new Error('praline: this server is closed; make another one');
    this.status = ServerStatus.opening;
    // A forwarded port keeps this program running by itself.
    this.#chain.keepsRunning = !this.#bindsAtOnce;
    try {
      if (this.#chain.ready || this.#bindsAtOnce) {
        this.#relay = relay(this.#chain.start(), number, host, () => this.#chain.logged());
        this.#address = (await this.#relay).address;
        await this.#chain.start();
      } else {
        const address = await this.#chain.start({ port: number, host });
        const split = address.lastIndexOf(':');
        const name = address.slice(0, split).replace(/^\[|\]$/g, '');
        this.#address = { address: name, family: net.isIPv6(name) ? 'IPv6' : 'IPv4', port: Number(address.slice(split + 1)) };
      }
    } catch (error) {
      this.status = ServerStatus.closed;
      await this.#stop();
      if (error.code === 'EADDRINUSE') error.message = `listen EADDRINUSE: address already in use ${host}:${number}.`;
      throw error;
    }
    if (!this.#closing) this.status = ServerStatus.open;
    this.emit('open');
  }

  /** Returns the address while the server listens, otherwise `undefined`, or ganache's `null` under `--like ganache`. */
  address() {
    if (this.status === ServerStatus.open) return this.#address;
    return isLikeGanache(this.#chain.read.flags) ? null : undefined;
  }

  /** Returns the listener and its connections, if this server forwards them. */
  async _forwarder() {
    return this.#relay?.catch(() => undefined);
  }

  /** Makes a branch: a copy of the chain with a provider of its own. */
  branch(options) {
    return this.provider.branch(options);
  }

  /** @param {(error: Error | null) => void} [callback] as in ganache 6 */
  close(callback) {
    this.#closing ??= this.#close();
    if (typeof callback === 'function') this.#closing.then(() => callback(null), callback);
    return this.#closing;
  }

  async #stop() {
    await (await this.#relay?.catch(() => undefined))?.stop();
    await this.#chain.stop();
  }

  async #close() {
    this.status = ServerStatus.closing;
    // Stopping a node that is still starting would fail a `listen` that nobody awaits.
    if (this.#bindsAtOnce) await this.#chain.ready?.catch(() => {});
    await this.provider.disconnect();
    await this.#stop();
    this.status = ServerStatus.closed;
    this.emit('close');
  }
}

module.exports = { Server, ServerStatus };
