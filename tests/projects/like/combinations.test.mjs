// Flags that must agree with each other, and with what the node then says or accepts.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNode } from '../node.mjs';

const PHRASE = `${'test '.repeat(11)}junk`;
const FIRST = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const account = (byte) => `--account=0x${byte.repeat(32)},1000`;
const accountsOf = async (t, ...flags) => (await startNode(t, flags)).call('eth_accounts');

test('a comma after an account is ignored', async (t) => {
  const accounts = await accountsOf(t, '--like', 'ganache-6', `${account('01')},`, account('02'));
  assert.equal(accounts.length, 2);
});

test("the upgrade guide's flags give the accounts of 0.7.0", async (t) => {
  const both = await accountsOf(t, '--like', 'ganache', '-m', PHRASE, account('01'), '-a', '10');
  assert.ok(both.length === 11 && both.includes(FIRST));
  const [first] = await accountsOf(
    t,
    '--like',
    'ganache-6',
    '-m',
    PHRASE,
    '--hdPath',
    "m/44'/60'/0'/0/",
  );
  assert.equal(first, FIRST);
});

test('a fork of ganache 6 does not deny the gas limit that it applies', async (t) => {
  const network = await startNode(t, ['--nodes', '1']);
  const { call, program } = await startNode(t, ['--like', 'ganache-6', '--fork', network.url]);
  assert.equal(Number((await call('eth_getBlockByNumber', 'latest', false)).gasLimit), 6_721_975);
  assert.doesNotMatch(program.output, /not applied/);
});

test("a node with geth's limits accepts the lowest fees that it fills in", async (t) => {
  const { call } = await startNode(t, [
    '--nodes',
    '1',
    '--geth-limits',
    '--disable-min-priority-fee',
  ]);
  assert.equal((await call('eth_sendTransactionSync', { to: FIRST })).status, '0x1');
});

test('a remote client may reset a fork to the URL in use, but to no other', async (t) => {
  const network = await startNode(t, ['--nodes', '1']);
  await network.call('anvil_mine', 9);
  const fork = await startNode(t, ['--like', 'anvil', '--fork-url', network.url]);
  async function reset(jsonRpcUrl) {
    const params = [{ forking: { jsonRpcUrl, blockNumber: 5 } }];
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'anvil_reset', params });
    const headers = { 'X-Forwarded-For': '192.0.2.1' };
    return (await (await fetch(fork.url, { method: 'POST', headers, body })).json()).error;
  }

  assert.equal((await reset(`${network.url}/other`)).code, 4100);
  assert.equal(await reset(network.url), undefined);
  assert.equal(await fork.call('eth_blockNumber'), '0x5');
});
