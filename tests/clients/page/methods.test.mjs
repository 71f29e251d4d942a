// The methods behind the page's forms and lists, without a browser.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { rpc } from './browser.mjs';
import { BOB, send, serveDesk } from './desk.mjs';

const NODE = process.env.PRALINE_PAGE;
const QUIET = `0x${'9a'.repeat(20)}`;
const RELAY = `0x${'bc'.repeat(20)}`;

test('concurrent pushes to one key each return their own entry', async () => {
  const values = Array.from({ length: 30 }, (_, at) => `value ${at}`);
  const entries = await Promise.all(
    values.map((value) => rpc(NODE, 'cluster_push', 'one key', value)),
  );
  assert.deepEqual(
    entries.map(({ value }) => value),
    values,
  );
  for (const field of ['index', 'hash'])
    assert.equal(new Set(entries.map((entry) => entry[field])).size, values.length);
});

test('only single values are parsed', async () => {
  assert.equal(await rpc(NODE, 'cluster_parseValue', 'int8', '-128'), '-128');
  await assert.rejects(rpc(NODE, 'cluster_parseValue', 'int8', '128'), /not a value of type int8/);
  for (const type of ['uint8[99999999999]', 'string', ''])
    await assert.rejects(rpc(NODE, 'cluster_parseValue', type, '1'), /the type must be/);
});

test('a search continues past its limit, executes no block twice, and follows a revert', async (context) => {
  const {
    urls: [url],
    folder,
    restart,
    stop,
  } = await serveDesk(1, '--ephemeral');
  context.after(stop);
  writeFileSync(join(folder, 'limit.toml'), '[server]\ntrace_filter_blocks_max = 100\n');
  await restart('--config', 'limit.toml');
  // Only an execution shows that the relay calls the quiet address.
  await rpc(url, 'anvil_setCode', RELAY, `0x5f5f5f5f5f73${QUIET.slice(2)}5af1`);
  const mine = async (count) => {
    for (let sent = 0; sent < count; sent++) await send(url, { to: BOB, gas: '0x5208' });
  };
  const search = (direction, from = 0) =>
    rpc(url, `ots_searchTransactions${direction}`, QUIET, from, 25);
  const hashesOf = ({ txs }) => txs.map(({ hash }) => hash);
  const oldest = await send(url, { to: RELAY, gas: '0x20000' });
  await mine(150);
  await rpc(url, 'anvil_mine', 1_000_000_000);
  const snapshot = await rpc(url, 'evm_snapshot');
  await mine(140);
  const newest = await send(url, { to: RELAY, gas: '0x20000' });

  const first = await search('Before');
  assert.deepEqual([hashesOf(first), first.lastPage], [[newest], false]);
  const cursor = Number(first.txs[0].blockNumber);
  await assert.rejects(search('Before', cursor), /repeat it to search further/);
  assert.deepEqual(hashesOf(await search('Before', cursor)), [oldest]);
  for (const direction of ['Before', 'After']) {
    const all = await search(direction);
    assert.deepEqual([hashesOf(all), all.firstPage, all.lastPage], [[newest, oldest], true, true]);
  }

  await rpc(url, 'evm_revert', snapshot);
  const other = await send(url, { to: QUIET });
  await mine(5);
  assert.deepEqual(hashesOf(await search('Before')), [other, oldest]);
});
