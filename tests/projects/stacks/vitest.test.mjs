// The call trees of failed tests in vitest. Needs `scripts/npm_install.sh tests/recipes`.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { praline, root, start } from '../../clients/lib/serve.mjs';
import { temporary } from '../node.mjs';
import { build } from '../shop/shop.mjs';

const artifacts = await build('hardhat');

const FILES = {
  'vitest.config.mjs':
    "export default { test: { globalSetup: './setup.mjs', testTimeout: 60_000 } };",
  'setup.mjs': `import { startNode } from 'praline-node/vitest';
    const options = { flags: ['--artifacts', process.env.ARTIFACTS], trace: !!process.env.OPTION };
    export default async () => (await startNode(options)).close;`,
  'dollar.test.mjs': `import { branchFixture } from 'praline-node/vitest';
    import { createWalletClient, getContractAddress, http } from 'viem';
    import { expect, test as base } from 'vitest';
    import { abi, bytecode } from './Dollar.json';

    const test = base.extend({ send: branchFixture(async (url) => {
      const client = createWalletClient({ chain: { id: 31337 }, transport: http(url) });
      const [account, to] = await client.getAddresses();
      await client.deployContract({ abi, bytecode, args: [1000n], account });
      const token = { abi, account, address: getContractAddress({ from: account, nonce: 0n }) };
      return (value, gas) =>
        client.writeContract({ ...token, functionName: 'transfer', args: [to, value], gas });
    }) });
    test.concurrent('expected', ({ send }) => expect(send(1001n)).rejects.toThrow());
    test.concurrent('refused', ({ send }) => send(1002n));
    test.concurrent('mined', async ({ send }) => expect(await send(1003n, 90_000n)).toBe(0));
    test.concurrent('wrong', async ({ send }) => expect(await send(4n)).toBe(await send(5n)));`,
};
const TREES = ['Failed eth_sendTransaction 1002', 'Failed transaction 1003', 'Last transaction 5'];

for (const [name, variables, wanted] of [
  ['PRALINE_TRACE gives each failed test its own trees', { PRALINE_TRACE: '1' }, TREES],
  ['so does the option `trace`', { OPTION: '1' }, TREES],
  ['the trees are off by default', {}, []],
]) {
  test(name, async (t) => {
    const cwd = temporary(t);
    for (const [file, text] of Object.entries(FILES)) writeFileSync(join(cwd, file), text);
    cpSync(join(artifacts, 'sources/Dollar.sol/Dollar.json'), join(cwd, 'Dollar.json'));
    cpSync(join(root, 'src/npm'), join(cwd, 'node_modules/praline-node'), { recursive: true });
    for (const it of ['viem', 'vitest', 'ws'])
      symlinkSync(join(root, 'tests/recipes/node_modules', it), join(cwd, 'node_modules', it));
    const env = {
      PATH: process.env.PATH,
      PRALINE_BINARY: praline,
      ARTIFACTS: artifacts,
      NO_COLOR: '1',
      COLUMNS: '60',
      ...variables,
    };
    const vitest = start(process.execPath, ['node_modules/vitest/vitest.mjs', 'run'], { cwd, env });
    await once(vitest.child, 'close');
    const [, errors] = vitest.output.split('Failed Tests 3');
    assert.ok(errors, vitest.output);
    const trees = [...errors.matchAll(/^((?:Failed|Last) \w+).*:\n([^]*?value:\W+(\d+).*)/gm)];
    assert.deepEqual(
      trees.map(([, title, , value]) => `${title} ${value}`),
      wanted,
      errors,
    );
    for (const [, , text] of trees) assert.doesNotMatch(text, /.{61}/);
  });
}
