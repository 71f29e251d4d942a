/** A member has one store, although `--native` moves it between a tab and a directory. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { rpc as call } from '../lib/nodes.mjs';
import { freePorts, praline, start } from '../lib/serve.mjs';
import { TabCluster, isFirefox, push, rpc } from './cluster.mjs';

const folder = mkdtempSync(join(tmpdir(), 'praline-moves-'));
const elsewhere = join(folder, 'elsewhere');
const nativePort = await freePorts(4);
const flagsFor = (count) =>
  `--native ${count} --native-port ${nativePort} --native-peer-port ${nativePort + 2}`.split(' ');
let cluster;
let tabs;

async function restart(count, cwd = folder) {
  await cluster.server.stop();
  Object.assign(cluster, { words: flagsFor(count), options: { cwd } });
  await cluster.restart();
}

async function reopen(slot) {
  await tabs[slot].close().catch(() => {});
  tabs[slot] = await cluster.open(slot);
}

/** Returns the output of a start that must fail. */
async function refusal(count) {
  const ports = ['--port', `${cluster.port}`, '--relay-port', `${cluster.relayPort}`];
  const program = start(praline, ['browser', ...ports, ...flagsFor(count)], { cwd: folder });
  const [code] = await once(program.child, 'close');
  assert.equal(code, 1, program.output);
  assert.doesNotMatch(program.output, /Open each address/);
  return program.output;
}

const write = (tab, key) => tab.until((name) => window.mokka.logApi.push(name, 1), key);
const read = (tab, key) => tab.until((name) => window.praline.request('cluster_get', [name]), key);

/** Writes, and waits until all members vote, which a recovering member does last. */
async function writeToAll(key) {
  await write(tabs[0], key);
  const natives = Number(cluster.words[1]);
  for (const tab of tabs.slice(0, 3 - natives)) {
    await tab.until(() => window.praline.request('cluster_votes'));
  }
  for (let index = 0; index < natives; index++) {
    const url = `http://127.0.0.1:${nativePort + index}`;
    while (!(await call(url, 'cluster_votes').catch(() => false))) await sleep(50);
  }
}

before(async () => {
  mkdirSync(elsewhere);
  cluster = await TabCluster.start(flagsFor(0), { cwd: folder });
  tabs = await cluster.openAll();
  await writeToAll('in tabs');
});

after(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('tabs refuse to give up a majority of the stores (safety)', async () => {
  await restart(2);
  for (const tab of tabs) await tab.shows('tab1 and tab2 would move without their data');

  await restart(0);
  for (const slot of [0, 1, 2]) await reopen(slot);
  assert.equal((await read(tabs[2], 'in tabs')).value, 1);
});

for (const [where, cwd] of [
  ['in another working directory', elsewhere],
  ['in the same working directory', folder],
]) {
  test(`a member that returns to its tab ${where} loses no write (safety)`, async () => {
    await restart(1);
    await tabs[2].shows('tab2 is now a native member');
    await writeToAll(`native ${where}`);

    // Only tab0 and the native member get this write, and the old logs of the others could elect.
    await tabs[1].close();
    await write(tabs[0], where);
    await tabs[0].close();
    await restart(0, cwd);
    for (const slot of [1, 2]) await reopen(slot);
    await tabs[2].until(async () =>
      /lost its log/.test((await window.praline.request('cluster_status')).reason),
    );

    await reopen(0);
    for (const tab of tabs) assert.equal((await read(tab, where)).value, 1);
    await writeToAll(`back ${where}`);

    if (cwd === folder) {
      assert.match(cluster.server.output, /old data is in `.praline.tab2.moved`/);
      assert.ok(!existsSync(join(folder, '.praline/tab2')));
      return;
    }
    await restart(1);
    for (const tab of tabs) await tab.shows('the data directory of tab2 is outdated');
    await cluster.server.stop();
    rmSync(join(folder, '.praline'), { recursive: true });
    await restart(0);
    for (const slot of [0, 1, 2]) await reopen(slot);
  });
}

test('a start that would move a majority into tabs is refused (safety)', async () => {
  for (const count of [1, 2]) {
    await restart(count);
    await tabs[3 - count].shows('is now a native member');
    await writeToAll(`${count} native`);
  }
  await cluster.server.stop();
  assert.match(await refusal(0), /the data of tab1 and tab2 is in `.praline`.*`--native 2`/);

  await restart(1);
  await reopen(1);
  assert.equal((await read(tabs[1], 'in tabs')).value, 1);
});

test('a taken port of a native member stops the start, and names its flag', async () => {
  await cluster.server.stop();
  for (const [port, flag] of [
    [nativePort, '--native-port'],
    [nativePort + 2, '--native-peer-port'],
  ]) {
    const other = createServer().listen(port, '127.0.0.1');
    await once(other, 'listening');
    const output = await refusal(1).finally(() => other.close());
    assert.match(output, new RegExp(`port ${port} cannot be used.*\`${flag}\``));
  }
});

const skip = isFirefox && "only Chromium's protocol clears a site's data here";

test('the page and the terminal say how to start over with a native member', { skip }, async () => {
  await restart(1);
  for (const tab of tabs) await tab.close();
  const blank = await cluster.browser.open('about:blank');
  const origin = `http://localhost:${cluster.port}`;
  await blank.send('Storage.clearDataForOrigin', { origin, storageTypes: 'all' });
  for (const slot of [0, 1]) await reopen(slot);
  await tabs[1].shows('To start over instead, stop `praline browser`');

  const [, directory] = /To start over, .* delete `(.*?)`/.exec(cluster.server.output);
  await cluster.server.stop();
  rmSync(join(folder, directory), { recursive: true });
  await cluster.restart();
  await writeToAll('anew');
  assert.equal(await rpc(tabs[1], 'cluster_get', 'in tabs'), null);
  assert.equal((await push(tabs[1], 'in tabs', 2)).value, 2);
  await tabs[1].until(() => !document.body.innerText.includes('To start over'));
});
