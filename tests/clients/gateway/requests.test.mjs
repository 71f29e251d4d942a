// Tests the start of a gateway, its HTTP requests, and the rights of its clients.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { createServer } from 'node:tls';
import { accounts, post, rpc } from '../lib/nodes.mjs';
import { foundry, praline, root, serve, skipped, start, startGateway } from '../lib/serve.mjs';
import { Cluster, openSocket } from './cluster.mjs';

const cluster = await Cluster.start({ after }, ['--anonymous', 'cheat']);
const { url, members, folder } = cluster;
const command = (...args) => execFileSync(praline, args, { cwd: folder, encoding: 'utf8' }).trim();

async function outcome(target, method, headers) {
  const sent = request(target, { method: 'POST', headers }).end(JSON.stringify({ id: 1, method }));
  const [response] = await once(sent, 'response');
  return [
    response.statusCode,
    response.headers['access-control-allow-origin'],
    await text(response),
  ];
}

test('each kind of client has the rights of a direct call (safety)', async () => {
  const token = command('token', 'create', 'reader', '--role', 'read', '--url', url);
  const strangers = [
    { origin: 'https://evil.example' },
    { origin: 'http://localhost:3000' },
    { origin: 'http://evil.example', host: 'evil.example' },
    { 'sec-fetch-site': 'cross-site' },
    { 'x-forwarded-for': '203.0.113.7' },
    { authorization: `Bearer ${token}` },
    { authorization: `Bearer ${token}x` },
    { origin: 'http://203.0.113.7', 'sec-praline-url': 'http://203.0.113.7' },
  ];
  for (const headers of [{}, ...strangers]) {
    const through = await outcome(url, 'cluster_devKeys', headers);
    assert.deepEqual(through, await outcome(members[0], 'cluster_devKeys', headers));
    assert.equal(
      through[2].includes(accounts[0].privateKey),
      !strangers.includes(headers),
      through[2],
    );
  }
  for (const headers of strangers) {
    await assert.rejects(
      async () => (await openSocket(url, { headers })).call('cluster_devKeys'),
      /own machine|40[13]/,
    );
  }

  const reader = await openSocket(`${url}/t/${token}`);
  await (
    await cluster.strike('kill', await cluster.memberInUse())
  )();
  await assert.rejects(reader.call('evm_mine'), /which this token lacks/);
  command('token', 'revoke', 'reader', '--url', url);
  assert.match(await reader.closed, /revoked/);
});

const hasNamespaces = spawnSync('unshare', ['-rn', 'ip', 'link', 'set', 'lo', 'up']).status === 0;
const REMOTE = 'another machine stays a remote client';
test(REMOTE, { skip: !hasNamespaces && skipped(REMOTE, 'needs network namespaces') }, () => {
  const script = `ip link set lo up; ip addr add 192.0.2.1 dev lo; ip addr add 192.0.2.2 dev lo
    trap 'kill $(jobs -p); wait' EXIT
    "$0" --quiet & "$0" gateway --quiet --host 0.0.0.0 &
    until "$1" chain-id -r http://127.0.0.1:8600; do sleep 0.1; done
    curl -s --noproxy '*' --interface 192.0.2.2 -d '{"id":1,"method":"cluster_devKeys"}' http://192.0.2.1:8600`;
  const { stdout } = spawnSync('unshare', ['-rn', 'bash', '-c', script, praline, foundry('cast')], {
    encoding: 'utf8',
    timeout: 60_000,
  });
  assert.match(stdout, /is for programs on the node's own machine/);
});

test('the page, backups, branches and injected faults pass through', async () => {
  assert.match(await (await fetch(url, { headers: { accept: 'text/html' } })).text(), /<script/);
  assert.match(command('backup', 'chain.backup', '--url', url), /chain\.backup/);
  assert.equal((await rpc(url, 'branch_create', [{ name: 'b' }])).url, `${url}/branch/b`);

  const chaos = await rpc(url, 'chaos_create', [{ name: 'c' }]);
  await rpc(url, 'chaos_next', ['c', { fault: 'rateLimit' }]);
  assert.equal((await outcome(chaos.url, 'eth_chainId'))[0], 429);
});

test("a client's own key is kept, also for a call without an id", async () => {
  const before = Number(await rpc(url, 'eth_blockNumber'));
  for (const target of [url, url, members[2]]) {
    await post(target, '{"jsonrpc":"2.0","method":"evm_mine"}', { 'idempotency-key': 'one' });
  }
  assert.equal(Number(await rpc(url, 'eth_blockNumber')), before + 1);
});

test('a slow request is not cut short', async () => {
  const { address } = accounts[1];
  const waiting = { from: address, to: address, nonce: '0x9' };
  await assert.rejects(rpc(url, 'eth_sendTransactionSync', [waiting, 6000]), { code: 4 });
});

test('it finds members in a config, and reaches them over TLS', async (t) => {
  const file = `${root}tests/cluster/fork/localhost.pem`;
  const pem = readFileSync(file);
  const proxy = createServer({ key: pem, cert: pem }, (client) =>
    pipeline(client, connect(new URL(members[0]).port, '127.0.0.1'), client, () => {}),
  );
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close());

  for (const args of [
    ['--config', 'cluster.toml'],
    [`https://localhost:${proxy.address().port}`],
  ]) {
    const second = await startGateway(args, {
      cwd: folder,
      env: { ...process.env, SSL_CERT_FILE: file },
    });
    t.after(() => second.gateway.stop());
    assert.equal(await rpc(second.url, 'eth_chainId'), '0x7a69');
    assert.equal(await (await openSocket(second.url)).call('eth_chainId'), '0x7a69');
  }
});

test('it refuses two clusters, a token of its own and a wrong URL', async (t) => {
  const other = await serve('one');
  t.after(other.stop);
  await assert.rejects(startGateway([members[0], other.urls[0]]), /belong to different clusters/);
  await assert.rejects(startGateway([`${members[0]}/t/secret`]), /append a token/);
  await assert.rejects(startGateway(['ws://127.0.0.1:1']), /is not a URL of a node/);
});

test('it names a member of another cluster, and follows one that is left alone', async (t) => {
  const old = await Cluster.start(t);
  await rpc(old.url, 'evm_mine');
  await old.strike('stop', 0);
  const single = start(praline, ['--nodes', '1', '--port', new URL(old.members[0]).port]);
  t.after(() => single.stop());
  await old.gateway.until(/node1 belongs to another cluster/g);
  assert.equal(await rpc(old.url, 'eth_blockNumber'), '0x1');

  await Promise.all([1, 2].map((index) => old.strike('stop', index)));
  await old.gateway.until(/started a new cluster/g);
  assert.equal(await rpc(old.url, 'eth_blockNumber'), '0x0');
});
