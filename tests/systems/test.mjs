// Tests what depends on the system: locks, files, free space and errors of sockets. `scripts/test_system.sh` runs it.
//
// PRALINE_TEST_OTHERS: the programs of other systems, separated as in PATH. Paths in arguments are relative, as Windows has drives.

import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, statfsSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { NodeProcess } from '../../src/npm/lib/node-process.cjs';
import { accounts } from '../clients/lib/nodes.mjs';
import { isWindows, praline, serve, skipped } from '../clients/lib/serve.mjs';
import { clientOf, startNode, temporary } from '../projects/node.mjs';

/** @typedef {ReturnType<typeof clientOf>} Client */

const RECIPIENT = `0x${'aa'.repeat(20)}`;
const ALONE = ['--nodes', '1', '--ephemeral'];
/** A directory with a space, and letters outside of Windows' code pages for English. */
const DATA = 'my données 链';
const ON_DISK = ['--nodes', '3', '--data-dir', DATA];
const others = process.env.PRALINE_TEST_OTHERS?.split(delimiter) ?? [];

/** Returns a function that runs a program in a directory, and gives its output. */
const commandIn = (/** @type {string} */ cwd, program = praline) => async (/** @type {string[]} */ ...args) =>
  (await promisify(execFile)(program, args, { cwd })).stdout;
const pay = (/** @type {Client} */ node) => node.call('eth_sendTransactionSync', { from: accounts[0].address, to: RECIPIENT, value: '0x1' });
const paid = async (/** @type {Client} */ node) => Number(await node.call('eth_getBalance', RECIPIENT, 'latest'));
const head = async (/** @type {Client} */ node) => (await node.call('eth_getBlockByNumber', 'latest', false)).hash;

/** Ends a program as a crash does. */
async function kill(/** @type {import('../clients/lib/serve.mjs').Program} */ program) {
  program.child.kill('SIGKILL');
  await program.ended;
}

test('three processes lose nothing when the leader is killed, or all are', async (t) => {
  const { urls, programs, restart, stop } = await serve('three');
  t.after(stop);
  const nodes = urls.map(clientOf);
  const revive = (/** @type {number} */ index) => {
    restart(index);
    return programs[index].until(/Listening on /g);
  };
  await pay(nodes[0]);
  const { leader: name } = await nodes[0].call('cluster_status');
  const leader = ['node1', 'node2', 'node3'].indexOf(name);
  await kill(programs[leader]);
  await pay(nodes[(leader + 1) % 3]);
  await revive(leader);
  assert.equal(await paid(nodes[leader]), 2);

  const { blockHash } = await pay(nodes[leader]);
  await Promise.all(programs.map(kill));
  await Promise.all([0, 1, 2].map(revive));
  for (const node of nodes) assert.deepEqual([await head(node), await paid(node)], [blockHash, 3]);
});

test('a directory is locked while its nodes run, and then is verified, replayed and compacted', async (t) => {
  const cwd = temporary(t);
  const [run, member] = [commandIn(cwd), `${DATA}/node1`];
  const node = await startNode(t, ON_DISK, { count: 3, cwd });
  const { blockHash } = await pay(node);
  for (const command of ['verify', 'replay', 'compact']) await assert.rejects(run(command, member), /stop it first/, command);
  await assert.rejects(run(...ON_DISK, '--port', '0'), /in use/);
  assert.equal((await node.program.stop()).code, 0);

  assert.match(await run('replay', member), new RegExp(`head 1 \\(${blockHash}\\)`));
  assert.equal((await run('compact', DATA)).match(/^Compacted /gm)?.length, 3);
  assert.match(await run('verify', member), /is whole: 2 blocks/);
  const again = await startNode(t, ON_DISK, { count: 3, cwd });
  assert.equal((await pay(again.all[1])).blockNumber, '0x2');
  assert.equal(await paid(again), 2);
  await again.program.stop();
});

test('a backup is verified, replayed and restored, and a damaged one is refused', async (t) => {
  const cwd = temporary(t);
  const run = commandIn(cwd);
  const node = await startNode(t, ['--nodes', '1'], { cwd });
  const { blockHash } = await pay(node);
  await run('backup', 'backup', '--url', node.url);
  assert.match(await run('verify', 'backup'), /is whole: 2 blocks/);
  assert.match(await run('replay', 'backup'), new RegExp(`head 1 \\(${blockHash}\\)`));
  await run('restore', 'backup', ...ON_DISK);
  const restored = await startNode(t, ON_DISK, { count: 3, cwd });
  for (const member of restored.all) assert.equal(await head(member), blockHash);
  await restored.program.stop();

  const bytes = readFileSync(join(cwd, 'backup'));
  bytes[bytes.length >> 1] ^= 1;
  writeFileSync(join(cwd, 'backup'), bytes);
  await assert.rejects(run('verify', 'backup'), { code: 1, stderr: /the backup was changed/ });
});

