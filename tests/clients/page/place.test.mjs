// What the page concludes from its URL, and from the addresses of members.

import assert from 'node:assert/strict';
import test from 'node:test';

const ORIGIN = 'http://node.example';

/** @param {string} path */
function openAt(path) {
  globalThis.location = new URL(ORIGIN + path);
  return import(`../../../src/page/place.js?${path}`);
}

test('the URL names the chain and the branch', async () => {
  for (const [path, main, root, chain, branch] of [
    ['/', '', ''],
    ['/rpc/2', '/rpc/2', '/rpc/2'],
    ['/t/abc/1', '/t/abc', '/t/abc', undefined, '1'],
    ['/branch/chain', '', '', undefined, 'chain'],
    ['/chain/1', '', '/chain/1', '1'],
    ['/chain/base/1', '', '/chain/base', 'base', '1'],
    ['/t/abc/chain/pr-7/', '/t/abc', '/t/abc/chain/pr-7', 'pr-7'],
    ['/t/abc/chain/base/branch/mine', '/t/abc', '/t/abc/chain/base', 'base', 'mine'],
  ]) {
    const { place, findNumberedBranch } = await openAt(path);
    await findNumberedBranch(async () => [{ name: '1' }]);
    assert.deepEqual(place, { main: ORIGIN + main, root: ORIGIN + root, chain, branch, chaos: undefined }, path);
  }
});

test('members on different machines are shown with their hosts', async () => {
  const { whereOf } = await openAt('/');
  /** @param {string[][]} addresses */
  const shown = (...addresses) => addresses.map(([rpcAddress, peerAddress]) => ({ rpcAddress, peerAddress })).map((member, _, all) => whereOf(member, all));
  assert.deepEqual(shown(['127.0.0.1:8545'], ['127.0.0.1:8546'], []), [':8545', ':8546', '']);
  assert.deepEqual(shown(['a.example:8545'], ['b.example:8545']), ['a.example:8545', 'b.example:8545']);
  assert.deepEqual(shown(['0.0.0.0:8545', '10.0.0.1:30545'], ['0.0.0.0:8545', '10.0.0.2:30545']), ['10.0.0.1:8545', '10.0.0.2:8545']);
});
