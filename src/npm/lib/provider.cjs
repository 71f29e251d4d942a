// Implements an EIP-1193 provider over one WebSocket, with ganache's older methods.
//
// Requests are sent in the order of the calls, and events are emitted in the order in which the node sends them. The first
// request or wait opens the connection, and after a broken connection the next request opens a new one. Requests that were pending then
// fail with code 4900, because their outcome is unknown.

'use strict';

const { isUint8Array } = require('node:util').types;
const { Emitter } = require('./emitter.cjs');
const { EventOrder, WRITES } = require('./event-order.cjs');
const { MissedHeads } = require('./missed-heads.cjs');
const { OptionError } = require('./options.cjs');
const { openSocket } = require('./socket.cjs');
const { setTimeout } = require('./timers.cjs');
const { VmEvents } = require('./vm/events.cjs');

/** EIP-1193: disconnected from all chains. */
const DISCONNECTED = 4900;
/** A write's events can follow its response, so Node keeps running for this time. */
const LATE_EVENTS_MS = 200;

class ProviderRpcError extends Error {
  constructor({ code, message, data }) {
    super(message);
    this.name = 'ProviderRpcError';
    this.code = code;
    if (data !== undefined) this.data = data;
  }
}

/** Emits an error only if there is a listener, because Node throws otherwise. */
function emitError(emitter, error) {
  if (emitter.listenerCount('error') > 0) emitter.emit('error', error);
}

/** A replacer for `JSON.stringify`, for the types that ganache accepts as parameters. */
function toParameter(key, converted) {
  const value = this[key];
  if (typeof value === 'bigint') return value < 0n ? String(value) : `0x${value.toString(16)}`;
  if (typeof value !== 'object') return converted;
  // Under Jest's jsdom, a `Buffer` is no instance of the global `Uint8Array`.
  if (isUint8Array(value)) return `0x${Buffer.from(value).toString('hex')}`;
  return value instanceof Date ? value.getTime() : converted;
}

class Connection {
  /** @param listeners `onNotification`, `onError` and `onClose`, which are called only after `opened` */
  constructor(address, headers, { onNotification, onError, onClose }) {
    this.pending = new Map();
    this.lastId = 0;
    this.awaitedEvents = 0;
    this.opened = new Promise((resolve, reject) => {
      let isOpen = false;
      const refuse = (reason) => {
        const message = `no connection to the node at ${address.replace(/\/secret\/\w+/, '')}: ${reason}`;
        reject(new ProviderRpcError({ code: DISCONNECTED, message }));
      };
      const listeners = {
        open() {
          isOpen = true;
          resolve();
        },
        message: (text) => this.receive(JSON.parse(text), onNotification),
        error: (reason) => (isOpen ? onError(new Error(reason)) : refuse(reason)),
        end: (reason) => {
          this.fail(reason);
          if (isOpen) onClose(reason);
          else refuse(reason);
        },
      };
      this.socket = openSocket({ url: `ws://${address}`, headers }, listeners);
    });
  }

  receive(message, onNotification) {
    if (message.method !== undefined) return onNotification(message);
    const settle = this.pending.get(message.id);
    this.pending.delete(message.id);
    this.rest();
    settle?.resolve(message);
  }

  /** An idle connection does not keep Node running. */
  rest() {
    if (this.pending.size + this.awaitedEvents === 0) this.socket.hold(false);
  }

  /** Keeps Node running until an event has come, and returns it. */
  async holdFor(event) {
    this.awaitedEvents++;
    this.socket.hold(true);
    try {
      return await event;
    } finally {
      this.awaitedEvents--;
      this.rest();
    }
  }

  /** Sends a JSON-RPC request, and returns the whole response. */
  exchange(method, params) {
    return new Promise((resolve, reject) => {
      const id = ++this.lastId;
      // A request that cannot be serialized must not stay pending, because that would keep Node running.
      const text = JSON.stringify({ jsonrpc: '2.0', id, method, params }, toParameter);
      this.pending.set(id, { resolve, reject });
      if (this.endReason !== undefined) return this.fail(this.endReason);
      this.socket.hold(true);
      this.socket.send('send', text);
    });
  }

  fail(reason) {
    this.endReason = reason;
    for (const { reject } of this.pending.values()) {
      reject(new ProviderRpcError({ code: DISCONNECTED, message: `the connection to the node is closed: ${reason}` }));
    }
    this.pending.clear();
    this.onEnd?.();
  }

  close() {
    if (this.endReason !== undefined) return undefined;
    this.socket.send('close');
    return (this.closed ??= this.holdFor(new Promise((resolve) => (this.onEnd = resolve))));
  }
}

