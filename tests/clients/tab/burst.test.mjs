/** A burst of writes in three tabs. `bench.mjs` measures its speed; here the write timeout suits any machine. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { root } from '../lib/serve.mjs';
import { TabCluster, info, push, rpc } from './cluster.mjs';

const folder = mkdtempSync(join(tmpdir(), 'praline-burst-'));
let cluster;

before(async () => {
  const text = readFileSync(join(root, 'chain-config/browser.toml'), 'utf8');
  const path = join(folder, 'tabs.toml');
  writeFileSync(path, text.replace('[cluster]\n', '$&write_timeout_ms = 60000\n'));
  cluster = await TabCluster.start(['--config', path], { cwd: folder });
});

after(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('a thousand pushes at once are neither refused nor lost nor doubled, and have one order (safety)', async () => {
  const tabs = await cluster.openAll();
  const first = await push(tabs[0], 'first', 0).then(() => info(tabs[0]));
  for (const tab of tabs) {
    await tab.evaluate((known) => {
      window.told = [];
      return window.praline.follow(['entries'], ({ index }) => index > known && window.told.push(index));
    }, first.index);
  }
  const started = performance.now();
  await tabs[1].evaluate(() => Promise.all(Array.from({ length: 1000 }, (_, number) => window.mokka.logApi.push(`key ${number}`, number))));
  console.log(`1,000 pushes at once: ${(performance.now() - started).toFixed(0)} ms`);
  const { index } = await info(tabs[1]);
  const orders = [];
  for (const tab of tabs) {
    await tab.until((last) => window.told.at(-1) >= last, index);
    orders.push(await tab.evaluate(() => window.told));
  }
  assert.equal(new Set(orders[0]).size, 1000);
  assert.deepEqual(orders[1], orders[0]);
  assert.deepEqual(orders[2], orders[0]);
  for (const number of [0, 500, 999]) assert.equal((await rpc(tabs[2], 'cluster_get', `key ${number}`)).value, number);
});
