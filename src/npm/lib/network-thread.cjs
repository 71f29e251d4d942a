// Runs the jobs of `network.cjs` in a worker thread. A job emits events, of which `end` is the
// last, and returns the commands that it takes.

'use strict';

const http = require('node:http');
const net = require('node:net');
const { parentPort } = require('node:worker_threads');
const { openWebSocket } = require('./websocket.cjs');

/** @typedef {(event: string, value?: unknown) => void} Emit */
/** @typedef {Record<string, (value: any) => void>} Commands */

/** The time that a node gets to confirm the end of a WebSocket. */
const CLOSE_LIMIT_MS = 1000;
/**
 * Node's default agent may use the proxy that the environment names. A node of this package speaks
 * plain HTTP, and its URL is a secret, so only HTTPS may go there.
 */
const DIRECT = new http.Agent({ keepAlive: true, timeout: 5000 });

/** @type {(options: {url: string, headers: Record<string, string>}, emit: Emit) => Commands} */
function socket(options, emit) {
  const opened = openWebSocket(options, emit);
  return {
    send: (text) => opened.send(text),
    close() {
      opened.close(1000);
      setTimeout(() => opened.terminate(), CLOSE_LIMIT_MS);
    },
  };
}

/** @type {(address: {host: string, port: number}, emit: Emit) => Commands} */
function tcp(address, emit) {
  const opened = net.connect({ ...address, noDelay: true });
  opened.on('data', (bytes) => emit('data', bytes));
  opened.on('error', () => {}).on('close', () => emit('end'));
  return {
    write: (bytes) => opened.write(bytes),
    finish: () => opened.end(),
    close: () => opened.destroy(),
  };
}

/** @type {(message: http.IncomingMessage) => Promise<string>} */
const textOf = (message) =>
  new Promise((resolve, reject) => {
    let text = '';
    message.setEncoding('utf8').on('data', (part) => (text += part));
    message.on('end', () => resolve(text)).on('error', reject);
  });

/** @type {(options: {url: string} & import('./network.cjs').Exchange, emit: Emit) => Commands} */
function exchange({ url, method, body, headers, limitMs }, emit) {
  const isSecure = url.startsWith('https:');
  const { request } = isSecure ? require('node:https') : http;
  const agent = isSecure ? undefined : DIRECT;
  /** @type {Promise<http.IncomingMessage>} */
  const answered = new Promise((resolve, reject) => {
    const signal = limitMs === undefined ? undefined : AbortSignal.timeout(limitMs);
    request(url, { method, headers, agent, signal }, resolve).on('error', reject).end(body);
  });
  answered
    .then(async (answer) =>
      emit('response', { status: answer.statusCode, text: await textOf(answer) }),
    )
    .then(
      () => emit('end'),
      (error) => emit('end', error.message),
    );
  return {};
}

/** @type {(path: string, emit: Emit) => Commands} Serves one path on a free port. */
function serve(path, emit) {
  /** @type {Map<number, http.ServerResponse>} */
  const waiting = new Map();
  let count = 0;
  const server = http.createServer(async (request, response) => {
    if (request.url !== path) return void response.writeHead(404).end();
    const number = ++count;
    waiting.set(number, response);
    emit('request', { number, body: await textOf(request).catch(() => '') });
  });
  server.on('error', (error) => emit('end', error.message));
  server.listen(0, '127.0.0.1', () => emit('open', server.address()));
  return {
    respond({ number, status, text }) {
      waiting.get(number)?.writeHead(status, { 'content-type': 'application/json' }).end(text);
      waiting.delete(number);
    },
    close: () => server.close(() => emit('end')).closeAllConnections(),
  };
}

/** @type {Record<string, (options: any, emit: Emit) => Commands>} */
const JOBS = { socket, tcp, exchange, serve };
/** @type {Map<number, Commands>} */
const running = new Map();

parentPort?.on('message', ([id, name, value]) => {
  if (!Object.hasOwn(JOBS, name)) return running.get(id)?.[name](value);

  /** @type {Emit} */
  const emit = (event, detail) => {
    if (event === 'end') running.delete(id);
    parentPort?.postMessage([id, event, detail]);
  };
  try {
    running.set(id, JOBS[name](value, emit));
  } catch (/** @type {any} */ error) {
    emit('end', error.message);
  }
});
