// What a person sees when a test or a script fails under the plugin.
//
//   node tests/projects/alone.mjs plugin/failures.test.mjs

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { freePorts } from '../../clients/lib/serve.mjs';
import { pageOf } from '../guides/reader.mjs';
import { clientOf, startNode } from '../node.mjs';
import { projectOf } from './project.mjs';

const RUNNERS = {
  2: { mocha: ['test'] },
  3: { mocha: ['test'], 'node:test': ['--config', 'node-test.config.js', 'test', 'nodejs'] },
};
const SCRIPT = ['run', '--no-compile', 'specs/failing-script.cjs'];
const LOGS = /paying \d of tea|quote \d true/g;
const STACKS = /(at )?Till\.\w+ \(.*?\)|Solidity stack trace:|reverted with custom error \S+/g;

/** The heading and the amount of each tree, for the failing tests of `traced.cjs` in their order. */
const TREES = [
  [],
  ['Failed eth_estimateGas 2'],
  ['Failed transaction 3'],
  ['Failed transaction 4', 'Failed eth_call 5'],
  ['Last transaction 21', 'Last eth_call 22'],
  ['Last transaction 24'],
  [3, 4, 5, 6].map((amount) => `Failed eth_call ${amount}`),
  ['Failed eth_call 8'],
  ['Failed eth_call 9'],
];

function assertTrees({ code, output }) {
  assert.notEqual(code, 0);
  const [progress, ...errors] = output
    .split(/\d+ failing.*/)
    .flatMap((part, index) => (index === 0 ? part : part.split(/^ *\d+\) /m).slice(1)));
  assert.doesNotMatch(progress, /amount:/);
  const treesOf = (text) =>
    [...text.matchAll(/^ *((?:Failed|Last) \w+).*:\n.*CALL\n.*amount: (\d+)/gm)].map(
      ([, title, amount]) => `${title} ${amount}`,
    );
  assert.deepEqual(errors.map(treesOf), TREES, output);
  assert.match(output, /Earlier failures that are not shown: 2/);
  assert.match(output, /check\(amount: 2\)/);
}

for (const version of [2, 3]) {
  describe(`Hardhat ${version}`, () => {
    let project;
    before(() => (project = projectOf(version)).passes(['compile']));
    after(() => project.remove());

    async function compare(printed) {
      const [own, ours] = [await printed(true), await printed(false)];
      assert.equal(new Set(own.match(LOGS)).size, 8, own);
      // In a script, Node hides the deepest causes of viem's errors.
      assert.ok(own.match(/Till.sol:13/g).length >= 4, own);
      for (const part of [LOGS, STACKS]) assert.deepEqual(ours.match(part), own.match(part));
    }

    for (const [runner, command] of Object.entries(RUNNERS[version])) {
      const run = (name, flags, how) =>
        project.run([...command, '--no-compile', ...flags, `specs/${name}.cjs`], how);

      test(`${runner}: failing tests print Hardhat's stacks and logs`, () =>
        compare(async (isOwn) => {
          const { output } = await run('failing-tests', [], { isOwn });
          assert.equal(/^ *\| +amount +\d/m.test(output), !isOwn, output);
          return output.replaceAll(/^ *\| .*/gm, '');
        }));

      test(`${runner}: hooks and concurrent tests get their own explanation`, async () => {
        const { output } = await run('hooks', []);
        const [progress, ...errors] = output
          .split(/\d+ failing.*/)
          .flatMap((part, index) => (index === 0 ? part : part.split(/^ *\d+\) /m).slice(1)));
        const amountsOf = (text) => text.match(/(?<=\| +amount +)\d/g)?.join();
        assert.equal(amountsOf(progress), undefined, output);
        const wanted = runner === 'mocha' ? ['1', '2', '3', '4'] : ['1', '2', '3', '4', '5', '7'];
        assert.deepEqual(errors.map(amountsOf).filter(Boolean), wanted, output);
      });

      test(`${runner}: --praline-trace gives each failed test its own trees`, async () => {
        assertTrees(await run('traced', ['--praline-trace']));
      });
    }

    test("a failing script prints Hardhat's stacks and logs", () =>
      compare((isOwn) => project.passes(SCRIPT, { isOwn })));

    test("`hardhat node` prints Hardhat's logs, and its wallets get Hardhat's causes", async (t) => {
      async function printed(isOwn) {
        const port = await freePorts(1);
        const node = project.begin(['node', '--hostname', '127.0.0.1', '--port', `${port}`], {
          isOwn,
        });
        t.after(() => node.stop());
        await node.until(/Account #19/g);
        const url = `http://127.0.0.1:${port}`;
        const wallets = await project.passes(SCRIPT, { env: { NODE_URL: url } });
        await clientOf(url).call('eth_coinbase');
        await node.until(/eth_coinbase/g);
        return {
          logs: node.output.match(LOGS),
          causes: wallets.match(/^\w*Error: [^=\n]*/gm),
        };
      }
      const own = await printed(true);
      assert.equal(new Set(own.logs).size, 8);
      assert.ok(own.causes.length >= 8);
      assert.deepEqual(await printed(false), own);
    });

    test('PRALINE_TRACE gives the trees of parallel workers, and refuses other values', async () => {
      const command = ['test', '--no-compile', 'specs/traced.cjs'];
      const settings = { mocha: { parallel: true, jobs: 2, timeout: 60_000 } };
      assertTrees(await project.run(command, { settings, env: { PRALINE_TRACE: '1' } }));
      const { output } = await project.run(command, { env: { PRALINE_TRACE: 'all' } });
      assert.match(output, /PRALINE_TRACE must be 1 or 0, not `all`/);
    });

    test("the guide's node prints a link to the trees of a failed test", async (t) => {
      const flags = /`npx praline-node (.*?)`/.exec(pageOf('hardhat.md'))[1].split(' ');
      const node = await startNode(t, flags, { cwd: project.folder });
      const command = [
        'test',
        '--no-compile',
        '--network',
        'praline',
        '--grep',
        'ethers write$',
        'specs/failing-tests.cjs',
      ];
      const { output } = await project.run(command, { env: { PRALINE_URL: node.url } });
      assert.match(output, /1 failing/);
      await node.program.until(/Debug: \S+\n/g);
      const [, subject] = /Debug: \S+\/(\w+)\n/.exec(node.program.output);
      assert.match(
        (await node.call('debug_callTree', subject, null, { width: 100 })).text,
        /check\(amount: 5\)/,
      );
    });
  });
}
