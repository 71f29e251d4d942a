// Unchanged programs reach every server that we ship by a service's name, as in a compose file, and
// the server signs for them. run.sh gives the name an address that is not loopback.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { JsonRpcProvider, WebSocketProvider } from 'ethers';
import { createWalletClient, http, webSocket } from 'viem';
import { Web3 } from 'web3';
import { temporary } from '../../projects/node.mjs';
import { rpc } from '../lib/nodes.mjs';
import { freePorts, root } from '../lib/serve.mjs';
import { exchange, launch, open } from './browser.mjs';
import { OWN_ADDRESS, SERVERS, startProvider } from './servers.mjs';

const { SERVICE_NAME, SERVICE_ADDRESS, PRALINE_PYTHON, PRALINE_GO_CLIENT } = process.env;
const here = fileURLToPath(new URL('.', import.meta.url));
const isSocket = (url) => url.startsWith('ws');

/** Runs a program that takes `URL ACCOUNT` pairs, and prints a signature of "hi" for each. */
const external =
  (command, ...args) =>
  async (targets) => {
    const pairs = targets.flatMap(({ url, account }) => [url, account]);
    const { stdout } = await promisify(execFile)(command, [...args, ...pairs], { cwd: here });
    return stdout.trim().split('\n');
  };

const forEach = (sign) => (targets) => Promise.all(targets.map(sign));

/** Each client returns the signatures of "hi" that it gets from these targets. */
const CLIENTS = {
  viem: forEach(async ({ url, account }) => {
    const transport = isSocket(url) ? webSocket(url, { reconnect: false }) : http(url);
    const client = createWalletClient({ transport });
    const signature = await client.request({ method: 'eth_sign', params: [account, '0x6869'] });
    (await client.transport.getRpcClient?.())?.close();
    return signature;
  }),
  ethers: forEach(async ({ url, account }) => {
    const provider = isSocket(url) ? new WebSocketProvider(url) : new JsonRpcProvider(url);
    return provider.send('eth_sign', [account, '0x6869']).finally(() => provider.destroy());
  }),
  'web3.js': forEach(async ({ url, account }) => {
    const web3 = new Web3(url);
    const signature = await web3.eth.sign('0x6869', account);
    if (isSocket(url)) web3.provider.disconnect();
    return signature;
  }),
  'web3.py': external(PRALINE_PYTHON, 'connect.py', 'web3'),
  'websocket-client': external(PRALINE_PYTHON, 'connect.py', 'websocket-client'),
  "Go's ethclient": external(PRALINE_GO_CLIENT),
  web3j: external('java', '-XX:TieredStopAtLevel=1', 'Connect.java'),
};

/** Starts Vite with a proxy for each URL, as an app's config has it, and returns its origin. */
async function startVite(t, urls) {
  const vite = await import(createRequire(join(root, 'tests/recipes/')).resolve('vite'));
  const app = temporary(t);
  writeFileSync(join(app, 'index.html'), '<p>an app</p>');
  const routes = urls.map((target, index) => [
    `^/rpc${index}$`,
    { target, changeOrigin: true, ws: true, rewrite: () => '/' },
  ]);
  const port = await freePorts(1);
  const server = await vite.createServer({
    root: app,
    configFile: false,
    logLevel: 'silent',
    server: { host: SERVICE_ADDRESS, port, proxy: Object.fromEntries(routes) },
  });
  t.after(() => server.close());
  await server.listen();
  return `http://${SERVICE_ADDRESS}:${port}`;
}

test("programs connect at a service's name", async (t) => {
  const forkUrl = await startProvider(t);
  const shared = Object.entries(SERVERS).filter(([, { isShared }]) => isShared);
  const servers = [];
  for (const [name, { start, hasOwnKey }] of shared) {
    const urls = await start(t, { forkUrl, host: '0.0.0.0' });
    for (const key of ['node', 'server', '--gateway', 'praline gateway'].filter(
      (port) => port in urls,
    )) {
      const local = urls[key];
      const account = hasOwnKey ? OWN_ADDRESS : (await rpc(local, 'eth_accounts'))[0];
      const signature = await rpc(local, 'eth_sign', [account, '0x6869']);
      servers.push({ name: `${name}: ${key}`, local, account, signature });
    }
  }
  const targets = servers.flatMap((server) =>
    ['http', 'ws'].map((scheme) => ({
      ...server,
      url: `${scheme}://${SERVICE_NAME}:${new URL(server.local).port}`,
    })),
  );

  for (const [client, sign] of Object.entries(CLIENTS)) {
    await t.test(client, async () => {
      const own = targets.filter(({ url }) => isSocket(url) || client !== 'websocket-client');
      const signatures = await sign(own);
      assert.deepEqual(
        own.map(({ name, url }, index) => [name, url, signatures[index]]),
        own.map(({ name, url, signature }) => [name, url, signature]),
      );
    });
  }

  await t.test("a phone's page through Vite's proxy", async (inner) => {
    const origin = await startVite(
      inner,
      servers.map(({ local }) => local),
    );
    const page = await open(await launch(inner, SERVICE_ADDRESS), `${origin}/`);
    for (const [index, { name, account, signature }] of servers.entries()) {
      const call = { jsonrpc: '2.0', id: 1, method: 'eth_sign', params: [account, '0x6869'] };
      const answers = await page.evaluate(exchange, `${origin}/rpc${index}`, [
        JSON.stringify(call),
      ]);
      const results = [...answers.http, ...answers.socket].map((text) => JSON.parse(text)?.result);
      assert.deepEqual(results, [signature, signature], name);
    }
  });
});
