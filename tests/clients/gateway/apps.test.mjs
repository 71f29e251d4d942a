// Runs real clients through the faults of one member at a time. PRALINE_FAULTS sets their number.

import { createRequire } from 'node:module';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import * as ethers6 from 'ethers';
import { http, webSocket } from 'viem';
import { rpc } from '../lib/nodes.mjs';
import { root } from '../lib/serve.mjs';
import {
  ethersApp,
  forgeApp,
  goApp,
  pythonApp,
  refusedApp,
  survive,
  viemApp,
  web3App,
} from './apps.mjs';
import { Cluster, FAULTS, socketUrl } from './cluster.mjs';

const ethers5 = createRequire(`${root}tests/npm/ganache/`)('ethers');
const faultCount = Number(process.env.PRALINE_FAULTS ?? 8);

/**
 * Lets a fault hit the member in use as the leader and as a follower, and a leader that is not in
 * use, in turn.
 */
async function chooseVictim(cluster, turn) {
  const used = await cluster.memberInUse();
  const other = (used + 1) % 3;
  const [leader, victim] = [
    [used, used],
    [other, used],
    [other, other],
  ][turn % 3];
  // A successor that is still catching up refuses, and the fault then hits another role.
  await rpc(cluster.url, 'cluster_transferLeader', [`node${leader + 1}`]).catch(() => {});
  return victim;
}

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
      const victim = await chooseVictim(cluster, step);
      const repair = await cluster.strike(FAULTS[step % FAULTS.length], victim);
      await untilProgress();
      await repair();
    }
  });
});

/** The lengths of the cuts in turn. Members close a silent connection after eight seconds. */
const CUT_SECONDS = [2, 5, 3, 12, 4, 23, 6, 60, 7, 40];

test('nothing acts late on a pruning chain when cut links return (safety)', async (t) => {
  const cluster = await Cluster.startWithLinks(t, ['--keep-history', '10']);
  const { url } = cluster;
  // The other libraries fetch each transaction after sending it, when it may be pruned already.
  const apps = {
    'viem over HTTP': viemApp(http(url)),
    viem: viemApp(webSocket(socketUrl(url))),
    'web3.py over HTTP': pythonApp(url),
    'web3.py': pythonApp(socketUrl(url)),
    ethclient: goApp(socketUrl(url)),
    'refused over HTTP': refusedApp(http(url)),
    refused: refusedApp(webSocket(socketUrl(url))),
  };

  await survive(t, cluster, apps, async (untilProgress) => {
    for (let step = 0; step < faultCount; step += 1) {
      const round = Math.floor(step / 3);
      const isCut = step % 3 === 0;
      const victim = await chooseVictim(cluster, isCut ? round % 2 : round + step);
      const cut = round % 3 === 1 ? 'cut from the gateway' : 'cut';
      const repair = await cluster.strike(isCut ? cut : FAULTS[step % FAULTS.length], victim);
      await Promise.all([untilProgress(), isCut && sleep(1000 * CUT_SECONDS[round % 10])]);
      await repair();
    }
  });
});
