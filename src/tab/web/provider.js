/**
 * A node of the cluster in any page of this machine:
 *
 *     import { startMember } from 'http://localhost:8080/provider.js';
 *     const member = await startMember({ slot: 2 });
 *     await member.provider.request({ method: 'eth_blockNumber' });
 *
 * The provider is EIP-1193's, and announces itself by EIP-6963. A cluster with keys of its own requires the `token` of
 * the addresses that `praline browser` prints.
 */

import { startWorker } from './start-worker.js';

const server = new URL('/', import.meta.url);
const EARLY_MAX = 100;
/** The pushes that the node works on at once. The others wait here, where their time limit has not begun. */
const PUSHES_MAX = 256;

/** The error for a member that is unknown or runs in another tab. `free`: the free slots. */
export class SlotTaken extends Error {
  constructor(slot, free, isOfTab = true) {
    super(slot === undefined ? 'this page needs a node of its own' : isOfTab ? `another tab runs member #${slot}` : `member #${slot} does not run in a tab`);
    this.isOfTab = isOfTab;
    this.free = free;
  }
}

export class ProviderRpcError extends Error {
  constructor({ code, message, data }) {
    super(message);
    this.code = code;
    this.data = data;
  }
}

const lockName = (config, tab) => `praline:${config.configId}:${tab.member}`;

/** Holds the lock of a member for as long as the page lives; `false` if another tab has it. */
const hold = (name) =>
  new Promise((resolve) => {
    if (!navigator.locks) return resolve(true);
    navigator.locks
      .request(name, { ifAvailable: true }, (lock) => {
        resolve(Boolean(lock));
        return lock ? new Promise(() => {}) : undefined;
      })
      .catch(() => resolve(true));
  });

/** Returns the slots that no page and no other browser runs. */
async function freeSlots(config) {
  const held = new Set((await navigator.locks?.query())?.held.map(({ name }) => name));
  const running = await fetch(new URL('running.json', server)).then((it) => (it.ok ? it.json() : []), () => []);
  return config.tabs.flatMap((tab, slot) => (held.has(lockName(config, tab)) || running.includes(tab.member) ? [] : [slot]));
}

/** Returns the cluster's config; with the tabs' keys, if those are published ones or the token is right. */
async function readConfig(token) {
  const response = await fetch(new URL(`cluster.json?token=${encodeURIComponent(token ?? '')}`, server));
  if (!response.ok) throw new Error(`${server.host} answers with status ${response.status}`);
  return { ...(await response.json()), server: server.href };
}

