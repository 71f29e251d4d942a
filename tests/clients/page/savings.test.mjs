// How the page presents a project on OpenZeppelin: colours, numbers, names, libraries, namespaces, mocks, and all that on a phone.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { encodeAbiParameters, encodeErrorResult, parseAbi, parseAbiParameters } from 'viem';
import { openBrowser, openPage, rpc } from './browser.mjs';
import { serveSavings } from './savings.mjs';

const DATE = String.raw`[\d_]+ \(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\)`;
const folder = mkdtempSync(join(tmpdir(), 'praline-page-savings-'));

/** @type {Awaited<ReturnType<typeof serveSavings>>} */
let savings;
/** @type {import('playwright-core').Browser} */
let browser;
/** @type {import('playwright-core').Page} */
let page;
/** @type {string[]} */
let problems;

before(async () => {
  savings = await serveSavings(folder);
  browser = await openBrowser();
  ({ page, problems } = await openPage(browser));
});

after(async () => {
  await Promise.all([browser?.close(), savings?.program.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

/** @param {string} path */
const open = (path) => page.goto(`${savings.url}/#/${path}`);
/** @type {(selector: string, ...texts: (string | RegExp)[]) => Promise<void>} */
const shows = async (selector, ...texts) => {
  for (const hasText of texts) await page.locator(selector, { hasText }).first().waitFor();
};
/** @param {string} name */
const tab = (name) => page.getByRole('navigation', { name: 'Contract' }).getByRole('link', { name }).click();
/** @type {(selector: string, property: string) => Promise<string>} */
const styleOf = (selector, property) =>
  // An element that a redraw has replaced has no style, so it is found and read in one step.
  page.evaluate(([query, name]) => getComputedStyle(document.querySelector(query))[name], [selector, property]);

async function coveredPath() {
  const { files } = await rpc(savings.url, 'cluster_coverage');
  return `coverage/${files.find(({ path }) => path === 'src/Savings.sol').hash}`;
}

test('Solidity has colours in excerpts, sources and coverage, where what ran is green', async () => {
  for (const path of [`tx/${savings.hashes.refused}`, `address/${savings.at.Vault}/code`, await coveredPath()]) {
    // The listing of the previous path would stay until the next one has loaded.
    await page.goto('about:blank');
    await open(path);
    await shows('.listing .keyword', /^return$/);
    await shows('.listing .comment', '// needs an "allowance"');
    const colours = await Promise.all(['.listing', '.keyword', '.type', '.literal', '.comment'].map((selector) => styleOf(selector, 'color')));
    assert.equal(new Set(colours).size, 5, path);
  }
  await shows('.run', 'feed.latestRoundData()');
  const [red, green, blue] = (await styleOf('.listing .run', 'boxShadow')).match(/\d+/g).map(Number);
  assert.ok(green > 1.5 * Math.max(red, blue));
});

test('numbers are amounts, prices and dates, and results have names', async () => {
  await open(`tx/${savings.hashes.deposit}`);
  await shows('.trace li', /Vault\.deposit\(assets 2_500_000 \(2\.5 USDX\), receiver Account 0\)\s*2_500_000_000 \(2\.5 vUSDX\)/);
  await shows('.trace .returned', new RegExp(`^roundId 1, answer 0\\.9e8, startedAt ${DATE}, updatedAt ${DATE}, answeredInRound 1$`));
  await shows('.logs li', 'assets 2_500_000 (2.5 USDX), shares 2_500_000_000 (2.5 vUSDX)');
  await open(`address/${savings.at.Vault}`);
  await shows('.facts', /totalAssets\s*2_500_000 \(2\.5 USDX\)/, /totalSupply\s*2_500_000_000 \(2\.5 vUSDX\)/);
  // The error is the token's, which the vault passes on.
  await open(`tx/${savings.hashes.refused}`);
  await shows('.subject .failure', 'allowance 7_500_000 (7.5 USDX), needed 50_000_000 (50 USDX)');
});

test('the frames of libraries are folded, and a proxy’s call has one row', async () => {
  await open(`tx/${savings.hashes.refused}`);
  await shows('.stack > figure .here', 'super.deposit');
  const lines = async () => (await page.getByLabel('Stack trace').innerText()).trim().split(/\n+/);
  const [folded, own, ...rest] = await lines();
  assert.match(folded, /^Dollar\._spendAllowance and \d more frames in libraries$/);
  assert.match(own, /^at Vault\.deposit \(src\/Savings\.sol:\d+\)$/);
  assert.deepEqual(rest, []);
  await page.getByText(folded).click();
  await shows('.stack details .here', 'revert ERC20InsufficientAllowance');
  await page.getByRole('link', { name: /^Dollar\._spendAllowance \(ERC20\.sol:\d+\)$/ }).click();
  await shows('.file .here', 'revert ERC20InsufficientAllowance');

  await open(`tx/${savings.hashes.mint}`);
  await shows('.trace li', /Points\.mint\(to Account 0, value 1250 \(12\.5 PTS\)\)\s*via Points \(implementation\)/);
  assert.equal(await page.locator('.trace li.call').count(), 1);

  const { url, from, at, encode } = savings;
  await assert.rejects(rpc(url, 'eth_call', { from, to: at.Vault, data: encode('Vault', 'deposit', 50_000_000n, from) }));
  await open('');
  await page.locator('.refusal', { hasText: 'Vault.deposit' }).locator('summary').first().click();
  await shows('.stack summary', 'in libraries');
});

test('a contract has tabs, each with a URL, and commands are whole when asked for', async () => {
  await open(`address/${savings.at.Vault}`);
  await shows('.entry', 'Vault.deposit(');
  assert.equal(await page.locator('form.method').count(), 0);
  await tab('Events');
  await shows('.logs li', 'Deposit(');
  await tab('Read');
  const form = page.locator('form', { hasText: 'previewRedeem(' });
  await form.locator('input').first().fill('1 vUSDX');
  await form.getByRole('button', { name: 'Read' }).click();
  await shows('output', /^1_000_000 \(1 USDX\)$/);
  assert.equal(await page.locator('.snippet:visible').count(), 0);
  await form.getByRole('button', { name: 'cast' }).click();
  assert.match(await page.locator('div.snippet').innerText(), /^cast call .* 1000000000 -r http:\S+\s*$/);
  await tab('Write');
  await page.reload();
  await shows('form', 'redeem(');
  await page.goBack();
  await shows('main [aria-current]', 'Read');
});

test('a contract has the terminal’s name, whatever the page has loaded', async () => {
  const { at, hashes, program } = savings;
  await program.until(/Vault\.deposit\(/g);
  for (const [path, selector, text] of [
    [`address/${at.oldVault}`, 'h1', `Vault vUSDX · ${at.oldVault.slice(2, 6)}`],
    [`address/${at.implementation}`, 'h1', 'Points PTS · implementation'],
    [`address/${at.Vault}`, 'h1', /^Vault vUSDX$/],
    [`tx/${hashes.deposit}`, 'h1', /^Vault\.deposit$/],
    ['block/3', '.deed', /^deploy Vault$/],
    ['contracts', 'td', `Vault (${at.oldVault.slice(2, 6)})`],
  ]) {
    await open(path);
    await page.reload();
    await shows(selector, text);
  }
  for (const [name, address] of [['vusdx', at.Vault], [`Vault (${at.oldVault.slice(2, 6)})`, at.oldVault], ['Points', at.Points]]) {
    await page.getByLabel('Search').fill(name);
    await page.keyboard.press('Enter');
    await page.waitForURL(`**/address/${address}`);
  }
});

test('the variables of a namespace (ERC-7201) have names', async () => {
  await open(`tx/${savings.hashes.mint}`);
  await shows('.changes tr', /_balances\[Account 0\]\s*0\s*1250 \(12\.5 PTS\)/, /_minter\s*0\s*Account 0/, new RegExp(`_mintedAt\\s*0\\s*${DATE}`));
  assert.doesNotMatch(await page.locator('.changes').innerText(), /slot/);
  await open(`address/${savings.at.Points}/storage`);
  for (const [name, value] of [['_balances[Account 0]', /^1250 \(12\.5 PTS\)$/], ['_initialized', /^1$/]]) {
    await page.getByLabel('variable or slot').fill(name);
    await page.getByRole('button', { name: 'Read' }).click();
    await shows('[aria-label=Result] td', value);
  }
});

test('a transaction says how it ended, and the coinbase’s tip is one line', async () => {
  await open(`tx/${savings.hashes.refused}`);
  await shows('.status', 'Failed');
  await open(`tx/${savings.hashes.deposit}`);
  await shows('.status', 'Succeeded');
  await shows('p', /^The coinbase, zero address, got [\d,.]+ (g?wei|ETH)\.$/);
  assert.equal(await page.locator('.changes h3', { hasText: 'zero address' }).count(), 0);
});

test('mocks and other cheats show at once, and a mocked result is marked', async () => {
  const { url, from, at, encode, write } = savings;
  await open(`address/${at.Feed}`);
  await shows('.facts', 'answer 0.9e8');
  await rpc(url, 'anvil_setBalance', at.Feed, '0xde0b6b3a7640000');
  await shows('.facts', /Balance\s*1 ETH/);
  const round = encodeAbiParameters(parseAbiParameters('uint80, int256, uint256, uint256, uint80'), [7n, 300_000_000_000n, 1_700_000_000n, 1_700_000_000n, 7n]);
  await rpc(url, 'anvil_mockCall', at.Feed, encode('Feed', 'latestRoundData'), round);
  await shows('.mocks li', /latestRoundData\(\) roundId 7, answer 3_000e8, startedAt 1_700_000_000 \(2023-11-14 22:13:20 UTC\)/);
  await shows('.facts dd', /answer 3_000e8.* mocked$/);
  await shows('h1', 'Feed mocked');

  await open(`tx/${await write('Vault', 'deposit', 1n, from)}`);
  await shows('.trace li', /Feed\.latestRoundData.*roundId 7.* mocked/);
  await shows('.subject .failure', 'StalePrice(updatedAt 1_700_000_000 (2023-11-14 22:13:20 UTC))');
  assert.equal(await page.locator('.trace .mocked').count(), 1);

  await open(`address/${at.Dollar}`);
  const error = encodeErrorResult({ abi: parseAbi(['error Error(string)']), args: ['frozen'] });
  await rpc(url, 'anvil_mockCallRevert', at.Dollar, encode('Dollar', 'balanceOf', from), error);
  await shows('.mocks li', 'balanceOf(account Account 0) reverted: frozen');
  await page.getByRole('button', { name: 'Clear' }).click();
  await page.locator('.mocks').waitFor({ state: 'detached' });
  assert.deepEqual(await rpc(url, 'anvil_mockedCalls', at.Dollar), []);
});

test('the chain is added to a wallet, or the page says how', async () => {
  await rpc(savings.url, 'evm_mine');
  await open('');
  await page.getByRole('button', { name: 'Add to wallet' }).click();
  await shows('.added', `no wallet. Add the network by hand, with the chain ID 31337, the symbol ETH and the URL ${savings.url}`);
  await page.evaluate(() => {
    globalThis.asked = [];
    const read = async (call) => (await (await fetch(location.origin, { method: 'POST', body: JSON.stringify({ id: 1, ...call }) })).json()).result;
    const request = async (call) => (globalThis.asked.push(call) === 1 ? Promise.reject(new Error('User rejected')) : call.method.startsWith('eth_') ? read(call) : null);
    dispatchEvent(new CustomEvent('eip6963:announceProvider', { detail: { info: { name: 'Purse' }, provider: { request } } }));
  });
  for (const outcome of ['The wallet answers: User rejected', 'The wallet has this chain']) {
    await page.getByRole('button', { name: 'Add to Purse' }).click();
    await shows('.added', outcome);
  }
  const params = [{ chainId: '0x7a69', chainName: 'Praline', rpcUrls: [savings.url], nativeCurrency: { name: 'Ether', symbol: 'ETH', decimals: 18 } }];
  assert.deepEqual(await page.evaluate(() => globalThis.asked[1]), { method: 'wallet_addEthereumChain', params });
  assert.equal(await page.getByTitle('Switch chain').count(), 0);
});

test('with all unfolded, nothing is wider than a phone, and axe finds no fault in either theme', async () => {
  const { at, hashes } = savings;
  const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
  await page.setViewportSize({ width: 390, height: 844 });
  for (const [path, last] of [
    ['', '.entry'],
    [`tx/${hashes.refused}`, '.stack'],
    [`tx/${hashes.deposit}`, '.flame'],
    [`address/${at.Feed}`, '.mocks'],
    [`address/${at.Vault}`, '.entry'],
    [`address/${at.Vault}/write`, '.method'],
    [`address/${at.Vault}/events`, '.logs'],
    [`address/${at.Points}/storage`, '.method'],
    [`address/${at.Points}/code`, '.listing'],
    ['contracts', 'optgroup'],
    ['coverage', '.prices'],
    [await coveredPath(), '.listing'],
  ]) {
    await open(path);
    await page.reload();
    await page.locator(last).first().waitFor({ state: 'attached' });
    await page.waitForLoadState('networkidle');
    await page.evaluate(async () => {
      for (const fold of document.querySelectorAll('details:not([open], .file) > summary, .spell')) fold.click();
      await new Promise(requestAnimationFrame);
    });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390, path);
    await page.evaluate(axe);
    for (const colorScheme of ['light', 'dark']) {
      await page.emulateMedia({ colorScheme });
      const { violations } = await page.evaluate(() => globalThis.axe.run());
      assert.deepEqual(violations.map(({ id, nodes }) => [id, nodes[0].html, nodes[0].failureSummary]), [], `${path}, ${colorScheme}`);
    }
  }
});

test('nothing went wrong on the way', () => assert.deepEqual(problems, []));
