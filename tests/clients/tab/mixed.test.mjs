/** A native node and two browser tabs are equal members of one chain. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../lib/serve.mjs';
import { TabCluster, push, rpc } from './cluster.mjs';

const folder = mkdtempSync(join(tmpdir(), 'praline-mixed-'));
let cluster;
let tabs;
let native;

before(async () => {
  const port = await freePorts(2);
  cluster = await TabCluster.start(['--native', '1', '--native-port', `${port}`, '--native-peer-port', `${port + 1}`], { cwd: folder });
  tabs = await Promise.all([0, 1].map((slot) => cluster.open(slot)));
  native = async (method, ...params) => {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    const response = await fetch(`http://127.0.0.1:${port}`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    const { result, error } = await response.json();
    if (error) throw new Error(error.message);
    return result;
  };
  // On a busy machine, tabs may load for longer than a request waits for them.
  while (!(await native('cluster_leader'))) await sleep(50);
});

after(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('each member executes the blocks of all others and comes to the same roots (safety)', async () => {
  const [from] = await native('eth_accounts');
  // A contract that writes to storage, so that the state has a trie of its own to agree on.
  const deployed = await native('eth_sendTransaction', { from, data: '0x6009600c60003960096000f3600054600101600055' });
  const { contractAddress: to } = await native('eth_getTransactionReceipt', deployed);
  for (let round = 0; round < 10; round++) {
    await native('eth_sendTransaction', { from, to });
    for (const tab of tabs) await rpc(tab, 'eth_sendTransaction', { from, to, value: '0x0' });
  }
  const block = await native('eth_getBlockByNumber', 'latest', false);
  assert.equal(block.number, '0x1f');
  assert.equal(BigInt(await native('eth_getStorageAt', to, '0x0', 'latest')), 30n);
  for (const tab of tabs) {
    const same = await rpc(tab, 'eth_getBlockByNumber', 'latest', false);
    assert.equal(same.hash, block.hash);
    assert.equal(same.stateRoot, block.stateRoot);
  }
});

test('the address of the native member says that no tab runs it', async () => {
  const tab = await cluster.browser.open(cluster.url(0).replace('#0', '#2'));
  await tab.shows('Member #2 does not run in a tab. It is a native node');
  await tab.close();
});

test('an entry of a tab is read at the native port', async () => {
  const { value } = await push(tabs[0], 'from a tab', 7);
  assert.equal(value, 7);
  assert.equal((await native('cluster_get', 'from a tab')).value, 7);
});

test('the tabs carry on after a kill of the native member', async () => {
  await tabs[0].show();
  await tabs[0].shows('Add to wallet');
  await rpc(tabs[0], 'cluster_kill', 'tab2');
  await cluster.server.until(/the tabs carry on/g);
  await tabs[0].shows('tab2 is down');
  await tabs[0].until(() => window.mokka.logApi.push('after the kill', 8));
  assert.equal((await rpc(tabs[1], 'cluster_get', 'after the kill')).value, 8);
  assert.equal((await cluster.server.stop()).code, 0);
});
