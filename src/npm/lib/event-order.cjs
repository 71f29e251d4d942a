// Delays each notification until the writes that may have caused it are answered, as ganache does. Programs rely on that when
// they await a transaction first and its event afterwards. A read waits for the notifications that
// are due, but not for a running write. A receipt makes all earlier notifications due, so a program
// that has seen a receipt has also seen its events.

'use strict';

const { nextTurn } = require('./timers.cjs');

/** The methods that can mine. Those that wait for a receipt are left out, because they could delay events for long. */
const WRITES =
  /^((eth|personal)_send\w*Transaction$|personal_(un)?lock|eth_resend|debug_setHead|wallet_send|(evm|miner|anvil|hardhat|tenderly)_(?!get|nodeInfo|metadata))/;

class EventOrder {
  /** @type {Set<Promise<unknown>>} */
  #writes = new Set();
  /** @type {{emit: () => void, causes: Promise<unknown>[]}[]} */
  #held = [];
  /** @type {Promise<unknown>} */
  #lastDue = Promise.resolve();

  /**
   * Returns the response as the caller gets it.
   * @template Result
   * @param {string} method
   * @param {Promise<Result>} response
   */
  inOrder(method, response) {
    if (!WRITES.test(method)) return response.finally(() => this.#release(/Receipts?$/.test(method)));
    const forget = () => {
      this.#writes.delete(response);
      this.#release();
    };
    this.#writes.add(response);
    response.then(forget, forget);
    return response;
  }

  /** @param {() => void} emit */
  schedule(emit) {
    this.#held.push({ emit, causes: [...this.#writes] });
    this.#release();
  }

  /** Emits the notifications whose writes are answered, or all of them. */
  #release(isAll = false) {
    const blocked = isAll ? -1 : this.#held.findIndex(({ causes }) => causes.some((write) => this.#writes.has(write)));
    for (const { emit } of this.#held.splice(0, blocked < 0 ? Infinity : blocked)) {
      // The turn of the event loop lets the caller's code after its `await` add a listener.
      this.#lastDue = this.#lastDue.then(() => nextTurn());
      this.#lastDue.then(emit);
    }
    return this.#lastDue;
  }
}

module.exports = { EventOrder, WRITES };
