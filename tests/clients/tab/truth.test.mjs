// What the tabs say about themselves, also while they are really hidden.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { TabCluster, leaderOf, rpc } from './cluster.mjs';

const LARGE = '1000000000000000001';

let cluster;
let tabs = [];

before(async () => {
  cluster = await TabCluster.start();
  for (const slot of [0, 1, 2]) tabs.push(await cluster.open(slot));
});

after(() => cluster?.stop());

const hasTitle = (slot, role) =>
  tabs[slot].until((start) => document.title.startsWith(start), `tab${slot} · ${role}`);
const click = (tab, text) =>
  tab.until((wanted) => {
    const button = [...document.querySelectorAll('button')].find((one) => one.innerText === wanted);
    button?.click();
    return Boolean(button);
  }, text);

test('hidden tabs have their roles in their titles', async () => {
  await leaderOf(tabs[0]);
  for (const leader of [0, 1]) {
    await tabs[2].until(
      (name) => window.praline.request('cluster_transferLeader', [name]).then(() => true),
      `tab${leader}`,
    );
    assert.equal(await tabs[leader].evaluate(() => document.hidden), true);
    await hasTitle(leader, 'leader');
    await hasTitle(1 - leader, 'follower');
  }
});

test('the first tab after a restart lists the values, with all their digits', async () => {
  await tabs[0].evaluate(
    (text) => window.praline.send(text),
    `{"jsonrpc":"2.0","id":1,"method":"cluster_push","params":["wei",${LARGE}]}`,
  );
  for (const tab of tabs) await tab.close();
  tabs = [await cluster.open(0)];
  // The page's first read began before this one, so it has failed, too.
  await assert.rejects(rpc(tabs[0], 'cluster_recentValues'));
  for (const slot of [1, 2]) tabs.push(await cluster.open(slot));
  await tabs[0].show();
  await tabs[0].shows(LARGE);
});

test('a killed tab stays down, until another tab restarts it', async () => {
  await rpc(tabs[0], 'cluster_kill', 'tab2');
  await tabs[0].shows('tab2 is down');
  const answer = await tabs[0].evaluate(
    () =>
      new Promise((resolve) => {
        const channel = new BroadcastChannel(`praline:${window.praline.config.configId}`);
        channel.addEventListener('message', ({ data }) => data.from === 'tab2' && resolve(data));
        channel.postMessage({ to: 'tab2', wants: 'state' });
      }),
  );
  assert.equal(answer.state, undefined);
  await click(tabs[0], 'Restart tab2');
  await tabs[0].shows('Three nodes, one chain');
});

test('a fourth tab says why it has no node, and can still open the simulator', async () => {
  const tab = await cluster.browser.open(cluster.url(0).replace('#0', '#/block/1'));
  await tab.shows('This page needs a node of its own. All members for tabs are taken');
  await tab.evaluate(() => (location.hash = '#/simulator'));
  await tab.shows('praline simulator');
  await tab.close();
});

test('a removed tab says so, also after a reload', async () => {
  await rpc(tabs[0], 'cluster_removeMember', 'tab2');
  await hasTitle(2, 'removed');
  await tabs[2].show();
  await tabs[2].evaluate(() => (window.isOld = true));
  await tabs[2].send('Page.reload');
  await tabs[2].until(
    () => !window.isOld && document.body.innerText.includes('was removed from the cluster'),
  );
  assert.deepEqual(
    tabs.flatMap(({ problems }) => problems),
    [],
  );
});
