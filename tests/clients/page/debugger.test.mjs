// Opens failed calls and simulations in the debugger, and reads their variables.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { openBrowser, openPage, rpc } from './browser.mjs';
import { serveProject } from './served.mjs';

let browser, page, problems, node, lender;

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
  node = await serveProject('Lender.sol');
  lender = await node.create('Lender');
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

const PLEDGES = [
  { asset: 'cocoa', units: 12 },
  { asset: 'milk', units: 40 },
];
const borrow = (amount) => node.encode('Lender', 'borrow', amount, PLEDGES, 1);
const button = (name, within = page) => within.getByRole('button', { name, exact: true });
const count = (selector, hasText) => page.locator(selector, { hasText }).count();

async function submit(tab, hasText, verb, ...values) {
  await open(`address/${lender}/${tab}`);
  const form = page.locator('form', { has: page.locator('p > b', { hasText }) });
  for (const [at, value] of values.entries()) await form.locator('input').nth(at).fill(value);
  await button(verb, form).click();
}

test('a failed estimate opens at its line, after another contract has taken its address', async () => {
  const snapshot = await rpc(node.url, 'evm_snapshot');
  const to = await node.create('Lender');
  await assert.rejects(
    rpc(node.url, 'eth_estimateGas', { from: node.from, to, data: borrow(2000) }),
  );
  await rpc(node.url, 'evm_revert', snapshot);
  assert.equal(await node.create('Oracle'), to);
  await open('');
  await shows('.refusal', 'Lender.borrow(amount 2000, pledges [(asset cocoa');
  await page.getByRole('link', { name: 'Debug' }).click();
  await shows('h1', 'Lender.borrow');
  await node.program.until(new RegExp(`Debug: ${page.url()}`, 'g'));
  await shows('.failure', 'TooRisky(amount 2000, limit 1070)');
  await shows('.stack li', 'Lender._check');
  await shows('.check tr', '2000', '1070');
  await shows('.trace .write', 'debt[Account 0]: 0 → 2000');
  await shows('.trace [aria-current]', '(asset milk, units 40)], risk Risk.High)');
  await shows('.trace .dependency', 'Math.min');
  await shows('.local', 'limit = 1070', 'pledge = (asset milk, units 40)');
  await shows('.step .here', 'revert TooRisky');
  assert.equal(await count('.step .run', 'revert'), 0);
  await page.locator('.trace b', { hasText: 'priceOf' }).last().click();
  await page.keyboard.press('o');
  await shows('.local', 'price = 35');
});

test('the debugger is accessible in both themes, and its buttons stay in view on a phone', async () => {
  await page.evaluate(readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8'));
  for (const colorScheme of ['dark', 'light']) {
    await page.emulateMedia({ colorScheme });
    const { violations } = await page.evaluate('axe.run()');
    assert.deepEqual(
      violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id} ${html}`)),
      [],
    );
  }
  await page.setViewportSize({ width: 390, height: 500 });
  await page.locator('.trace li').last().scrollIntoViewIfNeeded();
  assert.equal((await page.getByRole('toolbar').boundingBox()).y, 0);
  assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
  await page.setViewportSize({ width: 1280, height: 900 });
});

test('a selected call lists what it has read from storage', async () => {
  await page.keyboard.press('o');
  await shows('.reads tr', /debt\[Account 0\]\s*0/);
});

test('a failure that the node does not have has expired', async () => {
  await open('failure/f000000000000000');
  await shows('h1', 'This failure has expired');
});

test('a successful read steps through the rounds of nested loops', async () => {
  await submit('read', 'table', 'Trace', '3');
  await shows('.trace .returned', 'sum 15');
  await page.keyboard.press('i');
  await shows('.local', /^row = 1 → 2$/, /^sum = 1$/);
  await page.getByLabel('Round', { exact: true }).first().fill('3');
  await page.keyboard.press('Enter');
  await shows('.local', /^row = 3 → 4$/, /^sum = 6$/);
  assert.equal(await count('.step .run', 'continue'), 0);
  await button('Next round').last().click();
  await shows('.local', /^column = 2 → 3$/);
  assert.equal(await count('.step .run', 'sum +='), 0);
  await button('Next round').last().click();
  await shows('.step .run', 'sum = 15');
});

test('a failed read opens at the round that failed', async () => {
  await submit('read', 'table', 'Read', '5');
  await shows('.step .here', 'too large');
  await shows('.local', /^row = 4$/, /^column = 3$/, /^sum = 31$/);
  await button('Previous round').first().click();
  await shows('.step .run', 'too large');
});

test('Trace names enums in calls and events, and stepping sends nothing', async () => {
  const head = await rpc(node.url, 'eth_blockNumber');
  await submit('write', 'borrow', 'Trace', '5', '[["cocoa", 1], ["milk", 1]]', '0');
  await shows('.trace .call', 'risk Risk.Low');
  await shows('.trace .log', 'Lent(amount 5, risk Risk.Low)');
  await button('Expand all').click();
  await page.locator('.trace b', { hasText: '_check' }).click();
  await page.getByLabel('Round', { exact: true }).fill('99');
  await page.keyboard.press('Enter');
  await shows('.local', 'worth = 275');
  assert.equal(await rpc(node.url, 'eth_blockNumber'), head);
});

test('Run again steps through the state of its time', async () => {
  await open(`again/${(await node.send(lender, borrow(100))).transactionHash}`);
  await page.getByLabel('amount').fill('3000');
  await button('Run').click();
  await shows('.trace .write', 'debt[Account 0]: 0 → 3000');
  await shows('.stack li', 'Lender._check');
  await shows('.local', 'limit = 1070');
});

test('without debug_callTree, Trace shows the external calls', async () => {
  await page.route(`${node.url}/`, (route) =>
    route.fallback({
      postData: route.request().postData()?.replaceAll('debug_callTree', 'debug_absent'),
    }),
  );
  await submit('read', 'spread', 'Trace', '1000');
  await shows('.trace .call', 'spread(amount 1000)');
  assert.equal(await count('.stepper', 'spread'), 0);
});

test('an optimized build says what would show locals, and names both twins', async () => {
  await page.goto('about:blank');
  await node.stop();
  node = await serveProject('Lender.sol', { optimizer: { enabled: true } });
  lender = await node.create('Lender');
  await submit('read', 'spread', 'Trace', '1000');
  await page.locator('.trace b', { hasText: 'buyFee or sellFee' }).first().click();
  await shows('.step p', 'cannot tell which', 'optimizer');
  assert.equal(await count('.local'), 0);
});
