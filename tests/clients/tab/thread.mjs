/** Runs a tab's worker in a thread of Node: the files that browsers get, with the functions of a browser that they use. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parentPort } from 'node:worker_threads';
import WebSocket from 'ws';

class Socket extends WebSocket {
  constructor(url) {
    super(url);
    this.on('error', () => {}); // `onclose` follows
  }
}

const { fetch: fetchHttp } = globalThis;
const fetchFile = async (url) => new Response(await readFile(url), { headers: { 'content-type': 'application/wasm' } });

Object.assign(globalThis, {
  WebSocket: Socket,
  addEventListener() {},
  fetch: (url) => (url.protocol === 'file:' ? fetchFile(url) : fetchHttp(url)),
  onmessage: undefined,
  postMessage: (message) => parentPort.postMessage(message),
});
await import(pathToFileURL(join(process.env.PRALINE_TAB, 'worker.js')));
parentPort.on('message', (data) => globalThis.onmessage({ data }));
