// Forwards a second port to a node. Clients that connect while the node starts wait for it.
//
// The node gives programs of its machine more rights than others, and all forwarded connections come from its machine. So only
// those of loopback addresses are piped. Requests of other addresses get the headers of a relay.

'use strict';

const { once } = require('node:events');
const http = require('node:http');
const net = require('node:net');
const { Transform } = require('node:stream');
const { text } = require('node:stream/consumers');
const { connect } = require('./network.cjs');

const LOOPBACK = new net.BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8);
LOOPBACK.addAddress('::1', 'ipv6');

/** @typedef {{host: string, port: number}} Address */

const isLoopback = (/** @type {string} */ address) =>
  net.isIP(address) !== 0 && LOOPBACK.check(address, net.isIPv6(address) ? 'ipv6' : 'ipv4');

/**
 * Returns the headers with which the node judges a request as if it had listened at this address.
 *
 * @param {http.IncomingMessage} request
 * @param {string} listener
 * @returns {http.OutgoingHttpHeaders}
 */
function relayHeaders({ headers, socket: { remoteAddress = 'unknown' } }, listener) {
  const kept = Object.entries(headers).filter(([name]) => !name.startsWith('sec-praline-'));
  const hops = [headers['x-forwarded-for'] ?? [], isLoopback(remoteAddress) ? [] : remoteAddress].flat();
  return {
    ...Object.fromEntries(kept),
    ...(hops.length > 0 && { 'x-forwarded-for': hops.join(', ') }),
    'sec-praline-relay': listener,
  };
}

/** @type {(socket: import('node:stream').Duplex, status: number, reason: string) => void} */
function refuseUpgrade(socket, status, reason) {
  const head = `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\nconnection: close\r\ncontent-type: text/plain`;
  socket.end(`${head}\r\ncontent-length: ${Buffer.byteLength(reason)}\r\n\r\n${reason}`, () => socket.destroy());
}

/**
 * Joins two connections until one of them ends.
 *
 * @param {import('node:stream').Duplex} client
 * @param {import('node:stream').Duplex} node
 * @param {() => Promise<void>} [logged] is awaited before the client gets the node's next bytes
 */
function join(client, node, logged = async () => {}) {
  const answers = new Transform({ transform: (bytes, _, pass) => void logged().then(() => pass(null, bytes)) });
  client.pipe(node).pipe(answers).pipe(client);
  client.on('error', () => node.destroy()).on('close', () => node.end());
  node.on('error', () => client.destroy()).on('close', () => answers.end());
}

/**
 * Creates the proxy for other machines.
 *
 * @param {Address} to
 * @param {() => string} listener returns the IP address of the forwarded port
 */
function proxy(to, listener) {
  /** @param {http.IncomingMessage} request */
  const forward = (request) =>
    http.request({ ...to, method: request.method, path: request.url, headers: relayHeaders(request, listener()), agent: false });
  const server = http.createServer((request, response) => {
    const outgoing = forward(request);
    outgoing.on('response', (answer) => {
      answer.on('error', () => response.destroy());
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    outgoing.on('error', () => response.destroy());
    response.on('close', () => outgoing.destroy());
    request.pipe(outgoing);
  });
  return server.on('upgrade', (request, client, early) => {
    const outgoing = forward(request);
    // The client's bytes are piped only after the node has agreed: before, they could be a request without the header.
    outgoing.on('upgrade', (answer, node, head) => {
      const lines = Object.entries(answer.headers).map(([name, value]) => `${name}: ${value}\r\n`);
      client.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`);
      client.write(head);
      node.write(early);
      join(client, node);
    });
    outgoing.on('response', async (answer) => refuseUpgrade(client, answer.statusCode ?? 502, await text(answer).catch(() => '')));
    outgoing.on('error', () => client.destroy());
    client.on('error', () => {}).on('close', () => outgoing.destroy());
    outgoing.end();
  });
}

/**
 * Listens at `port` of `host`, and forwards to the node.
 *
 * @param {Promise<string>} started the node's address, `127.0.0.1:8545`
 * @param {number} port
 * @param {string} host
 * @param {() => Promise<void>} [logged] resolves when the logger has the node's lines so far
 */
async function relay(started, port, host, logged) {
  const target = started.then(
    (node) => {
      const to = { host: node.split(':')[0], port: Number(node.split(':')[1]) };
      return { to, forOthers: proxy(to, () => address.address) };
    },
    () => undefined,
  );
  /** @type {Set<net.Socket>} */
  const clients = new Set();
  const server = net.createServer({ noDelay: true }, async (client) => {
    clients.add(client.on('close', () => clients.delete(client)));
    client.on('error', () => {});
    const node = await target;
    if (!node || client.destroyed) return void client.destroy();
    if (isLoopback(client.remoteAddress ?? '')) join(client, connect(node.to), logged);
    else node.forOthers.emit('connection', client);
  });
  await once(server.listen(port, host), 'listening');
  const address = /** @type {net.AddressInfo} */ (server.address());
  const stop = () => {
    for (const client of clients) client.destroy();
    return new Promise((resolve) => server.close(resolve));
  };
  return { address, stop, server, clients };
}

module.exports = { isLoopback, refuseUpgrade, relay, relayHeaders };
