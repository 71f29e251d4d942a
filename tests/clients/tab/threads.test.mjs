/** The node for tabs without a browser: a member in each of three threads of Node. Their storage is memory. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import WebSocket from 'ws';
import { TabCluster } from './cluster.mjs';

globalThis.addEventListener ??= () => {}; // for the end of a page
const { runMember } = await import(pathToFileURL(join(process.env.PRALINE_TAB, 'provider.js')));

const threads = [];
let cluster;
let members;

async function startMember(slot) {
  const server = `http://localhost:${cluster.port}/`;
  const config = { ...(await (await fetch(`${server}cluster.json`)).json()), server };
  const thread = new Worker(new URL('thread.mjs', import.meta.url));
  const worker = { postMessage: (message) => thread.postMessage(message), terminate: () => thread.terminate() };
  thread.on('message', (data) => worker.onmessage({ data }));
  thread.on('error', (error) => worker.onerror({ message: error.stack }));
  threads[slot] = thread;
  return runMember(worker, config, slot, 2);
}

before(async () => {
  cluster = await TabCluster.serve();
  members = await Promise.all([0, 1, 2].map(startMember));
});

after(async () => {
  await Promise.all(threads.map((thread) => thread.terminate()));
  await cluster?.stop();
});

const skipSize = process.env.PRALINE_TAB_PROFILE !== 'tab' && 'the weekly step `tab-release` builds the small node';

test('the first load stays below 3.3 MB', { skip: skipSize }, () => {
  const { size } = statSync(join(process.env.PRALINE_TAB, 'praline_bg.wasm.br')); // the page adds 182 kB
  assert.ok(size < 3_118_000, `${size} bytes`);
});

test('the relay registers no socket without a proof of the key, and no page of another machine (safety)', async () => {
  const { configId, relay } = await (await fetch(`http://localhost:${cluster.port}/cluster.json`)).json();
  await cluster.server.until(/client registered/g, 1);
  const [, key] = /client registered: ([\da-f]{64})/.exec(cluster.server.output);
  const socket = new WebSocket(relay, { origin: 'http://localhost:5173' });
  await once(socket, 'open');
  socket.send(Buffer.from(`0101${configId.slice(2)}${key}`, 'hex')); // Register, version 1
  const [challenge] = await once(socket, 'message');
  assert.equal(challenge[0], 2);
  socket.send(Buffer.concat([Buffer.of(3), Buffer.alloc(64)])); // Proof
  assert.match(String((await once(socket, 'message'))[0]), /does not prove the key/);
  socket.close();
  const [refusal] = await once(new WebSocket(relay, { origin: 'https://dapp.example' }), 'error');
  assert.match(refusal.message, /403/);
  await cluster.server.until(/refused "https:\/\/dapp.example".* at localhost/g);
});

test('what one member writes, the others read (safety)', async () => {
  for (const [slot, member] of members.entries()) {
    const { index } = await member.request('cluster_push', ['from', slot]);
    for (const other of members) assert.deepEqual((await other.request('cluster_get', ['from'])).index, index);
  }
});

const MOCKED = '0x00000000000000000000000000000000000000cc';

test('a published contract and a mock reach all members', async () => {
  await members[0].request('cluster_publish', [{ contracts: [{ name: 'Refuser', abi: [], deployedBytecode: '0x5f5ffd' }] }]);
  await members[1].request('anvil_setCode', [MOCKED, '0x5f5ffd']);
  await members[2].request('anvil_mockCall', [MOCKED, '0x01', '0x07']);
  for (const member of members) {
    assert.equal((await member.request('cluster_artifactAt', [MOCKED])).name, 'Refuser');
    assert.equal(await member.request('eth_call', [{ to: MOCKED, data: '0x01' }]), '0x07');
  }
});

test('a member that lost everything gets it back, while the others go on (safety)', async () => {
  const leader = Number((await members[0].request('cluster_leader')).at(-1));
  await threads[leader].terminate();
  const { index } = await members[(leader + 1) % 3].request('cluster_push', ['without', leader]);
  members[leader] = await startMember(leader);
  assert.equal((await members[leader].request('cluster_get', ['without'])).index, index);
  assert.equal((await members[leader].request('cluster_artifactAt', [MOCKED])).name, 'Refuser');
});

test('the log is cut before it fills the files of a tab', async () => {
  const value = 'x'.repeat(600_000); // two do not fit into a segment
  let index;
  for (let round = 0; round < 8; round++) {
    const entries = await Promise.all(['a', 'b', 'c', 'd', 'e'].map((key, at) => members[at % 3].request('cluster_push', [key, value])));
    index = Math.max(...entries.map((entry) => entry.index));
  }
  for (const member of members) assert.equal((await member.request('cluster_info')).index, index);
});

test('a subscription of a wrong kind is refused, and an ended node answers so', async () => {
  await assert.rejects(members[0].listen(['nonsense'], () => {}), /nonsense/);
  const ended = once(members[0], 'failed');
  await members[1].request('cluster_kill', ['tab0']);
  await ended;
  await assert.rejects(members[0].request('eth_chainId'), { code: 4900 });
});
