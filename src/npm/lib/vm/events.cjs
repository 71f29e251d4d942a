// Emits ganache's `ganache:vm:tx:*` events. The EVM runs in another process, so they are derived from traces, after the execution
// but before its response. Without a listener, this file sends no request.

'use strict';

const { WRITES } = require('../event-order.cjs');
const { eventsOf } = require('./steps.cjs');

const PREFIX = 'ganache:vm:tx:';
/** `message` is no event of ganache 7. It carries the `beforeMessage` of ganache 6's VM. */
const KINDS = ['before', 'message', 'step', 'console.log', 'after'];
/** EIP-1193's code after `disconnect`, when no listener expects further events. */
const DISCONNECTED = 4900;

class VmEvents {
  #emitter;
  #call;
  #hasBufferStack;
  /** @type {{heads?: string, transactions?: string}} */
  #subscriptions = {};
  /** @type {Set<string>} The hashes of the transactions that are not mined yet. */
  #waiting = new Set();
  /** @type {Promise<unknown>} */
  #lastWork = Promise.resolve();
  #isListening = false;
  #isCheckQueued = false;

  /**
   * @param {import('node:events').EventEmitter} emitter
   * @param {import('./steps.cjs').Call} call
   * @param {boolean} hasBufferStack
   */
  constructor(emitter, call, hasBufferStack) {
    this.#hasBufferStack = hasBufferStack;
    this.#emitter = emitter;
    this.#call = call;
    const onChange = (/** @type {string | symbol} */ name) => {
      if (!String(name).startsWith(PREFIX)) return;
      this.#isListening = true;
      this.#enqueue(() => this.#followListeners());
    };
    emitter.on('newListener', onChange);
    emitter.on('removeListener', onChange);
  }

  /**
   * Runs a request, and emits the events of what it has executed.
   * @param {string} method
   * @param {any[]} params
   * @param {() => Promise<any>} perform
   */
  async around(method, params, perform) {
    if (!this.#isListening) return perform();
    await this.#enqueue(() => this.#followListeners());
    let hasRun = true;
    try {
      return await perform();
    } catch (/** @type {any} */ error) {
      // A failed execution has data, and a refused request has none.
      hasRun = error.data !== undefined;
      throw error;
    } finally {
      if (WRITES.test(method)) await this.#enqueue(() => this.#emitMined());
      else if (hasRun && method === 'eth_call') await this.#enqueue(() => this.#emitCall(params));
      else if (hasRun && method === 'debug_traceTransaction') await this.#enqueue(() => this.#emitTransaction(params[0]));
    }
  }

  /**
   * Handles the notification of a new block, which an interval or another client may have mined. Returns whether it was one.
   * @param {{subscription?: string}} [notification]
   */
  takes(notification) {
    if (!this.#subscriptions.heads || notification?.subscription !== this.#subscriptions.heads) return false;
    if (!this.#isCheckQueued) this.#enqueue(() => this.#emitMined());
    this.#isCheckQueued = true;
    return true;
  }

  /** A subscription ends with its connection, so the next request subscribes again. */
  forgetSubscriptions() {
    this.#subscriptions = {};
  }

  /** Keeps the events of two executions apart. A trace that fails must not fail its request, which has had its effect. */
  #enqueue(/** @type {() => Promise<unknown>} */ work) {
    this.#lastWork = this.#lastWork.then(work).catch((error) => {
      if (error.code !== DISCONNECTED) process.emitWarning(`some \`${PREFIX}*\` events are missing: ${error.message}`, 'PralineWarning');
    });
    return this.#lastWork;
  }

  #wants = (/** @type {string} */ kind) => this.#emitter.listenerCount(PREFIX + kind) > 0;

  /** Starts or stops to watch the chain. */
  async #followListeners() {
    const { heads, transactions } = this.#subscriptions;
    this.#isListening = KINDS.some(this.#wants);
    if (this.#isListening && !heads) {
      this.#subscriptions.transactions = await this.#call('eth_newPendingTransactionFilter');
      this.#subscriptions.heads = await this.#call('eth_subscribe', 'newHeads');
      for (const { hash } of await this.#call('eth_pendingTransactions')) this.#waiting.add(hash);
    } else if (!this.#isListening && heads) {
      await this.#call('eth_unsubscribe', heads);
      await this.#call('eth_uninstallFilter', transactions);
      this.forgetSubscriptions();
      this.#waiting.clear();
    }
  }

  async #emitMined() {
    this.#isCheckQueued = false;
    if (!this.#subscriptions.transactions) return;
    for (const hash of await this.#call('eth_getFilterChanges', this.#subscriptions.transactions)) this.#waiting.add(hash);
    const mined = [];
    for (const hash of this.#waiting) {
      const transaction = await this.#call('eth_getTransactionByHash', hash);
      if (transaction?.blockNumber) mined.push(transaction);
      if (!transaction || transaction.blockNumber) this.#waiting.delete(hash);
    }
    mined.sort((one, other) => one.blockNumber - other.blockNumber || one.transactionIndex - other.transactionIndex);
    for (const { hash } of mined) await this.#emitTransaction(hash);
  }

  async #emitTransaction(/** @type {string} */ hash) {
    const { blockNumber } = await this.#call('eth_getTransactionByHash', hash);
    await this.#emit((options) => this.#call('debug_traceTransaction', hash, options), BigInt(blockNumber) - 1n);
  }

  #emitCall(/** @type {any[]} */ [request, block, stateOverrides]) {
    const at = block ?? 'latest';
    return this.#emit((options) => this.#call('debug_traceCall', request, at, { ...options, stateOverrides }), at);
  }

  /** @type {(trace: import('./steps.cjs').Execution['trace'], stateBlock: unknown) => Promise<void>} */
  async #emit(trace, stateBlock) {
    const inner = await eventsOf({ call: this.#call, trace, stateBlock, hasBufferStack: this.#hasBufferStack }, this.#wants);
    const context = {};
    this.#emitter.emit(`${PREFIX}before`, { context });
    for (const [kind, fields] of inner) this.#emitter.emit(PREFIX + kind, { context, ...fields });
    this.#emitter.emit(`${PREFIX}after`, { context });
  }
}

module.exports = { VmEvents };
