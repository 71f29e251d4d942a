// Keeps each page open through cheats, a revert, a restart and the loss of its node. After each of
// them, it must show what a fresh load shows.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { openBrowser, openPage, rpc } from './browser.mjs';
import { BOB, DESK, dataOf, deployDesk, eventually, send, serveDesk } from './desk.mjs';

let browser;
let cluster;
let node;
let snapshot;
let fresh;
/** By name: `{ route, page, problems, text }`. */
const open = new Map();
/** The traces that the page of the first transaction has asked for. */
let traces = 0;

const slotOf = (value) => `0x${value.toString(16).padStart(64, '0')}`;

/** Returns a page's text without the clock, and without what only an open page can have seen. */
const textOf = (page) =>
  page.locator('main').evaluate((main) => {
    const skipped = [
      ...main.querySelectorAll(
        'time, h1.number, .usage, .step, section:has(> .journal > li > time)',
      ),
    ];
    for (const element of skipped) element.style.display = 'none';
    const text = main.innerText;
    for (const element of skipped) element.style.display = '';
    return text.replace(/The chain( is .* your clock|’s time matches your clock)/, '');
  });

async function readLevel(page) {
  const form = page.locator('form', { hasText: 'level(' });
  await form.getByRole('button', { name: 'Read' }).click();
  await form.locator('output .amount').waitFor();
}

/**
 * Compares each open page with a fresh load from `url`. The pages in `changed` must have changed.
 */
async function compareAll(url, changed) {
  for (const [name, opened] of open) {
    await fresh.page.goto('about:blank');
    await fresh.page.goto(`${url}/#/${opened.route}`);
    if (name === 'read') await readLevel(fresh.page);
    opened.text = await eventually(async () => {
      const text = await textOf(opened.page);
      assert.doesNotMatch(text, /^…$|Connecting|Searching/m, name);
      if (changed.includes(name)) assert.notEqual(text, opened.text, name);
      assert.equal(text, await textOf(fresh.page), name);
      return text;
    });
  }
  await fresh.page.goto('about:blank');
}

before(async () => {
  cluster = await serveDesk(3, '--allow-faults', '--data-dir', 'data', '--coverage');
  [node] = cluster.urls;
  await deployDesk(node);
  const hash = await send(node, {
    to: DESK,
    data: dataOf('place', { to: BOB, amount: 5n, side: 1, note: '' }),
  });
  snapshot = await rpc(node, 'evm_snapshot');
  browser = await openBrowser();
  fresh = await openPage(browser);
  const plain = ['accounts', 'contracts', 'coverage', 'branches', 'chains', 'time', 'faults'];
  const tabs = ['read', 'write', 'events', 'storage', 'code'];
  const routes = [
    ...plain.map((name) => [name, name]),
    ...tabs.map((name) => [name, `address/${DESK}/${name}`]),
    ...Object.entries({
      home: '',
      block: 'block/3',
      tx: `tx/${hash}`,
      again: `again/${hash}`,
      account: `address/${BOB}`,
      contract: `address/${DESK}`,
    }),
  ];
  for (const [name, route] of routes) {
    const opened = await openPage(browser);
    await opened.page.goto(`${node}/#/${route}`);
    open.set(name, { route, ...opened });
  }
  await readLevel(open.get('read').page);
  await open.get('write').page.getByLabel('next').fill('42');
  await open.get('again').page.getByLabel('Gas limit').fill('123456');
  const { page } = open.get('tx');
  await page.getByRole('button', { name: 'Into' }).click();
  await page.locator('.trace [aria-current]').waitFor();
  await page.locator('.flame').waitFor();
  await page.locator('.changes').waitFor();
  page.on('request', (request) => (traces += request.postData()?.match(/"debug_/g)?.length ?? 0));
  await compareAll(node, []);
});

after(() => Promise.all([browser?.close(), cluster?.stop()]));

test('an idle page asks only for what no event announces', async () => {
  const methods = new Set();
  const note = (request) => {
    for (const { method } of [request.postDataJSON() ?? []].flat()) methods.add(method);
  };
  const pages = [...open.values()].map(({ page }) => page);
  await eventually(async () => {
    methods.clear();
    for (const page of pages) page.on('request', note);
    // The home page looks for failed calls every two seconds.
    for (let looks = 0; looks < 3; looks++) await open.get('home').page.waitForRequest(`${node}/`);
    for (const page of pages) page.off('request', note);
    assert.deepEqual([...methods].sort(), ['branch_list', 'chaos_list', 'cluster_failedCalls']);
  });
});

test('cheats that mine no block', async () => {
  await rpc(node, 'anvil_setBalance', BOB, '0x1234');
  await rpc(node, 'anvil_setStorageAt', DESK, slotOf(0), slotOf(99));
  await rpc(node, 'anvil_impersonateAccount', `0x${'01'.repeat(20)}`);
  await rpc(node, 'evm_snapshot');
  await rpc(node, 'branch_create', { name: 'side' });
  await rpc(node, 'chain_create', { name: 'other' });
  await compareAll(node, [
    'accounts',
    'account',
    'contract',
    'read',
    'storage',
    'time',
    'branches',
    'chains',
  ]);
  assert.doesNotMatch(open.get('accounts').text, /Account 10/);
});

test('a transaction, and its revert', async () => {
  const changed = ['home', 'block', 'contract', 'events', 'storage', 'time'];
  await send(node, { to: DESK, data: dataOf('place', { to: BOB, amount: 6n, side: 0, note: '' }) });
  await compareAll(node, changed);
  await rpc(node, 'evm_revert', snapshot);
  await compareAll(node, [...changed, 'accounts', 'account', 'read']);
});

test('a restart', async () => {
  await cluster.restart();
  await rpc(node, 'anvil_setStorageAt', DESK, slotOf(0), slotOf(98));
  await compareAll(node, ['branches', 'contract', 'read', 'storage']);
});

test('the loss of the node', async () => {
  await rpc(cluster.urls[1], 'cluster_transferLeader', 'node2');
  await rpc(cluster.urls[1], 'cluster_kill', 'node1');
  await rpc(cluster.urls[1], 'anvil_setBalance', BOB, '0x5678');
  await rpc(cluster.urls[1], 'branch_create', { name: 'later' });
  await compareAll(cluster.urls[1], ['home', 'faults', 'account', 'branches', 'tx']);
});

test('the updates have kept typed input and the place in the debugger, without a second trace', async () => {
  assert.equal(await open.get('write').page.getByLabel('next').inputValue(), '42');
  assert.equal(await open.get('again').page.getByLabel('Gas limit').inputValue(), '123456');
  assert.equal(await open.get('tx').page.locator('.trace [aria-current]').count(), 1);
  assert.equal(traces, 0);
});

test('a page that was never opened needs nothing from the lost node', async () => {
  const { page } = open.get('code');
  await page.getByRole('link', { name: 'Coverage' }).click();
  await page.getByRole('heading', { name: 'Gas by function' }).waitFor();
});

test('nothing went wrong on the way', () => {
  assert.deepEqual(
    [fresh, ...open.values()].flatMap(({ problems }) => problems),
    [],
  );
});