class Provider extends Emitter {
  /**
   * @param start starts the node if necessary, and returns a promise of its address
   * @param stop called by `disconnect`
   * @param options the result of `getOptions`
   * @param initialAccounts the result of `getInitialAccounts`
   * @param delaysEvents whether an event follows the response to its write, as in ganache
   * @param isLikeGanache whether errors have ganache's names
   * @param isSequential whether reads, too, wait for all earlier requests
   * @param logged returns a promise that resolves when the logger has the node's lines so far
   * @param hasBufferStack whether the stack of a step has buffers, as in ganache's older versions
   * @param headers those of the socket's request
   */
  constructor({ start, stop, options, initialAccounts, delaysEvents = true, isLikeGanache = false, hasBufferStack = false, isSequential = false, logged = async () => {}, headers = {} }) {
    super();
    Object.assign(this, { _start: start, _stop: stop, _options: options, _initialAccounts: initialAccounts });
    this._connection = undefined;
    this._isClosed = false;
    this._order = delaysEvents ? new EventOrder() : undefined;
    this._isLikeGanache = isLikeGanache;
    this._vmEvents = new VmEvents(this, (method, ...params) => this._perform(method, params), hasBufferStack);
    this._missedHeads = new MissedHeads((method, ...params) => this._perform(method, params), (message) => this._receive(message));
    this._isSequential = isSequential;
    this._logged = logged;
    this._headers = headers;
    this._lastWrite = undefined;
    // Programs pass this method on without its object.
    this.disconnect = this.disconnect.bind(this);
    // Programs wait for `connect` before their first request, which reports a failed start.
    this.on('newListener', (name) => name === 'connect' && !this._isClosed && this._connect().catch(() => {}));
  }

  /** Without a listener, returns a promise that keeps Node running, and fails if the node does not start. */
  once(name, listener) {
    return listener ? super.once(name, listener) : this._awaiting(super.once(name));
  }

  async _awaiting(event) {
    return (await this._connect()).holdFor(event);
  }

  _connect() {
    if (this._isClosed) {
      const message = this._isLikeGanache ? 'Cannot process request, Ganache is disconnected.' : 'the provider is disconnected';
      throw this._error({ code: DISCONNECTED, message });
    }
    this._connection ??= this._open().catch((error) => {
      this._connection = undefined;
      throw error;
    });
    return this._connection;
  }

  async _open() {
    const address = await this._start();
    const connection = new Connection(address, this._headers, {
      onNotification: (message) => this._receive(message),
      onError: (error) => emitError(this, error),
      onClose: (why) => {
        this._connection = undefined;
        this._vmEvents.forgetSubscriptions();
        this.emit('disconnect', new ProviderRpcError({ code: DISCONNECTED, message: `the node has closed the connection: ${why}` }));
      },
    });
    await connection.opened;
    const { result } = await connection.exchange('eth_chainId', []);
    connection.rest();
    await this._logged();
    this.emit('connect', { chainId: result });
    return connection;
  }

  _error(fields, method) {
    const error = new ProviderRpcError(fields);
    if (!this._isLikeGanache) return error;
    const isExecution = /^(Multiple )?VM Exception/.test(error.message);
    error.name = isExecution ? (method === 'eth_call' ? 'CallError' : 'RuntimeError') : 'Error';
    // Truffle looks for the name in the stack.
    Error.captureStackTrace(error, this._error);
    return error;
  }

  _receive(message) {
    if (this._vmEvents.takes(message.params)) return;
    this._missedHeads.noteEvent(message.params?.subscription);
    if (this._order) this._order.schedule(() => this._notify(message));
    else this._notify(message);
  }

  _notify(message) {
    if (message.method === 'eth_subscription') this.emit('message', { type: 'eth_subscription', data: message.params });
    this.emit('data', message);
  }

  async request(args) {
    if (args === null || typeof args !== 'object' || typeof args.method !== 'string') {
      throw new ProviderRpcError({ code: -32602, message: '`request` takes {method, params}' });
    }
    const [method, params] = [args.method, args.params ?? []];
    const run = () => {
      const result = this._vmEvents.around(method, params, () => this._perform(method, params));
      // The caller gets the request's error.
      if (this._isLikeGanache) this._missedHeads.follow(method, params, result).catch(() => {});
      return this._order?.inOrder(method, result) ?? result;
    };
    const isOrdered = this._isSequential || WRITES.test(method);
    const awaitsReceipt = /^eth_send\w*Sync$/.test(method);
    if (!isOrdered && !awaitsReceipt) return run();
    // The node runs the requests of a connection concurrently, so a write could overtake an earlier one.
    const result = this._lastWrite?.then(run) ?? run();
    // A later write may be the one that mines the receipt.
    if (awaitsReceipt) return result;
    const done = () => {
      if (this._lastWrite === settled) this._lastWrite = undefined;
    };
    const settled = (this._lastWrite = result.then(done, done));
    return result;
  }

  /** Resolves when the node has started. Requests wait for that by themselves. */
  async initialize() {
    await this._connect();
  }