/** Locks the given slot, or any free one. */
async function takeSlot(config, wanted) {
  if (wanted !== undefined && !config.tabs[wanted]) throw new SlotTaken(wanted, await freeSlots(config), false);
  // A reloaded page releases its own lock a moment later.
  for (let tries = 0; tries < 5; tries++) {
    const slots = wanted === undefined ? await freeSlots(config) : [wanted];
    for (const slot of slots) if (await hold(lockName(config, config.tabs[slot]))) return slot;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new SlotTaken(wanted, await freeSlots(config));
}

/** A running node. Events: `storage`, `registered`, `unregistered` (with the relay’s reason, if it gave one), `failed`. */
export class Member extends EventTarget {
  #worker;
  #next = 0;
  #calls = new Map(); // pending calls, by id
  #listeners = new Map(); // by subscription
  #early = []; // notifications that came before their subscription's id: [id, event]
  #outbox = []; // the calls of this turn, which share one message
  #pushes = { running: 0, waiting: [] };
  #end; // why the node has ended

  constructor(worker, slot, name) {
    super();
    this.slot = slot;
    this.name = name;
    this.#worker = worker;
    worker.onmessage = ({ data }) => {
      // A listener that throws must not keep the other messages from their callers.
      for (const message of [data].flat()) queueMicrotask(() => this.#receive(message));
    };
    worker.onerror = ({ message }) => this.#fail(message || 'the worker ended');
    addEventListener('pagehide', () => worker.postMessage({ name: 'flush' }));
  }

  #fail(text) {
    if (this.#end) return;
    this.#end = new ProviderRpcError({ code: 4900, message: `this tab’s node has ended: ${text}` });
    this.#worker.terminate();
    for (const { reject } of this.#calls.values()) reject(this.#end);
    this.#calls.clear();
    for (const listener of this.#listeners.values()) listener(null);
    this.#listeners.clear();
    this.dispatchEvent(new CustomEvent('failed', { detail: text }));
  }

  #receive({ id, name, text }) {
    if (id !== undefined) {
      const call = this.#calls.get(id);
      this.#calls.delete(id);
      return call?.resolve(text);
    }
    if (name === 'notification') {
      const { subscription, result } = JSON.parse(text).params;
      const listener = this.#listeners.get(subscription);
      if (result === null) this.#listeners.delete(subscription); // the node has skipped events
      if (listener) listener(result, subscription);
      else if (this.#early.push([subscription, result]) > EARLY_MAX) this.#early.shift();
      return;
    }
    if (name === 'failed') return this.#fail(text);
    if (name === 'killed') return this.#fail('it was killed');
    this.dispatchEvent(new CustomEvent(name, { detail: text }));
  }

  /** Reports whether the page is hidden, for the other tabs. */
  setHidden(isHidden) {
    this.#worker.postMessage({ name: 'hidden', isHidden });
  }

  /** Sends JSON-RPC as text, and returns the answer's. */
  send(text) {
    return new Promise((resolve, reject) => {
      if (this.#end) return reject(this.#end);
      const id = this.#next++;
      this.#calls.set(id, { resolve, reject });
      if (this.#outbox.push({ id, text }) === 1) queueMicrotask(() => this.#worker.postMessage(this.#outbox.splice(0)));
    });
  }

  async request(method, params = []) {
    const text = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    const { result, error } = await (method === 'cluster_push' ? this.#push(text) : this.send(text).then(JSON.parse));
    if (error) throw new ProviderRpcError(error);
    return result;
  }

  /** Sends a push when it is its turn. After an outage, all waiting ones go at once, so that each fails in time. */
  async #push(/** @type {string} */ text) {
    const pushes = this.#pushes;
    if (pushes.running++ >= PUSHES_MAX) await new Promise((go) => pushes.waiting.push(go));
    let answer;
    try {
      return (answer = JSON.parse(await this.send(text)));
    } finally {
      pushes.running -= 1;
      for (const go of pushes.waiting.splice(0, answer?.error?.data?.mayHappen === undefined ? 1 : Infinity)) go();
    }
  }

  /**
   * Begins a subscription, and resolves to its id. `listener` gets each event with the id, and `null` once when it is over:
   * the node has ended, or has skipped events because this tab was away.
   */
  async listen(topic, listener) {
    const id = await this.request('eth_subscribe', topic);
    this.#listeners.set(id, listener);
    const early = this.#early.filter(([other]) => other === id);
    this.#early = this.#early.filter(([other]) => other !== id);
    for (const [, event] of early) listener(event, id);
    return id;
  }

  /** Ends a subscription. */
  unlisten(id) {
    this.#listeners.delete(id);
    return this.request('eth_unsubscribe', [id]);
  }

  /** Calls `listener` with each event, also across gaps, until the node ends. */
  async follow(topic, listener) {
    const hear = (event) => (event === null ? this.#end || this.follow(topic, listener).catch(() => {}) : listener(event));
    await this.listen(topic, hear);
  }

  /** Calls `listener` with each event, and once with `null` when it is over. Returns a function that ends it. */
  subscribe(topic, listener) {
    let isOver = false;
    const begun = this.listen([topic].flat(), (event) => isOver || listener(event));
    begun.catch(() => isOver || listener(null));
    return () => {
      isOver = true;
      begun.then((id) => this.unlisten(id)).catch(() => {});
    };
  }
}

/** EIP-1193 over a node. */
class Provider {
  isPraline = true;
  #member;
  #listeners = new Map();
  /** The id that the page knows. */
  #chainId;
  /** The node's ids of subscriptions that were renewed, as promises, by the ids that the page knows. */
  #renewed = new Map();

  constructor(member) {
    this.#member = member;
    member.addEventListener('failed', ({ detail }) => this.#emit('disconnect', new ProviderRpcError({ code: 4900, message: detail })));
  }

  async request({ method, params = [] }) {
    if (method === 'eth_subscribe') return this.#subscribe(params);
    if (method === 'eth_unsubscribe') return this.#unsubscribe(params[0]);
    const answer = await this.#member.request(method, params);
    if (method === 'eth_chainId') this.#chainId ??= answer;
    return answer;
  }

  on(name, listener) {
    if (name === 'chainChanged' && !this.#listeners.has(name)) this.#watchChainId();
    if (name === 'connect' && !this.#listeners.has(name)) this.#announce();
    this.#listeners.set(name, [...(this.#listeners.get(name) ?? []), listener]);
    return this;
  }

  removeListener(name, listener) {
    this.#listeners.set(name, (this.#listeners.get(name) ?? []).filter((one) => one !== listener));
    return this;
  }

  /** Subscribes. Dapps do not subscribe again after a gap, so the subscription continues under its first id. */
  #subscribe(topic, knownId) {
    return this.#member.listen(topic, (result, id) => {
      const subscription = knownId ?? id;
      if (result !== null) this.#emit('message', { type: 'eth_subscription', data: { subscription, result } });
      // This fails if the node has ended.
      else this.#renewed.set(subscription, this.#subscribe(topic, subscription).catch(() => id));
    });
  }

  async #unsubscribe(id) {
    const renewed = this.#renewed.get(id);
    this.#renewed.delete(id);
    return this.#member.unlisten((await renewed) ?? id);
  }

  /** Emits `connect` when the node has answered (EIP-1193). A node that fails emits `disconnect` instead. */
  #announce() {
    this.request({ method: 'eth_chainId' }).then((chainId) => this.#emit('connect', { chainId }), () => {});
  }

  /** Reads the chain's id after each log entry, because a cheat can change it. */
  async #watchChainId() {
    const compare = async () => {
      // Without a majority this fails, and the next entry asks again.
      const id = await this.#member.request('eth_chainId').catch(() => this.#chainId);
      const known = this.#chainId ?? id;
      this.#chainId = id;
      if (id !== known) this.#emit('chainChanged', id);
    };
    await compare();
    await this.#member.follow(['entries'], compare).catch(() => {});
    // It may have changed before the first event.
    await compare();
  }

  #emit(name, value) {
    for (const listener of this.#listeners.get(name) ?? []) listener(value);
  }
}

const ICON = 'data:image/svg+xml,%3Csvg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 20 20"%3E%3Cpath d="M1 1h8v18H1zM11 1h8v8h-8zM11 11h8v8h-8z"/%3E%3C/svg%3E';

function announce(provider, name) {
  const info = Object.freeze({ uuid: crypto.randomUUID(), name: `Praline ${name}`, icon: ICON, rdns: 'io.github.praline' });
  const detail = Object.freeze({ info, provider });
  const tell = () => dispatchEvent(new CustomEvent('eip6963:announceProvider', { detail }));
  addEventListener('eip6963:requestProvider', tell);
  tell();
}

/** Starts a member in a worker, and resolves when it answers. */
export async function runMember(worker, config, slot, level) {
  const { member: number, name, secretKey } = config.tabs[slot];
  const member = new Member(worker, slot, name);
  member.config = config;
  await new Promise((resolve, reject) => {
    member.addEventListener('storage', ({ detail }) => (member.isDurable = detail === 'durable'));
    member.addEventListener('started', resolve, { once: true });
    member.addEventListener('taken', async () => reject(new SlotTaken(slot, await freeSlots(config))), { once: true });
    member.addEventListener('failed', ({ detail }) => reject(new Error(detail)), { once: true });
    worker.postMessage({ config: { ...config, member: number, secretKey, tabs: undefined }, name, level });
  });
  return member;
}

/**
 * Starts a node in this page, and resolves when it answers.
 *
 * `slot`: which member, from 0; any free one if it is not given. `level`: of the log in the console, 1 to 5. `token`: for a
 * cluster with keys of its own.
 */
export async function startMember({ slot: wanted, level = 2, token } = {}) {
  const config = await readConfig(token);
  if (!config.tabs[0].secretKey) throw new Error('this cluster has keys of its own: open an address that `praline browser` prints, which has their token');
  const slot = await takeSlot(config, wanted);
  const member = await runMember(startWorker('worker.js'), config, slot, level);
  member.provider = new Provider(member);
  announce(member.provider, member.name);
  return member;
}
