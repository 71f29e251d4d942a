// `branch(options)`: a copy of a chain for one test, with a provider and URLs of its own.

'use strict';

const { callerOf } = require('./chaos.cjs');
const { DISCONNECTED, Provider, ProviderRpcError } = require('./provider.cjs');

/**
 * Calls a chain by HTTP, because an open socket would keep it awake.
 * @param {string} url
 * @param {Record<string, string>} headers
 * @returns {(method: string, params: unknown[]) => Promise<any>}
 */
const requestAt = (url, headers) => (method, params) =>
  callerOf(url, headers)(method, ...params).catch((error) => {
    throw error instanceof ProviderRpcError ? error : new ProviderRpcError({ code: DISCONNECTED, message: error.message, data: undefined });
  });

/** A provider for a branch. `disconnect` deletes the branch. */
class Branch extends Provider {
  #request;
  /** @type {Record<string, Branch>} The branches of its set by chain, with this one. */
  chains = {};

  /**
   * @param {InstanceType<typeof Provider>} parent the provider whose chain is copied
   * @param {(method: string, params: unknown[]) => Promise<any>} request calls the node's main chain
   * @param {{name: string, url: string}} made the result of `branch_create`
   */
  constructor(parent, request, { name, url }) {
    super({
      start: async () => url.replace(/^https?:\/\//, ''),
      stop: async () => {
        await this.#closeSockets();
        // A branch ends with its node.
        await request('branch_delete', [name]).catch((error) => {
          if (error.code !== DISCONNECTED) throw error;
        });
      },
      logged: () => parent._logged(),
      headers: parent._headers,
      options: () => parent.getOptions(),
      initialAccounts: () => parent.getInitialAccounts(),
    });
    this.#request = request;
    this.name = name;
    this.url = url;
    this.webSocketUrl = url.replace(/^http/, 'ws');
  }

  /**
   * Makes a branch of this one, which outlives it.
   * @param {object} [options]
   */
  branch(options) {
    return makeBranch(this, { from: this.name, ...options }, this.#request);
  }

  /**
   * Returns another branch of its set. The chain itself would let a test's changes out.
   * @param {string} name
   */
  async chain(name) {
    if (Object.hasOwn(this.chains, name)) return this.chains[name];
    throw new Error(`praline: this branch has no chain \`${name}\`; \`branch({ chains: true })\` copies all chains`);
  }

  #closeSockets() {
    return Promise.all([...new Set([this, ...Object.values(this.chains)])].map((branch) => branch._closeSocket()));
  }

  /** Makes the branch what it was at its beginning. Its subscriptions and filters end. */
  async reset() {
    // The node would close the socket, perhaps after the next request was sent on it.
    await this.#closeSockets();
    await this.#request('branch_reset', [this.name]);
  }

  /** Deletes the branch. */
  close() {
    return this.disconnect();
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }
}

/**
 * Makes a branch of a provider's chain.
 * @param {InstanceType<typeof Provider>} parent
 * @param {object} [options] those of `branch_create`
 * @param {(method: string, params: unknown[]) => Promise<any>} [request] calls the node's main chain
 * @returns {Promise<Branch>}
 */
async function makeBranch(parent, options = {}, request = (method, params) => parent.request({ method, params })) {
  const made = await request('branch_create', [options]);
  const branch = new Branch(parent, request, made);
  for (const [chain, url] of Object.entries(made.chains ?? {})) {
    const member = url === made.url ? branch : new Branch(parent, requestAt(url.replace(/\/branch\/[^/]+$/, ''), parent._headers), { name: made.name, url });
    member.chains = branch.chains;
    branch.chains[chain] = member;
  }
  return branch;
}

module.exports = { makeBranch };
