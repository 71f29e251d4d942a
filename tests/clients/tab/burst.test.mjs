/** A burst of writes in three tabs. `bench.mjs` measures its speed. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { TabCluster, info, push, rpc } from './cluster.mjs';

let cluster;

before(async () => {
  cluster = await TabCluster.start();
});

after(async () => {
  await cluster?.stop();
});

test('two thousand pushes at once are neither refused nor lost nor doubled, and have one order (safety)', async () => {
  const tabs = await cluster.openAll();
  const first = await push(tabs[0], 'first', 0).then(() => info(tabs[0]));
  for (const tab of tabs) {
    await tab.evaluate((known) => {
      window.told = [];
      return window.praline.follow(['entries'], ({ index }) => index > known && window.told.push(index));
    }, first.index);
  }
  const started = performance.now();
  await tabs[1].evaluate(() => Promise.all(Array.from({ length: 2000 }, (_, number) => window.mokka.logApi.push(`key ${number}`, number))));
  console.log(`2,000 pushes at once: ${(performance.now() - started).toFixed(0)} ms`);
  const { index } = await info(tabs[1]);
  const orders = [];
  for (const tab of tabs) {
    await tab.until((last) => window.told.at(-1) >= last, index);
    orders.push(await tab.evaluate(() => window.told));
  }
  assert.equal(new Set(orders[0]).size, 2000);
  assert.deepEqual(orders[1], orders[0]);
  assert.deepEqual(orders[2], orders[0]);
  for (const number of [0, 500, 1999]) assert.equal((await rpc(tabs[2], 'cluster_get', `key ${number}`)).value, number);
});
