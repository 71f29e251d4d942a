// Node's event emitter with ganache's `once`.

'use strict';

const { EventEmitter } = require('node:events');

class Emitter extends EventEmitter {
  /**
   * Without a listener, returns a promise of the next event's value.
   *
   * @param {string | symbol} event
   * @param {(...args: any[]) => void} [listener]
   * @returns {any}
   */
  once(event, listener) {
    return listener ? super.once(event, listener) : new Promise((resolve) => super.once(event, resolve));
  }
}

module.exports = { Emitter };
