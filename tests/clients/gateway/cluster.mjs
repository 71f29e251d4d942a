// Three processes behind a gateway, the faults of one of them, and a plain client for sockets.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import WebSocket from 'ws';
import { rpc } from '../lib/nodes.mjs';
import { praline, serve, start, startGateway } from '../lib/serve.mjs';
import { Link } from './link.mjs';

export const FAULTS = ['kill', 'stop', 'freeze', 'partition'];

/** The code of a contract that reverts every call. */
export const REVERTS = '0x5f5ffd';

export const socketUrl = (url) => url.replace(/^http/, 'ws');

export async function until(condition, describe = () => `${condition}`) {
  const deadline = Date.now() + 60_000;
  while (!(await condition())) {
    assert.ok(Date.now() < deadline, `timed out: ${describe()}`);
    await sleep(10);
  }
}

export class Cluster {
  static async start(t, flags = []) {
    const served = await serve('gateway', { nodeFlags: ['--allow-faults', ...flags] });
    const cluster = Object.assign(new Cluster(), served, { url: served.urls[0] });
    t?.after(cluster.stop);
    await cluster.untilReady();
    return cluster;
  }

  /** Does the same with a link that can be cut in each connection of the gateway and the members. */
  static async startWithLinks(t, flags = []) {
    const { urls: members, programs, folder, stop } = await serve('three');
    await Promise.all(programs.map((program) => program.stop()));
    const config = readFileSync(join(folder, 'cluster.toml'), 'utf8');
    const peerPorts = config.match(/(?<=^peer = "127.0.0.1:)\d+/gm);
    const linksTo = (ports) => Promise.all(ports.map((port) => Link.to(Number(port))));
    const gatewayLinks = await linksTo(members.map((url) => new URL(url).port));
    const peerLinks = await Promise.all(members.map(() => linksTo(peerPorts)));

    const restart = (index) => {
      const name = `node${index + 1}`;
      const linked = config.replace(/(?<=^peer = "127.0.0.1:)\d+/gm, (port) =>
        port === peerPorts[index] ? port : peerLinks[index][peerPorts.indexOf(port)].port,
      );
      writeFileSync(join(folder, `${name}.toml`), linked);
      const args = ['node', '--config', `${name}.toml`, '--node', name, '--allow-faults', ...flags];
      programs[index] = start(praline, args, { cwd: folder });
    };
    members.forEach((_, index) => restart(index));
    await Promise.all(programs.map((program) => program.until(/Listening on/g)));
    const front = await startGateway(gatewayLinks.map(({ port }) => `http://127.0.0.1:${port}`));

    const parts = { members, programs, folder, restart, gatewayLinks, peerLinks, ...front };
    const cluster = Object.assign(new Cluster(), parts);
    t.after(async () => {
      await Promise.all([front.gateway.stop(), stop()]);
      for (const link of [gatewayLinks, ...peerLinks].flat()) link.close();
    });
    await cluster.untilReady();
    return cluster;
  }

  /** Waits until all members are ready, and the gateway has said so. */
  async untilReady() {
    const count = (pattern) => this.gateway.output.split(pattern).length;
    for (const member of this.members) {
      await until(async () => (await fetch(`${member}/readyz`).catch(() => null))?.ok);
    }
    await until(
      () => count('is unavailable') === count('is ready'),
      () => this.gateway.output,
    );
  }

  /** Returns the index of the member that is in use. */
  async memberInUse() {
    return Number((await rpc(this.url, 'cluster_status')).node.at(-1)) - 1;
  }

  /** Begins a fault, and returns the function that ends it. */
  async strike(fault, index) {
    const { child, ended } = this.programs[index];
    let repair = () => this.restart(index);
    if (fault === 'freeze') {
      child.kill('SIGSTOP');
      // On a busy machine, the other threads run on until one of them has handled the signal.
      await until(() => execFileSync('ps', ['-o', 'stat=', '-p', `${child.pid}`]).includes('T'));
      repair = () => child.kill('SIGCONT');
    } else if (fault === 'cut' || fault === 'cut from the gateway') {
      const toPeers = [...this.peerLinks[index], ...this.peerLinks.map((links) => links[index])];
      const links = new Set([this.gatewayLinks[index], ...(fault === 'cut' ? toPeers : [])]);
      for (const link of links) link.cut();
      repair = () => Promise.all([...links].map((link) => link.mend()));
    } else if (fault === 'partition') {
      const others = ['node1', 'node2', 'node3'];
      await rpc(this.members[index], 'cluster_partition', [[others.splice(index, 1), others]]);
      repair = () => rpc(this.members[index], 'cluster_heal');
    } else {
      child.kill(fault === 'kill' ? 'SIGKILL' : 'SIGTERM');
      await ended;
    }

    return async () => {
      await repair();
      await this.untilReady();
    };
  }
}

export async function openSocket(url, options) {
  const socket = new WebSocket(socketUrl(url), options);
  const waiting = new Map();
  const events = {};
  socket.on('message', (text) => {
    const { id, result, error, params } = JSON.parse(text);
    if (params) (events[params.subscription] ??= []).push(params.result);
    else waiting.get(id)(error ? Promise.reject(Object.assign(new Error(), error)) : result);
  });
  await once(socket, 'open');

  const closed = once(socket, 'close').then(([, reason]) => `${reason}`);
  const call = (method, ...params) =>
    new Promise((resolve, reject) => {
      const id = waiting.size;
      waiting.set(id, resolve);
      socket.send(JSON.stringify({ jsonrpc: '2.0', id, method, params }));
      closed.then((reason) => reject(new Error(`closed: ${reason}`)));
    });
  const subscribe = async (...params) => (events[await call('eth_subscribe', ...params)] ??= []);
  return { socket, events, call, subscribe, closed };
}
