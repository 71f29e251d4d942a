// Upgrades proxies, and reads their history and the warnings about their storage.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { openBrowser, openPage, rpc } from './browser.mjs';
import { serveProject } from './served.mjs';

let browser, page, problems, node, pawn, shifted;

const open = (path) => page.goto(`${node.url}#/${path}`);
async function shows(selector, ...texts) {
  for (const hasText of texts) await page.locator(selector, { hasText }).first().waitFor();
}

after(async () => {
  await browser?.close();
  await node?.stop();
  assert.deepEqual(problems, []);
});

before(async () => {
  node = await serveProject('Pawn.sol');
  [pawn, shifted] = [await node.create('Pawn'), await node.create('Shifted')];
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

const set = (fee) => node.encode('Pawn', 'set', fee, 'a long note '.repeat(20));
const migrate = () => node.encode('Shifted', 'migrate');
const upgradeTo = (to, data = '0x') => node.encode('Pawn', 'upgradeToAndCall', to, data);

test('the past keeps its names, and a shifted layout shows old and new values', async () => {
  const proxy = await node.create('ERC1967Proxy', pawn, set(1));
  const old = await node.send(proxy, set(30));
  const upgrade = await node.send(proxy, upgradeTo(shifted, migrate()));
  await open(`tx/${old.transactionHash}`);
  await shows('h1', 'Pawn.set');
  await shows('.trace li', 'via Pawn (implementation)', 'fee: 1 → 30');
  await open(`block/${old.blockNumber - 1}`);
  await shows('.entry', 'deploy Pawn');
  await open(`address/${proxy}`);
  await shows('h1', 'Shifted');
  await shows('.entry', 'Pawn.set', 'Pawn.upgradeToAndCall');
  await open(`tx/${upgrade.transactionHash}`);
  await shows(
    '.warning tr',
    /grace is new, in the place of fee\s*–\s*30/,
    /fee moved from slot 0 to slot 1\s*30\s*7500/,
    /limit changed from uint256 to uint8\s*300\s*44/,
  );
  await shows('div.changes tr', /maxLtv\s*7500\s*8000/);
});

test('a long string keeps to one line on the home page', async () => {
  await open('');
  const row = page.locator('.entry .deed', { hasText: /Pawn\.set.*a long note/ });
  assert.equal((await row.boundingBox()).height, 36);
});

test('transactions in the block of an upgrade keep their own sides of it', async () => {
  const proxy = await node.create('ERC1967Proxy', pawn, set(1));
  await rpc(node.url, 'evm_setAutomine', false);
  const hashes = [];
  for (const data of [set(31), upgradeTo(shifted), migrate()])
    hashes.push(await node.send(proxy, data, 'eth_sendTransaction'));
  await rpc(node.url, 'evm_mine');
  await rpc(node.url, 'evm_setAutomine', true);
  await open(`block/${Number(await rpc(node.url, 'eth_blockNumber'))}`);
  await shows('.entry', 'Pawn.set(newFee 31', 'Shifted.migrate');
  await open(`tx/${hashes[0]}`);
  await shows('.changes tr', /fee\s*1\s*31/);
  await open(`tx/${hashes[1]}`);
  await shows('.warning tr', /slot 1\s*31\s*7500/, /slot 2\s*7500\s*0/);
});

test('renaming, appending and using up a gap cause no warning', async () => {
  const proxy = await node.create('ERC1967Proxy', pawn, set(1));
  const data = upgradeTo(await node.create('Extended'), node.encode('Extended', 'migrate'));
  await open(`tx/${(await node.send(proxy, data)).transactionHash}`);
  // The name shows that the new layout has arrived.
  await shows('.changes tr', /grace\s*0\s*5/);
  assert.equal(await page.locator('.warning').count(), 0);
});

test('the upgrade of a beacon warns about its proxies', async () => {
  const beacon = await node.create('UpgradeableBeacon', pawn, node.from);
  for (const fee of [32, 33]) await node.create('BeaconProxy', beacon, set(fee));
  const upgrade = await node.send(beacon, node.encode('UpgradeableBeacon', 'upgradeTo', shifted));
  await open(`tx/${upgrade.transactionHash}`);
  await shows(
    '.warning',
    /slot 1\s*33\s*7500/,
    'also affects 1 other contract',
    'from Pawn to Shifted',
  );
});

test('a transaction that a revert removes says so', async () => {
  const snapshot = await rpc(node.url, 'evm_snapshot');
  await open(`tx/${(await node.send(pawn, set(2))).transactionHash}`);
  await shows('.changes tr', /fee\s*0\s*2/);
  await rpc(node.url, 'evm_revert', snapshot);
  await shows('.warning', 'no longer on the chain');
  await page.reload();
  await shows('.lesson', 'a revert or a reset may have removed it');
});

test('a failed deployment opens, and a failed call keeps the implementation of its time', async () => {
  const proxy = await node.create('ERC1967Proxy', pawn, set(1));
  await assert.rejects(rpc(node.url, 'eth_call', { to: proxy, data: upgradeTo(proxy) }));
  await node.send(proxy, upgradeTo(shifted));
  await assert.rejects(rpc(node.url, 'eth_call', { data: '0x60006000fd' }));
  const [deployment, call] = await rpc(node.url, 'cluster_failedCalls');
  await open(`failure/${deployment.id}`);
  await shows('h1', 'deploy a contract');
  await open(`failure/${call.id}`);
  await shows('.trace li', /Pawn\.upgradeToAndCall[^]*via Pawn \(implementation\)/);
  await open('');
  await shows('.refusal', 'Pawn.upgradeToAndCall(newImplementation Pawn');
});
