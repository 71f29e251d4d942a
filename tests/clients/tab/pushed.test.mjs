// Tests how often a tab reads the pushed values, with a fake clock and a fake node.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { followValues } from '../../../src/page/pushed.js';

globalThis.requestAnimationFrame = () => {};

/** Follows a node that lists its newest 20 values, as `cluster_recentValues` does. */
async function followedNode(context) {
  const values = [];
  let notify;
  const node = {
    reads: 0,
    shown: [],
    answerDelay: async () => {},
    async follow(_topic, listener) {
      notify = listener;
    },
    async request() {
      node.reads += 1;
      const newest = values.slice(0, 20);
      await node.answerDelay();
      return newest;
    },
    async push(key) {
      values.unshift({ index: values.length + 1, key, value: null });
      notify();
      await settle();
    },
    async waitOneSecond() {
      context.mock.timers.tick(1000);
      await settle();
    },
  };

  context.mock.timers.enable({ apis: ['setTimeout'] });
  context.mock.method(console, 'log', (_label, key) => node.shown.push(key));
  followValues(node);
  await settle();
  await node.waitOneSecond();
  node.reads = 0;
  return node;
}

test('a loop of pushes shares its reads, and shows each value although no timer fires', async (context) => {
  const node = await followedNode(context);
  const keys = Array.from({ length: 105 }, (_, number) => `key ${number}`);

  for (const key of keys) await node.push(key);
  assert.equal(node.reads, 10);

  await node.waitOneSecond();
  assert.deepEqual(node.shown, keys);

  await node.waitOneSecond();
  assert.equal(node.reads, 11, 'an idle tab reads nothing');
});

test('a value that is pushed during a read is shown by the next read', async (context) => {
  const node = await followedNode(context);
  let answer;
  node.answerDelay = () => new Promise((resolve) => (answer = resolve));

  await node.push('first');
  await node.waitOneSecond();
  await node.push('second');
  await node.waitOneSecond();
  assert.equal(node.reads, 1, 'reads do not overlap');

  node.answerDelay = async () => {};
  answer();
  await settle();
  await node.waitOneSecond();
  assert.deepEqual(node.shown, ['first', 'second']);
});

test('a burst that outruns the list waits for the timer, and ends with its last value', async (context) => {
  const node = await followedNode(context);
  let answer;
  node.answerDelay = () => new Promise((resolve) => (answer = resolve));

  for (let number = 0; number < 100; number += 1) await node.push(`key ${number}`);
  node.answerDelay = async () => {};
  answer();
  await settle();
  await node.push('last');
  assert.equal(node.reads, 1);

  await node.waitOneSecond();
  assert.equal(node.shown.at(-1), 'last');
});
