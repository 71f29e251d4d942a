/** Three browser tabs are a cluster. Two of them are hidden. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect, createConfig, custom as transport, injected, sendTransaction, waitForTransactionReceipt } from '@wagmi/core';
import { BrowserProvider, parseEther } from 'ethers';
import { createPublicClient, createWalletClient, custom } from 'viem';
import { foundry } from 'viem/chains';
import { TabCluster, info, launch, leaderOf, providerOf, push, rpc } from './cluster.mjs';

let cluster;
let tabs;

before(async () => {
  cluster = await TabCluster.start();
  tabs = await cluster.openAll();
});

after(() => cluster?.stop());

test('an entry that one tab pushes is told once in every tab (safety)', async () => {
  for (const tab of tabs) {
    await tab.evaluate(() => {
      window.told = [];
      window.mokka.on('log', async (index) => window.told.push(index));
    });
  }
  const pushed = [];
  for (const [slot, tab] of tabs.entries()) pushed.push((await push(tab, 'test', `value ${slot}`)).index);
  for (const tab of tabs) {
    await tab.until((last) => window.told.includes(last), pushed.at(-1));
    const told = await tab.evaluate(() => window.told);
    assert.deepEqual(told.filter((index) => pushed.includes(index)), pushed);
    const { index, term, hash, createdAt, committedIndex } = await info(tab);
    assert.equal(index, pushed.at(-1));
    assert.ok(term > 0 && createdAt > 0 && committedIndex >= index && /^0x[\da-f]{64}$/.test(hash));
    assert.ok(tab.printed.some((entry) => entry.index === String(index)), 'its console shows the entry');
  }
});

test('a tab names itself and its role, and shows what another tab has pushed', async () => {
  await tabs[1].evaluate(() => window.mokka.on('error', () => {}));
  await push(tabs[0], 'colour', 'red');
  const titles = [];
  for (const [slot, tab] of tabs.entries()) {
    await tab.show();
    await tab.until(() => document.querySelector('.pushed li')?.textContent.includes('colour "red"'));
    await tab.until(() => /^tab\d · (leader|follower) · Chain/.test(document.title));
    const own = await tab.evaluate(() => [...document.querySelectorAll('.member')].map((row) => row.textContent.includes('this tab')));
    assert.deepEqual(own, tabs.map((_, other) => other === slot));
    titles.push(await tab.evaluate(() => document.title));
  }
  assert.deepEqual(titles.map((title) => title.split(' ')[0]), ['tab0', 'tab1', 'tab2']);
  assert.equal(titles.filter((title) => title.includes('leader')).length, 1);
});

test('ethers and viem use the tab’s own node', async () => {
  const signer = await new BrowserProvider(providerOf(tabs[0])).getSigner();
  const to = '0x00000000000000000000000000000000000000aa';
  const sent = await signer.sendTransaction({ to, value: parseEther('2') });
  const receipt = await rpc(tabs[1], 'eth_getTransactionReceipt', sent.hash);
  assert.equal(receipt.status, '0x1');
  const reader = createPublicClient({ transport: custom(providerOf(tabs[2])) });
  assert.equal(await reader.getBalance({ address: to }), parseEther('2'));
  const wallet = createWalletClient({ transport: custom(providerOf(tabs[2])) });
  const accounts = await wallet.getAddresses();
  assert.equal(accounts.length, 10);
  const hash = await wallet.sendTransaction({ account: accounts[1], to, value: 1n, chain: null });
  assert.equal((await reader.waitForTransactionReceipt({ hash })).status, 'success');
});

test('wagmi connects to it as to a wallet', async () => {
  globalThis.window ??= { addEventListener() {}, removeEventListener() {}, dispatchEvent() {} }; // without one, wagmi finds no wallet
  const provider = providerOf(tabs[0]);
  const config = createConfig({
    chains: [foundry],
    connectors: [injected({ target: () => ({ id: 'praline', name: 'Praline', provider }) })],
    transports: { [foundry.id]: transport(provider) },
  });
  const { accounts, chainId } = await connect(config, { connector: config.connectors[0], chainId: foundry.id });
  assert.deepEqual([accounts.length, chainId], [10, foundry.id]);
  const hash = await sendTransaction(config, { to: accounts[1], value: 1n });
  assert.equal((await waitForTransactionReceipt(config, { hash })).status, 'success');
});

test('a subscription in one tab tells of the blocks of another', async () => {
  // A follower that lags would first announce the previous test's block. A read brings it up to date.
  await rpc(tabs[1], 'eth_blockNumber');
  const id = await tabs[1].evaluate(() => {
    window.heads = [];
    window.ethereum.on('message', ({ type, data }) => window.heads.push({ type, ...data }));
    return window.ethereum.request({ method: 'eth_subscribe', params: ['newHeads'] });
  });
  await rpc(tabs[2], 'evm_mine');
  const number = await rpc(tabs[1], 'eth_blockNumber');
  const head = await tabs[1].until(() => window.heads[0]);
  assert.deepEqual([head.type, head.subscription, head.result.number], ['eth_subscription', id, number]);
  assert.equal(await rpc(tabs[1], 'eth_unsubscribe', id), true);
});

test('the provider announces itself', async () => {
  const names = await tabs[1].evaluate(() => {
    const found = [];
    addEventListener('eip6963:announceProvider', ({ detail }) => found.push([detail.info.name, detail.info.rdns, typeof detail.provider.request]));
    dispatchEvent(new Event('eip6963:requestProvider'));
    return found;
  });
  assert.deepEqual(names, [['Praline tab1', 'io.github.praline', 'function']]);
});

test('the page shows the cluster, with what each tab tells of itself', async () => {
  const { head } = await rpc(tabs[2], 'cluster_status');
  await tabs[2].show();
  await tabs[2].shows('Three nodes, one chain');
  // The lanes of the other tabs have their heads, which they tell themselves.
  await tabs[2].until((count) => [...document.querySelectorAll('.tip .number')].filter((it) => it.innerText === count).length === 3, String(head.number));
  await tabs[2].until(() => [...document.querySelectorAll('.member .port')].filter((it) => it.innerText === 'hidden').length === 2);
  for (const tab of tabs) assert.deepEqual(tab.problems, []);
});

test('a second tab for a member explains itself', async () => {
  const second = await cluster.browser.open(cluster.url(0));
  await second.shows('All members for tabs are taken');
  await second.close();
});

test('after the loss of the leader’s tab the others go on, and it comes back with its data (safety)', async () => {
  const leader = await leaderOf(tabs[0]);
  await tabs[leader].close();
  const other = tabs[(leader + 1) % 3];
  const started = performance.now();
  const { index } = await push(other, 'after', leader);
  console.log(`leader's tab closed to the next push: ${(performance.now() - started).toFixed(0)} ms`);
  tabs[leader] = await cluster.open(leader);
  assert.equal((await rpc(tabs[leader], 'cluster_get', 'after')).index, index);
  // The relay prints who comes and who goes.
  const { output } = cluster.server;
  const count = (pattern) => [...output.matchAll(pattern)].length;
  assert.ok(count(/client registered: [\da-f]{64}/g) >= 4 && count(/client \([\da-f]{64}\) disconnected/g) >= 1, output);
});

test('a killed browser loses nothing (safety)', async () => {
  const head = await rpc(tabs[0], 'eth_blockNumber');
  await push(tabs[0], 'kept', [1, 2, 3]);
  const { profile } = cluster.browser;
  await cluster.browser.kill();
  cluster.browser = await launch(profile);
  cluster.browser.isOwn = true;
  tabs = await cluster.openAll();
  for (const tab of tabs) {
    assert.equal(await rpc(tab, 'eth_blockNumber'), head);
    assert.deepEqual((await rpc(tab, 'cluster_get', 'kept')).value, [1, 2, 3]);
  }
});

test('all tabs closed at once lose nothing (safety)', async () => {
  const { index } = await push(tabs[1], 'closed', 'together');
  await Promise.all(tabs.map((tab) => tab.close()));
  tabs = await cluster.openAll();
  for (const tab of tabs) assert.equal((await rpc(tab, 'cluster_get', 'closed')).index, index);
});

test('cheats and all pages work with the tab’s node', async () => {
  const [account] = await rpc(tabs[0], 'eth_accounts');
  const before = await rpc(tabs[0], 'eth_getBalance', account, 'latest');
  const snapshot = await rpc(tabs[0], 'evm_snapshot');
  await rpc(tabs[0], 'anvil_setBalance', account, '0x1');
  assert.equal(await rpc(tabs[1], 'eth_getBalance', account, 'latest'), '0x1');
  assert.equal(await rpc(tabs[2], 'evm_revert', snapshot), true);
  assert.equal(await rpc(tabs[0], 'eth_getBalance', account, 'latest'), before);
  await tabs[2].show();
  const pages = [['accounts', 'Accounts'], ['contracts', 'Contracts'], ['time', 'Time'], ['faults', 'Faults'], ['block/0', 'Block 0']];
  for (const [path, title] of pages) {
    await tabs[2].evaluate((path) => void (location.hash = `/${path}`), path);
    await tabs[2].until((title) => document.title.includes(`· ${title} ·`), title);
  }
  await tabs[2].evaluate(() => void (location.hash = '2'));
  assert.deepEqual(tabs[2].problems, []);
});

test('a tab says that it has one chain', async () => {
  assert.deepEqual(await rpc(tabs[2], 'chain_list'), []);
  const create = () => window.ethereum.request({ method: 'chain_create', params: [{ name: 'side' }] }).catch(({ message }) => message);
  assert.match(await tabs[2].evaluate(create), /this node has one chain.*browser tab/);
  await tabs[2].show();
  await tabs[2].evaluate(() => void (location.hash = '/chains'));
  await tabs[2].until(() => document.querySelector('main').textContent.includes('This cluster has one chain.'));
  await tabs[2].evaluate(() => void (location.hash = '2'));
});

test('the provider reports a new chain id', async () => {
  // As a dapp does: first the id, then its changes, of which none may be lost.
  await tabs[1].evaluate(async () => {
    window.ids = [];
    await window.praline.provider.request({ method: 'eth_chainId' });
    window.praline.provider.on('chainChanged', (id) => window.ids.push(id));
  });
  await rpc(tabs[0], 'anvil_setChainId', '0x7a6a');
  await tabs[1].until(() => window.ids.includes('0x7a6a'));
  await rpc(tabs[0], 'anvil_setChainId', '0x7a69');
  await tabs[1].until(() => window.ids.at(-1) === '0x7a69');
});

test('a restart of the relay costs a second', async () => {
  await cluster.server.stop();
  await cluster.restart();
  const started = performance.now();
  const { index } = await push(tabs[2], 'relay', 'restarted');
  const took = performance.now() - started;
  console.log(`relay restarted to the next push: ${took.toFixed(0)} ms`);
  assert.ok(took < 5000, `${took} ms`);
  assert.equal((await info(tabs[0])).index, index);
});
