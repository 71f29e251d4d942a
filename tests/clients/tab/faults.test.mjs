/** Faults between tabs, ordered as in any cluster. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { TabCluster, leaderOf, push, rpc } from './cluster.mjs';

let cluster;
let tabs;

before(async () => {
  cluster = await TabCluster.start();
  tabs = await cluster.openAll();
  // A member can only replace the leader once it has the log's first entry, which lists the members.
  for (const tab of tabs) await tab.until(() => window.ethereum.request({ method: 'eth_blockNumber' }));
});

after(() => cluster?.stop());

test('a leader that is cut off is replaced, and follows when it is back (safety)', async () => {
  const old = await leaderOf(tabs[0]);
  const rest = [0, 1, 2].filter((slot) => slot !== old);
  const names = rest.map((slot) => `tab${slot}`);
  const { applied } = await rpc(tabs[old], 'cluster_partition', [[`tab${old}`], names], 60);
  assert.equal(applied.length, 3);
  const { index } = await push(tabs[rest[0]], 'without', old);
  assert.notEqual(await leaderOf(tabs[rest[0]]), old);
  await tabs[rest[1]].show();
  await tabs[rest[1]].shows(`tab${old} is isolated`);
  await rpc(tabs[rest[0]], 'cluster_heal');
  await rpc(tabs[old], 'cluster_heal');
  assert.equal((await rpc(tabs[old], 'cluster_get', 'without')).index, index);
  // The isolated tab's page has read the chain from another tab, and still follows that tab's state.
  await tabs[old].show();
  await tabs[old].shows('Three nodes, one chain');
  await rpc(tabs[old], 'evm_mine');
  const head = String(Number(await rpc(tabs[old], 'eth_blockNumber')));
  await tabs[old].until((head) => [...document.querySelectorAll('.tip .number')].filter((it) => it.innerText === head).length === 3, head);
});

test('a busy tab is shown as late', async () => {
  const busy = (await leaderOf(tabs[0]) + 1) % 3;
  const viewer = tabs[(busy + 1) % 3];
  await rpc(viewer, 'evm_setBlockGasLimit', '0x11e1a300');
  await rpc(viewer, 'evm_mine'); // a call may use as much gas as the latest block: 300 million
  await viewer.show(); // hidden pages do not draw
  const calls = tabs[busy].evaluate(async () => {
    // Each call takes half a second or more on any machine, and far less than the silence of a closed tab.
    for (let gas = 1e6, isLong = false; !window.isSeen; isLong = !isLong) {
      // Calls of one length could end in step with the tab's reports, which would then seem punctual.
      const params = [{ data: '0x5b600056', gas: `0x${(isLong ? 1.5 * gas : gas).toString(16)}` }, 'latest']; // JUMPDEST PUSH1 0 JUMP
      const start = performance.now();
      await window.ethereum.request({ method: 'eth_call', params }).catch(() => {});
      if (performance.now() - start < 500) gas = Math.min(2 * gas, 200e6);
    }
  });
  try {
    await viewer.until(() => /late by \d+ ms/.test(document.body.innerText));
  } finally {
    await tabs[busy].evaluate(() => (window.isSeen = true));
  }
  await calls;
});

test('a tab whose node was killed says so, and starts it again', async () => {
  const victim = (await leaderOf(tabs[0]) + 1) % 3;
  const other = tabs[(victim + 1) % 3];
  await rpc(other, 'cluster_kill', `tab${victim}`);
  await tabs[victim].shows('This tab’s node has ended: it was killed');
  await push(other, 'killed', victim);
  await tabs[victim].evaluate(() => {
    window.isEnded = true; // until the page is loaded again
    [...document.querySelectorAll('button')].find((it) => it.innerText === 'Start it again').click();
  });
  await tabs[victim].until(() => !window.isEnded && Boolean(window.mokka));
  assert.equal((await rpc(tabs[victim], 'cluster_get', 'killed')).value, victim);
});
