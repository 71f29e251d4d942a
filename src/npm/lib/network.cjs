// Connects to nodes through a thread, because tests block or mock the network of their own thread.
//
// nock and msw intercept every `net.Socket`, including those of IPC, and fake timers stop the
// `process.nextTick` that opens and closes one. A worker thread has its own copies of all these.

'use strict';

const http = require('node:http');
const net = require('node:net');
const { join } = require('node:path');
const { Duplex } = require('node:stream');
const { Worker } = require('node:worker_threads');
const { clearTimeout, setTimeout } = require('./timers.cjs');

/** Jest loads this module again for each file of tests, so an unused thread has to end. */
const IDLE_LIMIT_MS = 5000;

/** @type {Map<number, Job>} */
const jobs = new Map();
/** @type {Set<Job>} The jobs that keep this program running. */
const held = new Set();
let lastId = 0;
/** @type {Worker | undefined} */
let thread;
/** @type {NodeJS.Timeout | undefined} */
let idleTimer;

/** Starts the thread unless it runs. An early call lets it start while a node does. */
function startThread() {
  if (thread) return thread;

  // A preloaded script may install the mocks, but Yarn's Plug'n'Play needs its own to find modules.
  const plain = { execArgv: [], env: { ...process.env, NODE_OPTIONS: '' } };
  const file = join(__dirname, 'network-thread.cjs');
  const started = new Worker(file, process.versions.pnp ? {} : plain);
  started.on('message', ([id, event, value]) => jobs.get(id)?.receive(event, value));
  started.on('error', (/** @type {Error} */ error) => {
    thread = undefined;
    for (const job of Array.from(jobs.values())) job.receive('end', error.message);
  });
  started.unref();
  thread = started;
  endThreadWhenIdle();
  return started;
}

function endThreadWhenIdle() {
  clearTimeout(idleTimer);
  idleTimer = setTimeout(() => {
    if (jobs.size > 0) return;
    thread?.terminate();
    thread = undefined;
  }, IDLE_LIMIT_MS).unref();
}

/** Runs a function of `network-thread.cjs`, and keeps this program running unless it is released. */
class Job {
  #id = ++lastId;
  #listeners;

  /**
   * @param {'socket' | 'tcp' | 'exchange' | 'serve'} name
   * @param {unknown} options
   * @param {Record<string, (value: any) => void>} listeners by event; the last one is always `end`
   */
  constructor(name, options, listeners) {
    this.#listeners = listeners;
    startThread().postMessage([this.#id, name, options]);
    jobs.set(this.#id, this);
    this.hold(true);
  }

  /** @type {(command: string, value?: unknown) => void} */
  send(command, value) {
    if (jobs.has(this.#id)) thread?.postMessage([this.#id, command, value]);
  }

  /** Sets whether the job keeps this program running. */
  hold(/** @type {boolean} */ isHeld) {
    if (isHeld && jobs.has(this.#id)) held.add(this);
    else held.delete(this);
    if (held.size > 0) thread?.ref();
    else thread?.unref();
  }

  /** @type {(event: string, value: unknown) => void} */
  receive(event, value) {
    if (event === 'end') {
      jobs.delete(this.#id);
      this.hold(false);
      endThreadWhenIdle();
    }
    this.#listeners[event](value);
  }
}

/**
 * Opens a WebSocket, which takes the commands `send` and `close`.
 * @param {{url: string, headers: Record<string, string>}} options
 * @param {Record<string, (value: any) => void>} listeners for the events of `openWebSocket`
 * @returns {Pick<Job, 'send' | 'hold'>}
 */
const socketInThread = (options, listeners) => new Job('socket', options, listeners);

/**
 * @typedef {object} Exchange
 * @property {string} method
 * @property {string} [body]
 * @property {http.OutgoingHttpHeaders} [headers]
 * @property {number} [limitMs] the time for the response; by default there is no limit
 */

/**
 * Sends an HTTP request.
 * @param {string | URL} url
 * @param {Exchange} options
 * @returns {Promise<{status: number, text: string}>}
 */
function exchange(url, options) {
  return new Promise((resolve, reject) => {
    const end = (/** @type {string} */ reason) =>
      reject(new Error(`praline: no answer from ${new URL(url).host}: ${reason}`));
    new Job('exchange', { url: String(url), ...options }, { response: resolve, end });
  });
}

/** @type {(url: string | URL, body: string, options?: Partial<Exchange>) => ReturnType<typeof exchange>} */
const post = (url, body, options) => exchange(url, { method: 'POST', body, ...options });

/** @type {(url: string, headers: Exchange['headers']) => ReturnType<typeof exchange>} */
const get = (url, headers) => exchange(url, { method: 'GET', headers });

/**
 * Returns whether this thread can open a socket itself. A mock may be older than this module, so
 * Node's own functions are known by a part of their code. If that code changes, the thread takes
 * over.
 */
function isNetworkUntouched() {
  const has = (/** @type {Function} */ owner, /** @type {string} */ code) =>
    Function.prototype.toString.call(owner).includes(code);
  return (
    has(net.Socket.prototype.connect, 'lookupAndConnect(') &&
    has(http.request, 'return new ClientRequest(url, options, cb)') &&
    has(process.nextTick, 'queue.push(tickObject)')
  );
}

/** Returns whether a WebSocket needs the thread. Beside a DOM, Jest replaces `ws` with a stub. */
const needsThread = () => !isNetworkUntouched() || 'window' in globalThis;

/** @type {(address: {host: string, port: number}) => Duplex} Opens a TCP connection. */
function connect(address) {
  if (isNetworkUntouched()) return new net.Socket().setNoDelay().connect(address);

  /** @type {(command: string, done: () => void, bytes?: Buffer) => void} */
  function pass(command, done, bytes) {
    job.send(command, bytes);
    done();
  }

  const stream = new Duplex({
    allowHalfOpen: false,
    read() {},
    write: (bytes, _, done) => pass('write', done, bytes),
    final: (done) => pass('finish', done),
    destroy: (_, done) => pass('close', done),
  });
  const job = new Job('tcp', address, {
    data: (bytes) => stream.push(bytes),
    end: () => stream.push(null),
  });
  return stream;
}

module.exports = { Job, connect, get, needsThread, post, socketInThread, startThread };
