// Wraps a provider as that of ganache 6. The wrapper has no `request`, because web3.js and ethers
// would prefer it, and then report errors and events differently.

'use strict';

const { EventEmitter } = require('node:events');
const { EventOrder, WRITES } = require('../event-order.cjs');
const { toParameter } = require('../provider.cjs');
const { nextTick } = require('../timers.cjs');

/**
 * @typedef {InstanceType<typeof import('../provider.cjs').Provider>} Provider
 * @typedef {{id?: unknown, jsonrpc?: string, method: string, params?: unknown}} Payload
 * @typedef {[error: Error | null, response: object]} Answer
 */

/** @type {(inner: Provider, payload: Payload) => Promise<Answer>} */
async function answer(inner, payload) {
  const { id, jsonrpc, method } = payload ?? {};
  try {
    return [null, { id, jsonrpc, result: await inner.request(payload) }];
  } catch (/** @type {any} */ { code = -32000, message, data }) {
    let error = new Error(message);
    const hashes = Object.keys(data ?? {}).filter((key) => key.startsWith('0x'));
    if (hashes.length > 0) {
      const results = Object.fromEntries(hashes.map((hash) => [hash, data[hash]]));
      // ethers copies the enumerable fields into its own message, which Waffle searches.
      error = Object.assign(new Error(), { name: 'RuntimeError', results, hashes, message });
      Error.captureStackTrace(error);
    }
    const sent = hashes.length > 0 && /_send\w*Transaction$/.test(method) && { result: hashes[0] };
    return [error, { id, jsonrpc, ...sent, error: { message, code, data } }];
  }
}

/**
 * Returns the part of ganache's internals through which Waffle 2 and 3 record calls.
 * @param {Provider} inner
 */
function blockchainOf(inner) {
  const vm = {
    /** @type {(event: string, listener: (message: object) => void) => void} */
    on(event, listener) {
      if (event !== 'beforeMessage')
        throw new Error(`praline: the VM runs in another process, and has no event \`${event}\``);
      inner.on('ganache:vm:tx:message', listener);
    },
  };
  return { vm, createVMFromStateTrie: () => vm };
}

class Provider6 extends EventEmitter {
  /**
   * @param {Provider} inner
   * @param {{asyncRequestProcessing?: boolean}} [options]
   */
  constructor(inner, options) {
    super();
    const blockchain = blockchainOf(inner);
    this.options = { ...options };
    this.manager = { state: { blockchain } };
    // ganache's engine polls for blocks until it is stopped. Here, nothing polls.
    this.engine = { manager: this.manager, stop() {} };
    // Logs follow the response to their write, and the other events precede it.
    const logOrder = new EventOrder();
    inner.on('data', (notification) => {
      const emit = () => this.emit('data', null, notification);
      if (notification.params?.result?.topics) logOrder.schedule(emit);
      else emit();
    });
    /** @type {Promise<unknown>} Waffle wraps this function right after it has made the provider. */
    let last = Promise.resolve().then(() => blockchain.createVMFromStateTrie());

    let hasSubscribed = false;

    /** @param {Payload} payload */
    const afterEvents = async (payload) => {
      hasSubscribed ||= payload?.method === 'eth_subscribe';
      const answered = await answer(inner, payload);
      // ganache 6 emits a write's heads first. The node sends them before it answers a later read.
      if (hasSubscribed && WRITES.test(payload?.method))
        await answer(inner, { method: 'eth_blockNumber' });
      return answered;
    };

    /** @param {Payload} payload */
    const inTurn = (payload) => {
      const answered = last.then(() => logOrder.inOrder(payload?.method, afterEvents(payload)));
      if (!options?.asyncRequestProcessing) last = answered;
      return answered;
    };

    // Programs pass these methods on without their object.
    /** @type {(payload: Payload | Payload[], callback: (...answer: Answer) => void) => void} */
    this.send = (payload, callback) => {
      if (typeof callback !== 'function')
        throw new Error("No callback provided to provider's send function.");
      // The caller may change the payload while it waits for its turn.
      const copies = JSON.parse(JSON.stringify([payload].flat(), toParameter));
      Promise.all(copies.map(inTurn)).then((answers) => {
        const outcome = Array.isArray(payload)
          ? [null, answers.map(([, response]) => response)]
          : answers[0];
        // An exception of the callback must not become a rejected promise.
        nextTick(callback, ...outcome);
      });
    };
    this.sendAsync = this.send;
    /** @param {(error?: Error | null) => void} [callback] */
    this.close = (callback = () => {}) => void last.then(() => inner.close(callback));
  }
}

module.exports = { Provider6 };
