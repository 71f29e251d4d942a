// `listen` after a first request forwards its port. The client with another address runs in a network namespace of its own.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { project } from './project.mjs';

const OTHER = '192.0.2.1';
const inNamespace = (...command) => {
  const script = `ip link set lo up && ip address add ${OTHER}/32 dev lo && exec "$@"`;
  return spawnSync('unshare', ['-rn', 'sh', '-c', script, 'sh', ...command], { cwd: project, encoding: 'utf8', timeout: 60_000 });
};
const skip = inNamespace('true').status !== 0 && 'no rights to make network namespaces here';

const PROGRAM = `
import { once } from 'node:events';
import http from 'node:http';
import { json } from 'node:stream/consumers';
import praline from 'praline-node';
import WebSocket from 'ws';

const server = praline.server({ logging: { quiet: true } });
await server.provider.send('eth_accounts');
await server.listen(0);
const { port } = server.address();
const seen = {};
for (const localAddress of ['127.0.0.1', '${OTHER}']) {
  const socket = new WebSocket('ws://127.0.0.1:' + port, { localAddress });
  await once(socket, 'open');
  for (const method of ['eth_chainId', 'cluster_devKeys']) {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method });
    const [response] = await once(http.request({ host: '127.0.0.1', port, localAddress, method: 'POST' }).end(body), 'response');
    const overHttp = await json(response);
    socket.send(body);
    const overWebSocket = JSON.parse((await once(socket, 'message'))[0]);
    seen[localAddress + ' ' + method] = [overHttp, overWebSocket].map(({ error }) => error?.code ?? 'ok');
  }
}
await server.close();
console.log(JSON.stringify(seen));
`;

test('another machine gets no private keys through the forwarded port', { skip }, () => {
  writeFileSync(join(project, 'relay.mjs'), PROGRAM);
  const { status, stdout, stderr } = inNamespace(process.execPath, 'relay.mjs');
  assert.equal(status, 0, stderr);
  assert.deepEqual(JSON.parse(stdout), {
    '127.0.0.1 eth_chainId': ['ok', 'ok'],
    '127.0.0.1 cluster_devKeys': ['ok', 'ok'],
    [`${OTHER} eth_chainId`]: ['ok', 'ok'],
    [`${OTHER} cluster_devKeys`]: [4100, 4100],
  });
});

const SHARED = `
import praline from 'praline-node';

const [options, isForwarded] = JSON.parse(process.argv[2]);
const server = praline.server({ logging: { quiet: true }, ...options });
if (isForwarded) await server.provider.send('eth_accounts');
await server.listen(0, '0.0.0.0');
async function call(host, method, ...params) {
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
  const response = await fetch('http://' + host + ':' + server.address().port, { method: 'POST', body });
  const { result, error } = await response.json();
  if (error) throw new Error(error.message);
  return result;
}
const [{ address, privateKey }] = await call('127.0.0.1', 'cluster_devKeys');
console.log(privateKey, await call('${OTHER}', 'eth_sign', address, '0x'));
await server.close();
`;

test('keys in the options are test keys, also on 0.0.0.0 and with a database', { skip }, () => {
  writeFileSync(join(project, 'shared.mjs'), SHARED);
  const mnemonic = 'legal winner thank year wave sausage worth useful legal winner thank yellow';
  const accounts = [{ secretKey: `0x${'5c'.repeat(32)}`, balance: '0x1' }];
  const database = { dbPath: join(project, 'shared-chain') };
  for (const options of [{ wallet: { mnemonic } }, { wallet: { accounts } }, { database }]) {
    const outputs = [false, true].map((isForwarded) => {
      const { status, stdout, stderr } = inNamespace(process.execPath, 'shared.mjs', JSON.stringify([options, isForwarded]));
      assert.equal(status, 0, stderr);
      return stdout;
    });
    assert.match(outputs[0], /^0x\w{64} 0x\w{130}\n$/);
    assert.equal(outputs[1], outputs[0]);
  }
});
