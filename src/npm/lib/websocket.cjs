// Opens a WebSocket to a node, in whichever thread calls it.

'use strict';

/**
 * Reports the events `open`, `message`, `error` and, at last, `end`.
 * @param {{url: string, headers: Record<string, string>, createConnection?: Function}} options
 * @param {(event: string, value?: unknown) => void} emit
 */
function openWebSocket({ url, ...options }, emit) {
  // Loading the package takes time, and many threads send only HTTP requests.
  // @ts-ignore The package comes without types.
  const WebSocket = require('ws');
  const socket = new WebSocket(url, { perMessageDeflate: false, maxPayload: 0, ...options });
  socket.on('open', () => emit('open'));
  socket.on('message', (/** @type {Buffer} */ data) => emit('message', data.toString()));
  socket.on('error', (/** @type {Error} */ error) => emit('error', error.message));
  socket.on('close', (/** @type {number} */ code, /** @type {Buffer} */ reason) =>
    emit('end', reason?.toString() || `code ${code}`),
  );
  return socket;
}

module.exports = { openWebSocket };
