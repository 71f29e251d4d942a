// Gives each client of Hardhat's server the rights that it would have at the node's own port.
//
// The node decides whether to admit a client, and names its kind. The client's calls then take a
// connection that is marked with that kind, and never the plugin's own, which is the owner's.

'use strict';

const { AsyncLocalStorage } = require('node:async_hooks');
const { get } = require('../network.cjs');
const { relayHeaders } = require('../relay.cjs');

/**
 * @typedef {{kind: string, authorization?: string}} Client
 * @typedef {{client: Client} | {status: number, text: string}} Admission
 * @typedef {import('node:http').IncomingMessage} Request
 * @typedef {InstanceType<typeof import('../provider.cjs').Provider>} Provider
 */

/** The headers by which the node judges a client. */
const JUDGED =
  /^(host|origin|user-agent|authorization|forwarded|via|x-real-ip|(sec-fetch|x-forwarded|sec-praline)-.*)$/;
const ADMISSIONS_MAX = 256;
/** There are a few kinds, and one more connection for each token. */
const CONNECTIONS_MAX = 64;

/** @type {Client} A program on this machine that has no proof of being the owner. */
const LOCAL = { kind: 'local' };

/** @type {AsyncLocalStorage<Client>} The client whose request Hardhat is passing on. */
const currentClient = new AsyncLocalStorage();

/** The clients of one chain. */
class Clients {
  #node;
  #connect;
  /** @type {Map<string, Client>} */
  #admitted = new Map();
  /** @type {Map<string, Provider>} */
  #connections = new Map();

  /**
   * @param {string} node the node's address
   * @param {(headers: Record<string, string>) => Provider} connect
   */
  constructor(node, connect) {
    this.#node = node;
    this.#connect = connect;
  }

  /**
   * @param {Request} request
   * @param {'http' | 'socket'} transport
   * @param {string} listener the IP address at which the server listens
   * @returns {Promise<Admission>}
   */
  async admit(request, transport, listener) {
    const all = Object.entries(relayHeaders(request, listener));
    const headers = Object.fromEntries(all.filter(([name]) => JUDGED.test(name)));
    const key = JSON.stringify([transport, headers]);
    const known = this.#admitted.get(key);
    if (known) return { client: known };

    const { status, text } = await get(`http://${this.#node}?admit=${transport}`, headers);
    if (status !== 200) return { status, text };
    const { authorization } = request.headers;
    // A token can be revoked, so its admission is not remembered.
    if (authorization && /^bearer /i.test(authorization)) {
      return { client: { kind: text, authorization } };
    }
    if (this.#admitted.size >= ADMISSIONS_MAX) this.#admitted.clear();
    const client = { kind: text };
    this.#admitted.set(key, client);
    return { client };
  }

  /** Returns the connection for a client's calls. Too many close the one that was used least recently. */
  providerOf(/** @type {Client} */ { kind, authorization }) {
    const headers = { 'sec-praline-client': kind, ...(authorization && { authorization }) };
    const key = JSON.stringify(headers);
    const provider = this.#connections.get(key) ?? this.#connect(headers);
    this.#connections.delete(key);
    this.#connections.set(key, provider);
    if (this.#connections.size > CONNECTIONS_MAX) {
      const [[oldestKey, oldest]] = this.#connections;
      this.#connections.delete(oldestKey);
      void oldest.disconnect();
    }
    return provider;
  }

  disconnect() {
    return Promise.all(Array.from(this.#connections.values(), (provider) => provider.disconnect()));
  }
}

module.exports = { Clients, LOCAL, currentClient };
