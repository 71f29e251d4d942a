// Delays each notification until the writes that may have caused it are answered, as ganache does. Programs rely on that when
// they await a transaction first and its event afterwards. Reads in turn wait for the earlier
// notifications, so that a program which has seen a receipt has also seen its events.

'use strict';

const { setImmediate: nextTurn } = require('node:timers/promises');

/** The methods that can mine. Those that wait for a receipt are left out, because they could delay events for long. */
const WRITES = /^((eth|personal)_send\w*Transaction$|wallet_send|evm_|miner_|anvil_|hardhat_)/;

class EventOrder {
  /** @type {Set<Promise<unknown>>} */
  #writes = new Set();
  /** @type {Promise<unknown>} */
  #lastEvent = Promise.resolve();

  /**
   * Returns the response as the caller gets it.
   * @template Result
   * @param {string} method
   * @param {Promise<Result>} response
   */
  inOrder(method, response) {
    if (!WRITES.test(method)) return response.finally(() => this.#lastEvent);
    const forget = () => this.#writes.delete(response);
    this.#writes.add(response);
    response.then(forget, forget);
    return response;
  }

  /** @param {() => void} emit */
  schedule(emit) {
    // The turn of the event loop lets the caller's code after its `await` add a listener.
    this.#lastEvent = Promise.allSettled([this.#lastEvent, ...this.#writes]).then(() => nextTurn());
    this.#lastEvent.then(emit);
  }
}

module.exports = { EventOrder, WRITES };
