/** A cluster with keys of its own gives them to nobody but the pages that were opened at a printed address. */

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { root } from '../lib/serve.mjs';
import { TabCluster, push } from './cluster.mjs';

const folder = mkdtempSync(join(tmpdir(), 'praline-keys-'));
const secrets = [];
let cluster;

/** The config of three tabs, with new keys. */
function writeConfig() {
  const hex = (text) => Buffer.from(text, 'base64url').toString('hex');
  const text = readFileSync(join(root, 'chain-config/browser.toml'), 'utf8');
  const pairs = () => {
    const { d, x } = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' });
    secrets.push(hex(d));
    return `public_key = "${hex(x)}"\nsecret_key = "${hex(d)}${hex(x)}"`;
  };
  const path = join(folder, 'tabs.toml');
  writeFileSync(path, text.replace(/public_key = .*\nsecret_key = .*/g, pairs));
  return path;
}

before(async () => {
  cluster = await TabCluster.start(['--config', writeConfig()], { cwd: folder });
});

after(async () => {
  await cluster?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test('keys of one’s own are given for the token of the printed address alone (safety)', async () => {
  const [token] = /token=\w+/.exec(cluster.url(0));
  const read = async (query) => (await fetch(`http://localhost:${cluster.port}/cluster.json${query}`)).text();
  for (const query of ['', '?token=', '?token=00', `?not${token}`]) {
    const config = await read(query);
    assert.ok(secrets.every((secret) => !config.includes(secret)), query);
    assert.equal(JSON.parse(config).tabs.length, 3);
    assert.ok(JSON.parse(JSON.parse(config).settings).spec.accounts.every(({ key }) => BigInt(key) === 0n), query);
  }
  const config = await read(`?${token}`);
  assert.ok(secrets.every((secret) => config.includes(secret)));
});

test('pages without the token say what is missing, those with it are members', async () => {
  const without = await cluster.browser.open(`http://localhost:${cluster.port}/#2`);
  await without.shows('open an address that `praline browser` prints');
  const tabs = await cluster.openAll();
  assert.equal((await push(tabs[0], 'own', 'keys')).value, 'keys');
});
