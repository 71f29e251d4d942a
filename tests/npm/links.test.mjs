// Opens the link that a node prints below a failure, for each way in which the package starts one.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { api, shim, start } from './project.mjs';

const FAILING = { method: 'eth_call', params: [{ data: '0x5f5ffd' }] };

async function assertOpens(link) {
  const page = await fetch(link, { headers: { accept: 'text/html' } });
  assert.match(await page.text(), /<html/, link);
}

/** Each function returns a provider and how to end it. */
const WAYS = {
  'a provider'(options) {
    const provider = api.provider(options);
    return [provider, () => provider.disconnect()];
  },
  'a provider with an endpoint': (options) =>
    WAYS['a provider']({ ...options, flags: ['--rpc-endpoint', '/rpc'] }),
  async 'a branch'(options) {
    const [provider, end] = WAYS['a provider'](options);
    return [await provider.branch(), end];
  },
  async 'a named chain'(options) {
    const [provider, end] = WAYS['a provider']({ ...options, chains: [901] });
    return [await provider.chain('901'), end];
  },
  async 'a server'(options) {
    const server = api.server(options);
    await server.listen(0);
    return [server.provider, () => server.close()];
  },
  async 'a cluster'(options) {
    const cluster = await api.cluster({ ...options, nodes: 1 });
    return [cluster.providers[0], () => cluster.close()];
  },
};

for (const [way, open] of Object.entries(WAYS)) {
  test(`the link of ${way} opens`, async (t) => {
    let log;
    const printed = new Promise((resolve) => {
      log = (line) => /Debug: /.test(line) && resolve(line.split('Debug: ')[1]);
    });
    const [provider, end] = await open({ logger: { log } });
    t.after(end);
    await assert.rejects(provider.request(FAILING));
    await assertOpens(await printed);
  });
}

for (const path of ['', '/rpc']) {
  test(`the link of the command opens, with the endpoint \`${path}\``, async (t) => {
    const endpoint = path ? ['--rpc-endpoint', path] : [];
    const node = start(shim, ['--nodes', '1', '--port', '0', ...endpoint]);
    t.after(() => node.child.kill() && node.ended);
    const [, address] = await node.until(/^Listening on (\S+)/);
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, ...FAILING });
    await fetch(`http://${address}${path}`, { method: 'POST', body });
    await assertOpens((await node.until(/Debug: (\S+)/))[1]);
  });
}
