// Opens the plugin's sockets in the thread of the tests, unless these have replaced what that
// needs.
//
// The detour through `network.cjs` costs a suite about 15 % more CPU time. A socket that is already
// open keeps working under mocks and fake timers, so only the moment of opening matters.

'use strict';

const net = require('node:net');
const { isNetworkUntouched, socketInThread } = require('../network.cjs');
const { nextTick } = require('../timers.cjs');
const { openWebSocket } = require('../websocket.cjs');

/** @type {typeof socketInThread} */
function openSocket(options, listeners) {
  // Beside a DOM, Jest replaces the package `ws` with a stub for browsers.
  if (!isNetworkUntouched() || 'window' in globalThis) return socketInThread(options, listeners);

  let hasEnded = false;
  /** @type {(event: string, value?: unknown) => void} */
  function emit(event, value) {
    if (hasEnded) return;
    hasEnded = event === 'end';
    listeners[event](value);
  }

  const tcp = new net.Socket();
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
