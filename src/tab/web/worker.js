/**
 * Runs a tab's node in a worker: provides clock, files and relay, and passes messages to the page.
 *
 * Browsers slow down the timers of hidden pages, but not those of their workers. So the node runs here.
 */

import init, * as node from './praline.js';
import { MoveRefused, eraseIfOutdated, folderOf, readStores, recordMoves } from './stores.js';

const FILES = 34; // names, the chain, and segments of the log
const RETRY_MIN_MS = 10;
const RETRY_MAX_MS = 1000;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

let files = [];
let timer;
let socket;
let pause = RETRY_MIN_MS;
let lastError = ''; // a panic prints its reason, then ends WebAssembly with an error that has none

const { port1: turn, port2: asked } = new MessageChannel();
turn.onmessage = () => node.run();
addEventListener('error', ({ message }) => postMessage({ name: 'failed', text: lastError || message }));

/** @type {object[]} */
const outbox = [];

/** Posts the answers and events of one turn as one message. */
function post(/** @type {object} */ message) {
  if (outbox.push(message) === 1) queueMicrotask(() => postMessage(outbox.splice(0)));
}

/** Throws errors of the storage as sentences, which WebAssembly passes on. */
function onDisk(deed) {
  try {
    return deed();
  } catch ({ name, message }) {
    throw name === 'QuotaExceededError' ? 'the browser has no space left for this page: free some on the disk, then start the node again' : message;
  }
}

globalThis.pralineHost = {
  now: () => performance.now(),
  today: () => Date.now(),
  schedule: () => asked.postMessage(0),
  wake(afterMs) {
    clearTimeout(timer);
    timer = setTimeout(() => node.run(), afterMs);
  },
  relay(message) {
    if (socket?.readyState === WebSocket.OPEN) socket.send(message.slice()); // a view of memory that moves
  },
  answer: (id, text) => post({ id, text: decoder.decode(text.slice()) }),
  event(name, text) {
    if (name === 'started') connect();
    if (name === 'registered') pause = RETRY_MIN_MS;
    if (name === 'refused') refusal = text;
    post({ name, text });
  },
  print(level, text) {
    if (level === 1) lastError = text;
    const write = ['error', 'error', 'warn', 'info', 'debug', 'debug'][level];
    console[write](`praline: ${text}`);
  },
  fileCount: () => files.length,
  fileLength: (file) => onDisk(() => files[file].getSize()),
  fileRead: (file, bytes, at) => onDisk(() => files[file].read(bytes, { at })),
  fileWrite: (file, bytes, at) => onDisk(() => files[file].write(bytes, { at })),
  fileResize: (file, length) => onDisk(() => files[file].truncate(length)),
  fileFlush: (file) => onDisk(() => files[file].flush()),
};

/** A file in memory, for browsers without storage. It ends with the tab. */
class MemoryFile {
  #bytes = new Uint8Array(0);
  #length = 0;

  getSize = () => this.#length;
  flush = () => {};

  read(bytes, { at }) {
    const part = this.#bytes.subarray(at, Math.min(at + bytes.length, this.#length));
    bytes.set(part);
    return part.length;
  }

  write(bytes, { at }) {
    const end = at + bytes.length;
    if (end > this.#length) this.truncate(end);
    this.#bytes.set(bytes, at);
    return bytes.length;
  }

  truncate(length) {
    if (length > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(length, 2 * this.#bytes.length));
      larger.set(this.#bytes.subarray(0, this.#length));
      this.#bytes = larger;
    } else {
      this.#bytes.fill(0, length, Math.max(length, this.#length));
    }
    this.#length = length;
  }
}

async function openFiles(stores) {
  await recordMoves(stores);
  const place = await folderOf(stores, store.member, { create: true });
  const open = async (_, number) => {
    const file = await place.getFileHandle(String(number), { create: true });
    return file.createSyncAccessHandle();
  };
  const opened = await Promise.all(Array.from({ length: FILES }, open));
  await eraseIfOutdated(place, opened, store);
  return opened;
}

const TELL_MS = 1000;
let isHidden = false;

/** Sends the state of this tab to the other tabs every second. */
function tellOthers(from, configId, isDurable) {
  const channel = new BroadcastChannel(`praline:${configId}`);
  let due = performance.now() + TELL_MS;
  setInterval(() => {
    const now = performance.now();
    channel.postMessage({ from, tab: { isHidden, isDurable, lateMs: Math.max(0, Math.round(now - due)) } });
    due = now + TELL_MS;
  }, TELL_MS);
}

let cluster;
let store; // this member's row of `stores.json`, at the node's start
let isDurable = true;
let refusal = ''; // why the relay ends the connection

const fail = (error) => postMessage({ name: 'failed', text: error instanceof MoveRefused ? error.message : String(error) });

/** Follows a server that has restarted with other native members. */
async function checkMoves(stores) {
  // The relay refuses a page of another cluster.
  if (stores.configId !== cluster.configId) return;
  if (isDurable) await recordMoves(stores);
  const { isNative, directory } = stores.members.find(({ member }) => member === store.member);
  if (isNative) throw new MoveRefused(`${store.name} is now a native member, so you can close this tab`);
  if (directory !== null && directory !== store.directory) throw new MoveRefused(`${store.name} has run natively meanwhile`);
}

function connectLater() {
  postMessage({ name: 'unregistered', text: refusal });
  refusal = '';
  const reconnect = (stores) => checkMoves(stores).then(connect, fail);
  setTimeout(() => readStores(cluster.server).then(reconnect, connectLater), pause);
  pause = Math.min(2 * pause, RETRY_MAX_MS);
}

function connect() {
  socket = new WebSocket(`${cluster.relay}/?after=${store.directory ?? ''}`);
  socket.binaryType = 'arraybuffer';
  socket.onopen = () => node.relayOpened();
  socket.onmessage = ({ data }) => node.relayMessage(new Uint8Array(data));
  socket.onclose = () => {
    node.relayClosed();
    connectLater();
  };
}

async function start({ config, name, level }) {
  cluster = config;
  const stores = await readStores(config.server);
  store = stores.members.find(({ member }) => member === config.member);
  try {
    files = await openFiles(stores);
  } catch (error) {
    if (error instanceof MoveRefused) throw error;
    // Another tab has the files; anything else means that the browser has no storage here.
    if (error.name === 'NoModificationAllowedError') return postMessage({ name: 'taken', text: '' });
    isDurable = false;
    files = Array.from({ length: FILES }, () => new MemoryFile());
  }
  postMessage({ name: 'storage', text: isDurable ? 'durable' : '' });
  tellOthers(name, config.configId, isDurable);
  await init({ module_or_path: new URL('./praline_bg.wasm', import.meta.url) });
  node.start(JSON.stringify(config), level);
}

onmessage = ({ data }) => {
  if (data.config) start(data).catch(fail);
  else if (data.name === 'flush') node.flush();
  else if (data.name === 'hidden') isHidden = data.isHidden;
  else for (const { id, text } of [data].flat()) node.request(id, encoder.encode(text));
};
