// No port that we ship gives an own key or a provider's API key to a web page, or through a plain
// nginx. Each of them gets every method.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocketServer } from 'ws';
import { temporary } from '../../projects/node.mjs';
import { rpc } from '../lib/nodes.mjs';
import { freePorts, root, start } from '../lib/serve.mjs';
import { FOREIGN, exchange, launch, open } from './browser.mjs';
import { API_KEY, OWN_ADDRESS, OWN_KEY, SERVERS, startProvider } from './servers.mjs';

const SECRET = new RegExp(`${OWN_KEY}|${API_KEY}|/secret/\\w`, 'i');
const PATHS = [
  '/',
  '/healthz?owner',
  '/readyz',
  '/metrics',
  '/backup',
  '/cluster.json',
  '/stores.json',
];
const BATCH = 50;

// Another test checks that this table has every method.
const table = readFileSync(join(root, 'tests/cluster/rpc/methods.txt'), 'utf8');
const methods = [...new Set(table.match(/^\w+(?= *\|)/gm))];
/** These can leave the fork, and with it the API key, so they come last. */
const RESETS = ['anvil_reset', 'hardhat_reset'];

function bodiesOf(names) {
  const calls = names.map((method, id) => ({ jsonrpc: '2.0', id, method, params: [] }));
  return Array.from({ length: Math.ceil(calls.length / BATCH) }, (_, index) =>
    JSON.stringify(calls.slice(index * BATCH, (index + 1) * BATCH)),
  );
}

const listens = (port) =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy()));
    socket.on('error', () => resolve(false));
  });

/** Puts nginx before each URL, with only the lines that sockets need. It returns their new URLs. */
async function startNginx(t, urls) {
  const folder = temporary(t);
  const first = await freePorts(urls.length);
  const servers = urls.map(
    (url, index) => `server {
      listen 127.0.0.1:${first + index};
      location / {
        proxy_pass ${new URL(url).origin};
        proxy_http_version 1.1;
        proxy_set_header Upgrade $http_upgrade;
        proxy_set_header Connection $http_connection;
      }
    }`,
  );
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path temp;`,
  );
  const config = `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${[...paths, ...servers].join('\n')} }`;
  writeFileSync(join(folder, 'nginx.conf'), config);
  const nginx = start('nginx', ['-e', 'stderr', '-c', 'nginx.conf', '-p', folder]);
  t.after(() => nginx.stop());
  // nginx prints nothing at its start.
  while (!(await listens(first + urls.length - 1))) {
    assert.equal(nginx.child.exitCode, null, nginx.output);
    await sleep(20);
  }
  return urls.map((url, index) => url.replace(/:\d+/, `:${first + index}`));
}

/** Returns the responses in the texts of batches, by method. */
function byMethod(names, texts) {
  const responses = texts.flatMap((text) => JSON.parse(text));
  assert.equal(responses.length, names.length, texts.join('\n').slice(0, 1000));
  return Object.fromEntries(responses.map((response) => [names[response.id], response]));
}

test('no port gives away a secret (safety)', async (t) => {
  assert.ok(methods.length > 250 && RESETS.every((name) => methods.includes(name)));
  const forkUrl = await startProvider(t);
  const site = http.createServer((_, response) => response.end('a site'));
  new WebSocketServer({ server: site }).on('error', assert.ifError);
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.after(() => site.close().closeAllConnections());
  const browser = await launch(t);

  /** Opens a page, and returns its `exchange`. */
  async function pageAt(host) {
    const url = `http://${host}:${site.address().port}/`;
    const tab = await open(browser, url);
    return async (...request) => {
      // Chromium delays a page's sockets by seconds if most of them fail.
      await tab.evaluate(exchange, url, []);
      return tab.evaluate(exchange, ...request);
    };
  }
  const fromForeignPage = await pageAt(FOREIGN);
  const fromLocalPage = await pageAt('localhost');

  for (const [program, { start: startServer, hasOwnKey, hasNoRpc }] of Object.entries(SERVERS)) {
    await t.test(program, async (inner) => {
      const urls = await startServer(inner, { forkUrl, host: '127.0.0.1' });
      const proxied = await startNginx(inner, Object.values(urls));

      /** Sends these methods to every URL from every client, and returns the answers to those that a node admits. */
      async function sweep(names) {
        const admitted = [];
        for (const [index, [name, url]] of Object.entries(urls).entries()) {
          const request = [bodiesOf(names), PATHS];
          const all = {
            'a foreign page': await fromForeignPage(url, ...request),
            'a foreign page through nginx': await fromForeignPage(proxied[index], ...request),
            'a local page': await fromLocalPage(url, ...request),
            'a program through nginx': await exchange(proxied[index], ...request),
          };
          for (const [client, answers] of Object.entries(all)) {
            const where = `${client} at the ${name}`;
            for (const text of Object.values(answers).flat()) {
              const leak = SECRET.exec(text ?? '');
              assert.ok(
                !leak,
                `${where} got ${text?.slice(Math.max(0, leak?.index - 200), leak?.index + 100)}`,
              );
            }
            if (client.includes('foreign')) {
              assert.deepEqual(
                new Set([...answers.http, ...answers.socket]),
                new Set([null]),
                where,
              );
            } else if (!hasNoRpc) {
              for (const texts of [answers.http, answers.socket]) {
                assert.ok(!texts.includes(null), `${where} is refused`);
                admitted.push([where, byMethod(names, texts)]);
              }
            }
          }
        }
        return admitted;
      }

      // A page cannot read a refusal, so only the chain shows that its request had no effect.
      for (const url of hasNoRpc ? [] : Object.values(urls)) {
        const head = await rpc(url, 'eth_blockNumber');
        await fromForeignPage(url, bodiesOf(['evm_mine']));
        assert.equal(await rpc(url, 'eth_blockNumber'), head);
      }

      for (const [where, responses] of await sweep(
        methods.filter((name) => !RESETS.includes(name)),
      )) {
        // The chain has the secrets that the client did not get.
        assert.ok(responses.anvil_nodeInfo.result.forkConfig.forkUrl, where);
        if (hasOwnKey)
          assert.match(JSON.stringify(responses.eth_accounts), new RegExp(OWN_ADDRESS, 'i'), where);
      }
      await sweep(RESETS);
    });
  }
});
