// Measures a gateway beside direct connections and the manual's HAProxy: `scripts/bench.sh
// --gateway`.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { createWalletClient, webSocket } from 'viem';
import { foundry } from 'viem/chains';
import { accounts, rpc } from '../lib/nodes.mjs';
import { freePorts, root, start } from '../lib/serve.mjs';
import { Cluster, FAULTS, openSocket, socketUrl, until } from './cluster.mjs';

const cluster = await Cluster.start();
const direct = cluster.members[await cluster.memberInUse()];
const agent = new Agent({ keepAlive: true });
const TRANSFER = ['eth_sendTransaction', [{ from: accounts[0].address, to: accounts[1].address }]];
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1].toFixed(3);

async function timed(url, method, params) {
  const begun = performance.now();
  const sent = request(url, { method: 'POST', agent }).end(
    JSON.stringify({ id: 1, method, params }),
  );
  const { error } = await json((await once(sent, 'response'))[0]);
  if (error) throw new Error(error.message);
  return performance.now() - begun;
}

/** Starts HAProxy without TLS, and with only the member that the gateway uses. */
async function startHaproxy() {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const config = /```haproxy\n(.*?)```/s
    .exec(readFileSync(`${root}docs/failover.md`, 'utf8'))[1]
    .replace(/bind .*/, `bind ${address}`)
    .replace(/ server a .*/s, ` server a ${new URL(direct).host}\n`);
  writeFileSync(join(cluster.folder, 'haproxy.cfg'), config);
  start('haproxy', ['-f', 'haproxy.cfg'], { cwd: cluster.folder });
  await until(() => rpc(`http://${address}`, 'eth_chainId').catch(() => false));
  return `http://${address}`;
}

async function compare(what, urls, rounds, measure) {
  const times = {};
  for (let round = 0; round < rounds; round += 1) {
    for (const [name, url] of Object.entries(urls)) (times[name] ??= []).push(await measure(url));
  }
  console.log(
    `${what}, ms: ${Object.keys(urls)
      .map((name) => `${name} ${median(times[name])}`)
      .join(', ')}`,
  );
}

const urls = { direct, HAProxy: await startHaproxy(), gateway: cluster.url };
await compare('eth_chainId', urls, 5000, (url) => timed(url, 'eth_chainId'));
await compare('transfer', urls, 500, (url) => timed(url, ...TRANSFER));
await compare('transfer with 200 subscribers', urls, 5, async (url) => {
  const sockets = await Promise.all(Array.from({ length: 200 }, () => openSocket(url)));
  const lists = await Promise.all(sockets.map(({ subscribe }) => subscribe('newHeads')));
  const begun = performance.now();
  for (let count = 0; count < 200; count += 1) await timed(url, ...TRANSFER);
  const mean = (performance.now() - begun) / 200;
  await until(() => lists.every((list) => list.length >= 200));
  for (const { socket } of sockets) socket.close();
  return mean;
});

for (const role of ['leader', 'follower']) {
  const leader = ((await cluster.memberInUse()) + (role === 'leader' ? 0 : 1)) % 3;
  await rpc(direct, 'cluster_transferLeader', [`node${leader + 1}`]);
  await rpc(direct, 'cluster_delay', [40]);
  const what = `200 concurrent sends of viem to a ${role}, with 40 ms between members`;
  await compare(what, { direct, gateway: cluster.url }, 5, async (url) => {
    const transport = webSocket(socketUrl(url));
    const client = createWalletClient({ chain: foundry, transport, account: accounts[0].address });
    await client.getChainId();
    const begun = performance.now();
    const send = () => client.sendTransaction({ to: accounts[1].address, value: 1n });
    await Promise.all(Array.from({ length: 200 }, send));
    return performance.now() - begun;
  });
  await compare(
    `100 concurrent cheats to that ${role}`,
    { direct, gateway: cluster.url },
    5,
    async (url) => {
      const socket = webSocket(socketUrl(url))({});
      await socket.request({ method: 'eth_chainId' });
      const begun = performance.now();
      const fund = (_, index) => {
        const address = `0x${(0x1000 + index).toString(16).padStart(40, '0')}`;
        return socket.request({ method: 'anvil_setBalance', params: [address, '0x1'] });
      };
      await Promise.all(Array.from({ length: 100 }, fund));
      return performance.now() - begun;
    },
  );
  await rpc(direct, 'cluster_heal');
}

for (const fault of FAULTS) {
  const pauses = [];
  for (let round = 0; round < 5; round += 1) {
    const used = await cluster.memberInUse();
    await rpc(cluster.url, 'cluster_transferLeader', [`node${used + 1}`]);
    const begun = performance.now();
    const repair = await cluster.strike(fault, used);
    await timed(cluster.url, ...TRANSFER);
    pauses.push(performance.now() - begun);
    await repair();
  }
  console.log(
    `pause after a ${fault} of the leader in use, ms: ${median(pauses)}, at most ${Math.max(...pauses).toFixed(0)}`,
  );
}
await cluster.stop();
process.exit();
