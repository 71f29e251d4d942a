/** Tabs load a dump, and keep a baseline. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TabCluster, rpc } from './cluster.mjs';

const OWNER = `0x${'51'.repeat(20)}`;

test('a baseline with a loaded account is restored after all tabs were closed', async (t) => {
  const cluster = await TabCluster.start();
  t.after(() => cluster.stop());
  let tabs = await cluster.openAll();
  const dump = JSON.stringify({ accounts: { [OWNER]: { nonce: 1, balance: '0x5' } } });
  await rpc(tabs[0], 'anvil_loadState', `0x${Buffer.from(dump).toString('hex')}`);
  assert.deepEqual(await rpc(tabs[1], 'baseline_save'), ['main']);
  await rpc(tabs[2], 'anvil_setBalance', OWNER, '0x6');
  await rpc(tabs[2], 'evm_setAutomine', false);

  await Promise.all(tabs.map((tab) => tab.close()));
  tabs = await cluster.openAll();
  assert.deepEqual(await rpc(tabs[2], 'baseline_restore'), ['main']);
  for (const tab of tabs) {
    assert.equal(await rpc(tab, 'eth_getBalance', OWNER, 'latest'), '0x5');
    assert.equal(await rpc(tab, 'anvil_getAutomine'), true);
  }
});
