// Crosses the npm packages and their runners with what suites replace in their process. The table
// for Python is in tests/python/test_mocked.py.
//
//   node tests/projects/alone.mjs mocked/table.test.mjs

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { HOSTS, countsOf, plain } from './hosts.mjs';

const REPLACED = ['timers', 'nock', 'msw', 'sockets', 'fetch'];

/** nock and msw are ES modules, which Jest cannot load, and they need the internals of Node.js. */
const exists = (host, replaced) => !(/Jest|Bun/.test(host) && ['nock', 'msw'].includes(replaced));

test("ganache's server and a forked provider work if nock allows only the server's port", async () => {
  const script = `import ganache from 'ganache';
    import nock from 'nock';
    nock.disableNetConnect();
    const logging = { quiet: true };
    const provider = ganache.provider({ logging });
    await provider.request({ method: 'evm_mine', params: [] });
    const server = ganache.server({ logging, fork: { provider, blockNumber: 1, disableCache: true } });
    await server.listen(0, '127.0.0.1');
    const host = '127.0.0.1:' + server.address().port;
    nock.enableNetConnect(host);
    const body = '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}';
    console.log(await (await fetch('http://' + host, { method: 'POST', body })).text());
    await server.close();
    await provider.disconnect();`;
  const { code, output } = await plain.run([process.execPath, '--input-type=module', '-e', script]);
  assert.match(output, /"result":"0x2"/);
  assert.equal(code, 0, output);
});

for (const [host, run] of Object.entries(HOSTS)) {
  describe(host, () => {
    const possible = REPLACED.filter((name) => exists(host, name));
    const cells = possible.map((name) => [name, { REPLACED: name }]);
    // nock and msw cannot run together.
    const together = possible.filter((name) => name !== 'msw').join();
    cells.push(['everything after a request', { REPLACED: together, LATE: '1' }]);

    for (const [name, variables] of cells) {
      test(`with replaced ${name}, only the wrong test fails, and so does the run`, async () => {
        const { code, output } = await run({ ...variables, FAIL: '1' });
        assert.deepEqual(countsOf(output), [1, 1], output);
        assert.match(output, /what the failing test expects/);
        assert.equal(code, 1, output);
      });
    }
  });
}
