// Lets each release of anvil mine every kind of transaction, and loads its dump.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { accounts, receiptOf, rpc } from '../../clients/lib/nodes.mjs';
import { foundry, praline, root } from '../../clients/lib/serve.mjs';
import { program } from '../like/nodes.mjs';

const require = createRequire(import.meta.url);
const ofClients = createRequire(join(root, 'tests/clients/'));
const { Wallet, encodeRlp } = ofClients('ethers');
const [{ address: from, privateKey: key }, { address: to }, authority, presigner] = accounts;
const whale = `0x${'77'.repeat(20)}`;
const gasPrice = '0x77359400';

function binaryOf(release) {
  const machine = `${process.platform}-${{ x64: 'amd64' }[process.arch] ?? process.arch}`;
  const ofRelease = createRequire(new URL(`node_modules/${release}/`, import.meta.url));
  return ofRelease.resolve(`@foundry-rs/anvil-${machine}/bin/anvil`);
}

const send = (url, fields) => rpc(url, 'eth_sendTransaction', [{ from, to, ...fields }]);
const sendRaw = (url, bytes) => rpc(url, 'eth_sendRawTransaction', [bytes]);
const cast = (url, ...args) =>
  execFileSync(foundry('cast'), ['send', '--async', '--rpc-url', url, to, ...args])
    .toString()
    .trim();
const accessList = [{ address: to, storageKeys: [`0x${'01'.repeat(32)}`] }];

const KINDS = {
  // Several signatures cover both parities.
  ...Object.fromEntries([1, 2, 3, 4].map((n) => [`legacy ${n}`, (url) => send(url, { gasPrice })])),
  'without a chain id': async (url) => {
    const fields = { type: 0, chainId: 0, to, gasLimit: 21_000, gasPrice };
    return sendRaw(url, await new Wallet(presigner.privateKey).signTransaction(fields));
  },
  'with an access list': (url) => send(url, { gasPrice, accessList }),
  'with dynamic fees': (url) => send(url, { value: '0x1' }),
  'creation with a log': (url) => send(url, { to: undefined, data: '0x5f5fa060015ff3' }),
  'legacy creation': (url) => send(url, { to: undefined, data: '0x60015ff3', gasPrice }),
  reverted: (url) => send(url, { to: undefined, data: '0x5f5ffd', gas: '0x20000' }),
  halted: (url) => send(url, { to: undefined, data: '0xfe', gas: '0x20000' }),
  impersonated: (url) => send(url, { from: whale }),
  'impersonated legacy': (url) => send(url, { from: whale, gasPrice }),
  'impersonated with an access list': (url) => send(url, { from: whale, gasPrice, accessList }),
  delegation: (url) => cast(url, '--private-key', authority.privateKey, '--auth', to),
};
const withBlob =
  (...flags) =>
  (url) =>
    cast(url, '--private-key', key, '--blob', '--path', import.meta.filename, ...flags);
const deposit = [`0x${'05'.repeat(32)}`, whale, to, '0x07', '0x07', '0x010000', '0x', '0x'];
const CHAINS = {
  '--hardfork=prague': { ...KINDS, blob: withBlob('--eip4844') },
  '--hardfork=osaka': { 'blob with cell proofs': withBlob() },
  '--optimism': { deposit: (url) => sendRaw(url, `0x7e${encodeRlp(deposit).slice(2)}`) },
};

async function factsOf(url, hash) {
  const { status, gasUsed, blockHash, contractAddress, logs } = await receiptOf(url, hash);
  const { type, from: sender, value, input } = await rpc(url, 'eth_getTransactionByHash', [hash]);
  const balance = await rpc(url, 'eth_getBalance', [sender, 'latest']);
  return [status, gasUsed, blockHash, contractAddress, logs.length, type, value, input, balance];
}

for (const release of Object.keys(require('./package.json').dependencies)) {
  for (const [flag, kinds] of Object.entries(CHAINS)) {
    // Before 1.6, anvil never answers a transaction with cell proofs.
    if (flag === '--hardfork=osaka' && /-1\.[45]\./.test(release)) continue;
    test(`a dump of ${release} with ${flag} loads`, async (t) => {
      const folder = mkdtempSync(join(tmpdir(), 'praline-anvil-'));
      t.after(() => rmSync(folder, { recursive: true }));
      const anvil = await program(binaryOf(release), [flag]);
      t.after(anvil.stop);
      await rpc(anvil.url, 'anvil_impersonateAccount', [whale]);
      await rpc(anvil.url, 'anvil_setBalance', [whale, '0xffffffffffffffff']);
      const hashes = {};
      for (const [kind, mine] of Object.entries(kinds)) {
        hashes[kind] = await mine(anvil.url);
        await receiptOf(anvil.url, hashes[kind]);
      }
      const file = join(folder, 'dump.json');
      const zipped = await rpc(anvil.url, 'anvil_dumpState');
      writeFileSync(file, gunzipSync(Buffer.from(zipped.slice(2), 'hex')));
      const ours = await program(praline, [
        '--like=anvil',
        '--ephemeral',
        flag,
        '--load-state',
        file,
      ]);
      t.after(ours.stop);
      for (const [kind, hash] of Object.entries(hashes)) {
        const [loaded, mined] = [await factsOf(ours.url, hash), await factsOf(anvil.url, hash)];
        assert.deepEqual([kind, ...loaded], [kind, ...mined]);
      }
    });
  }
}
