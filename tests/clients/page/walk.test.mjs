/** A walk through the page, against three nodes with traffic. */

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { openBrowser, openPage, rpc } from './browser.mjs';
import { makeTraffic } from './traffic.mjs';

const NODE = process.env.PRALINE_PAGE;
const ACCOUNT = '0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266';
const BOB = '0x70997970C51812dc3A010C7d01b50e0d17dc79C8';

let problems;
let browser;
let page;
let traffic;

before(async () => {
  traffic = await makeTraffic(NODE, 4);
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

after(() => browser?.close());

const open = (path) => page.goto(`${NODE}/#/${path}`);
const form = (text) => page.locator('form', { hasText: text }).first();
const button = (name, within = page) => within.getByRole('button', { name, exact: true });

test('dropped artifacts name the contracts', async () => {
  await open('contracts');
  const files = Object.entries(traffic.artifacts).map(([name, artifact]) => [`${name}.json`, JSON.stringify(artifact)]);
  const dataTransfer = await page.evaluateHandle((files) => {
    const transfer = new DataTransfer();
    for (const [name, text] of files) transfer.items.add(new File([text], name));
    return transfer;
  }, files);
  await page.dispatchEvent('body', 'drop', { dataTransfer });
  await page.getByRole('row').filter({ hasText: 'COCOA' }).filter({ hasText: 'Token' }).first().waitFor();
});

test('strings from the chain stay strings', async () => {
  await open(`address/${traffic.evil.address}`);
  await page.getByText('<img src=x onerror=alert(1)>\\u{202e}evil').waitFor();
  assert.equal(await page.locator('main img, main script').count(), 0);
  assert.equal(await page.locator('h1').innerText(), 'Token'); // its symbol is not fit for a name
});

test('a transaction shows its calls, console and changes by name', async () => {
  await open(`tx/${traffic.swap}`);
  await page.getByRole('heading', { name: 'Router.fill' }).waitFor();
  for (const text of ['price impact in basis points', 'OrderFilled', 'balanceOf[Account 3]']) await page.getByText(text).first().waitFor();
});

test('the console reads, writes, and says why not', async () => {
  await open(`address/${traffic.cocoa.address}/read`);
  const balance = form('balanceOf');
  await balance.locator('input').first().fill(BOB);
  await button('Read', balance).click();
  await balance.locator('output', { hasText: /\d COCOA/ }).waitFor();

  await page.getByRole('link', { name: 'Write' }).click();
  const transfer = form('transfer(');
  await transfer.locator('input').nth(0).fill(BOB);
  await transfer.locator('input').nth(1).fill('1.5e18');
  await button('Write', transfer).click();
  await transfer.getByText('Sent').waitFor();
  await transfer.locator('input').nth(1).fill('1e30');
  await button('Write', transfer).click();
  await transfer.getByText('InsufficientBalance').waitFor();
});

test('a call that was not sent shows what it would do', async () => {
  await open(`address/${traffic.cocoa.address}/write`);
  const transfer = form('transfer(');
  const nonce = await rpc(NODE, 'eth_getTransactionCount', ACCOUNT, 'latest');
  for (const [amount, outcome] of [['1e18', 'event Transfer(from Account 0, to Account 1, value 1e18 (1 COCOA))'], ['1e30', 'InsufficientBalance']]) {
    await transfer.locator('input').nth(0).fill(BOB);
    await transfer.locator('input').nth(1).fill(amount);
    await button('Trace', transfer).click();
    await transfer.locator('.trace').getByText(outcome).waitFor();
  }
  assert.equal(await rpc(NODE, 'eth_getTransactionCount', ACCOUNT, 'latest'), nonce);
});

test('variables are read as they were at any block, and events by their kind', async () => {
  await open(`address/${traffic.cocoa.address}/storage`);
  const { blockNumber } = await rpc(NODE, 'eth_getTransactionReceipt', traffic.swap);
  const { blockNumber: deployedAt } = await rpc(NODE, 'eth_getTransactionReceipt', (await rpc(NODE, 'ots_getContractCreator', traffic.cocoa.address)).hash);
  const storage = form('at block');
  for (const [place, block, value] of [
    ['totalSupply', 'latest', '1,000,000 COCOA'],
    ['symbol', 'latest', 'COCOA'],
    [`balanceOf[${BOB}]`, String(Number(deployedAt)), /^0$/],
    [`allowance[${BOB}][${traffic.pool.address}]`, String(Number(blockNumber)), 'max'],
    ['balanceOf', 'latest', /[1-9] entries found/],
    ['sweetness', 'latest', 'there is no variable sweetness'],
  ]) {
    await storage.locator('input').nth(0).fill(place);
    await storage.locator('input').nth(1).fill(block);
    await button('Read', storage).click();
    await page.locator('[aria-label=Result] td, .trouble', { hasText: value }).waitFor();
  }
  await page.getByRole('link', { name: 'Events' }).click();
  const events = page.locator('.dated li');
  await events.filter({ hasText: 'Transfer(' }).first().waitFor();
  await page.getByLabel('Events', { exact: true }).selectOption('Approval');
  await events.filter({ hasText: 'Transfer(' }).first().waitFor({ state: 'detached' });
  await events.filter({ hasText: 'Approval(' }).first().waitFor();
});

test('a contract is deployed from its artifact', async () => {
  await open('contracts');
  await page.getByRole('combobox', { name: 'Contract', exact: true }).selectOption('Pool');
  const deploy = page.locator('form', { has: button('Deploy') });
  for (const at of [0, 1]) await deploy.locator('input').nth(at).fill(traffic.cocoa.address);
  await button('Deploy', deploy).click();
  await deploy.getByText('Deployed at').waitFor();
});

test('an account shows its tokens, and its key on the machine of the node', async () => {
  await open(`address/${BOB.toLowerCase()}`);
  await page.locator('.facts').getByRole('link', { name: 'COCOA' }).waitFor();
  await open('accounts');
  await button('Copy private key').nth(9).waitFor();
});

test('a snapshot brings the chain back', async () => {
  await open('time');
  const height = () => form('Save the current state').locator('a').innerText();
  await button('Take snapshot').click();
  await button('Revert').first().waitFor();
  const then = await height();
  await button('Mine').click();
  await page.waitForFunction((then) => !document.body.innerText.includes(`current state, block ${then} `), then);
  await button('Revert').last().click();
  await page.waitForFunction((then) => document.body.innerText.includes(`current state, block ${then} `), then);
  assert.equal(await height(), then);
});

test('keys lead to the newest transaction', async () => {
  await open('accounts');
  for (const key of ['g', 'c']) await page.keyboard.press(key);
  await page.locator('.entry').first().waitFor();
  for (const key of ['j', 'Enter']) await page.keyboard.press(key);
  await page.locator('.trace').waitFor();
});

test('when the leader is isolated, the page says so and carries on', async () => {
  await open('faults');
  const leader = await page.locator('.member.leader b').innerText();
  await button(leader, page.locator('tr', { hasText: 'Isolate' })).click();
  await page.getByRole('heading', { name: `${leader} is isolated. The other two carry on` }).waitFor();
  await button('Heal all').click();
  await page.getByRole('heading', { name: 'Three nodes, one chain' }).waitFor();
});

test('the node that served the page is killed, and comes back', async () => {
  await open('faults');
  const kill = page.locator('tr', { hasText: 'Kill' });
  const own = (await rpc(NODE, 'cluster_status')).node;
  await button(own, kill).click();
  await button(`Kill ${own}?`, kill).click();
  await page.getByText(`${own}, which served this page, is unavailable`).waitFor();
  await page.getByRole('heading', { name: `${own} is down. The other two carry on` }).waitFor();
  await page.getByRole('link', { name: 'Chain', exact: true }).click();
  await page.locator('.entry').first().waitFor();
  await page.getByRole('link', { name: 'Faults' }).click();
  await button(`Restart ${own}`, kill).click();
  await page.getByRole('heading', { name: 'Three nodes, one chain' }).waitFor();
});

const everyPage = () => ['', 'block/9', `tx/${traffic.swap}`, `address/${traffic.pool.address}`, 'accounts', `again/${traffic.swap}`, 'contracts', 'coverage', 'branches', 'time', 'faults'];

test('contrast, names and roles are as axe wants them, in both themes', async () => {
  const axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({ colorScheme });
    for (const path of everyPage()) {
      await open(path);
      // Until the next drawing, the heading is that of the previous page.
      await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
      await page.locator('h1').waitFor();
      await page.waitForLoadState('networkidle');
      await page.evaluate(axe);
      const { passes, violations } = await page.evaluate(() => globalThis.axe.run());
      assert.ok(passes.some(({ id }) => id === 'color-contrast'));
      assert.deepEqual(violations.map(({ id, nodes }) => [id, nodes[0].html]), [], `${path}, ${colorScheme}`);
    }
  }
});

test('nodes that run inside the tab can take the place of ports', async () => {
  const urls = (await rpc(NODE, 'cluster_status')).members.map(({ rpcAddress }) => `http://${rpcAddress}/`);
  const tab = await browser.newPage();
  const sent = [];
  tab.on('request', (request) => request.method() === 'POST' && sent.push(request.url()));
  tab.on('websocket', (socket) => sent.push(socket.url()));
  await tab.exposeFunction('answer', (url, method, params) => rpc(url, method, ...params));
  await tab.route('**/app.js', (route) => route.fulfill({
    contentType: 'text/javascript',
    body: `import { attach, home } from './rpc.js';
      const node = (url) => ({
        request: (method, params = []) => answer(url, method, params),
        subscribe: (topic, listener) => {
          if (topic === 'cluster') answer(url, 'cluster_status', []).then(listener);
          return () => {};
        },
      });
      for (const url of [home, ...${JSON.stringify(urls)}]) attach(url, node(url));
      import('./app.js?started');`,
  }));
  await tab.goto(NODE);
  await tab.getByRole('heading', { name: 'Three nodes, one chain' }).waitFor();
  await tab.locator('.entry').first().waitFor();
  assert.deepEqual(sent, []);
  await tab.close();
});

test('nothing is wider than a phone', async () => {
  await page.setViewportSize({ width: 390, height: 844 });
  for (const path of everyPage()) {
    await open(path);
    await page.locator('h1').waitFor();
    await page.waitForLoadState('networkidle');
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, path);
  }
});

test('nothing went wrong on the way', () => assert.deepEqual(problems, []));
