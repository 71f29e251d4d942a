// Checks that a test of vitest gets the chain of its own project, and its own explanation.
//
//   node tests/projects/alone.mjs mocked/vitest.test.mjs

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VITEST, countsOf, plainProject } from './hosts.mjs';

const FIXTURE = `import { branchFixture } from 'praline-node/vitest';
  import { expect, test as base } from 'vitest';
  const connect = (url) => async (method, ...params) => {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    return (await (await fetch(url, { method: 'POST', body })).json()).result;
  };
  const test = base.extend({ call: branchFixture(connect) });`;

const setupOf = (id, passed) => `import { startNode } from 'praline-node/vitest';
  export default async (project) => (await startNode({ flags: ['--chain-id', ${id}], ${passed} })).close;`;

/** Runs the projects 1 and 2, each of which expects its number as the chain id. */
function runProjects(setups, root = {}) {
  const files = {};
  const projects = [1, 2].map((id) => {
    files[`${id}.test.mjs`] = `${FIXTURE}
      test('id', async ({ call }) => expect(await call('net_version')).toBe('${id}'));`;
    if (id in setups) files[`setup${id}.mjs`] = setupOf(id, setups[id]);
    const globalSetup = id in setups && !root.globalSetup?.includes(id) ? `setup${id}.mjs` : [];
    return { test: { name: `p${id}`, include: [`${id}.test.mjs`], globalSetup } };
  });
  files['vitest.config.mjs'] = `export default ${JSON.stringify({ test: { ...root, projects } })};`;
  return plainProject(files).run(VITEST);
}

test('each project gets its own node, or else that of the root', async () => {
  for (const root of [{}, { name: 'root', globalSetup: 'setup2.mjs' }]) {
    const { code, output } = await runProjects({ 1: 'project', 2: 'project' }, root);
    assert.deepEqual([code, countsOf(output)], [0, [2, 0]], output);
  }
});

test('two nodes without their projects are an error', async () => {
  const { output } = await runProjects({ 1: '', 2: '' });
  assert.deepEqual(countsOf(output), [0, 2], output);
  assert.match(output, /none is known to belong to the project `p1`.*startNode\({ project }\)/);
});

test("a project without a node does not get another project's", async () => {
  const { output } = await runProjects({ 1: 'project' });
  assert.deepEqual(countsOf(output), [1, 1], output);
  assert.match(output, /call `startNode`/);
});

test('each row of `test.for` shows its own cause', async () => {
  const { output } = await plainProject({
    'vitest.config.mjs': "export default { test: { globalSetup: 'setup.mjs' } };",
    'setup.mjs': setupOf(1, ''),
    // The code reverts with its byte.
    'rows.test.mjs': `${FIXTURE}
      test.for(['a1', 'b2'])('row %s', async (byte, { call }) =>
        expect(await call('eth_call', { data: '0x60' + byte + '5f5360015ffd' })).toBe('0x'));`,
  }).run(VITEST);
  const causes = [...output.matchAll(/FAIL .*row (\w+)\n[^]*?chain of this test:\n.*(0x\w\w)\b/g)];
  assert.deepEqual(
    causes.map(([, row, data]) => `${row} ${data}`),
    ['a1 0xa1', 'b2 0xb2'],
    output,
  );
});
