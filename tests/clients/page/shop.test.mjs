// The page and the terminal with a project as users have it (tests/projects/shop), at each kind of URL. Any failed request fails.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { build, deploy } from '../../projects/shop/shop.mjs';
import { adminUrl, freePorts, praline, root, start } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {Awaited<ReturnType<typeof serveShop>>} Shop */

/** The browser resolves this name to the loopback address, so a page there is that of another machine. */
const HOST = 'chain.example';
const folder = mkdtempSync(join(tmpdir(), 'praline-page-shop-'));

/** @type {import('playwright-core').Browser} */
let browser;
/** @type {Shop} */
let foundry;
/** @type {Shop} */
let hardhat;

/**
 * @param {'foundry' | 'hardhat'} tool
 * @param {string[]} flags
 */
async function serveShop(tool, flags) {
  const directory = await build(tool);
  const port = await freePorts(3);
  const program = start(praline, ['--port', `${port}`, '--ephemeral', '--artifacts', directory, '--allowed-hosts', HOST, ...flags], { cwd: folder });
  await program.until(/Listening on /g, 3);
  const plain = `http://127.0.0.1:${port}`;
  const url = flags.includes('--anonymous') ? adminUrl(plain) : plain;
  return { program, port, url, ...(await deploy((method, ...params) => rpc(url, method, ...params), directory)) };
}

before(async () => {
  foundry = await serveShop('foundry', ['-vvvv', '--coverage', '--gas-report']);
  hardhat = await serveShop('hardhat', ['--anonymous', 'none']);
  browser = await openBrowser(`--host-resolver-rules=MAP ${HOST} 127.0.0.1`, '--no-proxy-server');
});

