// After a missing receipt, web3.js 1 subscribes to new heads and waits for the next one. ganache
// shares the program's thread, so it cannot mine in between. Praline can, so the provider hands
// such a block to the new subscription.

'use strict';

const { WRITES } = require('./event-order.cjs');

class MissedHeads {
  /** @type {unknown} the transaction whose receipt was missing when the program last asked */
  #awaited;
  /** @type {Set<Set<string>>} for each running check, the subscriptions that have had an event */
  #checks = new Set();

  /**
   * @param {(method: string, ...params: unknown[]) => Promise<any>} call
   * @param {(message: object) => void} deliver
   */
  constructor(call, deliver) {
    this.call = call;
    this.deliver = deliver;
  }

  /** @param {string} subscription */
  noteEvent(subscription) {
    for (const notified of this.#checks) notified.add(subscription);
  }

  /**
   * @param {string} method
   * @param {unknown[]} params
   * @param {Promise<unknown>} result
   */
  async follow(method, params, result) {
    const awaited = this.#awaited;
    if (WRITES.test(method)) {
      // A block that the program has asked for itself is no news to it.
      this.#awaited = undefined;
    } else if (method === 'eth_getTransactionReceipt') {
      this.#awaited = (await result) === null ? params[0] : undefined;
    } else if (awaited && method === 'eth_subscribe' && params[0] === 'newHeads') {
      this.#awaited = undefined;
      const notified = new Set();
      this.#checks.add(notified);
      try {
        const subscription = await result;
        const head = await this.#headOf(awaited);
        if (head && !notified.has(subscription)) {
          const event = { subscription, result: head };
          this.deliver({ jsonrpc: '2.0', method: 'eth_subscription', params: event });
        }
      } finally {
        this.#checks.delete(notified);
      }
    }
  }

  /** @param {unknown} hash */
  async #headOf(hash) {
    const receipt = await this.call('eth_getTransactionReceipt', hash);
    return receipt && this.call('eth_getHeaderByHash', receipt.blockHash);
  }
}

module.exports = { MissedHeads };
