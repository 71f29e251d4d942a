// Puts the node's guards in front of Hardhat's JSON-RPC server, which accepts every web page.
//
// Hardhat has no hook for this, and Hardhat 3 keeps its HTTP server in a private field. But Node
// announces each server that begins to listen, so no internals of Hardhat are needed.

'use strict';

const { AsyncLocalStorage } = require('node:async_hooks');
const { subscribe, unsubscribe } = require('node:diagnostics_channel');
const { existsSync } = require('node:fs');
const http = require('node:http');
const { isLoopback, refuseUpgrade } = require('../relay.cjs');
const { currentClient } = require('./clients.cjs');
const { warn } = require('./settings.cjs');

/** @typedef {InstanceType<typeof import('./chain.cjs').HardhatChain>} Chain */

const LISTENING = 'tracing:net.server.listen:asyncStart';
const UNAVAILABLE = { status: 503, text: 'The node of the Hardhat plugin does not answer.\n' };

/** Returns whether other machines reach a server with this `--hostname`. Hardhat has this default. */
function isPublic(/** @type {string | undefined} */ hostname) {
  if (hostname === undefined) return existsSync('/.dockerenv');
  return hostname !== 'localhost' && !isLoopback(hostname);
}

function warnOfOpenServer() {
  warn(
    "the plugin cannot guard the server of this Hardhat version, so every web page can use the chain's " +
      'accounts. Update `praline-node`, or start `npx praline-node --like hardhat` instead',
  );
}

/**
 * Lets a server's listeners see only the requests that the node admits.
 * @type {(server: http.Server, chain: Chain) => void}
 */
function guard(server, chain) {
  /** @type {(request: http.IncomingMessage, transport: 'http' | 'socket') => Promise<import('./clients.cjs').Admission>} */
  function admit(request, transport) {
    const { address = '127.0.0.1' } = /** @type {{address?: string}} */ (server.address() ?? {});
    return chain.admit(request, transport, address).catch((error) => {
      warn(error.message);
      return UNAVAILABLE;
    });
  }

  const emit = server.emit.bind(server);

  /** @type {(request: http.IncomingMessage, response: http.ServerResponse) => Promise<unknown>} */
  async function onRequest(request, response) {
    const admission = await admit(request, 'http');
    if ('client' in admission)
      return currentClient.run(admission.client, emit, 'request', request, response);
    return response
      .writeHead(admission.status, { 'content-type': 'text/plain' })
      .end(admission.text);
  }

  /** @type {(request: http.IncomingMessage, socket: import('node:stream').Duplex, head: Buffer) => Promise<void>} */
  async function onUpgrade(request, socket, head) {
    socket.on('error', () => {});
    const admission = await admit(request, 'socket');
    if (!('client' in admission)) return refuseUpgrade(socket, admission.status, admission.text);
    currentClient.run(admission.client, () => {
      // Hardhat reads the socket's messages in these events.
      socket.emit = AsyncLocalStorage.bind(socket.emit.bind(socket));
      emit('upgrade', request, socket, head);
    });
  }

  server.emit = (/** @type {any} */ event, /** @type {any[]} */ ...args) => {
    if (event === 'request') void onRequest(args[0], args[1]);
    else if (event === 'upgrade') void onUpgrade(args[0], args[1], args[2]);
    else return emit(event, ...args);
    return true;
  };
}

/**
 * Runs an action, and guards the first server that listens meanwhile.
 * @template T
 * @param {() => Promise<T>} action
 * @param {() => Chain | undefined} chainOf returns nothing if Hardhat's own network is served
 * @param {number} [port] tells Hardhat's server from those of other plugins
 */
async function withGuard(action, chainOf, port) {
  /** @type {(server?: unknown) => void} */
  function settle(server) {
    // Only the first call finds the subscription.
    const chain = unsubscribe(LISTENING, onListen) ? chainOf() : undefined;
    if (!chain) return;
    chain.expectClients();
    if (server instanceof http.Server) guard(server, chain);
    else warnOfOpenServer();
  }

  function onListen(/** @type {any} */ { server, options }) {
    if (port === undefined || Number(options.port) === port) settle(server);
  }

  subscribe(LISTENING, onListen);
  try {
    const result = await action();
    settle();
    return result;
  } finally {
    unsubscribe(LISTENING, onListen);
  }
}

/**
 * Guards a server that Hardhat has created, once it listens.
 * @template {{listen: () => Promise<unknown>}} Server
 * @param {Server} server
 * @param {Chain | undefined} chain
 * @param {string} [hostname]
 */
function guarded(server, chain, hostname) {
  if (!chain) return server;
  chain.isPublic ||= isPublic(hostname);
  const listen = server.listen.bind(server);
  server.listen = () => withGuard(listen, () => chain);
  return server;
}

module.exports = { guarded, isPublic, withGuard };
