// Serves an EIP-1193 provider over HTTP, so that a node in another process can fork it.

'use strict';

const { randomUUID } = require('node:crypto');
const { Job } = require('./network.cjs');

/** @typedef {{id?: unknown, method: string, params?: unknown}} Call */
/** @typedef {{request(call: {method: string, params?: unknown}): Promise<unknown>}} Provider */

/**
 * Adapts a provider from before EIP-1193, which takes a payload and a callback.
 * @param {any} provider
 * @returns {Provider}
 */
function withRequest(provider) {
  if (typeof provider.request === 'function') return provider;
  let lastId = 0;
  const name = typeof provider.send === 'function' && provider.send.length !== 1 ? 'send' : 'sendAsync';
  return {
    request: (call) =>
      new Promise((resolve, reject) => {
        provider[name]({ jsonrpc: '2.0', id: ++lastId, ...call }, (/** @type {unknown} */ error, /** @type {any} */ response) => {
          if (error || response.error) reject(error || response.error);
          else resolve(response.result);
        });
      }),
  };
}

/**
 * @param {Provider} provider
 * @param {Call} call
 */
async function answer(provider, { id, method, params }) {
  try {
    return { jsonrpc: '2.0', id, result: (await provider.request({ method, params })) ?? null };
  } catch (error) {
    const { code, message, data } = /** @type {{code?: unknown, message?: string, data?: unknown}} */ (error);
    return { jsonrpc: '2.0', id, error: { code: Number.isInteger(code) ? code : -32603, message: String(message), data } };
  }
}

/**
 * Starts the server, which does not keep the program running. Its path is a secret, because the provider may hold keys.
 *
 * @param {Provider} given
 * @returns {Promise<{url: string, stop(): void}>}
 */
async function bridge(given) {
  const provider = withRequest(given);
  const path = `/${randomUUID()}`;

  /** @type {(request: {number: number, body: string}) => Promise<void>} */
  async function request({ number, body }) {
    try {
      const calls = /** @type {Call | Call[]} */ (JSON.parse(body));
      const result = await (Array.isArray(calls) ? Promise.all(calls.map((call) => answer(provider, call))) : answer(provider, calls));
      server.send('respond', { number, status: 200, text: JSON.stringify(result) });
    } catch {
      server.send('respond', { number, status: 400 });
    }
  }

  /** @type {InstanceType<typeof Job>} */
  let server;
  const { port } = await new Promise((open, reject) => {
    const end = (/** @type {string} */ reason) => reject(new Error(`praline cannot listen: ${reason}`));
    server = new Job('serve', path, { open, request, end });
  }).finally(() => server?.hold(false));
  return { url: `http://127.0.0.1:${port}${path}`, stop: () => server.send('close') };
}

module.exports = { bridge };
