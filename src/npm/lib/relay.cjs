// Forwards a second port to a node. Clients that connect while the node starts wait for it.
//
// The node gives programs of its machine more rights than others, and all forwarded connections come from its machine. So only
// those of loopback addresses are piped. Requests of other addresses get `X-Forwarded-For`, as behind any proxy.

'use strict';

const { once } = require('node:events');
const http = require('node:http');
const net = require('node:net');
const { Transform } = require('node:stream');
const { connect } = require('./network.cjs');

const LOOPBACK = new net.BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8);
LOOPBACK.addAddress('::1', 'ipv6');

/** @typedef {{host: string, port: number}} Address */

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
 */
function proxy(to) {
  /** @param {http.IncomingMessage} request */
  const forward = ({ method, url, headers, socket }) => {
    const marked = { ...headers, 'x-forwarded-for': socket.remoteAddress ?? 'unknown' };
    return http.request({ ...to, method, path: url, headers: marked, agent: false });
  };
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
    outgoing.on('response', ({ statusCode, statusMessage }) => client.end(`HTTP/1.1 ${statusCode} ${statusMessage}\r\n\r\n`));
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
    (address) => {
      const to = { host: address.split(':')[0], port: Number(address.split(':')[1]) };
      return { to, forOthers: proxy(to) };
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
    const { remoteAddress = '', remoteFamily } = client;
    if (LOOPBACK.check(remoteAddress, remoteFamily === 'IPv6' ? 'ipv6' : 'ipv4')) join(client, connect(node.to), logged);
    else node.forOthers.emit('connection', client);
  });
  await once(server.listen(port, host), 'listening');
  const stop = () => {
    for (const client of clients) client.destroy();
    return new Promise((resolve) => server.close(resolve));
  };
  return { address: server.address(), stop, server, clients };
}

module.exports = { relay };
