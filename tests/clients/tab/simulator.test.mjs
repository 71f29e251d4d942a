/** The simulator as a page: the address decides the run, and the program does the same one. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { praline } from '../lib/serve.mjs';
import { TabCluster } from './cluster.mjs';

let cluster;

before(async () => {
  cluster = await TabCluster.start();
});

after(() => cluster?.stop());

const open = (query) => cluster.browser.open(`http://localhost:${cluster.port}/#/simulator?${query}`);

test('a fault that is clicked gets into the address', async () => {
  const tab = await open('seed=1&steps=200');
  await tab.shows('one chain');
  await tab.evaluate(() => {
    const row = [...document.querySelectorAll('.faults tr')].find((it) => it.innerText.startsWith('Kill'));
    row.querySelector('button').click();
  });
  await tab.until(() => /orders=\d+:kill:1$/.test(location.hash));
  assert.deepEqual(tab.problems, []);
});

test('a run in a tab is event by event the run of the program (safety)', async () => {
  const flags = { seed: '3', steps: '60', conditions: '', orders: '700:kill:1,900:power-loss:2' };
  const tab = await open(new URLSearchParams(flags));
  await tab.until(() => {
    const button = [...document.querySelectorAll('button')].find((it) => it.innerText === 'To the end');
    button?.click();
    return Boolean(button);
  });
  const digest = await tab.until(() => document.querySelector('.digest')?.innerText);
  const { stdout } = await promisify(execFile)(join(dirname(praline), 'simulator'), Object.entries(flags).filter(([, value]) => value).map(([name, value]) => `--${name}=${value}`));
  assert.match(stdout, new RegExp(`digest ${digest}`));
});

test('the end of a run shows its last state, and its blocks lead nowhere', async () => {
  const tab = await open('seed=9007199254740993&steps=40&orders=700:power-loss:2');
  await tab.shows('--seed 9007199254740993');
  await tab.evaluate(() => [...document.querySelectorAll('button')].find((it) => it.innerText === 'To the end').click());
  await tab.shows('Nothing was lost');
  await tab.until(() => document.querySelector('.member') && !document.querySelector('.member.down'));
  const text = await tab.evaluate(() => document.body.innerText);
  const entries = Number(/(\d+) entries in/.exec(text)[1]);
  assert.ok(Number(/Raft log entry (\d+)/.exec(text)[1]) >= entries - 1, text);
  assert.equal(await tab.evaluate(() => document.querySelectorAll('.slots a').length), 0);
  await tab.evaluate(() => (location.hash = '#/simulator?seed=abc'));
  await tab.shows('The seed in the address must be a whole number');
});