  async _perform(method, params) {
    const connection = await this._connect();
    const response = await connection.exchange(method, params);
    connection.hasSubscribed ||= method === 'eth_subscribe';
    if (connection.hasSubscribed && WRITES.test(method)) connection.holdFor(new Promise((resolve) => setTimeout(resolve, LATE_EVENTS_MS).unref()));
    await this._logged();
    if (response.error) throw this._error(response.error, method);
    return response.result;
  }

  /** `send(method, params)` returns a promise; `send(payload, callback)` is the old form, also for a list of payloads. */
  send(first, second) {
    if (typeof first === 'string') return this.request({ method: first, params: second });
    this._answer(first, second);
    return undefined;
  }

  sendAsync(payload, callback) {
    this._answer(payload, callback);
  }

  async _answer(payload, callback) {
    if (typeof callback !== 'function') throw new TypeError('`send` with a payload needs a callback');
    const one = async ({ id, jsonrpc = '2.0', method, params }) => {
      try {
        return { response: { id, jsonrpc, result: await this.request({ method, params }) } };
      } catch (error) {
        const { code = -32603, message, data } = error;
        return { error, response: { id, jsonrpc, error: { code, message, ...(data === undefined ? {} : { data }) } } };
      }
    };
    if (Array.isArray(payload)) {
      const answers = await Promise.all(payload.map(one));
      callback(
        null,
        answers.map(({ response }) => response),
      );
    } else {
      const { error, response } = await one(payload);
      callback(error ?? null, response);
    }
  }

  /** Returns the options with the defaults, in ganache's groups. */
  getOptions() {
    return this._options();
  }

  /** Returns the accounts of the genesis block: address → `{unlocked, secretKey, balance}`. Blocks until the node has started. */
  getInitialAccounts() {
    return this._initialAccounts();
  }

  /** Makes a branch: a copy of the chain with a provider of its own. */
  branch(options) {
    // A branch is a provider, so its module needs this one first.
    return require('./branch.cjs').makeBranch(this, options);
  }

  /**
   * Returns a provider for a named chain, or for `main`.
   * @param {string} name
   */
  chain(name) {
    return require('./named.cjs').findChain(this, name);
  }

  /**
   * Creates a named chain, and returns a provider for it.
   * @param {object} options those of `chain_create`
   */
  createChain(options) {
    return require('./named.cjs').createChain(this, options);
  }

  /** Returns the named chains. */
  listChains() {
    return this.send('chain_list');
  }

  /**
   * Deletes a named chain, and returns whether it existed.
   * @param {string} name
   */
  deleteChain(name) {
    return this.send('chain_delete', [name]);
  }

  /**
   * Moves the clocks of these chains, or of all, and returns their names.
   * @param {number} seconds
   * @param {string[]} [names]
   */
  increaseTime(seconds, names) {
    return this.send('chain_increaseTime', names === undefined ? [seconds] : [seconds, names]);
  }

  /**
   * Moves a fork to a newer block, and keeps its changes.
   * @param {{block?: number | bigint | string, dryRun?: boolean}} [options]
   */
  async refreshFork({ block, dryRun, ...unknown } = {}) {
    // A misspelled `dryRun` would cost the fork's blocks.
    const [name] = Object.keys(unknown);
    if (name) throw new OptionError(name, 'is not known. `refreshFork` has block, dryRun');
    const blockNumber = typeof block === 'bigint' ? `0x${block.toString(16)}` : block;
    return this.send('anvil_reset', [{ forking: { blockNumber }, keepChanges: true, dryRun }]);
  }

  /** Makes the calls of an address whose data begins with the prefix return the result. */
  async mockCall(address, dataPrefix, result) {
    await this.send('anvil_mockCall', [address, dataPrefix, result]);
  }

  /** Makes these calls revert with the data. */
  async mockCallRevert(address, dataPrefix, data) {
    await this.send('anvil_mockCallRevert', [address, dataPrefix, data]);
  }

  /** Removes the mocks of an address, or all. */
  async clearMockedCalls(address) {
    await this.send('anvil_clearMockedCalls', address === undefined ? [] : [address]);
  }

  /** Returns the coverage as the text of an lcov file. */
  coverage(options = {}) {
    return this.send('debug_coverage', [options]);
  }

  /** Returns the gas by contract and function. */
  gasReport(options = {}) {
    return this.send('debug_gasReport', [options]);
  }

  /** Closes the connection, and stops the node if this provider started it. */
  async disconnect() {
    this._isClosed = true;
    await this._closeSocket();
    await this._stop();
  }

  /** ganache 6's name for `disconnect`. */
  close(callback) {
    return callback ? void this.disconnect().then(() => callback(null), callback) : this.disconnect();
  }

  async _closeSocket() {
    const connection = await this._connection?.catch(() => undefined);
    await connection?.close();
  }
}

module.exports = { DISCONNECTED, Provider, ProviderRpcError, toParameter };
