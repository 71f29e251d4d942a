/**
 * What happens to tabs that nobody looks at.
 *
 * PRALINE_HIDDEN_SECONDS: how long they stay hidden. After five minutes Chromium slows their pages down to a timer a minute.
 */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { TabCluster, info, leaderOf, push, rpc, termOf } from './cluster.mjs';

const SECONDS = Number(process.env.PRALINE_HIDDEN_SECONDS ?? 15);

let cluster;
let tabs;

before(async () => {
  cluster = await TabCluster.start();
  tabs = await cluster.openAll();
});

after(() => cluster?.stop());

test('hidden tabs keep leader and votes', async () => {
  await tabs[((await leaderOf(tabs[0])) + 1) % 3].show();
  const hidden = await Promise.all(tabs.map((tab) => tab.evaluate(() => document.hidden)));
  assert.equal(hidden.filter(Boolean).length, 2);
  const term = await termOf(tabs[0]);
  const times = [];
  for (const end = performance.now() + SECONDS * 1000; performance.now() < end; ) {
    const started = performance.now();
    await push(tabs[times.length % 3], 'while hidden', times.length);
    times.push(performance.now() - started);
    await new Promise((next) => setTimeout(next, 500));
  }
  times.sort((a, b) => a - b);
  console.log(`${SECONDS} s hidden: a push takes ${times[times.length >> 1].toFixed(1)} ms, the slowest ${times.at(-1).toFixed(0)} ms`);
  assert.equal(await termOf(tabs[0]), term, 'there was an election');
  for (const tab of tabs) assert.equal(await rpc(tab, 'cluster_votes'), true);
}, { timeout: (SECONDS + 120) * 1000 });

test('a call of 30 million gas costs no election', async () => {
  const leader = tabs[await leaderOf(tabs[0])];
  const term = await termOf(leader);
  // JUMPDEST PUSH1 0 JUMP
  for (let round = 0; round < 3; round++) await assert.rejects(rpc(leader, 'eth_call', { data: '0x5b600056', gas: '0x1c9c380' }, 'latest'), /gas/);
  await push(tabs[0], 'after the call', true);
  assert.equal(await termOf(leader), term);
});

test('tabs without space end with a sentence, and go on when there is some', async () => {
  const leader = await leaderOf(tabs[0]);
  const full = tabs[(leader + 1) % 3];
  const origin = `http://localhost:${cluster.port}`;
  await full.send('Storage.overrideQuotaForOrigin', { origin, quotaSize: 1 });
  await push(tabs[leader], 'while full', 'x'.repeat(600_000)).catch(() => {}); // all tabs of a browser have one quota
  await full.shows('the browser has no space left for this page');
  await full.send('Storage.overrideQuotaForOrigin', { origin });
  for (const tab of tabs) {
    await tab.send('Page.reload');
    await tab.until(() => Boolean(window.mokka));
  }
  const { index } = await push(tabs[leader], 'after', 'space');
  assert.equal((await rpc(full, 'cluster_get', 'after')).index, index);
});

test('a frozen tab holds up nobody, fills no queue, and catches up', async () => {
  const memory = () => cluster.server.residentKib();
  const leader = await leaderOf(tabs[0]);
  const frozen = tabs[(leader + 1) % 3];
  await tabs[leader].show();
  await frozen.freeze();
  await tabs[leader].shows('frozen');
  const before = memory();
  const value = 'x'.repeat(50_000);
  for (let number = 0; number < 200; number++) await push(tabs[leader], `large ${number}`, value);
  const grown = memory() - before;
  console.log(`10 MB beside a frozen tab: the relay has grown by ${grown} kB`);
  assert.ok(grown < 8 * 1024, `the relay has grown by ${grown} kB`);
  await frozen.thaw();
  const { index } = await info(tabs[leader]);
  assert.equal((await info(frozen)).index, index);
});
