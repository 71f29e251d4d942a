// Node's event emitter with the methods of Emittery, on which ganache builds.

'use strict';

const { EventEmitter, on } = require('node:events');

/** Carries every other event, as its name and its value. */
const ANY = Symbol('any event');

class Emitter extends EventEmitter {
  /** @type {(event: string | symbol, ...values: any[]) => boolean} */
  emit(event, ...values) {
    if (event !== 'newListener' && event !== 'removeListener') super.emit(ANY, event, values[0]);
    return super.emit(event, ...values);
  }

  /** @type {(event: string, value?: unknown) => Promise<void>} Awaits each listener in turn. */
  async emitSerial(event, value) {
    for (const listener of this.rawListeners(event)) await listener(value);
    for (const listener of this.rawListeners(ANY)) await listener(event, value);
  }

  /** @param {(event: string, value: any) => void} listener */
  onAny(listener) {
    return this.on(ANY, listener);
  }

  /** @param {(event: string, value: any) => void} listener */
  offAny(listener) {
    this.off(ANY, listener);
  }

  /** Iterates over all later events, as pairs of a name and a value. */
  anyEvent() {
    return this._iterate(ANY, (values) => values);
  }

  /**
   * Iterates over the values of later events.
   * @param {string | string[]} names
   */
  events(names) {
    return this._iterate(names, ([value]) => value);
  }

  /** @type {<T>(event: Promise<T>) => Promise<T>} Lets a subclass keep Node running for an event. */
  _awaiting(event) {
    return event;
  }

  /** @type {(names: string | symbol | string[], pick: (values: unknown[]) => unknown) => object} */
  _iterate(names, pick) {
    const chosen = new EventEmitter();
    const [values, stop] = [on(chosen, 'values'), this.on(names, (...all) => chosen.emit('values', ...all))];
    const iterator = {
      next: () => this._awaiting(values.next()).then(({ done, value }) => ({ done, value: value && pick(value) })),
      return() {
        stop();
        return values.return?.();
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  /** @type {(events: string | symbol | string[], listener: (...args: any[]) => void) => this} */
  off(events, listener) {
    for (const event of [events].flat()) super.off(event, listener);
    return this;
  }

  /**
   * Returns a function that removes the listener. It also has the emitter's methods, because Node's users chain these calls.
   *
   * @param {string | symbol | string[]} event
   * @param {(...args: any[]) => void} listener
   * @returns {any}
   */
  on(event, listener) {
    for (const name of [event].flat()) super.on(name, listener);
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
