// Records what a node announces through filters and subscriptions, in words that can be equal on
// two chains whose hashes differ.

import { once } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { send } from './nodes.mjs';

/** Learns the names of the newest blocks, of their transactions and of the last one sent. */
export async function learnNames(server, { names, hash }, head) {
  const read = async (...call) => (await send(server, call))[0].result;
  const learn = (sent) => sent && names.set(sent.hash, `${sent.from.slice(0, 6)}#${+sent.nonce}`);
  if (hash && !names.has(hash)) learn(await read('eth_getTransactionByHash', hash));
  for (let number = Number(head.number), next = head.hash; number >= 0 && !names.has(next);) {
    const block = await read('eth_getBlockByNumber', `0x${number.toString(16)}`, true);
    names.set(block.hash, `block ${number--}`);
    block.transactions.forEach(learn);
    next = block.parentHash;
  }
}

/** Describes a hash, a header or a log. */
export function describeChange(change, names) {
  if (typeof change === 'string') return names.get(change) ?? 'an unknown hash';
  if (!change.topics) return `block ${+change.number}`;
  const place = [change.blockNumber, change.transactionIndex, change.logIndex].map(Number);
  const origin = describeChange(change.transactionHash, names);
  const kind = change.removed ? 'removed log' : 'log';
  return `${kind} ${place.join('.')} [${change.topics.map(Number)}] of ${origin}`;
}

/** Returns the changes of a poll without the logs whose blocks have left the chain. */
export async function withoutRevertedLogs(server, changes) {
  const kept = [];
  for (const change of changes) {
    const call = ['eth_getBlockByNumber', change.blockNumber, false];
    const isLog = change.topics && !change.removed;
    if (!isLog || (await send(server, call))[0].result?.hash === change.blockHash) kept.push(change);
  }
  return kept;
}

/** A WebSocket that notes when each event arrives, relative to the responses. */
export class Subscriber extends EventTarget {
  #socket;
  #lastId = 0;
  #responses = 0;
  #subscriptions = new Map();
  #events = [];

  /** Connects until the server is stopped. Hardhat's would wait for an open socket forever. */
  static async connect(server) {
    const { url, stop } = server;
    const subscriber = new Subscriber();
    server.stop = () => (subscriber.#socket.close(), stop());
    subscriber.#socket = new WebSocket(url.replace('http', 'ws'));
    subscriber.#socket.onmessage = ({ data }) => subscriber.#receive(JSON.parse(data));
    await once(subscriber.#socket, 'open', { signal: AbortSignal.timeout(60_000) });
    return subscriber;
  }

  #receive(message) {
    const isEvent = message.method === 'eth_subscription';
    if (isEvent) this.#events.push({ ...message.params, responses: this.#responses });
    else this.#responses++;
    this.dispatchEvent(new CustomEvent(isEvent ? 'event' : 'response', { detail: message }));
  }

  async #request([method, ...params]) {
    this.#socket.send(JSON.stringify({ jsonrpc: '2.0', id: ++this.#lastId, method, params }));
    return (await once(this, 'response', { signal: AbortSignal.timeout(60_000) }))[0].detail;
  }

  /** Sends a call and returns its response. A read follows at once, as it does in a library. */
  async step(call) {
    this.#responses = 0;
    const response = await this.#request(call);
    if (call[0] === 'eth_subscribe') {
      this.#subscriptions.set(response.result, { kind: call[1], rank: this.#subscriptions.size });
    }
    await this.#request(['eth_getBlockByNumber', 'latest', false]);
    return response;
  }

  /** The subscription of each event that has not been taken yet. */
  get ranks() {
    return this.#events.map((event) => this.#subscriptions.get(event.subscription).rank).sort();
  }

  /**
   * Returns the aspects of the new events, and forgets them.
   * @param {import('./nodes.mjs').EventRules} rules what is deterministic in the real node
   * @param {boolean} isNewHead whether the step changed the latest block
   */
  take(names, { ordered, timed, prompt }, isNewHead) {
    const events = this.#events.splice(0).map(({ subscription, result, responses }) => {
      const { kind, rank } = this.#subscriptions.get(subscription);
      return { kind, rank, responses, text: `${kind} ${rank}: ${describeChange(result, names)}` };
    });
    const grouped = events.toSorted((a, b) => a.rank - b.rank);
    const texts = (list, kinds) =>
      list.filter(({ kind }) => kinds.includes(kind)).map(({ text }) => text);
    const early = grouped.filter(({ responses }) => responses === 0);
    const late = grouped.filter(({ responses }) => responses > 1);
    return {
      events: grouped.map(({ text }) => text),
      eventOrder: texts(events, ordered),
      [isNewHead ? 'beforeResponse' : 'unminedBeforeResponse']: texts(early, timed),
      afterNextResponse: texts(late, prompt),
    };
  }
}

/** Waits until two subscribers have as many events. Only a difference uses up the patience. */
export async function catchUp(pair, patienceMs) {
  const signal = AbortSignal.timeout(patienceMs);
  while (!signal.aborted && !isDeepStrictEqual(pair[0].ranks, pair[1].ranks)) {
    const round = new AbortController();
    const arrivals = pair.map((side) => once(side, 'event', round));
    await Promise.race([...arrivals, once(signal, 'abort', round)]);
    round.abort();
  }
}
