/**
 * JSON-RPC to the cluster.
 *
 * A node is an object with these two functions: one behind its port, as below, or one in this tab (`attach`).
 *
 *     request(method, params, timeout)   the result, or an `RpcError`
 *     subscribe(topic, listener)         calls `listener` with each event, and with `null` when the node is lost, which ends
 *                                        the subscription; returns a function that also ends it
 */

/** The address of the member that served this page, and of its RPC server. */
export const home = location.origin + location.pathname;

/** The node for the page's requests: the one that served it, or another one during an outage. `cluster.js` selects it. */
export const via = { url: home, isRevoked: false, isDeleted: false };

/** Moves a URL of the node that served the page to the node that is asked now. */
export const atAskedNode = (url) => (via.url.startsWith('http') ? new URL(via.url).origin + url.slice(location.origin.length) : url);

const nodes = new Map(); // by address

export function nodeAt(url) {
  if (!nodes.has(url)) nodes.set(url, new Port(url));
  return nodes.get(url);
}

/** Registers a node at an address without a port. */
export const attach = (url, node) => nodes.set(url, node);
export const isAttached = (url) => nodes.has(url);

export const call = (method, ...params) => nodeAt(via.url).request(method, params);

export class RpcError extends Error {
  constructor({ code, message, data }) {
    super(message);
    this.code = code;
    this.data = data;
  }
}

/** The node could not be reached, or its answer was not JSON-RPC. */
export class NoAnswer extends Error {}

/** Returns whether an error says nothing about its request, only about the cluster's state. */
export const isOutage = (error) => error instanceof NoAnswer || error.data?.mayHappen !== undefined;

const resultOf = ({ result, error }) => (error ? Promise.reject(new RpcError(error)) : result);

const REVOKED = 'the token was revoked'; // the node's reason for closing a WebSocket
const TIMEOUT_MS = 12_000;
const BATCH = 200; // calls that travel together

class Port {
  #url;
  #queue = [];

  constructor(url) {
    this.#url = /\/chaos\/[\w-]+\/?$/.test(url) ? `${url}?page` : url; // which spares the page the faults
  }

  /** Requests of one turn of the event loop are sent as a batch, except those with a timeout of their own. */
  request(method, params = [], timeout = undefined) {
    if (timeout) return this.#post({ jsonrpc: '2.0', id: 0, method, params }, timeout).then(resultOf);
    return new Promise((resolve, reject) => {
      if (this.#queue.push({ method, params, resolve, reject }) === 1) queueMicrotask(() => this.#flush());
    });
  }

  subscribe(topic, listener) {
    const socket = new WebSocket(this.#url.replace(/^http/, 'ws'));
    socket.onopen = () => socket.send(JSON.stringify({ jsonrpc: '2.0', id: 0, method: 'eth_subscribe', params: [topic] }));
    socket.onmessage = ({ data }) => {
      const { params, error } = JSON.parse(data);
      if (params) listener(params.result);
      else if (error) socket.close();
    };
    socket.onclose = ({ reason }) => {
      if (reason === REVOKED) via.isRevoked = true;
      listener(null);
    };
    return () => {
      socket.onclose = null;
      socket.close();
    };
  }

  #flush() {
    const calls = this.#queue;
    this.#queue = [];
    for (let at = 0; at < calls.length; at += BATCH) this.#send(calls.slice(at, at + BATCH));
  }

  async #send(calls) {
    try {
      const answers = await this.#post(calls.map(({ method, params }, id) => ({ jsonrpc: '2.0', id, method, params })), TIMEOUT_MS);
      const byId = new Map(answers.map((answer) => [answer.id, answer]));
      calls.forEach(({ resolve }, id) => resolve(resultOf(byId.get(id) ?? { error: { message: 'no answer' } })));
    } catch (error) {
      for (const { reject } of calls) reject(error);
    }
  }

  async #post(body, timeout) {
    const { host } = new URL(this.#url);
    const lost = ({ name }) => Promise.reject(new NoAnswer(`${host} does not answer${name === 'TimeoutError' ? ' in time' : ''}`));
    const response = await fetch(this.#url, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(timeout),
    }).catch(lost);
    if (this === nodes.get(via.url)) via.isDeleted = response.status === 404;
    if (!response.ok) throw new NoAnswer(`${host} answers with status ${response.status}`);
    return response.json().catch(lost);
  }
}
