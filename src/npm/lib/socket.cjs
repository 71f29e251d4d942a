// Opens a provider's socket in the thread of the tests, unless these have replaced what that needs.
//
// The detour through `network.cjs` takes three times the CPU time for each request. A socket that
// is already open keeps working under mocks and fake timers, so only the moment of opening matters.

'use strict';

const net = require('node:net');
const { needsThread, socketInThread } = require('./network.cjs');
const { nextTick, setTimeout } = require('./timers.cjs');
const { openWebSocket } = require('./websocket.cjs');

/** The time after which a lost connection is reported without the node's reason. */
const LOST_MS = 100;

/** @type {typeof socketInThread} */
function openSocket(options, listeners) {
  if (needsThread()) return socketInThread(options, listeners);

  let hasEnded = false;
  /** @type {(event: string, value?: unknown) => void} */
  function emit(event, value) {
    if (hasEnded) return;
    hasEnded = event === 'end';
    listeners[event](value);
  }

  // Under fake timers, a socket never emits the events for a connection that the node has ended.
  const reportLoss = () => {
    if (!hasEnded) setTimeout(emit, LOST_MS, 'end', 'code 1006');
  };
  const tcp = new (class extends net.Socket {
    push(/** @type {Buffer | null} */ bytes) {
      if (bytes === null) reportLoss();
      return super.push(bytes);
    }

    destroy(/** @type {Error | undefined} */ error) {
      if (error) reportLoss();
      return super.destroy(error);
    }
  })();
  const createConnection = (/** @type {{host: string, port: number}} */ { host, port }) =>
    tcp.connect({ host, port });
  const socket = openWebSocket({ ...options, createConnection }, emit);
  return {
    hold: (isHeld) => void (isHeld ? tcp.ref() : tcp.unref()),
    send(command, text) {
      if (command === 'send') return socket.send(text);
      // Under fake timers, the socket would never report its end.
      socket.close(1000);
      nextTick(emit, 'end', 'code 1000');
    },
  };
}

module.exports = { openSocket };
