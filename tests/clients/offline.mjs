// Records what each client suite sends to a fork, and replays that on a new fork and on its offline copy. Both must
// give the same answers. A suite cannot simply run twice, because it draws random accounts.
//
//   node offline.mjs

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { freePorts, praline, root, serve, start } from './lib/serve.mjs';

/** Methods whose answers depend on the clock, on random ids or on the process. */
const UNREPEATABLE = /Filter|IntervalMining|increaseTime|setTime$|Sync$|metadata|nodeInfo|dumpState|newAccount|^cluster_/;

const post = async (url, body) => (await fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body })).text();

/** Online, the ratios of `eth_feeHistory` are parsed and written again, which can change their last digit. */
const parsed = (answer) => JSON.parse(answer, (key, value) => (key === 'gasUsedRatio' ? value.map((ratio) => ratio.toFixed(12)) : value));

async function startFork(flags) {
  const port = await freePorts(1);
  const program = start(praline, ['--nodes', '1', '--ephemeral', '--port', `${port}`, ...flags]);
  await program.until(/Listening on /g);
  return { port, url: `http://127.0.0.1:${port}`, program };
}

/** Runs a suite through a proxy, and returns its calls over HTTP. */
async function record(suite, network) {
  const fork = await startFork(['--fork-url', network]);
  const calls = [];
  const proxy = createServer(async (request, response) => {
    const body = await text(request);
    calls.push(...[JSON.parse(body)].flat());
    response.setHeader('content-type', 'application/json').end(await post(fork.url, body));
  });
  proxy.on('upgrade', (request, client) => {
    const node = connect(fork.port, '127.0.0.1');
    const headers = Object.entries(request.headers).map(([name, value]) => `${name}: ${value}\r\n`);
    node.write(`GET / HTTP/1.1\r\n${headers.join('')}\r\n`);
    for (const [from, to] of [[client, node], [node, client]]) from.on('error', () => to.destroy()).pipe(to);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const { NODE_TEST_CONTEXT: _context, PRALINE_COUNTS: _counts, ...env } = process.env;
  const runner = start(process.execPath, [join(root, 'tests/clients/run.mjs'), `http://127.0.0.1:${proxy.address().port}`, suite], { env });
  const { code } = await runner.ended;
  proxy.close();
  await fork.program.stop();
  assert.equal(code, 0, runner.output);
  return calls.filter(({ method }) => !UNREPEATABLE.test(method));
}

async function replay(calls, flags) {
  const fork = await startFork(['--timestamp-increment', '1', ...flags]);
  const answers = [];
  for (const call of calls) answers.push(await post(fork.url, JSON.stringify(call)));
  await fork.program.stop();
  return answers;
}

for (const suite of ['cast', 'ethers', 'viem', 'web3', 'python']) {
  test(`the calls of ${suite} get the same answers offline`, { skip: suite === 'python' && !process.env.PRALINE_PYTHON }, async (context) => {
    const network = await serve('one');
    const folder = mkdtempSync(join(tmpdir(), 'praline-offline-'));
    context.after(() => network.stop().then(() => rmSync(folder, { recursive: true })));
    const facts = ['--fork-facts', join(folder, 'facts.json')];
    const calls = await record(suite, network.urls[0]);
    assert.ok(calls.length > 50, `${calls.length} calls`);
    const online = await replay(calls, ['--fork-url', network.urls[0], ...facts]);
    const offline = await replay(calls, ['--fork-offline', ...facts]);
    const differences = calls.flatMap((call, index) => {
      if (isDeepStrictEqual(parsed(online[index]), parsed(offline[index]))) return [];
      // The file has no logs from before the fork, and a partial list would be wrong.
      if (call.method === 'eth_getLogs' && call.params[0].fromBlock === '0x0' && offline[index].includes('--fork-offline')) return [];
      return [[JSON.stringify(call), online[index], offline[index]].map((line) => line.slice(0, 300))];
    });
    context.diagnostic(`${calls.length} calls`);
    assert.deepEqual(differences, []);
  });
}
