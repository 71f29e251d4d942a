// `branch(options)`: a copy of a chain for one test, with a provider and URLs of its own.

'use strict';

const { DISCONNECTED, Provider } = require('./provider.cjs');

/** A provider for a branch. `disconnect` deletes the branch. */
class Branch extends Provider {
  #request;

  /**
   * @param {Provider} parent the provider whose chain is copied
   * @param {(method: string, params: unknown[]) => Promise<any>} request calls the node's main chain
   * @param {{name: string, url: string}} made the result of `branch_create`
   */
  constructor(parent, request, { name, url }) {
    super({
      start: async () => url.replace(/^https?:\/\//, ''),
      stop: async () => {
        // A branch ends with its node.
        await request('branch_delete', [name]).catch((error) => {
          if (error.code !== DISCONNECTED) throw error;
        });
      },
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

  /** Makes the branch what it was at its beginning. Its subscriptions and filters end. */
  async reset() {
    // The node would close the socket, perhaps after the next request was sent on it.
    await this._closeSocket();
    await this.#request('branch_reset', [this.name]);
  }

  /** Deletes the branch. */
  close() {
    return this.disconnect();
  }

  // Node 20 has the symbol from 20.5 on.
  [Symbol.asyncDispose ?? Symbol.for('nodejs.asyncDispose')]() {
    return this.close();
  }
}

/**
 * Makes a branch of a provider's chain.
 * @param {Provider} parent
 * @param {object} [options] those of `branch_create`
 * @param {(method: string, params: unknown[]) => Promise<any>} [request] calls the node's main chain
 * @returns {Promise<Branch>}
 */
async function makeBranch(parent, options = {}, request = (method, params) => parent.request({ method, params })) {
  return new Branch(parent, request, await request('branch_create', [options]));
}

module.exports = { makeBranch };
