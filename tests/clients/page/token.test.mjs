// The page at /t/TOKEN, on three nodes that admit nobody else.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { adminUrl, freePorts, praline, start } from '../lib/serve.mjs';
import { openBrowser, openPage, rpc } from './browser.mjs';

const RECIPIENT = '0x00000000000000000000000000000000000000aa';

let browser;
let cluster;
let node;
let admin;

before(async () => {
  const port = await freePorts(3);
  node = `http://127.0.0.1:${port}`;
  cluster = start(praline, ['--port', `${port}`, '--ephemeral', '--anonymous', 'none']);
  await cluster.until(/Listening on /g, 3);
  admin = adminUrl(node);
  browser = await openBrowser();
});

after(() => Promise.all([browser?.close(), cluster?.stop()]));

/**
 * Opens the accounts with a new token, and sends one ether. `seen` has the requests of the page.
 *
 * @param {string} role
 * @param {string} end of the path
 */
async function sendAs(role, end) {
  const { token } = await rpc(admin, 'cluster_createToken', { name: role, role });
  const { page, problems } = await openPage(browser);
  const seen = { requests: [], sockets: new Set() };
  page.on('request', (request) => seen.requests.push(request));
  page.on('websocket', (socket) => socket.on('framereceived', () => seen.sockets.add(socket.url())));
  const url = `${node}/t/${token}${end}`;
  await page.goto(`${url}#/accounts`);
  const form = page.locator('form', { hasText: 'ETH from' });
  await page.locator('#senders option').first().waitFor({ state: 'attached' });
  await form.getByPlaceholder('address').fill(RECIPIENT);
  await form.getByRole('button', { name: 'Send', exact: true }).click();
  return { page, problems, form, token, url, seen };
}

test('the page works with a token until its revocation, and puts it in no referrer', async () => {
  const { page, problems, form, token, url, seen } = await sendAs('cheat', '');
  await form.getByText('Sent').waitFor();
  assert.equal(BigInt(await rpc(admin, 'eth_getBalance', RECIPIENT, 'latest')), 10n ** 18n);
  await form.getByRole('button', { name: 'cast' }).click();
  assert.ok((await form.locator('.snippet code').textContent()).endsWith(` -r ${url}`));
  await form.getByText('Sent').click();
  await page.getByText('cast run').waitFor();
  assert.equal([...seen.sockets].filter((socket) => socket.endsWith(`/t/${token}`)).length, 3, 'each node tells its state');
  for (const request of seen.requests) assert.equal((await request.allHeaders()).referer, undefined, request.url());

  await page.goto(`${url}#/`);
  await rpc(admin, 'cluster_revokeToken', 'cheat');
  await page.getByText('The token was revoked').first().waitFor();
  assert.equal((await page.reload()).status(), 401);
  // A socket may have been opening during the revocation.
  assert.deepEqual(problems.filter((problem) => !problem.includes('Authentication failed')), []);
  assert.ok(!cluster.output.includes(token));
});

test('a token replaces the rights of the page, also with a slash behind it', async () => {
  const { form, problems } = await sendAs('read', '/');
  await form.getByText('role `cheat`').waitFor();
  assert.deepEqual(problems, []);
});
