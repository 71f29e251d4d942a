// Runs real clients through the faults of one member at a time. PRALINE_FAULTS sets their number.

import { createRequire } from 'node:module';
import { test } from 'node:test';
import * as ethers6 from 'ethers';
import { http, webSocket } from 'viem';
import { rpc } from '../lib/nodes.mjs';
import { root } from '../lib/serve.mjs';
import { ethersApp, forgeApp, goApp, pythonApp, survive, viemApp, web3App } from './apps.mjs';
import { Cluster, FAULTS, socketUrl } from './cluster.mjs';

const ethers5 = createRequire(`${root}tests/npm/ganache/`)('ethers');
const faultCount = Number(process.env.PRALINE_FAULTS ?? 8);

test('no send fails or doubles, and each listener hears the chain (safety)', async (t) => {
  const cluster = await Cluster.start(t);
  const { url } = cluster;
  const apps = {
    'forge script': forgeApp(url, cluster.folder),
    'viem over HTTP': viemApp(http(url)),
    viem: viemApp(webSocket(socketUrl(url))),
    'ethers 6 over HTTP': ethersApp(ethers6, new ethers6.JsonRpcProvider(url)),
    'ethers 6': ethersApp(ethers6, new ethers6.WebSocketProvider(socketUrl(url))),
    'ethers 5': ethersApp(ethers5, new ethers5.providers.WebSocketProvider(socketUrl(url))),
    'web3.js': web3App(socketUrl(url)),
    'web3.py over HTTP': pythonApp(url),
    'web3.py': pythonApp(socketUrl(url)),
    ethclient: goApp(socketUrl(url)),
  };

  await survive(t, cluster, apps, async (untilProgress) => {
    for (let step = 0; step < faultCount; step += 1) {
      // Each kind of fault hits the member in use as the leader and as a follower, and a leader
      // that is not in use.
      const used = await cluster.memberInUse();
      const other = (used + 1) % 3;
      const [leader, victim] = [
        [used, used],
        [other, used],
        [other, other],
      ][step % 3];
      // A successor that is still catching up refuses, and the fault then hits another role.
      await rpc(url, 'cluster_transferLeader', [`node${leader + 1}`]).catch(() => {});

      const repair = await cluster.strike(FAULTS[step % FAULTS.length], victim);
      await untilProgress();
      await repair();
    }
  });
});
