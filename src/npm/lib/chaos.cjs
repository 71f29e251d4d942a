// `chaos(node, options)`: a URL of a node that misbehaves like a real provider, and tells what an app has lost.

'use strict';

const { post } = require('./network.cjs');
const { ProviderRpcError } = require('./provider.cjs');

/** @typedef {(method: string, ...params: unknown[]) => Promise<any>} Call */
/** @typedef {{ request(args: { method: string, params: unknown[] }): Promise<any> }} Requester */

/** The fields of a log that the node compares, beside its index. */
const LOG_FIELDS = ['address', 'topics', 'data', 'blockNumber', 'blockHash', 'blockTimestamp', 'transactionHash', 'transactionIndex', 'removed'];

/**
 * Writes viem's bigints as quantities.
 * @param {string} _key
 * @param {unknown} value
 */
const withQuantities = (_key, value) => (typeof value === 'bigint' ? `0x${value.toString(16)}` : value);

/**
 * @param {string | URL | Requester} node
 * @param {Record<string, string>} [headers] for a URL
 * @returns {Call}
 */
function callerOf(node, headers) {
  if (typeof node !== 'string' && !(node instanceof URL)) {
    if (typeof node?.request !== 'function') throw new TypeError("praline: `chaos` needs a node's URL or an EIP-1193 provider");
    return (method, ...params) => node.request({ method, params: JSON.parse(JSON.stringify(params, withQuantities)) });
  }
  return async (method, ...params) => {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }, withQuantities);
    const { status, text } = await post(node, body, { headers });
    if (status !== 200) throw new Error(`praline: ${method}: status ${status}: ${text}`);
    const { result, error } = JSON.parse(text);
    if (error) throw new ProviderRpcError(error);
    return result;
  };
}

class Chaos {
  #call;

  /**
   * @param {Call} call
   * @param {{ name: string, url: string, seed: number }} made
   */
  constructor(call, { name, url, seed }) {
    this.#call = call;
    this.name = name;
    this.url = url;
    this.webSocketUrl = url.replace(/^http/, 'ws');
    this.seed = seed;
  }

  /** @param {object} change */
  async set(change) {
    this.seed = (await this.#call('chaos_set', this.name, change)).seed;
  }

  /**
   * @param {string} fault
   * @param {string} [method]
   */
  async next(fault, method) {
    await this.#call('chaos_next', this.name, { fault, method });
  }

  journal() {
    return this.#call('chaos_journal', this.name);
  }

  /** @param {{ filter?: Record<string, unknown>, seen?: readonly any[] }} [options] */
  check({ filter, seen, ...unknown } = {}) {
    const block = (/** @type {unknown} */ tag) => (typeof tag === 'number' ? BigInt(tag) : tag);
    // The logs of ethers hold their provider, and those of viem their arguments.
    const named = seen?.map((log) => ({
      ...Object.fromEntries(LOG_FIELDS.map((field) => [field, log[field]])),
      logIndex: log.logIndex ?? log.index,
    }));
    const ranged = { ...filter, fromBlock: block(filter?.fromBlock), toBlock: block(filter?.toBlock) };
    return this.#call('chaos_check', this.name, { filter: ranged, seen: named, ...unknown });
  }

  async delete() {
    await this.#call('chaos_delete', this.name);
  }

  [Symbol.asyncDispose]() {
    return this.delete();
  }
}

/**
 * @param {string | URL | Requester} node
 * @param {object} [options]
 */
async function chaos(node, options = {}) {
  const call = callerOf(node);
  return new Chaos(call, await call('chaos_create', options));
}

module.exports = { Chaos, callerOf, chaos };
