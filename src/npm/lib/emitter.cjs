// Node's event emitter with ganache's `on`, `once` and `clearListeners`.

'use strict';

const { EventEmitter } = require('node:events');

class Emitter extends EventEmitter {
  /**
   * Returns a function that removes the listener. It also has the emitter's methods, because Node's users chain these calls.
   *
   * @param {string | symbol} event
   * @param {(...args: any[]) => void} listener
   * @returns {any}
   */
  on(event, listener) {
    super.on(event, listener);
    return new Proxy(() => void this.off(event, listener), {
      get: (remove, name) => {
        if (!(name in this)) return Reflect.get(remove, name);
        const member = Reflect.get(this, name);
        return typeof member === 'function' ? member.bind(this) : member;
      },
    });
  }

  /** @param {string} [event] without one, the listeners of all events but Node's own are removed */
  clearListeners(event) {
    const events = event === undefined ? this.eventNames().filter((name) => name !== 'newListener' && name !== 'removeListener') : [event];
    for (const name of events) this.removeAllListeners(name);
  }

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