after(async () => {
  await Promise.all([browser?.close(), foundry?.program.stop(), hardhat?.program.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

/**
 * Opens a page that must end without a problem, and must talk only to the host in its URL.
 *
 * @param {import('node:test').TestContext} context
 * @param {string} url
 */
async function visit(context, url) {
  const { page, problems } = await openPage(browser, { ignoreHTTPSErrors: true });
  /** @param {string} target */
  const check = (target) => new URL(target).hostname === new URL(url).hostname || problems.push(`another host: ${target}`);
  page.on('request', (request) => check(request.url()));
  page.on('requestfailed', (request) => problems.push(`failed: ${request.url()}`));
  page.on('websocket', (socket) => check(socket.url()) && socket.on('socketerror', () => problems.push(`failed: ${socket.url()}`)));
  page.on('response', async (response) => {
    if (!response.ok()) return problems.push(`${response.status()}: ${response.url()}`);
    if (response.request().method() !== 'POST') return undefined;
    const calls = [response.request().postDataJSON()].flat();
    // A revert is an answer. The body is gone if the test has ended.
    const errors = [await response.json().catch(() => [])].flat().filter(({ error }) => error && error.code !== 3);
    const found = errors.map(({ id, error }) => `${calls.find((call) => call.id === id).method}: ${error.message}`);
    return problems.push(...found);
  });
  context.after(async () => {
    const found = [...problems];
    await page.close();
    assert.deepEqual(found, []);
  });
  /** @param {string} path */
  const open = (path) => page.goto(`${url}#/${path}`);
  return { page, open };
}

/** @type {(page: Page, selector: string, ...texts: (string | RegExp)[]) => Promise<void>} */
const shows = async (page, selector, ...texts) => {
  for (const hasText of texts) await page.locator(selector, { hasText }).first().waitFor();
};

/**
 * What must work at every URL.
 *
 * @param {import('node:test').TestContext} context
 * @param {Shop} shop
 * @param {string} url
 */
async function tour(context, { at, customer, hashes }, url) {
  const { page, open } = await visit(context, url);
  await open('');
  await shows(page, '.entry', 'Router.route(amount 250_000_000, bps 30)', 'Dollar.transfer(to Account 1, value 1_623_500_000 (1,623.5 USDX))', 'deploy Badge', 'deploy Dollar');

  await open(`tx/${hashes.route}`);
  await shows(page, '.logs li', 'Transfer(from Account 1, to Router, value 250_000_000 (250 USDX))', 'Transfer(from zero address, to Account 1, tokenId 1)', /Bank\s*Deposited\(/);
  await shows(page, '.flows tr', /Account 1\s*\+BADGE #1\s*−250 USDX/, /Router\s*\+0\.75 USDX/, /Bank\s*\+249\.25 USDX/);
  await shows(page, '.trace li', 'routing 250000000', 'Fees.fee(amount 250_000_000, bps 30)');
  assert.equal(await page.locator('.snippet code', { hasText: 'cast run' }).textContent(), `cast run ${hashes.route} -r ${url}`);
  await shows(page, '.flame button', 'Router.route', 'Router.say', 'Fees.fee', 'ERC1967Proxy.fallback', 'Bank.deposit', 'ERC20._update', 'ERC721._mint');

  await open(`address/${at.Bank}`);
  await shows(page, 'h1', /^Bank ERC1967Proxy$/);
  await shows(page, '.facts', /Proxy of\s*Bank \(implementation\)/, /owner\s*Account 0/, /total\s*249_250_000/);
  await open(`address/${at.Bank}/read`);
  const coins = page.locator('form', { hasText: 'coins(' });
  await coins.locator('input').first().fill('Account 1');
  await coins.getByRole('button', { name: 'Read' }).click();
  await shows(page, 'output', '249_250_000');
  await coins.getByRole('button', { name: 'cast' }).click();
  assert.match(await coins.locator('code').textContent(), new RegExp(`${customer} -r ${url}$`, 'i'));
  return { page, open };
}

test('at the plain URL', async (context) => {
  const { at, owner, hashes, url } = foundry;
  const { page, open } = await tour(context, foundry, url);
  await open(`address/${owner}`);
  await shows(page, '.facts dd', '998,376.5 USDX');

  await open(`tx/${hashes.route}`);
  await shows(page, '.changes tr', /coins\[Account 1\]\s*0\s*249_250_000/, /_balances\[Router\]\s*0\s*750_000 \(0\.75 USDX\)/, /_owners\[1\]\s*0\s*Account 1/);
  assert.doesNotMatch(await page.locator('.changes').innerText(), /<0\./);
  assert.equal(await page.locator('.hint').count(), 0);

  await open(`tx/${hashes.starved}`);
  await shows(page, '.subject .failure', 'out of gas');
  await open(`tx/${hashes.badOrder}`);
  await shows(page, '.subject .failure', 'BadOrder(order (to Account 1, amount 0))');
  await open(`tx/${hashes.tooSmall}`);
  await page.getByRole('link', { name: /^Fees\.fee \(/ }).click();
  await shows(page, 'details .here', 'revert TooSmall(amount, 10)');
  assert.ok(page.url().endsWith(`${at.Fees}/code`));

  await open('contracts');
  await page.locator('optgroup option', { hasText: 'ERC1967Proxy' }).waitFor({ state: 'attached' });
  assert.equal(await page.getByLabel('Contract', { exact: true }).locator('option:checked').textContent(), 'Badge');
});

test('the flame graph adds up to the receipt, and follows the mouse and the keys', async (context) => {
  const { hashes, url } = foundry;
  const { page, open } = await visit(context, url);
  const gasUsed = Number((await rpc(url, 'eth_getTransactionReceipt', hashes.route)).gasUsed);
  await open(`tx/${hashes.route}`);
  await shows(page, '.sum', new RegExp(`^${gasUsed.toLocaleString('en')} gas = 21,\\d+ intrinsic \\+ [\\d,]+ execution − [\\d,]+ refund$`));
  /** @param {string} name */
  const bar = (name) => page.locator(`.flame [aria-label^="${name},"]`);
  /** @param {string} name */
  const share = async (name) => (await bar(name).boundingBox()).width / (await page.locator('.flame').boundingBox()).width;

  await bar('ERC721._mint').hover();
  await shows(page, '.pointed', /ERC721\._mint [\d,]+ gas, \d+\.\d%\s*internal function · .* · .*ERC721\.sol:\d+/);
  const [, percent] = /([\d.]+)%/.exec(await page.locator('.pointed').innerText());
  assert.ok(Math.abs(100 * (await share('ERC721._mint')) - percent) < 0.2);

  await bar('Badge.award').click();
  await bar('Bank.deposit').waitFor({ state: 'detached' });
  assert.equal(await share('Badge.award'), 1);
  await page.keyboard.press('ArrowDown');
  await shows(page, '.pointed b', 'ERC721._mint');
  await page.keyboard.press('Enter');
  await page.locator('.flame .above', { hasText: 'Badge.award' }).waitFor();
  for (const key of ['Escape', 'ArrowDown', 'ArrowRight']) await page.keyboard.press(key);
  await bar('Bank.deposit').waitFor();
  await shows(page, '.pointed b', 'Router.route');
  await page.keyboard.press('ArrowLeft');
  await shows(page, '.pointed b', 'Intrinsic');

  await open(`tx/${hashes.starved}`);
  await shows(page, '.flame .failed', 'Router.starve', 'Badge.award');
  await open(`tx/${hashes.create2}`);
  await shows(page, '.flame button', 'CREATE2 deployer', 'new Badge');
});

/**
 * Checks the view of coverage, and returns the number of calls of `Router.route` in its table of gas.
 *
 * @param {Awaited<ReturnType<typeof visit>>} visited
 */
async function readCoverage({ page, open }) {
  await open('');
  await page.getByRole('link', { name: 'Coverage' }).click();
  await shows(page, '.measured tr', /sources\/Badge\.sol\s*100% 3\/3\s*100% 1\/1\s*none/, 'All files');
  await shows(page, '.build', /Kind of build: without the optimizer\./);
  const dependency = page.getByRole('link', { name: /\/ERC20\.sol$/ });
  assert.equal(await dependency.count(), 0);
  await page.getByLabel('With dependencies').check();
  await dependency.click();
  await shows(page, '.covered pre .run', '_totalSupply += value;');
  await page.goBack();
  const calls = await page.locator('.measured tr', { hasText: 'Router.route' }).locator('td').nth(1).innerText();

  await page.getByRole('link', { name: 'sources/Bank.sol' }).click();
  await shows(page, '.covered pre .run', /^31\d+×\s+total \+= amount;$/);
  await shows(page, '.covered pre .missed', /0×.*revert NotOwner/);
  await shows(page, '.covered pre > :not([class])', 'contract Bank is');
  await page.goBack();
  await page.getByRole('link', { name: 'sources/Router.sol' }).click();
  await shows(page, '.covered pre .partly', /revert BadOrder\(order\);a branch was not taken/);
  return Number(calls);
}

test('coverage and gas sum up the main chain and a branch', async (context) => {
  const { at, customer, encode, url } = foundry;
  const main = await visit(context, url);
  const calls = await readCoverage(main);
  const { url: branch } = await rpc(url, 'branch_create', { name: 'measured' });
  for (const [to, data] of [[at.Dollar, encode('Dollar', 'approve', at.Router, 100)], [at.Router, encode('Router', 'route', 100, 30)]]) {
    await rpc(branch, 'eth_sendTransactionSync', { from: customer, to, data });
  }
  assert.equal(await readCoverage(await visit(context, branch)), calls + 1);
  await main.page.getByRole('button', { name: 'Refresh' }).click();
  await shows(main.page, '.covered pre .run', /2×\s+badge\.award\(msg\.sender\);/);
  await main.open(`coverage/0x${'0'.repeat(64)}`);
  await shows(main.page, 'h1', 'Source not found');
  // The hooks run in their order, so the pages close first.
  context.after(() => rpc(url, 'branch_delete', 'measured'));
});

test('without the flags, the view of coverage says how to start the node', async (context) => {
  const { page, open } = await visit(context, hardhat.url);
  await open('coverage');
  await shows(page, '.snippet', 'praline --coverage', 'praline --gas-report');
});

test('a transaction runs again at its own block', async (context) => {
  const { hashes, url } = foundry;
  const { page, open } = await visit(context, url);
  const head = await rpc(url, 'eth_blockNumber');
  await open(`tx/${hashes.route}`);
  await page.getByRole('link', { name: 'Run again' }).click();
  const [amount, run] = [page.getByLabel('amount'), page.getByRole('button', { name: 'Run' })];
  assert.equal(await amount.inputValue(), '250000000');
  await amount.fill('100 USDX');
  await run.click();
  await shows(page, '.flows tr', /Account 1\s*\+BADGE #1\s*−100 USDX/);
  await amount.fill('5');
  await run.click();
  await shows(page, 'output .failure', 'TooSmall(given 5, least 10)');
  await shows(page, 'output .here', 'revert TooSmall');
  assert.equal(await rpc(url, 'eth_blockNumber'), head);
});

test('at a branch, to which the main chain leads', async (context) => {
  const { at, owner, url, program } = foundry;
  const main = await visit(context, url);
  await main.open('branches');
  await main.page.getByLabel('name', { exact: true }).fill('mine');
  await main.page.getByRole('button', { name: 'Create' }).click();
  assert.equal(await main.page.getByRole('link', { name: 'mine', exact: true }).getAttribute('href'), `${url}/branch/mine`);

  const { page, open } = await tour(context, foundry, `${url}/branch/mine`);
  await open(`address/${at.Dollar}/write`);
  const transfer = page.locator('form', { hasText: 'transfer(' });
  await transfer.getByLabel('to', { exact: true }).fill('Account 2');
  await transfer.getByLabel('value').fill('0.5 USDX');
  await transfer.getByRole('button', { name: 'Write' }).click();
  await program.until(/\n {4}\[mine\] Dollar\.transfer\(to: Account 2, value: 500000\) from Account 0\n/g);
  await open('');
  await shows(page, 'h1', 'Branch mine');
  await main.open('');
  await shows(main.page, '.usage', '1 branch in');
  await main.open(`address/${owner}`);
  await shows(main.page, '.facts dd', '998,376.5 USDX');
});

test('at a chaos URL, whose faults and counts the page leaves alone', async (context) => {
  const { url } = await rpc(foundry.url, 'chaos_create', { name: 'shaky', errors: 1 });
  await tour(context, foundry, url);
  assert.deepEqual((await rpc(foundry.url, 'chaos_list')).map(({ calls }) => calls), [0]);
  // An app behind a proxy has the same origin as the page.
  const body = JSON.stringify({ jsonrpc: '2.0', id: 0, method: 'eth_chainId' });
  const response = await fetch(url, { method: 'POST', headers: { origin: new URL(url).origin }, body });
  assert.match(await response.text(), /unavailable/);
});

test('from another machine, the other members are asked by the same name', async (context) => {
  const { token } = await rpc(hardhat.url, 'cluster_createToken', { name: 'direct', role: 'read' });
  const { page, open } = await visit(context, `http://${HOST}:${hardhat.port}/t/${token}`);
  await open('');
  await page.locator('.tip .role', { hasText: /^Raft log entry [\d,]+$/ }).nth(2).waitFor();
});

/** @param {number} port of the node */
async function startProxy(port) {
  const front = await freePorts(1);
  execFileSync('openssl', `req -x509 -newkey rsa:2048 -nodes -subj /CN=${HOST} -keyout ${HOST}.key -out ${HOST}.crt`.split(' '), { cwd: folder, stdio: 'ignore' });
  const [, recipe] = /```nginx([^`]*)```/.exec(readFileSync(join(root, 'docs/security.md'), 'utf8'));
  const server = recipe.replace(':8545', `:${port}`).replace('listen 443', `listen 127.0.0.1:${front}`);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path temp;`).join('');
  writeFileSync(join(folder, 'nginx.conf'), `daemon off; master_process off; pid nginx.pid; events {} http { access_log off; ${paths} ${server} }`);
  const proxy = start('nginx', ['-e', 'stderr', '-c', 'nginx.conf', '-p', folder]);
  const listens = () => new Promise((done) => {
    const socket = connect(front, '127.0.0.1', () => done(socket.destroy())).on('error', () => done(false));
  });
  // nginx prints nothing at its start.
  while (!(await listens())) {
    assert.equal(proxy.child.exitCode, null, proxy.output);
    await setTimeout(20);
  }
  return { proxy, front };
}

const skip = spawnSync('nginx', ['-v']).error && 'nginx is not installed';

test('behind the manual’s proxy with a token, and with Hardhat’s artifacts', { skip }, async (context) => {
  const { proxy, front } = await startProxy(hardhat.port);
  const { token } = await rpc(hardhat.url, 'cluster_createToken', { name: 'team', role: 'cheat' });
  const url = `https://${HOST}:${front}/t/${token}`;
  const { page, open } = await tour(context, hardhat, url);
  await open(`tx/${hardhat.hashes.route}`);
  await shows(page, '.changes tr', /coins\[Account 1\]\s*0\s*249_250_000/);
  await open(`tx/${hardhat.hashes.tooSmall}`);
  await shows(page, 'figure .here', 'revert TooSmall');

  await rpc(hardhat.url, 'cluster_transferLeader', 'node1');
  await open('');
  await page.locator('.tip', { hasText: 'says node1' }).nth(1).waitFor();
  await rpc(hardhat.url, 'branch_create', { name: 'review' });
  await open('branches');
  const branch = await page.getByRole('link', { name: 'review' }).getAttribute('href');
  assert.equal(branch, `${url}/branch/review`);
  const other = await visit(context, branch);
  await other.open('');
  await shows(other.page, '.entry', 'Router.route(');
  // The hooks run in their order, so the pages close first.
  context.after(() => proxy.stop());
});

test('the terminal has one block of lines for each transaction', async () => {
  const { program, hashes, at, owner, encode, url } = hardhat;
  await assert.rejects(rpc(url, 'eth_estimateGas', { from: owner, to: at.Bank, data: encode('Bank', 'initialize', owner, owner) }));
  await program.until(/Error: execution reverted.*\n {4}Bank\.initialize\(owner_: Account 0, token_: Account 0\) from Account 0\n {4}reverted with InvalidInitialization\(\)\n {4}at Bank\./g);
  const lines = [
    `    Router.route(amount: 5, bps: 1) from Account 0\nrouting 5\n    Transaction: ${hashes.tooSmall}\n    Gas used: N\n` +
      '    Error: reverted with TooSmall(given: 5, least: 10)\n    at Fees.fee (sources/Router.sol:13)\n' +
      '    if (amount < 10) revert TooSmall(amount, 10);\n      amount  5, an argument of fee\n    at Router.route (sources/Router.sol:36)\n' +
      `    Debug: URL/#/tx/${hashes.tooSmall}\n\n    Block Number: `,
    '    deploy Dollar(supply: 1000000000000) from Account 0\n    Transaction: ',
    '    deploy Badge by CREATE2 at ',
    'reverted with BadOrder(order: {to: Account 1, amount: 0})',
  ];
  const output = program.output.replace(/(?<=Gas used: )\d+/g, 'N').replace(/(?<=Debug: )http:\/\/127\.0\.0\.1:\d+/g, 'URL');
  for (const line of lines) assert.ok(output.includes(line), `${line}\nis not in\n${output}`);
  assert.equal(output.match(/^routing 5$/gm).length, 1);
});

test('call trees have names', async () => {
  for (const line of [
    /\] Router::route\(amount: 250000000, bps: 30\)\n/g,
    /\] Bank::deposit\(account: Account 1, amount: 249250000\) \[delegatecall\]\n/g,
    /emit Transfer\(from: 0x0{40}, to: Account 1, tokenId: 1\)\n/g,
    /← \[Return\] fee: 750000\n/g,
    /← \[Revert\] TooSmall\(given: 5, least: 10\)\n/g,
    /→ new Badge@0x/g,
  ]) await foundry.program.until(line, 1, 5000);
});

test('without the right to read artifacts, a caller gets no name', async () => {
  const { at, encode, url } = foundry;
  const params = [[{ address: at.Router }, { to: at.Router, input: encode('Router', 'route', 5, 1) }]];
  const body = JSON.stringify({ jsonrpc: '2.0', id: 0, method: 'cluster_decode', params });
  const { result } = await (await fetch(url, { method: 'POST', headers: { origin: 'http://localhost:3000' }, body })).json();
  assert.deepEqual(result.map(({ name }) => name), [undefined, undefined]);
  assert.deepEqual((await rpc(url, 'cluster_decode', ...params)).map(({ name }) => name), ['Router', 'route']);
});
