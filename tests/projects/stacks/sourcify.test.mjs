// Tests `--fork-sources` with a Sourcify that is slow, wrong or huge.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startNode, temporary } from '../node.mjs';

const ALONE = ['--nodes', '1', '--ephemeral'];
const ADDRESSES = Array.from({ length: 10 }, (_, index) => `0x${'a'.repeat(39)}${index}`);
const verified = (address) => ({ match: 'match', chainId: '31337', address, abi: [], compilation: { name: `Live${address.at(-1)}` } });

/** Returns a fork of ten contracts of which each calls the next and reverts, whose Sourcify is `respond`. */
async function forkWith(t, respond) {
  const server = createServer((request, response) => respond(/0x\w{40}/.exec(request.url)[0].toLowerCase(), response)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close().closeAllConnections());
  const network = await startNode(t, ALONE, { cwd: temporary(t) });
  for (const [index, address] of ADDRESSES.entries()) {
    const next = ADDRESSES[index + 1]?.slice(2);
    await network.call('anvil_setCode', address, next ? `0x5f5f5f5f5f73${next}5af13d5ffd` : '0x5f5ffd');
  }
  await network.call('evm_mine');
  const flags = ['--fork-url', network.url, '--no-storage-caching', '--fork-sources', `http://127.0.0.1:${server.address().port}`];
  const fork = await startNode(t, [...ALONE, ...flags], { cwd: temporary(t) });
  return { ...fork, names: async () => (await fork.call('debug_stackTrace', { to: ADDRESSES[0] })).frames.map(({ contract }) => contract) };
}

test('all addresses of a failure are asked for at once, and a late response serves later requests', async (t) => {
  const waiting = [];
  const fork = await forkWith(t, (address, response) => waiting.push(() => response.end(JSON.stringify(verified(address)))));
  await assert.rejects(fork.call('eth_call', { to: ADDRESSES[0] }), /execution reverted/);
  // The response does not wait for the explanation. No request is answered until all have arrived.
  while (waiting.length < 10) await sleep(10);
  for (const respond of waiting) respond();
  while ((await fork.names()).includes(undefined)) await sleep(50);
  assert.deepEqual([await fork.names(), waiting.length], [ADDRESSES.map((address) => `Live${address.at(-1)}`).toReversed(), 10]);
});

for (const [name, status, fields, isNamed] of [
  ['Vyper’s source map', 200, { runtimeBytecode: { sourceMap: { pc_pos_map: {} } } }, true],
  ['a field of another form', 200, { sources: [1] }, false],
  ['no ABI', 200, { abi: null }, false],
  ['an error of the server', 500, {}, false],
]) {
  test(`a contract with ${name} hides no other one, and is asked for once`, async (t) => {
    const odd = ADDRESSES.at(-1);
    let requests = 0;
    const fork = await forkWith(t, (address, response) => {
      requests += address === odd;
      response.writeHead(address === odd ? status : 200);
      response.end(JSON.stringify({ ...verified(address), ...(address === odd && fields) }));
    });
    await fork.call('debug_stackTrace', { to: odd });
    const others = ADDRESSES.slice(0, -1).map((address) => `Live${address.at(-1)}`);
    assert.deepEqual(await fork.names(), [isNamed ? 'Live9' : undefined, ...others.toReversed()]);
    assert.equal(requests, 1);
  });
}

for (const [name, status, body, warning] of [
  ['a page', 200, () => '<html>', /not that of Sourcify's API/g],
  ['a page for a wrong path', 404, () => '<html>', /HTTP status 404/g],
  ['another address', 200, () => JSON.stringify(verified(`0x${'1'.repeat(40)}`)), /about another contract/g],
  ['another chain', 200, (address) => JSON.stringify({ ...verified(address), chainId: '1' }), /about another contract/g],
  ['many small values', 200, (address) => JSON.stringify({ ...verified(address), abi: Array(600_000).fill(0) }), /a part of more than/g],
  ['a huge body', 200, () => ' '.repeat(17 << 20), /exceeds 16777216 bytes/g],
  ['no match', 200, (address) => JSON.stringify({ ...verified(address), match: null })],
  ['another code', 200, (address) => JSON.stringify({ ...verified(address), runtimeBytecode: { onchainBytecode: '0x00' } })],
]) {
  test(`a response with ${name} names nothing`, async (t) => {
    const fork = await forkWith(t, (address, response) => response.writeHead(status).end(body(address)));
    assert.deepEqual(await fork.names(), ADDRESSES.map(() => undefined));
    if (warning) await fork.program.until(warning);
  });
}
