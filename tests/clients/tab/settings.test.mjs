/** A setting of the config holds in the tabs, or the server names it. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { root } from '../lib/serve.mjs';
import { TabCluster, rpc } from './cluster.mjs';

const folder = mkdtempSync(join(tmpdir(), 'praline-settings-'));
let cluster;

before(async () => {
  const text = readFileSync(join(root, 'chain-config/browser.toml'), 'utf8');
  const path = join(folder, 'tabs.toml');
  writeFileSync(path, text.replace('[server]', '[server]\ncheats = false\nfilters_max = 1\nwebsockets = false'));
  cluster = await TabCluster.start(['--config', path], { cwd: folder });
});

after(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('tabs follow the ban of cheats and the limits of the config', async () => {
  const [tab] = await cluster.openAll();
  await assert.rejects(rpc(tab, 'anvil_mine'), /anvil_mine does not exist/);
  assert.equal(await rpc(tab, 'eth_blockNumber'), '0x0');
  await rpc(tab, 'eth_newBlockFilter');
  await assert.rejects(rpc(tab, 'eth_newBlockFilter'), /filters_max/);
});

test('the server names exactly the settings that tabs do not follow', async () => {
  await cluster.server.until(/tabs do not: `server\.websockets`$/gm, 1);
});
