// A TCP relay on loopback that behaves like a cut cable: it holds the bytes of both sides, and
// delivers them when the link returns.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/** How long a returning link withholds the end of a connection, which no fence may rely on. */
const CLOSE_DELAY_MS = 500;

export class Link {
  /** What is still to be delivered, while the link is cut. */
  #held = null;
  #heldEnds = null;
  #sockets = new Set();
  /** The link is cut as soon as a client sends this many bytes at once. */
  cutAtBytes = Infinity;
  /** The time for which the server's bytes are on the way. */
  delayMs = 0;

  static async to(port) {
    const link = new Link();
    link.server = createServer({ noDelay: true }, (client) => link.#relay(client, port));
    await once(link.server.listen(0, '127.0.0.1'), 'listening');
    link.port = link.server.address().port;
    return link;
  }

  #relay(client, port) {
    const server = connect({ port, host: '127.0.0.1', noDelay: true });
    client.on('data', (bytes) => bytes.length >= this.cutAtBytes && this.cut());
    for (const [from, to] of [
      [client, server],
      [server, client],
    ]) {
      this.#sockets.add(from);
      from.on('error', () => {});
      from.on('data', (bytes) => {
        const deliver = () => runOrHold(this.#held, () => to.write(bytes));
        if (from === server && this.delayMs > 0) setTimeout(deliver, this.delayMs);
        else deliver();
      });
      from.on('close', () => {
        this.#sockets.delete(from);
        runOrHold(this.#heldEnds, () => to.end());
      });
    }
  }

  get isCut() {
    return this.#held !== null;
  }

  cut() {
    this.#held ??= [];
    this.#heldEnds ??= [];
  }

  /** Breaks the clients' connections, although their bytes are still on the way. */
  resetClients() {
    for (const socket of this.#sockets) if (socket.localPort === this.port) socket.destroy();
  }

  async mend() {
    const held = this.#held ?? [];
    this.#held = null;
    this.cutAtBytes = Infinity;
    for (const deliver of held) deliver();

    await sleep(CLOSE_DELAY_MS);
    for (const end of this.#heldEnds ?? []) end();
    this.#heldEnds = null;
  }

  close() {
    this.server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}

function runOrHold(held, step) {
  if (held) held.push(step);
  else step();
}
