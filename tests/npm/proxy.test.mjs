// The package reaches its own node directly, because a proxy would learn the node's secret URL.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { project } from './project.mjs';

const SCRIPT = `
  import { provider } from 'praline-node';
  import { branchFixture, startNode } from 'praline-node/vitest';

  const own = provider({ logging: { quiet: true } });
  console.log(await own.send('eth_chainId'));
  process.env.RPC_URL = (await own.chain('main')).url;
  const shared = await startNode();
  console.log(shared.url === process.env.RPC_URL);
  await branchFixture((url) => url)({ task: {} }, async (url) => console.log(url.includes('/branch/')));
  await own.disconnect();
  await fetch('http://127.0.0.1:' + process.argv[2] + '/control').catch(() => {});
`;

test('no request for the node reaches the proxy that the environment names', async (t) => {
  const seen = [];
  const proxy = createServer((request, response) => {
    seen.push(request.url);
    response.writeHead(502).end();
  });
  proxy.on('connect', (request, socket) => {
    seen.push(request.url);
    socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close());
  const { port } = proxy.address();

  const file = join(project, 'behind-proxy.mjs');
  writeFileSync(file, SCRIPT);
  const url = `http://127.0.0.1:${port}`;
  const variables = { HTTP_PROXY: url, http_proxy: url, NO_PROXY: '', no_proxy: '' };
  const env = { ...process.env, ...variables, NODE_USE_ENV_PROXY: '1' };
  const { stdout } = await promisify(execFile)(process.execPath, [file, port], { env });

  assert.equal(stdout, '0x539\ntrue\ntrue\n');
  // The script's own request has an absolute target only if Node has used the proxy for it.
  if (seen.at(-1) === '/control') return t.skip('this version of Node ignores proxies');
  assert.equal(seen.length, 1, `${seen}`);
});
