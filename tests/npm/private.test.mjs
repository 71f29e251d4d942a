// Nodes that stand in for a chain inside the process are private, and a suite on a shared node keeps to its own chains.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { api, freePort, installed, quiet, rpc } from './project.mjs';

const { chainsFixture, startNode } = await import(pathToFileURL(join(installed, 'vitest.mjs')));
const PHRASE = `${'abandon '.repeat(11)}about`;
delete process.env.RPC_URL;

/** Returns the command lines of this process's nodes. */
function commandLines() {
  const all = execFileSync('ps', ['-Awwo', 'ppid,args'], { encoding: 'utf8' }).split('\n');
  const ours = all.filter((line) => parseInt(line) === process.pid).join('\n');
  assert.match(ours, /--ephemeral/);
  return ours;
}

async function assertPrivate(url) {
  const { origin } = new URL(url);
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'cluster_devKeys' });
  for (const path of ['/', '/secret', '/chain/main']) assert.equal((await fetch(origin + path, { method: 'POST', body })).status, 404, path);
  assert.doesNotMatch(await (await fetch(origin)).text(), /secret\/\w/);
  assert.equal((await fetch(`${origin}/backup`)).status, 404);
  assert.notDeepEqual(await rpc(url, 'eth_accounts'), []);
}

function providerOf(t, options) {
  const provider = api.provider({ ...quiet, ...options });
  t.after(() => provider.disconnect());
  return provider;
}

test('a provider answers only at its secret URL, and hides its seed', async (t) => {
  await assertPrivate((await providerOf(t, { wallet: { seed: 'hush' } }).chain('main')).url);
  assert.doesNotMatch(commandLines(), /hush|secret/);
});

test('a provider with a port in its flags is open there', async (t) => {
  const port = await freePort();
  const accounts = await providerOf(t, { flags: ['--port', `${port}`] }).send('eth_accounts');
  assert.deepEqual(await rpc(`http://127.0.0.1:${port}`, 'eth_accounts'), accounts);
});

test("the fixtures' node with a port in its flags is open there", async (t) => {
  const port = await freePort();
  const node = await startNode({ flags: ['--port', port] });
  t.after(node.close);
  assert.equal(node.url, `http://127.0.0.1:${port}`);
  assert.equal(await rpc(node.url, 'eth_blockNumber'), '0x0');
});

test('secret flags work without appearing in the process list', async (t) => {
  const keys = ['01', '02'].map((byte) => `0x${byte.repeat(32)}`);
  const network = providerOf(t, { flags: ['--account', `${keys[0]},5`, `--wallet.accounts=${keys[1]},6`] });
  const node = await startNode({ flags: ['-m', PHRASE, `--fork-url=${(await network.chain('main')).url}`, '--no-storage-caching'] });
  t.after(node.close);
  await assertPrivate(node.url);
  const balances = (await network.send('eth_accounts')).map((account) => rpc(node.url, 'eth_getBalance', [account, 'latest']));
  assert.deepEqual(await Promise.all(balances), ['0x5', '0x6']);
  for (const [first] of [await rpc(node.url, 'eth_accounts'), await providerOf(t, { flags: ['--mnemonic', PHRASE] }).send('eth_accounts')]) {
    assert.equal(first, '0x9858effd232b4033e47d90003d41ec34ecaeda94');
  }
  assert.doesNotMatch(commandLines(), /abandon|secret|010101|020202/);
});

test('the providers of a server and a cluster are the owner, and their ports are not', async (t) => {
  const fork = { url: (await providerOf(t, {}).chain('main')).url };
  const server = api.server({ ...quiet, fork });
  t.after(() => server.close());
  await server.listen(0);
  const cluster = await api.cluster({ ...quiet, fork, nodes: 1 });
  t.after(() => cluster.close());
  for (const [provider, url] of [
    [server.provider, `http://127.0.0.1:${server.address().port}`],
    [cluster.providers[0], cluster.urls[0]],
  ]) {
    for (const own of [provider, await provider.branch()]) assert.equal((await own.send('anvil_nodeInfo')).forkConfig.forkUrl, fork.url);
    assert.doesNotMatch((await rpc(url, 'anvil_nodeInfo')).forkConfig.forkUrl, /secret/);
  }
});

test('secret flags that conflict or lack their value are errors', async (t) => {
  assert.throws(() => providerOf(t, { flags: ['-m', PHRASE, '-s', 'hush'] }), /-m cannot be used with --seed/);
  await assert.rejects(startNode({ flags: ['--mnemonic'] }), /--mnemonic/);
});

test("on a shared node, a fixture branches only the suite's chains", async (t) => {
  const shared = providerOf(t, { chains: [901, 902] });
  await shared.createChain({ name: 'job', from: '901' });
  process.env.RPC_URL = (await shared.chain('main')).url;
  t.after(() => delete process.env.RPC_URL);
  async function branched(options, names) {
    await startNode(options);
    let seen;
    await chainsFixture((url) => url, names)({ task: {} }, async (chains) => void (seen = Object.keys(chains).sort()));
    return seen;
  }
  assert.deepEqual(await branched({ chains: [901] }), ['901', 'main']);
  assert.deepEqual(await branched(), ['901', '902', 'main']);
  assert.deepEqual(await branched({}, ['job']), ['job', 'main']);
});