test('blocks, dumps and the facts of a fork go through files', async (t) => {
  const cwd = temporary(t);
  const run = commandIn(cwd);
  const begin = (/** @type {string[]} */ ...flags) => startNode(t, [...ALONE, ...flags], { cwd });
  const source = await begin('--timestamp', '1700000000', '--state', 'state.json');
  const { blockHash } = await pay(source);
  await run('export', 'blocks.rlp', '--url', source.url);
  const copy = await begin('--timestamp', '1700000000');
  await run('import', 'blocks.rlp', '--url', copy.url);
  assert.equal(await head(copy), blockHash);

  const fork = await begin('--fork-url', source.url, '--no-storage-caching');
  assert.equal(await paid(fork), 1);
  await run('fork', 'export', 'facts.json', '--url', fork.url);
  for (const node of [fork, copy, source]) assert.equal((await node.program.stop()).code, 0);
  for (const flags of [['--fork-facts', 'facts.json'], ['--load-state', 'state.json']]) assert.equal(await paid(await begin(...flags)), 1, flags[0]);
});

test('keys are random and never overwritten, and a certificate holds only for its signers', async (t) => {
  const cwd = temporary(t);
  const run = commandIn(cwd);
  const [, publicKey] = /public_key = "(\w{64})"/.exec(await run('keys', '--out', 'key')) ?? [];
  await assert.rejects(run('keys', '--out', 'key'), { code: 1 });
  assert.equal(readFileSync(join(cwd, 'key'), 'utf8').trim().slice(64), publicKey);
  assert.notEqual(JSON.parse(await run('keys', '--json')).publicKey, publicKey);

  const node = await startNode(t, ALONE);
  await pay(node);
  const certificate = await node.call('cluster_getCertificate', 'latest');
  writeFileSync(join(cwd, 'certificate.json'), JSON.stringify(certificate));
  await run('verify', 'certificate.json', '--public-keys', certificate.members[0].publicKey);
  await assert.rejects(run('verify', 'certificate.json', '--public-keys', publicKey), { code: 1 });
});

for (const other of others) {
  test(`a directory goes back and forth with \`${other}\`, after kills and stops`, async (t) => {
    const cwd = temporary(t);
    const turns = [praline, other, praline, other, praline];
    let last;
    for (const [turn, command] of turns.entries()) {
      const node = await startNode(t, ON_DISK, { command, count: 3, cwd });
      if (last) for (const member of node.all) assert.deepEqual([await head(member), await paid(member)], [last, turn]);
      last = (await pay(node)).blockHash;
      // A kill leaves the last block in the log alone; a compaction leaves it in the chain's file alone.
      if (turn < 2) await kill(node.program);
      else assert.equal((await node.program.stop()).code, 0);
      if (turn >= 2) await commandIn(cwd, command)('compact', DATA);
    }
    for (const command of [praline, other]) assert.match(await commandIn(cwd, command)('verify', `${DATA}/node1`), /is whole: 6 blocks/);
  });
}

test('the status has the free space, and a nearly full disk gives a warning', async (t) => {
  let unmount = () => {};
  t.after(() => unmount());
  const cwd = join(temporary(t), 'disk');
  mkdirSync(cwd);
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=128m', 'praline-test', cwd]).status !== 0) {
    return t.skip(skipped('a nearly full disk', 'needs the right to mount a tmpfs'));
  }
  unmount = () => spawnSync('umount', ['-l', cwd]);
  if (isWindows) {
    // Windows measures drives.
    const drive = join(process.env.WINEPREFIX ?? '', 'dosdevices/s:');
    symlinkSync(cwd, drive);
    t.after(() => rmSync(drive));
  }
  const node = await startNode(t, ['--nodes', '1', '--data-dir', 'data'], { cwd });
  const disk = async () => (await node.call('cluster_status')).disk;
  assert.equal((await disk()).isLow, false);

  const { bavail, bsize } = statfsSync(cwd);
  const left = 16 << 20;
  writeFileSync(join(cwd, 'filler'), Buffer.alloc(bavail * bsize - left));
  await node.program.until(/of disk space left/g);
  const { isLow, freeBytes } = await disk();
  assert.ok(isLow && freeBytes > left / 2 && freeBytes < left * 2, `${freeBytes} bytes are free`);
});

test('the npm package gives EADDRINUSE for a taken port', async (t) => {
  const holder = createServer().listen(0, '127.0.0.1');
  t.after(() => holder.close());
  await once(holder, 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (holder.address());
  process.env.PRALINE_BINARY = praline;
  const node = new NodeProcess([...ALONE, '--port', `${port}`]);
  t.after(() => node.kill());
  await assert.rejects(node.started, { code: 'EADDRINUSE', message: isWindows ? /os error 10048/ : /already in use/ });
});
