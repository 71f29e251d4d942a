// The tests that depend on Hardhat's internals, for each supported version.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../../clients/lib/serve.mjs';
import { startNode } from '../node.mjs';
import { callsAs } from './callers.mjs';

const BASICS = ['--no-compile', 'specs/basics.cjs'];

/** `current` returns a compiled project. `hasWrappers`: whether its Hardhat has `extendProvider`. */
export function testInternals(current, major, { hasWrappers = major === 2 } = {}) {
  const command = major === 2 ? ['--config', 'neighbours.config.js', 'test', ...BASICS] : ['test', 'mocha', ...BASICS];
  function assertWrapped(output) {
    const seen = [...output.matchAll(/(\w+) wrapper sees/g)].map(([, name]) => name);
    assert.deepEqual(seen, hasWrappers ? ['later', 'earlier', 'later', 'earlier'] : []);
    if (major === 2) assert.equal(output.match(/the earlier override runs/g).length, 1);
  }

  test('a suite runs on Praline among other plugins, with console.log and a report', async () => {
    const output = await current().passes([...command, '--praline-cov']);
    for (const line of [/client: HardhatNetwork.*praline/, /^paying 11 of tea$/m, /^quote 3 true$/m, /^contracts\/Till.sol +[1-9]/m]) {
      assert.match(output, line);
    }
    assert.doesNotMatch(output, /praline:|Incomplete|nothing is patched/);
    assertWrapped(output);
  });

  test('PRALINE_HARDHAT=off leaves Hardhat as it is', async () => {
    const output = await current().passes(command, { isOwn: true });
    assert.match(output, /client: (?!.*praline)/);
    if (major === 2) assert.match(output, /nothing is patched/);
    assertWrapped(output);
  });

  test("`hardhat node` refuses a foreign page, and gives a local one only a page's rights", async (t) => {
    const port = await freePorts(1);
    const program = current().begin(['node', '--hostname', '127.0.0.1', '--port', `${port}`]);
    t.after(() => program.stop());
    await program.until(/Account #19/g);
    assert.deepEqual(await callsAs(port, { origin: 'https://foreign.example' }, 'eth_chainId'), [403, 403]);
    assert.deepEqual(await callsAs(port, { origin: 'http://localhost:3000' }, 'eth_chainId'), ['ok', 'ok']);
    assert.deepEqual(await callsAs(port, { origin: 'http://localhost:3000' }, 'cluster_devKeys'), [4100, 4100]);
    assert.deepEqual(await callsAs(port, {}, 'cluster_devKeys'), ['ok', 'ok']);
    assert.doesNotMatch(program.output, /cannot guard/);
  });

  if (major === 2) {
    test('another network keeps its node and the wrappers of other plugins', async (t) => {
      const { url, call } = await startNode(t, ['--nodes', '1', '--ephemeral']);
      const output = await current().passes(['--config', 'neighbours.config.js', '--network', 'live', 'test', '--no-compile', 'specs/send.cjs'], {
        env: { LIVE: url },
      });
      assertWrapped(output);
      assert.equal(await call('eth_getBalance', `0x${'12'.repeat(20)}`, 'latest'), '0x2');
    });
  }
}
