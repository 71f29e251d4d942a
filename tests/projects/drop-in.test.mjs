// What tools rely on when they start Praline in place of another node, and files as people save them.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { freePorts, praline, root, start } from '../clients/lib/serve.mjs';
import { clientOf, linkAs, startNode, temporary } from './node.mjs';

const SOMEONE = `0x${'12'.repeat(20)}`;
const ENCODINGS = [
  (/** @type {string} */ text) => Buffer.from(`\ufeff${text}`),
  (/** @type {string} */ text) => Buffer.from(`\ufeff${text}\r\n`, 'utf16le'),
  (/** @type {string} */ text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
];

/** @type {(t: import('node:test').TestContext, content: string | Buffer) => string} */
function saved(t, content) {
  const path = join(temporary(t), 'file');
  writeFileSync(path, content);
  return path;
}

function refusal(/** @type {string[]} */ ...flags) {
  const { status, stderr } = spawnSync(praline, ['--nodes', '1', '--port', '0', '--exit-with-stdin', ...flags], { encoding: 'utf8' });
  assert.notEqual(status, 0, stderr);
  return stderr;
}

test('called ganache-cli, it is one ganache that takes any phrase', async (t) => {
  const command = linkAs(t, 'ganache-cli');
  assert.match(execFileSync(command, ['--version'], { encoding: 'utf8' }), /^ganache v7\.9\.2\npraline /);
  const node = await startNode(t, ['--wallet.mnemonic', 'brownie'], { command });
  assert.equal((await node.call('cluster_status')).members.length, 1);
  assert.match(await node.call('web3_clientVersion'), /^Ganache\/v7/);
  assert.equal(await node.call('eth_chainId'), '0x539');
  const [from] = await node.call('eth_accounts');
  assert.equal(from, '0x66ab6d9362d4f35596279692f0251db635165871');
  await node.call('anvil_setCode', SOMEONE, '0x5f5ffd');
  const hash = await node.call('eth_sendTransaction', { from, to: SOMEONE });
  assert.equal((await node.call('eth_getTransactionReceipt', hash)).status, '0x0');
  assert.match(refusal('--mnemonic', 'brownie'), /is not in BIP-39's English list/);
});

test('like ganache, the hardfork is shanghai, and only a chain that is kept has fixed accounts', async (t) => {
  const kept = ['--data-dir', join(temporary(t), 'chain')];
  const nodes = await Promise.all([[], [], kept].map((flags) => startNode(t, ['--like', 'ganache', ...flags])));
  const firsts = await Promise.all(nodes.map(async (node) => (await node.call('eth_accounts'))[0]));
  assert.deepEqual([new Set(firsts).size, firsts[2]], [3, '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266']);
  const hardfork = async (/** @type {ReturnType<typeof clientOf>} */ node) => (await node.call('anvil_nodeInfo')).hardFork.toLowerCase();
  assert.equal(await hardfork(nodes[0]), 'shanghai');
  const network = await startNode(t, ['--nodes', '1', '--chain-id', '77']);
  const fork = await startNode(t, ['--like', 'ganache', '--fork-url', network.url]);
  assert.deepEqual([await fork.call('eth_chainId'), await hardfork(fork)], ['0x539', await hardfork(network)]);
  assert.doesNotMatch(fork.program.output, /not applied/);
});

test('flags beat the defaults of --like, and --like beats the name', async (t) => {
  const account = `0x${'11'.repeat(32)},7`;
  const flags = ['--like', 'ganache', '--nodes', '3', '--chain-id', '5', '--account', account];
  const node = await startNode(t, flags, { command: linkAs(t, 'anvil'), count: 3 });
  assert.match(await node.all[2].call('web3_clientVersion'), /^Ganache/);
  assert.equal(await node.call('eth_chainId'), '0x5');
  assert.equal((await node.call('eth_accounts')).length, 1);
  assert.match(refusal('--like', 'geth'), /`--like`.*anvil.*ganache.*hardhat/);
});

test("called anvil, it takes anvil's flags", async (t) => {
  const other = `0x${'34'.repeat(20)}`;
  const node = await startNode(t, ['--fund-accounts', `${SOMEONE}:1`, `${other}:2`, '--no-fork-node-info'], { command: linkAs(t, 'anvil') });
  assert.match(await node.call('web3_clientVersion'), /^anvil\/v1/);
  assert.equal(BigInt(await node.call('eth_getBalance', other)), 2n * 10n ** 18n);
  assert.equal((await node.call('eth_accounts')).length, 10);
});

test('instanceId is equal on all nodes and over restarts, and new with each chain and reset', async (t) => {
  const folder = join(temporary(t), 'chain');
  const started = () => startNode(t, ['--nodes', '3', '--timestamp', '1800000000', '--data-dir', folder], { count: 3 });
  const idOf = async (/** @type {Awaited<ReturnType<typeof started>>} */ { all }) => {
    const ids = await Promise.all(all.map(async (one) => (await one.call('hardhat_metadata')).instanceId));
    assert.equal(new Set(ids).size, 1);
    return ids[0];
  };
  let node = await started();
  const first = await idOf(node);
  const snapshot = await node.call('evm_snapshot');
  await node.call('evm_mine');
  await node.call('evm_revert', snapshot);
  assert.equal(await idOf(node), first);
  const ofBranch = async () => (await clientOf(`${node.url}/branch/one`).call('hardhat_metadata')).instanceId;
  await node.call('branch_create', { name: 'one' });
  const branched = await ofBranch();
  await node.call('branch_reset', 'one');
  assert.equal(new Set([first, branched, await ofBranch()]).size, 3);
  await node.all[1].call('anvil_reset');
  const second = await idOf(node);
  await node.program.stop();
  node = await started();
  assert.equal(await idOf(node), second);
  await node.program.stop();
  rmSync(folder, { recursive: true });
  assert.equal(new Set([first, second, await idOf(await started())]).size, 3);
});

test('configs, genesis files and dumps load with a byte order mark and in UTF-16', async (t) => {
  const genesis = `{"config": {"chainId": 4242}, "alloc": {"${SOMEONE}": {"balance": 1500000000000000000001}}}`;
  const source = await startNode(t, ['--nodes', '1']);
  await source.call('anvil_setBalance', SOMEONE, '0x2a');
  const hex = await source.call('anvil_dumpState');
  const dumps = [JSON.stringify(hex), gunzipSync(Buffer.from(hex.slice(2), 'hex')).toString()];
  for (const encode of ENCODINGS) {
    const configured = await startNode(t, ['--nodes', '1', '--config', saved(t, encode('[chain]\nchain_id = 7'))]);
    assert.equal(await configured.call('eth_chainId'), '0x7');
    const founded = await startNode(t, ['--nodes', '1', '--genesis', saved(t, encode(genesis))]);
    assert.equal(BigInt(await founded.call('eth_getBalance', SOMEONE)), 1500000000000000000001n);
  }
  for (const dump of [`${hex}\n`, ...dumps.flatMap((text) => ENCODINGS.map((encode) => encode(text)))]) {
    const loaded = await startNode(t, ['--nodes', '1', '--load-state', saved(t, dump)]);
    assert.equal(await loaded.call('eth_getBalance', SOMEONE), '0x2a');
  }
});

test('a file that cannot be used names its cause', (t) => {
  for (const [flag, text, cause] of [
    ['--genesis', '{}', 'no `config.chainId`'],
    ['--genesis', '{"config": {"chain_id": 4242}, "alloc": {}}', 'no `config.chainId`'],
    ['--genesis', '{"config": {"chainId": 4242}, "accounts": {}}', 'no `alloc`'],
    ['--genesis', '{"config": {"chainId": "4242"}, "alloc": {}}', '`config.chainId` is "4242"'],
    ['--init', '```json\n{}\n```', 'Markdown fence'],
    ['--config', '[chain]\nchain_id\u00a0= 7', 'no-break space'],
    ['--config', '[chain]\nhardfork = “cancun”', 'curly quotes'],
    ['--config', '[storage]\ndata_dir = "C:\\Users\\me"', 'single ones'],
    ['--config', '{"chain": {}}', 'a config is TOML'],
    ['--load-state', '"0x1f8z"', 'not hex'],
  ]) {
    const said = refusal(flag, saved(t, text));
    assert.ok(said.includes(cause), said);
  }
});

test("the original cluster's config runs as JSON", async (t) => {
  const toml = readFileSync(join(root, 'chain-config/decentralized-ganache.toml'), 'utf8');
  const first = await freePorts(6);
  const nodes = [...toml.matchAll(/public_key = "(\w+)"\nsecret_key = "(\w+)"/g)].map(([, publicKey, secretKey], at) => (
    { publicKey, secretKey, ganache: first + at, port: first + 3 + at, balance: '10000000000000000000' }
  ));
  const program = start(praline, ['--config', saved(t, JSON.stringify({ nodes }))]);
  t.after(() => program.stop());
  await program.until(/Listening on /g, 3);
  const third = clientOf(`http://127.0.0.1:${first + 2}`);
  assert.equal(await third.call('net_version'), '86');
  const accounts = await third.call('eth_accounts');
  assert.deepEqual([accounts.length, await third.call('eth_getBalance', accounts[0])], [3, '0x8ac7230489e80000']);
});
